/* Makes read-modify-write calls on the same key take turns, across all event loops. Each call is
 * executed by a struct runner.
 *
 * If N such calls ran concurrently, only one would succeed in each round of retries, and the Raft
 * log would get N * N / 2 commands. Taking turns is only an optimization. The limits in runner.h
 * bound the queue. Call these functions on the thread of the runner's loop.
 */
#ifndef TIERKV_FRONT_LOOP_KEY_TURN_H
#define TIERKV_FRONT_LOOP_KEY_TURN_H

#include "front/loop/runner.h"

struct key_turn {
    h2o_linklist_t in_line;
    /* Link in the event loop's list of calls that may now update their key. Not linked while the
     * call waits behind another call. */
    h2o_linklist_t in_loop;
    struct runner *runner;
    uint64_t hash;
    bool has_begun;
};

/* Queues the runner, which starts when it is first in line for `key`. Call this instead of the
 * first runner_run(). */
void key_turn_await(struct key_turn *turn, struct runner *runner, struct kv_bytes key);
/* Releases the turn, or stops waiting for it. Call this when the call is done, at the latest when
 * its runner is closed. Calling it twice is harmless. */
void key_turn_end(struct key_turn *turn);

#endif
