/* Gives free pages back to the file system. LMDB's file never gets shorter, so this punches holes
 * into it. Call these functions on the mover (the background thread that writes the index), between
 * two write transactions. */
#ifndef TIERS_WARM_LMDB_HOLES_H
#define TIERS_WARM_LMDB_HOLES_H

#include "warm/warm.h"

/* Whether a long-lived read transaction has kept LMDB from reusing freed pages for several commits.
 */
bool warm_is_pinned(struct warm *warm);

/* Commits an empty transaction, because LMDB reuses the pages that a commit has freed only after
 * the next commit. A full disk is no error. The other errors are those of warm_write_commit. */
[[nodiscard]] int warm_pages_release(struct warm *warm);

/* Returns LMDB's id of the last committed transaction. */
uint64_t warm_transaction(const struct warm *warm);
/* Returns 0 once all snapshots are newer than `transaction`, so that the pages that it has freed
 * can be reused. Until then returns TIERS_PENDING. Commits an empty transaction if `transaction` is
 * still the last one. The errors are those of warm_write_commit. */
[[nodiscard]] int warm_transaction_leave(struct warm *warm, uint64_t transaction);

/* Punches holes into the next part of the file. *next_page is the page to start at, 0 at first, and
 * is advanced. Returns 0 if more remains, and TIERS_NOT_FOUND at the end of the file or if the file
 * system has no holes. Fails with TIERS_NO_MEMORY, TIERS_NO_SPACE, TIERS_CORRUPT or TIERS_IO. */
[[nodiscard]] int warm_holes_step(struct warm *warm, uint64_t *next_page);
/* Works like warm_holes_step, but writes zeros if the file system has no holes, and syncs the file
 * after the last step. */
[[nodiscard]] int warm_holes_wipe(struct warm *warm, uint64_t *next_page);

#endif
