/* Runs read-modify-write calls on the same key one after the other, across all event loops. Each
 * call is executed by a struct runner.
 *
 * If N such calls ran concurrently, only one would succeed in each round of retries, and the Raft
 * log would get N * N / 2 commands. The queue is only an optimization. The limits in runner.h
 * bound it. Call these functions on the thread of the runner's loop.
 */
#ifndef TIERKV_FRONT_LOOP_KEY_QUEUE_H
#define TIERKV_FRONT_LOOP_KEY_QUEUE_H

#include "front/loop/runner.h"

struct key_ticket {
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
void key_ticket_await(struct key_ticket *ticket, struct runner *runner, struct kv_bytes key);
/* Takes the ticket out of the queue. Call this when the call is done, at the latest when
 * its runner is closed. Calling it twice is harmless. */
void key_ticket_end(struct key_ticket *ticket);

#endif
