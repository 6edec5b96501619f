/* Carries out the steps of a call (kv/call.h) on a front loop, whatever protocol it came by. Runs on the
 * loop's thread.
 *
 * A call waits for its turn at the engine, and for memory. Its request bounds that: the server gives it up
 * after request_timeout, and admits no more than requests_in_flight_max. The server then answers the request
 * itself, and `done` is not called. */
#ifndef TIERKV_FRONT_LOOP_RUNNER_H
#define TIERKV_FRONT_LOOP_RUNNER_H

#include "core/kv/kv.h"
#include "front/loop/cold_turn.h"
#include "front/loop/request.h"

struct runner;
/* The call is done: call.error, or the answer. The request still waits. The call may be begun and run again. */
typedef void runner_done(struct runner *runner);

/* Part of a larger struct, which begins as zeros. */
struct runner {
    struct kv_call call;     /* First */
    struct request *request; /* Borrowed */
    struct loop *loop;
    runner_done *done;
    struct room
        room; /* For the answer. The owner may set its reader, if that outlives the runner */

    /* The rest is for the runner's own files. */
    enum kv_step step;     /* That is being carried out */
    bool going, replied;   /* For reads that are answered at once */
    bool page_is_borrowed; /* From the budget's reserve */
    bool has_cold_turn;    /* Its pages may wait for the cold disk */
    bool scans;            /* See runner_scan_admit() */
    size_t page_bytes;     /* Taken while call.range is being read; else 0 */
    h2o_linklist_t queued; /* In a queue of the loop, or at a shared range */
    uint64_t queued_ms;
    struct runner_watch *watch;   /* NULL: it waits for no change */
    struct shared_range *reading; /* Which it reads for others, too */
    struct {
        struct cold_turn turn;
        h2o_linklist_t in_loop;
        uint64_t asked_ms, page_ms; /* When it has asked for the turn, and for the present page */
    } cold;
    h2o_timeout_entry_t timer;
};

/* The request has its caller. The runner is to be closed before the request is left. */
void runner_open(struct runner *runner, struct request *request, runner_done *done);
void runner_close(struct runner *runner);
/* After a function that begins the call, and after KV_STEP_OUTSIDE. `done` comes now or later. */
void runner_run(struct runner *runner);
/* For `done` of a read, whose answer will have this size. True: runner.room holds the bytes, unless they are few.
 * False: the call frees its result, waits for the room and reads again, and `done` comes once more. A call that
 * kv_call_rewind() cannot rewind must be begun again by the caller, but not run. */
bool runner_room_find(struct runner *runner, size_t bytes);
/* The same for an answer that is sent at once. True: it is counted, as by buffers_admit(). */
bool runner_answer_admit(struct runner *runner, size_t bytes);
/* Before a call of kv_scan() is run: takes one of the node's places for scans, until the call is done. False: none is
 * free. */
bool runner_scan_admit(struct runner *runner);
#define RUNNER_SCANS_BUSY "this node runs two searches or usage scans already: try again"

static inline struct runner *runner_of(struct kv_call *call)
{
    return (struct runner *)call;
}

/* For cold_turns_new(). */
void runner_cold_came(struct cold_turn *turn);

/* ---- Called by the loop ---- */

/* False: out of memory. */
bool runners_open(struct loop *loop);
/* In each round, after watching_turn(). */
void runners_turn(struct loop *loop);
/* How long the loop may sleep, at most `ms`. */
int runners_sleep_ms(const struct loop *loop, int ms);
/* Before watching_close(), when no runner is left. */
void runners_close(struct loop *loop);

#endif
