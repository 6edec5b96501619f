/* An arena allocator for one request. All allocations are freed together, and are charged to the
 * request's memory account. No I/O. */
#ifndef TIERKV_CORE_KV_ARENA_H
#define TIERKV_CORE_KV_ARENA_H

#include "runtime/budget.h"

struct arena_block;

/* The owner sets `account` and `forces`, and zeroes the rest. */
struct arena {
    struct budget_account *account; /* The account to charge, or NULL for none */
    bool forces;                    /* Allocate even if the memory budget is exhausted */

    size_t bytes; /* Total size of all blocks */
    struct arena_block *blocks;
    char *next;
    size_t left;
};

/* Allocates `n` bytes, aligned for any type. Returns NULL if out of memory, or if the account's
 * budget is exhausted. */
void *arena_take(struct arena *arena, size_t n);
/* Like arena_take(), for a zero-filled array of `count` elements. */
void *arena_take_zeros(struct arena *arena, size_t count, size_t size);
void *arena_copy(struct arena *arena, const void *bytes, size_t n);
/* Makes room for one more item in an array that holds `n` items. `items` is the address of the
 * pointer to it. The array may move, and its old memory may be freed. Returns false
 * if arena_take() fails. */
bool arena_reserve(struct arena *arena, void *items, size_t n, size_t *capacity, size_t size);
/* Frees the blocks that are older than the block of the allocation `piece`. So any earlier
 * allocation may become invalid. Does nothing if `piece` is not from this arena. */
void arena_trim(struct arena *arena, const void *piece);
/* Frees all allocations. The arena can be used again. */
void arena_clear(struct arena *arena);

#endif
