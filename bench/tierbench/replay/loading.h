/* Decides whether `tierbench replay` retries a write that failed while it loads the keys, and
 * reports why it gives up. Each worker has its own struct replay_loading. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_LOADING_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_LOADING_H

#include "tierbench/replay/worker.h"

/* A worker's failed writes since its last successful write. To initialize, zero the struct and call
 * replay_loading_advance(). */
struct replay_loading {
    uint64_t advanced_ns;
    struct {
        const char *address;
        int status;
    } refusals[REPLAY_TARGETS_MAX]; /* Each node's last failure since `advanced_ns` */
    size_t n;
};

/* Records progress: restarts the timer and forgets the failures. Call this at the start, and after
 * each successful write. */
void replay_loading_advance(struct replay_loading *loading);

/* Records a failed write of a value of `bytes`; status 0 means no response. Calls replay_fail() if
 * the error is permanent, or if no key has been written for too long. `address` is borrowed, and
 * must always be the same pointer for the same node. */
void replay_loading_refused(struct replay_loading *loading, struct replay *replay,
                            const char *address, int status, size_t bytes);

/* Returns what the user can do about this status, as a sentence; "" if nothing is known. */
const char *replay_remedy(int status);

#endif
