/* Builds the outline of a Raft log entry: a summary of its keys and times. The history, which
 * archives log entries to serve earlier versions of keys, uses the outline to index the entry. */
#include "state/command/outline.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "state/command/packed_put.h"

#include <stdlib.h>

/* outline_make() frees a buffer above this size instead of reusing it, so that one large entry does
 * not hold memory for ever. */
#define KEPT_BYTES_MAX (256u << 10)

/* Appends an outline_item for the keys of one command, and updates the outline's flags. `number` is
 * the index of the command in the entry. Returns false if memory runs out. */
static bool command_add(struct outline_buffer *buffer, struct outline *outline,
                        struct command_view *command, uint32_t number)
{
    const bool has_id =
        command->type == COMMAND_CLUSTER_INIT || command->type == COMMAND_CLUSTER_RESET;
    struct command_op op = {0};
    for (size_t i = 0; i < command->n_ops; i++) {
        const void *before = op.key;
        const size_t before_len = op.key_len;
        command_view_next(command, &op);
        outline->needs_outcome |= command->type != COMMAND_WRITE || op.type != COMMAND_OP_PUT;
        outline->has_names |= op.type == COMMAND_OP_AUTHOR || op.type == COMMAND_OP_NOTE;
        if (op.packed != NULL) {
            outline->dictionary = command_op_dictionary(&op);
        }
        /* Skip the key if the entry needs an outcome: that separate record of the entry's effects
         * lists the changed keys anyway. Also skip a key that equals the previous one. Such pairs
         * occur because the history stores a single old version as two puts of its key: the
         * metadata, and the value. */
        if ((outline->needs_outcome && !has_id) ||
            key_compare(op.key, op.key_len, before, before_len) == 0) {
            continue;
        }
        const size_t end = outline->bytes + outline_item_bytes(op.key_len);
        if (!array_reserve(&buffer->bytes, &buffer->capacity, end)) {
            return false;
        }
        struct outline_item *item = (void *)(buffer->bytes + outline->bytes);
        *item = (struct outline_item){number, (uint16_t)command->type, (uint16_t)op.key_len};
        memcpy(item->key, op.key, op.key_len);
        outline->bytes = end;
    }
    return true;
}

const struct outline *outline_make(struct outline_buffer *buffer, struct command_entry_view entry)
{
    struct outline outline = {.bytes = sizeof(outline), .n_commands = entry.count};
    const unsigned char *first = entry.next;
    if (buffer->capacity > KEPT_BYTES_MAX) {
        free(buffer->bytes);
        *buffer = (struct outline_buffer){0};
    }
    if (!array_reserve(&buffer->bytes, &buffer->capacity, outline.bytes)) {
        return NULL;
    }
    for (uint32_t i = 0; i < entry.count; i++) {
        struct command_view command;
        command_entry_view_next(&entry, &command);
        outline.first_ms = outline.first_ms != 0 ? outline.first_ms : command.time_ms;
        outline.last_ms = number_max(outline.last_ms, command.time_ms);
        outline.sets_dictionary = command.type == COMMAND_DICTIONARY && entry.count == 1;
        if (!command_add(buffer, &outline, &command, i)) {
            return NULL;
        }
    }
    outline.entry_bytes = (size_t)(entry.next - first);
    return memcpy(buffer->bytes, &outline, sizeof(outline));
}
