/* What the history has since its last gap (eras.h): the archive of changes, and shelves with versions that are older than it.
 *
 *   replaced   versions that a change of the archive has replaced or deleted. With them, each revision of the
 *              archive can be read. Their stamp is that change's revision
 *   quiet-N    the last versions of each key, within the age and an eighth of the bytes: see quiet.h
 *
 * A version gets there when its volume goes and it has a successor (retire.c). If the successor comes later, it comes
 * from the engine (replaced.c). It knows until when it was current. So if one is missing, no other is taken for it.
 *
 * One thread uses a past. The functions return 0 or a negative errno number, unless marked otherwise. After a failure
 * only past_close may follow, but past_versions may fail without harm. */
#ifndef TIERKV_CLUSTER_HISTORY_PAST_H
#define TIERKV_CLUSTER_HISTORY_PAST_H

#include "cluster/history/quiet.h"

#define PAST_ERAS_MAX 8
/* The history keeps this much on a disk that is short of space, so that it works whenever writes do. */
#define PAST_LEAST_BYTES (4u << 20)

struct past {
    struct archive archive;
    struct shelf replaced;
    struct quiet quiet;
    /* What this revision replaced had no room. So past_trim removes all up to it */
    uint64_t overflow;
    uint64_t lacks;       /* See past_lack */
    uint64_t least_bytes; /* PAST_LEAST_BYTES, unless the owner raises it */

    /* eras.c sets these */
    struct past *older;   /* What lies before the last gap; NULL: nothing */
    uint64_t other_bytes; /* What other pasts take of the limit */
};

int past_open(struct past *past, const struct archive_options *options);
void past_close(struct past *past);
/* Removes everything, and begins there. */
int past_restart(struct past *past, const struct history_place *place);
/* Of all its files. */
uint64_t past_bytes(const struct past *past);
/* From this revision on it has each change, and each version that those have replaced. */
uint64_t past_oldest(const struct past *past);
/* The same as a time; 0: not known. */
uint64_t past_oldest_ms(const struct past *past);
/* Durably notes that a version may be lost which this revision has replaced. The changes up to there stay. */
int past_lack(struct past *past, uint64_t revision);

/* Keeps a version that a change of the archive replaces, or is about to. */
int past_keep_replaced(struct past *past, const struct archive_change *version);
/* Makes what was kept durable, and lets past_versions find it. */
int past_sync(struct past *past);

/* Removes what is beyond the limits, but no change after the revision `horizon` unless the disk is short. *ret_wanted: up to which revision
 * it would like to go on; 0: it is done. -ENOSPC: little is left, and the disk has no room for writes. */
int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted);

/* lookup.c: the versions of a key before that revision, the newest first, with those of the older pasts. Without `gaps` they end
 * where one is missing. */
int past_versions(struct past *past, const void *key, size_t key_len, uint64_t before, bool gaps,
                  archive_visit visit, void *context);

/* retire.c: keeps what is still needed of that volume once the archive begins at that revision.
 * -EBADMSG: a volume is damaged. */
int past_retire(struct past *past, size_t volume, uint64_t begin, uint64_t oldest_ms);

#endif
