/* A period: a part of the history without a gap. period_list.h manages the list of periods. A
 * period has a journal of changes, and version stores (version_store.h) with versions older than
 * the journal, in these folders:
 *
 *   replaced   versions that a change in the journal has replaced or deleted. With them, each
 *              revision of the journal can be read. They expire with that change
 *   quiet-N    the last versions of rarely changed keys, in an eighth of the bytes (quiet.h)
 *   origins-N  time and authorship of versions that were current when their volume was deleted
 *
 * A version moves to a store when its volume is deleted, if it has a successor by then (retire.c).
 * If the successor comes later, the version comes from the storage engine (replaced.c, kept.c).
 * Each version records until when it was current, so none is mistaken for a missing one.
 *
 * One thread uses a period. The functions return 0 or a negative errno number, unless marked
 * otherwise. After a failure only period_close may follow, but period_versions may fail without
 * harm.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_PERIOD_H
#define TIERKV_HISTORY_PERIOD_H

#include "history/folder.h"
#include "history/versions/quiet.h"

#define PERIODS_CLOSED_MAX 8
/* On a disk that is short of space, the history does not shrink below this size, so that it keeps
 * working as long as clients can write. */
#define PERIOD_LEAST_BYTES (4u << 20)
/* The time that one page of a key listing at an earlier revision may take, without its pauses. */
#define PERIOD_PAGE_MS 1000

struct retirement;

struct period {
    struct volume_series journal;
    struct version_store replaced;
    struct quiet quiet, authorship;
    uint64_t delete_summary_bytes; /* The size of the summary of deletes (delete_summary.h) */
    uint64_t incomplete_upto;      /* Versions that were replaced up to this revision may be lost */
    /* period_count_lost() sets these: the highest revision that replaced a version which is now
     * lost, and the number of lost versions. The caller may reset the number. */
    uint64_t unsynced_incomplete_upto, n_lost;
    /* Versions that were replaced up to `aged` may be dropped for new ones. `aging` was the last
     * revision at `aging_ms`, and becomes `aged` some minutes later. */
    uint64_t aged, aging, aging_ms;
    /* The highest revision, in any period, whose entry is damaged here and could not be fetched
     * from another member. Set by repair.c. */
    uint64_t lost;
    /* Until this time the version stores must not be compacted, because they are being copied to
     * another member or a backup. */
    uint64_t copied_until_ms;
    bool is_erasing; /* The volumes are being rewritten to remove erased values (erasing.h) */
    /* The size below which the history does not shrink on a full disk: PERIOD_LEAST_BYTES, unless
     * upkeep.c raises it. */
    uint64_t least_bytes;
    /* A page of a key listing that has taken this long is cut short. Normally PERIOD_PAGE_MS. */
    uint64_t page_ms;
    /* The most keys in a page of a key listing. Set after a page was too slow; 0: no limit. */
    size_t page_keys;

    bool is_trimming;              /* A trim has paused (period_trim) */
    struct retirement *retirement; /* The retirement of old volumes in progress, or NULL */
    /* During a retirement: the revision after which the journal will begin, and the one up to which
     * the retirement will notice no further successors (retire.c). Otherwise both are 0. */
    uint64_t retiring_upto, handed_over;

    /* upkeep.c sets the next two fields, only in the period that receives new entries. */
    struct tiers *tiers;   /* The engine, which may keep replaced versions; or NULL */
    uint64_t engine_bytes; /* The size of the versions that the engine keeps */

    /* The next fields relate the period to the others (period_list.h). */
    struct period *older; /* The next older period, or NULL */
    /* If not 0, a restore from a backup has skipped the revisions from the period's end up to this
     * one. */
    uint64_t resumes;
    uint64_t other_bytes; /* The part of the size limit that other periods take */
};

int period_open(struct period *period, const struct volume_series_options *options);
/* period_close and period_restart need a period without a retirement (retire_abandon). */
void period_close(struct period *period);
/* Deletes the period's contents, and begins an empty journal at `place`. */
int period_restart(struct period *period, const struct history_place *place);
/* Returns the volumes of the journal or of one version store, or NULL if that has no files. quiet-N
 * and origins-N are pairs of stores. FOLDER_PART_QUIET and FOLDER_PART_AUTHORSHIP mean the store of
 * the pair that has the older versions, whatever its folder is. */
struct volume_series *period_part(struct period *period, enum history_part part);
/* An iterator over the volumes of all periods. Initialize it with zeros. */
struct period_volume {
    struct period *period;
    enum history_part part;
    struct volume_series *series;
    size_t i;
    struct volume *volume;
};
/* Advances to the next volume: folder by folder, the oldest of each first. Returns false at the
 * end. */
bool period_volume_next(struct period *present, struct period_volume *at);
/* Returns the size of all files of the period. */
uint64_t period_bytes(const struct period *period);
/* Returns the size of the files that stay useful without the journal. */
uint64_t period_kept_bytes(const struct period *period);
/* period_end returns the period's last revision. period_reach also includes the revisions that a
 * restore has skipped after it. */
static inline uint64_t period_end(const struct period *period)
{
    return period->journal.writer.place.revision;
}
static inline uint64_t period_reach(const struct period *period)
{
    return period->resumes > period_end(period) ? period->resumes : period_end(period);
}
/* Returns the revision up to which a version that is replaced must be passed to
 * period_keep_replaced. For later versions the journal answers. */
static inline uint64_t period_journal_after(const struct period *period)
{
    const uint64_t begin = volume_series_begin(&period->journal);
    return period->handed_over > begin ? period->handed_over : begin;
}
/* Returns the revision after which the period has every change, and every version that those have
 * replaced. */
uint64_t period_complete_after(const struct period *period);
/* Returns the first revision from which this period and the older ones together are complete. */
uint64_t period_oldest(const struct period *period);
/* Returns the time of period_oldest, or 0 if it is not known. */
uint64_t period_oldest_ms(const struct period *period);
/* Durably records that versions replaced up to `revision` may be lost. The changes themselves stay.
 */
int period_mark_incomplete(struct period *period, uint64_t revision);

/* Counts n lost versions that were replaced up to `revision`. The next period_sync records the loss
 * durably. */
void period_count_lost(struct period *period, uint64_t revision, uint64_t n);

/* Whether there is room to store a replaced version of the key. Keys below an often written prefix
 * get less room than others. */
bool period_has_room(const struct period *period, const void *key, size_t key_len);
/* Stores a version that a change of the journal replaces, or is about to. Without room the version
 * is lost. */
int period_keep_replaced(struct period *period, const struct volume_series_change *version);
/* Makes the newly stored versions visible to queries and erasures. */
int period_flush(struct period *period);
/* Like period_flush, and makes the versions and the counted losses durable. */
int period_sync(struct period *period);

/* Allows the compactions of the stores for quiet keys and for authorship a portion of work each, as
 * quiet_compact_allow does. period_compact does that work, and may return STEP_PAUSED (step.h).
 * Both do nothing while the stores are being copied to another member or a backup. */
int period_compaction_allow(struct period *period, uint64_t now_ms, bool hurries);
int period_compact(struct period *period, uint64_t now_ms, uint64_t until_ms);

/* Deletes the oldest volume without saving its versions. The whole period then counts as
 * incomplete, because any later change may have replaced one of those versions. */
int period_give_up_oldest(struct period *period);
/* Deletes what exceeds the limits, but no change after the revision `report_limit` unless the disk
 * is short of space. Sets *ret_wanted to the revision up to which more should be deleted, or to 0.
 * Returns -ENOSPC if little is left and the disk still has no room for writes.
 *
 * A trim is resumable (step.h). It also returns STEP_PAUSED after each retirement, so that work
 * which has waited for that gets its turn.
 */
int period_trim(struct period *period, uint64_t now_ms, uint64_t report_limit, uint64_t until_ms,
                uint64_t *ret_wanted);

/* period_versions (lookup.c) visits a key's versions before the revision `before` in all periods,
 * the newest first. It returns PERIOD_ERASED if it stops at an erased version, and PERIOD_LOST at
 * one whose value the engine had lost. `options` is a set of the next two bits. */
#define PERIOD_WITH_GAPS      1u /* Go on where a version is missing */
#define PERIOD_WITHOUT_VALUES 2u /* Take no value from the engine: a value may be NULL */
#define PERIOD_ERASED         1
#define PERIOD_LOST           2
int period_versions(struct period *period, const void *key, size_t key_len, uint64_t before,
                    unsigned options, volume_series_change_visitor visit, void *context);
/* Returns the revision before which the key's versions are erased, though the files may still have
 * them (lookup.c). */
uint64_t period_erased_before(struct period *period, const void *key, size_t key_len);
/* Returns the revision of the last erasure, a command that removes old values from the history. No
 * version that was current after that revision is erased. */
static inline uint64_t period_erased(const struct period *period)
{
    const struct erasures *erasures = period->journal.options.erasures;
    return erasures != NULL ? erasures->revision : 0;
}
/* Whether a version that was found in any period is erased (lookup.c). */
bool period_is_erased(struct period *period, const struct volume_series_change *version);

/* Returns the history's count of rearrangements (volume_series.h). A row that was found at another
 * count is of no use. */
static inline uint64_t period_rearrangements(const struct period *period)
{
    const uint64_t *n = period->journal.options.n_rearrangements;
    return n != NULL ? *n : 0;
}

#endif
