/* The interface of the store that keys are copied into: the cluster for an import, or etcd for an
 * export. A target buffers changes, and writes them as transactions. While the store is
 * unavailable, the same transaction is retried.
 *
 * The *source* is the store that the keys come from. A *row* is a key with its value and
 * attributes. A *run* is one execution of the import or export command.
 *
 * Functions return an exit code or TARGET_ANEW, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_TARGET_H
#define TIERKV_CLIENT_CLI_MIGRATE_TARGET_H

#include "client/cli/changes/changes.h"
#include "client/cli/migrate/leases.h"
#include "client/cli/migrate/retry.h"

/* Returned instead of an exit code if all keys of the source and the target must be compared again.
 * For example, the target has lost copied keys, or another client has changed a key there. */
#define TARGET_ANEW (-1)

/* Who wrote the present version of a key. */
enum target_origin {
    TARGET_ORIGIN_OWN,     /* An import or export from the current source wrote it */
    TARGET_ORIGIN_OTHER,   /* An import from another source wrote it */
    TARGET_ORIGIN_UNKNOWN, /* Another client wrote it, or the author is not recorded */
};

enum target_presence { TARGET_PRESENCE_NO, TARGET_PRESENCE_YES, TARGET_PRESENCE_UNKNOWN };

struct target;

struct target_type {
    const char *name; /* The store's name in messages */
    /* Any key of this target that has an `expires_ms` was written by an export. True for etcd,
     * whose own keys have no TTL. */
    bool copies_expiry;
    /* Called once before the first write, even in a dry run. The source's `id` and `revision` are
     * known by then. */
    int (*begin)(struct target *target);
    /* Does one step of background work during --follow, when no change is waiting. Sets *ret_more
     * if more work may remain. May be NULL. */
    int (*idle)(struct target *target, bool *ret_more);
    /* Called once after all keys have been copied, before the command prints its final summary. May
     * be NULL. */
    int (*end)(struct target *target);
    /* Starts reading a snapshot of the target's keys under the source's prefix. */
    int (*scan)(struct target *target);
    /* Sets *ret_row to the scan's next key, or to NULL at the end. The row is valid until the next
     * call. After this call, target->scanned is the scan's revision. */
    int (*next)(struct target *target, const struct tierkv_row **ret_row);
    /* Reads the target's current rows for the first *n keys of `changes` into `stored`. Lowers *n,
     * to no less than 1, if the rows are too large for one response. The caller zeroes `stored`
     * first, and frees its rows with row_close(). A row's value may be NULL if its length differs
     * from the change's. */
    int (*look_up)(struct target *target, const struct tierkv_row *changes,
                   struct tierkv_row *stored, size_t *n);
    int (*origin_find)(struct target *target, const struct tierkv_row *row,
                       enum target_origin *ret_origin);
    /* Finds out whether the target had the key at an earlier revision. */
    int (*presence_find)(struct target *target, const struct tierkv_row *row, uint64_t revision,
                         enum target_presence *ret_presence);
    /* These three implement target_put(), target_delete() and target_flush(). When `put` is called,
     * the row's lease has already been copied. */
    int (*put)(struct target *target, const struct tierkv_row *row, uint64_t present);
    int (*delete)(struct target *target, const struct tierkv_row *row, uint64_t present);
    int (*flush)(struct target *target);
    void (*close)(struct target *target);
};

/* A range of consecutive revisions of the target, including both ends. */
struct target_span {
    uint64_t first, last;
};

struct target {
    const struct target_type *type;
    struct cli *cli;
    struct source *source;
    struct retry retry, lease_retry;
    struct leases leases;
    /* True if puts preserve the `created`, `revision` and `version` of their rows, and no lease
     * expires before end(). Keys may then be written in any order, and leases are not renewed.
     * begin() sets this field. */
    bool keeps_revisions;
    uint64_t scanned; /* The revision of the last scan */
    /* The target's revision after end(), if end() has made the cluster accept other writers again
     * (import) or has raised etcd's revision (export). Otherwise 0. */
    uint64_t ended;
    /* The revisions that this run has written, in ascending order. Once the array is full, further
     * ranges are not recorded. */
    struct target_span *written;
    size_t n_written;
    uint64_t n_set, n_deleted, n_equal;
    /* Number of keys without a lease, lock or TTL that only the target has, and that were not
     * deleted. */
    uint64_t n_extra;
    uint64_t *skipped; /* Hashes of the skipped keys */
    size_t n_skipped;
};

/* Creates a target for the cluster that the command line names. The caller then sets `cli`,
 * `source`, the retries and `leases`. */
int target_cluster_open(struct target **ret_target);
/* Creates a target for etcd. `etcd` comes from source_etcd_open(), and must outlive the target. */
int target_etcd_open(struct source *etcd, struct target **ret_target);
/* Frees the target, and drops any buffered changes. `target` may be NULL. */
void target_close(struct target *target);

/* target_put() and target_delete() buffer a copy of the row. The write succeeds only if the key
 * still has the revision `present` in the target, where 0 means that it is absent. A key must not
 * be passed twice between two flushes. */

/* Sets a key with its value, flags and lease. */
int target_put(struct target *target, const struct tierkv_row *row, uint64_t present);
int target_delete(struct target *target, const struct tierkv_row *row, uint64_t present);
/* Reports a key that cannot be copied, as "the key KEY `why`". Returns CLI_REFUSED, unless the user
 * has passed --skip. */
int target_refuse(struct target *target, const void *key, size_t n, const char *why);
/* Like target_refuse(), but skips the key even without --skip. */
int target_leave(struct target *target, const struct tierkv_row *row, const char *why);

/* Writes the buffered changes to the store. */
static inline int target_flush(struct target *target)
{
    return target->type->flush(target);
}

/* Creates the source's leases with these ids in the target, unless they exist there or have ended.
 * Retries while either store is unavailable. */
int target_leases_take(struct target *target, uint64_t *ids, size_t n);
/* Renews those copies of the source's leases in the target whose renewal is due (see
 * leases_tend()). If a store is unavailable, retries only if `is_last` is set. Otherwise returns
 * CLI_OK, and a later call tries again. */
int target_leases_tend(struct target *target, bool is_last);

/* Records that a write of this run has created `revision` in the target. */
void target_written_note(struct target *target, uint64_t revision);
/* Returns whether `revision` is known to be a write of this run. */
bool target_has_written(const struct target *target, uint64_t revision);
/* Returns whether all revisions after `since`, up to that of the last scan, are known to be writes
 * of this run. */
bool target_has_written_all(const struct target *target, uint64_t since);
/* Returns whether this run may have skipped the key. False positives are possible. */
bool target_may_have_skipped(const struct target *target, const struct tierkv_row *row);

#endif
