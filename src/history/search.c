/* Reads the archive: see archive.h. */
#include "history/archive.h"
#include "history/filter.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static int row_visit(struct archive *archive, const struct volume *volume,
                     const struct tree_row *row, archive_visit visit, void *context)
{
    struct archive_change change = {
        .key = row->key, .key_len = row->key_len, .revision = row->revision, .until = UINT64_MAX};
    int error = entry_change(&archive->reader, volume, row, &change.entry);
    return error == 0 ? visit(context, &change) : error;
}

/* ---- One key ---- */

/* 0 or 1, or a negative errno number. */
static int volume_may_have(const struct volume *volume, uint64_t hash)
{
    unsigned char block[BLOCK_BYTES];
    uint64_t number = volume->filter + filter_block(volume->filter_blocks, hash);
    int error = block_read(volume->fd, volume->number, number, block);
    return error == 0 ? filter_has(block, hash) : error;
}

static int volume_versions(struct archive *archive, const struct volume *volume, const void *key,
                           size_t key_len, uint64_t before, archive_visit visit, void *context)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, key, key_len, before - 1);
    while (error == 0 && cursor.row.key_len == key_len &&
           memcmp(cursor.row.key, key, key_len) == 0) {
        error = row_visit(archive, volume, &cursor.row, visit, context);
        error = error == 0 ? tree_next(&cursor) : error;
    }
    return error == -ENOENT ? 0 : error;
}

int archive_versions(struct archive *archive, const void *key, size_t key_len, uint64_t before,
                     archive_visit visit, void *context)
{
    const struct writer *writer = &archive->writer;
    uint64_t hash = filter_hash(key, key_len);
    int error = 0;
    const struct rows *rows = &writer->rows;
    size_t found = rows_find(rows, key, key_len, rows_before(rows, before));
    while (found != SIZE_MAX && error == 0) {
        struct tree_row row;
        rows_get(rows, found, &row);
        error = row_visit(archive, &writer->volume, &row, visit, context);
        found = rows_find(rows, key, key_len, rows_before(rows, row.revision));
    }
    for (size_t i = archive->n_volumes; i > 0 && error == 0; i--) {
        const struct volume *volume = &archive->volumes[i - 1];
        if (volume->tree.revision + 1 >= before) {
            continue;
        }
        error = archive_volume_use(archive, i - 1);
        int has = error == 0 ? volume_may_have(volume, hash) : error;
        error =
            has > 0 ? volume_versions(archive, volume, key, key_len, before, visit, context) : has;
        archive_volume_leave(archive, i - 1);
    }
    return error > 0 ? 0 : error;
}

/* ---- A range ---- */

struct found_row {
    struct tree_row row; /* Its `key` is set last, when `keys` no longer moves */
    size_t number;       /* In the order in which they were found */
};

/* Rows of one volume, with copies of their keys. Of several rows with the same key and revision the
 * first one counts. */
struct found {
    struct found_row *rows;
    size_t n, capacity;
    unsigned char *keys;
    size_t keys_used, keys_capacity;
};

static int found_add(struct found *found, const struct tree_row *row)
{
    if (found->n == found->capacity) {
        size_t capacity = found->capacity == 0 ? 256 : 2 * found->capacity;
        struct found_row *grown = realloc(found->rows, capacity * sizeof(*grown));
        if (grown == NULL) {
            return -ENOMEM;
        }
        found->rows = grown;
        found->capacity = capacity;
    }
    if (found->keys == NULL || found->keys_used + row->key_len > found->keys_capacity) {
        size_t capacity = 2 * found->keys_capacity + 64 * TREE_KEY_BYTES_MAX;
        unsigned char *grown = realloc(found->keys, capacity);
        if (grown == NULL) {
            return -ENOMEM;
        }
        found->keys = grown;
        found->keys_capacity = capacity;
    }
    memcpy(found->keys + found->keys_used, row->key, row->key_len);
    found->keys_used += row->key_len;
    found->rows[found->n] = (struct found_row){.row = *row, .number = found->n};
    found->n++;
    return 0;
}

static int compare_changes(const struct tree_row *x, const struct tree_row *y)
{
    if (x->revision != y->revision) {
        return x->revision < y->revision ? -1 : 1;
    }
    return tree_compare(x, y->key, y->key_len, y->revision);
}

static int compare(const void *a, const void *b)
{
    const struct found_row *x = a;
    const struct found_row *y = b;
    int order = compare_changes(&x->row, &y->row);
    return order != 0 ? order : x->number < y->number ? -1 : 1;
}

/* Whether the key comes before that one. */
static bool is_before(const struct tree_row *row, const void *to, size_t to_len)
{
    return to_len == 0 || tree_compare(row, to, to_len, UINT64_MAX) < 0;
}

static int volume_collect(const struct volume *volume, const void *from, size_t from_len,
                          const void *to, size_t to_len, uint64_t after, struct found *found)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, from, from_len, UINT64_MAX);
    while (error == 0 && is_before(&cursor.row, to, to_len)) {
        if (cursor.row.revision > after) {
            error = found_add(found, &cursor.row);
        }
        error = error == 0 ? tree_next(&cursor) : error;
    }
    return error == -ENOENT ? 0 : error;
}

static int rows_collect(const struct rows *rows, const void *from, size_t from_len, const void *to,
                        size_t to_len, uint64_t after, struct found *found)
{
    int error = 0;
    for (size_t i = rows->n; i > 0 && error == 0; i--) {
        struct tree_row row;
        rows_get(rows, i - 1, &row);
        if (row.revision <= after) {
            break;
        }
        if (tree_compare(&row, from, from_len, UINT64_MAX) >= 0 && is_before(&row, to, to_len)) {
            error = found_add(found, &row);
        }
    }
    return error;
}

static int found_visit(struct archive *archive, const struct volume *volume, struct found *found,
                       archive_visit visit, void *context)
{
    const unsigned char *key = found->keys;
    for (size_t i = 0; i < found->n; i++) {
        found->rows[i].row.key = key;
        key += found->rows[i].row.key_len;
    }
    if (found->n > 0) {
        qsort(found->rows, found->n, sizeof(*found->rows), compare);
    }
    int error = 0;
    for (size_t i = 0; i < found->n && error == 0; i++) {
        /* A command may have changed the key twice. */
        if (i == 0 || compare_changes(&found->rows[i - 1].row, &found->rows[i].row) != 0) {
            error = row_visit(archive, volume, &found->rows[i].row, visit, context);
        }
    }
    return error;
}

int archive_changes(struct archive *archive, const void *from, size_t from_len, const void *to,
                    size_t to_len, uint64_t after, archive_visit visit, void *context)
{
    int error = 0;
    for (size_t i = 0; i <= archive->n_volumes && error == 0; i++) {
        bool finished = i < archive->n_volumes;
        const struct volume *volume = finished ? &archive->volumes[i] : &archive->writer.volume;
        struct found found = {0};
        if (volume->last_revision <= after) {
            continue;
        }
        if (finished) {
            error = archive_volume_use(archive, i);
            error = error == 0 ? volume_collect(volume, from, from_len, to, to_len, after, &found)
                               : error;
        } else {
            error = rows_collect(&archive->writer.rows, from, from_len, to, to_len, after, &found);
        }
        error = error == 0 ? found_visit(archive, volume, &found, visit, context) : error;
        free(found.rows);
        free(found.keys);
        if (finished) {
            archive_volume_leave(archive, i);
        }
    }
    return error > 0 ? 0 : error;
}
