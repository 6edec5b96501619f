/* Internal declarations shared by runner.c, runner_cold.c, runner_watch.c, key_queue.c and
 * shared_ranges.c.
 *
 * A "call" is the state machine of one request, and its "runner" executes the call's steps on an
 * event loop. A "list" is a read of a key range, which the engine returns in pages. Calls queue for
 * the cold disk, and for a key that they want to update; a "ticket" is a place in such a queue.
 */
#ifndef TIERKV_FRONT_LOOP_RUNNER_PRIVATE_H
#define TIERKV_FRONT_LOOP_RUNNER_PRIVATE_H

#include "core/watch/ranges.h"
#include "front/loop/runner.h"

#define RUNNER_SHARED_BUCKETS 1024
/* The interval at which a loop checks that clients are still connected, for lists that read the
 * cold disk. */
#define RUNNER_COLD_LOOK_MS 100

struct runners {
    /* Queues of runners, oldest first: */
    h2o_linklist_t ready; /* Runners whose step is complete */
    /* Runners that want to reuse the result of an identical list request (KV_STEP_SHARE), and will
     * try again in the next loop iteration. */
    h2o_linklist_t asking;
    h2o_linklist_t pages;      /* Runners that wait until the engine can read their page */
    h2o_linklist_t cold_pages; /* Like `pages`, for runners that may read the cold disk */
    h2o_linklist_t deserted;   /* Runners whose clients have disconnected */
    h2o_linklist_t memory;     /* Runners that wait for memory */
    uint64_t memory_ms;        /* When the `memory` queue was last served */
    unsigned quick_pages_left; /* For the present runner_run() */

    /* Used by runner_cold.c: */
    h2o_linklist_t cold;        /* Runners that have a ticket for the cold disk, granted or not */
    atomic_bool has_cold_grant; /* Set by any thread when it grants a ticket in `cold` */
    uint64_t cold_looked_ms;

    /* Used by key_queue.c: */
    h2o_linklist_t key_tickets; /* Calls that may now update their key; any loop adds to it */
    size_t n_key_tickets;       /* Calls that are in key_tickets, or still wait for their key */

    /* Hash table of the lists that are being read (shared_ranges.c). */
    struct shared_range *buckets[RUNNER_SHARED_BUCKETS];
};

static inline struct range_keys runner_span_keys(struct kv_bytes from, struct kv_bytes to)
{
    return (struct range_keys){(const unsigned char *)from.at, (const unsigned char *)to.at, from.n,
                               to.n};
}

/* Moves the runner to the end of `queue`. */
void runner_queue(struct runner *runner, h2o_linklist_t *queue);

/* Cancels the call's page read, if any, and releases its ticket for the cold disk. Called when the
 * runner closes, or when its request is already answered or has lost its client. */
void runner_reading_end(struct runner *runner);

/* Queues for the cold disk, after the engine has reported that a page needs that disk
 * (TIERS_PENDING). When its ticket is granted, the call retries the page or restarts its reads. */
void runner_cold_await(struct runner *runner, size_t seeks);
/* If the page just read had values from the cold disk, reports the duration of the read to
 * cold_queue.c, which adjusts how many lists may read that disk at once. */
void runner_cold_pace(struct runner *runner);
void runner_cold_end(struct runner *runner, bool is_given_up);
/* Queues the runners whose tickets for the cold disk are granted, and those whose clients have
 * disconnected. */
void runners_cold_serve(struct runners *runners);

/* Moves the runners that may update their keys to the `ready` queue. */
void runner_key_tickets_serve(struct runners *runners);

/* Starts KV_STEP_WATCH, the wait for a change. Returns false if the step has failed at once. */
bool runner_watch_begin(struct runner *runner);
void runner_watch_end(struct runner *runner);

/* Starts KV_STEP_SHARE, which looks for a list's result in the cache or in another call. Returns
 * false if the runner now waits for that other call. */
bool runner_shared_range_ask(struct runner *runner);
/* Carries out KV_STEP_PUBLISH: passes the runner's result to the waiting calls and to the cache. */
void runner_shared_range_publish(struct runner *runner);
/* Stops reading a list on behalf of other calls, if the runner does so. One of them takes over. */
void runner_shared_range_leave(struct runner *runner);

#endif
