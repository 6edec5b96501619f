/* Requests and results for keys and leases, as plain structs. Each API translates to and from these
 * structs. Where the APIs differ on purpose, a field selects the behaviour. Initialise all structs
 * with zeros. */
#ifndef TIERKV_CORE_KV_REQUEST_H
#define TIERKV_CORE_KV_REQUEST_H

#include "core/kv/rows.h"
#include "runtime/blob.h"

/* ---- Read levels ---- */

enum kv_level {
    KV_CONFIRMED, /* Linearizable: waits for a Raft read index */
    KV_LEADER,    /* Like KV_CONFIRMED, but a leader with a read lease reads at once */
    KV_STALE,     /* Reads this node's own state, if that is recent enough */
};

struct kv_freshness {
    enum kv_level level;
    /* For KV_STALE, whether the state may lag by at most `age_ms_max`. Without this limit, a node
     * responds as soon as it has any data. */
    bool is_bounded;
    uint64_t age_ms_max;
    /* Catch up with the leader before rejecting a revision that this node has not reached. */
    bool confirms_future;
    bool hurries; /* If the state is too old and no leader is known, fail instead of waiting */
};

/* ---- Ranges ---- */

enum kv_sort_order { KV_SORT_NONE, KV_SORT_ASCEND, KV_SORT_DESCEND };
enum kv_sort_target { KV_SORT_KEY, KV_SORT_VERSION, KV_SORT_CREATE, KV_SORT_MOD, KV_SORT_VALUE };

struct kv_range {
    /* The range [key, range_end). An empty range_end means only `key`, and a single zero byte means
     * no upper bound. */
    struct kv_bytes key, range_end;
    bool is_prefix;   /* Ignore range_end, and read all keys that begin with `key` */
    int64_t limit;    /* Most rows to return; 0 for no limit */
    int64_t revision; /* The revision to read at; 0 for the current one */
    enum kv_sort_order sort_order;
    enum kv_sort_target sort_target;
    bool serializable; /* A stale read from this node's own state is acceptable */
    bool keys_only, count_only;
    int64_t min_mod_revision, max_mod_revision, min_create_revision, max_create_revision;
};

/* Further options for a range read that is not part of a transaction. */
struct kv_list {
    /* Appends one encoded row to `text`. Calls with the same encoder and the same parameters share
     * their response. If NULL, the call returns the rows unencoded. */
    void (*encode)(struct text *text, const struct kv_row *row, bool is_first);
    struct kv_bytes from; /* The key at which a prefix list continues; empty for the first page */
    /* Keys that contain this separator after the prefix are folded into one row for each subfolder.
     * That row's key ends with the separator, and its mod_revision is 0. */
    struct kv_bytes separator;
    /* Encode the subfolder rows after all other rows, and set `is_first` again for the first of
     * them. */
    bool folds_last;
    size_t bytes_enough; /* End the page at about this size; 0 for no limit */
    size_t bytes_max;    /* Fail with KV_ANSWER_TOO_LARGE above this size */
    bool counts;         /* Count all keys in the range, including those beyond the limit */
    bool skips_hidden;   /* Omit the keys that the caller may not read, instead of failing */
    /* With skips_hidden, succeed even if the caller may read no key of the range. */
    bool allows_blind;
    bool takes_row; /* Return a single key with a small value as a row, without encoding it */
    /* Rows that change during the read are normally corrected from the stored history of changes.
     * If that fails repeatedly, accept rows that are newer than the page's revision. */
    bool accepts_inexact;
    /* Report a forbidden earlier value of a secret key as KV_COMPACTED, not KV_DENIED (see
     * secret.h). Set for clients that react to KV_COMPACTED by listing again. */
    bool relists;
    bool details; /* Report each row's tier and access frequency. The response is not shared. */
};

struct kv_page {
    struct blob *blob;   /* The encoded rows */
    struct kv_rows rows; /* The unencoded rows; valid only if `blob` is NULL */
    size_t n;
    uint64_t count; /* With kv_list.counts, the number of all keys in the range */
    bool more;
    /* kv_list.from for the next page. Valid if `more` is set and the rows are sorted by key. */
    struct kv_bytes next;
    uint64_t revision; /* The rows are as of this revision */
    uint64_t present;  /* The store's current revision; may differ from a requested `revision` */
    uint64_t expires_first_ms; /* In a shared page: no row expires before this time; 0: never */
    bool is_exact;
    bool may_hide;   /* The caller's rights do not cover the whole range */
    bool has_folded; /* With kv_list.folds_last, at least one subfolder row was encoded */
    /* A copy of the page's keys; may be NULL. When another request reuses the encoded page, these
     * keys are reported to the storage engine as accessed (list_accesses.h). */
    struct blob *keys;
    size_t n_keys;
};

/* ---- Transactions of the form "if, then, else" ---- */

struct kv_put {
    struct kv_bytes key, value;
    int64_t lease;
    bool prev_kv, ignore_value, ignore_lease;
    bool sets_flags;  /* Store `flags`. If false, the key keeps its flags. */
    bool names_flags; /* As in struct kv_change */
    /* Keep the key's current lease, or its expiry time. The option ignore_lease also keeps the
     * lease, but it reads the key, which must exist. These two options need no read, and the key
     * need not exist. */
    bool keeps_lease, keeps_expiry;
    uint64_t flags, expires_ms;
};

struct kv_delete {
    struct kv_bytes key, range_end;
    bool is_prefix;
    bool prev_kv;
};

enum kv_compare_result { KV_EQUAL, KV_GREATER, KV_LESS, KV_NOT_EQUAL };
enum kv_compare_target {
    KV_COMPARE_VERSION,
    KV_COMPARE_CREATE,
    KV_COMPARE_MOD,
    KV_COMPARE_VALUE,
    KV_COMPARE_LEASE,
    /* Compares the prefix `key` with its state at the revision `number`. The two are equal if they
     * have the same versions of the same keys. At revision 0 there are no keys. */
    KV_COMPARE_PREFIX,
    /* Only the state machine can evaluate the following targets, because they depend on whether a
     * lease is still alive. */
    KV_COMPARE_TOKEN,
    KV_COMPARE_HOLDER,
    /* 1 if the key holds ordinary data: it exists, and is not a lock that is deleted when the
     * holder's lease ends. */
    KV_COMPARE_IS_DATA,
};

/* One comparison of a transaction. For an absent key, all numeric targets are 0, and there is no
 * value. */
struct kv_compare {
    enum kv_compare_result result;
    enum kv_compare_target target;
    struct kv_bytes key, range_end;
    struct kv_bytes value; /* The operand for KV_COMPARE_VALUE */
    bool holds_if_absent;  /* The outcome of KV_COMPARE_VALUE if the key is absent */
    int64_t number;        /* The operand for all other targets */
};

struct kv_ops {
    struct kv_op *ops;
    size_t n;
};

struct kv_branch {
    struct kv_compare *compares;
    size_t n_compares;
    struct kv_ops success, failure;
};

enum kv_op_type { KV_RANGE, KV_PUT, KV_DELETE, KV_BRANCH };

struct kv_op {
    enum kv_op_type type;
    union {
        struct kv_range range;
        struct kv_put put;
        struct kv_delete delete_range;
        struct kv_branch txn;
    };
};

/* The result of one operation of a transaction. */
struct kv_result {
    enum kv_op_type type;
    uint64_t revision;
    /* The rows of a range, or the previous rows of a put or delete with prev_kv. */
    struct kv_rows kvs;
    bool more;
    uint64_t count; /* Number of keys in a range, or number of keys deleted */
    /* The fields below are for KV_BRANCH, whose `revision` is not set. */
    bool succeeded;
    struct kv_result *answers;
    size_t n_answers;
};

/* The result of kv_write(). */
struct kv_written {
    uint64_t deleted; /* Number of keys that the first change has deleted */
    size_t guard;     /* After KV_REFUSED, the index of the condition that was false */
    uint64_t present; /* The revision of that condition's key; 0 if the key is absent */
    /* Private to single_step.c: where the conditions and the changes begin in the command. */
    size_t first_guard, first_change;
};

/* ---- Leases ---- */

/* Stored as the TTL of a session that never expires. */
#define KV_LEASE_MS_FOREVER (UINT64_C(1) << 42)

struct kv_lease {
    uint64_t id;
    bool exists;
    uint64_t ttl_ms, left_ms;
    /* `kind` is a text that says what the lease is for, such as a lock or a Consul session. `maker`
     * is the user who created the lease. Set by kv_lease_find() and kv_lease_list(). */
    struct kv_bytes kind, maker;
    uint64_t revision; /* For a session, the revision at which it was created */
    /* The lease's keys, set by kv_lease_look(). */
    struct kv_bytes *keys;
    size_t n_keys;
    bool more_keys;
};

#endif
