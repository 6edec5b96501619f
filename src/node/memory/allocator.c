/* Tunes and queries the allocator (allocator.h). jemalloc's control functions are looked up when
 * the program runs, so the same code serves a program that was built without jemalloc. */
#include "node/memory/allocator.h"

#include <dlfcn.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/types.h>

#define ARENAS     4      /* Must equal narenas in malloc_conf below */
#define ALL_ARENAS "4096" /* jemalloc's MALLCTL_ARENAS_ALL */
/* A node with less memory than this returns freed pages to the kernel at once. A burst of large
 * requests frees up to 100 MiB within a second, which would not fit into such a node's reserve. */
#define SMALL_NODE_BYTES (1ull << 30)
/* A slab is sparse if at least 1/SPARSE_DIVISOR of it is free. */
#define SPARSE_DIVISOR 4

/* The options of jemalloc, which reads them before main.
 *
 * - The hot tier's budget limits resident memory. So a background thread of jemalloc returns freed
 *   pages to the kernel within a second.
 * - There are few arenas, because each arena retains pages, and records are allocated on one thread
 *   and freed on another.
 * - A thread caches up to 512 blocks of a size: 32 slabs' worth. libh2o allocates 3 KiB and 4 KiB
 *   for each request, and hundreds of requests run at once, so these sizes get slabs of 16 blocks.
 *   Caching as many of the larger blocks would keep megabytes in each thread that has used one.
 */
extern const char *malloc_conf;
const char *malloc_conf = "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:4,"
                          "tcache_nslots_small_max:512,lg_tcache_nslots_mul:5,"
                          "slab_sizes:3072-3072:12|4096-4096:16";

/* One of jemalloc's controls, with its name looked up once. */
struct quick_control {
    size_t name[3], name_len;
};

/* What the thread that moves blocks needs for each block. */
static struct {
    int (*call)(const size_t *, size_t, void *, size_t *, void *, size_t);
    struct quick_control slab_of, arena_of, own_arena;
} moving;

/* Calls jemalloc's mallctl: reads `size` bytes into `ret_value`, or writes them from `value`. Both
 * may be NULL. Returns false if that fails, or if the allocator is another one. */
static bool control(const char *name, void *ret_value, void *value, size_t size)
{
    int (*call)(const char *, void *, size_t *, void *, size_t);

    *(void **)&call = dlsym(RTLD_DEFAULT, "mallctl");
    return call != NULL && call(name, ret_value, ret_value != NULL ? &size : NULL, value,
                                value != NULL ? size : 0) == 0;
}

static void freed_pages_return_at_once(void)
{
    ssize_t decay_ms = 0;

    /* The first call applies to the arenas that do not exist yet. For those, the loop's call fails. */
    (void)control("arenas.dirty_decay_ms", NULL, &decay_ms, sizeof(decay_ms));
    for (int i = 0; i < ARENAS; i++) {
        char name[48];
        snprintf(name, sizeof(name), "arena.%d.dirty_decay_ms", i);
        (void)control(name, NULL, &decay_ms, sizeof(decay_ms));
    }
}

void allocator_tune(uint64_t memory_bytes)
{
    /* glibc would create eight arenas for each core. */
    if (getenv("MALLOC_ARENA_MAX") == NULL) {
        (void)mallopt(M_ARENA_MAX, ARENAS);
    }
    if (memory_bytes < SMALL_NODE_BYTES) {
        freed_pages_return_at_once();
    }
}

void allocator_release(void)
{
    if (!control("arena." ALL_ARENAS ".purge", NULL, NULL, 0)) {
        (void)malloc_trim(0);
    }
}

uint64_t allocator_waste_bytes(void)
{
    uint64_t epoch = 1;
    size_t active, allocated;

    /* Writing the epoch makes jemalloc gather its statistics again. */
    if (!control("epoch", NULL, &epoch, sizeof(epoch)) ||
        !control("stats.active", &active, NULL, sizeof(active)) ||
        !control("stats.allocated", &allocated, NULL, sizeof(allocated))) {
        return 0;
    }
    return active > allocated ? active - allocated : 0;
}

static bool quick_control_find(const char *name, struct quick_control *ret_control)
{
    int (*look_up)(const char *, size_t *, size_t *);

    *(void **)&look_up = dlsym(RTLD_DEFAULT, "mallctlnametomib");
    ret_control->name_len = sizeof(ret_control->name) / sizeof(ret_control->name[0]);
    return look_up != NULL && look_up(name, ret_control->name, &ret_control->name_len) == 0;
}

bool allocator_moving_begin(void)
{
    bool caches = false;

    *(void **)&moving.call = dlsym(RTLD_DEFAULT, "mallctlbymib");
    if (moving.call == NULL ||
        !quick_control_find("experimental.utilization.batch_query", &moving.slab_of) ||
        !quick_control_find("arenas.lookup", &moving.arena_of) ||
        !quick_control_find("thread.arena", &moving.own_arena)) {
        return false;
    }
    /* The thread's cache would hand each block that was just vacated to the next move. */
    return control("thread.tcache.enabled", NULL, &caches, sizeof(caches));
}

/* Reads `size` bytes of facts about `block` into `ret_value`. Returns false if that fails. */
static bool block_query(const struct quick_control *query, const void *block, void *ret_value,
                        size_t size)
{
    return moving.call(query->name, query->name_len, ret_value, &size, &block, sizeof(block)) == 0;
}

bool allocator_move_prepare(const void *block)
{
    struct {
        size_t n_free, n_blocks, bytes;
    } slab;
    unsigned arena;

    /* A large block has no slab. jemalloc reports it as one block, with none free. */
    if (!block_query(&moving.slab_of, block, &slab, sizeof(slab)) ||
        slab.n_free * SPARSE_DIVISOR < slab.n_blocks ||
        !block_query(&moving.arena_of, block, &arena, sizeof(arena))) {
        return false;
    }
    /* The gaps are in the block's own arena. In another one the moved blocks would take new slabs,
     * long before the last block of each old slab has left. */
    return moving.call(moving.own_arena.name, moving.own_arena.name_len, NULL, NULL, &arena,
                       sizeof(arena)) == 0;
}
