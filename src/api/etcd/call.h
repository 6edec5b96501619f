/* The work on one request, whatever form it came in. It does no I/O itself: it says step by step what it
 * needs, and whoever runs it carries that out. Begin it with one of the functions below; then call
 * call->resume again and again, and do what it returns. */
#ifndef TIERKV_API_ETCD_CALL_H
#define TIERKV_API_ETCD_CALL_H

#include "api/etcd/fetch.h"
#include "api/etcd/shift.h"
#include "api/etcd/txn.h"
#include "http/lease_rule.h"
#include "replica/replica.h"

struct caller;
struct loop;
struct password_answer;

/* The results go into the members of struct call that are named here, and are valid until the next
 * call->resume has returned. */
enum step {
    STEP_AGAIN,   /* Nothing: call `resume` again */
    STEP_CONFIRM, /* Let reads of this node be linearizable -> status (REPLICA_) */
    STEP_GET,     /* Read call->key -> status (TIERS_), record */
    STEP_READ,    /* Read call->range -> status (TIERS_), and the range's own results */
    STEP_SUBMIT,  /* Carry out call->operation, and take it over -> status (REPLICA_), reply */
    STEP_WAIT,    /* Go on a little later */
    /* Wait for a change of call->watched after call->revision -> status (REPLICA_), and its revision;
     * 0: it is not known whether there was one */
    STEP_WATCH,
    STEP_PASSWORD_CHECK, /* Check the name and the password of call->auth -> password */
    STEP_PASSWORD_HASH,  /* Hash the password of call->auth -> password */
    STEP_DONE,           /* call->error, or the answer */
};

/* Whether the caller may use a lease. */
struct lease_permit {
    uint64_t id;
    bool is_found;     /* This node has the lease, and `rule` is about it */
    bool is_confirmed; /* This node has all that the leader had */
    struct lease_rule rule;
    enum step (*then)(struct call *call);
};

struct call {
    struct arena arena; /* Of the request and the answer */
    struct arena work;  /* Of what was read. Each attempt begins anew */
    struct tiers *tiers;
    const struct replica *replica;
    struct loop *loop;           /* Knows the rights: see permit.h */
    const struct caller *caller; /* Borrowed */
    size_t value_bytes_max;
    uint32_t ttl_ms_min; /* Of a new lease, so that it outlasts an election */
    enum step (*resume)(struct call *call);
    /* If set, it goes on after a STEP_DONE without an error: the work was a part of a larger one */
    enum step (*then)(struct call *call);
    struct etcd_bytes abandoned; /* A key to delete if the client goes away; may be empty */

    struct etcd_bytes key;
    const struct span *watched;
    unsigned watched_rights; /* The wait ends when the caller loses them */
    struct tiers_range range;
    struct replica_operation *operation;
    int status;
    const struct tiers_record *record; /* Borrowed */
    const struct replica_operation *reply;
    const struct password_answer *password;

    unsigned waits, losses;
    enum etcd_error error;
    uint64_t revision;                    /* For the answer's header */
    bool succeeded;                       /* Of a transaction */
    const struct etcd_op_answer *answers; /* Of its operations; one for range, put and delete */
    size_t n_answers;
    struct etcd_lease_answer lease;
    struct election *election;
    struct etcd_auth *auth;

    /* For the functions that work on it */
    struct fetch fetch;
    struct shift shift;
    struct txn txn;
    const struct etcd_txn *txn_request;
    const struct etcd_range *range_request;
    struct span span; /* Of that */
    uint64_t compact_revision;
    struct {
        enum replica_operation_type type;
        uint64_t id;
        bool is_confirmed; /* This node has applied what was committed when the request came */
    } member_change;
    const char *password_hash;
    struct lease_permit lease_permit;
    bool *foreign; /* For each lease of a list: the caller does not see it */
};

void etcd_call_open(struct call *call, struct loop *loop, const struct caller *caller);
void etcd_call_close(struct call *call);
/* The last step. */
enum step etcd_call_fail(struct call *call, enum etcd_error error);
/* A new cluster refuses some commands until all its members are known to have them. This lets `resume` try
 * again for a while. */
enum step etcd_call_again(struct call *call, enum step (*resume)(struct call *call));
/* After call->fetch.lost: a revision that the client has named is compacted. A read of the present begins
 * `again`, a few times. */
enum step etcd_call_lost(struct call *call, enum step (*again)(struct call *call));
/* Goes on with `then` if http/lease_rule.h lets the caller use the lease. */
enum step etcd_call_lease_permit(struct call *call, uint64_t id,
                                 enum step (*then)(struct call *call));
/* After that: whether the lease may get this key. False: the call has failed. */
bool etcd_call_lease_takes(struct call *call, struct etcd_bytes key);
enum etcd_error etcd_call_error_of_replica(int status);
enum etcd_error etcd_call_error_of_tiers(int status);
/* The revision that this node has applied. */
uint64_t etcd_call_applied(const struct call *call);
/* Revisions before this one count as compacted. Any thread. */
uint64_t etcd_call_floor(void);
/* For replica_options.on_compacted. */
void etcd_call_compacted(void *context, uint64_t revision);

/* These begin the work. The requests must last as long as the call. */
void etcd_call_range(struct call *call, const struct etcd_range *request);
void etcd_call_txn(struct call *call, const struct etcd_txn *request);
void etcd_call_compact(struct call *call, int64_t revision);
/* ttl in seconds; id 0: a new one is chosen. */
void etcd_call_lease_grant(struct call *call, int64_t ttl, int64_t id);
void etcd_call_lease_revoke(struct call *call, int64_t id);
void etcd_call_lease_keep_alive(struct call *call, int64_t id);
void etcd_call_lease_time_to_live(struct call *call, int64_t id, bool keys);
void etcd_call_lease_leases(struct call *call);

#endif
