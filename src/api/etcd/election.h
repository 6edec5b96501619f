/* etcd's Lock and Election services. A candidate puts the key NAME/LEASE with its lease, and leads
 * once no key below NAME/ is older. A lock is an election without values. Clients that implement
 * this protocol themselves, such as etcdctl, take part in the same elections.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core.
 */
#ifndef TIERKV_API_ETCD_ELECTION_H
#define TIERKV_API_ETCD_ELECTION_H

#include "core/kv/call.h"

/* The state of one request, allocated in call->arena. The caller fills in the request's fields, and
 * reads the result from here. The comment at each ELECTION_ constant lists the fields that it uses,
 * as "inputs -> outputs". */
struct election {
    struct kv_bytes name, key, value;
    int64_t revision; /* The create revision of `key` */
    int64_t lease;
    struct kv_row leader; /* The result of ELECTION_LEADER and ELECTION_OBSERVE */

    /* The remaining fields are set by election.c. */
    enum election_verb {
        ELECTION_LOCK,     /* Acquires a lock: name, lease -> key */
        ELECTION_UNLOCK,   /* Releases a lock: key -> nothing */
        ELECTION_CAMPAIGN, /* Waits to be elected: name, lease, value -> key, revision, lease */
        ELECTION_PROCLAIM, /* Changes the leader's value: key, revision, lease, value -> nothing */
        ELECTION_RESIGN,   /* Gives up the leadership: key, revision -> nothing */
        ELECTION_LEADER,   /* Finds the current leader: name -> leader */
        /* Reports changes of the leader: name -> leader. Run the call again to get the next change.
         */
        ELECTION_OBSERVE,
    } verb;
    bool entered; /* The caller's own key has been put, or was found to exist */
    struct kv_span candidates, watched;
    struct kv_range search; /* Selects the leader, or the caller's predecessor */
    /* The caller's predecessor or NULL, as found at the revision `searched_at`. That revision is 0
     * before the first search. The row is valid until the call waits. */
    const struct kv_row *predecessor;
    uint64_t searched_at;
    /* Describes the key range `watched` for the core's watch (call->watch). The call waits until a
     * key in that range changes. */
    struct kv_view view;
    char *bounds; /* Holds the start and end key of `watched`; in the call's arena */
    size_t bounds_bytes;
    struct kv_compare compares[2];
    struct kv_op op;
};

static inline struct election *election_of(const struct kv_call *call)
{
    return call->context;
}

/* Prepares the call to run `verb` on the election. The caller then runs the call. */
void etcd_call_election(struct kv_call *call, enum election_verb verb, struct election *election);

#endif
