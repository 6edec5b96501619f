/* The operations on keys and leases that all APIs share. This layer handles rights, read levels,
 * memory limits, retries and waiting. It knows nothing of HTTP, gRPC or JSON.
 *
 * Each function only starts work on an open call (call.h); the call's runner then carries it out.
 * The function copies the structs that it is given, but borrows the memory they point to until the
 * call is closed. Results are valid until the call is started again or closed.
 *
 * Every call may fail with KV_REPLICA, KV_TIERS, KV_UNKNOWN_CALLER, KV_DENIED or KV_NO_ROOM. Rights
 * are checked before any key is read. They are checked again before the response if users or roles
 * have changed meanwhile.
 */
#ifndef TIERKV_CORE_KV_KV_H
#define TIERKV_CORE_KV_KV_H

#include "core/kv/call.h"

/* ---- Reads. They use the read level in call->freshness, and need GRANTS_RIGHT_READ ---- */

/* Reads one key at `revision`, or its current version if that is 0. The result is call->record,
 * which is NULL if the key is absent. For an earlier version, create_revision and version may be 0,
 * and secret.h restricts access. May fail with KV_COMPACTED or KV_FUTURE_REVISION. */
void kv_get(struct kv_call *call, struct kv_bytes key, uint64_t revision);
/* Whether the response needs the value of the key's version with this revision. */
typedef bool kv_needs_value(struct kv_call *call, uint64_t mod_revision);
/* Like kv_get(), but reads the value from a disk only if `needs_value` asks for it. Otherwise
 * call->record may be a description (tiers/description.h). */
void kv_get_if_needed(struct kv_call *call, struct kv_bytes key, uint64_t revision,
                      kv_needs_value *needs_value);

/* Reads a range of keys as a snapshot at one revision. The result is call->page. May fail with
 * KV_EMPTY_KEY, KV_COMPACTED, KV_FUTURE_REVISION or KV_ANSWER_TOO_LARGE. */
void kv_range(struct kv_call *call, const struct kv_range *range, const struct kv_list *list);

struct kv_wait {
    uint64_t after;    /* The revision that the client has seen */
    uint64_t until_ms; /* Deadline on the monotonic clock */
    /* If even the leader has not reached `after`, assume that the revision is from another cluster,
     * and respond at once. Without this option, the call first waits a few seconds for that
     * revision. */
    bool doubts_future;
    bool reads_at_end; /* Return the keys even if the wait times out without a change */
    bool needs_keys;   /* Respond at once if the range is empty and the caller may read all of it */
    /* For a prefix that ends with '/' (a folder) and has no keys: after one second, also respond to
     * a change of any readable key in the parent folder. */
    bool widens;
};

/* Turns the preceding kv_get() or kv_range() of the current revision into a blocking read, which
 * responds once a key is newer than `after`. It also responds if a change cannot be ruled out, or
 * if the set of keys that the caller may read changes. On a timeout, call->is_over is set.
 *
 * The caller also needs GRANTS_RIGHT_WATCH on all keys of the range that it may read. May fail with
 * KV_TOO_MANY_WAITERS. Fails with KV_FUTURE_REVISION if a stale read ends before this node has
 * reached `after`.
 */
void kv_wait(struct kv_call *call, const struct kv_wait *wait);

/* Waits until this node satisfies call->freshness, and sets call->revision. An API uses this before
 * it reads other state from memory. No keys are read, and no rights are checked. */
void kv_catch_up(struct kv_call *call);

/* ---- Single replica operations. Hand the call to its runner right after these functions ---- */

/* Applies `changes` if the conditions in `write` hold, without reading any key first. Copies all
 * bytes. The results are call->revision and call->written. Fails with KV_REFUSED if a condition is
 * false.
 *
 * Needs GRANTS_RIGHT_WRITE on the changed keys. Does not check their leases: use kv_lease_permit()
 * for that.
 */
void kv_write(struct kv_call *call, const struct kv_write *write, const struct kv_change *changes,
              size_t n);
/* Submits a replica operation of any type, and takes ownership of it. A NULL operation makes the
 * call fail. No rights are checked, and any non-zero status becomes KV_REPLICA. In the runner's
 * `done` callback, call->reply is the completed operation, or NULL if the replica did not admit it.
 */
void kv_operate(struct kv_call *call, struct replica_operation *operation);

/* ---- Transactions ---- */

/* Runs an optimistic transaction. Reads keys, lets the plan (txn.h) choose the changes, and commits
 * them if the reads are still valid. Otherwise it retries until the request times out. The results
 * are call->revision and whatever the plan stores.
 *
 * May fail with KV_ANSWER_TOO_LARGE, KV_TOO_MANY_OPS, KV_LEASE_DENIED, KV_REFUSED or KV_UNCERTAIN.
 */
void kv_txn(struct kv_call *call, const struct kv_plan *plan, const struct kv_txn_options *options);

struct kv_branch_options {
    struct kv_txn_options txn;
    /* Reject a request that could put a key twice, or both put and delete it. */
    bool refuses_duplicates;
    /* Read nothing, and let the state machine evaluate the comparisons. The transaction must have
     * no `failure` operations, no range, and no comparison of a value or a prefix. Only such a transaction may
     * compare a fencing token. */
    bool is_direct;
    /* Dry run: check only the rights and the outermost comparisons, and run no operation. If
     * txn.is_dry is set too, the puts and deletes that would run are checked against the rules for
     * their prefixes. */
    bool is_dry;
    bool assumes_write; /* In a dry run, the right to read a key stands in for that to write it */
    bool is_permitted;  /* Skip the check of rights on the keys, because the API has done its own */
};

/* Runs an "if, then, else" transaction. The result is call->result. The caller needs the rights for
 * both branches.
 *
 * May fail like kv_txn() and kv_range(), or with KV_EMPTY_KEY, KV_KEY_NOT_FOUND, KV_VALUE_PROVIDED,
 * KV_LEASE_PROVIDED, KV_DUPLICATE_KEY, KV_TOO_LARGE or KV_KEY_TOO_LONG.
 */
void kv_branch(struct kv_call *call, const struct kv_branch *branch,
               const struct kv_branch_options *options);

/* ---- Leases and Consul sessions ----
 *
 * The results are call->lease and call->revision. lease_rule.h says who may use a lease.
 */

struct kv_grant {
    uint64_t id; /* If 0, an id below 2^63 is derived from the request id, or chosen at random. */
    uint64_t ttl_ms;
    /* Text that is stored with the lease, and says what it is for: "lock", or the JSON fields of a
     * Consul session. NULL for a plain lease. */
    const char *kind;
    /* The fields below apply only to a session. */
    bool deletes;      /* Delete the keys that the session has locked when it ends */
    uint64_t delay_ms; /* How long nobody can lock its keys after the session has ended */
};

uint64_t kv_lease_id_new(void);
/* Creates a lease or session. Fails with KV_TOO_LARGE if `kind` is longer than about 4000 bytes. */
void kv_lease_grant(struct kv_call *call, const struct kv_grant *grant);
/* Ends a lease. Fails with KV_REPLICA and the cause REPLICA_NO_LEASE if it has already ended. May
 * fail with KV_LEASE_DENIED. */
void kv_lease_revoke(struct kv_call *call, uint64_t id);
/* Renews a lease. If it has already ended, the call succeeds, and lease.exists is false. May fail
 * with KV_LEASE_DENIED. */
void kv_lease_renew(struct kv_call *call, uint64_t id);
/* Gets a lease's TTL, its remaining time, and up to `keys_max` of its keys. If the lease has ended,
 * the call succeeds, and lease.exists is false. */
void kv_lease_look(struct kv_call *call, uint64_t id, size_t keys_max, bool skips_hidden);
/* Reads a lease's kind and creator, at the read level in call->freshness. No rights are checked. */
void kv_lease_find(struct kv_call *call, uint64_t id);
/* Like kv_lease_find(), for all leases that the caller may list. The result is call->leases. With
 * `by_keys`, omits each lease that has a key on which the caller has no right. */
void kv_lease_list(struct kv_call *call, bool by_keys);
/* Checks that the caller may use the lease, and fails with KV_LEASE_DENIED if not. A lease that
 * does not exist passes the check. */
void kv_lease_permit(struct kv_call *call, struct kv_lease_use use);

#endif
