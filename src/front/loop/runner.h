/* A runner carries out the steps of a call, the state machine of one request (core/kv/call.h). It
 * works the same for every protocol, and runs on the thread of its event loop.
 *
 * A call may wait for the engine and for memory. The server admits at most requests_in_flight_max
 * waiting requests, and gives each up after request_timeout. It then answers the request itself,
 * and the `done` callback is not called.
 */
#ifndef TIERKV_FRONT_LOOP_RUNNER_H
#define TIERKV_FRONT_LOOP_RUNNER_H

#include "core/kv/kv.h"
#include "front/loop/cold_queue.h"
#include "front/loop/request.h"

struct runner;
/* Called when the call has finished, with call.error or its result. The request is not answered
 * yet. The callback may start and run the call again. */
typedef void runner_done(struct runner *runner);

/* The owner embeds this struct and initializes it with zeros. */
struct runner {
    struct kv_call call;
    struct request *request; /* The request that the call serves; the runner holds a reference */
    struct loop *loop;
    runner_done *done;
    /* The memory reservation for the response. The owner may set reservation.reader if that
     * connection outlives the runner. */
    struct reservation reservation;

    /* The remaining fields are private to the files that implement the runner. */
    enum kv_step step; /* The step in progress */
    /* These flags detect a read that completes at once. going: request_read() is running. replied:
     * the read's callback has run. */
    bool going, replied;
    /* The memory budget was full, so page_bytes was borrowed from its short-term reserve. */
    bool page_is_borrowed;
    /* The call has queued for access to the cold disk, and may now read from it. */
    bool may_read_cold;
    bool scans; /* The call counts toward the limit on concurrent scans: see runner_scan_admit() */
    size_t page_bytes; /* Memory reserved while call.range is being read; otherwise 0 */
    /* The earliest expires_ms in the pages that the call has read; 0: none. */
    uint64_t expires_first_ms;
    /* Link in one of the loop's queues of runners, or among the runners that wait for the result of
     * an identical list request. */
    h2o_linklist_t queued;
    uint64_t queued_ms;
    struct runner_watch *watch; /* NULL unless the call waits for a change */
    /* The read of a key range whose result this runner will share with identical calls, or NULL. */
    struct shared_range *reading;
    struct {
        struct cold_ticket ticket;
        h2o_linklist_t in_loop;
        /* asked_ms: when the call began to queue for access to the cold disk. page_ms: when the
         * read of the current page of keys began. */
        uint64_t asked_ms, page_ms;
    } cold;
    h2o_timeout_entry_t timer;
};

/* The size of the struct that `owner` points to, for the functions that allocate such a struct and
 * open a runner at its start. Does not compile unless the member `runner` is there. */
#define RUNNER_OWNER_BYTES(owner)                                                                  \
    sizeof(char[offsetof(typeof(*(owner)), runner) == 0 ? (int)sizeof(*(owner)) : -1])

/* Initializes a runner for a request, whose `caller` must be set. Call runner_close() before
 * request_leave(). */
void runner_open(struct runner *runner, struct request *request, runner_done *done);
void runner_close(struct runner *runner);
/* Submits the writes that clean up after the call, without waiting for their results: a deletion of
 * the key named in call->abandoned, and the operation that the call has prepared in call->farewell.
 */
void runner_clean_up(struct runner *runner);
/* Runs the call's steps. Call this after starting the call with a function of kv.h. Call it again
 * when the work that the callback kv_call.outside has started is complete (KV_STEP_OUTSIDE). `done`
 * is called immediately or later. */
void runner_run(struct runner *runner);
/* Reserves memory for the response to a read. Use it in the callback `done`. Returns true if
 * runner.reservation now holds `bytes`, or if the response is too small to need a reservation.
 *
 * After false, the runner waits for the memory, repeats the read, and calls `done` again. To
 * prepare that, this function frees the result and resets the call, with kv_call_rewind(). If the
 * call does not support that, the owner must start it again with its function from kv.h, but must
 * not call runner_run().
 */
bool runner_memory_find(struct runner *runner, size_t bytes);
/* Like runner_memory_find(), for a response that is sent immediately. After true, the caller has
 * nothing to release: the bytes stay charged to the budget until the loop next measures its memory.
 */
bool runner_answer_admit(struct runner *runner, size_t bytes);
/* Counts the call toward the node's limit on concurrent scans of many keys, until the call is done.
 * Use this before running a kv_scan() call. Returns false if the limit is reached. */
bool runner_scan_admit(struct runner *runner);
#define RUNNER_SCANS_BUSY "this node runs two searches or usage scans already: try again"

static inline struct runner *runner_of(struct kv_call *call)
{
    return container_of(call, struct runner, call);
}

/* The callback for cold_queue_new(): wakes the loop of a runner that may now read the cold disk. */
void runner_cold_granted(struct cold_ticket *ticket);

/* ---- Functions with which the event loop resumes waiting runners ---- */

/* Creates the loop's queues of runners. Returns false if out of memory. */
bool runners_open(struct loop *loop);
/* Resumes the queued runners that can continue. Call this in each loop iteration, after
 * watching_turn(). */
void runners_turn(struct loop *loop);
/* Returns how long the loop may sleep without delaying a runner, at most `ms`. */
int runners_sleep_ms(const struct loop *loop, int ms);
/* Frees the queues. Call this when no runner is left, before watching_close(). */
void runners_close(struct loop *loop);

#endif
