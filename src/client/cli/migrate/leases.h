/* Copies the source's leases to the target of an import or export. Each copy has the same id and
 * TTL, so that its owner can renew it after the migration. Until then, this module renews the copy
 * as long as the source has the lease.
 *
 * Functions return SOURCE_AGAIN if either store does not respond. They return SOURCE_ANEW if the
 * target has lost a lease, and with it the lease's keys.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_LEASES_H
#define TIERKV_CLIENT_CLI_MIGRATE_LEASES_H

#include "client/cli/migrate/lease_ids.h"

struct lease {
    uint64_t id;
    uint64_t seconds; /* The TTL; 0 if the lease has ended */
    uint64_t due_ms;  /* The time of the next renewal */
    /* The number of the scan of all keys (`round` in struct leases) during which this process
     * created the lease in the target; 0 if the target already had the lease. */
    uint64_t granted;
};

/* The set of copied leases. The caller sets the fields up to `never_expire`, and zeroes the others.
 */
struct leases {
    /* The worker threads, which leases_close() frees. NULL if the source has no leases (Consul). */
    struct worker_pool *pool;
    struct source *source;
    enum worker_side from, to;
    bool is_dry; /* In a dry run, nothing is granted or renewed */
    /* While this is true, leases do not expire in the target, and are not renewed. */
    const bool *never_expire;
    /* Number of the current scan, which compares all keys of the source and the target. */
    uint64_t round;
    struct lease *list; /* The copied leases, sorted by id */
    size_t n, capacity;
    uint64_t due_ms;         /* The time of the earliest renewal */
    struct lease_ids listed; /* The latest listing of the source's leases */
    /* The earliest time at which the source is asked again for the list of its leases. */
    uint64_t list_ms;
    bool is_hidden; /* The source refuses to list its leases */
};

enum lease_finding {
    LEASE_OVER, /* The lease has ended in the source, and the source has deleted the lease's keys */
    /* The target lacked the lease, so it was created there after the current scan of the target's
     * keys began. That scan reads an older snapshot, and may still show keys with this lease id.
     * Those keys no longer exist: they were deleted when an earlier copy of the lease ended. */
    LEASE_NEW,
    LEASE_KEPT,
};

/* Makes sure that the target has these leases, unless they have ended in the source. Sorts `ids`,
 * which may contain duplicates. */
enum source_status leases_take(struct leases *leases, uint64_t *ids, size_t n);
/* Returns the state of a lease that was passed to leases_take(). */
enum lease_finding leases_find(const struct leases *leases, uint64_t id);
/* Does the periodic work: renews the leases that are due. Unless --prefix limits the keys, it also
 * copies the source's new leases, including those without keys. `is_last` forces a new listing of
 * the source's leases, even if no listing is due. */
enum source_status leases_tend(struct leases *leases, bool is_last);
/* Asks the source whether the lease still exists, and stores the result in *ret_lives. */
enum source_status leases_ask(struct leases *leases, uint64_t id, bool *ret_lives);
void leases_close(struct leases *leases);

#endif
