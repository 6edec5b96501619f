/* Watches the cold disk: whether it hangs, fails or is gone. Tells the log, the engine and the owner. */
#ifndef TIERKV_CORE_STORAGE_COLD_WATCH_H
#define TIERKV_CORE_STORAGE_COLD_WATCH_H

#include "cluster/replica/replica.h"
#include "tiers/tiers.h"

struct cold_watch;

struct cold_watch_options {
    struct tiers *tiers;   /* Borrowed */
    const char *directory; /* The engine's cold_dir. Borrowed */
    uint64_t timeout_ms;   /* A disk that completes nothing for this long hangs */
    bool writes;           /* See tiers_cold_check */
    /* Called by a thread of the watch after each change. Must not block. */
    void (*changed)(void *context, const struct replica_cold_disk *disk);
    void *context;
    /* Work on that disk, which may hang with it. Called after each good check, until it returns true. May be NULL */
    bool (*chore)(void *chore_context);
    void *chore_context;
};

/* NULL: no memory or no thread. */
struct cold_watch *cold_watch_start(const struct cold_watch_options *options);
/* The node closes its parts, which wait for the disk. If the disk hangs after `after_ms`, the watch ends
 * the process. */
void cold_watch_give_up(struct cold_watch *watch, uint64_t after_ms);
/* Waits for a last check, and frees the watch. Call cold_watch_give_up first. */
void cold_watch_stop(struct cold_watch *watch);

#endif
