/* Removes erased values from all files of the history, in the background.
 *
 * One pass serves all erasures that the journal has reached:
 * 1. Queue every volume. Later volumes are clean, because no erased version is copied into them.
 * 2. Rewrite the volumes one by one (rewrite.h).
 * 3. Durably record the serial of the last erasure that is done.
 *
 * A pass begins again if the files are reopened. Damaged volumes are rewritten in the same way,
 * with or without a pass. A pass waits while members are asked for the damaged entries. A volume is
 * deleted, with all older ones, only if both its index and an entry that no member has are damaged.
 *
 * One thread calls these functions. They return 0 or a negative errno number. After a failure the
 * history's files must be closed.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_ERASING_H
#define TIERKV_HISTORY_UPKEEP_ERASING_H

#include "history/upkeep/rewrite.h"

/* The progress of erasing. Initialize it with zeros. */
struct erasing {
    /* The pending erasures. The code that reads volumes has a pointer to this list, in struct
     * volume_series_options. */
    struct erasures waiting;
    uint64_t done, pass; /* Serials of the last finished erasure, and of the last in this pass */
    struct rewrite rewrite;
    struct patches patches;
    uint64_t pause_ms; /* How long to wait after ERASING_UNREAD */
    /* The caller sets this flag while a copy of the history arrives from another member. The next
     * pass is put off meanwhile, so that it cleans the copied files, too. */
    bool is_held;
};

/* Reads the serial of the last finished erasure from disk. Call it after period_list_open() has
 * opened the history's files. */
int erasing_open(struct erasing *erasing, const struct period *present);
/* Lowers the stored serial of the last finished erasure if it exceeds this cluster's last serial:
 * the files may have been another cluster's. Call it after period_list_restart() has made the
 * history start anew. */
int erasing_restart(struct erasing *erasing, const struct period *present);
/* Forgets the erasures that are done. Returns whether erasing_step has work. */
bool erasing_is_due(struct erasing *erasing, struct period *present);
/* Whether the next erasing_step begins a pass. */
bool erasing_begins(const struct erasing *erasing, const struct period *present);
/* Returns the serial of the last erasure that is done or under way. Data copied from another
 * history must already lack the values that this erasure and all earlier ones remove. */
uint64_t erasing_covered(const struct erasing *erasing, const struct period *present);
/* Abandons the rewrite of a volume, if one is in progress. Call it before period_list_close()
 * closes the history's files. */
void erasing_close(struct erasing *erasing);
/* erasing_step rewrites volumes until about `until_ms`. Besides 0 and errno numbers it has two
 * results, after which the files may stay open:
 * - ERASING_NO_ROOM: the disk is too full to rewrite a volume.
 * - ERASING_UNREAD: reads have failed. Try again after `pause_ms`. */
#define ERASING_NO_ROOM 1
#define ERASING_UNREAD  2
int erasing_step(struct erasing *erasing, struct period *present, uint64_t until_ms);

#endif
