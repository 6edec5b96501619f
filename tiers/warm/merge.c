/* Chooses the runs and keys that each step of a merge takes. See warm/merge.h; warm/merge_range.c
 * moves the entries.
 *
 * A minor merge:
 * 1. Find a *group*: at least four of the newest runs, of which the oldest is small beside the
 *    others together.
 * 2. Insert an empty target run just before the group.
 * 3. Each step moves the group's lowest keys into the target. A commit drops the runs that have
 *    become empty.
 *
 * A major merge moves the keys of all runs into the oldest run, the base. Each step starts at the
 * key where the previous step stopped.
 *
 * A failed step aborts its transaction, so the runs are unchanged. After damage, the caller can
 * exclude the unreadable run from minor merges: see warm_runs_freeze.
 *
 * This file also recomputes the Bloom filters of the runs after the index was opened.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/merge.h"

#include "base/number.h"
#include "record/ranges.h"
#include "warm/filter.h"
#include "warm/merge_range.h"
#include "warm/private.h"
#include "warm/source.h"

#include <assert.h>
#include <stdlib.h>

/* A run is merged once the newer ones are this many times its size. So an entry is written once
 * more each time that the size of its run grows fourfold. */
#define NEWER_FACTOR 3
#define GROUP_MIN    (NEWER_FACTOR + 1)
/* When the sizes (`weight`) of runs are compared, a smaller run counts as this many bytes. Merging
 * such small runs costs no more than the commit itself. */
#define WEIGHT_MIN (64u << 10)
/* From this many runs on, the newest runs are merged whatever their sizes. */
#define RUNS_CROWDED 32
/* The most runs that may be frozen: excluded from minor merges after damage. More would leave no
 * room for a group to merge. */
#define FROZEN_MAX (WARM_RUNS_URGENT - GROUP_MIN)

/* Merges a range and commits. Ends the transaction after a failure too. */
static int range_step(struct warm_write *write, struct warm_range *range)
{
    assert(range->end <= write->view.runs->n);
    write->cause = range->target == 0 ? WARM_CAUSE_MAJOR_MERGE : WARM_CAUSE_MINOR_MERGE;
    const int error = warm_merge_range(write, range);
    if (error) {
        warm_write_abort(write);
        return error;
    }
    /* Store the major merge's position in the list of runs. Look-ups rely on that position, so it
     * must change together with the commit. */
    if (range->target == 0 && range->last == NULL) {
        struct warm_merge_progress *progress = &write->view.runs->progress;
        progress->next = *range->progress;
        if (range->is_done && range->pause != NULL) {
            warm_name_key_set(&progress->next, range->pause);
        } else {
            progress->rounds += range->is_done;
        }
    }
    return warm_write_commit(write);
}

/* ---- Minor merges: joining the newest runs ---- */

/* Returns the index of the oldest run that a minor merge may take. */
static size_t first_unfrozen(const struct warm *warm)
{
    return number_max(warm->n_frozen, 1);
}

/* Returns the index after the newest run that is being merged. If no minor merge is under way,
 * returns the index after the base and the frozen runs. */
static size_t merged_end(const struct warm *warm, const struct warm_runs *runs)
{
    size_t end = runs->n;
    while (end > first_unfrozen(warm) && runs->runs[end - 1].into == 0) {
        end--;
    }
    return end;
}

/* Excludes the unreadable run and all older runs from minor merges. Also excludes all runs of the
 * minor merges that are under way, because such a merge cannot be split. */
bool warm_runs_freeze(struct warm *warm)
{
    const struct warm_runs *runs = warm->runs;
    size_t place = first_unfrozen(warm);
    while (place < runs->n && runs->runs[place].id != warm->unreadable_run) {
        place++;
    }
    warm->n_frozen = number_max(number_min(place + 1, runs->n), merged_end(warm, runs));
    warm->unreadable_run = 0;
    return warm->n_frozen <= FROZEN_MAX;
}

/* Returns the index of the oldest run of a new minor merge, or 0 if none is due. Runs that are
 * added during a long merge get a merge of their own, which runs first. */
static size_t group_find(const struct warm *warm, const struct warm_runs *runs, size_t runs_max)
{
    const size_t least = merged_end(warm, runs);
    uint64_t newer = 0;
    size_t first = 0;
    if (runs->n <= runs_max || runs->n == WARM_RUNS_MAX) {
        return 0;
    }
    for (size_t i = runs->n; i-- > least;) {
        const uint64_t weight =
            runs->runs[i].weight > WEIGHT_MIN ? runs->runs[i].weight : WEIGHT_MIN;
        if (runs->n - i >= GROUP_MIN &&
            (weight * NEWER_FACTOR <= newer || (first == 0 && runs->n >= RUNS_CROWDED))) {
            first = i;
        }
        newer += weight;
    }
    return first;
}

bool warm_minor_due(const struct warm *warm, size_t runs_max)
{
    return merged_end(warm, warm->runs) > first_unfrozen(warm) ||
           group_find(warm, warm->runs, runs_max) != 0;
}

/* Starts a minor merge of the runs from `first` on: inserts an empty target run before them, with a
 * filter that is large enough for all their keys. */
static int group_begin(struct warm_runs *runs, size_t first)
{
    assert(first > 0 && first + GROUP_MIN <= runs->n);
    struct warm_run target = {.id = warm_runs_id_free(runs), .is_filtered = true};
    uint64_t entries = 0;
    for (size_t i = first; i < runs->n; i++) {
        assert(runs->runs[i].into == 0);
        runs->runs[i].into = target.id;
        entries += runs->runs[i].entries;
    }
    if ((target.filter = warm_filter_new(entries)) == NULL) {
        return TIERS_NO_MEMORY;
    }
    warm_runs_insert(runs, first, &target);
    return 0;
}

int warm_minor_step(struct warm *warm, size_t runs_max, uint64_t bytes)
{
    struct warm_write *write = NULL;
    int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    struct warm_runs *runs = write->view.runs;
    const size_t first = group_find(warm, runs, runs_max);
    if (first != 0) {
        error = group_begin(runs, first);
    }
    struct warm_name progress;
    struct warm_range range = {
        .end = merged_end(warm, runs), .bytes = bytes, .progress = &progress};
    if (error || range.end <= first_unfrozen(warm)) {
        warm_write_abort(write);
        return error;
    }
    range.target = range.end - 1;
    while (runs->runs[range.target].into != 0) {
        range.target--;
    }
    assert(range.target > 0);
    assert(runs->runs[range.target].id == runs->runs[range.end - 1].into);
    /* Always start at the lowest key: earlier steps have removed the keys that they merged. */
    warm_name_set(&progress, TIERS_SPACE_USER, NULL, 0);
    return range_step(write, &range);
}

/* ---- Major merges: moving keys from all runs into the oldest run ---- */

static int major_step(struct warm *warm, struct warm_range *range)
{
    struct warm_write *write = NULL;
    const int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    range->end = write->view.runs->n;
    range->takes_rows = true;
    range->is_done = range->end == 0;
    if (range->is_done) {
        return warm_write_commit(write);
    }
    return range_step(write, range);
}

int warm_major_step(struct warm *warm, uint64_t bytes, bool *ret_is_last)
{
    return warm_major_step_to(warm, NULL, 0, bytes, ret_is_last);
}

int warm_major_step_to(struct warm *warm, const void *key, size_t key_len, uint64_t bytes,
                       bool *ret_is_last)
{
    struct warm_name progress = warm->runs->progress.next, name;
    warm_name_set(&name, TIERS_SPACE_USER, key, key_len);
    const MDB_val first = warm_name_key(&progress), pause = warm_name_key(&name);
    struct warm_range range = {.bytes = bytes,
                               .pause = warm_val_compare(&first, &pause) < 0 ? &pause : NULL,
                               .progress = &progress};
    const int error = major_step(warm, &range);
    if (error == 0) {
        *ret_is_last = range.is_done && range.pause == NULL;
    }
    return error;
}

struct warm_span *warm_span_new(const struct record_range *range)
{
    struct warm_span *span = malloc(sizeof(*span));
    if (span != NULL) {
        warm_name_set(&span->first, TIERS_SPACE_USER, range->from.bytes,
                      number_min(range->from.len, TIERS_LONG_KEY_BYTES_MAX));
        warm_name_set(&span->last, range->to.len > 0 ? TIERS_SPACE_USER : TIERS_SPACE_SYSTEM,
                      range->to.bytes, number_min(range->to.len, TIERS_LONG_KEY_BYTES_MAX));
    }
    return span;
}

struct warm_span *warm_span_new_kept(void)
{
    struct warm_span *span = malloc(sizeof(*span));
    if (span != NULL) {
        warm_name_set(&span->first, WARM_SPACE_KEPT, NULL, 0);
        warm_name_set(&span->last, (enum tiers_space)(WARM_SPACE_KEPT + 1), NULL, 0);
    }
    return span;
}

int warm_span_step(struct warm *warm, struct warm_span *span, uint64_t bytes, bool *ret_is_done)
{
    struct warm_name progress = span->first;
    const MDB_val last = warm_name_key(&span->last);
    struct warm_range range = {.bytes = bytes, .last = &last, .progress = &progress};
    const int error = major_step(warm, &range);
    if (error == 0) {
        span->first = progress;
        *ret_is_done = range.is_done;
    }
    return error;
}

void warm_tombstones_report(struct warm *warm, const struct warm_name *first, const MDB_val *last)
{
    static const unsigned char behind_all = UINT8_MAX;
    const MDB_val end = last != NULL ? *last : warm_val(&behind_all, 1);
    pthread_mutex_lock(&warm->mutex);
    if (!warm->tombstones.is_noted) {
        warm->tombstones.is_noted = true;
        warm->tombstones.span.first = *first;
        warm_name_key_set(&warm->tombstones.span.last, &end);
    }
    pthread_mutex_unlock(&warm->mutex);
}

bool warm_tombstones_due(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    const bool is_noted = warm->tombstones.is_noted;
    pthread_mutex_unlock(&warm->mutex);
    return is_noted;
}

/* Merges the next part of the range in which a reader has reported many tombstones. Uses
 * `tombstones.span` without the mutex, because readers do not change it while `is_noted` is set. */
int warm_tombstones_step(struct warm *warm, uint64_t bytes)
{
    bool is_done = false;
    const int error = warm_span_step(warm, &warm->tombstones.span, bytes, &is_done);
    if (error == 0) {
        pthread_mutex_lock(&warm->mutex);
        warm->tombstones.is_noted = !is_done;
        pthread_mutex_unlock(&warm->mutex);
    }
    return error;
}

uint64_t warm_lists_take(struct warm *warm)
{
    return atomic_exchange_explicit(&warm->lists, 0, memory_order_relaxed);
}

/* ---- Converting the blocks that no merge has changed ---- */

bool warm_convert_due(const struct warm *warm)
{
    return !warm->is_converted;
}

int warm_convert_step(struct warm *warm, uint64_t bytes)
{
    assert(warm_convert_due(warm));
    struct warm_write *write = NULL;
    int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    struct warm_name progress = warm->last_converted;
    if (progress.len == 0) {
        warm_name_set(&progress, TIERS_SPACE_USER, NULL, 0);
    }
    struct warm_range range = {.end = 1, .bytes = bytes, .progress = &progress};
    write->cause = WARM_CAUSE_MAJOR_MERGE;
    error = warm_merge_range_convert(write, &range);
    if (error == 0 && range.is_done) {
        error = warm_write_error(write, warm_converted_put(warm, write->view.txn));
    }
    if (error || (!range.is_done && write->changed_bytes == 0)) {
        warm_write_abort(write);
    } else {
        error = warm_write_commit(write);
    }
    if (error == 0) {
        warm->last_converted = progress;
        warm->is_converted = range.is_done;
    }
    return error;
}

/* ---- Recomputing the Bloom filters of the runs ---- */

/* Returns the index of the newest run whose filter is incomplete, or 0 if there is none. */
static size_t unfiltered_find(const struct warm_runs *runs)
{
    size_t i = runs->n > 0 ? runs->n - 1 : 0;
    while (i > 0 && runs->runs[i].is_filtered) {
        i--;
    }
    return i;
}

bool warm_filters_due(const struct warm *warm)
{
    return unfiltered_find(warm->runs) >= first_unfrozen(warm);
}

/* Adds the run's keys after `progress` to its filter, until *bytes is used up. Starts at the first
 * key if `progress` has another run id. Returns TIERS_NOT_FOUND once the filter is complete. */
static int filter_fill(struct warm_view *view, const struct warm_run *run,
                       struct warm_name *progress, uint64_t *bytes)
{
    assert(run->filter != NULL && !run->is_filtered);
    struct warm_source source;
    if (progress->bytes[0] != run->id) {
        warm_name_set(progress, TIERS_SPACE_USER, NULL, 0);
    }
    const MDB_val after = warm_name_key(progress);
    warm_source_begin(&source, run->id);
    int error = warm_source_enter(&source, view, &after, true);
    while (error == 0 && !source.is_done) {
        warm_filter_add(run->filter, warm_filter_hash(&source.entry.key));
        if (warm_block_is_at_end(&source.block)) {
            *bytes -= *bytes < WARM_BLOCK_BYTES_MAX ? *bytes : WARM_BLOCK_BYTES_MAX;
            if (*bytes == 0) {
                *progress = source.name;
                return 0;
            }
        }
        error = warm_source_next(&source, view);
    }
    if (error) {
        return error;
    }
    return TIERS_NOT_FOUND;
}

/* Fills the incomplete filters, newest run first, and publishes a new list of runs. Older snapshots
 * keep their old list, and must not use these filters: in such a snapshot, a run may still have
 * keys that a merge has since moved out, and that the filter lacks. */
int warm_filters_step(struct warm *warm, uint64_t bytes)
{
    struct warm_read *read = NULL;
    struct warm_runs *runs = warm_runs_copy(warm->runs);
    if (runs == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = warm_snapshot_open(warm, &read);
    while (error == 0 && bytes > 0 && unfiltered_find(runs) != 0) {
        struct warm_run *run = &runs->runs[unfiltered_find(runs)];
        error = filter_fill(warm_read_view(read), run, &warm->last_filtered, &bytes);
        run->is_filtered = error == TIERS_NOT_FOUND;
        error = run->is_filtered ? 0 : error;
        warm->unreadable_run = error ? run->id : 0;
    }
    warm_read_close(read);
    if (error == 0) {
        pthread_mutex_lock(&warm->mutex);
        struct warm_runs *before = warm->runs;
        warm->runs = runs;
        runs = before;
        pthread_mutex_unlock(&warm->mutex);
    }
    warm_runs_release(runs);
    return error;
}
