/* Keeps the active generation (the newest batch of unflushed records) in key order for scans, as a
 * few sorted arrays called runs (dirty_order.h).
 *
 * 1. dirty_order_update collects the records that were added or replaced since its last call into a
 *    new run.
 * 2. The scan sorts that run with dirty_run_sort, while writes go on.
 * 3. dirty_order_join merges the newest runs if their lengths are similar.
 *
 * Fails only if out of memory.
 */
#include "hot/dirty_order.h"

#include "base/array.h"
#include "hot/dirty.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A run is merged with the next older run, unless the older run is at least this many times as
 * long. */
#define OLDER_RUN_FACTOR 2

void dirty_order_open(struct dirty_order *order)
{
    *order = (struct dirty_order){0};
    pthread_mutex_init(&order->mutex, NULL);
}

void dirty_order_close(struct dirty_order *order)
{
    dirty_order_clear(order);
    free(order->changed);
    pthread_mutex_destroy(&order->mutex);
}

/* ---- Runs ---- */

static struct dirty_run *run_new(size_t n_max)
{
    struct dirty_run *run = malloc(sizeof(*run) + n_max * sizeof(const struct tiers_record *));
    if (run != NULL) {
        atomic_init(&run->references, 1);
        pthread_mutex_init(&run->mutex, NULL);
        run->sorted = false;
        run->n = 0;
    }
    return run;
}

void dirty_run_release(struct dirty_run *run)
{
    if (atomic_fetch_sub(&run->references, 1) == 1) {
        pthread_mutex_destroy(&run->mutex);
        free(run);
    }
}

void dirty_run_sort(struct dirty_run *run)
{
    pthread_mutex_lock(&run->mutex);
    if (!run->sorted) {
        dirty_records_sort(run->records, run->n);
    }
    run->sorted = true;
    pthread_mutex_unlock(&run->mutex);
}

/* Merges two sorted runs into a new run. If both have a key, the newer record wins. Returns NULL if
 * out of memory. */
static struct dirty_run *runs_merge(const struct dirty_run *older, const struct dirty_run *newer)
{
    struct dirty_run *merged = run_new(older->n + newer->n);
    if (merged == NULL) {
        return NULL;
    }
    size_t i = 0;
    size_t j = 0;
    while (i < older->n && j < newer->n) {
        const struct tiers_record *record = newer->records[j];
        int order = dirty_compare(older->records[i], (enum tiers_space)record->space,
                                  tiers_record_key(record), record->key_len);
        merged->records[merged->n++] = order < 0 ? older->records[i] : record;
        i += order <= 0;
        j += order >= 0;
    }
    for (; i < older->n; i++) {
        merged->records[merged->n++] = older->records[i];
    }
    for (; j < newer->n; j++) {
        merged->records[merged->n++] = newer->records[j];
    }
    merged->sorted = true;
    return merged;
}

/* ---- Making runs ---- */

static size_t changed_count(const struct dirty_order *order)
{
    size_t n = 0;
    for (size_t i = 0; i < (order->n_taken + 63) / 64; i++) {
        n += (size_t)__builtin_popcountll(order->changed[i]);
    }
    return n;
}

/* Grows the bitmap `changed` to at least `n` bits. The new bits are 0. */
static int changed_reserve(struct dirty_order *order, size_t n)
{
    const size_t before = order->n_words;
    if (!array_reserve(&order->changed, &order->n_words, (n + 63) / 64)) {
        return TIERS_NO_MEMORY;
    }
    if (order->n_words > before) {
        memset(order->changed + before, 0, (order->n_words - before) * sizeof(*order->changed));
    }
    return 0;
}

/* Appends the records that are marked in the bitmap `changed` to `run`, and clears their bits. */
static void changed_take(struct dirty_order *order, const struct tiers_record *const *records,
                         struct dirty_run *run)
{
    for (size_t i = 0; i < (order->n_taken + 63) / 64; i++) {
        for (; order->changed[i] != 0; order->changed[i] &= order->changed[i] - 1) {
            size_t number = 64 * i + (size_t)__builtin_ctzll(order->changed[i]);
            run->records[run->n++] = records[number];
        }
    }
}

int dirty_order_update(struct dirty_order *order, const struct tiers_record *const *records,
                       size_t n)
{
    assert(n >= order->n_taken);
    size_t n_new = changed_count(order) + n - order->n_taken;
    if (n_new == 0) {
        return 0;
    }
    /* If the array of runs is full, drop all runs and put all records into the new one. Other
     * threads may merge runs after this check, but only this function adds a run. */
    pthread_mutex_lock(&order->mutex);
    bool full = order->n_runs == DIRTY_RUNS_MAX;
    pthread_mutex_unlock(&order->mutex);
    if (full) {
        dirty_order_clear(order);
        n_new = n;
    }
    if (changed_reserve(order, n) != 0) {
        return TIERS_NO_MEMORY;
    }
    struct dirty_run *run = run_new(n_new);
    if (run == NULL) {
        return TIERS_NO_MEMORY;
    }
    changed_take(order, records, run);
    memcpy(run->records + run->n, records + order->n_taken,
           (n - order->n_taken) * sizeof(const struct tiers_record *));
    run->n = n_new;
    order->n_taken = n;
    pthread_mutex_lock(&order->mutex);
    order->runs[order->n_runs++] = run;
    pthread_mutex_unlock(&order->mutex);
    return 0;
}

void dirty_order_clear(struct dirty_order *order)
{
    if (order->n_taken == 0) {
        return;
    }
    memset(order->changed, 0, order->n_words * sizeof(*order->changed));
    order->n_taken = 0;
    pthread_mutex_lock(&order->mutex);
    while (order->n_runs > 0) {
        dirty_run_release(order->runs[--order->n_runs]);
    }
    pthread_mutex_unlock(&order->mutex);
}

/* ---- Reading and merging runs ---- */

size_t dirty_order_runs(struct dirty_order *order, struct dirty_run *runs[DIRTY_RUNS_MAX])
{
    pthread_mutex_lock(&order->mutex);
    size_t n = order->n_runs;
    for (size_t i = 0; i < n; i++) {
        runs[i] = order->runs[i];
        atomic_fetch_add(&runs[i]->references, 1);
    }
    pthread_mutex_unlock(&order->mutex);
    return n;
}

/* Replaces `runs` in order->runs by `merged`. Does nothing if they are no longer there, because
 * another thread has merged them or the generation was frozen. */
static void runs_replace(struct dirty_order *order, struct dirty_run *const *runs, size_t n,
                         struct dirty_run *merged)
{
    pthread_mutex_lock(&order->mutex);
    for (size_t at = 0; at + n <= order->n_runs; at++) {
        if (memcmp(order->runs + at, runs, n * sizeof(struct dirty_run *)) == 0) {
            for (size_t i = at; i < at + n; i++) {
                dirty_run_release(order->runs[i]);
            }
            atomic_fetch_add(&merged->references, 1);
            order->runs[at] = merged;
            order->n_runs -= n - 1;
            memmove(order->runs + at + 1, order->runs + at + n,
                    (order->n_runs - at - 1) * sizeof(struct dirty_run *));
            break;
        }
    }
    pthread_mutex_unlock(&order->mutex);
}

size_t dirty_order_join(struct dirty_order *order, struct dirty_run *runs[], size_t n)
{
    if (n == 0) {
        return 0;
    }
    struct dirty_run *merged = NULL;
    size_t first = n - 1;
    for (size_t total = runs[first]->n; first > 0 && runs[first - 1]->n < OLDER_RUN_FACTOR * total;
         first--) {
        const struct dirty_run *newer = merged != NULL ? merged : runs[first];
        struct dirty_run *larger = runs_merge(runs[first - 1], newer);
        if (merged != NULL) {
            dirty_run_release(merged);
        }
        merged = larger;
        if (merged == NULL) {
            return n;
        }
        total = merged->n;
    }
    if (merged == NULL) {
        return n;
    }
    runs_replace(order, runs + first, n - first, merged);
    for (size_t i = first; i < n; i++) {
        dirty_run_release(runs[i]);
    }
    runs[first] = merged;
    return first + 1;
}
