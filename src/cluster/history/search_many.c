/* Searches the indexes of a series of volumes for many keys at once (volume_series.h). In a long
 * series, a search for each key by itself would read a block of every volume's Bloom filter.
 *
 * Damage fails the search, and makes the scrubber check the volume.
 */
#include "base/key.h"
#include "cluster/history/filter.h"
#include "cluster/history/volume_series.h"

#include <errno.h>
#include <stdlib.h>

/* ---- The last change of each of many keys ---- */

struct wanted {
    uint64_t hash;
    size_t row;
};

struct search {
    const struct rows *keys;
    uint64_t *revisions; /* By row; 0 while the key is not found */
    /* The keys that are not found yet. They are sorted by hash, and so by their filter's block. */
    struct wanted *wanted;
    size_t n;
};

static int hashes_compare(const void *a, const void *b)
{
    const struct wanted *x = a, *y = b;
    return (x->hash > y->hash) - (x->hash < y->hash);
}

static bool share_key(const struct tree_row *a, const struct tree_row *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len) == 0;
}

/* Searches the volume being written, and lists the keys that it lacks as wanted. */
static int newest_search(struct search *search, struct rows *newest)
{
    size_t n_sorted;
    const uint32_t *order = rows_sorted(newest, &n_sorted);
    if (order == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < search->keys->n; i++) {
        struct tree_row key, found = {0};
        rows_get(search->keys, i, &key);
        const size_t at = rows_seek(newest, order, n_sorted, key.key, key.key_len, UINT64_MAX);
        if (at < n_sorted) {
            rows_get(newest, order[at], &found);
        }
        search->revisions[i] = at < n_sorted && share_key(&found, &key) ? found.revision : 0;
        if (search->revisions[i] == 0) {
            search->wanted[search->n++] = (struct wanted){filter_hash(key.key, key.key_len), i};
        }
    }
    qsort(search->wanted, search->n, sizeof(*search->wanted), hashes_compare);
    return 0;
}

static int tree_search(struct search *search, const struct volume *volume, size_t row)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    struct tree_row key;
    rows_get(search->keys, row, &key);
    const int error = tree_seek(&cursor, key.key, key.key_len, UINT64_MAX);
    if (error == 0 && share_key(&cursor.row, &key)) {
        search->revisions[row] = cursor.row.revision;
    }
    return error == -ENOENT ? 0 : error;
}

/* Searches a finished volume, and takes the keys that it has off the list. */
static int finished_search(struct search *search, const struct volume *volume)
{
    unsigned char block[BLOCK_BYTES];
    uint64_t loaded = 0;
    size_t n_left = 0;
    int error = 0;
    for (size_t i = 0; i < search->n && error == 0; i++) {
        const struct wanted wanted = search->wanted[i];
        const uint64_t number = volume->filter + filter_block(volume->filter_blocks, wanted.hash);
        if (i == 0 || number != loaded) {
            loaded = number;
            error = block_read(volume->fd, volume->number, number, block);
        }
        if (error == 0 && filter_has(block, wanted.hash)) {
            error = tree_search(search, volume, wanted.row);
        }
        if (search->revisions[wanted.row] == 0) {
            search->wanted[n_left++] = wanted;
        }
    }
    search->n = n_left;
    return error;
}

int volume_series_last_revisions(struct volume_series *series, const struct rows *keys,
                                 uint64_t *ret_revisions)
{
    struct search search = {.keys = keys, .wanted = malloc((keys->n + 1) * sizeof(*search.wanted))};
    if (search.wanted == NULL) {
        return -ENOMEM;
    }
    search.revisions = ret_revisions;
    int error = newest_search(&search, &series->writer.rows);
    for (size_t i = series->n_volumes; i > 0 && search.n > 0 && error == 0; i--) {
        error = volume_series_file_open(series, i - 1);
        if (error == 0) {
            error = finished_search(&search, &series->volumes[i - 1]);
        }
        error = volume_doubt(&series->volumes[i - 1], error);
        volume_series_file_release(series, i - 1);
    }
    free(search.wanted);
    return error;
}

/* ---- All keys of the newest volumes ---- */

static int keys_add(const struct volume *volume, struct filter *filter)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, "", 0, UINT64_MAX);
    for (; error == 0; error = tree_next(&cursor)) {
        filter_add(filter, filter_hash(cursor.row.key, cursor.row.key_len));
    }
    return error == -ENOENT ? 0 : error;
}

int volume_series_newest_keys(struct volume_series *series, uint64_t n_revisions,
                              struct filter *filter)
{
    const struct writer *writer = &series->writer;
    for (size_t i = 0; i < writer->rows.n; i++) {
        struct tree_row row;
        rows_get(&writer->rows, i, &row);
        filter_add(filter, filter_hash(row.key, row.key_len));
    }
    int error = 0;
    for (size_t i = series->n_volumes; i > 0 && error == 0; i--) {
        struct volume *volume = &series->volumes[i - 1];
        if (volume->last_revision + n_revisions <= writer->place.revision) {
            break;
        }
        error = volume_series_file_open(series, i - 1);
        if (error == 0) {
            error = keys_add(volume, filter);
        }
        error = volume_doubt(volume, error);
        volume_series_file_release(series, i - 1);
    }
    return error;
}
