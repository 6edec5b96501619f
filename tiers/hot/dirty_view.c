/* Iterates in key order over a snapshot of the dirty records: the writes that are not yet flushed
 * to the warm tier (hot/dirty_view.h).
 *
 * Dirty records are grouped into *generations*. The active generation takes new writes, and the
 * frozen generations wait for their flush. The view reads one sorted array for each frozen
 * generation, and several (*runs*, hot/dirty_order.h) for the active generation. It keeps one
 * cursor (struct place) for each array, in a heap with the lowest key at its top. If several arrays
 * have a key, the newest record is returned, and the others are skipped.
 *
 * Fails only if out of memory. Only one thread may use a view.
 */
#include "hot/dirty_view.h"

#include "hot/dirty_order.h"

#include <stdlib.h>

/* struct dirty_view has room for this many frozen generations. For more, the view allocates
 * separate arrays. */
#define FROZEN_FEW 8

/* A cursor in the sorted records of a run or of a frozen generation. */
struct place {
    const struct tiers_record *const *at;
    const struct tiers_record *const *end;
    size_t age; /* 0 for the oldest array; newer arrays have higher numbers */
};

struct dirty_view {
    struct dirty_order *order;
    struct dirty_generation *active; /* The generation that owns the records in `runs`, or NULL */
    struct dirty_run *runs[DIRTY_RUNS_MAX];
    size_t n_runs;
    struct dirty_generation **frozen; /* Oldest first */
    size_t n_frozen;
    struct place *heap;
    size_t n_heap;
    enum tiers_space space;
    bool sorted;
    struct dirty_generation *frozen_few[FROZEN_FEW];
    struct place heap_few[FROZEN_FEW + DIRTY_RUNS_MAX];
};

/* ---- Opening and closing ---- */

void dirty_view_close(struct dirty_view *view)
{
    for (size_t i = 0; i < view->n_runs; i++) {
        dirty_run_release(view->runs[i]);
    }
    if (view->active != NULL) {
        dirty_release(view->active);
    }
    for (size_t i = 0; i < view->n_frozen; i++) {
        dirty_release(view->frozen[i]);
    }
    if (view->frozen != view->frozen_few) {
        free(view->frozen);
        free(view->heap);
    }
    free(view);
}

static int frozen_retain(struct dirty *dirty, struct dirty_view *view)
{
    size_t n_max = FROZEN_FEW;
    size_t n = 0;
    while ((n = dirty_frozen(dirty, n_max, view->frozen)) > n_max) {
        if (n_max > FROZEN_FEW) {
            free(view->frozen);
            free(view->heap);
        }
        n_max = n;
        view->frozen = calloc(n_max, sizeof(struct dirty_generation *));
        view->heap = malloc((n_max + DIRTY_RUNS_MAX) * sizeof(*view->heap));
        if (view->frozen == NULL || view->heap == NULL) {
            return TIERS_NO_MEMORY;
        }
    }
    view->n_frozen = n;
    return 0;
}

int dirty_view_open(struct dirty *dirty, struct dirty_view **ret_view)
{
    struct dirty_view *view = calloc(1, sizeof(*view));
    if (view == NULL) {
        return TIERS_NO_MEMORY;
    }
    view->frozen = view->frozen_few;
    view->heap = view->heap_few;
    int error = dirty_active(dirty, &view->active, &view->order);
    if (error == 0) {
        view->n_runs = dirty_order_runs(view->order, view->runs);
        error = frozen_retain(dirty, view);
    }
    if (error) {
        dirty_view_close(view);
        return error;
    }
    *ret_view = view;
    return 0;
}

/* ---- The min-heap of cursors, which merges the sorted arrays ---- */

static bool is_before(const struct place *a, const struct place *b)
{
    const struct tiers_record *record = *b->at;
    int order = dirty_compare(*a->at, (enum tiers_space)record->space, tiers_record_key(record),
                              record->key_len);
    return order != 0 ? order < 0 : a->age > b->age;
}

/* Sifts the heap element `i` down until it sorts before both of its children. */
static void heap_sink(struct dirty_view *view, size_t i)
{
    struct place *heap = view->heap;
    for (;;) {
        size_t first = i;
        for (size_t below = 2 * i + 1; below <= 2 * i + 2 && below < view->n_heap; below++) {
            first = is_before(&heap[below], &heap[first]) ? below : first;
        }
        if (first == i) {
            return;
        }
        struct place moved = heap[i];
        heap[i] = heap[first];
        heap[first] = moved;
        i = first;
    }
}

/* Advances the cursor at the top of the heap. Removes it from the heap if it has no more records in
 * view->space. */
static void heap_advance(struct dirty_view *view)
{
    struct place *top = &view->heap[0];
    top->at++;
    if (top->at == top->end || (*top->at)->space != view->space) {
        *top = view->heap[--view->n_heap];
    }
    heap_sink(view, 0);
}

/* ---- Seeking to a key, and iterating from there ---- */

/* The first of the sorted records that is not below the key. */
static const struct tiers_record *const *records_find(const struct tiers_record *const *records,
                                                      size_t n, enum tiers_space space,
                                                      const void *key, size_t key_len)
{
    while (n > 0) {
        size_t half = n / 2;
        if (dirty_compare(records[half], space, key, key_len) < 0) {
            records += half + 1;
            n -= half + 1;
        } else {
            n = half;
        }
    }
    return records;
}

/* Sorts the view's generations and runs, and merges the newest runs. This is not done in
 * dirty_view_open, because the thread that applies writes is blocked during that call. */
static void view_sort(struct dirty_view *view)
{
    for (size_t i = 0; i < view->n_frozen; i++) {
        dirty_sort(view->frozen[i]);
    }
    for (size_t i = 0; i < view->n_runs; i++) {
        dirty_run_sort(view->runs[i]);
    }
    view->n_runs = dirty_order_join(view->order, view->runs, view->n_runs);
    view->sorted = true;
}

void dirty_view_seek(struct dirty_view *view, enum tiers_space space, const void *key,
                     size_t key_len)
{
    if (!view->sorted) {
        view_sort(view);
    }
    view->space = space;
    view->n_heap = 0;
    for (size_t i = 0; i < view->n_frozen + view->n_runs; i++) {
        bool is_frozen = i < view->n_frozen;
        const struct dirty_run *run = is_frozen ? NULL : view->runs[i - view->n_frozen];
        const struct tiers_record *const *records =
            is_frozen ? view->frozen[i]->records : run->records;
        size_t n = is_frozen ? view->frozen[i]->n : run->n;
        const struct tiers_record *const *at =
            records_find(records, n, space, key_len > 0 ? key : "", key_len);
        if (at < records + n && (*at)->space == space) {
            view->heap[view->n_heap++] = (struct place){.at = at, .end = records + n, .age = i};
        }
    }
    for (size_t i = view->n_heap / 2; i-- > 0;) {
        heap_sink(view, i);
    }
}

const struct tiers_record *dirty_view_next(struct dirty_view *view)
{
    if (view->n_heap == 0) {
        return NULL;
    }
    const struct tiers_record *record = *view->heap[0].at;
    heap_advance(view);
    while (view->n_heap > 0 && dirty_compare(*view->heap[0].at, view->space,
                                             tiers_record_key(record), record->key_len) == 0) {
        heap_advance(view);
    }
    return record;
}
