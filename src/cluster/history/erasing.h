/* Removes erased values from all files of the history, in the background.
 *
 * One pass serves all erasures that the journal has reached:
 * 1. Queue every volume. Later volumes are clean, because no erased version is copied into them.
 * 2. Rewrite the volumes one by one (sweep.h).
 * 3. Durably record the serial of the last erasure that is done.
 *
 * A pass begins again if the files are reopened. Damaged volumes are rewritten in the same way,
 * with or without a pass. A pass waits while members are asked for the damaged entries. A volume is
 * deleted, with all older ones, only if both its index and an entry that no member has are damaged.
 *
 * One thread calls these functions. They return 0 or a negative errno number. After a failure the
 * history's files must be closed.
 */
#ifndef TIERKV_CLUSTER_HISTORY_ERASING_H
#define TIERKV_CLUSTER_HISTORY_ERASING_H

#include "cluster/history/sweep.h"

/* The progress of erasing. Initialize it with zeros. */
struct erasing {
    struct erasures waiting; /* The pending erasures; archive_options points here */
    uint64_t done, pass; /* Serials of the last finished erasure, and of the last in this pass */
    struct sweep sweep;
    struct patches patches;
    uint64_t pause_ms; /* How long to wait after ERASING_UNREAD */
    /* Set by the owner while a copy of the history arrives. No pass begins meanwhile, so the next
     * pass covers the copy, too. */
    bool is_held;
};

/* Reads the stored progress. Call it after eras_open. */
int erasing_open(struct erasing *erasing, const struct past *present);
/* Resets a stored progress that is ahead of this cluster's erasures: the files may have been
 * another cluster's. Call it after eras_restart. */
int erasing_restart(struct erasing *erasing, const struct past *present);
/* Forgets the erasures that are done. Returns whether erasing_step has work. */
bool erasing_is_due(struct erasing *erasing, struct past *present);
/* Whether the next erasing_step begins a pass. */
bool erasing_begins(const struct erasing *erasing, const struct past *present);
/* Returns the serial of the last erasure that is done or under way. Imported data must already be
 * free of the values erased up to there. */
uint64_t erasing_covered(const struct erasing *erasing, const struct past *present);
/* Abandons the rewrite in progress. Call it before eras_close. */
void erasing_close(struct erasing *erasing);
/* erasing_step works until about `until_ms`. It has two more results, after which nothing is lost:
 * - ERASING_NO_ROOM: the disk is too full to rewrite a volume.
 * - ERASING_UNREAD: reads have failed. Try again after `pause_ms`. */
#define ERASING_NO_ROOM 1
#define ERASING_UNREAD  2
int erasing_step(struct erasing *erasing, struct past *present, uint64_t until_ms);

#endif
