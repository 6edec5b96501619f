/* Filling: promotes cold values (moves them to the warm tier) in the background while the warm tier
 * is well below its budget (see fill.h).
 *
 * A sweep goes over the cold segments by ascending id. Each step reads a piece of about a megabyte,
 * looks its records up in the index, and queues the live ones for the mover, the thread that writes
 * to the warm tier. The next step waits until the mover has committed them, so that it knows how
 * much room is left. A sweep that runs out of room resumes at the same place later.
 *
 * An evacuation empties one segment in the same way, but ignores the budget. Compaction requests it
 * when the cold disk is full.
 *
 * Values must not bounce between the tiers. So filling begins and ends below the size of the warm
 * tier at which demotion (moving values to the cold tier) ends. It also pauses after a demotion,
 * and the pause doubles each time that a demotion follows filling.
 *
 * Failures: the sweep skips the rest of a segment that it cannot read. It reports damage, so that
 * compaction saves the intact records. If a sweep has promoted any value, another sweep follows.
 */
#include "fetcher/fill.h"

#include "cold/piece.h"
#include "fetcher/fetched_queue.h"
#include "fetcher/fetcher.h"
#include "mover/private.h"
#include "tiers/room.h"

#include <stdlib.h>

/* Filling begins if a quarter of the budget is free, and leaves an eighth free. */
#define BEGIN_SHARE 4
#define END_SHARE   8

/* Range of the pause in filling after a demotion. The minimum also applies after startup. */
#define CALM_MS_MIN 5000
#define CALM_MS_MAX 600000
/* The pause after a sweep that has promoted nothing. A new budget or a demotion cuts it short. */
#define IN_VAIN_MS 3600000

struct position {
    uint64_t segment; /* Id of the segment being read, or 0 for none */
    uint64_t offset;
    bool has_ended;
};

struct fill {
    struct tiers *tiers;
    struct fetched_queue fetched;
    /* The segment being emptied, or 0. Other threads read it through fill_segment. */
    _Atomic uint64_t segment;
    /* The id of the segment whose live values must all move to the warm tier because the cold disk
     * is full; 0 if none. Set by fill_evacuate. */
    _Atomic uint64_t evacuated;
    _Atomic uint64_t promoted;
    atomic_bool is_off;

    /* Only the fetcher thread uses the fields below. */
    struct position sweep, evacuation;
    bool is_filling;
    uint64_t promoted_seen; /* Value of `promoted` when the sweep began */
    uint64_t budget_seen, demoted_seen;
    uint64_t rests_until_ms;
    uint64_t calm_ms;
    /* Time of the sweep's last step; 0 if there was none since the last demotion. */
    uint64_t filled_ms;
};

struct fill *fill_new(struct tiers *tiers)
{
    struct fill *fill = calloc(1, sizeof(*fill));
    if (fill != NULL) {
        fill->tiers = tiers;
        fetched_queue_open(&fill->fetched);
    }
    return fill;
}

void fill_free(struct fill *fill)
{
    if (fill != NULL) {
        fetched_queue_close(&fill->fetched);
        free(fill);
    }
}

/* ---- Deciding when to fill, and from which segment ---- */

/* Returns the bytes by which the warm tier may grow until only 1/`share` of its budget is free. */
static uint64_t warm_room_bytes(const struct fill *fill, unsigned share)
{
    struct warm_usage usage;
    warm_usage(fill->tiers->warm, &usage);
    const uint64_t budget = mover_warm_budget(fill->tiers->mover);
    const uint64_t level = budget - budget / share;
    return level > usage.used_bytes ? level - usage.used_bytes : 0;
}

/* Adjusts the pause in filling. A new budget resets the pause. A demotion starts a pause, which
 * doubles if filling ran shortly before. */
static void update_pause(struct fill *fill, uint64_t now_ms)
{
    const uint64_t budget = mover_warm_budget(fill->tiers->mover);
    const uint64_t demoted = atomic_load(&fill->tiers->counters.demoted_keys);
    if (budget != fill->budget_seen) {
        fill->calm_ms = CALM_MS_MIN;
        fill->rests_until_ms = fill->budget_seen == 0 ? now_ms + CALM_MS_MIN : 0;
        fill->filled_ms = 0;
    } else if (demoted != fill->demoted_seen) {
        if (fill->filled_ms != 0) {
            const uint64_t longer_ms =
                now_ms - fill->filled_ms < CALM_MS_MAX ? 2 * fill->calm_ms : CALM_MS_MIN;
            fill->calm_ms = longer_ms < CALM_MS_MAX ? longer_ms : CALM_MS_MAX;
        }
        fill->filled_ms = 0;
        fill->is_filling = false;
        fill->rests_until_ms = now_ms + fill->calm_ms;
    }
    fill->budget_seen = budget;
    fill->demoted_seen = demoted;
}

/* Returns the lowest id above `id` of a segment with live records. Returns 0 if there is none, or
 * on an error. */
static uint64_t segment_after(const struct fill *fill, uint64_t id)
{
    struct warm_segment *segments = NULL;
    size_t n = 0;
    uint64_t found = 0;
    if (warm_segments(fill->tiers->warm, &segments, &n) != 0) {
        return 0;
    }
    for (size_t i = 0; i < n && found == 0; i++) {
        found = segments[i].id > id && segments[i].live_bytes > 0 ? segments[i].id : 0;
    }
    free(segments);
    return found;
}

/* Whether the sweep should read a piece now. Advances to the next segment if the current segment
 * has ended. */
static bool sweep_is_due(struct fill *fill, uint64_t now_ms)
{
    struct warm_usage usage;
    warm_usage(fill->tiers->warm, &usage);
    fill->is_filling = !atomic_load(&fill->is_off) && now_ms >= fill->rests_until_ms &&
                       usage.cold_keys > 0 &&
                       warm_room_bytes(fill, fill->is_filling ? END_SHARE : BEGIN_SHARE) > 0;
    if (!fill->is_filling || (fill->sweep.segment != 0 && !fill->sweep.has_ended)) {
        return fill->is_filling;
    }
    fill->sweep = (struct position){.segment = segment_after(fill, fill->sweep.segment)};
    if (fill->sweep.segment == 0) {
        const uint64_t promoted = atomic_load(&fill->promoted);
        fill->rests_until_ms = promoted == fill->promoted_seen ? now_ms + IN_VAIN_MS : 0;
        fill->promoted_seen = promoted;
    }
    return fill->sweep.segment != 0;
}

static bool evacuation_is_due(struct fill *fill)
{
    if (fill->evacuation.has_ended) {
        fill->evacuation = (struct position){0};
        atomic_store(&fill->evacuated, 0);
    }
    fill->evacuation.segment = atomic_load(&fill->evacuated);
    return fill->evacuation.segment != 0;
}

bool fill_is_due(struct fill *fill)
{
    const uint64_t now_ms = engine_now_ms(fill->tiers);
    update_pause(fill, now_ms);
    if (!fetched_queue_are_done(&fill->fetched)) {
        return false;
    }
    if (evacuation_is_due(fill) || sweep_is_due(fill, now_ms)) {
        return true;
    }
    fill_rest(fill);
    return false;
}

void fill_rest(struct fill *fill)
{
    atomic_store(&fill->segment, 0);
}

/* ---- Reading one piece of a segment ---- */

/* The room in the warm tier that one step may use. Values count with their uncompressed size. */
struct room {
    uint64_t left_bytes;
    bool is_untouched;
    bool is_too_small; /* Not even the first live value of the step fitted */
};

/* Estimates the room that an item will take in the warm tier: twice its size, since pages may be
 * only half full. */
static uint64_t item_cost_bytes(const struct cold_item *item)
{
    return 2 * (uint64_t)(item->key_len + item->value_len);
}

/* Queues a cold record for promotion if the index still points to it. Returns TIERS_BUSY if the
 * record is live, but `room` or the queue is exhausted. */
static int queue_item(struct fill *fill, struct warm_read *read, const struct cold_item *item,
                      struct room *room)
{
    struct warm_item now;
    int error = warm_get(read, item->space, item->key, item->key_len, &now);
    /* A failed lookup only skips the record. Readers and the scrubber report damage in the index.
     */
    if (error || !now.cold || !cold_copies_same_place(&now.location, &item->location)) {
        return 0;
    }
    if (item_cost_bytes(item) > room->left_bytes || !fetched_queue_have_room(&fill->fetched, 1)) {
        room->is_too_small = room->is_untouched;
        return TIERS_BUSY;
    }
    struct tiers_record *record = NULL;
    error = record_checked_new(item->space, item->key, item->key_len, item->value, item->value_len,
                               &item->meta, &now.claims, now.digest, &record);
    if (error) {
        return error == TIERS_CORRUPT ? 0 : error;
    }
    fetched_queue_add(&fill->fetched, record);
    tiers_record_release(record);
    room->left_bytes -= item_cost_bytes(item);
    room->is_untouched = false;
    return 0;
}

/* Reads one piece of a segment, queues its live records for promotion, and advances `at` past the
 * processed records. After 0 or TIERS_BUSY the caller may continue with this segment. Any other
 * result ends the segment. */
static int queue_piece(struct fill *fill, struct warm_read *read, struct position *at,
                       struct room *room)
{
    struct cold_piece *piece = NULL;
    int status = cold_piece_read(fill->tiers->cold, at->segment, at->offset, &piece);
    if (status != 0) {
        return status;
    }
    status = warm_read_begin(read);
    if (status != 0) {
        goto done;
    }
    while (status == 0) {
        struct cold_item item;
        at->offset = cold_piece_offset(piece);
        status = cold_piece_next(piece, &item);
        if (status != 0) {
            break;
        }
        status = queue_item(fill, read, &item, room);
    }
    warm_read_end(read);
    /* Skip a value that does not fit even as the first of its step, so that it does not block the
     * later values. */
    if (room->is_too_small) {
        at->offset = cold_piece_offset(piece);
    }
done:
    cold_piece_close(piece);
    fetched_queue_hand_over(&fill->fetched);
    return status == TIERS_NOT_FOUND ? 0 : status;
}

void fill_step(struct fill *fill, struct warm_read *read)
{
    const bool evacuates = fill->evacuation.segment != 0;
    struct position *at = evacuates ? &fill->evacuation : &fill->sweep;
    struct room room = {.left_bytes = UINT64_MAX, .is_untouched = true};
    if (!evacuates) {
        room.left_bytes = warm_room_bytes(fill, END_SHARE);
        fill->filled_ms = engine_now_ms(fill->tiers);
    }
    atomic_store(&fill->segment, at->segment);
    const int status = queue_piece(fill, read, at, &room);
    if (status == TIERS_CORRUPT) {
        mover_report_damage(fill->tiers->mover,
                            &(struct cold_location){.segment = at->segment, .offset = at->offset});
    }
    at->has_ended = status != 0 && status != TIERS_BUSY;
    if (room.is_too_small) {
        fill->is_filling = false;
        fill->rests_until_ms = engine_now_ms(fill->tiers) + CALM_MS_MIN;
    }
}

/* ---- Functions for threads other than the fetcher ---- */

void tiers_room_fill(struct tiers *tiers, bool fills)
{
    atomic_store(&tiers->fill->is_off, !fills);
}

bool fill_promote(struct fill *fill, struct mover *mover)
{
    const size_t n = fetched_queue_promote(&fill->fetched, mover);
    engine_count(&fill->promoted, n);
    return n > 0;
}

uint64_t fill_segment(const struct fill *fill)
{
    return atomic_load(&fill->segment);
}

void fill_evacuate(struct fill *fill, uint64_t segment)
{
    uint64_t none = 0;
    if (atomic_compare_exchange_strong(&fill->evacuated, &none, segment)) {
        fetcher_wake(fill->tiers->fetcher);
    }
}
