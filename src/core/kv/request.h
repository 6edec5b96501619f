/* What clients ask of keys and leases, and what they get, as plain structs. Each API translates to and from
 * these. Where the APIs differ on purpose, the difference is a member. All begin as zeros. */
#ifndef TIERKV_CORE_KV_REQUEST_H
#define TIERKV_CORE_KV_REQUEST_H

#include "core/kv/rows.h"
#include "runtime/blob.h"

/* ---- How new a read must be ---- */

enum kv_level {
    KV_CONFIRMED, /* Linearizable by a read index */
    KV_LEADER,    /* The same, but the leader's lease is enough */
    KV_STALE,     /* This node's own state, if it is young enough */
};

struct kv_freshness {
    enum kv_level level;
    /* Of KV_STALE. Without a bound, a node answers as soon as it has got any data. */
    bool is_bounded;
    uint64_t age_ms_max;
    bool confirms_future; /* A node gets a read index before it refuses a revision that it lacks */
    bool hurries; /* If the state is too old and no leader is known, it does not wait for one */
};

/* ---- Ranges ---- */

enum kv_sort_order { KV_SORT_NONE, KV_SORT_ASCEND, KV_SORT_DESCEND };
enum kv_sort_target { KV_SORT_KEY, KV_SORT_VERSION, KV_SORT_CREATE, KV_SORT_MOD, KV_SORT_VALUE };

struct kv_range {
    struct kv_bytes key, range_end; /* As for span_make() */
    bool is_prefix;                 /* In place of range_end: all keys that begin with `key` */
    int64_t limit;                  /* Of rows; 0: none */
    int64_t revision;               /* 0: the present one */
    enum kv_sort_order sort_order;
    enum kv_sort_target sort_target;
    bool serializable; /* It accepts this node's own state */
    bool keys_only, count_only;
    int64_t min_mod_revision, max_mod_revision, min_create_revision, max_create_revision;
};

/* What only a range outside a transaction can ask. */
struct kv_list {
    /* Encodes a row. Calls with the same function and the same question share their answer. NULL: the
     * call gets the rows themselves */
    void (*encode)(struct text *text, const struct kv_row *row, bool is_first);
    struct kv_bytes from; /* Of a prefix: the list goes on with this key. Empty: it begins */
    /* Keys that have it behind the prefix count as one row. Its key ends there, and its mod_revision is 0 */
    struct kv_bytes separator;
    bool folds_last; /* Such rows are encoded behind the others, with a first one of their own */
    size_t bytes_enough; /* The list ends early at about this size; 0: never */
    size_t bytes_max;    /* KV_ANSWER_TOO_LARGE beyond this size */
    bool counts;         /* It wants the number of all keys, also of those beyond the limit */
    bool skips_hidden;   /* It leaves out what the caller may not read, instead of being refused */
    bool allows_blind;   /* The same, even if the caller may read no key of the range */
    bool takes_row;      /* A single key with a small value is not encoded: the call gets its row */
    bool accepts_inexact; /* If the history cannot tell, some rows may be newer than the revision */
    /* The client lists the keys anew after KV_COMPACTED. So it gets that in place of KV_DENIED: see secret.h */
    bool relists;
    bool details; /* Rows say where they lie. The answer is not shared */
};

struct kv_page {
    struct blob *blob;   /* The encoded rows */
    struct kv_rows rows; /* Only without a blob */
    size_t n;
    uint64_t count; /* See kv_list.counts */
    bool more;
    struct kv_bytes
        next; /* If there are more, and they are in the order of keys: kv_list.from for them */
    uint64_t revision; /* The rows are as of this revision */
    uint64_t present;  /* The store's revision, which is another if the request has named one */
    bool is_exact;
    bool may_hide;     /* The caller may not read all keys that there can be in the range */
    bool has_folded;   /* See kv_list.folds_last */
    struct blob *keys; /* For the calls that share the answer: see folder.h. May be NULL */
    size_t n_keys;
};

/* ---- Transactions of the form "if, then, else" ---- */

struct kv_put {
    struct kv_bytes key, value;
    int64_t lease;
    bool prev_kv, ignore_value, ignore_lease;
    bool sets_flags;                /* Otherwise the key keeps its own */
    bool keeps_lease, keeps_expiry; /* Unlike ignore_lease, these need no read and no key */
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
    /* Only the state machine knows the following, since they depend on whether a lease lasts. */
    KV_COMPARE_TOKEN,
    KV_COMPARE_HOLDER,
    KV_COMPARE_IS_DATA, /* 1: the key exists, and is no lock that ends with its holder */
};

/* An absent key has 0 everywhere, but no value. */
struct kv_compare {
    enum kv_compare_result result;
    enum kv_compare_target target;
    struct kv_bytes key, range_end;
    struct kv_bytes value; /* For KV_COMPARE_VALUE */
    bool holds_if_absent;  /* The same */
    int64_t number;        /* For the others */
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

/* What an operation has done. */
struct kv_result {
    enum kv_op_type type;
    uint64_t revision;
    struct kv_rows kvs; /* Of a range; or the earlier ones, if they were asked for */
    bool more;
    uint64_t count; /* Of a range; or how many were deleted */
    /* Of a branch, which has no revision of its own */
    bool succeeded;
    struct kv_result *answers;
    size_t n_answers;
};

/* What kv_write() has done. */
struct kv_written {
    uint64_t deleted; /* Keys, by the first change */
    size_t guard;     /* Of KV_REFUSED: the number of the guard that does not hold */
    uint64_t present; /* And the revision of its key; 0: that is absent */
    size_t first_guard, first_change; /* For simple.c: their places in the command */
};

/* ---- Leases ---- */

#define KV_LEASE_MS_FOREVER (UINT64_C(1) << 42) /* The TTL of a session without one */

struct kv_lease {
    uint64_t id;
    bool exists;
    uint64_t ttl_ms, left_ms;
    /* Of kv_lease_find() and kv_lease_list() */
    struct kv_bytes kind, maker;
    uint64_t revision; /* At which it began, if it is a session */
    /* Of kv_lease_look() */
    struct kv_bytes *keys;
    size_t n_keys;
    bool more_keys;
};

#endif
