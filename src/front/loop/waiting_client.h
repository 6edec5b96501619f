/* Clients that wait for changes of keys: a request, or a stream with several watches.
 *
 * A loop looks at each of them about once a second. It ends them if no leader was known for long, since
 * changes may then be missing, and when the server stops. watches_max limits what they wait for. All
 * functions run on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_WAITING_CLIENT_H
#define TIERKV_FRONT_LOOP_WAITING_CLIENT_H

#include "front/loop/loop.h"

enum waiter_end {
    WAITER_TIME_OVER, /* Or the client has ended its side of the connection */
    WAITER_STOPPING,  /* The server stops */
    WAITER_NO_LEADER, /* See waiting_has_leader(): changes may be missing */
    WAITER_COMPACTED, /* The changes after its revision are gone; waiter->oldest says more */
    WAITER_AHEAD,     /* This node has not applied its revision, but the leader may have */
    WAITER_FAILED,    /* The history cannot be read; waiter->status is a REPLICA_ code */
    WAITER_DENIED,    /* The caller may no longer watch these keys: see waiter_refuse() */
};

struct waiting_client;

struct waiting_client_type {
    void (*look)(struct waiting_client *client, uint64_t now_ms);
    /* WAITER_STOPPING or WAITER_NO_LEADER. False: it must first finish something, and is asked again. */
    bool (*end)(struct waiting_client *client, enum waiter_end end);
};

/* Part of a larger struct. Begins as zeros. */
struct waiting_client {
    const struct waiting_client_type *type;
    struct waiting_client *next, **link; /* In a slot of the loop's wheel; link NULL: in none */
    uint64_t until_ms;                   /* It also wants a look then; UINT64_MAX: never */
};

void waiting_client_begin(struct loop *loop, struct waiting_client *client,
                          const struct waiting_client_type *type, uint64_t until_ms);
void waiting_client_end(struct waiting_client *client);

/* How far the state of a node that knows a leader may lag behind, before its watchers have to go elsewhere. */
uint64_t waiting_lag_ms_max(const struct loop *loop);
/* False: this node has known no leader for leaderless_ms_max, or has lagged behind it for too long. */
bool waiting_has_leader(const struct loop *loop);
/* No leader has confirmed this node's state for leaderless_ms_max, and none is about to: the node knows none, is not
 * heard, or its disk hangs. A node that merely lags still serves renewals. A new leader that does not hear it
 * shortens the time by a third. */
bool waiting_is_cut_off(const struct loop *loop, uint64_t now_ms);
/* That, and for longer than an election takes. Streams that demand a leader then end. */
bool waiting_is_hopeless(const struct loop *loop, uint64_t now_ms);
/* Whether one more may wait for changes: 0, REPLICA_NO_LEADER, REPLICA_IMPORTING or REPLICA_BUSY. */
int waiting_admit(const struct loop *loop);
/* The same, with or without a leader. */
bool waiting_has_room(const struct loop *loop);
/* One more does so, or one less. */
void waiting_count(struct loop *loop, int change);

#endif
