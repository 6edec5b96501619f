/* An *outline* is a summary of a log entry, with all that the history needs to index the entry. The
 * state machine builds it from the decoded entry, so that the history need not decompress and
 * decode the entry again. Outlines are never stored on disk. The functions use no shared state. */
#ifndef TIERKV_STATE_COMMAND_OUTLINE_H
#define TIERKV_STATE_COMMAND_OUTLINE_H

#include "state/command/codec.h"

#include <stddef.h>

/* The header of an outline. The items follow in the same block of memory, which may be copied with
 * memcpy. */
struct outline {
    size_t bytes;       /* Size of the outline, including its items */
    size_t entry_bytes; /* Uncompressed size of the entry's commands */
    size_t n_commands;
    uint64_t first_ms, last_ms; /* First and latest time of the commands; 0 if none has a time */
    /* The entry has an operation other than a put in a COMMAND_WRITE, so the entry alone does not
     * show which keys changed. The history then also needs the separate record of these changes
     * (outcome.h). */
    bool needs_outcome;
    bool has_names;       /* A command says who made the change (author) or why (note) */
    bool sets_dictionary; /* The entry is a single COMMAND_DICTIONARY */
    uint32_t dictionary;  /* The number of the dictionary that its packed puts need, or 0 */
};

/* The key of a put in a COMMAND_WRITE, or the cluster id of a COMMAND_CLUSTER_INIT or
 * COMMAND_CLUSTER_RESET. If needs_outcome is set, the items for puts may be missing. */
struct outline_item {
    uint32_t command; /* Index of the command in the entry */
    uint16_t type, key_len;
    unsigned char key[];
};

/* Reusable memory for outline_make. Initialise it with zeros. The owner frees `bytes`. */
struct outline_buffer {
    unsigned char *bytes;
    size_t capacity;
};

/* Builds the outline of an entry. The result is valid until the next call with the same buffer.
 * Returns NULL if memory runs out. */
const struct outline *outline_make(struct outline_buffer *buffer, struct command_entry_view entry);

static inline size_t outline_item_bytes(size_t key_len)
{
    return sizeof(struct outline_item) + (key_len + 3) / 4 * 4;
}

/* Returns the item after `item`, or the first item if `item` is NULL. Returns NULL at the end. */
static inline const struct outline_item *outline_next(const struct outline *outline,
                                                      const struct outline_item *item)
{
    const char *next = item != NULL ? (const char *)item + outline_item_bytes(item->key_len)
                                    : (const char *)(outline + 1);
    return next < (const char *)outline + outline->bytes ? (const void *)next : NULL;
}

#endif
