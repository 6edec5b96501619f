/* Decides whether `tierbench replay` repeats a write that failed while it loads the keys, and says
 * why not. Each worker has its own. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_LOADING_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_LOADING_H

#include "tierbench/replay/worker.h"

/* Begin with all zeros and replay_loading_advance(). */
struct replay_loading {
    uint64_t advanced_ns;
    struct {
        const char *address;
        int status;
    } refusals[REPLAY_TARGETS_MAX]; /* The last one of each node since then */
    size_t n;
};

/* Call it at the start, and after each good answer. */
void replay_loading_advance(struct replay_loading *loading);

/* Notes a failed write of `bytes`; status 0 is no answer. Calls replay_fail() if the refusal is
 * final, or if no key has been written for too long. Each node has one borrowed `address`. */
void replay_loading_refused(struct replay_loading *loading, struct replay *replay,
                            const char *address, int status, size_t bytes);

/* Returns what the user can do about this status, as a sentence; "" if nothing is known. */
const char *replay_remedy(int status);

#endif
