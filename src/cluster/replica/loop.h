/* The Raft loop: the libuv event loop that runs Raft and applies committed entries, on a thread of
 * its own. Other threads send it requests, called "operations". */
#ifndef TIERKV_CLUSTER_REPLICA_LOOP_H
#define TIERKV_CLUSTER_REPLICA_LOOP_H

#include "cluster/peer/wire.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/replica/replica.h"

#include <stdatomic.h>
#include <uv.h>

struct access_lane;

/* The libuv handles and the state of the Raft loop. Only loop.c writes the fields. */
struct replica_loop {
    uv_loop_t uv; /* replica.c initialises and closes it */
    uv_poll_t inbox_readable;
    uv_async_t wake;
    uv_timer_t raft_timer;
    uv_timer_t housekeeping;
    uv_timer_t linger; /* Wakes the loop when delayed writes or throttled entries may go on */
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle;   /* Active while more entries can be applied: keeps the loop from sleeping */
    bool has_applied; /* This iteration of the loop has applied an entry */
    bool yields;      /* This iteration has used up its time, and entries are left to apply */
    bool met_damage;  /* A valid entry could not be applied, because the state is damaged */
    /* The loop has stopped applying entries, as `freezing` asked. Guarded by the lock of the
     * replica's thread. */
    bool is_frozen;
    _Atomic bool freezing; /* replica_loop_freeze has asked the loop to stop applying */
    _Atomic bool stopping;
    _Atomic bool stopped; /* The node has failed and accepts nothing */
    _Atomic bool watched; /* Clients are watching keys: see replica_watch */
    bool observed;        /* The state machine was told to report changed keys */
    uint64_t revision;    /* The store's revision after the last applied command */
    /* This thread's buffer for the access trace, an optional recording of accesses to keys. Applied
     * changes are recorded here. NULL if tracing is off. */
    struct access_lane *trace;
    /* The log's last index and the node's term at the start. Entries up to here are replays: they
     * may have been acknowledged before the restart, and are not traced. */
    raft_index replayed_index;
    raft_term replayed_term;
    bool replays; /* The entry being applied was already in the log when the node started. */
};

/* How often the loop calls health_check and similar checks. */
#define REPLICA_HOUSEKEEPING_MS 100

extern const struct driver_callbacks replica_loop_driver_callbacks;
extern const struct wire_callbacks replica_loop_wire_callbacks;
/* Opens the handles that the loop needs. Returns 0, or a UV_ code and leaves nothing open.
 * replica_loop_close closes the handles, which ends the loop. */
int replica_loop_open(struct replica *replica);
void replica_loop_close(struct replica *replica);
/* The function of the Raft thread; its argument is the replica. */
void replica_loop_run(void *argument);

/* Sets the state machine's callbacks, and tells it which effects to report. Call it on the Raft
 * loop. */
void replica_loop_hooks_set(struct replica *replica);
/* Records where the log ends at the start, so that later entries do not count as replays. Their
 * changes go to the access trace, if there is one. Call it after the driver has started. Returns
 * false if out of memory. */
bool replica_loop_replay_bound(struct replica *replica);
/* Makes the loop stop applying entries, and waits until it has done so. The loop keeps running.
 * Call it from another thread, before replica_loop_stop. */
void replica_loop_freeze(struct replica *replica);
/* Asks the loop to fail all waiting operations, and to end. Any thread may call this. */
void replica_loop_stop(struct replica *replica);
/* Returns 0 if the replica accepts operations, and otherwise the reason: REPLICA_STOPPED or
 * REPLICA_SHUTDOWN. Any thread may call this. */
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
