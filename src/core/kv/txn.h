/* How a plan takes part in a transaction: see kv_txn(). txn.c tells how it is carried out.
 *
 * A plan is pure: it makes changes of the rows that it is given. Its functions may be called many times for one
 * request. Each returns KV_OK, or why the call fails. */
#ifndef TIERKV_CORE_KV_TXN_H
#define TIERKV_CORE_KV_TXN_H

#include "core/kv/lease_rule.h"
#include "core/kv/view.h"
#include "core/kv/write.h"

struct kv_plan {
    /* Checks all rights that follow from the request alone, by kv_permit(). */
    enum kv_error (*permit)(struct kv_call *call);
    /* Says by kv_txn_read() what it must know. If a read is not known yet, it is called again when it is.
     * Sets txn.writes. It may stop early, and then sets txn.is_undecided. */
    enum kv_error (*decide)(struct kv_call *call);
    /* All reads are known. Adds guards for all on which the decision depends, then the changes. */
    enum kv_error (*command)(struct kv_call *call);
    /* Notes what the client is told, and counts it by kv_txn_show(). The reads that are shown are as of
     * txn.before, and the changes have call->revision. It is also called before the commit, to learn the
     * size. May be NULL */
    enum kv_error (*answer)(struct kv_call *call);
};

struct kv_txn_options {
    struct kv_origin origin;
    size_t reads_max; /* Of different spans */
    size_t ops_max;   /* Of guards and changes, beside those of kv_txn_guard_read() */
    size_t bytes_max; /* Of the rows in the answer: see ROW_OVERHEAD_BYTES */
    /* How large a row is in the answer. NULL: as with base64 */
    size_t (*encoded_bytes)(const struct kv_row *row);
    struct kv_lease_use *uses; /* Checked first */
    size_t n_uses;
    bool is_dry;       /* Of its commands: see struct replica_operation */
    bool is_read_only; /* Then call->freshness counts. Others are linearizable */
};

/* The keys of a span, as they were read for the transaction. */
struct kv_read {
    struct kv_span span;
    uint64_t at;                   /* A revision that the client has named; 0: none */
    size_t keep;                   /* It needs no more rows than these, but their number */
    const struct kv_range *search; /* See struct fetch */
    bool values;
    bool skips_hidden;     /* It leaves out what the caller may not read */
    bool tolerates_damage; /* See struct fetch */
    bool is_shown;         /* The answer has its keys */
    bool may_be_folder;    /* See folder_is_asked() */
    bool is_written; /* The request may change the key. Then the look-up counts as no access, */
    bool is_asked;   /* unless an operation of the request reads the key, too */

    bool is_known; /* The following are */
    struct kv_rows rows;
    uint64_t count, revision;
    bool is_unreadable, is_cut;
    bool is_guarded; /* The command is refused if one of its keys has changed */

    /* For txn.c */
    struct kv_read *next; /* With the same hash */
    struct kv_view view;
    bool has_moment; /* `revision` is exact, even for an absent key */
    bool is_inexact;
};

struct kv_txn {
    /* From the plan */
    bool is_undecided;
    bool writes; /* It needs a command */
    bool
        is_final; /* A refusal of a guard ends it with KV_REFUSED, as that of a change always does */
    bool
        is_plain; /* The command has only puts and deletes without options: release 0.1 knows such a one */

    /* For the plan */
    bool is_contended; /* A command was refused. Reads that are only shown now need no guard */
    bool is_too_early; /* A command has got REPLICA_TOO_EARLY */
    bool is_committed;
    uint64_t before; /* The revision on which the transaction works */
    const uint32_t
        *counts;       /* Once it is committed: the keys that each change has deleted. NULL: none */
    size_t refused_at; /* Of KV_REFUSED: the number of the change. SIZE_MAX: a guard */
    size_t answer_bytes; /* Encoded, about. So much memory is reserved */

    /* For txn.c */
    const struct kv_plan *plan;
    struct kv_txn_options options;
    uint64_t committed; /* The revision of the command. Reads after it move call->revision */
    bool is_fresh;      /* What is read is as new as it must be */
    bool is_unaided;    /* The history could not tell */
    bool is_replay;  /* An earlier request with its id has succeeded, on the keys as of `before` */
    bool is_rebased; /* Rows have changed after the commit */
    struct kv_read **reads, **table;
    size_t n_reads, next, table_mask;
    size_t shown_bytes;
    struct command_op *ops;
    size_t n_ops, n_changes, ops_max;
};

/* Equal spans share one read. It lasts for the attempt. NULL: there is no room, and the plan returns
 * KV_NO_ROOM. */
struct kv_read *kv_txn_read(struct kv_call *call, const struct kv_read *need);
/* Sets is_written in the read of this span, if there is one. */
void kv_txn_mark_written(struct kv_call *call, const struct kv_span *span);
/* The row of a single key. It has only the key if that is absent. */
struct kv_row kv_read_row(const struct kv_read *read);

void kv_txn_guard(struct kv_call *call, const struct kv_guard *guard);
/* No key of the read may have changed. */
void kv_txn_guard_read(struct kv_call *call, struct kv_read *read);
/* No key of the span may be newer than that revision. */
void kv_txn_guard_span(struct kv_call *call, const struct kv_span *span, uint64_t newest);
/* Returns its number. */
size_t kv_txn_change(struct kv_call *call, const struct kv_change *change);

/* Counts a row of the answer. False: the answer is too large, and the plan returns KV_ANSWER_TOO_LARGE. */
bool kv_txn_show(struct kv_call *call, const struct kv_row *row);

#endif
