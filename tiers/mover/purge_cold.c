/* The cold tier's part of a purge: removes the old values of the purged keys from the segment files
 * (see mover/purge.h).
 *
 * The index does not know where the dead records of a key lie. So this file scans each segment, and
 * looks up every record of a purged key. It has compaction rewrite a segment that contains a dead
 * record of these keys, or damage, or a dictionary that these keys may have trained. All other
 * segments stay as they are. A record that has arrived in a checkpoint without its value counts as
 * dead too, since it still has its key. The reads count against the rate limit of compaction.
 *
 * Failures: a full or suspended disk makes the purge wait. Damaged records do not prevent the
 * deletion of a segment: their keys are marked as having lost their value (warm/block/item.h). Compaction
 * first reads the segment again, to confirm the damage. A segment that is missing, or cannot be
 * read or rewritten, is "kept": the purge goes on with the other segments, and is repeated later.
 */
#include "mover/private.h"
#include "warm/purge.h"

#include <stdlib.h>

#define STEP_BYTES   (4u << 20)
#define STEP_RECORDS 32768

static bool disk_is_suspended(const struct mover *mover)
{
    return atomic_load(&cold_health_of(mover->tiers->cold)->suspended);
}

static void mark_pass_incomplete(struct mover *mover)
{
    if (!mover->purge.cold.has_kept) {
        engine_event(
            mover->tiers, TIERS_EVENT_WARNING, "purge_incomplete",
            "erased values may remain on the cold disk, and the purge will be repeated: %s",
            cold_error_text(mover->tiers->cold));
    }
    mover->purge.cold.has_kept = true;
}

int mover_purge_seal(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    if (disk_is_suspended(mover)) {
        return PURGE_RESTS;
    }
    const struct cold_dictionary *dictionary = cold_dictionary_current(tiers->cold);
    if (dictionary != NULL) {
        const int error = warm_sample_keys_find(tiers->warm, dictionary->checksum);
        if (error == TIERS_NOT_FOUND) {
            cold_dictionary_drop(tiers->cold);
        } else if (error) {
            return error;
        }
    }
    /* Commit the segment sizes that are still pending, because compaction sees only segments that
     * the index lists. */
    if (mover->copies.n_pending > 0) {
        struct warm_write *write = NULL;
        int error = warm_write_begin(tiers->warm, &write);
        if (error) {
            return error;
        }
        error = mover_copies_commit(mover, write, 0);
        if (error) {
            return error;
        }
    }
    mover_cold_enter(mover);
    cold_abandon(tiers->cold);
    mover_cold_leave(mover);
    mover->purge.cold = (struct purge_cold){.id_end = cold_segment_next_id(tiers->cold)};
    return 0;
}

/* ---- Checking one segment for erased values, and having it rewritten ---- */

enum verdict { VERDICT_OPEN, VERDICT_CLEAN, VERDICT_REWRITE, VERDICT_KEPT, VERDICT_CHANGED };

static enum verdict verdict_of(int cold_status)
{
    switch (cold_status) {
    case 0:
        return VERDICT_OPEN;
    case TIERS_NOT_FOUND:
        return VERDICT_CLEAN;
    case TIERS_CORRUPT:
        return VERDICT_REWRITE;
    case TIERS_STALE:
        return VERDICT_CHANGED;
    default:
        return VERDICT_KEPT;
    }
}

/* Checks the dictionary of the current segment. If the purged keys may have trained it, the verdict
 * is VERDICT_REWRITE. Otherwise opens a scan of the segment. */
static int search_begin(struct mover *mover, enum verdict *ret_verdict)
{
    struct purge_cold *cold = &mover->purge.cold;
    uint64_t checksum = 0;
    mover_cold_enter(mover);
    const int status = cold_segment_dictionary(mover->tiers->cold, cold->segment, &checksum);
    mover_cold_leave(mover);
    if (status == 0) {
        const int error = warm_sample_keys_find(mover->tiers->warm, checksum);
        if (error) {
            *ret_verdict = VERDICT_REWRITE;
            return error == TIERS_NOT_FOUND ? 0 : error;
        }
    } else if (status != TIERS_NOT_FOUND) {
        *ret_verdict = verdict_of(status);
        return 0;
    }
    *ret_verdict = verdict_of(mover_scan_open(mover, cold->segment, &cold->scan));
    if (*ret_verdict == VERDICT_OPEN) {
        cold_scan_show_blanks(cold->scan);
    }
    return 0;
}

/* Checks whether a cold record is live. Returns 0 if so, and TIERS_NOT_FOUND if it is dead. Each
 * lookup has its own snapshot, so that no snapshot stays open while the scan waits for the cold
 * disk. */
static int record_find(struct warm_read *read, const struct cold_item *item)
{
    int error = warm_read_begin(read);
    if (error == 0) {
        error = cold_copies_owner_find(read, item);
        warm_read_end(read);
    }
    return error;
}

/* Scans about STEP_BYTES of the current segment for a dead record of a purged key. The verdict is
 * VERDICT_OPEN if the scan has to go on. */
static int search_continue(struct mover *mover, enum verdict *ret_verdict)
{
    struct cold_scan *scan = mover->purge.cold.scan;
    const uint64_t before = cold_scan_bytes_read(scan);
    struct warm_read *read = NULL;
    struct cold_item item;
    int status = 0, error = warm_read_open(mover->tiers->warm, &read);
    if (error) {
        return error;
    }
    mover_cold_enter(mover);
    for (unsigned i = 0;
         i < STEP_RECORDS && error == 0 && cold_scan_bytes_read(scan) - before < STEP_BYTES; i++) {
        status = cold_scan_peek(scan, &item);
        if (status != 0) {
            break;
        }
        if (record_ranges_have(&mover->purge.pass.keys, item.key, item.key_len, false)) {
            error = record_find(read, &item);
        }
    }
    mover_cold_leave(mover);
    warm_read_close(read);
    rate_pay(&mover->compaction.rate, cold_scan_bytes_read(scan) - before);
    if (error == TIERS_NOT_FOUND) {
        *ret_verdict = VERDICT_REWRITE;
        return 0;
    }
    if (error) {
        cold_scan_return(scan);
        return error;
    }
    *ret_verdict = verdict_of(status);
    return 0;
}

/* Asks compaction to rewrite the segment. A segment that the index does not list has no live
 * records, and is deleted at once. */
static int rewrite_begin(struct mover *mover, uint64_t id)
{
    struct warm_segment *segments = NULL;
    size_t n = 0, i = 0;
    const int error = warm_segments(mover->tiers->warm, &segments, &n);
    if (error) {
        return error;
    }
    while (i < n && segments[i].id != id) {
        i++;
    }
    free(segments);
    if (i == n) {
        mover_cold_enter(mover);
        cold_segment_delete(mover->tiers->cold, id);
        mover_cold_leave(mover);
    } else {
        damaged_segment_doubt(mover, id);
        mover_compact_want(mover, id);
    }
    return 0;
}

/* Does one step of checking the current segment. Once there is a verdict, moves past the segment or
 * has it rewritten. */
static int search_step(struct mover *mover)
{
    struct purge_cold *cold = &mover->purge.cold;
    enum verdict verdict = VERDICT_OPEN;
    int error;
    if (cold->scan == NULL) {
        error = search_begin(mover, &verdict);
    } else {
        error = search_continue(mover, &verdict);
    }
    if (error) {
        return error;
    }
    if (verdict == VERDICT_OPEN) {
        return PURGE_GOES_ON;
    }
    mover_scan_close(mover, cold->scan);
    cold->scan = NULL;
    if (verdict == VERDICT_CLEAN || verdict == VERDICT_KEPT) {
        cold->passed = cold->segment;
    }
    if (verdict == VERDICT_KEPT) {
        mark_pass_incomplete(mover);
    } else if (verdict == VERDICT_REWRITE) {
        error = rewrite_begin(mover, cold->segment);
    }
    return error ? error : PURGE_GOES_ON;
}

/* Does one step of compacting the current segment, or moves on if its file is deleted or cannot be
 * cleaned. Calls mover_compact_step directly, because the mover's loop may postpone compaction for
 * other work. */
static int rewrite_step(struct mover *mover)
{
    struct purge_cold *cold = &mover->purge.cold;
    const bool is_gone = cold_segment_after(mover->tiers->cold, cold->passed) != cold->segment;
    if (!is_gone && (!damaged_segment_waits(mover, cold->segment, engine_now_ms(mover->tiers)) ||
                     damaged_segment_condemn(mover, cold->segment))) {
        return mover_compact_step(mover) ? PURGE_GOES_ON : PURGE_RESTS;
    }
    if (!is_gone) {
        mark_pass_incomplete(mover);
    }
    cold->passed = cold->segment;
    mover_compact_want(mover, 0);
    return PURGE_GOES_ON;
}

/* ---- Going through all segments ---- */

/* Retries the deletions and truncations of segment files that have failed earlier. Otherwise these
 * bytes would stay until the next start. */
static int leftovers_remove(struct mover *mover)
{
    if (cold_dropped_bytes(mover->tiers->cold) > 0) {
        return PURGE_RESTS;
    }
    mover_cold_enter(mover);
    const int status = cold_tidy(mover->tiers->cold);
    mover_cold_leave(mover);
    if (status != 0) {
        mark_pass_incomplete(mover);
    }
    return 0;
}

int mover_purge_cold(struct mover *mover)
{
    struct purge_cold *cold = &mover->purge.cold;
    if (disk_is_suspended(mover) || mover_compact_wait_ms(mover, engine_now_ms(mover->tiers)) > 0) {
        return PURGE_RESTS;
    }
    if (mover->compaction.wanted != 0) {
        return rewrite_step(mover);
    }
    if (cold->scan == NULL) {
        cold->segment = cold_segment_after(mover->tiers->cold, cold->passed);
    }
    if (cold->segment != 0 && cold->segment < cold->id_end) {
        return search_step(mover);
    }
    return leftovers_remove(mover);
}
