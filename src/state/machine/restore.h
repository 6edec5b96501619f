/* Changes a state outside the log, so that a new cluster can go on with the data of an old one. */
#ifndef TIERKV_STATE_MACHINE_RESTORE_H
#define TIERKV_STATE_MACHINE_RESTORE_H

#include "state/machine/store.h"

/* ---- Bumping the revision ----
 *
 * Clients may know revisions that the data lacks: of the old cluster, or of an earlier restore. If such a
 * revision came again, a watch would miss changes, an old ETag could match, and two holders of a lock could
 * have one token. These clusters share nothing but the time. So a new cluster goes on at the Unix time in
 * microseconds. No cluster makes a million changes a second for long, so none overtakes the clock. */

/* Chooses the last revision to leave out after `revision`. False: the clock is wrong, and the choice is a
 * guess. It reads the clock, so applying must not call it. */
bool bump_revision_choose(uint64_t revision, uint64_t *ret_last);

/* For a state that no node uses: the next change gets a revision after `last`. Counts as a log entry. */
void bump_revision(struct tiers *tiers, uint64_t last);

/* ---- Rollback ----
 *
 * Puts keys back to what they were at an earlier revision, in a backup that is being restored. They get their
 * old revisions, while the store keeps its own. So no revision that a client has seen comes twice. */

struct rollback_key {
    const void *key, *value; /* value NULL: there was no such key */
    size_t key_len, value_len;
    struct tiers_meta meta; /* created and version may be 0: not known */
    /* A key whose lease is over does not come back. A key that has outlived its holder comes back free */
    struct tiers_claims claims;
};

/* The key stays absent, because it has ended with its lease or its holder. */
#define ROLLBACK_ENDED 1

/* 0 or a TIERS_ code. The engine stays the caller's. */
int rollback_open(struct tiers *tiers, struct store *ret_store);
/* Applies one key as the log entry `index`. 0; ROLLBACK_ENDED; TIERS_INVALID: a revision is later than the
 * store's, or a size is out of its range; or another TIERS_ code. */
int rollback_put(struct store *store, uint64_t index, const struct rollback_key *earlier);

/* Deletes the plans and candidates of rollouts, which may have been aborted since the backup. Permanent keys in their folder are the
 * user's. Each counts as a log entry. 0 or a TIERS_ code. */
int rollback_rollouts(struct tiers *tiers);

#endif
