/* Compaction of cold segments. Mover thread, and a producer thread while no limit holds.
 *
 * The happy path: choose the segment with the smallest live share, and read it from its start.
 * Append each live record again. After each batch, sync, and move the pointers in warm transactions
 * that check revision and location again. A producer thread prepares the next batches of the
 * segment meanwhile. One step is one batch or several; other work goes between steps, and no
 * producer runs then. When no live byte is left, one transaction deletes the segment's row. Then
 * the file goes; a reader that has it open may finish first.
 *
 * Failures: without space the work pauses. It loses nothing, since the old records stay until the
 * end. The first scan does not verify dead records. If it meets anything odd, or live records are
 * left at the end, a second scan verifies every record. It saves all intact records of a damaged
 * segment. If live records are still left, the segment stays. Compaction tries it again after
 * longer and longer times.
 */
#include "mover/compact_batch.h"
#include "mover/private.h"
#include "mover/producer.h"

#include <stdio.h>
#include <stdlib.h>

/* Time between two searches for a segment to compact, while there is none. */
#define CHECK_MS 250

/* Batches that may be prepared beside the one whose pointers move. */
#define BATCHES_AHEAD   2
#define BATCHES_AT_ONCE (BATCHES_AHEAD + 1)

/* Batches in a row before other work gets its turn, and before a due flush does. */
#define BATCHES_MAX       16
#define BATCHES_FLUSH_MAX 3

/* The compaction of one segment. */
struct compaction {
    uint64_t segment;
    struct cold_scan *scan;
    bool verify;      /* Verify each record, dead ones too */
    unsigned damages; /* Damaged places that were met and reported */
    char odd[256];    /* Why the first scan stopped, in case the second finds no damage; or "" */
    struct compact_batch *batches[BATCHES_AT_ONCE]; /* Used in turns. Only the first: no producer */
};

size_t mover_compact_choose(const struct warm_segment *segments, size_t n,
                            bool (*excluded)(const void *context, uint64_t id), const void *context)
{
    size_t best = n;
    double best_share = 0.5;
    for (size_t i = 0; i < n; i++) {
        if (excluded(context, segments[i].id)) {
            continue;
        }
        double share =
            segments[i].bytes > 0 ? (double)segments[i].live_bytes / (double)segments[i].bytes : 0;
        if (share < best_share) {
            best = i;
            best_share = share;
        }
    }
    return best;
}

/* Deletes the segment's row, unless it has live records. */
static int row_remove(struct mover *mover, uint64_t id, bool *ret_dropped)
{
    struct warm_write *write = NULL;
    struct warm_segment segment;
    int error = warm_write_begin(mover->tiers->warm, &write);
    if (error) {
        return error;
    }
    error = warm_segment_get(write, id, &segment);
    if (error == 0 && segment.live_bytes > 0) {
        warm_write_abort(write);
        *ret_dropped = false;
        return 0;
    }
    if (error == 0) {
        error = warm_segment_delete(write, id);
    }
    if (error) {
        warm_write_abort(write);
        return error;
    }
    error = warm_write_commit(write);
    if (error == 0) {
        mover_copies_forget(mover, id);
        *ret_dropped = true;
    }
    return error;
}

/* While a checkpoint is open, it may still read the segment. A later compaction drops it then.
 * The row goes first. If the file then stays, the next start deletes it. */
static int segment_drop(struct mover *mover, uint64_t id, bool *ret_dropped)
{
    struct tiers *tiers = mover->tiers;
    int error = 0;
    pthread_mutex_lock(&tiers->export_mutex);
    bool exported = atomic_load(&tiers->exports) != 0;
    if (exported) {
        *ret_dropped = true;
    } else {
        error = row_remove(mover, id, ret_dropped);
    }
    pthread_mutex_unlock(&tiers->export_mutex);
    if (error == 0 && !exported && *ret_dropped) {
        mover_cold_enter(mover);
        cold_segment_delete(tiers->cold, id);
        mover_cold_leave(mover);
        engine_count(&tiers->counters.compacted_segments, 1);
    }
    return error;
}

/* ---- One segment after the other ---- */

static void damage_report(struct mover *mover, unsigned places, const char *text)
{
    engine_count(&mover->tiers->counters.checksum_errors, places);
    if (places > 0 && mover->compaction.current->damages == 0) {
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "segment_damaged", "%s", text);
    }
    mover->compaction.current->damages += places;
}

static void compaction_free(struct mover *mover, struct compaction *compaction)
{
    mover_scan_close(mover, compaction->scan);
    for (size_t i = 0; i < BATCHES_AT_ONCE; i++) {
        compact_batch_close(compaction->batches[i]);
    }
    free(compaction);
}

void mover_compact_abandon(struct mover *mover)
{
    struct compaction *compaction = mover->compaction.current;
    if (compaction != NULL) {
        if (compaction->damages == 0 && compaction->odd[0] != '\0') {
            damage_report(mover, 1, compaction->odd);
        }
        compaction_free(mover, compaction);
        mover->compaction.current = NULL;
    }
}

void mover_compact_open(struct mover *mover)
{
    const struct tiers *tiers = mover->tiers;
    rate_init(&mover->compaction.rate, tiers->options.compact_bytes_per_second_max,
              engine_now_ms(tiers));
}

uint64_t mover_compact_wait_ms(struct mover *mover, uint64_t now_ms)
{
    return rate_wait_ms(&mover->compaction.rate, now_ms);
}

void mover_compact_soon(struct mover *mover)
{
    mover->compaction.check_ms = 0;
}

static void segment_failed(struct mover *mover, uint64_t id, int error)
{
    engine_event(mover->tiers, TIERS_EVENT_ERROR, "segment_unreadable",
                 "cold segment %016llx cannot be compacted (%s): %s", (unsigned long long)id,
                 tiers_strerror(error), cold_error_text(mover->tiers->cold));
    mover_trouble_note(mover, id, true);
}

/* False: the segment cannot be opened. */
static bool compaction_begin(struct mover *mover, uint64_t id)
{
    struct compaction *compaction = calloc(1, sizeof(*compaction));
    int error = TIERS_NO_MEMORY;
    if (compaction != NULL) {
        compaction->segment = id;
        compaction->batches[0] = compact_batch_open(mover);
        bool more = mover->threaded && compaction->batches[0] != NULL;
        for (size_t i = 1; i < BATCHES_AT_ONCE && more; i++) {
            compaction->batches[i] = compact_batch_open(mover);
            more = compaction->batches[i] != NULL;
        }
        if (compaction->batches[0] != NULL) {
            error = mover_scan_open(mover, id, &compaction->scan);
        }
    }
    if (error == 0) {
        mover->compaction.current = compaction;
        return true;
    }
    if (compaction != NULL) {
        compaction_free(mover, compaction);
    }
    segment_failed(mover, id, error);
    return false;
}

/* Scans the segment again from its start, and verifies each record. Moved records are dead by
 * now. */
static void compaction_repeat(struct mover *mover)
{
    struct compaction *compaction = mover->compaction.current;
    uint64_t id = compaction->segment;
    mover_scan_close(mover, compaction->scan);
    compaction->scan = NULL;
    compaction->verify = true;
    int error = mover_scan_open(mover, id, &compaction->scan);
    if (error) {
        mover_compact_abandon(mover);
        segment_failed(mover, id, error);
    }
}

/* The scan has ended: drops the segment, unless damage keeps live records in it. */
static void compaction_end(struct mover *mover)
{
    struct compaction *compaction = mover->compaction.current;
    uint64_t id = compaction->segment;
    unsigned damages = compaction->damages;
    bool dropped = false;
    /* The file's space is free only when nobody has it open. */
    mover_scan_close(mover, compaction->scan);
    compaction->scan = NULL;
    int error = segment_drop(mover, id, &dropped);
    if (error == 0 && !dropped && !compaction->verify) {
        compaction_repeat(mover);
        return;
    }
    mover_compact_abandon(mover);
    if (error) {
        mover_index_failed(mover, error, "a compacted segment could not be removed from the index");
    } else if (dropped) {
        mover_trouble_forget(mover, id);
    } else {
        mover_trouble_note(mover, id, true);
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "segment_kept",
                     "cold segment %016llx is damaged in %u places and still has live records, "
                     "which cannot be read; all others were saved",
                     (unsigned long long)id, damages);
    }
}

/* ---- Batches: one after the other, or some at once ---- */

/* Counts the bytes of a prepared batch against the limits, and reports its damage. False: preparing
 * has failed. */
static bool records_take(struct mover *mover, const struct compact_batch *batch)
{
    static const struct copies_texts texts = {
        .look_up = "records could not be looked up",
        .append = "live records could not be rewritten",
        .sync = "compacted records could not be made durable",
    };
    rate_pay(&mover->compaction.rate, batch->scanned + batch->bytes);
    damage_report(mover, batch->damages, batch->damage);
    return mover_copies_take(mover, &batch->copies, &texts);
}

/* Moves the pointers of a batch. False: it failed. */
static bool records_point(struct mover *mover, const struct compact_batch *batch)
{
    if (!mover_copies_pointed(mover, compact_batch_point(batch),
                              "compacted records could not be indexed")) {
        return false;
    }
    engine_count(&mover->tiers->counters.compacted_bytes, batch->bytes);
    return true;
}

/* Whether compaction may work now. */
static bool compaction_is_allowed(struct mover *mover)
{
    uint64_t now_ms = engine_now_ms(mover->tiers);
    return !mover_copies_paused(mover, now_ms) && atomic_load(&mover->tiers->exports) == 0 &&
           rate_wait_ms(&mover->compaction.rate, now_ms) == 0 &&
           mover_copies_wait_ms(mover, now_ms) == 0;
}

/* With a limit, no batch is prepared ahead: its bytes count only when its turn comes. */
static bool compaction_is_unlimited(const struct mover *mover)
{
    return mover->compaction.rate.bytes_per_second_max == 0 &&
           mover->copies.rate.bytes_per_second_max == 0;
}

/* See producer_make. */
static bool records_prepare(void *context, unsigned n)
{
    const struct compaction *compaction = context;
    struct compact_batch *batch = compaction->batches[n % BATCHES_AT_ONCE];
    compact_batch_prepare(batch, compaction->scan, compaction->verify);
    return batch->copies.error == 0 && batch->scan_status == 0;
}

/* Whether batch `n` of a run (from 0) may follow before other work gets its turn. */
static bool may_follow(struct mover *mover, unsigned n)
{
    return n < BATCHES_MAX && compaction_is_allowed(mover) && !mover_is_called(mover) &&
           (n < BATCHES_FLUSH_MAX || !mover_flush_due(mover)) && !mover_demote_allowed(mover);
}

/* Moves as many batches as may follow each other. Returns the last one. NULL: one has failed, and
 * the failure has been handled. */
static const struct compact_batch *records_move(struct mover *mover)
{
    struct compaction *compaction = mover->compaction.current;
    const struct compact_batch *current = NULL;
    struct producer producer;
    bool several = compaction->batches[BATCHES_AT_ONCE - 1] != NULL && !mover->copies.one_by_one &&
                   compaction_is_unlimited(mover);
    unsigned n_wanted = 1;
    unsigned n = 0;
    bool finished = false;
    mover_cold_enter(mover);
    bool more = records_prepare(compaction, 0) && several;
    mover_cold_leave(mover);
    producer_init(&producer, records_prepare, compaction, 1);
    do {
        current = compaction->batches[n % BATCHES_AT_ONCE];
        bool prepared = records_take(mover, current);
        if (more && prepared && current->scan_status == 0) {
            while (n_wanted <= n + BATCHES_AHEAD && may_follow(mover, n_wanted)) {
                n_wanted++;
            }
            producer_allow(&producer, n_wanted);
        }
        finished = prepared && records_point(mover, current);
    } while (finished && mover_producer_await(mover, &producer, ++n));
    unsigned n_prepared = mover_producer_stop(mover, &producer);
    /* If batch `n` has failed, the later ones get no pointers. */
    for (unsigned i = n + 1; !finished && i < n_prepared; i++) {
        (void)records_take(mover, compaction->batches[i % BATCHES_AT_ONCE]);
    }
    return finished ? current : NULL;
}

static void compaction_step(struct mover *mover)
{
    uint64_t id = mover->compaction.current->segment;
    const struct compact_batch *last = records_move(mover);
    int status = last != NULL ? last->scan_status : 0;
    if (last == NULL) {
        mover_compact_abandon(mover);
    } else if (status == TIERS_NOT_FOUND) {
        compaction_end(mover);
    } else if (status == TIERS_CORRUPT) {
        snprintf(mover->compaction.current->odd, sizeof(mover->compaction.current->odd), "%s",
                 last->damage);
        compaction_repeat(mover);
    } else if (status) {
        mover_compact_abandon(mover);
        segment_failed(mover, id, status);
    }
}

static void segment_compact(struct mover *mover, const struct warm_segment *segment)
{
    bool dropped = false;
    if (segment->live_bytes > 0) {
        if (compaction_begin(mover, segment->id)) {
            compaction_step(mover);
        }
        return;
    }
    int error = segment_drop(mover, segment->id, &dropped);
    if (error) {
        mover_index_failed(mover, error, "an empty segment could not be removed from the index");
    } else if (dropped) {
        mover_trouble_forget(mover, segment->id);
    }
}

struct choice {
    const struct mover *mover;
    uint64_t now_ms;
};

static bool segment_excluded(const void *context, uint64_t id)
{
    const struct choice *choice = context;
    return cold_segment_active(choice->mover->tiers->cold, id) ||
           mover_trouble_waits(choice->mover, id, choice->now_ms);
}

/* Chooses a damaged segment first if its time has come, whatever its live share. */
static size_t segment_choose(struct mover *mover, const struct warm_segment *segments, size_t n,
                             uint64_t now_ms)
{
    struct choice choice = {.mover = mover, .now_ms = now_ms};
    uint64_t id;
    while ((id = mover_trouble_due(mover, now_ms)) != 0) {
        for (size_t i = 0; i < n; i++) {
            if (segments[i].id == id && !cold_segment_active(mover->tiers->cold, id)) {
                return i;
            }
        }
        mover_trouble_forget(mover, id);
    }
    return mover_compact_choose(segments, n, segment_excluded, &choice);
}

bool mover_compact_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    uint64_t now_ms = engine_now_ms(tiers);
    if (!compaction_is_allowed(mover)) {
        return false;
    }
    if (mover->compaction.current != NULL) {
        compaction_step(mover);
        return true;
    }
    if (now_ms < mover->compaction.check_ms) {
        return false;
    }
    struct warm_segment *segments = NULL;
    size_t n = 0;
    int error = warm_segments(tiers->warm, &segments, &n);
    if (error) {
        mover_index_failed(mover, error, "the cold segments could not be listed");
        return false;
    }
    size_t chosen = segment_choose(mover, segments, n, now_ms);
    if (chosen < n) {
        segment_compact(mover, &segments[chosen]);
    } else {
        mover->compaction.check_ms = now_ms + CHECK_MS;
    }
    free(segments);
    return chosen < n;
}
