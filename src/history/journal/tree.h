/* The index of a volume: rows sorted by key, and for each key the newest first. They lie in blocks,
 * as a tree that is written once, level by level.
 *
 * A row of an upper level is the first row of a block below, with that block's number as position.
 * No search compares the first row of an upper block, so a long key is left out there. Then two
 * rows always fit.
 *
 * The first two bytes of a block say how many bytes are used. Each row has, with LEB128 numbers:
 * the length shared with the previous key, the length and bytes of the rest, the revision minus the
 * tree's own, the position, and the command.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_TREE_H
#define TIERKV_HISTORY_JOURNAL_TREE_H

#include "history/journal/block.h"

#define TREE_KEY_BYTES_MAX 2048

/* A change of a key. */
struct tree_row {
    const unsigned char *key;
    size_t key_len;
    uint64_t revision;
    uint64_t position; /* The entry's offset in the volume, or that of its preceding outcome */
    uint64_t command;  /* Twice the command's index in the entry; plus 1 if the key was deleted */
};

static inline bool tree_row_is_delete(const struct tree_row *row)
{
    return row->command % 2 != 0;
}

struct tree {
    uint64_t revision;           /* All rows have later revisions than this */
    uint64_t leaves, leaves_end; /* The range of the leaves' block numbers */
    uint64_t root;
    uint64_t height; /* Levels above the leaves */
};

/* Compares a row with a key and revision in the tree's order, with results like memcmp. */
int tree_compare(const struct tree_row *row, const void *key, size_t key_len, uint64_t revision);

/* Writes a tree of n rows, which the callback `row` supplies in order. The caller sets
 * tree->revision, and this function the other fields. Returns 0 or a negative errno number. */
int tree_write(struct tree *tree, struct block_writer *writer,
               void (*row)(void *context, size_t i, struct tree_row *ret_row), void *context,
               size_t n);

/* A place in the order of the rows. */
struct tree_cursor {
    const struct tree *tree;
    int fd;
    uint64_t volume;
    struct tree_row row; /* The current row; its key lies in `key` */
    unsigned char key[TREE_KEY_BYTES_MAX];
    unsigned char block[BLOCK_BYTES];
    uint64_t number; /* The number of the loaded block */
    size_t at, used; /* The next row's offset in the block, and the end of the rows */
    int error;       /* See tree_scan */
};

/* tree_seek finds the first row at or after this key and revision, and tree_next the next row. The
 * caller has set tree, fd and volume. Both return 0, -ENOENT if there is no row, or another
 * negative errno number. */
int tree_seek(struct tree_cursor *cursor, const void *key, size_t key_len, uint64_t revision);
int tree_next(struct tree_cursor *cursor);
/* Like tree_seek, but never moves back, and reads nothing while the target lies in the loaded
 * block. A new cursor must be zero except for tree, fd and volume. `key` must not point into the
 * cursor. */
int tree_advance(struct tree_cursor *cursor, const void *key, size_t key_len, uint64_t revision);
/* Moves a new cursor to the first row, and any other to the next. Returns false at the end, where
 * cursor->error is 0, and after a failure, where it is a negative errno number. */
bool tree_scan(struct tree_cursor *cursor);

#endif
