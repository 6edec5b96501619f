/* etcd's services Lock and Election. A candidate puts the key NAME/LEASE with its lease, and leads once no key
 * below NAME/ is older. A lock is an election without values. Clients that follow this recipe by themselves,
 * such as etcdctl, take part in the same elections. Part of a call. */
#ifndef TIERKV_API_ETCD_ELECTION_H
#define TIERKV_API_ETCD_ELECTION_H

#include "core/kv/call.h"

/* In call->arena. The caller fills in what the request has, and finds the answer here. */
struct election {
    struct kv_bytes name, key, value;
    int64_t revision; /* At which the key was created */
    int64_t lease;
    struct kv_row leader; /* The answer of ELECTION_LEADER and ELECTION_OBSERVE */

    /* For election.c */
    enum election_verb {
        ELECTION_LOCK,     /* name, lease -> key */
        ELECTION_UNLOCK,   /* key */
        ELECTION_CAMPAIGN, /* name, lease, value -> key, revision, lease */
        ELECTION_PROCLAIM, /* key, revision, lease, value */
        ELECTION_RESIGN,   /* key, revision */
        ELECTION_LEADER,   /* name -> leader */
        ELECTION_OBSERVE,  /* The same. After each answer, the call can be run again for the next */
    } verb;
    bool entered; /* The candidate's key was put or found */
    struct kv_span candidates, watched;
    struct kv_view view; /* Of `watched` */
    char *bounds;        /* Of `watched`, in the call's arena */
    size_t bounds_bytes;
    struct kv_compare compares[2];
    struct kv_op op;
};

static inline struct election *election_of(const struct kv_call *call)
{
    return call->context;
}

/* Begins the work. */
void etcd_call_election(struct kv_call *call, enum election_verb verb, struct election *election);

#endif
