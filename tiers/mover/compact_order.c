/* Compaction in key order: brings the cold values of neighbouring keys together (see compact.h).
 * Runs on the mover thread. One *pass* has these stages:
 *
 * - SURVEY walks through the index, and plans which *groups* of segments to merge (compact_plan.h).
 * - COLLECT walks through the index again, and notes records of the current group, as many as fit
 *   into memory.
 * - READ reads these records in disk order.
 * - WRITE appends them in key order, and points the index to the copies (compact_batch.h).
 * - DROP waits until the group's empty segments are deleted, and begins the next group.
 *
 * Each step of a stage is short, and no snapshot of the index stays open between steps. This file
 * deletes nothing: compact.c deletes the segments that have become empty, and compacts those that
 * still have some live records.
 *
 * Failures: a segment that cannot be read leaves its group, and is noted as damaged
 * (repair/damaged_segments.h). Any other failure, or a disk that is short of space, ends the work. A
 * later pass finds the remaining work, also after a crash.
 */
#include "base/number.h"
#include "cold/gather.h"
#include "mover/compact_batch.h"
#include "mover/compact_plan.h"
#include "mover/private.h"
#include "tiers/repair.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A pass begins automatically once demotion has added 1/GROWTH_SHARE of the cold tier's size, and
 * at least one segment. That is checked every CHECK_MS. An explicit request gets up to PASSES_ASKED
 * passes. */
#define GROWTH_SHARE 4
#define CHECK_MS     600000
#define PASSES_ASKED 4

/* Memory for sorting records. OWN_BYTES is always available: compact.c would use that much to
 * prepare batches ahead, which this merge does not do. Further memory (LENT_BYTES_*) is borrowed
 * from the hot tier's budget. */
#define OWN_BYTES         (8u << 20)
#define LENT_BYTES_WANTED (56u << 20)
#define LENT_BYTES_MAX    (248u << 20)

#define STEP_KEYS  16384
#define STEP_READS 4
/* An automatic pass pauses after each step, for REST_FACTOR times the step's duration. A requested
 * pass pauses only while clients read the cold disk, and only for as long as the step took. */
#define REST_FACTOR 4
#define REST_MS_MAX 2000

/* The stages of a pass. SURVEY runs once. Each group repeats COLLECT, READ and WRITE, and ends with
 * DROP. */
enum stage { STAGE_SURVEY, STAGE_COLLECT, STAGE_READ, STAGE_WRITE, STAGE_DROP };

struct compact_pass {
    enum stage stage;
    struct compact_plan *plan;
    struct compact_batch *batch;
    struct cold_gather *gather; /* Buffer for the group's records; NULL before the first group */
    /* Position of the walk through the index: the last key that it has visited. */
    enum tiers_space space;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    size_t key_len;
    bool is_at_end;
};

/* ---- Beginning and ending a pass, and choosing its next group of segments ---- */

static void memory_borrow(struct tiers *tiers, uint64_t bytes)
{
    tiers->lent_bytes = bytes;
    engine_memory_reserve(tiers);
}

static void pass_end(struct mover *mover)
{
    struct compact_pass *pass = mover->compaction.order.pass;
    if (pass != NULL) {
        compact_plan_free(pass->plan);
        compact_batch_close(pass->batch);
        cold_gather_free(pass->gather);
        free(pass);
        mover->compaction.order.pass = NULL;
        memory_borrow(mover->tiers, 0);
        mover_compact_soon(mover);
    }
}

void mover_order_end(struct mover *mover)
{
    pass_end(mover);
    mover->compaction.order.passes_left = 0;
    mover->compaction.order.is_asked = false;
}

/* Ends the merge, and stores the error. TIERS_NO_SPACE does not count as a failure: ordinary
 * compaction runs next, and needs less free space. */
void mover_order_fail(struct mover *mover, int error)
{
    if (error != TIERS_NO_SPACE) {
        mover->compaction.order.failure = error;
    }
    mover_order_end(mover);
}

static int pass_begin(struct mover *mover)
{
    struct warm_segment *segments = NULL;
    size_t n = 0, n_sound = 0;
    const int error = warm_segments(mover->tiers->warm, &segments, &n);
    if (error) {
        return error;
    }
    for (size_t i = 0; i < n; i++) {
        if (!damaged_segment_is_noted(mover, segments[i].id)) {
            segments[n_sound++] = segments[i];
        }
    }
    struct compact_pass *pass = mover->compaction.order.pass = calloc(1, sizeof(*pass));
    if (pass != NULL) {
        pass->plan = compact_plan_new(segments, n_sound);
        pass->batch = compact_batch_open(mover);
        pass->space = TIERS_SPACE_USER;
    }
    free(segments);
    return pass != NULL && pass->plan != NULL && pass->batch != NULL ? 0 : TIERS_NO_MEMORY;
}

/* Returns how many bytes of the cold disk a merge may use for copies. Returns 0 if the SSD or the
 * cold disk is short of space. */
static uint64_t room_bytes(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    const uint64_t kept_bytes = tiers->kept_free_bytes;
    if (tiers_no_space(tiers) || warm_disk_free_bytes(tiers->warm) / 2 < kept_bytes) {
        return 0;
    }
    mover_cold_enter(mover);
    const uint64_t bytes = cold_room_spare(tiers->cold, kept_bytes) / 4 * 3;
    mover_cold_leave(mover);
    return bytes;
}

/* Begins the next group, or ends the pass. */
static void group_next(struct mover *mover, struct compact_pass *pass)
{
    struct tiers *tiers = mover->tiers;
    struct compact_order *order = &mover->compaction.order;
    const uint64_t wanted = number_max(tiers->budgets.hot_bytes / 8, LENT_BYTES_WANTED);
    uint64_t lent = number_min(number_min(wanted, LENT_BYTES_MAX), engine_memory_spare(tiers));
    const uint64_t bytes = compact_plan_next(pass->plan, OWN_BYTES + lent, room_bytes(mover));
    if (bytes == 0) {
        order->passes_left = pass->gather != NULL ? order->passes_left - 1 : 0;
        pass_end(mover);
        return;
    }
    /* Close the segment that currently takes new records, so that no record is copied into a
     * segment that is about to be merged too. */
    mover_cold_enter(mover);
    cold_seal(tiers->cold);
    mover_cold_leave(mover);
    lent = number_min(lent, bytes);
    cold_gather_free(pass->gather);
    memory_borrow(tiers, lent);
    pass->gather = cold_gather_new(tiers->cold, OWN_BYTES + lent);
    pass->stage = STAGE_COLLECT;
    /* Begin with the replaced versions that are kept for the history. Otherwise they would keep
     * segments alive whose other records have already moved. */
    pass->space = WARM_SPACE_KEPT;
    pass->key_len = 0;
    pass->is_at_end = false;
    if (pass->gather == NULL) {
        mover_order_fail(mover, TIERS_NO_MEMORY);
    }
}

/* ---- One step of work for each stage of a pass ---- */

/* Visits up to STEP_KEYS further keys. Passes their cold locations to the plan (SURVEY), or notes
 * them for reading (COLLECT). Returns TIERS_NOT_FOUND at the end of the current key space. */
static int keys_walk(struct compact_pass *pass, struct warm_read *read)
{
    if (pass->space == WARM_SPACE_KEPT && !warm_read_has_kept(read)) {
        return TIERS_NOT_FOUND;
    }
    for (unsigned i = 0; i < STEP_KEYS; i++) {
        const void *key = NULL;
        size_t key_len = 0;
        struct warm_item item;
        const int error =
            warm_next_readable(read, pass->space, pass->key_len > 0 ? pass->key : NULL,
                               pass->key_len, &key, &key_len, &item);
        if (error) {
            return error;
        }
        if (item.cold && pass->stage == STAGE_SURVEY) {
            compact_plan_see(pass->plan, &item.location, item.value_len);
        } else if (item.cold && compact_plan_has(pass->plan, item.location.segment, false) &&
                   !cold_gather_add(pass->gather, &item.location, key, key_len, item.value_len)) {
            pass->stage = STAGE_READ;
            return 0;
        }
        memcpy(pass->key, key, key_len);
        pass->key_len = key_len;
    }
    return 0;
}

/* Does one step of the SURVEY or COLLECT stage. At the end of a key space, advances to the next
 * space or stage. */
static void walk_step(struct mover *mover, struct compact_pass *pass)
{
    int error = warm_read_begin(pass->batch->read);
    if (error == 0) {
        error = keys_walk(pass, pass->batch->read);
        warm_read_end(pass->batch->read);
    }
    if (error == 0) {
        return;
    }
    if (error != TIERS_NOT_FOUND) {
        mover_index_failed(mover, error, "the cold keys could not be listed");
        mover_order_fail(mover, error);
    } else if (pass->stage == STAGE_SURVEY) {
        group_next(mover, pass);
    } else if (pass->space == WARM_SPACE_KEPT) {
        pass->space = TIERS_SPACE_USER;
        pass->key_len = 0;
    } else {
        pass->is_at_end = true;
        pass->stage = STAGE_READ;
    }
}

static void segment_failed(struct mover *mover, uint64_t id, int error)
{
    if (error != TIERS_CORRUPT && error != TIERS_IO) {
        mover_order_fail(mover, error);
        return;
    }
    mover->compaction.order.failure = error;
    compact_plan_drop(mover->compaction.order.pass->plan, id);
    if (!damaged_segment_is_noted(mover, id)) {
        damaged_segment_note(mover, id, DAMAGED_SEGMENT_UNTRIED);
    }
}

static void read_step(struct mover *mover, struct compact_pass *pass)
{
    uint64_t bytes = 0, segment = 0;
    int status = 0;
    mover_cold_enter(mover);
    for (unsigned i = 0; i < STEP_READS && status == 0; i++) {
        status = cold_gather_read(pass->gather, &bytes, &segment);
    }
    mover_cold_leave(mover);
    rate_pay(&mover->compaction.rate, bytes);
    if (status == TIERS_NOT_FOUND) {
        pass->stage = STAGE_WRITE;
    } else if (status != 0 && status != TIERS_STALE) {
        segment_failed(mover, segment, status);
    }
}

static void write_step(struct mover *mover, struct compact_pass *pass)
{
    struct compact_batch *batch = pass->batch;
    compact_batch_gather(batch, pass->gather);
    int error = compact_batch_take(batch);
    if (error) {
        mover_order_fail(mover, error);
        return;
    }
    error = compact_batch_point(batch);
    if (error) {
        mover_order_fail(mover, error);
    } else if (batch->scan_status == TIERS_NOT_FOUND && pass->is_at_end) {
        pass->stage = STAGE_DROP;
    } else if (batch->scan_status == TIERS_NOT_FOUND) {
        cold_gather_clear(pass->gather);
        pass->stage = STAGE_COLLECT;
    } else if (batch->scan_status != 0) {
        segment_failed(mover, batch->failed_segment, batch->scan_status);
    }
}

/* Begins the next group once compact.c has deleted the empty segments of the current group. The
 * next group needs their disk space. */
static void drop_step(struct mover *mover, struct compact_pass *pass)
{
    struct warm_segment *segments = NULL;
    size_t n = 0;
    bool waits = false;
    const int error = warm_segments(mover->tiers->warm, &segments, &n);
    for (size_t i = 0; error == 0 && i < n; i++) {
        waits |= segments[i].live_bytes == 0 && compact_plan_has(pass->plan, segments[i].id, false);
    }
    free(segments);
    mover_compact_soon(mover);
    if (!waits || mover->compaction.tail_is_dropped) {
        group_next(mover, pass);
    }
}

/* ---- Deciding when a pass begins, and when it pauses ---- */

static void order_begin(struct mover *mover, bool is_asked)
{
    pass_end(mover);
    mover->compaction.order =
        (struct compact_order){.is_asked = is_asked,
                               .passes_left = is_asked ? PASSES_ASKED : 1,
                               .check_ms = engine_now_ms(mover->tiers) + CHECK_MS,
                               .has_begun = true,
                               .demoted_bytes = mover->tiers->counters.demoted_bytes};
}

void mover_order_ask(struct mover *mover)
{
    order_begin(mover, true);
}

int mover_order_status(const struct mover *mover)
{
    const struct compact_order *order = &mover->compaction.order;
    return order->is_asked && order->passes_left > 0 ? TIERS_PENDING : order->failure;
}

bool mover_order_has(const struct mover *mover, uint64_t id)
{
    const struct compact_order *order = &mover->compaction.order;
    return order->pass != NULL && compact_plan_has(order->pass->plan, id, order->is_asked);
}

uint64_t mover_order_wait_ms(const struct mover *mover, uint64_t now_ms)
{
    return number_max(mover->compaction.order.rest_ms, now_ms) - now_ms;
}

/* Begins an automatic pass if the cold tier has grown enough since the last pass. For the first
 * pass after startup, the whole cold tier counts as growth. */
static void order_begin_if_due(struct mover *mover, uint64_t now_ms)
{
    struct compact_order *order = &mover->compaction.order;
    if (order->passes_left > 0 || mover->defragment.phase != DEFRAGMENT_IDLE ||
        now_ms < order->check_ms) {
        return;
    }
    const bool is_first = order->check_ms == 0;
    const uint64_t bytes = cold_bytes(mover->tiers->cold);
    const uint64_t grown =
        order->has_begun ? mover->tiers->counters.demoted_bytes - order->demoted_bytes : bytes;
    order->check_ms = now_ms + CHECK_MS;
    if (!is_first &&
        grown >= number_max(bytes / GROWTH_SHARE, mover->tiers->options.cold_segment_bytes)) {
        order_begin(mover, false);
    }
}

bool mover_order_step(struct mover *mover)
{
    static void (*const steps[])(struct mover *,
                                 struct compact_pass *) = {[STAGE_SURVEY] = walk_step,
                                                           [STAGE_COLLECT] = walk_step,
                                                           [STAGE_READ] = read_step,
                                                           [STAGE_WRITE] = write_step,
                                                           [STAGE_DROP] = drop_step};
    struct tiers *tiers = mover->tiers;
    struct compact_order *order = &mover->compaction.order;
    const uint64_t began_ms = engine_now_ms(tiers);
    order_begin_if_due(mover, began_ms);
    if (order->passes_left == 0 || began_ms < order->rest_ms) {
        return false;
    }
    if (cold_segments(tiers->cold) == 0 || tiers_index_is_damaged(tiers) ||
        room_bytes(mover) == 0) {
        mover_order_end(mover);
        return true;
    }
    if (order->pass == NULL) {
        const int error = pass_begin(mover);
        if (error) {
            mover_order_fail(mover, error);
            return true;
        }
    }
    assert(order->pass != NULL);
    steps[order->pass->stage](mover, order->pass);
    const uint64_t now_ms = engine_now_ms(tiers);
    const uint64_t factor = order->is_asked ? cold_is_in_demand(tiers->cold) : REST_FACTOR;
    order->rest_ms = now_ms + number_min(factor * (now_ms - began_ms), REST_MS_MAX);
    return true;
}
