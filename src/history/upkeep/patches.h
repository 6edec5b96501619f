/* Patches: other members' copies of the entries that are damaged in one volume (repair.h).
 *
 * The patches' state goes IDLE -> WANTED -> READY -> IDLE. A first rewrite of the volume
 * (rewrite.h) lists the unreadable ranges of revisions. Members send what they have of these, and
 * the next rewrite uses their entries. The patches stay in memory meanwhile.
 *
 * One thread calls these functions. They return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_PATCHES_H
#define TIERKV_HISTORY_UPKEEP_PATCHES_H

#include "history/history.h"
#include "history/period.h"

struct patch {
    uint64_t before, after; /* The revisions before and after the entry */
    uint64_t position;
};

/* The patches for one volume. Initialize it with zeros. */
struct patches {
    enum { PATCHES_IDLE, PATCHES_WANTED, PATCHES_READY } state;
    struct history_holes holes;
    struct volume volume; /* A volume in memory that holds the entries */
    unsigned char *bytes;
    size_t bytes_capacity;
    struct patch *items;
    size_t n, capacity;
};

/* Frees all patches, and returns to PATCHES_IDLE. */
void patches_clear(struct patches *patches);
/* Adds an unreadable range of revisions, in ascending order. If the list is full, its last range
 * grows. */
void patches_want(struct patches *patches, uint64_t after, uint64_t upto);
/* Adds the patches from one response of another member, encoded as copy_format.h describes. Returns
 * -EBADMSG if the bytes are damaged, and -ENOSPC if the patches are already as large as a volume.
 */
int patches_take(struct patches *patches, struct volume_series *journal, const void *bytes,
                 size_t n);
/* Sorts the patches once no more will come, and sets PATCHES_READY. */
void patches_end(struct patches *patches);
/* Returns the first patch that does not begin before `revision`, or NULL. */
const struct patch *patches_from(const struct patches *patches, uint64_t revision);

#endif
