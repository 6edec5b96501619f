/* Tracks the clients that wait for changes of keys. Such a client is a request, or a stream with
 * several watches.
 *
 * A loop checks each client about once a second. It ends all of them when the server stops, or when
 * no leader has been known for long, since changes may then be missing. watches_max limits the
 * number of watches. All functions run on the loop's thread.
 */
#ifndef TIERKV_FRONT_LOOP_WAITING_CLIENT_H
#define TIERKV_FRONT_LOOP_WAITING_CLIENT_H

#include "front/loop/loop.h"

enum waiting_end {
    /* The deadline has passed, or the client has closed its side of the connection. */
    WAITING_TIME_OVER,
    WAITING_STOPPING, /* The server stops */
    /* This node has been leaderless or lagging for too long, so it may be missing changes. */
    WAITING_NO_LEADER,
    WAITING_COMPACTED, /* The history no longer has the changes after the client's revision */
    WAITING_AHEAD,  /* This node has not applied the client's revision, but the leader may have */
    WAITING_FAILED, /* The history cannot be read */
    WAITING_DENIED, /* The client is no longer allowed to watch these keys */
};

struct waiting_client;

struct waiting_client_type {
    void (*look)(struct waiting_client *client, uint64_t now_ms);
    /* Ends the wait, with WAITING_STOPPING or WAITING_NO_LEADER. Returns false if the client must
     * first finish some work; the callback is then called again later. */
    bool (*end)(struct waiting_client *client, enum waiting_end end);
};

/* The owner embeds this struct and initializes it with zeros. */
struct waiting_client {
    const struct waiting_client_type *type;
    h2o_linklist_t link; /* Link in a slot of the loop's timer wheel */
    uint64_t until_ms;   /* A deadline at which `look` is also called; UINT64_MAX for none */
};

void waiting_client_begin(struct loop *loop, struct waiting_client *client,
                          const struct waiting_client_type *type, uint64_t until_ms);
void waiting_client_end(struct waiting_client *client);

/* Returns how long this node may lag behind a known leader before it ends its watches. */
uint64_t waiting_lag_ms_max(const struct loop *loop);
/* Returns false if this node has known no leader for leaderless_ms_max, or has lagged behind the
 * leader for too long. */
bool waiting_has_leader(const struct loop *loop);
/* Returns whether this node is cut off from the cluster. That is so if no leader has confirmed for
 * leaderless_ms_max that the node is up to date, and no confirmation can be expected: the node
 * knows no leader, its messages do not reach the leader, or its disk hangs. If a leader exists but
 * does not receive its messages, two thirds of that time suffice. A node that merely lags is not
 * cut off, and still serves lease renewals. */
bool waiting_is_cut_off(const struct loop *loop, uint64_t now_ms);
/* Returns whether this node has been cut off for longer than an election takes. Streams that
 * require a leader then end. */
bool waiting_is_hopeless(const struct loop *loop, uint64_t now_ms);
/* Checks whether one more watch may start. Returns 0, REPLICA_NO_LEADER, REPLICA_IMPORTING or
 * REPLICA_BUSY. */
int waiting_admit(const struct loop *loop);
/* Returns whether watches_max and the memory budget allow one more watch. Unlike waiting_admit(),
 * it requires no leader. */
bool waiting_has_room(const struct loop *loop);
/* Adds `change`, which is 1 or -1, to the server's count of watches. */
void waiting_count(struct loop *loop, int change);

#endif
