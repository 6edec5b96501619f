/* All that an API sees of keys and leases. Rights, read levels, memory, retries and waiting are dealt with here,
 * once. Nothing here knows HTTP, gRPC or JSON.
 *
 * Each function begins the work of an open call (call.h), which its runner then carries out. It copies the
 * structs that it gets, but borrows what they point to until the call is closed. Results are valid until the
 * call is begun again or closed.
 *
 * Every call may fail with KV_REPLICA, KV_TIERS, KV_UNKNOWN_CALLER, KV_DENIED and KV_NO_ROOM. Rights are checked
 * before a key is looked at, and again before an answer if the grants have changed meanwhile. */
#ifndef TIERKV_CORE_KV_KV_H
#define TIERKV_CORE_KV_KV_H

#include "core/kv/call.h"

/* ---- Reads: as new as call->freshness says. They need RIGHT_READ ---- */

/* One key, now or at a revision (0: now) -> call->record; NULL: it is absent. Its create_revision and version
 * may be 0 for an earlier version. KV_COMPACTED, KV_FUTURE_REVISION. See secret.h for earlier values. */
void kv_get(struct kv_call *call, struct kv_bytes key, uint64_t revision);

/* The keys of a range, as all of them were at one revision -> call->page. KV_EMPTY_KEY, KV_COMPACTED,
 * KV_FUTURE_REVISION, KV_ANSWER_TOO_LARGE. */
void kv_range(struct kv_call *call, const struct kv_range *range, const struct kv_list *list);

struct kv_wait {
    uint64_t after;    /* The revision that the client has seen */
    uint64_t until_ms; /* Monotonic */
    /* An `after` that the leader has not reached is from another cluster, and is answered at once. Otherwise
     * it is awaited for a few seconds first */
    bool doubts_future;
    bool reads_at_end; /* The answer has the keys even if nothing has changed */
    bool needs_keys;   /* An empty range is answered at once, if the caller may read all of it */
    /* After a second, an empty folder is also answered for a readable key of its parent folder that is newer */
    bool widens;
};

/* Follows kv_get() or kv_range() of the present: the answer comes once a key is newer than `after`. It also
 * comes when nobody can tell, and when the caller's view changes. If the time is over first, call->is_over is
 * set. The caller also needs RIGHT_WATCH on all that it may read. KV_TOO_MANY_WAITERS; KV_FUTURE_REVISION if a
 * stale read ends before this node has reached `after`. */
void kv_wait(struct kv_call *call, const struct kv_wait *wait);

/* Reads nothing -> call->revision. For what an API then reads from memory. No rights are checked. */
void kv_catch_up(struct kv_call *call);

/* ---- One operation. The call is to be run at once ---- */

/* Guards, and changes that need no read -> call->revision, call->written. Copies all bytes. It needs RIGHT_WRITE
 * on the changes; kv_lease_permit() checks their leases. KV_REFUSED. */
void kv_write(struct kv_call *call, const struct kv_write *write, const struct kv_change *changes,
              size_t n);
/* Takes over an operation of any type, or NULL. No rights are checked. Each status but 0 is KV_REPLICA. During
 * the runner's `done`, call->reply is the operation; NULL: the replica did not admit it. */
void kv_operate(struct kv_call *call, struct replica_operation *operation);

/* ---- Transactions ---- */

/* Reads, lets the plan (txn.h) decide, and commits its changes if what it has read still holds. Otherwise it
 * tries again, until the request's time is over. -> call->revision, and what the plan notes.
 * With a request id, a plan that reads needs cluster version 3. KV_ANSWER_TOO_LARGE, KV_TOO_MANY_OPS, KV_LEASE_DENIED, KV_REFUSED, KV_UNCERTAIN. */
void kv_txn(struct kv_call *call, const struct kv_plan *plan, const struct kv_txn_options *options);

struct kv_branch_options {
    struct kv_txn_options txn;
    bool refuses_duplicates; /* No path may put a key twice, nor put and delete it */
    /* The state machine checks the compares, so that nothing is read. There is no `failure`, no range, and no
     * compare of a value. Only such a transaction may compare a token */
    bool is_direct;
    /* Only rights and the outermost compares are checked. No operation runs. With txn.is_dry the rules see the puts
     * and deletes that would run */
    bool is_dry;
    bool is_permitted; /* The API has checked the keys by rules of its own */
};

/* kv_txn() with the plan "if, then, else" -> call->result. It needs the rights of both branches. Errors also:
 * KV_EMPTY_KEY, KV_KEY_NOT_FOUND, KV_VALUE_PROVIDED, KV_LEASE_PROVIDED, KV_DUPLICATE_KEY, KV_TOO_LARGE,
 * KV_KEY_TOO_LONG, and those of kv_range(). */
void kv_branch(struct kv_call *call, const struct kv_branch *branch,
               const struct kv_branch_options *options);

/* ---- Leases and sessions: -> call->lease, call->revision. lease_rule.h says who may use them ---- */

struct kv_grant {
    uint64_t id; /* 0: one below 2^63, which follows from the request id or is random */
    uint64_t ttl_ms;
    const char *kind; /* See lease_rule.h. NULL: none */
    /* Of a session */
    bool deletes;      /* The keys that it holds end with it */
    uint64_t delay_ms; /* Nobody can lock them for so long after its end */
};

uint64_t kv_lease_id_new(void);
/* KV_TOO_LARGE for a kind of more than about 4000 bytes. */
void kv_lease_grant(struct kv_call *call, const struct kv_grant *grant);
/* KV_REPLICA with REPLICA_NO_LEASE if it is over. KV_LEASE_DENIED. */
void kv_lease_revoke(struct kv_call *call, uint64_t id);
/* A lease that is over is no failure of these two: lease.exists tells. KV_LEASE_DENIED for the first. */
void kv_lease_renew(struct kv_call *call, uint64_t id);
/* How long it lasts, and at most so many of its keys. */
void kv_lease_look(struct kv_call *call, uint64_t id, size_t keys_max, bool skips_hidden);
/* Its kind and its maker, as new as call->freshness says. No rights are checked. */
void kv_lease_find(struct kv_call *call, uint64_t id);
/* The same for all that a list may show -> call->leases. `by_keys`: without
 * those that have a key on which the caller has no right. */
void kv_lease_list(struct kv_call *call, bool by_keys);
/* Whether the caller may use the lease. One that does not exist passes. KV_LEASE_DENIED. */
void kv_lease_permit(struct kv_call *call, struct kv_lease_use use);

#endif
