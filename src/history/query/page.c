/* Finds what a page of a list at an earlier revision needs (page.h).
 *
 * 1. From the indexes of the later volumes, collect the lowest keys that have changed since, each
 *    with its first change.
 * 2. Read the first changes that are puts, to learn which keys were new.
 * 3. Find the other keys' versions at the revision: in the earlier volumes, then among the replaced
 *    versions, then in the engine (kept.h).
 * 4. Read the first changes that are deletes, for the keys that still have no version.
 *
 * A query with a choice (choice.h) replaces step 2. Volume by volume, it reads the later changes of
 * the keys: all that the rule of an undo needs.
 *
 * An index is read forward, once for all keys. Entries are read in file order, and their
 * changes in key order, so each entry or piece is decompressed once. A key counts as absent only if its first change says that it was new, or if
 * its version is a delete.
 *
 * Damage in step 3 only leaves versions out. In the other steps it fails the query. The same holds
 * for a volume that is deleted during a pause. The work may pause after each index and each entry.
 *
 * history.h defines the terms.
 */
#include "history/query/page.h"

#include "base/array.h"
#include "base/clock.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "base/number.h"
#include "history/history.h"
#include "history/query/choice.h"
#include "history/step.h"
#include "history/versions/kept.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* A late page is halved, and gets this share of a page's time before it is late again. */
#define HALVING_SHARE 8

struct place {
    struct volume_series *series; /* The series with the row; NULL: the row was not found yet */
    uint64_t volume;              /* The volume's serial: see n_removed in volume_series.h */
    struct tree_row row;
};

struct reading {
    struct place place;
    size_t change; /* The index of the key's change in the answer */
};

/* The stages of the work, in their order. PLACES and VERSIONS are repeated for each series that may
 * have versions. */
enum stage {
    STAGE_KEYS,     /* Step 1 */
    STAGE_PUTS,     /* Step 2 */
    STAGE_LATER,    /* Step 2 with a choice: finding the keys' rows in the next volume */
    STAGE_CHOICE,   /* Step 2 with a choice: reading their entries */
    STAGE_PLACES,   /* Step 3: finding rows in the indexes of one series */
    STAGE_VERSIONS, /* Step 3: reading their entries */
    STAGE_DELETES,  /* Step 4 */
    STAGE_DONE,
};

struct page {
    struct period *present;
    struct history_changes *changes;
    uint64_t revision; /* The last revision that the running step looks at */
    uint64_t applied;
    struct page_stretch stretches[PERIODS_CLOSED_MAX + 1]; /* A search advances their revisions */
    struct page_stretch unread[PERIODS_CLOSED_MAX + 1];    /* The stretches as they began */
    size_t n_stretches;
    uint64_t n_rearrangements; /* The history's count at the beginning */

    enum stage stage;
    /* In STAGE_KEYS, the stretch being searched. In step 3, the series: 0 for the first stretch's
     * journal, and then each stretch's store of replaced versions. */
    size_t source;
    uint64_t volume; /* In STAGE_PLACES, the serial after that of the next volume */
    uint64_t until_ms;
    uint64_t began_ms; /* The beginning of the work, if it had had no pauses */
    uint64_t paused_ms;
    unsigned n_halvings; /* How often the page was late */

    size_t keys_max;
    /* The first change of each key, in key order, and a second array for merging. `firsts` owns the
     * keys until answer_begin passes them to the answer. */
    struct place *firsts, *spare;
    size_t n;
    struct reading *readings; /* The rows whose entries are read next */
    size_t n_readings, readings_capacity, n_unplaced, n_read;
    size_t value_bytes;
};

static int key_order(const struct tree_row *row, const void *key, size_t key_len)
{
    return key_compare(row->key, row->key_len, key, key_len);
}

/* ---- Iterating over the index of a volume ---- */

/* A forward-only cursor over a volume's index, on disk or in memory. Its functions return 0,
 * -ENOENT at the end, or another negative errno number. */
struct walk {
    struct place place;
    struct tree_cursor cursor;
    const uint32_t *order; /* The sorted rows if the volume is being written; else NULL */
    size_t n, at;
};

static int walk_arrive(struct walk *walk, int error)
{
    if (walk->order == NULL) {
        walk->place.row = walk->cursor.row;
    } else if (walk->at < walk->n) {
        rows_get(&walk->place.series->writer.rows, walk->order[walk->at], &walk->place.row);
    } else {
        return -ENOENT;
    }
    return error;
}

static int walk_next(struct walk *walk)
{
    walk->at++;
    if (walk->order == NULL) {
        return walk_arrive(walk, tree_next(&walk->cursor));
    }
    return walk_arrive(walk, 0);
}

static int walk_seek(struct walk *walk, const void *key, size_t key_len, uint64_t revision)
{
    if (walk->order == NULL) {
        return walk_arrive(walk, tree_advance(&walk->cursor, key, key_len, revision));
    }
    walk->at += rows_seek(&walk->place.series->writer.rows, walk->order + walk->at,
                          walk->n - walk->at, key, key_len, revision);
    return walk_arrive(walk, 0);
}

/* Calls `visit` with a cursor over the index of volume `i`. `visit` returns 0, -ENOENT at the end
 * of the index, or another negative errno number. */
static int volume_walk(struct page *page, struct volume_series *series, size_t i, uint64_t revision,
                       int (*visit)(struct page *page, struct walk *walk, uint64_t revision))
{
    struct volume *volume = volume_series_at(series, i);
    int error = volume_series_file_open(series, i);
    struct walk walk = {
        .place = {.series = series, .volume = series->n_removed + i},
        .cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number}};
    if (error == 0 && i == series->n_volumes) {
        walk.order = rows_sorted(&series->writer.rows, &walk.n);
        error = walk.order != NULL ? 0 : -ENOMEM;
    }
    if (error == 0) {
        error = visit(page, &walk, revision);
    }
    volume_series_file_release(series, i);
    if (error == -ENOENT) {
        return 0;
    }
    return volume_doubt(volume, error);
}

/* ---- Collecting the keys that have changed since the query's revision ---- */

static void key_free(const struct place *place)
{
    free((void *)(uintptr_t)place->row.key);
}

/* Advances to the next wanted key that has changed after the revision `after`. Returns -ENOENT if there is
 * none before `end`, which may be NULL. */
static int change_seek(const struct page *page, struct walk *walk, uint64_t after,
                       const struct tree_row *end)
{
    const struct tree_row *row = &walk->place.row;
    unsigned char key[TREE_KEY_BYTES_MAX];
    int error = 0;
    while (error == 0 && (end == NULL || key_order(row, end->key, end->key_len) < 0)) {
        const struct history_span *part =
            row_span_find(page->changes->parts, page->changes->n_parts, row);
        if (part == NULL && page->changes->parts != NULL) {
            break;
        }
        if (part != NULL && !row_span_has(part, row)) {
            error = walk_seek(walk, part->from, part->from_len, UINT64_MAX);
        } else if (row->revision > page->revision) {
            error = walk_next(walk);
        } else if (row->revision <= after) {
            error = walk_seek(walk, memcpy(key, row->key, row->key_len), row->key_len, 0);
        } else {
            return 0;
        }
    }
    return error != 0 ? error : -ENOENT;
}

/* Advances over the current key's changes after `after`. Stores the earliest in *ret_first, with a
 * copy of the key. */
static int first_take(struct walk *walk, uint64_t after, struct place *ret_first)
{
    const struct tree_row *row = &walk->place.row;
    const size_t key_len = row->key_len;
    unsigned char *key = malloc(key_len);
    int error = 0;
    if (key == NULL) {
        *ret_first = (struct place){0};
        return -ENOMEM;
    }
    memcpy(key, row->key, key_len);
    do {
        *ret_first = walk->place;
        error = walk_next(walk);
    } while (error == 0 && row->revision > after && key_order(row, key, key_len) == 0);
    ret_first->row.key = key;
    return error;
}

/* Merges a volume's changed keys into page->firsts, which has those of the earlier volumes. Keeps
 * only the lowest keys, as many as fit into the answer. */
static int firsts_merge(struct page *page, struct walk *walk, uint64_t after)
{
    struct history_changes *changes = page->changes;
    struct place *known = page->firsts, *merged = page->spare;
    const struct tree_row to = {.key = changes->to, .key_len = changes->to_len};
    const struct tree_row *end = changes->is_cut       ? &known[page->n - 1].row
                                 : changes->to_len > 0 ? &to
                                                       : NULL;
    size_t n = 0, i = 0, bytes = 0;
    int error = walk_seek(walk, changes->from, changes->from_len, UINT64_MAX);
    for (;;) {
        if (error == 0) {
            error = change_seek(page, walk, after, end);
        }
        if (error != 0 && i == page->n) {
            break;
        }
        if (n == page->keys_max || (n > 0 && bytes >= changes->bytes_max)) {
            changes->is_cut = true;
            break;
        }
        int order = 1;
        if (error == 0) {
            order = i == page->n
                        ? -1
                        : key_order(&walk->place.row, known[i].row.key, known[i].row.key_len);
        }
        if (order < 0) {
            error = first_take(walk, after, &merged[n]);
        } else {
            merged[n] = known[i++];
        }
        if (order == 0) {
            error = walk_seek(walk, merged[n].row.key, merged[n].row.key_len, 0);
        }
        bytes += merged[n++].row.key_len;
    }
    while (i < page->n) {
        key_free(&known[i++]);
    }
    page->firsts = merged;
    page->spare = known;
    page->n = n;
    return error;
}

/* Returns how many rows of the volume being written lie in the query's key range. */
static size_t range_rows_count(const struct history_changes *changes, const struct walk *walk)
{
    const struct rows *rows = &walk->place.series->writer.rows;
    const size_t first =
        rows_seek(rows, walk->order, walk->n, changes->from, changes->from_len, UINT64_MAX);
    if (changes->to_len == 0) {
        return walk->n - first;
    }
    return rows_seek(rows, walk->order + first, walk->n - first, changes->to, changes->to_len,
                     UINT64_MAX);
}

/* Like firsts_merge, which passes every row of the key range. The volume being written also has its
 * rows by revision. If the query's revisions have fewer rows there, only those are passed. They are
 * sorted for each page, so they must fit into one. */
static int firsts_find(struct page *page, struct walk *walk, uint64_t after)
{
    if (walk->order == NULL) {
        return firsts_merge(page, walk, after);
    }
    const struct rows *rows = &walk->place.series->writer.rows;
    const uint64_t last =
        number_min(page->revision, walk->place.series->writer.volume.last_revision);
    const size_t first = rows_before(rows, after + 1),
                 end = rows_before(rows, number_max(after, last) + 1);
    if (end - first > page->keys_max || end - first >= range_rows_count(page->changes, walk)) {
        return firsts_merge(page, walk, after);
    }
    uint32_t *order = rows_order_part(rows, first, end, &walk->n);
    if (order == NULL) {
        return -ENOMEM;
    }
    walk->order = order;
    const int error = firsts_merge(page, walk, after);
    free(order);
    return error;
}

/* Calls `visit` for the next volume with changes of the query, or goes on to the next stretch. */
static int stretch_advance(struct page *page,
                           int (*visit)(struct page *page, struct walk *walk, uint64_t after))
{
    struct page_stretch *stretch = &page->stretches[page->source];
    struct volume_series *series = &stretch->period->journal;
    if (stretch->after < volume_series_begin(series)) {
        return -ESTALE;
    }
    const size_t i = volume_series_find(series, stretch->after + 1);
    const uint64_t after = stretch->after, last = volume_series_at(series, i)->last_revision;
    stretch->after = number_max(after, last);
    page->source += i == series->n_volumes || last >= page->revision;
    if (last <= after) {
        return 0;
    }
    return volume_walk(page, series, i, after, visit);
}

static int answer_begin(struct page *page)
{
    assert(page->n <= page->keys_max);
    struct history_changes *changes = page->changes;
    changes->changes = malloc((page->n + 1) * sizeof(*changes->changes));
    if (changes->changes == NULL ||
        !array_reserve(&page->readings, &page->readings_capacity, page->n + 1)) {
        return -ENOMEM;
    }
    for (changes->n = 0; changes->n < page->n; changes->n++) {
        const struct tree_row *row = &page->firsts[changes->n].row;
        changes->changes[changes->n] = (struct history_change){.key = row->key,
                                                               .key_len = row->key_len,
                                                               .value = row->key + row->key_len,
                                                               .deleted = row->command % 2 != 0,
                                                               .existed = true,
                                                               .revision = row->revision};
    }
    return 0;
}

/* ---- Reading the log entries of the collected rows ---- */

static int readings_compare(const void *a, const void *b)
{
    const struct place *x = a, *y = b;
    if (x->series != y->series) {
        return (uintptr_t)x->series < (uintptr_t)y->series ? -1 : 1;
    }
    if (x->row.revision != y->row.revision) {
        return x->row.revision < y->row.revision ? -1 : 1;
    }
    return key_order(&x->row, y->row.key, y->row.key_len);
}

static bool is_late(const struct page *page)
{
    const uint64_t page_ms = page->present->page_ms;
    return page->changes->n > PAGE_KEYS_SLOW &&
           clock_now_ms() >= page->began_ms + page_ms + page->n_halvings * page_ms / HALVING_SHARE;
}

static size_t value_bytes_of(const struct history_change *change)
{
    return (change->previous != NULL ? change->previous->value_len : 0) +
           (change->latest != NULL ? change->latest->value_len : 0) +
           (change->overwriter != NULL ? sizeof(*change->overwriter) : 0);
}

/* Shortens the answer if it has taken too long, or if its values are too large. Values arrive in
 * any order with unknown sizes, so dropping a quarter of the keys at a time wastes few reads. */
static void answer_bound(struct page *page)
{
    struct history_changes *changes = page->changes;
    for (bool late;
         (late = is_late(page)) || (page->value_bytes > changes->bytes_max && changes->n > 1);) {
        const size_t n = late ? number_max(changes->n / 2, PAGE_KEYS_SLOW) : changes->n * 3 / 4;
        page->n_halvings += late;
        page->present->page_keys = late ? n : page->present->page_keys;
        for (size_t i = n; i < changes->n; i++) {
            page->value_bytes -= value_bytes_of(&changes->changes[i]);
        }
        history_changes_cut(changes, n);
        changes->is_cut = true;
    }
}

typedef int (*reading_take)(void *page, size_t change, const struct volume_series_change *found);

/* Reads a row's entry from volume `i`, and passes its change to `take`. */
static int reading_do(struct page *page, const struct reading *reading, size_t i, reading_take take)
{
    const struct place *place = &reading->place;
    struct volume_series *series = place->series;
    struct volume_series_change found = {.key = place->row.key,
                                         .key_len = place->row.key_len,
                                         .revision = place->row.revision,
                                         .until = UINT64_MAX};
    int error = volume_series_file_open(series, i);
    if (error != 0) {
        return error;
    }
    error = volume_entry_change(&series->reader, volume_series_at(series, i), &place->row,
                                &found.entry);
    if (error != 0) {
        return error;
    }
    return take(page, reading->change, &found);
}

/* Sorts the queued rows into file order. */
static void readings_begin(struct page *page)
{
    qsort(page->readings, page->n_readings, sizeof(*page->readings), readings_compare);
    page->n_read = 0;
}

static bool share_volume(const struct place *a, const struct place *b)
{
    return a->series == b->series && a->volume == b->volume;
}

/* Reads the entries of the queued rows, and calls `take` for each. Skips entries that are damaged
 * or gone, unless they `are_needed`. May return STEP_PAUSED. */
static int readings_do(struct page *page, reading_take take, bool are_needed)
{
    int result = 0;
    while (result == 0 && page->n_read < page->n_readings) {
        const struct reading *at = &page->readings[page->n_read++];
        struct volume_series *series = at->place.series;
        if (at->place.volume < series->n_removed) {
            result = are_needed ? -ESTALE : 0;
            continue;
        }
        const size_t i = at->place.volume - series->n_removed;
        if (at->change < page->changes->n) {
            result = volume_doubt(volume_series_at(series, i), reading_do(page, at, i, take));
            result = volume_is_damage(result) && !are_needed ? 0 : result;
            answer_bound(page);
        }
        if (result == 0 && step_is_over(page->until_ms)) {
            result = STEP_PAUSED;
        }
        if (result != 0 || page->n_read == page->n_readings ||
            !share_volume(&at[0].place, &at[1].place)) {
            volume_series_file_release(series, i);
        }
    }
    return result;
}

static bool lacks_version(const struct history_change *change)
{
    return change->existed && change->previous == NULL && !change->follows_other;
}

static int first_note(void *context, size_t i, const struct volume_series_change *found)
{
    const struct page *page = context;
    page->changes->changes[i].existed = !found->entry.is_new;
    return 0;
}

/* Queues the keys' first changes, either the deletes or the puts. They tell whether the keys were
 * new. */
static void firsts_queue(struct page *page, bool deletes)
{
    page->n_readings = 0;
    for (size_t i = 0; i < page->changes->n; i++) {
        const struct history_change *change = &page->changes->changes[i];
        if (change->deleted == deletes && lacks_version(change)) {
            page->readings[page->n_readings++] = (struct reading){page->firsts[i], i};
        }
    }
    readings_begin(page);
    page->stage = deletes ? STAGE_DELETES : STAGE_PUTS;
}

/* ---- Following the later changes of each key, for a query with a choice ---- */

/* Queues those rows of key `i` after the revision `after` that choice_take() must see. */
static int later_queue(struct page *page, struct walk *walk, uint64_t after, size_t i)
{
    const struct history_choice *choice = &page->changes->choice;
    const struct tree_row *first = &page->firsts[i].row, *row = &walk->place.row;
    int error = walk_seek(walk, first->key, first->key_len, page->revision);
    size_t n_early = 0; /* Rows up to choice->until. Without an author, all of them are chosen */
    for (bool is_last = true;
         error == 0 && row->revision > after && key_order(row, first->key, first->key_len) == 0;
         is_last = false) {
        if (is_last || row->revision == first->revision || row->revision == choice->written ||
            (row->revision <= choice->until &&
             (choice->author_len > 0 || n_early < HISTORY_CHOICE_VALUES_MAX))) {
            n_early += row->revision <= choice->until;
            if (!array_reserve(&page->readings, &page->readings_capacity, page->n_readings + 1)) {
                return -ENOMEM;
            }
            page->readings[page->n_readings] = (struct reading){walk->place, i};
            page->readings[page->n_readings++].place.row.key = first->key;
        }
        error = walk_next(walk);
    }
    return error;
}

static int later_collect(struct page *page, struct walk *walk, uint64_t after)
{
    int error = 0;
    for (size_t i = 0; i < page->changes->n && error == 0; i++) {
        error = later_queue(page, walk, after, i);
    }
    return error;
}

static int later_take(void *context, size_t i, const struct volume_series_change *found)
{
    struct page *page = context;
    struct history_change *change = &page->changes->changes[i];
    page->value_bytes -= value_bytes_of(change);
    const int error = choice_take(page->present, &page->changes->choice, found, change);
    page->value_bytes += value_bytes_of(change);
    return error;
}

static void later_begin(struct page *page)
{
    for (size_t i = 0; i < page->changes->n; i++) {
        page->changes->changes[i].revision = 0;
        page->changes->changes[i].existed = false;
    }
    memcpy(page->stretches, page->unread, sizeof(page->stretches));
    page->revision = page->applied;
    page->stage = STAGE_LATER;
}

/* ---- Finding each key's version at the query's revision ---- */

/* Makes a version the `previous` of change `i`, if it was current at the query's revision and is
 * not erased. */
static int version_take(void *context, size_t i, const struct volume_series_change *found)
{
    struct page *page = context;
    struct history_changes *changes = page->changes;
    if (found->revision > changes->after || found->until <= changes->after) {
        return 0;
    }
    if (found->entry.op.type == COMMAND_OP_DELETE) {
        changes->changes[i].existed = false;
        return 0;
    }
    struct volume_series_change version = *found;
    struct history_change *previous = malloc(sizeof(*previous));
    version.entry.op.value_len = changes->detail == HISTORY_VALUES ? found->entry.op.value_len : 0;
    if (previous == NULL || history_change_copy(&version, previous) != 0) {
        free(previous);
        return -ENOMEM;
    }
    changes->changes[i].previous = previous;
    if (period_is_erased(page->present, &version)) {
        /* period_is_erased() must come after the copying above: it may load another entry over the
         * one that `version` points into. */
        history_version_drop(&changes->changes[i].previous);
    } else if (changes->detail == HISTORY_VALUES) {
        page->value_bytes += previous->value_len;
    } else {
        previous->value = NULL;
        previous->value_len = found->entry.op.value_len;
    }
    return 0;
}

static int take_stored_version(void *page, size_t i, const struct volume_series_change *found)
{
    struct version_store_item item;
    if (!version_store_item_read(found, &item)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return version_take(page, i, &item.version);
}

/* Looks up each queued key that has no row yet in this volume, and takes its newest row up to
 * `revision`. */
static int readings_place(struct page *page, struct walk *walk, uint64_t revision)
{
    int error = 0;
    for (size_t i = 0; i < page->n_readings && error == 0; i++) {
        struct place *place = &page->readings[i].place;
        const unsigned char *key = place->row.key;
        if (place->series != NULL) {
            continue;
        }
        error = walk_seek(walk, key, place->row.key_len, revision);
        if (error == 0 && key_order(&walk->place.row, key, place->row.key_len) == 0) {
            *place = walk->place;
            place->row.key = key;
            page->n_unplaced--;
        }
    }
    return error;
}

/* Returns the series in which step 3 searches now, or NULL if that has no files. */
static struct volume_series *source_series(const struct page *page)
{
    if (page->source == 0) {
        return &page->stretches[0].period->journal;
    }
    return period_part(page->stretches[page->source - 1].period, FOLDER_PART_REPLACED);
}

/* Queues the keys whose versions are still missing, to be sought in the series. */
static void places_begin(struct page *page, const struct volume_series *series)
{
    page->n_readings = 0;
    for (size_t i = 0; i < page->changes->n; i++) {
        if (lacks_version(&page->changes->changes[i])) {
            page->readings[page->n_readings++] = (struct reading){{.row = page->firsts[i].row}, i};
        }
    }
    page->n_unplaced = page->n_readings;
    page->volume = series->n_removed + series->n_volumes + 1;
    page->stage = STAGE_PLACES;
}

/* Keeps the keys for which a row was found, to read their entries. */
static void places_end(struct page *page)
{
    size_t n = 0;
    for (size_t i = 0; i < page->n_readings; i++) {
        if (page->readings[i].place.series != NULL) {
            page->readings[n++] = page->readings[i];
        }
    }
    page->n_readings = n;
    readings_begin(page);
    page->stage = STAGE_VERSIONS;
}

/* Seeks the queued keys in the next older volume. A key gets its newest row: in the journal, the
 * newest up to the query's revision. */
static int places_find(struct page *page)
{
    struct volume_series *series = source_series(page);
    const uint64_t revision = page->source == 0 ? page->changes->after : UINT64_MAX;
    if (page->n_unplaced == 0 || page->volume <= series->n_removed) {
        places_end(page);
        return 0;
    }
    const size_t i = --page->volume - series->n_removed;
    if (volume_series_at(series, i)->tree.revision >= revision) {
        return 0;
    }
    const int error = volume_walk(page, series, i, revision, readings_place);
    if (volume_is_damage(error)) {
        places_end(page);
        return 0;
    }
    return error;
}

/* Takes a replaced version from the storage engine. Returns 1 if the answer must be shortened
 * before more are read.
 */
static int kept_take(void *context, size_t i, const struct volume_series_change *found)
{
    struct page *page = context;
    const int error = version_take(page, page->readings[i].change, found);
    if (error != 0) {
        return error;
    }
    return page->value_bytes > page->changes->bytes_max || is_late(page);
}

/* Reads the remaining versions from the engine, and starts again whenever the answer was shortened.
 */
static int kept_read(struct page *page)
{
    const struct history_changes *changes = page->changes;
    const enum kept_detail detail = changes->detail == HISTORY_VALUES ? KEPT_VALUE : KEPT_METADATA;
    struct kept_wanted *wanted = malloc((changes->n + 1) * sizeof(*wanted));
    int error = wanted != NULL ? 0 : -ENOMEM;
    for (size_t end = SIZE_MAX; error == 0 && changes->n < end;) {
        size_t n = 0;
        end = changes->n;
        for (size_t i = 0; i < end; i++) {
            if (lacks_version(&changes->changes[i])) {
                page->readings[n].change = i;
                wanted[n++] =
                    (struct kept_wanted){changes->changes[i].key, changes->changes[i].key_len};
            }
        }
        error =
            kept_find_many(page->present, wanted, n, changes->after + 1, detail, kept_take, page);
        answer_bound(page);
    }
    free(wanted);
    return volume_is_damage(error) ? 0 : error;
}

/* Goes on with step 3 in the next series that has files. After the last one, asks the engine. */
static int source_begin(struct page *page)
{
    for (; page->source <= page->n_stretches; page->source++) {
        const struct volume_series *series = source_series(page);
        if (series != NULL) {
            places_begin(page, series);
            return 0;
        }
    }
    const int error = kept_read(page);
    firsts_queue(page, true);
    return error;
}

/* ---- The stages ----
 *
 * Puts are checked first, because the search for a new key's version would pass all volumes.
 * Deletes are checked last, because nearly every deleted key has a version.
 */

static int keys_advance(struct page *page)
{
    if (page->source < page->n_stretches) {
        return stretch_advance(page, firsts_find);
    }
    const int error = answer_begin(page);
    if (error != 0) {
        return error;
    }
    page->source = 0;
    if (page->changes->kind == HISTORY_CHOICE) {
        later_begin(page);
    } else {
        firsts_queue(page, false);
    }
    return 0;
}

static int later_advance(struct page *page)
{
    if (page->source == page->n_stretches) {
        page->source = 0;
        return source_begin(page);
    }
    page->n_readings = 0;
    const int error = stretch_advance(page, later_collect);
    readings_begin(page);
    page->stage = STAGE_CHOICE;
    return error;
}

static int choice_advance(struct page *page)
{
    const int result = readings_do(page, later_take, true);
    if (result == 0) {
        page->stage = STAGE_LATER;
    }
    return result;
}

static int puts_advance(struct page *page)
{
    const int result = readings_do(page, first_note, true);
    if (result != 0) {
        return result;
    }
    if (page->changes->detail == HISTORY_EXISTENCE) {
        firsts_queue(page, true);
        return 0;
    }
    return source_begin(page);
}

static int versions_advance(struct page *page)
{
    const int result =
        readings_do(page, page->source == 0 ? version_take : take_stored_version, false);
    if (result != 0) {
        return result;
    }
    page->source++;
    return source_begin(page);
}

/* Lets later pages grow if this one was as large as allowed, and quick. */
static int deletes_advance(struct page *page)
{
    struct period *present = page->present;
    const int result = readings_do(page, first_note, true);
    if (result != 0) {
        return result;
    }
    if (page->changes->n == present->page_keys &&
        clock_now_ms() < page->began_ms + present->page_ms / 2) {
        present->page_keys = number_min(2 * present->page_keys, PAGE_KEYS_MAX);
    }
    page->stage = STAGE_DONE;
    return 0;
}

static int (*const stages[STAGE_DONE])(struct page *page) = {
    [STAGE_KEYS] = keys_advance,      [STAGE_PUTS] = puts_advance,
    [STAGE_LATER] = later_advance,    [STAGE_CHOICE] = choice_advance,
    [STAGE_PLACES] = places_find,     [STAGE_VERSIONS] = versions_advance,
    [STAGE_DELETES] = deletes_advance};

int page_begin(const struct page_stretch *stretches, size_t n, struct history_changes *changes,
               uint64_t revision, struct page **ret_page)
{
    assert(n > 0 && n <= PERIODS_CLOSED_MAX + 1 && history_changes_are_paged(changes) &&
           changes->keys_max > 0);
    struct period *present = stretches[n - 1].period;
    const size_t keys_max =
        number_min(changes->keys_max, present->page_keys != 0 ? present->page_keys : PAGE_KEYS_MAX);
    struct page *page = *ret_page = malloc(sizeof(*page));
    if (page == NULL) {
        return -ENOMEM;
    }
    const uint64_t now_ms = clock_now_ms();
    *page = (struct page){.present = present,
                          .changes = changes,
                          .revision = changes->kind == HISTORY_CHOICE
                                          ? number_min(changes->choice.until, revision)
                                          : revision,
                          .applied = revision,
                          .n_stretches = n,
                          .n_rearrangements = period_rearrangements(present),
                          .began_ms = now_ms,
                          .paused_ms = now_ms,
                          .keys_max = keys_max,
                          .firsts = malloc(keys_max * sizeof(*page->firsts)),
                          .spare = malloc(keys_max * sizeof(*page->spare))};
    memcpy(page->stretches, stretches, n * sizeof(*stretches));
    memcpy(page->unread, stretches, n * sizeof(*stretches));
    changes->is_by_key = true;
    changes->is_cut = false;
    return page->firsts != NULL && page->spare != NULL ? 0 : -ENOMEM;
}

int page_step(struct page *page, uint64_t until_ms)
{
    if (page->n_rearrangements != period_rearrangements(page->present)) {
        return -ESTALE;
    }
    page->until_ms = until_ms;
    page->began_ms += clock_now_ms() - page->paused_ms;
    int result;
    do {
        result = stages[page->stage](page);
    } while (result == 0 && page->stage != STAGE_DONE && !step_is_over(until_ms));
    page->paused_ms = clock_now_ms();
    return result == 0 && page->stage != STAGE_DONE ? STEP_PAUSED : result;
}

void page_close(struct page *page)
{
    if (page == NULL) {
        return;
    }
    for (size_t i = 0; page->stage == STAGE_KEYS && i < page->n; i++) {
        key_free(&page->firsts[i]);
    }
    free(page->firsts);
    free(page->spare);
    free(page->readings);
    free(page);
}
