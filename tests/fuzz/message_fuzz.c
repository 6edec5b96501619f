/* Any bytes from a peer either are refused or decode to messages. These encode to bytes that decode
 * to the same again. The first byte chooses the size of the pieces in which the bytes arrive.
 *
 * A fuzzer does not guess checksums. So they are forged for its bytes. Each decoded message is also sent as a peer sends it, in slices. It must arrive, and
 * must not after one bit is flipped. */
#include "cluster/peer/send_item.h"
#include "cluster/peer/slices.h"
#include "unit/cluster/peer/forged_checksums.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void encode_again(const struct raft_message *message)
{
    struct message_decoder decoder = {0};
    struct raft_message again;
    size_t bytes = message_head_bytes(message), head_bytes;
    unsigned char *head = malloc(bytes);
    bool complete = false;

    assert(head != NULL);
    message_head_write(message, head);
    for (size_t at = 0; at < bytes; at += head_bytes) {
        unsigned char *buffer = message_decoder_buffer(&decoder, &head_bytes);
        int error;
        memcpy(buffer, head + at, head_bytes);
        checksums_forge(&decoder, head_bytes);
        error = message_decoder_filled(&decoder, head_bytes, &complete, &again);
        assert(error == 0);
    }
    if (complete) {
        unsigned char *second = malloc(bytes);
        assert(second != NULL && message_head_bytes(&again) == bytes);
        message_head_write(&again, second);
        assert(memcmp(head, second, bytes) == 0);
        free(second);
        message_free(&again);
    }
    free(head);
    message_decoder_close(&decoder);
}

/* Returns the number of messages. `each` may be NULL. */
static size_t decode(const uint8_t *data, size_t size, size_t piece_max, bool forges,
                     void (*each)(const struct raft_message *message, size_t piece_max))
{
    struct slices_decoder decoder = {0};
    size_t n = 0;
    int error = 0;

    for (size_t at = 0; at < size && error == 0;) {
        struct raft_message message;
        size_t piece;
        unsigned char *buffer = slices_decoder_buffer(&decoder, &piece);
        bool complete;
        piece = piece < piece_max ? piece : piece_max;
        piece = piece < size - at ? piece : size - at;
        memcpy(buffer, data + at, piece);
        at += piece;
        if (forges) {
            checksums_forge(decoder.left_bytes > 0 ? &decoder.sliced : &decoder.whole, piece);
        }
        error = slices_decoder_filled(&decoder, piece, &complete, &message);
        if (complete && each != NULL) {
            each(&message, piece_max);
        }
        if (complete) {
            message_free(&message);
            n++;
        }
    }
    slices_decoder_close(&decoder);
    return n;
}

static void send_again(const struct raft_message *message, size_t piece_max)
{
    struct send_item *whole = send_item_of_message(message);
    assert(whole != NULL);
    size_t left = whole->bytes, size = 0;
    unsigned char *bytes = malloc(left + (left / piece_max + 1) * MESSAGE_PREFIX_BYTES);

    assert(bytes != NULL && left > 0);
    encode_again(message);
    while (left > 0) {
        const size_t part = left < piece_max ? left : piece_max;
        struct send_item *slice = send_item_slice(whole, part);
        assert(slice != NULL);
        for (size_t i = 0; i < slice->n_buffers; i++) {
            memcpy(bytes + size, slice->buffers[i].base, slice->buffers[i].len);
            size += slice->buffers[i].len;
        }
        left -= part;
        send_item_end(slice);
    }
    const size_t n_whole = decode(bytes, size, SIZE_MAX, false, NULL);
    bytes[piece_max % size] ^= 1u << size % 8;
    const size_t n_damaged = decode(bytes, size, SIZE_MAX, false, NULL);
    assert(n_whole == 1 && n_damaged == 0);
    free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        decode(data + 1, size - 1, 1 + (size_t)data[0] * data[0], true, send_again);
    }
    return 0;
}
