/* Modifies a node's stored data directly, without entries in the Raft log, so that a new cluster
 * can start with the data of an old one. */
#ifndef TIERKV_STATE_MACHINE_RESTORE_H
#define TIERKV_STATE_MACHINE_RESTORE_H

#include "state/machine/store.h"

/* ---- Bumping the revision ----
 *
 * Clients may know revisions that the restored data lacks, from the old cluster or from an earlier
 * restore. If such a revision were reused, a watch would miss changes, an old ETag could match, and
 * two holders of a lock could get the same fencing token. The only thing that all these clusters
 * share is the time. So a new cluster sets its revision by the *revision clock*, which counts
 * 100,000 a second. A faster clock would not stay below 10^14 for decades. This assumes that a
 * cluster averages fewer revisions than that between two restores.
 *
 * A state may be ahead of that clock, after an import or an earlier restore with a wrong time. It
 * then gets the clock plus a round lead, so that two restores of it still differ by their time.
 */

/* Fails if the revision clock does not cover this time, which must then be wrong. Returns 0, or -1
 * with error_text. */
int restore_clock_check(uint64_t unix_ms, char *error_text, size_t error_text_size);
/* Returns the last revision to skip for a state that is at `revision`. It is at least `revision`,
 * even if restore_clock_check() refuses the time. */
uint64_t restore_bump_revision_choose(uint64_t revision, uint64_t unix_ms);

/* Advances the store's revision, so that the next change gets a revision after `last`. Also
 * advances the applied log index by one. Call it only while no running node uses this data. */
void restore_bump_revision(struct tiers *tiers, uint64_t last);

/* ---- Rollback ----
 *
 * A rollback resets keys to their versions at an earlier revision, while a backup is restored. The
 * keys get their old revisions, but the store keeps its current revision. So no revision that a
 * client has seen is reused.
 */

struct restore_rollback_key {
    const void *key, *value; /* `value` is NULL if the key did not exist */
    size_t key_len, value_len;
    struct tiers_meta meta; /* create_revision and version are 0 if unknown */
    /* The key's lease and lock. If the lease has ended, the key is not restored. If the key has
     * outlived the holder of its lock, it is restored unlocked. */
    struct tiers_claims claims;
};

/* A result of restore_rollback_put: the key stays absent, because it was deleted with its lease or
 * with the holder of its lock. */
#define RESTORE_ROLLBACK_ENDED 1

/* Prepares *ret_store for restore_rollback_put. The caller still owns the engine. Returns 0 or a
 * TIERS_ code. */
int restore_rollback_open(struct tiers *tiers, struct store *ret_store);
/* Restores the earlier version of one key, under the log index `index`. Returns 0,
 * RESTORE_ROLLBACK_ENDED, or a TIERS_ code. TIERS_INVALID means that a revision is later than the
 * store's, or that a size is out of range. */
int restore_rollback_put(struct store *store, uint64_t index,
                         const struct restore_rollback_key *earlier);

/* Deletes the keys of unfinished rollouts (staged changes of a value), because a rollout may have
 * been aborted since the backup. These are the keys with a lease under the prefix DOCUMENT_STAGE; the
 * other keys there belong to the user, and stay. Each deletion uses up one log index. Returns 0 or
 * a TIERS_ code. */
int restore_rollback_rollouts(struct tiers *tiers);

#endif
