/* An arena allocator for the memory of one request. Allocations ("pieces") are cut from a list of
 * blocks, and each block is charged to the request's memory account. */
#include "core/kv/arena.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Including its header, the smallest block is 1 KiB. Most requests need only one block. */
#define BLOCK_BYTES_MIN 1008
#define BLOCK_BYTES_MAX (256u << 10)

struct arena_block {
    struct arena_block *before;
    size_t n;
    alignas(max_align_t) char bytes[];
};

static bool count(struct arena *arena, size_t n)
{
    struct budget_account *account = arena->account;
    if (account == NULL) {
        return true;
    }
    const bool forced = account->forces;
    account->forces = forced || arena->forces;
    const bool has_room = budget_account_take(account, n);
    account->forces = forced;
    return has_room;
}

static void uncount(struct arena *arena, size_t n)
{
    if (arena->account != NULL) {
        budget_account_give(arena->account, n);
    }
}

/* Frees the block to which `link` points. */
static void block_free(struct arena *arena, struct arena_block **link)
{
    struct arena_block *block = *link;

    *link = block->before;
    arena->bytes -= block->n;
    uncount(arena, block->n);
    free(block);
}

/* Adds a block with room for `size` bytes. Blocks grow with the arena's total size. A large
 * allocation gets a block of exactly its size, so that little is wasted. */
static bool block_add(struct arena *arena, size_t size)
{
    size_t n = arena->bytes < BLOCK_BYTES_MIN   ? BLOCK_BYTES_MIN
               : arena->bytes < BLOCK_BYTES_MAX ? arena->bytes
                                                : BLOCK_BYTES_MAX;
    n = size > n || size > BLOCK_BYTES_MAX / 16 ? size : n;
    if (!count(arena, n)) {
        return false;
    }
    struct arena_block *block = malloc(sizeof(*block) + n);
    if (block == NULL) {
        uncount(arena, n);
        return false;
    }
    block->before = arena->blocks;
    block->n = n;
    arena->blocks = block;
    arena->next = block->bytes;
    arena->left = n;
    arena->bytes += n;
    return true;
}

/* Returns the aligned size for an allocation of `n` bytes. The result is never 0, so that an empty
 * allocation has an address too. */
static size_t piece_size(size_t n)
{
    return (n / alignof(max_align_t) + 1) * alignof(max_align_t);
}

void *arena_take(struct arena *arena, size_t n)
{
    const size_t size = piece_size(n);

    if (n > SIZE_MAX / 4 || (size > arena->left && !block_add(arena, size))) {
        return NULL;
    }
    char *piece = arena->next;
    arena->next += size;
    arena->left -= size;
    return piece;
}

void *arena_take_zeros(struct arena *arena, size_t count, size_t size)
{
    if (size != 0 && count > SIZE_MAX / size) {
        return NULL;
    }
    void *piece = arena_take(arena, count * size);
    if (piece == NULL) {
        return NULL;
    }
    return memset(piece, 0, count * size);
}

void *arena_copy(struct arena *arena, const void *bytes, size_t n)
{
    void *piece = arena_take(arena, n);

    if (piece == NULL || n == 0) {
        return piece;
    }
    return memcpy(piece, bytes, n);
}

bool arena_reserve(struct arena *arena, void *items, size_t n, size_t *capacity, size_t size)
{
    if (n < *capacity) {
        return true;
    }
    const size_t wanted = *capacity < 1024 ? 2 * *capacity + 2 : *capacity + *capacity / 2;
    void *grown = arena_take(arena, wanted * size);
    if (grown == NULL) {
        return false;
    }
    void *old;
    memcpy(&old, items, sizeof(old));
    if (n > 0) {
        memcpy(grown, old, n * size);
    }
    /* Free the old array if it is large and has a block of its own. */
    for (struct arena_block **link = &arena->blocks;
         n * size > BLOCK_BYTES_MAX / 16 && *link != NULL; link = &(*link)->before) {
        if ((*link)->bytes == old && (*link)->n == piece_size(n * size)) {
            block_free(arena, link);
            break;
        }
    }
    memcpy(items, &grown, sizeof(grown));
    *capacity = wanted;
    return true;
}

void arena_trim(struct arena *arena, const void *piece)
{
    struct arena_block *block = arena->blocks;

    while (block != NULL && (uintptr_t)piece - (uintptr_t)block->bytes >= block->n) {
        block = block->before;
    }
    while (block != NULL && block->before != NULL) {
        block_free(arena, &block->before);
    }
}

void arena_clear(struct arena *arena)
{
    while (arena->blocks != NULL) {
        block_free(arena, &arena->blocks);
    }
    arena->left = 0;
}
