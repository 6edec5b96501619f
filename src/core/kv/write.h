/* Builds the replica operations that write keys. A write consists of guards, which are conditions
 * on keys, and of changes. The state machine applies all changes if all guards are true, and
 * otherwise none. The functions do no I/O, and any thread may call them. */
#ifndef TIERKV_CORE_KV_WRITE_H
#define TIERKV_CORE_KV_WRITE_H

#include "cluster/replica/replica.h"
#include "core/kv/request.h"

/* A condition that compares a key's metadata with `number`. `target` must not be KV_COMPARE_VALUE.
 */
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
    /* A put that also locks the key for its lease. Refused if another lease holds the lock. */
    KV_CHANGE_LOCK,
    /* A put that also releases the lock. Refused if its lease does not hold the lock. */
    KV_CHANGE_UNLOCK,
};

struct kv_change {
    enum kv_change_type type;
    /* The key. For KV_CHANGE_DELETE_RANGE, the range's first key, or empty to start at the lowest
     * key. */
    struct kv_bytes key;
    /* The value. For KV_CHANGE_DELETE_RANGE, the range's exclusive end, or empty for no upper
     * bound. */
    struct kv_bytes value;
    uint64_t flags, expires_ms, lease;
    bool keeps_flags, keeps_lease, keeps_expiry;
    /* `flags` replaces the key's format flags even if it is 0, because the client has named it. */
    bool names_flags;
    bool ends_with_holder;
    /* Skip the state machine's check of the lock's holder. Used when earlier changes in the command
     * alter the holder; a guard then replaces the check. */
    bool is_holder_checked;
};

/* Returns the flags that a put gives to a key which has `flags`. */
uint64_t write_flags_after(const struct kv_change *put, uint64_t flags);

/* The author and the note that a client attaches to its write. Either may be empty. */
struct kv_origin {
    struct kv_bytes author, note;
};

#define KV_AUTHOR_BYTES_MAX COMMAND_AUTHOR_BYTES_MAX
#define KV_NOTE_BYTES_MAX   COMMAND_NOTE_BYTES_MAX
#define KV_WRITE_GUARDS_MAX 4

/* The origin and guards of a write that needs no reads, as on the fast path of a PUT or DELETE. */
struct kv_write {
    struct kv_origin origin;
    struct kv_guard guards[KV_WRITE_GUARDS_MAX];
    size_t n_guards;
};

/* Builds the operation for a write, and copies all bytes. With no changes, the write only checks
 * the guards. Returns NULL if out of memory, or if a size is out of range. */
struct replica_operation *kv_write_operation(const struct kv_write *write,
                                             const struct kv_change *changes, size_t n);
/* Returns the index of the first guard in the command, for interpreting the operation's
 * `refused_at` and `counts`. The changes follow the guards. */
size_t kv_write_first(const struct kv_origin *origin);
/* Builds the operation for a change of the service catalog. COMMAND_CATALOG describes the format of
 * `steps`. */
struct replica_operation *kv_catalog_operation(const struct kv_change *steps, size_t n);

/* Builds an operation that erases earlier versions from the history. `keys` names the keys, as a
 * KV_CHANGE_DELETE or KV_CHANGE_DELETE_RANGE. The operation is forwarded to the leader, and
 * completes only after it has waited for the other members (the operation's flag `everywhere`). In
 * its result, `present` is the erasure's serial number. */
struct replica_operation *kv_erase_operation(const struct kv_origin *origin,
                                             const struct kv_change *keys);

/* ---- Internal to src/core/kv ---- */

/* Encodes the author and the note into the first kv_write_first() elements of `ret_ops`. */
void write_origin(const struct kv_origin *origin, struct command_op *ret_ops);
struct command_op write_guard(const struct kv_guard *guard);
struct command_op write_change(const struct kv_change *change);
/* A guard that is always true. It fills an otherwise empty command, which needs at least one guard
 * or change. */
extern const struct kv_guard write_no_guard;

#endif
