/* Keeps the active generation, the newest batch of unflushed records (dirty.h), in key order, for
 * scans.
 *
 * Records are sorted only when a scan needs them. The scan first makes a run: a sorted array of the
 * records that were added or replaced since the last run. Scans merge neighbouring runs of similar
 * length, so that few runs remain and each record is seldom moved. A put only checks whether a run
 * has the record that it replaces.
 *
 * A run points to the generation's records, so its user needs a reference to the generation. Below,
 * "exclusive access" means that the caller is the applier (the one thread that changes keys), or
 * has locked the applier out.
 */
#ifndef TIERS_HOT_DIRTY_ORDER_H
#define TIERS_HOT_DIRTY_ORDER_H

#include "tiers/tiers.h"

#include <pthread.h>
#include <stdatomic.h>

#define DIRTY_RUNS_MAX 32

/* Records with different keys. They are sorted once dirty_run_sort has returned. */
struct dirty_run {
    atomic_uint references;
    pthread_mutex_t mutex; /* Guards `sorted`, and the array until it is sorted */
    bool sorted;
    size_t n;
    const struct tiers_record *records[];
};

struct dirty_order {
    /* The first `n_taken` records of the generation's array have been put into runs. Needs
     * exclusive access. */
    size_t n_taken;
    /* A bitmap of the first `n_taken` records. A bit is set if the record was replaced after it
     * entered a run. Needs exclusive access. */
    uint64_t *changed;
    size_t n_words;
    pthread_mutex_t mutex; /* Guards the runs */
    size_t n_runs;
    struct dirty_run *runs[DIRTY_RUNS_MAX]; /* Oldest first */
};

void dirty_order_open(struct dirty_order *order);
void dirty_order_close(struct dirty_order *order);

/* Notes that the record at index `number` of the generation's array is being replaced. Returns true
 * if a run points to the old record, which must then live as long as its generation. Needs
 * exclusive access. */
static inline bool dirty_order_replaces(struct dirty_order *order, size_t number)
{
    if (number >= order->n_taken) {
        return false;
    }
    uint64_t bit = (uint64_t)1 << number % 64;
    bool first = (order->changed[number / 64] & bit) == 0;
    order->changed[number / 64] |= bit;
    return first;
}

/* Adds a run with the records that were added or replaced since the last call. `records` has all
 * `n` records of the generation. Returns 0 or TIERS_NO_MEMORY. Needs exclusive access. */
[[nodiscard]] int dirty_order_update(struct dirty_order *order,
                                     const struct tiers_record *const *records, size_t n);
/* Drops all runs, for example when the generation is frozen. Needs exclusive access. */
void dirty_order_clear(struct dirty_order *order);

/* Stores the current runs in `runs`, oldest first, and takes a reference to each. Returns their
 * number. Any thread. */
size_t dirty_order_runs(struct dirty_order *order, struct dirty_run *runs[DIRTY_RUNS_MAX]);
/* Merges the newest of the `n` sorted runs if their lengths are similar. The merged run replaces
 * them in `runs`, and also in `order` if they are still there. Returns the new length of `runs`.
 * Changes nothing if out of memory. Any thread. */
size_t dirty_order_join(struct dirty_order *order, struct dirty_run *runs[], size_t n);

/* Sorts the run, unless it is sorted already. Any thread with a reference to the run may call this
 * function and the next. */
void dirty_run_sort(struct dirty_run *run);
void dirty_run_release(struct dirty_run *run);

#endif
