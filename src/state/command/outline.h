/* What the history needs to index an entry. The state machine makes it while it has the entry decoded, so the history
 * neither decompresses nor decodes that entry again. Only in memory. Pure functions. */
#ifndef TIERKV_STATE_COMMAND_OUTLINE_H
#define TIERKV_STATE_COMMAND_OUTLINE_H

#include "state/command/codec.h"

#include <stddef.h>

/* One piece of memory, which may be copied. */
struct outline {
    size_t bytes;       /* With its items */
    size_t entry_bytes; /* Of the commands, decompressed */
    size_t n_commands;
    uint64_t first_ms, last_ms; /* Their first and their latest time; 0: none has one */
    bool needs_outcome;         /* See outcome_is_needed */
    bool has_names;             /* A command has an author or a note */
};

/* A put of a COMMAND_WRITE, or the id of a COMMAND_CLUSTER_INIT or COMMAND_CLUSTER_RESET. With needs_outcome, puts
 * may be missing. */
struct outline_item {
    uint32_t command; /* Its number in the entry, from 0 */
    uint16_t type, key_len;
    unsigned char key[];
};

/* Begins as zeros. The owner frees `bytes`. */
struct outline_buffer {
    unsigned char *bytes;
    size_t capacity;
};

/* The result is valid until the next call with that buffer. NULL: out of memory. */
const struct outline *outline_make(struct outline_buffer *buffer, struct command_entry_view entry);

static inline size_t outline_item_bytes(size_t key_len)
{
    return sizeof(struct outline_item) + (key_len + 3) / 4 * 4;
}

/* The item after `item`, or the first one after NULL. NULL: there is none. */
static inline const struct outline_item *outline_next(const struct outline *outline,
                                                      const struct outline_item *item)
{
    const char *next = item != NULL ? (const char *)item + outline_item_bytes(item->key_len)
                                    : (const char *)(outline + 1);
    return next < (const char *)outline + outline->bytes ? (const void *)next : NULL;
}

#endif
