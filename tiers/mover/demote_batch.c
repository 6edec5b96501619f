/* Demotion of one batch: see demote_batch.h.
 *
 * The snapshot stays open from collecting to pointing, since it contains the keys and values of the
 * candidates.
 */
#include "mover/demote_batch.h"

#include "base/prefetch.h"
#include "fetcher/keep_warm.h"
#include "mover/private.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The heat of this many items is looked up together. */
#define RANKED_AT_ONCE 16

/* Values are prefetched this many items before they are copied. */
#define VALUES_AHEAD 3

/* The same for items that are taken out of their pages. */
#define ITEMS_AHEAD 6

/* After every APPENDED_AT_ONCE items, COLLECTED_AT_ONCE items of the next batch are collected. So
 * both batches are complete at about the same time. A quarter of the collecting remains for the
 * time when the disk writes the last copies. Smaller portions cost more than they gain, since the
 * processor's cache must change between the two tasks. */
#define COLLECTED_AT_ONCE (8 * RANKED_AT_ONCE)
#define APPENDED_AT_ONCE  (11 * RANKED_AT_ONCE)

/* About the largest value that lies in a leaf page. */
#define LEAF_VALUE_MAX 2048

/* The scan has read ahead for smaller values: see warm/read_ahead.h. */
#define LARGE_VALUE_MIN (64u << 10)

/* Repacking pays if the batch has lost at least this part (1 / REPACK_SHARE) of its bytes. */
#define REPACK_SHARE 16

struct demote_batch *demote_batch_open(struct mover *mover)
{
    struct demote_batch *batch = calloc(1, sizeof(*batch));
    if (batch == NULL) {
        return NULL;
    }
    batch->mover = mover;
    batch->candidates = malloc(MOVER_BATCH_ITEMS_MAX * sizeof(*batch->candidates));
    if (batch->candidates == NULL || warm_read_open(mover->tiers->warm, &batch->read) != 0) {
        free(batch->candidates);
        free(batch);
        return NULL;
    }
    return batch;
}

static void snapshot_end(struct demote_batch *batch)
{
    if (batch->reading) {
        warm_read_end(batch->read);
        batch->reading = false;
    }
}

void demote_batch_close(struct demote_batch *batch)
{
    if (batch == NULL) {
        return;
    }
    snapshot_end(batch);
    warm_read_close(batch->read);
    free(batch->candidates);
    free(batch);
}

/* ---- Preparing ---- */

/* Computes the ranks of the new candidates [from, batch->n), and adds them to the histogram. */
static void candidates_rank(struct demote_batch *batch, size_t from, const uint64_t *hashes)
{
    struct demote_hand *hand = &batch->mover->hand;
    for (size_t i = from; i < batch->n; i++) {
        struct demote_candidate *candidate = &batch->candidates[i];
        if (!candidate->item.cold && !candidate->kept) {
            candidate->rank = placer_rank(batch->mover->tiers, hashes[i - from], candidate->key,
                                          candidate->key_len, &candidate->item);
            /* The odd factor changes with each round, so that other values are spared. */
            candidate->lot = (float)(hashes[i - from] * (2 * batch->mover->demotion.rounds +
                                                         0x9E3779B97F4A7C15u) >>
                                     48) /
                             0x10000;
            controller_histogram_add(&hand->histogram, candidate->rank, candidate->room);
        }
    }
}

/* Whether the batch may take no more items under this decision. */
static bool batch_is_full(size_t n, uint64_t bytes, uint64_t room,
                          const struct controller_decision *decision)
{
    return n == MOVER_BATCH_ITEMS_MAX || bytes >= decision->demote_batch_bytes ||
           room >= decision->demote_room_bytes;
}

/* Takes up to RANKED_AT_ONCE further items. Prefetches their heat before it looks at it.
 * TIERS_NOT_FOUND: there are no more; the items before the end are taken. */
static int candidates_take(struct demote_batch *batch)
{
    const struct demote_hand *hand = &batch->mover->hand;
    uint64_t hashes[RANKED_AT_ONCE] = {0};
    size_t from = batch->n;
    int error = 0;
    while (batch->n - from < RANKED_AT_ONCE &&
           !batch_is_full(batch->n, batch->bytes, batch->room, &hand->decision)) {
        struct demote_candidate *candidate = &batch->candidates[batch->n];
        const struct demote_candidate *before = batch->n > 0 ? candidate - 1 : NULL;
        const void *after = hand->key_len > 0 ? hand->key : NULL;
        error = warm_next(batch->read, TIERS_SPACE_USER, before != NULL ? before->key : after,
                          before != NULL ? before->key_len : hand->key_len, &candidate->key,
                          &candidate->key_len, &candidate->item);
        if (error) {
            break;
        }
        candidate->chosen = false;
        candidate->kept =
            keep_warm_covers(batch->mover->tiers->keep_warm, candidate->key, candidate->key_len);
        if (!candidate->item.cold) {
            uint64_t hash = record_key_hash(TIERS_SPACE_USER, candidate->key, candidate->key_len);
            tracker_prefetch(heat_tracker(batch->mover->tiers->heat), hash);
            hashes[batch->n - from] = hash;
            candidate->room =
                warm_item_bytes(batch->mover->tiers->warm, candidate->key_len, &candidate->item);
            batch->bytes += candidate->item.value_len;
            batch->room += candidate->room;
        }
        batch->n++;
    }
    candidates_rank(batch, from, hashes);
    return error;
}

static void hand_decide(const struct demote_batch *batch)
{
    struct mover *mover = batch->mover;
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    uint64_t budget = mover_warm_budget(mover);
    uint64_t leaving = batch->leaving_bytes < usage.used_bytes ? batch->leaving_bytes : 0;
    struct controller_input input = {
        .warm_used_bytes = usage.used_bytes - leaving,
        .warm_budget_bytes = budget,
        .warm_free_bytes = usage.map_bytes - usage.used_bytes,
        .histogram = mover->hand.histogram,
        .first_round = mover->demotion.rounds == 0,
        .rounds_in_vain = mover->demotion.rounds_in_vain,
        .sparse = mover->demotion.sparse,
        .thin = mover->demotion.thin && !mover_demote_urgent(mover, 0),
        .bytes_per_second_max =
            mover_demote_urgent(mover, 0) ? 0 : mover->copies.rate.bytes_per_second_max,
    };
    controller_decide(&input, &mover->hand.decision);
}

static void batch_reset(struct demote_batch *batch, uint64_t leaving_bytes)
{
    snapshot_end(batch);
    batch->leaving_bytes = leaving_bytes;
    batch->n = 0;
    batch->bytes = 0;
    batch->room = 0;
    batch->chosen_keys = 0;
    batch->chosen_bytes = 0;
    batch->chosen_room = 0;
    batch->can_leave = 0;
    batch->leaf_bytes = 0;
    batch->last = false;
}

/* Begins a batch behind the hand, with its own snapshot. */
static void collect_begin(struct demote_batch *batch, uint64_t leaving_bytes)
{
    batch->hand_before = batch->mover->hand;
    batch_reset(batch, leaving_bytes);
    hand_decide(batch);
    controller_histogram_fade(&batch->mover->hand.histogram, mover_warm_budget(batch->mover));
    batch->copies.step = COPIES_LOOK_UP;
    batch->copies.error = warm_read_begin(batch->read);
    batch->reading = batch->copies.error == 0;
}

/* Takes items until there are `n_max`, the batch is full, the keys end, or a failure. */
static void collect_up_to(struct demote_batch *batch, size_t n_max)
{
    const struct controller_decision *decision = &batch->mover->hand.decision;
    while (batch->copies.error == 0 && !batch->last && batch->n < n_max &&
           !batch_is_full(batch->n, batch->bytes, batch->room, decision)) {
        int error = candidates_take(batch);
        batch->last = error == TIERS_NOT_FOUND;
        batch->copies.error = batch->last ? 0 : error;
    }
}

/* Adds the candidate, as it will be afterwards, to the counts of what stays. */
static void remainder_add(struct demote_batch *batch, const struct demote_candidate *candidate)
{
    struct warm_item item = candidate->item;
    if (candidate->chosen) {
        item.cold = true;
        item.location = candidate->location;
    }
    batch->can_leave +=
        !item.cold && !candidate->kept && controller_value_can_leave(warm_stored_len(&item));
    batch->leaf_bytes += warm_leaf_bytes(batch->mover->tiers->warm, candidate->key_len, &item);
}

static bool candidate_is_cold(const struct demote_batch *batch,
                              const struct demote_candidate *candidate)
{
    const struct controller_decision *decision = &batch->decision;
    return !candidate->item.cold && !candidate->kept &&
           (candidate->rank < decision->demote_heat_max ||
            (candidate->rank == decision->demote_heat_max &&
             candidate->lot >= decision->spared_share)) &&
           warm_stored_len(&candidate->item) >= decision->demote_value_len_min;
}

/* TIERS_NOT_FOUND: its frame is damaged, and it stays. Reads and the scrubber report that. */
static int candidate_append(struct demote_batch *batch, struct demote_candidate *candidate)
{
    struct tiers *tiers = batch->mover->tiers;
    const struct warm_item *item = &candidate->item;
    if (warm_stored_len(item) >= LARGE_VALUE_MIN) {
        warm_value_prefetch(item);
    }
    const void *value = NULL;
    int error = warm_value(batch->read, item, &value);
    if (error) {
        return error == TIERS_CORRUPT ? TIERS_NOT_FOUND : error;
    }
    const struct cold_frame frame = {.bytes = item->frame,
                                     .n_bytes = item->frame_len,
                                     .dictionary = warm_frame_dictionary(tiers->warm, item)};
    return cold_append_frame(tiers->cold, TIERS_SPACE_USER, candidate->key, candidate->key_len,
                             &item->meta, value, item->value_len, &frame, &candidate->location);
}

/* Appends the cold values. If the cold tier asks for a sync, the batch ends there. Meanwhile it
 * collects most of `ahead` (may be NULL). So the copies come at a pace that suits the disk, and the
 * disk has work while the next batch is collected. */
static int batch_append(struct demote_batch *batch, struct demote_batch *ahead)
{
    for (size_t i = 0; i < batch->n; i++) {
        if (ahead != NULL && i % APPENDED_AT_ONCE == APPENDED_AT_ONCE - 1) {
            collect_up_to(ahead, ahead->n + COLLECTED_AT_ONCE);
        }
        struct demote_candidate *candidate = &batch->candidates[i];
        const struct warm_item *item = &candidate->item;
        if (i + VALUES_AHEAD < batch->n &&
            candidate_is_cold(batch, &batch->candidates[i + VALUES_AHEAD])) {
            const struct warm_item *soon = &batch->candidates[i + VALUES_AHEAD].item;
            prefetch_bytes(warm_stored_bytes(soon), warm_stored_len(soon));
        }
        if (!candidate_is_cold(batch, candidate)) {
            remainder_add(batch, candidate);
            continue;
        }
        int error = candidate_append(batch, candidate);
        if (error == TIERS_NOT_FOUND) {
            continue;
        }
        if (error == TIERS_BUSY && i > 0) {
            batch->n = i;
            batch->last = false;
            return 0;
        }
        if (error) {
            return error;
        }
        candidate->chosen = true;
        remainder_add(batch, candidate);
        batch->chosen_keys++;
        batch->chosen_bytes += item->value_len;
        batch->chosen_room += candidate->room;
    }
    return 0;
}

/* Moves the hand behind the batch. */
static void hand_move(const struct demote_batch *batch)
{
    struct demote_hand *hand = &batch->mover->hand;
    if (batch->n > 0) {
        const struct demote_candidate *last = &batch->candidates[batch->n - 1];
        assert(last->key_len <= TIERS_LONG_KEY_BYTES_MAX);
        memcpy(hand->key, last->key, last->key_len);
        hand->key_len = last->key_len;
    }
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
        snapshot_end(batch);
    }
}

/* Shortens a batch that was collected ahead, if less has to leave by now. */
static void batch_cut(struct demote_batch *batch)
{
    uint64_t bytes = 0;
    uint64_t room = 0;
    size_t n = 0;
    while (n < batch->n && !batch_is_full(n, bytes, room, &batch->decision)) {
        const struct demote_candidate *candidate = &batch->candidates[n++];
        if (!candidate->item.cold) {
            bytes += candidate->item.value_len;
            room += candidate->room;
        }
    }
    if (n < batch->n) {
        batch->n = n;
        batch->bytes = bytes;
        batch->room = room;
        batch->last = false;
    }
}

/* Appends the batch. Collects the following items into `ahead` (may be NULL). */
static void append_and_collect(struct demote_batch *batch, struct demote_batch *ahead)
{
    size_t n = batch->n;
    hand_move(batch);
    if (ahead != NULL) {
        /* The bytes that earlier batches free are known only when it is prepared. */
        collect_begin(ahead, 0);
        ahead->collected = true;
    }
    batch->copies.step = COPIES_APPEND;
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
        /* The histogram now has this batch's heat. That matters most for the very first batch. */
        hand_decide(batch);
        batch->decision = batch->mover->hand.decision;
        batch_cut(batch);
        append_and_collect(batch, batch->last ? NULL : ahead);
    }
    copies_sync(&batch->copies, batch->mover->tiers->cold, batch->chosen_keys > 0);
}

/* ---- Pointing ---- */

/* Whether the item still is the one that was appended. `now` comes from the transaction that
 * changes it. */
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

/* Moves the pointers of keys above a length, one by one. */
static int candidates_point(struct warm_write *write, const struct demote_batch *batch,
                            size_t above_len)
{
    int error = 0;
    for (size_t i = 0; i < batch->n && error == 0; i++) {
        if (batch->candidates[i].chosen && batch->candidates[i].key_len > above_len) {
            error = candidate_point(write, &batch->candidates[i]);
        }
    }
    return error;
}

struct pointing {
    const struct demote_batch *batch;
    size_t next; /* Next candidate. Candidates and items are both in key order */
};

static int keys_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);
    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

/* Prefetches an item whose page is about to be copied. Large values lie on overflow pages, which
 * stay. */
static void item_prefetch(const struct demote_candidate *candidate)
{
    const struct warm_item *item = &candidate->item;
    bool in_leaf = !item->cold && warm_stored_len(item) <= LEAF_VALUE_MAX;
    prefetch_bytes(candidate->key, candidate->key_len + (in_leaf ? warm_stored_len(item) : 0));
}

/* See warm_repack_change. */
static bool item_point(void *context, const struct warm_stored *stored, struct warm_item *ret_item)
{
    struct pointing *pointing = context;
    const struct demote_batch *batch = pointing->batch;
    int order = 1;
    if (pointing->next + ITEMS_AHEAD < batch->n) {
        item_prefetch(&batch->candidates[pointing->next + ITEMS_AHEAD]);
    }
    while (pointing->next < batch->n) {
        const struct demote_candidate *candidate = &batch->candidates[pointing->next];
        order = keys_compare(candidate->key, candidate->key_len, stored->key, stored->key_len);
        if (order >= 0) {
            break;
        }
        pointing->next++;
    }
    if (order != 0) {
        return false;
    }
    const struct demote_candidate *candidate = &batch->candidates[pointing->next++];
    if (!candidate->chosen || !warm_stored_is(stored, &candidate->item)) {
        return false;
    }
    *ret_item = candidate->item;
    ret_item->cold = true;
    ret_item->value = NULL;
    ret_item->location = candidate->location;
    return true;
}

int demote_batch_point(const struct demote_batch *batch)
{
    struct mover *mover = batch->mover;
    struct warm_write *write = NULL;
    int error = warm_write_begin(mover->tiers->warm, &write);
    if (error) {
        return error;
    }
    if (batch->decision.repack_always || batch->chosen_bytes * REPACK_SHARE >= batch->bytes) {
        const struct demote_candidate *first = &batch->candidates[0];
        const struct demote_candidate *last = &batch->candidates[batch->n - 1];
        struct pointing pointing = {.batch = batch};
        error = candidates_point(write, batch, TIERS_KEY_BYTES_MAX);
        if (error == 0) {
            error = warm_repack(write, TIERS_SPACE_USER, first->key, first->key_len, last->key,
                                last->key_len, item_point, &pointing);
        }
    } else {
        error = candidates_point(write, batch, 0);
    }
    return mover_copies_commit(mover, write, error);
}
