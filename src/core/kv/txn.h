/* The interface between kv_txn() and a "plan", which is the logic of one kind of transaction. txn.c
 * describes the algorithm.
 *
 * A plan does no I/O: it computes changes from the rows that it is given. It protects its decision
 * with "guards", which are conditions that the state machine checks before it applies the changes.
 * The plan's callbacks may be called many times for one request. Each returns KV_OK, or the error
 * with which the call fails.
 */
#ifndef TIERKV_CORE_KV_TXN_H
#define TIERKV_CORE_KV_TXN_H

#include "core/kv/lease/lease_rule.h"
#include "core/kv/view.h"
#include "core/kv/write.h"

struct kv_plan {
    /* Uses kv_permit() to check all rights that depend only on the request. */
    enum kv_error (*permit)(struct kv_call *call);
    /* Requests the keys that it needs with kv_txn_read(), and sets txn.writes. If a read is not
     * done yet, this callback is called again afterwards. If it cannot decide without that read, it
     * sets txn.is_undecided and returns early. */
    enum kv_error (*decide)(struct kv_call *call);
    /* Builds the command once all reads are done. Adds guards for everything that the decision
     * depends on, and then the changes. */
    enum kv_error (*command)(struct kv_call *call);
    /* Builds the results for the client, and passes each returned row to kv_txn_show(). The
     * returned reads are as of txn.before, and the changes have call->revision. This callback is
     * also called before the commit, to measure the response. May be NULL. */
    enum kv_error (*answer)(struct kv_call *call);
};

struct kv_txn_options {
    struct kv_origin origin;
    size_t reads_max; /* Most distinct reads that the plan can request */
    size_t ops_max;   /* Most guards and changes, not counting those of kv_txn_guard_read() */
    size_t bytes_max; /* Size limit for the response's rows, including ROW_OVERHEAD_BYTES each */
    /* Returns the encoded size of a row's key and value. If NULL, base64 is assumed. */
    size_t (*encoded_bytes)(const struct kv_row *row);
    struct kv_lease_use *uses; /* The leases that the request uses; access is checked first */
    size_t n_uses;
    bool is_dry; /* Dry run: the leader checks the commands, but does not put them into the log. */
    /* The plan never writes, and reads at the level in call->freshness. Other transactions are
     * always linearizable. */
    bool is_read_only;
    /* Even a stale read shows one revision, though it may then need the leader. */
    bool needs_snapshot;
};

/* One read of a transaction: the key range that the plan asks for, and the result. */
struct kv_read {
    struct kv_span span;
    uint64_t at; /* The revision that the client has named; 0 for the current one */
    size_t keep; /* Most rows needed; further keys are only counted */
    /* If not NULL, only the rows that this request's order, filters and limit select are needed. */
    const struct kv_range *search;
    bool values;
    bool skips_hidden; /* Omit the keys that the caller may not read */
    /* If a single key's value is damaged, set `is_unreadable` instead of failing. */
    bool tolerates_damage;
    bool is_shown; /* The rows are returned in the response */
    /* The read lists a range with its values, so its keys may count as accessed when the engine
     * chooses their tiers (list_accesses.h). */
    bool may_be_folder;
    /* The request may change the key. The lookup then does not count as an access for the choice of
     * the key's tier, unless `is_asked` is set. */
    bool is_written;
    bool is_asked; /* The client explicitly reads the key */

    bool is_known; /* The read is done, and the result fields below are valid */
    struct kv_rows rows;
    uint64_t count, revision;
    bool is_unreadable, is_cut;
    bool is_guarded; /* The command has a guard that fails if any of these keys has changed */

    /* Private to txn.c. */
    struct kv_read *next; /* Next read in the same hash bucket */
    struct kv_view view;
    bool has_moment; /* `revision` is exact, even for an absent key */
    bool is_inexact;
    bool is_counted; /* The rows were reported to the tiers when they came from the cache */
};

struct kv_txn {
    /* Fields that the plan's `decide` callback sets. */
    bool is_undecided;
    bool writes; /* The transaction changes keys, and so needs a command */
    /* If the state machine refuses the command, end with KV_REFUSED instead of retrying. Without
     * this flag, a failed guard is retried, and so is a refused change if the request has an id. A
     * missing lease is never retried. */
    bool is_final;

    /* Fields that the plan may read. */
    /* An earlier attempt lost to a concurrent write, and the history can bring reads up to date. So
     * reads that only go into the response, and do not affect the decision, need no guard. */
    bool is_contended;
    bool is_committed;
    uint64_t before; /* The revision just before the transaction's changes */
    /* After the commit, the number of keys that each change has deleted; NULL if none were. */
    const uint32_t *counts;
    /* After KV_REFUSED, the index of the refused change, or SIZE_MAX if a guard has failed. Always
     * SIZE_MAX if the call has a request id and is_final is not set. */
    size_t refused_at;
    size_t answer_bytes; /* Estimated size of the encoded response, for which memory is reserved */

    /* Private to txn.c. */
    const struct kv_plan *plan;
    struct kv_txn_options options;
    /* The command's revision. It is kept here because later reads overwrite call->revision. */
    uint64_t committed;
    bool is_fresh; /* This node's state is recent enough, so reads need no further read index */
    /* Updating a read to a newer revision has failed, because the history lacked the changes. So
     * all reads must be protected by guards instead. */
    bool is_unaided;
    /* An earlier request with the same id has succeeded. Its response is being rebuilt from the
     * keys as of `before`. */
    bool is_replay;
    bool is_rebased; /* Rows were updated from the history after the commit */
    struct kv_read **reads, **table;
    size_t n_reads, next, table_mask;
    size_t shown_bytes;
    struct command_op *ops;
    size_t n_ops, n_changes, ops_max;
};

/* Requests a read, and returns it. Equal spans share one read, which is valid until the attempt
 * ends. Returns NULL if out of memory; the plan must then return KV_NO_ROOM. */
struct kv_read *kv_txn_read(struct kv_call *call, const struct kv_read *need);
/* Sets is_written in the read of this span, if there is one. */
void kv_txn_mark_written(struct kv_call *call, const struct kv_span *span);
/* Returns the row of a completed single-key read. If the key is absent, only the row's `key` is
 * set. */
struct kv_row kv_read_row(const struct kv_read *read);

void kv_txn_guard(struct kv_call *call, const struct kv_guard *guard);
/* Adds guards which require that no key of `read` has changed since it was read. */
void kv_txn_guard_read(struct kv_call *call, struct kv_read *read);
/* Adds a guard which requires that no key in `span` has a revision above `newest`. */
void kv_txn_guard_span(struct kv_call *call, const struct kv_span *span, uint64_t newest);
/* Appends a change to the command, after all guards. Returns its index among the changes. */
size_t kv_txn_change(struct kv_call *call, const struct kv_change *change);

/* Adds a row to the size of the response. Returns false if the response is too large; the plan must
 * then return KV_ANSWER_TOO_LARGE. */
bool kv_txn_show(struct kv_call *call, const struct kv_row *row);

#endif
