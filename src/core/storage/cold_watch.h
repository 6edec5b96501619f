/* Monitors whether the cold disk hangs, fails or is gone. Each change is logged, and is reported to
 * the storage engine and to a callback. */
#ifndef TIERKV_CORE_STORAGE_COLD_WATCH_H
#define TIERKV_CORE_STORAGE_COLD_WATCH_H

#include "cluster/replica/replica.h"
#include "tiers/tiers.h"

struct cold_watch;

struct cold_watch_options {
    struct tiers *tiers;   /* The storage engine; borrowed */
    const char *directory; /* The engine's cold_dir. Borrowed */
    const char *warm_path; /* Its warm_dir, for leftovers.h. Borrowed */
    uint64_t timeout_ms;   /* A disk that completes no I/O for this long counts as hanging */
    bool writes;           /* Each check also writes to the disk; see tiers_cold_check() */
    /* Called on a monitoring thread whenever the disk's state changes. Must not block. */
    void (*changed)(void *context, const struct replica_cold_disk *disk);
    void *context;
    /* Optional task that needs the cold disk, and may hang with it. It is called after each
     * successful check, until it returns true. */
    bool (*chore)(void *chore_context);
    void *chore_context;
};

/* Starts the monitoring threads. Returns NULL if out of memory or threads. */
struct cold_watch *cold_watch_start(const struct cold_watch_options *options);
/* From `after_ms` after this call on, a hanging cold disk makes the process exit. Call this before
 * the node closes its components, which would otherwise wait for the disk forever. */
void cold_watch_give_up(struct cold_watch *watch, uint64_t after_ms);
/* Waits for a last check, and frees the watch. Call cold_watch_give_up first. */
void cold_watch_stop(struct cold_watch *watch);

#endif
