/* A thread that keeps the process within memory_bytes, as the kernel counts it.
 *
 * Each part of the node has its own limit, but some memory is in no part's count: the allocator's
 * waste, page tables, socket buffers, the service catalog. The governor measures the whole. It
 * takes any excess from the hot tier, which is a cache, and wins waste back by compacting that
 * tier. It publishes its figures as metrics (runtime/metrics_system.h).
 */
#ifndef TIERKV_NODE_MEMORY_MEMORY_GOVERNOR_H
#define TIERKV_NODE_MEMORY_MEMORY_GOVERNOR_H

#include "node/memory/hot_cap.h"

/* The memory of the clients' requests and connections. */
struct memory_governor_clients {
    uint64_t buffers_bytes; /* Charged to the budget of buffers_bytes_max */
    uint64_t socket_bytes;  /* Held by the kernel for their sockets */
};

struct memory_governor_options {
    struct hot_cap_plan plan;
    struct tiers *tiers; /* Borrowed */
    /* These are called on the governor's thread. The second tells how much memory the node has for
     * the clients' sockets. */
    struct memory_governor_clients (*clients_measure)(void *context);
    void (*sockets_limit)(void *context, uint64_t bytes);
    void *context;
};

struct memory_governor;

/* Starts the thread. Only one governor may run at a time. Returns NULL if out of memory or threads.
 */
struct memory_governor *memory_governor_start(const struct memory_governor_options *options);
/* Stops the thread and frees the governor, which may be NULL. The hot tier keeps its cap. */
void memory_governor_stop(struct memory_governor *governor);

#endif
