/* Searches a series of volumes (volume_series.h), for one key or for a key range.
 *
 * The search for a key begins with the rows in memory, and then goes through the finished volumes
 * from the newest back. It asks each Bloom filter before it reads the tree. The search for a range
 * is described further down.
 *
 * Damage fails the search, and makes the scrubber check the volume.
 *
 * history.h defines the terms.
 */
#include "history/journal/filter.h"
#include "history/journal/row_list.h"
#include "history/journal/volume_series.h"

#include <errno.h>
#include <string.h>

static int row_visit(struct volume_series *series, struct volume *volume,
                     const struct tree_row *row, volume_series_change_visitor visit, void *context)
{
    struct volume_series_change change = {
        .key = row->key, .key_len = row->key_len, .revision = row->revision, .until = UINT64_MAX};
    int error = volume_entry_change(&series->reader, volume, row, &change.entry);
    if (error != 0) {
        return volume_doubt(volume, error);
    }
    return visit(context, &change);
}

/* ---- Searching for the versions of one key ---- */

struct lookup {
    const void *key;
    size_t key_len;
    uint64_t before;
    volume_series_change_visitor visit; /* NULL: only the revision of the newest row is wanted */
    void *context;
    uint64_t revision;
};

static int lookup_visit(struct volume_series *series, struct volume *volume,
                        const struct tree_row *row, struct lookup *lookup)
{
    lookup->revision = row->revision;
    if (lookup->visit == NULL) {
        return 1;
    }
    return row_visit(series, volume, row, lookup->visit, lookup->context);
}

/* Asks the volume's Bloom filter. Returns 1 if it may have the key, 0 if not, or a negative errno
 * number. */
static int volume_may_have(const struct volume *volume, uint64_t hash)
{
    unsigned char block[BLOCK_BYTES];
    uint64_t number = volume->filter + filter_block(volume->filter_blocks, hash);
    int error = block_read(volume->fd, volume->number, number, block);
    if (error != 0) {
        return error;
    }
    return filter_has(block, hash);
}

static int volume_versions(struct volume_series *series, struct volume *volume, uint64_t hash,
                           struct lookup *lookup)
{
    const int may_have = volume_may_have(volume, hash);
    if (may_have <= 0) {
        return may_have;
    }
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, lookup->key, lookup->key_len, lookup->before - 1);
    while (error == 0 && cursor.row.key_len == lookup->key_len &&
           memcmp(cursor.row.key, lookup->key, lookup->key_len) == 0) {
        error = lookup_visit(series, volume, &cursor.row, lookup);
        if (error == 0) {
            error = tree_next(&cursor);
        }
    }
    return error == -ENOENT ? 0 : error;
}

/* Visits the key's changes in all volumes, the newest first. */
static int lookup_run(struct volume_series *series, struct lookup *lookup)
{
    const void *key = lookup->key;
    const size_t key_len = lookup->key_len;
    const uint64_t before = lookup->before;
    struct writer *writer = &series->writer;
    uint64_t hash = filter_hash(key, key_len);
    int error = 0;
    struct rows *rows = &writer->rows;
    size_t found = rows_find_before(rows, key, key_len, before);
    while (found != SIZE_MAX && error == 0) {
        struct tree_row row;
        rows_get(rows, found, &row);
        error = lookup_visit(series, &writer->volume, &row, lookup);
        if (error == 0) {
            found = rows_find_before(rows, key, key_len, row.revision);
        }
    }
    for (size_t i = series->n_volumes; i > 0 && error == 0; i--) {
        struct volume *volume = &series->volumes[i - 1];
        if (volume->tree.revision + 1 >= before) {
            continue;
        }
        /* Leave an open file open: this may be a callback of another search that uses it. */
        const bool is_in_use = volume->fd >= 0;
        error = volume_series_file_open(series, i - 1);
        if (error == 0) {
            error = volume_versions(series, volume, hash, lookup);
        }
        error = volume_doubt(volume, error);
        if (!is_in_use) {
            volume_series_file_release(series, i - 1);
        }
    }
    return error > 0 ? 0 : error;
}

int volume_series_versions(struct volume_series *series, const void *key, size_t key_len,
                           uint64_t before, volume_series_change_visitor visit, void *context)
{
    return lookup_run(series, &(struct lookup){key, key_len, before, visit, context, 0});
}

uint64_t volume_series_revision_before(struct volume_series *series, const void *key,
                                       size_t key_len, uint64_t before)
{
    struct lookup lookup = {.key = key, .key_len = key_len, .before = before};
    (void)lookup_run(series, &lookup);
    return lookup.revision;
}

/* ---- A range ----
 *
 * A caller takes the changes in portions, and nothing is kept between them. So each portion must
 * find its beginning cheaply. For a narrow key range, the search takes the range's few rows from a
 * volume's index, and sorts them by revision. For a wide range, it reads the entries in file order.
 */

/* A key range is wide if it has more rows than this in a volume, and otherwise narrow. */
#define NARROW_ROWS_MAX 4096
/* Up to this many parts are sought one by one in a tree. For more, all rows between them are read. */
#define SOUGHT_PARTS_MAX 64
/* The search of a wide key range reads the entries sequentially. It switches back to the tree once
 * it has read too many bytes of entries that have no key in the range: PASSED_BYTES_MAX, plus
 * PASSED_BYTES_PER_CHANGE for each change found. */
#define PASSED_BYTES_MAX        (1u << 20)
#define PASSED_BYTES_PER_CHANGE (8u << 10)

struct walk {
    struct volume_series *series;
    struct volume *volume;
    struct history_span span; /* Covers `parts`, which have the wanted keys */
    const struct history_span *parts;
    size_t n_parts;
    uint64_t after; /* All changes up to this revision were visited */
    volume_series_change_visitor visit;
    void *context;
    struct row_list found;
    uint64_t n_visited;
};

static bool is_wanted(const struct walk *walk, const struct tree_row *row)
{
    const struct history_span *part = row_span_find(walk->parts, walk->n_parts, row);
    return part != NULL && row_span_has(part, row);
}

static int visit_listed_rows(struct walk *walk)
{
    int error = 0;
    row_list_sort(&walk->found);
    for (size_t i = 0; i < walk->found.n && error == 0; i++) {
        const struct tree_row *row = &walk->found.rows[i].row;
        if (is_wanted(walk, row)) {
            error = row_visit(walk->series, walk->volume, row, walk->visit, walk->context);
            walk->n_visited++;
        }
    }
    row_list_clear(&walk->found);
    return error;
}

/* Visits the range's changes among rows in memory, revision by revision. */
static int rows_visit(struct walk *walk, const struct rows *rows)
{
    int error = 0;
    for (size_t first = rows_before(rows, walk->after + 1), end = first;
         first < rows->n && error == 0; first = end) {
        walk->after = rows->rows[first].revision;
        while (end < rows->n && rows->rows[end].revision == walk->after) {
            end++;
        }
        for (size_t i = end; i > first && error == 0; i--) {
            /* Go backwards, so that a key's last change in the revision wins. */
            struct tree_row row;
            rows_get(rows, i - 1, &row);
            if (row_span_has(&walk->span, &row)) {
                error = row_list_add(&walk->found, &row);
            }
        }
        if (error != 0) {
            return error;
        }
        if (walk->found.n > 0) {
            error = visit_listed_rows(walk);
        }
    }
    return error;
}

/* Visits the range's changes in the volume that is being written. If it has many later rows, those
 * of a narrow key range are found by key instead. */
static int visit_newest_volume(struct walk *walk)
{
    struct rows *rows = &walk->series->writer.rows;
    const struct history_span *span = &walk->span;
    const bool has_all_keys = span->from_len == 0 && span->to_len == 0;
    size_t n;
    if (has_all_keys || rows->n - rows_before(rows, walk->after + 1) <= NARROW_ROWS_MAX) {
        return rows_visit(walk, rows);
    }
    const uint32_t *order = rows_sorted(rows, &n);
    if (order == NULL) {
        return -ENOMEM;
    }
    const size_t first = rows_seek(rows, order, n, span->from, span->from_len, UINT64_MAX);
    const size_t end =
        span->to_len == 0 ? n : rows_seek(rows, order, n, span->to, span->to_len, UINT64_MAX);
    if (end > first + NARROW_ROWS_MAX) {
        return rows_visit(walk, rows);
    }
    for (size_t i = first; i < end; i++) {
        struct tree_row row;
        rows_get(rows, order[i], &row);
        if (row.revision > walk->after && row_list_add(&walk->found, &row) != 0) {
            return -ENOMEM;
        }
    }
    return visit_listed_rows(walk);
}

/* Visits the range's changes by the volume's tree. Returns -E2BIG, and visits none, if the range
 * has more than `rows_max` rows there. */
static int tree_visit(struct walk *walk, size_t rows_max)
{
    const bool are_few = walk->n_parts <= SOUGHT_PARTS_MAX;
    const struct history_span *spans = are_few ? walk->parts : &walk->span;
    const size_t n = are_few ? walk->n_parts : 1;
    int error = 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        error = row_list_collect(&walk->found, walk->volume, &spans[i], walk->after, UINT64_MAX,
                                 rows_max / n);
    }
    if (error != 0) {
        row_list_clear(&walk->found);
        return volume_doubt(walk->volume, error);
    }
    return visit_listed_rows(walk);
}

/* Fills volume->starts, a table of entry offsets at which a sequential read can begin, from the
 * tree. Returns false if the tree cannot be read. */
static bool starts_find(struct volume *volume)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    while (tree_scan(&cursor)) {
        if (cursor.row.position >= volume->entries_end) {
            return false;
        }
        struct volume_start *start =
            &volume->starts[cursor.row.position * VOLUME_STARTS / volume->entries_end];
        if (start->position == 0 || cursor.row.revision <= start->before) {
            *start = (struct volume_start){cursor.row.position, cursor.row.revision - 1};
        }
    }
    return volume->has_starts = cursor.error == 0;
}

static struct volume_start start_after(const struct volume *volume, uint64_t after)
{
    for (size_t i = VOLUME_STARTS; i > 0; i--) {
        if (volume->starts[i - 1].position != 0 && volume->starts[i - 1].before <= after) {
            return volume->starts[i - 1];
        }
    }
    return (struct volume_start){VOLUME_FIRST, volume->tree.revision};
}

/* Visits the range's changes by reading the entries in order. Stops early where the range has
 * become sparse, and at damage: only the tree knows which keys a damaged entry has. */
static int entries_visit(struct walk *walk)
{
    struct volume_entry_reader *reader = &walk->series->reader;
    struct volume *volume = walk->volume;
    struct volume_start at = start_after(volume, walk->after);
    struct rows rows = {0};
    uint64_t passed_bytes = 0;
    int error = 0;
    walk->n_visited = 0;
    while (error == 0 && at.position < volume->entries_end &&
           passed_bytes <= PASSED_BYTES_MAX + walk->n_visited * PASSED_BYTES_PER_CHANGE &&
           volume_entry_load(reader, volume, at.position) == 0) {
        const struct volume_start next = {reader->end, volume_entry_revision(reader, at.before)};
        const uint64_t n_visited = walk->n_visited;
        if (next.before > walk->after) {
            rows_clear(&rows);
            if (writer_entry_rows(reader, at.before, &rows) != 0) {
                break;
            }
            error = rows_visit(walk, &rows);
            passed_bytes += walk->n_visited == n_visited ? next.position - at.position : 0;
        }
        at = next;
    }
    rows_free(&rows);
    walk->after = at.position < volume->entries_end ? walk->after : volume->last_revision;
    return error;
}

static int visit_finished_volume(struct walk *walk)
{
    struct volume *volume = walk->volume;
    int error = tree_visit(walk, NARROW_ROWS_MAX);
    if (error != -E2BIG) {
        return error;
    }
    if (volume->has_starts || starts_find(volume)) {
        error = entries_visit(walk);
        if (error != 0) {
            return error;
        }
    }
    if (walk->after < volume->last_revision) {
        return tree_visit(walk, SIZE_MAX);
    }
    return 0;
}

int volume_series_changes_in(struct volume_series *series, size_t i,
                             const struct history_span *parts, size_t n_parts, uint64_t after,
                             volume_series_change_visitor visit, void *context)
{
    const struct history_span *last = &parts[n_parts - 1];
    struct walk walk = {.series = series,
                        .volume = volume_series_at(series, i),
                        .span = {parts->from, last->to, parts->from_len, last->to_len},
                        .parts = parts,
                        .n_parts = n_parts,
                        .after = after,
                        .visit = visit,
                        .context = context};
    if (walk.volume->last_revision <= after) {
        return 0;
    }
    int error;
    if (i == series->n_volumes) {
        error = visit_newest_volume(&walk);
    } else {
        error = volume_doubt(walk.volume, volume_series_file_open(series, i));
        if (error == 0) {
            error = visit_finished_volume(&walk);
        }
        volume_series_file_release(series, i);
    }
    row_list_free(&walk.found);
    return error;
}

int volume_series_changes(struct volume_series *series, const void *from, size_t from_len,
                          const void *to, size_t to_len, uint64_t after,
                          volume_series_change_visitor visit, void *context)
{
    const struct history_span span = {from, to, from_len, to_len};
    int error = 0;
    for (size_t i = 0; i <= series->n_volumes && error == 0; i++) {
        error = volume_series_changes_in(series, i, &span, 1, after, visit, context);
    }
    return error > 0 ? 0 : error;
}
