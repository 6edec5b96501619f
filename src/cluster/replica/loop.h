/* The Raft loop and its handles. */
#ifndef TIERKV_CLUSTER_REPLICA_LOOP_H
#define TIERKV_CLUSTER_REPLICA_LOOP_H

#include "cluster/peer/wire.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/replica/replica.h"

#include <stdatomic.h>
#include <uv.h>

struct access_lane;

/* Only loop.c writes it. */
struct replica_loop {
    uv_loop_t uv; /* replica.c initialises and closes it */
    uv_poll_t inbox_readable;
    uv_async_t wake;
    uv_timer_t raft_timer;
    uv_timer_t housekeeping;
    uv_timer_t linger; /* Ends the wait of pending writes, or of entries that a brake holds back */
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle;   /* Active while more entries can be applied: keeps the loop from sleeping */
    bool has_applied; /* An entry, in this turn */
    bool yields;      /* The turn's time for applying is over, and entries are left */
    bool met_damage;  /* A sound entry could not be applied, since the state is damaged */
    bool is_frozen;   /* The answer to `freezing`. Changes under the thread's lock */
    _Atomic bool freezing; /* See replica_loop_freeze */
    _Atomic bool stopping;
    _Atomic bool stopped;      /* The node has failed and accepts nothing */
    _Atomic bool watched;      /* See replica_watch */
    bool observed;             /* What the state machine was last told of that */
    uint64_t revision;         /* The store's after the last command */
    struct access_lane *trace; /* NULL: changes are not traced */
    /* The log reached this far at the start. Such entries may have been acknowledged, and are not traced */
    raft_index replayed_index;
    raft_term replayed_term;
    bool replays; /* The present entry is one of them */
};

/* How often the loop calls health_check and similar checks. */
#define REPLICA_HOUSEKEEPING_MS 100

extern const struct driver_callbacks replica_loop_driver_callbacks;
extern const struct wire_callbacks replica_loop_wire_callbacks;
/* Opens the handles that the loop needs. 0, or a UV_ code and nothing stays open. After
 * replica_loop_close the loop ends. */
int replica_loop_open(struct replica *replica);
void replica_loop_close(struct replica *replica);
/* The function of the Raft thread; its argument is the replica. */
void replica_loop_run(void *argument);

/* Raft loop. Tells the state machine what is to be observed. */
void replica_loop_hooks_set(struct replica *replica);
/* Once the driver has started: entries that the log does not have yet are no replay. Their changes are traced, if
 * there is an access trace. False: out of memory. */
bool replica_loop_replay_bound(struct replica *replica);
/* Another thread, before replica_loop_stop. Once it returns, the loop runs on, but applies no more entries. */
void replica_loop_freeze(struct replica *replica);
/* Any thread. The loop returns all operations and ends. */
void replica_loop_stop(struct replica *replica);
/* Any thread. Why the replica takes no operations: REPLICA_STOPPED or REPLICA_SHUTDOWN. 0: it takes
 * them. */
static inline int replica_loop_ended(const struct replica_loop *loop)
{
    return atomic_load_explicit(&loop->stopped, memory_order_relaxed)    ? REPLICA_STOPPED
           : atomic_load_explicit(&loop->stopping, memory_order_relaxed) ? REPLICA_SHUTDOWN
                                                                         : 0;
}

static inline bool replica_loop_is_watched(const struct replica_loop *loop)
{
    return atomic_load_explicit(&loop->watched, memory_order_relaxed);
}

#endif
