/* Keeps a repeated import or export (a *copy*) from undoing changes that clients have made in the
 * target.
 *
 * The cluster records each copy that has caught up: the other store, the prefix, and the revisions
 * at which both stores had the same keys. A key's *baseline* is the newest record whose prefix
 * covers the key, from an import or an export. If a client has changed the key in the target since
 * then, overwriting it is a *conflict*. A key without a baseline never conflicts.
 *
 * Functions return an exit code, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_BASELINE_H
#define TIERKV_CLIENT_CLI_MIGRATE_BASELINE_H

#include "client/cli/migrate/target.h"

#define BASELINES_MAX 64

struct baseline {
    uint64_t prefix_len, prefix_hash;
    uint64_t source_revision, target_revision;
    uint64_t time_ms; /* Unix time at which the copy was recorded */
    bool is_reverse;  /* The recorded copy went in the opposite direction to the current run */
    bool is_partial;  /* The recorded copy skipped some keys */
};

/* The recorded copies between the cluster and one other store. Initialize it to zeros, and set
 * `other`. */
struct baselines {
    const struct source *other; /* The other store: etcd or Consul */
    bool are_read, cannot_note;
    struct baseline list[BASELINES_MAX]; /* Sorted from newest to oldest */
    size_t n;
};

/* Loads the baselines from the cluster. Call it after the listing of keys has begun in both the
 * source and the target. Returns CLI_REFUSED if the address given for etcd or Consul belongs to
 * this TierKV cluster itself. Later calls do nothing. */
int baselines_read(struct baselines *baselines, struct target *target);
/* Returns CLI_REFUSED if it would be a conflict to make the target's version of a key (`here`)
 * equal to the source's version (`there`). Either is NULL if that store lacks the key.
 *
 * `is_equal` says that both versions already match. The copy may still recreate such a key if it
 * has a lease, to give the keys with leases the same creation order as in the source.
 */
int baselines_judge(const struct baselines *baselines, struct target *target,
                    const struct tierkv_row *there, const struct tierkv_row *here, bool is_equal);
/* Records in the cluster that the target has caught up with the source. `is_open` says that clients
 * may write to the target from now on. Only prints a warning if the cluster's release cannot store
 * such records, or if the user is not an administrator. */
int baselines_note(struct baselines *baselines, struct target *target, bool is_open);
/* Restores the `id` and `revision` of an unreachable source from the newest recorded import of the
 * same prefix. Sets *ret_has to whether there is such a record. */
int baselines_recall(struct target *target, bool *ret_has);

#endif
