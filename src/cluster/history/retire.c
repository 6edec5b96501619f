/* Before a volume of the archive goes: finds the successors of its versions, and moves those to the shelves that
 * are still needed. See past.h.
 *
 * Successors are found in the directories alone, which all are in the order of their keys. Only the versions that stay
 * are read, in the order of the file. */
#include "cluster/history/past.h"

#include "base/key.h"

#include <errno.h>
#include <stdlib.h>

/* What follows a row of the volume. */
struct fate {
    uint64_t revision; /* Of the row */
    uint64_t until;    /* Of the next change of its key; 0: there is none */
    struct quiet_sequel sequel;
    uint32_t row;
};

struct retiring {
    struct archive *archive;
    size_t volume;
    uint64_t begin; /* Of the archive, afterwards */
    uint64_t oldest_ms;
    struct rows rows; /* In the order of the tree: the newest row of a key comes first */
    struct fate *fates;
};

static int tree_open(struct archive *archive, size_t i, const struct tree_row *from,
                     struct tree_cursor *cursor)
{
    const int error = archive_volume_use(archive, i);
    cursor->tree = &archive->volumes[i].tree;
    cursor->fd = archive->volumes[i].fd;
    cursor->volume = archive->volumes[i].number;
    return error == 0 ? tree_seek(cursor, from->key, from->key_len, UINT64_MAX) : error;
}

static int rows_load(struct retiring *retiring)
{
    struct tree_cursor cursor;
    int error = tree_open(retiring->archive, retiring->volume,
                          &(struct tree_row){.key = (const unsigned char *)""}, &cursor);
    while (error == 0 && (error = rows_add(&retiring->rows, &cursor.row)) == 0) {
        error = tree_next(&cursor);
    }
    if (error != -ENOENT) {
        return error;
    }
    retiring->fates = calloc(retiring->rows.n + 1, sizeof(*retiring->fates));
    return retiring->fates != NULL ? 0 : -ENOMEM;
}

/* Compares the key of row `i` with that of another row. */
static int order_of(const struct rows *rows, size_t i, const struct tree_row *other)
{
    const struct row *row = &rows->rows[i];
    return key_compare(rows->keys + row->key, row->key_len, other->key, other->key_len);
}

static bool is_delete(const struct tree_row *row)
{
    return row->command % 2 != 0;
}

static void sequel_note(struct quiet_sequel *sequel, const struct tree_row *row)
{
    sequel->last = row->revision > sequel->last ? row->revision : sequel->last;
    sequel->is_deleted |= is_delete(row);
}

static void successor_note(struct fate *fate, const struct tree_row *row)
{
    fate->until = fate->until == 0 || row->revision < fate->until ? row->revision : fate->until;
    sequel_note(&fate->sequel, row);
    fate->sequel.n++;
}

static int volume_follow(struct retiring *retiring, size_t volume)
{
    struct tree_cursor cursor;
    struct tree_row first;
    rows_get(&retiring->rows, 0, &first);
    int error = tree_open(retiring->archive, volume, &first, &cursor);
    for (size_t i = 0; error == 0 && i < retiring->rows.n;) {
        const int order = order_of(&retiring->rows, i, &cursor.row);
        if (order == 0) {
            successor_note(&retiring->fates[i], &cursor.row);
        }
        i += order < 0;
        error = order >= 0 ? tree_next(&cursor) : 0;
    }
    archive_volume_leave(retiring->archive, volume);
    return error == -ENOENT ? 0 : error;
}

/* Whether the row before has the same key. */
static bool is_older(const struct rows *rows, size_t i)
{
    const struct row *row = &rows->rows[i];
    return i > 0 && rows->hashes[i - 1] == rows->hashes[i] &&
           order_of(rows, i - 1,
                    &(struct tree_row){.key = rows->keys + row->key, .key_len = row->key_len}) == 0;
}

/* The rows of the newest volume are in no order, so they find theirs by hash. */
static int writer_follow(struct retiring *retiring)
{
    const struct rows *rows = &retiring->rows, *newest = &retiring->archive->writer.rows;
    size_t mask = 1;
    while (mask < 2 * rows->n) {
        mask = 2 * mask + 1;
    }
    uint32_t *slots = calloc(mask + 1, sizeof(*slots)); /* A row's number plus 1 */
    if (slots == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < rows->n; i++) {
        size_t at = rows->hashes[i] & mask;
        if (!is_older(rows, i)) {
            for (; slots[at] != 0; at = (at + 1) & mask) {
            }
            slots[at] = (uint32_t)i + 1;
        }
    }
    for (size_t k = 0; k < newest->n; k++) {
        struct tree_row row;
        rows_get(newest, k, &row);
        for (size_t at = newest->hashes[k] & mask; slots[at] != 0; at = (at + 1) & mask) {
            const size_t i = slots[at] - 1;
            if (rows->hashes[i] == newest->hashes[k] && order_of(rows, i, &row) == 0) {
                successor_note(&retiring->fates[i], &row);
                break;
            }
        }
    }
    free(slots);
    return 0;
}

static int fates_compare(const void *a, const void *b)
{
    const struct fate *x = a, *y = b;
    return (x->revision > y->revision) - (x->revision < y->revision);
}

/* The newest row of each key has its fate. Completes the others. Then keeps those that may need a copy, by revision,
 * and returns their number: the engine has a put without a successor. */
static size_t fates_complete(struct retiring *retiring)
{
    struct fate newer = {0};
    size_t n = 0;
    for (size_t i = 0; i < retiring->rows.n; i++) {
        struct fate fate = retiring->fates[i];
        struct tree_row row;
        rows_get(&retiring->rows, i, &row);
        if (is_older(&retiring->rows, i)) {
            fate = (struct fate){.until = newer.revision, .sequel = newer.sequel};
            fate.sequel.n++;
        }
        sequel_note(&fate.sequel, &row);
        fate.revision = row.revision;
        fate.row = (uint32_t)i;
        newer = fate;
        if (row.revision <= retiring->begin && (fate.until != 0 || is_delete(&row)) &&
            (fate.until > retiring->begin || fate.sequel.n < QUIET_VERSIONS)) {
            retiring->fates[n++] = fate;
        }
    }
    qsort(retiring->fates, n, sizeof(*retiring->fates), fates_compare);
    return n;
}

/* The time of the last change in the volume that has this revision. */
static uint64_t time_of(const struct archive *archive, uint64_t revision)
{
    for (size_t i = 0; i < archive->n_volumes; i++) {
        if (revision <= archive->volumes[i].last_revision) {
            return archive->volumes[i].last_ms;
        }
    }
    return archive->writer.volume.last_ms;
}

/* A delete only ends the list of a quiet key. */
static int version_keep(struct past *past, const struct retiring *retiring,
                        const struct tree_row *row, const struct fate *fate)
{
    struct archive *archive = &past->archive;
    const struct volume *volume = &archive->volumes[retiring->volume];
    const bool deleted = is_delete(row);
    const bool is_replaced = !deleted && fate->until > retiring->begin;
    const bool is_recent = fate->sequel.n < QUIET_VERSIONS;
    const uint64_t ended_ms = is_recent ? time_of(archive, fate->until) : 0;
    if (!is_replaced && ended_ms <= retiring->oldest_ms) {
        return 0;
    }
    struct archive_change version = {
        .key = row->key,
        .key_len = row->key_len,
        .revision = row->revision,
        .until = fate->until != 0 ? fate->until : archive->writer.place.revision + 1};
    int error = entry_change(&archive->reader, volume, row, &version.entry);
    error = error == 0 && is_replaced ? past_keep_replaced(past, &version) : error;
    return error == 0 && ended_ms > retiring->oldest_ms
               ? quiet_keep(&past->quiet, &version, &fate->sequel, ended_ms)
               : error;
}

int past_retire(struct past *past, size_t volume, uint64_t begin, uint64_t oldest_ms)
{
    struct retiring retiring = {
        .archive = &past->archive, .volume = volume, .begin = begin, .oldest_ms = oldest_ms};
    int error = rows_load(&retiring);
    for (size_t i = volume + 1; i < past->archive.n_volumes && retiring.rows.n > 0 && error == 0;
         i++) {
        error = volume_follow(&retiring, i);
    }
    error = error == 0 && retiring.rows.n > 0 ? writer_follow(&retiring) : error;
    const size_t n = error == 0 ? fates_complete(&retiring) : 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        struct tree_row row;
        rows_get(&retiring.rows, retiring.fates[i].row, &row);
        error = version_keep(past, &retiring, &row, &retiring.fates[i]);
    }
    archive_volume_leave(&past->archive, volume);
    rows_free(&retiring.rows);
    free(retiring.fates);
    return error;
}
