/* Takes erased values out of all files of the history, in the background.
 *
 * A pass is for all erasures that the archive has reached. It marks each volume as suspect, and sweeps one after the
 * other (sweep.h). New volumes are clean, since the shelves take no erased version. A note then says up to which
 * serial the files are done. A pass begins again if the files are opened anew.
 *
 * Damaged volumes are swept in the same way, with or without a pass. A pass waits while members are asked for their
 * entries. Failure: a volume goes, with all before it, only if its directory and an entry that no member has are both damaged.
 *
 * One thread. The functions return 0 or a negative errno number. After a failure the pasts must be closed. */
#ifndef TIERKV_CLUSTER_HISTORY_ERASING_H
#define TIERKV_CLUSTER_HISTORY_ERASING_H

#include "cluster/history/sweep.h"

/* Begins as zeros. */
struct erasing {
    struct erasures waiting; /* archive_options.erasures points to it */
    uint64_t done, pass;     /* Serials: of the note, and the last one of the pass */
    struct sweep sweep;
    struct patches patches;
    uint64_t pause_ms; /* See ERASING_UNREAD */
    /* The owner sets it: a copy is coming, so no pass begins. The next one then covers the copy, too */
    bool is_held;
};

/* After eras_open. */
int erasing_open(struct erasing *erasing, const struct past *present);
/* After eras_restart: the files may have been those of another cluster. */
int erasing_restart(struct erasing *erasing, const struct past *present);
/* Forgets the erasures that are done. Returns whether erasing_step has work. */
bool erasing_is_due(struct erasing *erasing, struct past *present);
/* Whether its next step begins a pass. */
bool erasing_begins(const struct erasing *erasing, const struct past *present);
/* What comes into the files from outside must be free of the erasures up to this serial. */
uint64_t erasing_covered(const struct erasing *erasing, const struct past *present);
/* Before the pasts are closed. */
void erasing_close(struct erasing *erasing);
/* Works until about that time. ERASING_NO_ROOM: the disk is too full for a draft, and nothing is lost.
 * ERASING_UNREAD: reads have failed, and nothing is lost either. Try again after `pause_ms`. */
#define ERASING_NO_ROOM 1
#define ERASING_UNREAD  2
int erasing_step(struct erasing *erasing, struct past *present, uint64_t until_ms);

#endif
