/* Gives free pages back to the file system. LMDB's file never gets shorter, so this punches holes into it.
 * Mover thread, between two write transactions. */
#ifndef TIERS_WARM_HOLES_H
#define TIERS_WARM_HOLES_H

#include "warm/warm.h"

/* Whether a snapshot, such as that of a checkpoint, has kept LMDB from using pages again for several commits. */
bool warm_is_pinned(struct warm *warm);

/* The pages that a commit has freed are of use only after the next one. This makes an empty one, if the disk
 * has room for it. Other errors as for warm_write_commit. */
int warm_pages_release(struct warm *warm);

/* The last one that was committed. */
uint64_t warm_transaction(const struct warm *warm);
/* 0: all snapshots are later than the transaction, and the pages that it has freed are of use. TIERS_PENDING: not
 * yet. Commits if no other transaction has. Errors as for warm_write_commit. */
int warm_transaction_leave(struct warm *warm, uint64_t transaction);

/* Goes on from the page *hand, which is 0 at first. 0: there is more. TIERS_NOT_FOUND: that was the end of
 * the file, or its file system has no holes. TIERS_NO_MEMORY, TIERS_NO_SPACE, TIERS_CORRUPT, TIERS_IO. */
int warm_holes_step(struct warm *warm, uint64_t *hand);
/* The same, but writes zeros where the file system has no holes, and syncs the file at its end. */
int warm_holes_wipe(struct warm *warm, uint64_t *hand);

#endif
