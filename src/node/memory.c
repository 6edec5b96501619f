/* Divides the memory budget among the node's parts, and configures the allocator (jemalloc or
 * glibc). */
#include "node/memory.h"

#include "node/huge_pages.h"
#include "runtime/log.h"
#include "tiers/tiers.h"

#include <dlfcn.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/types.h>

#define DECAY_S_MAX 10 /* The longest time to keep freed pages; jemalloc's default */
#define ARENAS      4  /* Must equal narenas in malloc_conf below */

/* The options of jemalloc, which reads them before main.
 *
 * - The hot tier's budget limits resident memory. So a background thread of jemalloc returns freed
 *   pages to the kernel: see memory_allocator_fit.
 * - There are few arenas, because each arena retains pages, and records are allocated on one thread
 *   and freed on another.
 * - Thread caches are enlarged. libh2o allocates 4 KiB for each request, and hundreds of requests
 *   run at once. By default a thread would cache only 20 such blocks.
 * - jemalloc asks for huge pages, so that lookups in a large hot tier cause fewer TLB misses.
 *   huge_pages.h decides when the process really gets them.
 */
extern const char *malloc_conf;
const char *malloc_conf = "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:4,"
                          "tcache_nslots_small_min:512,tcache_nslots_small_max:512,thp:always";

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

/* Sets how long jemalloc keeps freed pages before it returns them to the kernel.
 *
 * Reusing a kept page saves a page fault. But kept pages, like the unused parts of huge pages, must
 * fit into the part of the memory budget that is assigned to no other use. So pages stay for one
 * second per GiB of budget, up to DECAY_S_MAX. If hot_bytes is set, they stay for at most one
 * second.
 */
void memory_allocator_fit(const struct config *config)
{
    int (*control)(const char *, void *, size_t *, void *, size_t);
    const uint64_t gib = memory_bytes_of(config) >> 30;
    const uint64_t seconds_max = config->hot_bytes != 0 ? 1 : DECAY_S_MAX;
    ssize_t decay_ms = 1000 * (ssize_t)(gib < seconds_max ? gib : seconds_max);

    *(void **)&control = dlsym(RTLD_DEFAULT, "mallctl");
    if (control == NULL) {
        /* The program was built without jemalloc. Limit the arenas of glibc, which would create
         * eight for each core. */
        if (getenv("MALLOC_ARENA_MAX") == NULL) {
            (void)mallopt(M_ARENA_MAX, ARENAS);
        }
        return;
    }
    (void)control("arenas.dirty_decay_ms", NULL, NULL, &decay_ms, sizeof(decay_ms));
    for (int i = 0; i < ARENAS; i++) {
        /* Also update the existing arenas. The call fails harmlessly for an arena that does not
         * exist yet. */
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
    memory_allocator_fit(config);
    huge_pages_plan(bytes, loops);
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
