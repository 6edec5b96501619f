/* Copies, changes, loads and stores the list of runs, and selects the runs that may contain a key.
 * See warm/runs.h.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/runs.h"

#include "base/damage_site.h"
#include "warm/filter.h"

#include <assert.h>
#include <string.h>

#define TOTALS          (sizeof(struct warm_totals) / sizeof(uint64_t))
#define NUMBERS_PER_RUN 3
#define NUMBERS_MAX     (TOTALS + (size_t)WARM_RUNS_MAX * NUMBERS_PER_RUN)

static_assert(WARM_RUNS_MAX < 64, "a word has a bit for each run, and for each id");

struct warm_runs *warm_runs_copy(const struct warm_runs *runs)
{
    struct warm_runs *copy = calloc(1, sizeof(*copy));
    if (copy == NULL) {
        return NULL;
    }
    atomic_init(&copy->references, 1);
    warm_name_set(&copy->progress.next, TIERS_SPACE_USER, NULL, 0);
    if (runs != NULL) {
        assert(runs->n <= WARM_RUNS_MAX);
        assert(atomic_load(&runs->references) > 0);
        copy->progress = runs->progress;
        copy->transaction = runs->transaction;
        copy->has_kept = runs->has_kept;
        copy->totals = runs->totals;
        copy->n = runs->n;
        memcpy(copy->runs, runs->runs, runs->n * sizeof(*runs->runs));
    }
    for (size_t i = 1; i < copy->n; i++) {
        atomic_fetch_add(&copy->runs[i].filter->references, 1);
    }
    return copy;
}

void warm_runs_release(struct warm_runs *runs)
{
    if (runs != NULL && atomic_fetch_sub(&runs->references, 1) == 1) {
        for (size_t i = 1; i < runs->n; i++) {
            warm_filter_release(runs->runs[i].filter);
        }
        free(runs);
    }
}

static uint64_t ids_used(const struct warm_runs *runs)
{
    uint64_t used = 0;
    for (size_t i = 0; i < runs->n; i++) {
        used |= UINT64_C(1) << runs->runs[i].id;
    }
    return used;
}

uint8_t warm_runs_id_free(const struct warm_runs *runs)
{
    return (uint8_t)__builtin_ctzll(~ids_used(runs));
}

void warm_runs_insert(struct warm_runs *runs, size_t at, const struct warm_run *run)
{
    assert(runs->n < WARM_RUNS_MAX && at <= runs->n);
    assert(run->id <= WARM_RUNS_MAX && (ids_used(runs) >> run->id & 1) == 0);
    assert((run->id == 0) == (at == 0));
    assert((run->id == 0) == (run->filter == NULL));
    memmove(&runs->runs[at + 1], &runs->runs[at], (runs->n++ - at) * sizeof(*run));
    runs->runs[at] = *run;
    if (run->filter != NULL) {
        run->filter->since = runs->progress;
    }
}

void warm_runs_tidy(struct warm_runs *runs)
{
    /* Go from the newest run to the oldest. The target of a merge can only be removed after its
     * sources, which follow it in the list. */
    for (size_t i = runs->n; i-- > 1;) {
        struct warm_run *run = &runs->runs[i];
        if (run->entries == 0 && !warm_runs_is_target(runs, i)) {
            warm_filter_release(run->filter);
            memmove(run, run + 1, (--runs->n - i) * sizeof(*run));
        }
    }
}

/* Returns how often the major merge has passed `key`, as of `progress`. That merge cycles through
 * all keys, and moves them into the base, the oldest run. */
static uint64_t passes(const struct warm_merge_progress *progress, const MDB_val *key)
{
    const MDB_val next = warm_name_key(&progress->next);
    return progress->rounds + (progress->next.len > 0 && warm_val_compare(key, &next) < 0);
}

/* Returns a bit for each run that may contain `key`. First tests the Bloom filters of all runs. No
 * test depends on another, so the CPU overlaps their cache misses. Then clears the bit of each run
 * from which a merge has moved the key into the oldest run after the filter was made. */
uint64_t warm_runs_select(const struct warm_runs *runs, const MDB_val *key)
{
    const uint64_t hash = runs->n > 1 ? warm_filter_hash(key) : 0;
    uint64_t selected = 0;
    for (size_t i = 0; i < runs->n; i++) {
        const struct warm_run *run = &runs->runs[i];
        selected |= (uint64_t)(run->is_filtered ? warm_filter_has(run->filter, hash) : true) << i;
    }
    const uint64_t passed = selected > 1 ? passes(&runs->progress, key) : 0;
    for (uint64_t rest = selected & ~UINT64_C(1); rest != 0 && passed > 0; rest &= rest - 1) {
        const int i = __builtin_ctzll(rest);
        selected ^= (uint64_t)(passes(&runs->runs[i].filter->since, key) < passed) << i;
    }
    return selected;
}

int warm_runs_load(struct warm_runs *runs, MDB_txn *txn, MDB_dbi meta)
{
    assert(runs->n == 0);
    MDB_val key = warm_val(WARM_META_RUNS, strlen(WARM_META_RUNS));
    MDB_val row = {0};
    uint64_t numbers[NUMBERS_MAX];
    const size_t n = mdb_get(txn, meta, &key, &row) == 0 ? row.mv_size / 8 - 1 : 0;
    if (n < TOTALS || n > NUMBERS_MAX || (n - TOTALS) % NUMBERS_PER_RUN != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (warm_numbers_decode(&key, &row, numbers, n) != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    memcpy(&runs->totals, numbers, sizeof(runs->totals));
    for (const uint64_t *at = numbers + TOTALS; at < numbers + n; at += NUMBERS_PER_RUN) {
        struct warm_run run = {.id = (uint8_t)at[0], .entries = at[1], .weight = at[2]};
        if (at[0] > WARM_RUNS_MAX || (run.id == 0) != (runs->n == 0)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        if ((ids_used(runs) >> run.id & 1) != 0) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        if (run.id != 0 && (run.filter = warm_filter_new(run.entries)) == NULL) {
            return TIERS_NO_MEMORY;
        }
        warm_runs_insert(runs, runs->n, &run);
    }
    return 0;
}

int warm_runs_put(const struct warm_runs *runs, MDB_txn *txn, MDB_dbi meta)
{
    assert(runs->n <= WARM_RUNS_MAX);
    assert(runs->n == 0 || runs->runs[0].id == 0);
    uint64_t numbers[NUMBERS_MAX];
    size_t n = TOTALS;
    memcpy(numbers, &runs->totals, sizeof(runs->totals));
    for (size_t i = 0; i < runs->n; i++) {
        numbers[n++] = runs->runs[i].id;
        numbers[n++] = runs->runs[i].entries;
        numbers[n++] = runs->runs[i].weight;
    }
    return warm_meta_numbers_put(txn, meta, WARM_META_RUNS, numbers, n);
}
