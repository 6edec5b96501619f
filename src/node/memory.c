/* Divides the memory budget among the node's parts, and configures the allocator (jemalloc or
 * glibc). */
#include "node/memory.h"

#include "runtime/log.h"
#include "tiers/tiers.h"

#include <dlfcn.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/types.h>

#define ARENAS 4 /* Must equal narenas in malloc_conf below */
/* A node with less memory than this returns freed pages to the kernel at once. A burst of large
 * requests frees up to 100 MiB within a second, which would not fit into such a node's reserve. */
#define SMALL_NODE_BYTES (1ull << 30)

/* The options of jemalloc, which reads them before main.
 *
 * - The hot tier's budget limits resident memory. So a background thread of jemalloc returns freed
 *   pages to the kernel within a second.
 * - There are few arenas, because each arena retains pages, and records are allocated on one thread
 *   and freed on another.
 * - Thread caches are enlarged. libh2o allocates 4 KiB for each request, and hundreds of requests
 *   run at once. By default a thread would cache only 20 such blocks.
 */
extern const char *malloc_conf;
const char *malloc_conf = "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:4,"
                          "tcache_nslots_small_min:512,tcache_nslots_small_max:512";

static struct memory_part memory_part(uint64_t setting)
{
    return (struct memory_part){.bytes = setting, .fixed = setting != 0};
}

uint64_t memory_bytes_of(const struct config *config)
{
    uint64_t container_bytes, machine_bytes;
    if (config->memory_bytes != 0) {
        return config->memory_bytes;
    }
    tiers_memory_limits(&container_bytes, &machine_bytes);
    return memory_budget_default(container_bytes, machine_bytes, config->hot_bytes != 0);
}

/* Limits the arenas of glibc, which would create eight for each core. That matters only in a
 * program that was built without jemalloc. */
static void arenas_limit(void)
{
    if (getenv("MALLOC_ARENA_MAX") == NULL) {
        (void)mallopt(M_ARENA_MAX, ARENAS);
    }
}

/* Makes jemalloc return freed pages to the kernel at once. Does nothing in a program that was built
 * without jemalloc. */
static void freed_pages_return_at_once(void)
{
    int (*control)(const char *, void *, size_t *, void *, size_t);
    ssize_t decay_ms = 0;

    *(void **)&control = dlsym(RTLD_DEFAULT, "mallctl");
    if (control == NULL) {
        return;
    }
    /* The first call applies to the arenas that do not exist yet. For those, the loop's call fails. */
    (void)control("arenas.dirty_decay_ms", NULL, NULL, &decay_ms, sizeof(decay_ms));
    for (int i = 0; i < ARENAS; i++) {
        char name[48];
        snprintf(name, sizeof(name), "arena.%d.dirty_decay_ms", i);
        (void)control(name, NULL, NULL, &decay_ms, sizeof(decay_ms));
    }
}

void memory_share(const struct config *config, unsigned loops, struct memory_budget *ret_budget)
{
    const uint64_t bytes = memory_bytes_of(config);
    *ret_budget = (struct memory_budget){.hot = memory_part(config->hot_bytes),
                                         .buffers = memory_part(config->buffers_bytes_max),
                                         .operations = memory_part(config->operations_bytes_max),
                                         .log_cache = memory_part(config->log_cache_bytes)};
    const uint64_t needed =
        memory_budget_share(bytes, config_write_bytes_max(config), loops, ret_budget);
    arenas_limit();
    if (bytes < SMALL_NODE_BYTES) {
        freed_pages_return_at_once();
    }
    log_info("memory", LOG_U64("memory_bytes", bytes), LOG_U64("hot_bytes", ret_budget->hot.bytes),
             LOG_U64("buffers_bytes_max", ret_budget->buffers.bytes),
             LOG_U64("operations_bytes_max", ret_budget->operations.bytes),
             LOG_U64("log_cache_bytes", ret_budget->log_cache.bytes), LOG_U64("http_loops", loops));
    if (needed > bytes) {
        log_warning("the settings may need more memory than there is: lower hot_bytes, or raise "
                    "memory_bytes or the container's limit",
                    LOG_U64("needed_bytes", needed), LOG_U64("memory_bytes", bytes));
    }
}

int memory_reshare(const struct config *config, unsigned loops, struct memory_budget *budget,
                   char *error_text, size_t error_text_size)
{
    struct memory_budget next = *budget;
    const uint64_t bytes = memory_bytes_of(config);

    next.hot = memory_part(config->hot_bytes);
    next.buffers.fixed = next.operations.fixed = next.log_cache.fixed = true;
    const uint64_t needed =
        memory_budget_share(bytes, config_write_bytes_max(config), loops, &next);
    if (needed > bytes && next.hot.fixed && next.hot.bytes > budget->hot.bytes) {
        snprintf(
            error_text, error_text_size,
            "hot_bytes does not fit: the node would need %llu MiB of memory, and has %llu MiB. "
            "Lower hot_bytes, or restart with more memory_bytes",
            (unsigned long long)(needed >> 20) + 1, (unsigned long long)(bytes >> 20));
        return -1;
    }
    *budget = next;
    return 0;
}
