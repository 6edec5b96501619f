/* What runner.c, runner_cold.c, runner_watch.c, key_turn.c and shared_ranges.c need of each other. */
#ifndef TIERKV_FRONT_LOOP_RUNNER_PRIVATE_H
#define TIERKV_FRONT_LOOP_RUNNER_PRIVATE_H

#include "core/watch/ranges.h"
#include "front/loop/runner.h"

#define SHARED_BUCKETS 1024
/* So often a loop looks whether the clients of its cold lists are still there. */
#define COLD_LOOK_MS 100

struct runners {
    /* Queues, the oldest first */
    h2o_linklist_t ready;      /* Their step is done */
    h2o_linklist_t asking;     /* They begin their KV_STEP_SHARE again in the next turn */
    h2o_linklist_t pages;      /* For the engine */
    h2o_linklist_t cold_pages; /* The same, of runners that have a turn at the cold disk */
    h2o_linklist_t deserted;   /* Their clients have gone */
    h2o_linklist_t room;       /* For memory */
    uint64_t room_ms;          /* When those were last looked at */

    /* runner_cold.c */
    h2o_linklist_t cold;       /* All that have a turn at the cold disk, or wait for one */
    atomic_bool cold_has_come; /* Any thread: one of these turns */
    uint64_t cold_looked_ms;

    /* key_turn.c */
    h2o_linklist_t key_turns; /* Those that have come. Other loops add to it */
    size_t n_key_turns;       /* With those that have not */

    /* shared_ranges.c */
    struct shared_range *buckets[SHARED_BUCKETS];
};

static inline struct range_keys span_keys(struct kv_bytes from, struct kv_bytes to)
{
    return (struct range_keys){(const unsigned char *)from.at, (const unsigned char *)to.at, from.n,
                               to.n};
}

/* Moves it to the end of that queue. */
void runner_queue(struct runner *runner, h2o_linklist_t *queue);

/* Of a call that is given up: ends its page, and its turn at the cold disk. */
void runner_reading_end(struct runner *runner);

/* After TIERS_PENDING. In its turn the call goes on with its page, or begins its reading again. */
void runner_cold_await(struct runner *runner, size_t seeks);
/* After any other page. */
void runner_cold_pace(struct runner *runner);
void runner_cold_end(struct runner *runner, bool is_given_up);
/* Queues the calls whose turn has come, and those whose clients have gone. */
void runners_cold_serve(struct runners *runners);

/* Makes the calls ready whose turn at a key has come. */
void key_turns_serve(struct runners *runners);

/* KV_STEP_WATCH. False: it has failed at once. */
bool runner_watch_begin(struct runner *runner);
void runner_watch_end(struct runner *runner);

/* KV_STEP_SHARE. False: the runner is queued. */
bool shared_range_ask(struct runner *runner);
/* KV_STEP_PUBLISH. */
void shared_range_publish(struct runner *runner);
/* If the runner reads for others, it gives that up. */
void shared_range_leave(struct runner *runner);

#endif
