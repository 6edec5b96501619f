/* A period: a part of the history without a gap. eras.h manages the list of periods. A period has a
 * journal of changes, and version stores (shelf.h) with versions older than the journal, in these
 * folders:
 *
 *   replaced   versions that a change in the journal has replaced or deleted. With them, each
 *              revision of the journal can be read. They expire with that change
 *   quiet-N    the last versions of rarely changed keys, in an eighth of the bytes (quiet.h)
 *   origins-N  time and authorship of versions that were current when their volume was deleted
 *
 * A version moves to a store when its volume is deleted, if it has a successor by then (retire.c).
 * If the successor comes later, the version comes from the engine (replaced.c, kept.c). Each
 * version records until when it was current, so none is mistaken for a missing one.
 *
 * One thread uses a period. The functions return 0 or a negative errno number, unless marked
 * otherwise. After a failure only past_close may follow, but past_versions may fail without harm.
 */
#ifndef TIERKV_CLUSTER_HISTORY_PAST_H
#define TIERKV_CLUSTER_HISTORY_PAST_H

#include "cluster/history/folder.h"
#include "cluster/history/quiet.h"

#define PAST_ERAS_MAX 8
/* The history keeps this much on a disk that is short of space, so that it works whenever writes do. */
#define PAST_LEAST_BYTES (4u << 20)
/* The time limit for one page of a list. Writes and other queries may be waiting for the history's
 * thread. */
#define PAST_PAGE_MS 1000

struct past {
    struct archive archive;
    struct shelf replaced;
    struct quiet quiet, origins;
    uint64_t ends_bytes; /* The size of the summary of deletes (ends.h) */
    uint64_t lacks;      /* Versions that were replaced up to this revision may be lost */
    /* The highest revision and the count given to past_lose. The owner may reset the count. */
    uint64_t lacking, n_lost;
    /* Versions that were replaced up to `aged` may be dropped for new ones. `aging` was the last
     * revision at `aging_ms`, and becomes `aged` some minutes later. */
    uint64_t aged, aging, aging_ms;
    /* The last revision of any period that no member could repair. The owner sets it. */
    uint64_t lost;
    /* Until this time the version stores are being copied, and must not be compacted. */
    uint64_t copied_until_ms;
    bool is_marked; /* A pass of erasing.h is under way */
    /* The size kept on a full disk: PAST_LEAST_BYTES, unless the owner raises it. */
    uint64_t least_bytes;
    uint64_t page_ms; /* PAST_PAGE_MS: a page that has taken this long is cut short */
    size_t page_keys; /* The most keys in a page, once a page was too slow; 0: no limit */

    /* The owner sets the next two fields in the present period. */
    struct tiers *tiers;   /* The engine, which may keep replaced versions; or NULL */
    uint64_t engine_bytes; /* The size of the versions that the engine keeps */

    /* The next fields relate the period to the others (eras.h). */
    struct past *older; /* The next older period, or NULL */
    /* If not 0, a restore has skipped the revisions from the period's end up to this one. */
    uint64_t resumes;
    uint64_t other_bytes; /* The part of the size limit that other periods take */
};

int past_open(struct past *past, const struct archive_options *options);
void past_close(struct past *past);
/* Deletes the period's contents, and begins an empty journal at `place`. */
int past_restart(struct past *past, const struct history_place *place);
/* Returns the volumes of one part, or NULL if it has no files. Of each pair of stores, PART_QUIET
 * and PART_ORIGINS mean the one with the older versions, whatever its folder is. */
struct archive *past_part(struct past *past, enum history_part part);
/* An iterator over the volumes of all periods. Initialize it with zeros. */
struct past_volume {
    struct past *past;
    enum history_part part;
    struct archive *archive;
    size_t i;
    struct volume *volume;
};
/* Advances to the next volume: folder by folder, the oldest of each first. Returns false at the
 * end. */
bool past_volume_next(struct past *present, struct past_volume *at);
/* Returns the size of all files of the period. */
uint64_t past_bytes(const struct past *past);
/* Returns the size of the files that stay useful without the journal. */
uint64_t past_kept_bytes(const struct past *past);
/* past_end returns the period's last revision. past_reach also includes the revisions that a
 * restore has skipped after it. */
static inline uint64_t past_end(const struct past *past)
{
    return past->archive.writer.place.revision;
}
static inline uint64_t past_reach(const struct past *past)
{
    return past->resumes > past_end(past) ? past->resumes : past_end(past);
}
/* Returns the revision after which the period has every change, and every version that those have
 * replaced. */
uint64_t past_complete(const struct past *past);
/* Returns the first revision from which this period and the older ones together are complete. */
uint64_t past_oldest(const struct past *past);
/* Returns the time of past_oldest, or 0 if it is not known. */
uint64_t past_oldest_ms(const struct past *past);
/* Durably records that versions replaced up to `revision` may be lost. The changes themselves stay.
 */
int past_lack(struct past *past, uint64_t revision);

/* Counts n lost versions that were replaced up to `revision`. The next past_sync records the loss
 * durably. */
void past_lose(struct past *past, uint64_t revision, uint64_t n);

/* Whether there is room for a replaced version of the key. A busy prefix has less than the others. */
bool past_has_room(const struct past *past, const void *key, size_t key_len);
/* Stores a version that a change of the journal replaces, or is about to. Without room the version
 * is lost. */
int past_keep_replaced(struct past *past, const struct archive_change *version);
/* Makes the newly stored versions visible to queries and erasures. */
int past_settle(struct past *past);
/* Like past_settle, and makes the versions and the counted losses durable. */
int past_sync(struct past *past);

/* Deletes the oldest volume without saving its versions. The whole period then counts as
 * incomplete, because any later change may have replaced one. */
int past_give_up_oldest(struct past *past);
/* Deletes what exceeds the limits, but no change after the revision `horizon` unless the disk is
 * short of space. Sets *ret_wanted to the revision up to which more should be deleted, or to 0.
 * Returns -ENOSPC if little is left and the disk still has no room for writes. */
int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted);

/* past_versions (lookup.c) visits a key's versions before the revision `before` in all periods, the
 * newest first. Without `gaps` it stops where one is missing. It returns PAST_ERASED if it stops at
 * an erased version, and PAST_LOST at one whose value the engine had lost. */
#define PAST_ERASED 1
#define PAST_LOST   2
int past_versions(struct past *past, const void *key, size_t key_len, uint64_t before, bool gaps,
                  archive_visit visit, void *context);
/* Returns the revision before which the key's versions are erased, though the files may still have
 * them (lookup.c). */
uint64_t past_erased_before(struct past *past, const void *key, size_t key_len);
/* Returns the revision of the last erasure. No version that was current after it is erased. */
static inline uint64_t past_erased(const struct past *past)
{
    const struct erasures *erasures = past->archive.options.erasures;
    return erasures != NULL ? erasures->revision : 0;
}
/* Whether a version that was found in any period is erased (lookup.c). */
bool past_is_erased(struct past *past, const struct archive_change *version);

/* Saves what is still needed of a journal volume once the journal begins after the revision `begin`
 * (retire.c). Returns -EBADMSG if a volume is damaged. */
int past_retire(struct past *past, size_t volume, uint64_t begin, uint64_t oldest_ms);

#endif
