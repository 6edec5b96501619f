/* Turns plain puts into packed ones, and back. packed_put.h has the format. */
#include "state/command/packed_put.h"

#include "base/bytes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define SIZE_BYTES 2
/* A longer command has long values, which stay plain anyway. */
#define COMMAND_BYTES_MAX (256u << 10)

uint32_t command_dictionary_number(const struct tiers_dictionary *dictionary)
{
    return (uint32_t)dictionary->id | 1;
}

uint32_t command_op_dictionary(const struct command_op *op)
{
    return op->packed != NULL ? (uint32_t)bytes_little_endian_get(op->packed, 4) : 0;
}

bool command_op_frame(const struct command_op *op, const struct tiers_dictionary *dictionary,
                      struct tiers_frame *ret_frame)
{
    if (dictionary == NULL || command_op_dictionary(op) != command_dictionary_number(dictionary)) {
        return false;
    }
    *ret_frame = (struct tiers_frame){.bytes = op->packed + COMMAND_PACKED_HEAD_BYTES,
                                      .len = op->packed_len - COMMAND_PACKED_HEAD_BYTES,
                                      .value_len = (uint32_t)op->value_len,
                                      .value_hash = bytes_little_endian_get(op->packed + 6, 8),
                                      .dictionary = dictionary};
    return true;
}

/* ---- Packing ---- */

/* Writes the packed value of a put to `to`, which has room for its head and the plain value. Returns
 * its size, or 0 if the put should stay plain. */
static size_t value_pack(const struct tiers_shared *shared, const struct command_op *put,
                         unsigned char *to)
{
    struct tiers_frame frame;
    if (put->packed != NULL ||
        !tiers_frame_make(shared, put->value, put->value_len, to + COMMAND_PACKED_HEAD_BYTES,
                          &frame) ||
        COMMAND_PACKED_HEAD_BYTES + frame.len >= put->value_len) {
        return 0;
    }
    bytes_little_endian_put(to, command_dictionary_number(frame.dictionary), 4);
    bytes_little_endian_put(to + 4, frame.value_len, 2);
    bytes_little_endian_put(to + 6, frame.value_hash, 8);
    return COMMAND_PACKED_HEAD_BYTES + frame.len;
}

struct command_frames *command_frames_make(const struct tiers_shared *shared, const void *command,
                                           size_t bytes)
{
    struct command_view view = command_view_of(command, bytes);
    if ((view.type != COMMAND_WRITE && view.type != COMMAND_TXN) ||
        view.n_ops > COMMAND_PACK_OPS_MAX || bytes > COMMAND_BYTES_MAX) {
        return NULL;
    }
    /* The command's size is enough: each of its operations has a longer head than a packed value. */
    struct command_frames *frames = malloc(sizeof(*frames) + bytes);
    if (frames == NULL) {
        return NULL;
    }
    *frames = (struct command_frames){.dictionary_id = tiers_shared_dictionary(shared)->id};
    unsigned char *to = frames->bytes;
    for (struct command_op op; command_view_take(&view, &op);) {
        if (op.type != COMMAND_OP_PUT) {
            continue;
        }
        const size_t size = value_pack(shared, &op, to + SIZE_BYTES);
        bytes_little_endian_put(to, size, SIZE_BYTES);
        to += SIZE_BYTES + size;
        frames->saved_bytes += size > 0 ? op.value_len - size : 0;
    }
    if (frames->saved_bytes == 0) {
        free(frames);
        return NULL;
    }
    return frames;
}

void *command_entry_add_packed(struct command_entry_writer *writer, const void *command,
                               size_t bytes, const struct command_frames *frames)
{
    struct command_view view = command_view_of(command, bytes);
    unsigned char *const packed = command_entry_reserve(writer, bytes - frames->saved_bytes);
    unsigned char *to = mempcpy(packed, command, COMMAND_HEAD_BYTES);
    const unsigned char *next = frames->bytes;
    for (struct command_op op; command_view_take(&view, &op);) {
        if (op.type == COMMAND_OP_PUT) {
            const uint32_t size = (uint32_t)bytes_little_endian_get(next, SIZE_BYTES);
            if (size > 0) {
                op.packed = next + SIZE_BYTES;
                op.packed_len = size;
            }
            next += SIZE_BYTES + size;
        }
        to = command_op_encode(&op, to);
    }
    to = mempcpy(to, view.signature, view.signature_bytes);
    assert(to == packed + bytes - frames->saved_bytes);
    return packed;
}

/* ---- Unpacking ---- */

static size_t unpacked_bytes(struct command_view command)
{
    const unsigned char *first = command.next_op;
    size_t more = 0;
    for (struct command_op op; command_view_take(&command, &op);) {
        more += op.packed != NULL ? op.value_len - op.packed_len : 0;
    }
    return COMMAND_HEAD_BYTES + (size_t)(command.next_op - first) + more + command.signature_bytes;
}

size_t command_entry_unpacked_bytes(struct command_entry_view entry)
{
    size_t bytes = command_entry_begin_size();
    for (struct command_view command; command_entry_view_take(&entry, &command);) {
        bytes += command_entry_item_size(unpacked_bytes(command));
    }
    return bytes;
}

int command_op_unpack(struct command_op *op, const struct tiers_dictionary *dictionary,
                      unsigned char buffer[static TIERS_FRAME_VALUE_BYTES_MAX])
{
    struct tiers_frame frame;
    if (op->packed == NULL) {
        return 0;
    }
    if (!command_op_frame(op, dictionary, &frame)) {
        return TIERS_CORRUPT;
    }
    const int error = tiers_frame_open(&frame, buffer);
    if (error != 0) {
        return error;
    }
    op->value = buffer;
    op->packed = NULL;
    op->packed_len = 0;
    return 0;
}

static int command_unpack(struct command_view command, const struct tiers_dictionary *dictionary,
                          unsigned char *to)
{
    unsigned char value[TIERS_FRAME_VALUE_BYTES_MAX];
    to = mempcpy(to, command.next_op - COMMAND_HEAD_BYTES, COMMAND_HEAD_BYTES);
    for (struct command_op op; command_view_take(&command, &op);) {
        const int error = command_op_unpack(&op, dictionary, value);
        if (error != 0) {
            return error;
        }
        to = command_op_encode(&op, to);
    }
    memcpy(to, command.signature, command.signature_bytes);
    return 0;
}

int command_entry_unpack(struct command_entry_view entry, const struct tiers_dictionary *dictionary,
                         void *ret_entry)
{
    struct command_entry_writer writer;
    command_entry_begin(&writer, ret_entry);
    for (struct command_view command; command_entry_view_take(&entry, &command);) {
        unsigned char *to = command_entry_reserve(&writer, unpacked_bytes(command));
        const int error = command_unpack(command, dictionary, to);
        if (error != 0) {
            return error;
        }
    }
    command_entry_end(&writer);
    return 0;
}
