/* Compaction of cold segments: copies the live records of a segment, and then deletes its file. It
 * runs on the mover thread. If no rate limit is set, a producer thread prepares batches in
 * parallel.
 *
 * - Choose a segment (compact_choice.c), and scan it from its start.
 * - Append each live record to the cold tier again.
 * - After each batch, sync. Then point the keys to the copies, in an index transaction that checks
 *   revision and location again.
 * - When no live byte is left, delete the segment's row from the index, and then its file. A reader
 *   that has the file open may finish first.
 *
 * One step moves one or several batches. The mover, the engine's thread for background writes, does
 * other work between steps, and no producer runs then.
 *
 * A scan keeps the order of the records. compact_order.c fills the same kind of batches in key
 * order, from several segments.
 *
 * A full disk may lack room for all live records of a segment. Then a scan that verifies every
 * record copies only the records of a tail of the file, as many as fit. One transaction stores the
 * shorter size, and then the file is truncated. This makes room for a longer tail. If no tail fits,
 * the fetcher promotes the live values to the warm tier (fetcher/fill.h).
 *
 * Failures: without any space the work pauses. Nothing is lost, since the old records stay until
 * the index points to their copies. The first scan does not verify dead records. If it meets
 * damage, or live records are left after it, a second scan verifies every record. That scan saves
 * all intact records of a damaged segment. If live records are still left, the segment stays: see
 * repair/damaged_segments.h.
 */
#include "fetcher/fill.h"
#include "mover/compact_batch.h"
#include "mover/private.h"
#include "mover/producer.h"

#include <stdio.h>
#include <stdlib.h>

/* After a search has found no segment to compact, the next search waits this long. */
#define CHECK_MS 250
/* The pause after compaction has failed. A failed demotion does not pause compaction, because
 * compaction frees the space that demotion needs. */
#define RETRY_MS 2000
/* A compaction on request (mover_compact_thorough_begin) gives up after this many damaged segments.
 */
#define THOROUGH_FAILURES_MAX 16

/* How many batches the producer may prepare while the mover updates the index for an earlier batch.
 */
#define BATCHES_AHEAD   2
#define BATCHES_AT_ONCE (BATCHES_AHEAD + 1)

/* The most batches in one step, before other work gets its turn. BATCHES_FLUSH_MAX applies if
 * recent writes are due to be flushed to the warm tier. */
#define BATCHES_MAX       16
#define BATCHES_FLUSH_MAX 3

/* The compaction of one segment. */
struct compaction {
    uint64_t segment;
    /* The segment's live bytes at the start, and the disk space reserved for their copies. If the
     * space is smaller, only a tail of the segment is moved. */
    uint64_t live_bytes, room_bytes;
    struct compact_tail tail;
    struct cold_scan *scan;
    bool verify;      /* Verify each record, dead ones too */
    unsigned damages; /* Damaged places that were met and reported */
    /* Error text of the first scan, or "". Reported if the second scan finds no damage. */
    char odd[256];
    /* Used round-robin. Without a producer thread, only the first is allocated. */
    struct compact_batch *batches[BATCHES_AT_ONCE];
};

static bool is_partial(const struct compaction *compaction)
{
    return compaction->room_bytes < compaction->live_bytes;
}

/* ---- Recording a failure, and pausing after it ---- */

static void failure_note(struct mover *mover, int error)
{
    mover->compaction.thorough.failure = error;
    mover->compaction.thorough.n_failures++;
}

static void compaction_pause(struct mover *mover, int error)
{
    failure_note(mover, error);
    mover_order_fail(mover, error);
    mover->compaction.retry_ms = engine_now_ms(mover->tiers) + RETRY_MS;
}

static void index_failed(struct mover *mover, int error, const char *what)
{
    mover_index_failed(mover, error, what);
    compaction_pause(mover, error);
}

/* ---- Beginning and ending the compaction of a segment ---- */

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
    cold_room_claim_end(mover->tiers->cold);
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
    rate_init(&mover->compaction.rate, tiers->options.compact_bytes_per_second_max, RATE_SAVED_MS,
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

void mover_compact_want(struct mover *mover, uint64_t id)
{
    mover->compaction.wanted = id;
    mover_compact_soon(mover);
}

void mover_compact_thorough_begin(struct mover *mover)
{
    mover->compaction.thorough =
        (struct compact_thorough){.id_end = warm_segment_next_id(mover->tiers->warm)};
    mover->compaction.cramped = (struct compact_cramped){0};
    mover_compact_soon(mover);
}

int mover_compact_thorough_status(const struct mover *mover)
{
    const struct compact_thorough *thorough = &mover->compaction.thorough;
    const bool goes_on = thorough->id_end != 0 && thorough->n_failures < THOROUGH_FAILURES_MAX &&
                         (thorough->failure == 0 || thorough->failure == TIERS_CORRUPT);
    return goes_on ? TIERS_PENDING : thorough->failure;
}

void mover_compact_thorough_end(struct mover *mover)
{
    mover->compaction.thorough.id_end = 0;
}

static enum damaged_segment_try classify_error(int error)
{
    return error == TIERS_CORRUPT || error == TIERS_IO ? DAMAGED_SEGMENT_UNREAD
                                                       : DAMAGED_SEGMENT_POSTPONED;
}

/* Classifies why a scan that has reached the end of its segment has left live records behind. */
static enum damaged_segment_try classify_scan(const struct cold_scan *scan)
{
    const enum cold_sight sight = cold_scan_sight(scan);
    if (sight == COLD_SAW_READ_ERRORS) {
        return cold_scan_bytes_read(scan) > 0 ? DAMAGED_SEGMENT_READ_ERRORS
                                              : DAMAGED_SEGMENT_UNREAD;
    }
    return sight == COLD_SAW_SHORT_FILE ? DAMAGED_SEGMENT_MISSING : DAMAGED_SEGMENT_DAMAGED;
}

static void segment_failed(struct mover *mover, uint64_t id, int error,
                           enum damaged_segment_try tried)
{
    engine_event(mover->tiers, TIERS_EVENT_ERROR, "segment_unreadable",
                 "cold segment %016llx cannot be compacted (%s): %s", (unsigned long long)id,
                 tiers_strerror(error), cold_error_text(mover->tiers->cold));
    damaged_segment_note(mover, id, tried);
    mover_compact_soon(mover);
    failure_note(mover, error);
}

/* Allocates the state for compacting a segment, and opens its scan. On failure, reports the error
 * and returns false. */
static bool compaction_begin(struct mover *mover, const struct warm_segment *segment,
                             uint64_t room_bytes)
{
    const uint64_t id = segment->id;
    struct compaction *compaction = calloc(1, sizeof(*compaction));
    int error = TIERS_NO_MEMORY;
    if (compaction != NULL) {
        compaction->segment = id;
        compaction->live_bytes = segment->live_bytes;
        compaction->room_bytes = room_bytes;
        compaction->tail.excess_bytes = segment->live_bytes - room_bytes;
        /* A partial compaction must verify every record. A damaged header could hide a live record
         * in the tail, and the segment's count of live bytes would not reveal that. */
        compaction->verify = is_partial(compaction);
        compaction->batches[0] = compact_batch_open(mover);
        bool more = mover->threaded && compaction->batches[0] != NULL && !is_partial(compaction);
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
    segment_failed(mover, id, error,
                   error == TIERS_CORRUPT ? DAMAGED_SEGMENT_MISSING : classify_error(error));
    return false;
}

/* Restarts the scan of the segment, this time verifying each record. The index no longer points to
 * the records that the first scan has moved, so they are not copied twice. */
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
        segment_failed(mover, id, error, classify_error(error));
    }
}

/* Finishes a complete scan by deleting the segment. If live records remain, repeats the scan with
 * verification. If they remain even then, keeps the segment and reports it as damaged. */
static void compaction_end(struct mover *mover)
{
    struct compaction *compaction = mover->compaction.current;
    uint64_t id = compaction->segment;
    unsigned damages = compaction->damages;
    const enum damaged_segment_try tried = classify_scan(compaction->scan);
    bool dropped = false;
    /* Close the scan first: a deleted file keeps its space while it is open. */
    mover_scan_close(mover, compaction->scan);
    compaction->scan = NULL;
    int error = mover_segment_drop(mover, id, &dropped);
    if (error == 0 && !dropped && !compaction->verify) {
        compaction_repeat(mover);
        return;
    }
    mover_compact_abandon(mover);
    if (error) {
        index_failed(mover, error, "a compacted segment could not be removed from the index");
    } else if (dropped) {
        damaged_segment_forget(mover, id);
    } else {
        damaged_segment_note(mover, id, tried);
        mover_compact_soon(mover);
        failure_note(mover, TIERS_CORRUPT);
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "segment_kept",
                     "cold segment %016llx is damaged in %u places and still has live records, "
                     "which cannot be read; all others were saved",
                     (unsigned long long)id, damages);
    }
}

/* Finishes a compaction that had disk space only for a tail of the segment, and has met no damage:
 * truncates the file before the copied tail. If no tail fitted on the disk, asks for the segment's
 * values to be moved to the warm tier instead. */
static void tail_end(struct mover *mover)
{
    const struct compaction *compaction = mover->compaction.current;
    const uint64_t offset = compaction->tail.offset;
    const struct compact_cramped tried = {.until_ms = engine_now_ms(mover->tiers) + RETRY_MS,
                                          .segment = compaction->segment,
                                          .live_bytes = compaction->live_bytes,
                                          .room_bytes = compaction->room_bytes};
    mover_compact_abandon(mover);
    if (offset == 0) {
        mover->compaction.cramped = tried;
        failure_note(mover, TIERS_NO_SPACE);
        fill_evacuate(mover->tiers->fill, tried.segment);
        return;
    }
    int error = mover_tail_drop(mover, tried.segment, offset);
    if (error) {
        index_failed(mover, error, "a compacted segment could not be shortened in the index");
    }
}

/* ---- Moving the records in batches ---- */

/* Charges a prepared batch to the rate limits, and reports any damage that it has met. If preparing
 * the batch has failed, pauses compaction and returns false. */
static bool account_for_batch(struct mover *mover, const struct compact_batch *batch)
{
    damage_report(mover, batch->damages, batch->damage);
    if (compact_batch_take(batch) != 0) {
        compaction_pause(mover, batch->copies.error);
        if (batch->copies.error == TIERS_NO_SPACE) {
            fill_evacuate(mover->tiers->fill, mover->compaction.current->segment);
        }
        return false;
    }
    return true;
}

/* Points the index to the batch's copies. On failure, pauses compaction and returns false. */
static bool records_point(struct mover *mover, const struct compact_batch *batch)
{
    int error = compact_batch_point(batch);
    if (error) {
        compaction_pause(mover, error);
    }
    return error == 0;
}

/* Whether compaction may work now. */
static bool compaction_is_allowed(struct mover *mover)
{
    uint64_t now_ms = engine_now_ms(mover->tiers);
    return now_ms >= mover->compaction.retry_ms &&
           !atomic_load(&cold_health_of(mover->tiers->cold)->suspended) &&
           atomic_load(&mover->tiers->exports) == 0 &&
           rate_wait_ms(&mover->compaction.rate, now_ms) == 0 &&
           mover_copies_wait_ms(mover, now_ms) == 0;
}

/* Whether no rate limit applies to compaction. Only then may the producer thread prepare batches in
 * advance, because a batch is charged to the limits only later, on the mover thread. */
bool mover_compact_is_unlimited(const struct mover *mover)
{
    return mover->compaction.rate.bytes_per_second_max == 0 &&
           mover->copies.rate.bytes_per_second_max == 0;
}

/* Prepares batch number `n`: copies the next live records, and syncs them. Returns whether another
 * batch can follow. This is the producer's callback (see producer_make). */
static bool records_prepare(void *context, unsigned n)
{
    struct compaction *compaction = context;
    struct compact_batch *batch = compaction->batches[n % BATCHES_AT_ONCE];
    compact_batch_prepare(batch, compaction->scan, compaction->verify,
                          is_partial(compaction) ? &compaction->tail : NULL);
    return batch->copies.error == 0 && batch->scan_status == 0;
}

/* Whether the step may go on with batch number `n` (from 0), or must yield to other work. */
static bool may_follow(struct mover *mover, unsigned n)
{
    return n < BATCHES_MAX && compaction_is_allowed(mover) && !mover_is_called(mover) &&
           (n < BATCHES_FLUSH_MAX || !mover_flush_due(mover)) && !mover_demote_allowed(mover);
}

/* Moves batches of live records until the scan stops or other work is due. Returns the last batch.
 * Returns NULL if a batch has failed; that failure is already reported. */
static const struct compact_batch *records_move(struct mover *mover)
{
    struct compaction *compaction = mover->compaction.current;
    const struct compact_batch *current = NULL;
    struct producer producer;
    bool several = compaction->batches[BATCHES_AT_ONCE - 1] != NULL && !mover->copies.one_by_one &&
                   mover_compact_is_unlimited(mover);
    unsigned n_wanted = 1;
    unsigned n = 0;
    bool finished = false;
    mover_cold_enter(mover);
    bool more = records_prepare(compaction, 0) && several;
    mover_cold_leave(mover);
    producer_init(&producer, records_prepare, compaction, 1);
    do {
        current = compaction->batches[n % BATCHES_AT_ONCE];
        bool prepared = account_for_batch(mover, current);
        if (more && prepared && current->scan_status == 0) {
            while (n_wanted <= n + BATCHES_AHEAD && may_follow(mover, n_wanted)) {
                n_wanted++;
            }
            producer_allow(&producer, n_wanted);
        }
        finished = prepared && records_point(mover, current);
    } while (finished && mover_producer_await(mover, &producer, ++n));
    unsigned n_prepared = mover_producer_stop(mover, &producer);
    /* If batch `n` has failed, the batches prepared after it are only accounted for. The index
     * never points to their copies. */
    for (unsigned i = n + 1; !finished && i < n_prepared; i++) {
        (void)account_for_batch(mover, compaction->batches[i % BATCHES_AT_ONCE]);
    }
    return finished ? current : NULL;
}

/* Moves the next batches of the current segment. If the scan has stopped, then finishes, repeats or
 * abandons the segment's compaction. */
static void compaction_step(struct mover *mover)
{
    uint64_t id = mover->compaction.current->segment;
    const bool partial = is_partial(mover->compaction.current);
    cold_room_claim_use(mover->tiers->cold, true);
    const struct compact_batch *last = records_move(mover);
    cold_room_claim_use(mover->tiers->cold, false);
    int status = last != NULL ? last->scan_status : 0;
    if (last == NULL) {
        mover_compact_abandon(mover);
    } else if (partial && last->damages > 0) {
        mover_compact_abandon(mover);
        segment_failed(mover, id, TIERS_CORRUPT, DAMAGED_SEGMENT_UNREAD);
    } else if (partial && status == TIERS_NOT_FOUND) {
        tail_end(mover);
    } else if (status == TIERS_NOT_FOUND) {
        compaction_end(mover);
    } else if (status == TIERS_CORRUPT) {
        snprintf(mover->compaction.current->odd, sizeof(mover->compaction.current->odd), "%s",
                 last->damage);
        compaction_repeat(mover);
    } else if (status) {
        mover_compact_abandon(mover);
        segment_failed(mover, id, status, classify_error(status));
    }
}

/* Whether to skip this attempt because the last attempt found no disk space. True shortly after
 * that attempt, and as long as a retry would only read the same segment in vain. */
static bool must_wait_for_space(const struct mover *mover, const struct warm_segment *segment,
                                uint64_t room_bytes)
{
    const struct compact_cramped *cramped = &mover->compaction.cramped;
    if (cramped->until_ms == 0 || room_bytes == segment->live_bytes) {
        return false;
    }
    return engine_now_ms(mover->tiers) < cramped->until_ms ||
           (segment->id == cramped->segment && segment->live_bytes == cramped->live_bytes &&
            room_bytes <= cramped->room_bytes + cramped->room_bytes / 8);
}

/* Reserves disk space for the segment's live records, and does the first step of copying them.
 * Returns false if compaction must wait for free space. */
static bool segment_rewrite(struct mover *mover, const struct warm_segment *segment)
{
    mover_cold_enter(mover);
    const uint64_t room_bytes = cold_room_claim(mover->tiers->cold, segment->live_bytes);
    mover_cold_leave(mover);
    const bool waits = must_wait_for_space(mover, segment, room_bytes);
    if (!waits && compaction_begin(mover, segment, room_bytes)) {
        mover->compaction.cramped.until_ms = 0;
        compaction_step(mover);
    } else {
        cold_room_claim_end(mover->tiers->cold);
    }
    return !waits;
}

/* Deletes the segment if it has no live records, or else begins to copy them. Returns false if
 * compaction must wait for free space. */
static bool segment_compact(struct mover *mover, const struct warm_segment *segment)
{
    bool dropped = false;
    if (segment->live_bytes > 0) {
        return segment_rewrite(mover, segment);
    }
    int error = mover_segment_drop(mover, segment->id, &dropped);
    if (error) {
        index_failed(mover, error, "an empty segment could not be removed from the index");
    } else if (dropped) {
        damaged_segment_forget(mover, segment->id);
    }
    return true;
}

/* Continues the current compaction, or chooses a segment and begins to compact it. Returns false if
 * there was nothing to do now. */
static bool segments_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    struct mover_compaction *compaction = &mover->compaction;
    uint64_t now_ms = engine_now_ms(tiers);
    if (!compaction_is_allowed(mover)) {
        return false;
    }
    if (compaction->current != NULL) {
        compaction_step(mover);
        return true;
    }
    compaction->tail_is_dropped &= cold_dropped_bytes(tiers->cold) > 0;
    if (now_ms < compaction->check_ms || compaction->tail_is_dropped) {
        return false;
    }
    struct warm_segment *segments = NULL;
    size_t n = 0;
    int error = warm_segments(tiers->warm, &segments, &n);
    if (error) {
        index_failed(mover, error, "the cold segments could not be listed");
        return false;
    }
    const size_t chosen = mover_compact_next(mover, segments, n);
    const bool has_worked = chosen < n && segment_compact(mover, &segments[chosen]);
    if (!has_worked) {
        compaction->check_ms = now_ms + CHECK_MS;
    }
    free(segments);
    return has_worked;
}

/* Does one step of compaction. Freeing the space of dead records normally has priority over
 * rewriting segments in key order (compact_order.c). If that rewrite was explicitly requested, both
 * jobs get a step, so that new writes cannot delay the request for ever. */
bool mover_compact_step(struct mover *mover)
{
    if (mover->compaction.order.is_asked) {
        const bool has_ordered = compaction_is_allowed(mover) && mover_order_step(mover);
        return segments_step(mover) || has_ordered;
    }
    return segments_step(mover) || (compaction_is_allowed(mover) && mover_order_step(mover));
}
