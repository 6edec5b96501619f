/* The list of pending erasures (erasures.h).
 *
 * For lookups, an array has the erasures sorted by their first keys. A lookup finds the last range
 * that begins at or before its key, and walks back while an earlier range may still include the
 * key. Without memory for the array, it scans the list.
 *
 * history.h defines the terms.
 */
#include "history/upkeep/erasures.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/key.h"
#include "history/journal/row_list.h"

#include <assert.h>
#include <stdlib.h>

struct erasure_place {
    const struct erasure *erasure;
    /* The range that ends last, among this element and all before it. */
    const struct history_span *furthest;
};

static void order_forget(struct erasures *erasures)
{
    free(erasures->sorted);
    erasures->sorted = NULL;
}

static int places_compare(const void *a, const void *b)
{
    const struct history_span *x = &((const struct erasure_place *)a)->erasure->keys;
    const struct history_span *y = &((const struct erasure_place *)b)->erasure->keys;
    return key_compare(x->from, x->from_len, y->from, y->from_len);
}

static void order_make(struct erasures *erasures)
{
    assert(erasures->sorted == NULL && erasures->n > 0);
    struct erasure_place *sorted = erasures->sorted = malloc(erasures->n * sizeof(*sorted));
    size_t n = 0;
    if (sorted == NULL) {
        return;
    }
    for (const struct erasure *each = erasures->first; each != NULL; each = each->next) {
        sorted[n++].erasure = each;
    }
    qsort(sorted, n, sizeof(*sorted), places_compare);
    for (size_t i = 0; i < n; i++) {
        const struct history_span *keys = &sorted[i].erasure->keys;
        const struct history_span *before = i > 0 ? sorted[i - 1].furthest : keys;
        const struct tree_row end = {.key = keys->to, .key_len = keys->to_len};
        sorted[i].furthest = keys->to_len > 0 && row_span_ends_after(before, &end) ? before : keys;
    }
}

static void all_note(struct erasures *erasures, uint64_t serial, uint64_t revision)
{
    if (serial > erasures->all_serial) {
        erasures->all_serial = serial;
        erasures->all_revision = revision;
    }
}

/* Appends an erasure, and takes ownership of it. A full list records an erasure of all keys
 * instead. */
static void append(struct erasures *erasures, struct erasure *erasure)
{
    assert(erasures->n <= ERASURES_MAX);
    assert((erasures->first == NULL) == (erasures->n == 0));
    if (erasures->n == ERASURES_MAX) {
        all_note(erasures, erasure->serial, erasure->revision);
        free(erasure);
        return;
    }
    order_forget(erasures);
    *(erasures->first != NULL ? &erasures->last->next : &erasures->first) = erasure;
    erasure->next = NULL;
    erasures->last = erasure;
    erasures->n++;
}

static struct erasure *first_take(struct erasures *erasures)
{
    assert(erasures->first != NULL && erasures->n > 0);
    struct erasure *erasure = erasures->first;
    order_forget(erasures);
    erasures->first = erasure->next;
    erasures->n--;
    return erasure;
}

void erasures_add(struct erasures *erasures, uint64_t serial, uint64_t revision, uint64_t index,
                  const struct history_span *keys)
{
    if (serial <= erasures->serial) {
        return;
    }
    if (serial > erasures->serial + 1) {
        all_note(erasures, serial - 1, revision);
    }
    erasures->serial = serial;
    erasures->revision = revision;
    const size_t bytes = keys->from_len + keys->to_len;
    struct erasure *erasure = malloc(sizeof(*erasure) + bytes);
    if (erasure == NULL) {
        all_note(erasures, serial, revision);
        return;
    }
    *erasure = (struct erasure){
        .serial = serial,
        .revision = revision,
        .index = index,
        .keys = {erasure->bounds, erasure->bounds + keys->from_len, keys->from_len, keys->to_len}};
    struct bytes_writer out = bytes_writer_of(erasure->bounds, bytes);
    bytes_put_string(&out, keys->from, keys->from_len);
    bytes_put_string(&out, keys->to, keys->to_len);
    append(erasures, erasure);
}

void erasures_move(struct erasures *from, struct erasures *to)
{
    assert(from != to);
    while (from->first != NULL) {
        append(to, first_take(from));
    }
    all_note(to, from->all_serial, from->all_revision);
    from->all_serial = from->all_revision = 0;
    to->serial = from->serial;
    to->revision = from->revision;
    if (to->sorted == NULL && to->n > 0) {
        order_make(to);
    }
}

void erasures_drop(struct erasures *erasures, uint64_t serial)
{
    while (erasures->first != NULL && erasures->first->serial <= serial) {
        free(first_take(erasures));
    }
    if (erasures->all_serial <= serial) {
        erasures->all_serial = erasures->all_revision = 0;
    }
}

static uint64_t later_of(uint64_t revision, const struct erasure *erasure,
                         const struct tree_row *row)
{
    return erasure->revision > revision && row_span_has(&erasure->keys, row) ? erasure->revision
                                                                             : revision;
}

static bool begins_by(const void *place, const void *row)
{
    const struct history_span *keys = &((const struct erasure_place *)place)->erasure->keys;
    return tree_compare(row, keys->from, keys->from_len, UINT64_MAX) >= 0;
}

static uint64_t sorted_search(const struct erasures *erasures, const struct tree_row *row)
{
    uint64_t revision = erasures->all_revision;
    for (size_t n = array_count_before(erasures->sorted, erasures->n, begins_by, row);
         n > 0 && row_span_ends_after(erasures->sorted[n - 1].furthest, row); n--) {
        revision = later_of(revision, erasures->sorted[n - 1].erasure, row);
    }
    return revision;
}

uint64_t erasures_revision(const struct erasures *erasures, const void *key, size_t key_len)
{
    if (!erasures_wait(erasures)) {
        return 0;
    }
    const struct tree_row row = {.key = key, .key_len = key_len};
    if (erasures->sorted != NULL) {
        return sorted_search(erasures, &row);
    }
    uint64_t revision = erasures->all_revision;
    for (const struct erasure *each = erasures->first; each != NULL; each = each->next) {
        revision = later_of(revision, each, &row);
    }
    return revision;
}
