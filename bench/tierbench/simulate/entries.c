/* See entries.h. Only this file writes the struct. */
#include "tierbench/simulate/entries.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#define SLAB_NODES      ((size_t)1 << ENTRIES_SLAB_SHIFT)
#define SLABS_MAX       ((size_t)1 << (32 - ENTRIES_SLAB_SHIFT))
#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define PASSED_MAX      (UINT64_MAX << 48) /* A count that reaches it stays there */

/* Entries for each bucket, when the table is made and when it grows. A small table gets a bucket
 * for each entry: it fits into the processor's cache anyway. */
#define LOAD_FIRST    3
#define LOAD_MAX      4
#define BUCKETS_SMALL 8192

/* Returns zeros, or NULL. Large areas get huge pages, since the accesses are random. */
static void *map_area(size_t bytes)
{
    void *area = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (area == MAP_FAILED) {
        return NULL;
    }
    if (bytes >= HUGE_PAGE_BYTES) {
        (void)madvise(area, bytes, MADV_HUGEPAGE); /* Without them it only takes longer */
    }
    return area;
}

static void unmap_area(void *area, size_t bytes)
{
    if (area != NULL) {
        munmap(area, bytes);
    }
}

static void place_entry(struct entries *entries, uint64_t key_hash, uint32_t number)
{
    struct entries_bucket *bucket = entries_home(entries, key_hash);

    while ((~bucket->tags & ENTRIES_TAG_USED) == 0) {
        bucket->tags += bucket->tags < PASSED_MAX ? ENTRIES_PASSED_ONCE : 0;
        bucket = entries_next(entries, bucket);
    }
    int place = __builtin_ctzll(~bucket->tags & ENTRIES_TAG_USED) / 8;
    bucket->tags |= entries_tag(key_hash) << 8 * place;
    bucket->numbers[place] = number;
}

/* Makes a new table. No node is free now, so the nodes tell its content. */
static int make_table(struct entries *entries, uint64_t n_buckets)
{
    unmap_area(entries->buckets, entries->n_buckets * sizeof(*entries->buckets));
    entries->n_buckets = n_buckets < UINT32_MAX ? (uint32_t)n_buckets : UINT32_MAX;
    entries->buckets = map_area(entries->n_buckets * sizeof(*entries->buckets));
    if (entries->buckets == NULL) {
        return -ENOMEM;
    }
    for (uint32_t i = 0; i < entries->n_made; i++) {
        place_entry(entries, entries_node(entries, i)->key_hash, i);
    }
    return 0;
}

int entries_init(struct entries *entries, uint64_t expected, bool expire)
{
    uint64_t small = expected < BUCKETS_SMALL ? expected + 1 : BUCKETS_SMALL;

    *entries = (struct entries){.free = ENTRIES_NONE, .expire = expire};
    entries->slabs = map_area(SLABS_MAX * sizeof(*entries->slabs));
    if (entries->slabs == NULL) {
        return -ENOMEM;
    }
    return make_table(entries, expected / LOAD_FIRST > small ? expected / LOAD_FIRST : small);
}

void entries_close(struct entries *entries)
{
    for (size_t i = 0; entries->slabs != NULL && i < SLABS_MAX; i++) {
        if (entries->slabs[i].nodes == NULL) {
            break;
        }
        unmap_area(entries->slabs[i].nodes, SLAB_NODES * sizeof(struct policy_node));
        unmap_area(entries->slabs[i].expires_us, SLAB_NODES * sizeof(uint64_t));
    }
    unmap_area(entries->slabs, SLABS_MAX * sizeof(*entries->slabs));
    unmap_area(entries->buckets, entries->n_buckets * sizeof(*entries->buckets));
}

/* Returns the number of a node that was never used, or ENTRIES_NONE. */
static uint32_t make_node(struct entries *entries)
{
    if (entries->n_made == ENTRIES_NONE ||
        (entries->n_made >= (uint64_t)entries->n_buckets * LOAD_MAX &&
         make_table(entries, (uint64_t)entries->n_buckets * 2) != 0)) {
        return ENTRIES_NONE;
    }
    if (entries->n_made % SLAB_NODES == 0) {
        struct entries_slab *slab = &entries->slabs[entries->n_made / SLAB_NODES];
        slab->nodes = map_area(SLAB_NODES * sizeof(*slab->nodes));
        if (slab->nodes != NULL && entries->expire) {
            slab->expires_us = map_area(SLAB_NODES * sizeof(*slab->expires_us));
        }
        if (slab->nodes == NULL || (entries->expire && slab->expires_us == NULL)) {
            return ENTRIES_NONE;
        }
    }
    return entries->n_made++;
}

uint32_t entries_add(struct entries *entries, uint64_t key_hash, uint32_t size)
{
    uint32_t number = entries->free;

    if (number != ENTRIES_NONE) {
        entries->free = entries_node(entries, number)->size;
    } else if ((number = make_node(entries)) == ENTRIES_NONE) {
        return ENTRIES_NONE;
    }
    *entries_node(entries, number) = (struct policy_node){.key_hash = key_hash, .size = size};
    place_entry(entries, key_hash, number);
    return number;
}

void entries_remove(struct entries *entries, uint64_t key_hash)
{
    struct entries_bucket *bucket = entries_home(entries, key_hash);
    int place;

    while ((place = entries_place(entries, bucket, key_hash)) < 0) {
        bucket->tags -= bucket->tags < PASSED_MAX ? ENTRIES_PASSED_ONCE : 0;
        bucket = entries_next(entries, bucket);
    }
    bucket->tags &= ~(UINT64_C(0xff) << 8 * place);
    entries_node(entries, bucket->numbers[place])->size = entries->free;
    entries->free = bucket->numbers[place];
}
