/* Demotes one batch of values (see demote_batch.h), in three steps:
 *
 * - Collect and rank the *candidates*: the next warm values after the *hand*, which is demotion's cursor
 *   in the index. A *rank* is a value's priority for staying in the warm tier.
 * - Append the values with a low rank to the cold tier, and sync.
 * - Point the index to the cold copies.
 *
 * The batch's snapshot of the index stays open through all steps, since it contains the values of
 * the candidates.
 */
#include "mover/demote_batch.h"

#include "base/key.h"
#include "base/number.h"
#include "base/prefetch.h"
#include "fetcher/keep_warm.h"
#include "mover/private.h"
#include "repair/damage.h"
#include "warm/block/frame.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Items are ranked in groups of this size, so that their access statistics can be prefetched. */
#define RANKED_AT_ONCE 16

/* Values are prefetched this many items before they are copied. */
#define VALUES_AHEAD 3

/* After every APPENDED_AT_ONCE items, COLLECTED_AT_ONCE items of the next batch are collected. So
 * both batches are complete at about the same time. A quarter of the collecting remains for the
 * time when the disk writes the last copies. Smaller portions cost more than they gain, since the
 * processor's cache must change between the two tasks. */
#define COLLECTED_AT_ONCE (8 * RANKED_AT_ONCE)
#define APPENDED_AT_ONCE  (11 * RANKED_AT_ONCE)

/* Values from this size on are prefetched from the SSD explicitly. The scan's read-ahead covers
 * smaller values: see warm/lmdb/read_ahead.h. */
#define LARGE_VALUE_MIN (64u << 10)

#define KEYS_BYTES (1u << 20)

struct demote_batch *demote_batch_open(struct mover *mover)
{
    struct demote_batch *batch = calloc(1, sizeof(*batch));
    if (batch == NULL) {
        return NULL;
    }
    batch->mover = mover;
    batch->candidates = malloc(MOVER_BATCH_ITEMS_MAX * sizeof(*batch->candidates));
    batch->keys = malloc(KEYS_BYTES);
    if (batch->candidates == NULL || batch->keys == NULL ||
        warm_read_open(mover->tiers->warm, &batch->read) != 0) {
        demote_batch_close(batch);
        return NULL;
    }
    return batch;
}

void demote_batch_close(struct demote_batch *batch)
{
    if (batch == NULL) {
        return;
    }
    warm_read_close(batch->read);
    free(batch->keys);
    free(batch->candidates);
    free(batch);
}

/* ---- Preparing: collecting candidates and copying their values ---- */

/* Computes the ranks of the new candidates [from, batch->n), and adds them to the histogram. */
static void candidates_rank(struct demote_batch *batch, size_t from, const uint64_t *hashes)
{
    struct demote_hand *hand = &batch->mover->hand;
    for (size_t i = from; i < batch->n; i++) {
        struct demote_candidate *candidate = &batch->candidates[i];
        if (!candidate->kept) {
            candidate->rank = placer_rank(batch->mover->tiers, hashes[i - from], candidate->key,
                                          candidate->key_len, &candidate->item);
            controller_histogram_add(&hand->histogram, candidate->rank, candidate->room);
        }
    }
}

/* Whether a batch with these totals has reached one of the limits in `decision`, or the maximum
 * number of items. */
static bool batch_is_full(size_t n, uint64_t bytes, uint64_t room,
                          const struct controller_decision *decision)
{
    return n == MOVER_BATCH_ITEMS_MAX || bytes >= decision->demote_batch_bytes ||
           room >= decision->demote_room_bytes;
}

static bool batch_has_room(const struct demote_batch *batch)
{
    return batch->keys_used + TIERS_LONG_KEY_BYTES_MAX <= KEYS_BYTES &&
           !batch_is_full(batch->n_visited, batch->bytes, batch->room,
                          &batch->mover->hand.decision);
}

static uint64_t bytes_freed_by_demotion(const struct warm *warm,
                                        const struct demote_candidate *candidate)
{
    struct warm_item pointer = candidate->item;
    pointer.cold = true;
    const uint64_t before = warm_item_bytes(warm, candidate->key_len, &candidate->item);
    const uint64_t after = warm_item_bytes(warm, candidate->key_len, &pointer);
    return before > after ? before - after : 0;
}

static bool should_demote(const struct controller_decision *decision,
                          const struct demote_candidate *candidate)
{
    return !candidate->kept && candidate->rank <= decision->demote_heat_max &&
           warm_stored_len(&candidate->item) >= WARM_MOVABLE_BYTES_MIN;
}

static uint64_t room_freed(const struct controller_decision *decision,
                           const struct demote_candidate *candidate)
{
    return should_demote(decision, candidate) ? candidate->room : 0;
}

static void end_key_set(struct demote_batch *batch, const void *key, size_t key_len)
{
    assert(key_len <= sizeof(batch->end_key));
    memcpy(batch->end_key, key, key_len);
    batch->end_key_len = key_len;
}

/* Visits up to RANKED_AT_ONCE further items, adds those with warm values to the batch, and ranks
 * them. Returns TIERS_NOT_FOUND at the end of the keys; the items before the end are still added.
 */
static int candidates_take(struct demote_batch *batch)
{
    const struct demote_hand *hand = &batch->mover->hand;
    uint64_t hashes[RANKED_AT_ONCE] = {0};
    size_t from = batch->n;
    int error = 0;
    for (size_t i = 0; i < RANKED_AT_ONCE && batch_has_room(batch); i++) {
        struct demote_candidate *candidate = &batch->candidates[batch->n];
        const void *after = batch->end_key_len > 0 ? batch->end_key : NULL;
        error = warm_next_readable(batch->read, TIERS_SPACE_USER, after, batch->end_key_len,
                                   &candidate->key, &candidate->key_len, &candidate->item);
        if (error) {
            break;
        }
        end_key_set(batch, candidate->key, candidate->key_len);
        batch->n_visited++;
        if (candidate->item.cold) {
            continue;
        }
        candidate->key = memcpy(batch->keys + batch->keys_used, candidate->key, candidate->key_len);
        batch->keys_used += candidate->key_len;
        candidate->chosen = false;
        candidate->kept =
            keep_warm_covers(batch->mover->tiers->keep_warm, candidate->key, candidate->key_len);
        uint64_t hash = record_key_hash(TIERS_SPACE_USER, candidate->key, candidate->key_len);
        tracker_prefetch(heat_tracker(batch->mover->tiers->heat), hash);
        hashes[batch->n - from] = hash;
        candidate->room = bytes_freed_by_demotion(batch->mover->tiers->warm, candidate);
        batch->bytes += candidate->item.value_len;
        batch->n++;
    }
    candidates_rank(batch, from, hashes);
    for (size_t i = from; i < batch->n; i++) {
        batch->room += room_freed(&hand->decision, &batch->candidates[i]);
    }
    return error;
}

/* Asks the controller which ranks to demote, and how large a batch may be. Stores the answer in
 * mover->hand.decision. */
static void update_decision(const struct demote_batch *batch)
{
    struct mover *mover = batch->mover;
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    uint64_t budget = mover_warm_budget(mover);
    /* A demoted value leaves its old bytes in the warm tier as garbage. Up to `tolerated` bytes of
     * garbage are not worth reclaiming, and stay. So compute the tier's usage as if at least that
     * much garbage existed already. */
    const uint64_t tolerated = mover_garbage_tolerated(&usage);
    struct warm_usage filled = usage;
    filled.garbage_bytes = number_max(usage.garbage_bytes, tolerated);
    filled.used_bytes += filled.garbage_bytes - usage.garbage_bytes;
    const uint64_t load = mover_warm_load(mover, &filled), index_room = engine_index_room(budget);
    uint64_t leaving = batch->leaving_bytes < load ? batch->leaving_bytes : 0;
    struct controller_input input = {
        .warm_used_bytes = load - leaving,
        .warm_index_bytes = usage.index_bytes < index_room ? usage.index_bytes : index_room,
        .warm_budget_bytes = budget,
        .warm_free_bytes = usage.map_bytes - usage.used_bytes,
        .histogram = mover->hand.histogram,
        .first_round = mover->demotion.rounds == 0,
        .merges_at_once = mover->merges.is_calm && mover_promote_is_busy(mover),
        .writes_alone = mover->placer.writes_alone,
        .rounds_in_vain = mover->demotion.rounds_in_vain,
        .bytes_per_second_max =
            mover_demote_urgent(mover, 0) ? 0 : mover->copies.rate.bytes_per_second_max,
    };
    controller_decide(&input, &mover->hand.decision);
}

static void batch_reset(struct demote_batch *batch, uint64_t leaving_bytes)
{
    warm_read_rest(batch->read);
    batch->leaving_bytes = leaving_bytes;
    batch->n = 0;
    batch->n_visited = 0;
    batch->bytes = 0;
    batch->room = 0;
    batch->chosen_keys = 0;
    batch->chosen_bytes = 0;
    batch->chosen_room = 0;
    batch->pinned_bytes = 0;
    batch->can_leave = 0;
    batch->keys_used = 0;
    batch->last = false;
}

/* Begins a new batch at the hand's position, and opens a snapshot for it. */
static void collect_begin(struct demote_batch *batch, uint64_t leaving_bytes)
{
    batch->hand_before = batch->mover->hand;
    batch_reset(batch, leaving_bytes);
    end_key_set(batch, batch->hand_before.key, batch->hand_before.key_len);
    update_decision(batch);
    controller_histogram_fade(&batch->mover->hand.histogram, mover_warm_budget(batch->mover));
    batch->copies.step = COLD_COPIES_LOOK_UP;
    batch->copies.error = warm_read_begin(batch->read);
}

/* Collects items until the batch has visited `n_max` or is full, the keys end, or an error occurs. */
static void collect_up_to(struct demote_batch *batch, size_t n_max)
{
    while (batch->copies.error == 0 && !batch->last && batch->n_visited < n_max &&
           batch_has_room(batch)) {
        int error = candidates_take(batch);
        batch->last = error == TIERS_NOT_FOUND;
        batch->copies.error = batch->last ? 0 : error;
    }
}

/* Verifies the candidate's value, and appends it to the cold tier. A damaged value is listed for
 * repair instead, and the result is TIERS_NOT_FOUND. Copying it would give the damaged bytes a
 * valid checksum. */
static int candidate_append(struct demote_batch *batch, struct demote_candidate *candidate)
{
    struct tiers *tiers = batch->mover->tiers;
    const struct warm_item *item = &candidate->item;
    if (warm_stored_len(item) >= LARGE_VALUE_MIN) {
        warm_value_prefetch(item);
    }
    const void *value = NULL;
    int error = warm_value_checked(batch->read, TIERS_SPACE_USER, candidate->key,
                                   candidate->key_len, item, &value);
    if (error == TIERS_CORRUPT) {
        damage_note(tiers, TIERS_SPACE_USER, candidate->key, candidate->key_len, item);
        return TIERS_NOT_FOUND;
    }
    if (error) {
        return error;
    }
    struct warm_frame_buffer buffer;
    const struct cold_item record = {.space = TIERS_SPACE_USER,
                                     .key = candidate->key,
                                     .key_len = candidate->key_len,
                                     .meta = item->meta,
                                     .value = value,
                                     .value_len = item->value_len,
                                     .frame = warm_cold_frame(tiers->warm, item, &buffer)};
    return cold_append_packing(tiers->cold, &record, &candidate->location);
}

/* Ends the batch after its first `n` candidates, of which there is at least one. */
static void batch_shorten(struct demote_batch *batch, size_t n)
{
    end_key_set(batch, batch->candidates[n - 1].key, batch->candidates[n - 1].key_len);
    batch->n = n;
    batch->last = false;
}

/* Counts a candidate that is not demoted, if its value is large enough to move. */
static void staying_count(struct demote_batch *batch, const struct demote_candidate *candidate)
{
    const struct warm_item *item = &candidate->item;
    if (warm_stored_len(item) < WARM_MOVABLE_BYTES_MIN) {
        return;
    }
    if (candidate->kept) {
        batch->pinned_bytes += warm_stored_len(item);
    } else {
        batch->can_leave++;
    }
}

/* Appends the values that are to be demoted. If the cold tier asks for a sync, the batch is cut
 * short there. Between appends, collects most of the next batch into `ahead`, unless that is NULL.
 * This spreads the writes out, and keeps the disk busy while the next batch is collected. */
static int batch_append(struct demote_batch *batch, struct demote_batch *ahead)
{
    for (size_t i = 0; i < batch->n; i++) {
        if (ahead != NULL && i % APPENDED_AT_ONCE == APPENDED_AT_ONCE - 1) {
            collect_up_to(ahead, ahead->n_visited + COLLECTED_AT_ONCE);
        }
        struct demote_candidate *candidate = &batch->candidates[i];
        const struct warm_item *item = &candidate->item;
        if (i + VALUES_AHEAD < batch->n &&
            should_demote(&batch->decision, &batch->candidates[i + VALUES_AHEAD])) {
            const struct warm_item *soon = &batch->candidates[i + VALUES_AHEAD].item;
            prefetch_bytes(warm_stored_bytes(soon), warm_stored_len(soon));
        }
        if (!should_demote(&batch->decision, candidate)) {
            staying_count(batch, candidate);
            continue;
        }
        int error = candidate_append(batch, candidate);
        if (error == TIERS_NOT_FOUND) {
            continue;
        }
        if (error == TIERS_BUSY && i > 0) {
            batch_shorten(batch, i);
            return 0;
        }
        if (error) {
            return error;
        }
        candidate->chosen = true;
        batch->chosen_keys++;
        batch->chosen_bytes += item->value_len;
        batch->chosen_room += candidate->room;
    }
    return 0;
}

/* Advances the hand to the last key of the batch. */
static void hand_move(const struct demote_batch *batch)
{
    struct demote_hand *hand = &batch->mover->hand;
    memcpy(hand->key, batch->end_key, batch->end_key_len);
    hand->key_len = batch->end_key_len;
}

void demote_hand_return(const struct demote_batch *batch)
{
    struct demote_hand *hand = &batch->mover->hand;
    memcpy(hand->key, batch->hand_before.key, batch->hand_before.key_len);
    hand->key_len = batch->hand_before.key_len;
}

void demote_hand_restart(struct mover *mover)
{
    mover->hand.key_len = 0;
}

void demote_batch_drop(struct demote_batch *batch)
{
    if (batch != NULL && batch->collected) {
        batch->mover->hand.histogram = batch->hand_before.histogram;
        batch->mover->hand.decision = batch->hand_before.decision;
        batch->collected = false;
        warm_read_rest(batch->read);
    }
}

/* Whether the batch covers further keys, warm or cold, after this candidate. */
static bool batch_goes_beyond(const struct demote_batch *batch,
                              const struct demote_candidate *candidate)
{
    return key_compare(batch->end_key, batch->end_key_len, candidate->key, candidate->key_len) > 0;
}

/* Shortens the batch to the size limits in batch->decision. If its items were collected while the
 * previous batch was written, there may be more than need to be demoted by now.
 *
 * A full batch ends at the candidate that fills it, even if only cold keys follow. They may be warm
 * by the next batch, and would otherwise escape this round. */
static void batch_cut(struct demote_batch *batch)
{
    uint64_t bytes = 0;
    uint64_t room = 0;
    size_t n = 0;
    while (n < batch->n && !batch_is_full(n, bytes, room, &batch->decision)) {
        const struct demote_candidate *candidate = &batch->candidates[n++];
        bytes += candidate->item.value_len;
        room += room_freed(&batch->decision, candidate);
    }
    if (batch_is_full(n, bytes, room, &batch->decision) &&
        batch_goes_beyond(batch, &batch->candidates[n - 1])) {
        batch_shorten(batch, n);
        batch->bytes = bytes;
        batch->room = room;
    }
}

/* Appends the values that `batch` demotes to the cold tier. Meanwhile collects the candidates of
 * the next batch into `ahead`, unless that is NULL. */
static void append_and_collect(struct demote_batch *batch, struct demote_batch *ahead)
{
    size_t n = batch->n;
    hand_move(batch);
    if (ahead != NULL) {
        /* Pass 0 for leaving_bytes. The space that earlier batches free is known only when `ahead`
         * is prepared. */
        collect_begin(ahead, 0);
        ahead->collected = true;
    }
    batch->copies.step = COLD_COPIES_APPEND;
    batch->copies.error = batch_append(batch, ahead);
    if (batch->copies.error == 0 && batch->n < n) {
        demote_batch_drop(ahead);
        hand_move(batch);
    } else if (batch->copies.error == 0 && ahead != NULL) {
        cold_flush(batch->mover->tiers->cold);
        collect_up_to(ahead, SIZE_MAX);
    }
}

void demote_batch_prepare(struct demote_batch *batch, struct demote_batch *ahead,
                          uint64_t leaving_bytes)
{
    if (!batch->collected) {
        collect_begin(batch, leaving_bytes);
        collect_up_to(batch, SIZE_MAX);
    }
    batch->collected = false;
    batch->leaving_bytes = leaving_bytes;
    if (batch->copies.error == 0) {
        /* Decide again, now that the histogram includes the ranks of this batch. That matters most
         * for the very first batch. */
        update_decision(batch);
        batch->decision = batch->mover->hand.decision;
        batch_cut(batch);
        append_and_collect(batch, batch->last ? NULL : ahead);
    }
    cold_copies_sync(&batch->copies, batch->mover->tiers->cold, batch->chosen_keys > 0);
}

/* ---- Pointing the index to the cold copies ---- */

/* Whether the index still holds the warm value that was copied. `now` is the key's item as the
 * write transaction sees it. */
static bool item_is_unchanged(const struct demote_candidate *candidate, const struct warm_item *now)
{
    return !now->cold && now->meta.mod_revision == candidate->item.meta.mod_revision &&
           now->digest == candidate->item.digest;
}

static int candidate_point(struct warm_write *write, const struct demote_candidate *candidate)
{
    struct warm_item now;
    int error = warm_write_get(write, TIERS_SPACE_USER, candidate->key, candidate->key_len, &now);
    if (error == TIERS_NOT_FOUND) {
        return 0;
    }
    if (error || !item_is_unchanged(candidate, &now)) {
        return error;
    }
    now.cold = true;
    now.location = candidate->location;
    return warm_put(write, TIERS_SPACE_USER, candidate->key, candidate->key_len, &now);
}

int demote_batch_point(const struct demote_batch *batch)
{
    struct warm_write *write = NULL;
    int error = warm_write_begin(batch->mover->tiers->warm, &write);
    if (error) {
        return error;
    }
    warm_write_cause_set(write, WARM_CAUSE_DEMOTION);
    for (size_t i = 0; i < batch->n && error == 0; i++) {
        const struct demote_candidate *candidate = &batch->candidates[i];
        if (!candidate->chosen) {
            continue;
        }
        hot_cold_note(batch->mover->tiers->hot, candidate->key, candidate->key_len,
                      candidate->item.digest, true);
        mover_passing_demoted(batch->mover, candidate->key, candidate->key_len, &candidate->item);
        error = candidate_point(write, candidate);
    }
    return mover_copies_commit(batch->mover, write, error);
}
