/* Guards and changes, and the operation that takes them to the log. The state machine makes all changes if all
 * guards hold, and else none. No I/O; any thread. */
#ifndef TIERKV_CORE_KV_WRITE_H
#define TIERKV_CORE_KV_WRITE_H

#include "cluster/replica/replica.h"
#include "core/kv/request.h"

/* Any target but KV_COMPARE_VALUE. */
struct kv_guard {
    struct kv_bytes key;
    enum kv_compare_target target;
    enum kv_compare_result result;
    uint64_t number;
};

enum kv_change_type {
    KV_CHANGE_PUT,
    KV_CHANGE_DELETE,
    KV_CHANGE_DELETE_RANGE,
    KV_CHANGE_LOCK,   /* A put whose lease becomes the key's holder. Refused if it has another */
    KV_CHANGE_UNLOCK, /* A put whose lease ceases to be the holder. Refused if it is not */
};

struct kv_change {
    enum kv_change_type type;
    struct kv_bytes key;   /* Of a range: its first key; empty: the first that there can be */
    struct kv_bytes value; /* Of a range: its end; empty: there is none */
    uint64_t flags, expires_ms, lease;
    bool keeps_flags, keeps_lease, keeps_expiry;
    bool ends_with_holder;
    bool
        is_holder_checked; /* Earlier changes alter the holder, so a guard stands in for the check */
};

/* What a client says about its write. Each may be empty. */
struct kv_origin {
    struct kv_bytes author, note;
};

#define KV_AUTHOR_BYTES_MAX COMMAND_AUTHOR_BYTES_MAX
#define KV_NOTE_BYTES_MAX   COMMAND_NOTE_BYTES_MAX
#define KV_WRITE_GUARDS_MAX 4

/* A write that needs no reads: the short path of a PUT or a DELETE. */
struct kv_write {
    struct kv_origin origin;
    struct kv_guard guards[KV_WRITE_GUARDS_MAX];
    size_t n_guards;
};

/* Copies all bytes. Without changes it only checks the guards. NULL: out of memory, or a size is out of
 * range. */
struct replica_operation *kv_write_operation(const struct kv_write *write,
                                             const struct kv_change *changes, size_t n);
/* The number of the first guard in the operation's `refused_at` and `counts`. The changes follow the guards. */
size_t kv_write_first(const struct kv_origin *origin);
/* The steps of a change of the catalog: see COMMAND_NAMING. */
struct replica_operation *kv_catalog_operation(const struct kv_change *steps, size_t n);

/* Erases the earlier versions of the keys that a KV_CHANGE_DELETE or KV_CHANGE_DELETE_RANGE names. Sets `forward` and
 * `everywhere`. The result's `present` is the erasure's serial. */
struct replica_operation *kv_erase_operation(const struct kv_origin *origin,
                                             const struct kv_change *keys);

/* ---- For src/core/kv ---- */

/* Writes kv_write_first() operations. */
void write_origin(const struct kv_origin *origin, struct command_op *ret_ops);
struct command_op write_guard(const struct kv_guard *guard);
struct command_op write_change(const struct kv_change *change);
/* It holds always. A command needs at least one guard or change. */
extern const struct kv_guard write_no_guard;

#endif
