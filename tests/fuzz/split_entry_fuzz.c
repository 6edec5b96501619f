/* Any bytes are refused as a split entry, or are joined and searched within their bounds.
 *
 * The first byte says what the others are:
 *
 *   0  a payload
 *   1  changes to a valid payload
 *   2  changes to the first plain piece of a valid payload, which is then compressed again
 *   3  the operations of a command, which must survive splitting and joining
 *
 * Pieces get a valid checksum, so that the decoder's other checks are reached. */
#include "history/journal/split_entry.h"

#include <assert.h>
#include <lz4.h>
#include <stdlib.h>
#include <xxhash.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define OPS_MAX 200
/* Where the head has the first piece's stored size. */
#define FIRST_PIECE_AT 28

static unsigned char command[1 << 17], entry[1 << 17];
static struct outcome outcome;

/* Makes an entry with one put for each byte, which gives its key and the size of its value. */
static struct split_entry_whole whole_make(const uint8_t *keys, size_t n)
{
    static const char value[256];
    struct command_op ops[OPS_MAX];
    struct command_entry_writer writer;
    outcome_begin(&outcome);
    for (size_t i = 0; i < n; i++) {
        ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                     .key = &keys[i],
                                     .key_len = 1,
                                     .value = value,
                                     .value_len = keys[i]};
        outcome_add_put(&outcome,
                        &(struct tiers_meta){
                            .mod_revision = 1, .create_revision = 1, .version = 1, .flags = i % 3},
                        NULL);
    }
    const bool is_complete = outcome_end(&outcome, 1);
    assert(is_complete);
    command_encode(COMMAND_WRITE, ops, n, 1, command);
    command_entry_begin(&writer, entry);
    command_entry_add(&writer, command, command_size(COMMAND_WRITE, ops, n));
    const size_t bytes = (size_t)(writer.next - entry);
    command_entry_end(&writer);
    return (struct split_entry_whole){entry, outcome.bytes, bytes, outcome.n};
}

static void changes_seek(struct split_entry_reader *reader, const unsigned char *payload,
                         size_t bytes)
{
    const size_t head_bytes = split_entry_head_bytes(payload, bytes);
    if (head_bytes == 0 || head_bytes > bytes) {
        return;
    }
    (void)split_entry_head_is_sound(payload, head_bytes, 1);
    for (unsigned i = 0; i < 256; i += 37) {
        const unsigned char key = (unsigned char)i;
        const struct tree_row row = {.key = &key, .key_len = 1, .revision = 1};
        struct split_entry_piece piece;
        struct split_entry_change change;
        if (!split_entry_piece_find(payload, head_bytes, &row, &piece) ||
            piece.offset + piece.stored_bytes > bytes) {
            continue;
        }
        piece.checksum = XXH3_64bits(payload + piece.offset, piece.stored_bytes);
        if (split_entry_piece_open(reader, &piece, payload + piece.offset) == 0 &&
            split_entry_change_find(reader, &row, &change)) {
            struct command_op op;
            command_view_next(&(struct command_view){.next_op = change.op}, &op);
            assert(op.key_len == 1 && *(const unsigned char *)op.key == key);
        }
    }
}

static void payload_check(const unsigned char *payload, size_t bytes)
{
    struct split_entry_reader reader = {0};
    struct split_entry_whole whole;
    changes_seek(&reader, payload, bytes);
    if (split_entry_join(&reader, payload, bytes, &whole) == 0) {
        assert(whole.entry_bytes + whole.outcome_bytes <= reader.joined_capacity);
    }
    split_entry_reader_close(&reader);
}

static void changes_apply(unsigned char *bytes, size_t n, const uint8_t *data, size_t size)
{
    for (size_t i = 0; i + 3 <= size; i += 3) {
        bytes[bytes_little_endian_get(data + i, 2) % n] = data[i + 2];
    }
}

static void piece_change(const unsigned char *payload, size_t bytes, const uint8_t *data,
                         size_t size)
{
    static char plain[1 << 16], stored[1 << 17];
    const size_t head = split_entry_head_bytes(payload, bytes);
    const size_t old = bytes_little_endian_get(payload + FIRST_PIECE_AT, 4);
    const int n = LZ4_decompress_safe((const char *)payload + head, plain, (int)old, sizeof(plain));
    assert(n > 0);
    changes_apply((unsigned char *)plain, (size_t)n, data, size);
    const size_t fresh = (size_t)LZ4_compress_default(plain, stored, n, sizeof(stored));
    unsigned char *changed = malloc(bytes - old + fresh);
    assert(changed != NULL);
    memcpy(mempcpy(mempcpy(changed, payload, head), stored, fresh), payload + head + old,
           bytes - head - old);
    bytes_little_endian_put(changed + FIRST_PIECE_AT, fresh, 4);
    payload_check(changed, bytes - old + fresh);
    free(changed);
}

static void example_change(bool changes_piece, const uint8_t *data, size_t size)
{
    uint8_t keys[OPS_MAX];
    void *payload;
    size_t bytes;
    for (size_t i = 0; i < OPS_MAX; i++) {
        keys[i] = (uint8_t)(i * 37);
    }
    const struct split_entry_whole whole = whole_make(keys, OPS_MAX);
    const int error = split_entry_make(&whole, 1, &payload, &bytes);
    assert(error == 0 && payload != NULL);
    payload = realloc(payload, bytes); /* So that a read beyond it is noticed */
    assert(payload != NULL);
    if (changes_piece) {
        piece_change(payload, bytes, data, size);
    } else {
        changes_apply(payload, bytes, data, size);
        payload_check(payload, bytes);
    }
    free(payload);
}

static void round_trip_check(const uint8_t *keys, size_t n)
{
    const struct split_entry_whole whole = whole_make(keys, n);
    struct split_entry_reader reader = {0};
    struct split_entry_whole again;
    void *payload;
    size_t bytes;
    int error = split_entry_make(&whole, 1, &payload, &bytes);
    assert(error == 0);
    if (payload == NULL) {
        return;
    }
    error = split_entry_join(&reader, payload, bytes, &again);
    assert(error == 0 && again.entry_bytes == whole.entry_bytes &&
           again.outcome_bytes == whole.outcome_bytes);
    assert(memcmp(again.entry, whole.entry, whole.entry_bytes) == 0 &&
           memcmp(again.outcome, whole.outcome, whole.outcome_bytes) == 0);
    split_entry_reader_close(&reader);
    free(payload);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    const unsigned kind = data[0] % 4;
    if (kind == 0) {
        payload_check(data + 1, size - 1);
    } else if (kind == 3) {
        round_trip_check(data + 1, size - 1 < OPS_MAX ? size - 1 : OPS_MAX);
    } else {
        example_change(kind == 2, data + 1, size - 1);
    }
    return 0;
}
