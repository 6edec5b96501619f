/* All that the history has on its disk: the archive of changes, and shelves with versions that are older than it.
 *
 *   replaced   versions that a change of the archive has replaced or deleted. With them, each revision of the
 *              archive can be read. Their stamp is that change's revision
 *   quiet-N    the last PAST_QUIET_VERSIONS of each key, within the age and an eighth of the bytes. The higher N,
 *              the more often the key is written, and the sooner it leaves. Their stamp is the time of their end
 *
 * A version gets there when its volume goes and it has a successor (retire.c). If the successor comes later, it comes
 * from the engine (replaced.c). It knows until when it was current. So if one is missing, no other is taken for it.
 *
 * One thread uses a past. The functions return 0 or a negative errno number, unless marked otherwise. After a failure
 * only past_close may follow, but past_versions may fail without harm. */
#ifndef TIERKV_HISTORY_PAST_H
#define TIERKV_HISTORY_PAST_H

#include "history/shelf.h"

#define PAST_QUIET_VERSIONS 10

enum { PAST_REPLACED, PAST_QUIET, PAST_SHELVES = PAST_QUIET + 4 };

struct past {
    struct archive archive;
    struct shelf shelves[PAST_SHELVES];
    /* What this revision replaced had no room. So past_trim removes all up to it */
    uint64_t overflow;
};

int past_open(struct past *past, const struct archive_options *options);
void past_close(struct past *past);
/* Removes everything, and begins there. */
int past_restart(struct past *past, const struct history_place *place);
/* Of all its files. */
uint64_t past_bytes(const struct past *past);

/* Keeps a version that a change of the archive replaces, or is about to. */
int past_keep_replaced(struct past *past, const struct archive_change *version);
/* Keeps a version that ended at that time, if its key is quiet enough. That has had so many writes since.
 * `is_deleted`: the archive has a delete among them. */
int past_keep_quiet(struct past *past, const struct archive_change *version, uint64_t n_later,
                    bool is_deleted, uint64_t ended_ms);
/* Makes what was kept durable, and lets past_versions find it. */
int past_sync(struct past *past);

/* Removes what is beyond the limits, but no change after the revision `horizon` unless the disk is short. *ret_wanted: up to which revision
 * it would like to go on; 0: it is done. -ENOSPC: nothing is left, and the disk is short of space. */
int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted);

/* The versions of a key before that revision, the newest first. Without `gaps` they end where one is missing. */
int past_versions(struct past *past, const void *key, size_t key_len, uint64_t before, bool gaps,
                  archive_visit visit, void *context);

/* retire.c: keeps what is still needed of the archive's oldest volume. -EBADMSG: a volume is damaged. */
int past_retire(struct past *past, uint64_t oldest_ms);

#endif
