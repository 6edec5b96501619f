/* Memory of one request: pieces that are freed together, and counted in its account. No I/O. */
#ifndef TIERKV_CORE_KV_ARENA_H
#define TIERKV_CORE_KV_ARENA_H

#include "runtime/budget.h"

struct arena_block;

/* Begins as zeros, but for the first two members. */
struct arena {
    struct account *account; /* NULL: nothing is counted */
    bool forces;             /* The budget cannot refuse it */

    size_t bytes; /* Of all blocks */
    struct arena_block *blocks;
    char *next;
    size_t left;
};

/* Returns `n` bytes, aligned for any type. NULL: out of memory, or the account has no room. */
void *arena_take(struct arena *arena, size_t n);
/* The same, filled with zeros. */
void *arena_take_zeros(struct arena *arena, size_t count, size_t size);
void *arena_copy(struct arena *arena, const void *bytes, size_t n);
/* Makes room for one more item in an array that has `n`. The array may move, and its old place may be
 * freed. False: as above. */
bool arena_reserve(struct arena *arena, void **items, size_t n, size_t *capacity, size_t size);
/* Frees some of the pieces that were taken before this one. If it is no piece of the arena, none. */
void arena_trim(struct arena *arena, const void *piece);
/* Frees all pieces. The arena can be used again. */
void arena_clear(struct arena *arena);

#endif
