/* The bytes of a connection: slices with messages between them, and what becomes of each flipped bit. */
#include "lib/test.h"

#include "cluster/peer/preamble.h"
#include "cluster/peer/send_item.h"
#include "cluster/peer/slices.h"

#include <stdlib.h>
#include <string.h>

#define N_MESSAGES 5
#define N_SLICES   4

static char payload[] = "limit=1000, and some more bytes.";
static struct raft_entry entries[] = {
    {.term = 3, .type = RAFT_COMMAND, .buf = {.base = payload, .len = 8}},
    {.term = 3, .type = RAFT_COMMAND, .buf = {.base = payload + 16, .len = 16}}};
static const struct raft_message append = {
    .type = RAFT_APPEND_ENTRIES, .append_entries = {.term = 3, .entries = entries, .n_entries = 2}};

static unsigned char stream[1024];
static size_t stream_bytes;

static void stream_add(struct send_item *sending)
{
    assert_non_null(sending);
    for (size_t i = 0; i < sending->n_buffers; i++) {
        memcpy(stream + stream_bytes, sending->buffers[i].base, sending->buffers[i].len);
        stream_bytes += sending->buffers[i].len;
    }
    send_item_end(sending);
}

static void stream_make(void)
{
    const struct raft_message vote = {.type = RAFT_REQUEST_VOTE, .request_vote.term = 4};
    const struct raft_message result = {.type = RAFT_APPEND_ENTRIES_RESULT};
    const struct raft_message install = {.type = RAFT_INSTALL_SNAPSHOT,
                                         .install_snapshot.data = {.base = payload, .len = 11}};
    struct send_item *large = send_item_of_message(&append);
    stream_bytes = 0;
    stream_add(send_item_of_message(&append));
    stream_add(send_item_slice(large, 5));
    stream_add(send_item_of_message(&vote));
    stream_add(send_item_slice(NULL, 0));
    stream_add(send_item_slice(large, large->bytes - 20));
    stream_add(send_item_of_message(&install));
    stream_add(send_item_of_message(&result));
    stream_add(send_item_slice(large, 20));
}

struct decoded {
    int error;
    size_t n_messages, n_slices, reservation_bytes_max;
    enum raft_message_type last;
};

static struct decoded decode(size_t piece_max)
{
    struct slices_decoder decoder = {0};
    struct decoded decoded = {0};
    for (size_t at = 0, piece; at < stream_bytes && decoded.error == 0; at += piece) {
        struct raft_message message;
        bool complete;
        unsigned char *room = slices_decoder_buffer(&decoder, &piece);
        decoded.reservation_bytes_max =
            piece > decoded.reservation_bytes_max ? piece : decoded.reservation_bytes_max;
        piece = piece < piece_max ? piece : piece_max;
        piece = piece < stream_bytes - at ? piece : stream_bytes - at;
        memcpy(room, stream + at, piece);
        decoded.error = slices_decoder_filled(&decoder, piece, &complete, &message);
        if (!complete) {
            continue;
        }
        if (message.type == RAFT_APPEND_ENTRIES) {
            assert_int_equal(message.append_entries.term, 3);
            assert_memory_equal(message.append_entries.entries[0].buf.base, payload, 8);
            assert_memory_equal(message.append_entries.entries[1].buf.base, payload + 16, 16);
        }
        decoded.n_messages++;
        decoded.last = message.type;
        message_free(&message);
    }
    decoded.n_slices = decoder.n_ended;
    slices_decoder_close(&decoder);
    return decoded;
}

TEST(messages_pass_between_the_slices_of_another)
{
    stream_make();
    for (size_t piece_max = 1; piece_max < 100; piece_max++) {
        const struct decoded decoded = decode(piece_max);
        assert_int_equal(decoded.error, 0);
        assert_int_equal(decoded.n_messages, N_MESSAGES);
        assert_int_equal(decoded.n_slices, N_SLICES);
        assert_int_equal(decoded.last, RAFT_APPEND_ENTRIES);
    }
}

TEST(each_flipped_bit_is_found_before_a_wrong_size_is_believed)
{
    stream_make();
    const size_t reservation_bytes_max = decode(SIZE_MAX).reservation_bytes_max;
    for (size_t bit = 0; bit < 8 * stream_bytes; bit++) {
        stream[bit / 8] ^= 1u << bit % 8;
        const struct decoded decoded = decode(SIZE_MAX);
        assert_int_equal(decoded.error, RAFT_CORRUPT);
        assert_true(decoded.n_messages < N_MESSAGES &&
                    decoded.reservation_bytes_max <= reservation_bytes_max);
        stream[bit / 8] ^= 1u << bit % 8;
    }
}

TEST(a_message_without_checksums_is_refused)
{
    stream_bytes = message_head_bytes(&append);
    message_head_write(&append, stream);
    memcpy(stream + stream_bytes, payload, 8);
    memcpy(stream + stream_bytes + 8, payload + 16, 16);
    stream_bytes += 24;
    assert_int_equal(decode(SIZE_MAX).error, RAFT_CORRUPT);
}

TEST(each_flipped_bit_of_a_preamble_is_found)
{
    struct preamble preamble = {
        .kind = PREAMBLE_RAFT, .source = 17, .confirmed_index = 9, .address = "ann:8089"};
    unsigned char bytes[PREAMBLE_BYTES];
    for (int is_probe = 1; is_probe >= 0; is_probe--) {
        preamble.is_probe = is_probe;
        preamble_encode(&preamble, bytes);
        assert_true(preamble_decode(bytes, &preamble) && !preamble_is_damaged(bytes));
        assert_int_equal(preamble.is_probe, is_probe);
    }
    for (size_t bit = 0; bit < 8 * sizeof(bytes); bit++) {
        bytes[bit / 8] ^= 1u << bit % 8;
        assert_true(!preamble_decode(bytes, &preamble) && preamble_is_damaged(bytes));
        bytes[bit / 8] ^= 1u << bit % 8;
    }
}
