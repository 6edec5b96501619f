/* The directory of a volume: rows in the order of their keys, and for each key the newest first.
 * They lie in blocks, as a tree that is written once, level by level.
 *
 * A row of an upper level is the first row of a block below, with that block's number as position.
 * No search compares the first row of an upper block, so a long key is left out there. Then two rows
 * always fit.
 * In a block, the first two bytes say how many are used. A row there is, as LEB128 numbers: bytes
 * shared with the key before, further bytes and these, revision after the tree's own, position,
 * command. */
#ifndef TIERKV_CLUSTER_HISTORY_TREE_H
#define TIERKV_CLUSTER_HISTORY_TREE_H

#include "cluster/history/block.h"

#define TREE_KEY_BYTES_MAX 2048

/* A change of a key. */
struct tree_row {
    const unsigned char *key;
    size_t key_len;
    uint64_t revision;
    uint64_t position; /* Of the entry in the volume, or of its outcome */
    uint64_t command;  /* Its number in the entry, from 0, times 2; plus 1 if the key was deleted */
};

struct tree {
    uint64_t revision;           /* All rows are later */
    uint64_t leaves, leaves_end; /* Numbers of blocks */
    uint64_t root;
    uint64_t height; /* Levels above the leaves */
};

/* Less than 0, 0 or more than 0: the row comes before, at or after that place. */
int tree_compare(const struct tree_row *row, const void *key, size_t key_len, uint64_t revision);

/* `row` returns the i-th of n rows, in order. tree->revision is set by the caller, the rest here. 0
 * or a negative errno number. */
int tree_write(struct tree *tree, struct block_writer *writer,
               void (*row)(void *context, size_t i, struct tree_row *ret_row), void *context,
               size_t n);

/* A place in the order of the rows. */
struct tree_cursor {
    const struct tree *tree;
    int fd;
    uint64_t volume;
    struct tree_row row; /* The present one; its key lies in `key` */
    unsigned char key[TREE_KEY_BYTES_MAX];
    unsigned char block[BLOCK_BYTES];
    uint64_t number; /* Of the block */
    size_t at, used; /* The next row in it */
};

/* tree_seek finds the first row that does not come before the place, tree_next the next one. The
 * caller has set tree, fd and volume. 0. -ENOENT: there is none. Or another negative errno number. */
int tree_seek(struct tree_cursor *cursor, const void *key, size_t key_len, uint64_t revision);
int tree_next(struct tree_cursor *cursor);
/* As tree_seek, but never moves back, and reads nothing while the place lies in the present block. The cursor begins as
 * zeros but for those three. The key is not the cursor's own. */
int tree_advance(struct tree_cursor *cursor, const void *key, size_t key_len, uint64_t revision);

#endif
