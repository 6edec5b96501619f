/* What the history has since its last gap (eras.h): the archive of changes, and shelves with versions that are older than it.
 *
 *   replaced   versions that a change of the archive has replaced or deleted. With them, each revision of the
 *              archive can be read. Their stamp is that change's revision
 *   quiet-N    the last versions of each key, within the age and an eighth of the bytes: see quiet.h
 *   origins-N  time and origin, without the value, of the versions that only the engine had when their volume went
 *
 * A version gets there when its volume goes and it has a successor (retire.c). If the successor comes later, it comes
 * from the engine (replaced.c, kept.c). It knows until when it was current. So if one is missing, no other is taken for it.
 *
 * One thread uses a past. The functions return 0 or a negative errno number, unless marked otherwise. After a failure
 * only past_close may follow, but past_versions may fail without harm. */
#ifndef TIERKV_CLUSTER_HISTORY_PAST_H
#define TIERKV_CLUSTER_HISTORY_PAST_H

#include "cluster/history/folder.h"
#include "cluster/history/quiet.h"

#define PAST_ERAS_MAX 8
/* The history keeps this much on a disk that is short of space, so that it works whenever writes do. */
#define PAST_LEAST_BYTES (4u << 20)
/* Writes may wait for the history's thread, and so do other questions. */
#define PAST_PAGE_MS 1000

struct past {
    struct archive archive;
    struct shelf replaced;
    struct quiet quiet, origins;
    uint64_t ends_bytes;      /* See ends.h */
    uint64_t lacks;           /* See past_lack */
    uint64_t lacking, n_lost; /* See past_lose. The owner may reset the number */
    /* Versions that were replaced up to `aged` make room for new ones. It follows `aging` some minutes later */
    uint64_t aged, aging, aging_ms;
    uint64_t lost; /* The last volume.lost of all pasts. The owner sets it */
    uint64_t
        copied_until_ms;  /* Its shelves are being copied, so their versions stay where they are */
    bool is_marked;       /* See erasing.h */
    uint64_t least_bytes; /* PAST_LEAST_BYTES, unless the owner raises it */
    uint64_t page_ms;     /* PAST_PAGE_MS: a page that has taken this long is cut short */
    size_t page_keys;     /* What pages may take since then. 0: no limit */

    /* The owner sets these in the present past */
    struct tiers *tiers;   /* It may keep replaced versions; NULL: it does not */
    uint64_t engine_bytes; /* Of those */

    /* eras.c sets these */
    struct past *older; /* The era that ends before this one does; NULL: there is none */
    uint64_t resumes;   /* A restore has left out the revisions from its end up to this one. Or 0 */
    uint64_t other_bytes; /* What other pasts take of the limit */
};

int past_open(struct past *past, const struct archive_options *options);
void past_close(struct past *past);
/* Removes everything, and begins there. */
int past_restart(struct past *past, const struct history_place *place);
/* NULL: that shelf has no files. PART_QUIET and PART_ORIGINS have the older versions, whatever their folders are. */
struct archive *past_part(struct past *past, enum history_part part);
/* A volume of any past. Zeros lie before the first one. */
struct past_volume {
    struct past *past;
    enum history_part part;
    struct archive *archive;
    size_t i;
    struct volume *volume;
};
/* Goes through all of them, folder by folder, the oldest of each first. False: there are no more. */
bool past_volume_next(struct past *present, struct past_volume *at);
/* Of all its files. */
uint64_t past_bytes(const struct past *past);
/* Of those that are of use without the archive. */
uint64_t past_kept_bytes(const struct past *past);
/* The revision of its last change, and the one up to which nothing has changed afterwards. */
static inline uint64_t past_end(const struct past *past)
{
    return past->archive.writer.place.revision;
}
static inline uint64_t past_reach(const struct past *past)
{
    return past->resumes > past_end(past) ? past->resumes : past_end(past);
}
/* After this revision it has each change, and each version that those have replaced. */
uint64_t past_complete(const struct past *past);
/* From this revision on that holds for it together with the older pasts. */
uint64_t past_oldest(const struct past *past);
/* The same as a time; 0: not known. */
uint64_t past_oldest_ms(const struct past *past);
/* Durably notes that a version may be lost which this revision has replaced. The changes up to there stay. */
int past_lack(struct past *past, uint64_t revision);

/* The same for so many versions, at the next past_sync. */
void past_lose(struct past *past, uint64_t revision, uint64_t n);

/* Whether there is room for a replaced version of the key. A busy prefix has less than the others. */
bool past_has_room(const struct past *past, const void *key, size_t key_len);
/* Keeps a version that a change of the archive replaces, or is about to. Without room it is lost. */
int past_keep_replaced(struct past *past, const struct archive_change *version);
/* Lets past_versions and erasures find what was kept. */
int past_settle(struct past *past);
/* The same, and makes it durable. */
int past_sync(struct past *past);

/* Removes the oldest volume without keeping any of its versions. Any later change may have replaced one. */
int past_give_up_oldest(struct past *past);
/* Removes what is beyond the limits, but no change after the revision `horizon` unless the disk is short. *ret_wanted: up to which revision
 * it would like to go on; 0: it is done. -ENOSPC: little is left, and the disk has no room for writes. */
int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted);

/* lookup.c: the versions of a key before that revision, the newest first, with those of the older pasts. Without `gaps` they end
 * where one is missing. PAST_ERASED: they end at one that is erased. PAST_LOST: at one whose value the engine had lost. */
#define PAST_ERASED 1
#define PAST_LOST   2
int past_versions(struct past *past, const void *key, size_t key_len, uint64_t before, bool gaps,
                  archive_visit visit, void *context);
/* lookup.c: the versions of the key before this revision are erased, but the files may still have them. */
uint64_t past_erased_before(struct past *past, const void *key, size_t key_len);
/* No version is erased that was current after this revision. */
static inline uint64_t past_erased(const struct past *past)
{
    const struct erasures *erasures = past->archive.options.erasures;
    return erasures != NULL ? erasures->revision : 0;
}
/* lookup.c: whether a version that was found in any of the pasts is erased. */
bool past_is_erased(struct past *past, const struct archive_change *version);

/* retire.c: keeps what is still needed of that volume once the archive begins at that revision.
 * -EBADMSG: a volume is damaged. */
int past_retire(struct past *past, size_t volume, uint64_t begin, uint64_t oldest_ms);

#endif
