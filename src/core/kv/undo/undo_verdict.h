/* Decides what an undo (undo.h) does with one key. No I/O.
 *
 * A *transient* key has a lease, a lock or a TTL, and usually belongs to a running program. Unless
 * the user has named the key, or includes transient keys, these rules hold:
 *
 * - A key that has or had a lease or a lock is not changed.
 * - A transient key is not deleted, and does not come back as a permanent one.
 * - A key loses a TTL that it did not have. A permanent key stays permanent. Any other key expires
 *   at the later of its two times.
 */
#ifndef TIERKV_CORE_KV_UNDO_UNDO_VERDICT_H
#define TIERKV_CORE_KV_UNDO_UNDO_VERDICT_H

#include "core/kv/write.h"

enum undo_action {
    UNDO_NOTHING, /* The key is already as wanted */
    UNDO_PUT,
    UNDO_DELETE,
    UNDO_STAY,  /* Somebody else has written the key, or a rule or a right is in the way */
    UNDO_LEAVE, /* The key is left out, because it is or was transient */
    UNDO_ACTIONS
};

struct undo_entry {
    struct kv_bytes key;
    /* The present and the wanted version. An absent key's mod_revision is 0. */
    struct kv_row now, then;
    uint64_t first;                          /* The revision of the first change to take back */
    const struct history_writer *overwriter; /* Who has overwritten the key; may be NULL */
    bool is_unchosen;                        /* The key has only changes of other authors */
    bool is_overwritten;                     /* The key has no value of the chosen changes */
    bool has_compared; /* That, or the wanted version, depends on whether two values are equal */
    bool is_written;   /* An earlier attempt of this request has written the key */
    bool lacks_then;   /* The wanted version is not known, or the caller may not know it */
    bool is_unknown;   /* The history cannot tell whether the key has a chosen change */
    bool is_damaged;   /* The present value cannot be read */
    bool drops_mark;   /* A rule refuses the byte-order mark, so `then` no longer has it */

    /* The verdict. */
    enum undo_action action;
    const char *reason;           /* A word for the client, such as "has_lease"; may be NULL */
    const char *rule, *violation; /* What the change breaks, or NULL */
    bool keeps_end;               /* The put keeps the key's lease and expiry */
    uint64_t ttl_ms;              /* Otherwise the key gets this TTL; 0 for none */
};

struct undo_policy {
    bool is_named;           /* The user has named the key */
    bool includes_transient; /* Any key may change, and is permanent afterwards */
    bool revives;            /* A named key that is absent comes back as a permanent one */
    uint64_t now_ms;         /* By the cluster's clock */
};

static inline bool undo_entry_writes(const struct undo_entry *entry)
{
    return entry->action == UNDO_PUT || entry->action == UNDO_DELETE;
}

/* Returns whether the key has the wanted value and flags, and no unwanted TTL. */
bool undo_verdict_is_restored(const struct undo_entry *entry);
/* Sets the entry's verdict. Only an overwritten key may lack `then`. */
void undo_verdict_set(const struct undo_policy *policy, struct undo_entry *entry);
/* Returns the change for an entry that writes. It borrows the key and the value. */
struct kv_change undo_verdict_change(const struct undo_entry *entry, uint64_t wall_ms);

#endif
