/* Searches the indexes of a series of volumes for many keys at once (search_many.h). In a long
 * series, a search for each key by itself would read a block of every volume's Bloom filter.
 *
 * Damage fails the search, and makes the scrubber check the volume.
 */
#include "history/journal/search_many.h"

#include "base/key.h"
#include "history/journal/filter.h"

#include <errno.h>
#include <stdlib.h>

/* ---- The last change of each of many keys ---- */

static int hashes_compare(const void *a, const void *b)
{
    const struct search_many_key *const *x = a, *const *y = b;
    return ((*x)->hash > (*y)->hash) - ((*x)->hash < (*y)->hash);
}

/* Orders keys as a tree orders the rows that they ask for. */
static int targets_compare(const void *a, const void *b)
{
    const struct search_many_key *x = *(struct search_many_key *const *)a,
                                 *y = *(struct search_many_key *const *)b;
    const int order = key_compare(x->row.key, x->row.key_len, y->row.key, y->row.key_len);
    return order != 0 ? order : (x->before < y->before) - (x->before > y->before);
}

static void row_take(const struct search_many *search, struct search_many_key *key,
                     struct tree_row row)
{
    row.key = key->row.key;
    key->row = row;
    key->volume = search->volume;
}

int search_many_begin(struct search_many *search, struct volume_series *series,
                      struct search_many_key *keys, size_t n)
{
    struct rows *newest = &series->writer.rows;
    *search = (struct search_many){.series = series,
                                   .volume = series->n_removed + series->n_volumes,
                                   .wanted = malloc((2 * n + 1) * sizeof(*search->wanted))};
    if (search->wanted == NULL) {
        return -ENOMEM;
    }
    for (struct search_many_key *key = keys; key < keys + n; key++) {
        const size_t found = rows_find_before(newest, key->row.key, key->row.key_len, key->before);
        if (found != SIZE_MAX) {
            struct tree_row row;
            rows_get(newest, found, &row);
            row_take(search, key, row);
        } else {
            key->hash = filter_hash(key->row.key, key->row.key_len);
            search->wanted[search->n++] = key;
        }
    }
    qsort(search->wanted, search->n, sizeof(*search->wanted), hashes_compare);
    return 0;
}

/* Lists the wanted keys that the volume may have, by its revisions and its Bloom filter. */
static int likely_list(const struct search_many *search, const struct volume *volume,
                       struct search_many_key **ret_likely, size_t *ret_n)
{
    unsigned char block[BLOCK_BYTES];
    uint64_t loaded = UINT64_MAX;
    size_t n = 0;
    for (size_t i = 0; i < search->n; i++) {
        struct search_many_key *key = search->wanted[i];
        if (volume->tree.revision + 1 >= key->before) {
            continue;
        }
        const uint64_t number = volume->filter + filter_block(volume->filter_blocks, key->hash);
        if (number != loaded) {
            loaded = number;
            const int error = block_read(volume->fd, volume->number, number, block);
            if (error != 0) {
                return error;
            }
        }
        if (filter_has(block, key->hash)) {
            ret_likely[n++] = key;
        }
    }
    *ret_n = n;
    return 0;
}

/* Searches a finished volume, in one pass over its filter and one over its tree. */
static int finished_search(const struct search_many *search, const struct volume *volume)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    struct search_many_key **likely = search->wanted + search->n;
    size_t n = 0;
    int error = likely_list(search, volume, likely, &n);
    qsort(likely, n, sizeof(*likely), targets_compare);
    for (size_t i = 0; i < n && error == 0; i++) {
        const struct tree_row *row = &likely[i]->row;
        error = tree_advance(&cursor, row->key, row->key_len, likely[i]->before - 1);
        if (error == 0 &&
            key_compare(cursor.row.key, cursor.row.key_len, row->key, row->key_len) == 0) {
            row_take(search, likely[i], cursor.row);
        }
    }
    return error == -ENOENT ? 0 : error;
}

/* Takes the keys that were found off the list. */
static void found_drop(struct search_many *search)
{
    size_t n = 0;
    for (size_t i = 0; i < search->n; i++) {
        if (search->wanted[i]->row.revision == 0) {
            search->wanted[n++] = search->wanted[i];
        }
    }
    search->n = n;
}

/* Returns whether the volume begins too late for all wanted keys. */
static bool is_too_new(const struct search_many *search, const struct volume *volume)
{
    for (size_t i = 0; i < search->n; i++) {
        if (volume->tree.revision + 1 < search->wanted[i]->before) {
            return false;
        }
    }
    return true;
}

bool search_many_is_done(const struct search_many *search)
{
    return search->n == 0 || search->volume <= search->series->n_removed;
}

int search_many_step(struct search_many *search)
{
    struct volume_series *series = search->series;
    const size_t i = --search->volume - series->n_removed;
    struct volume *volume = &series->volumes[i];
    if (is_too_new(search, volume)) {
        return 0;
    }
    int error = volume_series_file_open(series, i);
    if (error == 0) {
        error = finished_search(search, volume);
    }
    volume_series_file_release(series, i);
    found_drop(search);
    return volume_doubt(volume, error);
}

void search_many_close(struct search_many *search)
{
    free(search->wanted);
    *search = (struct search_many){0};
}

int search_many_run(struct volume_series *series, struct search_many_key *keys, size_t n)
{
    struct search_many search;
    int error = search_many_begin(&search, series, keys, n);
    while (error == 0 && !search_many_is_done(&search)) {
        error = search_many_step(&search);
    }
    search_many_close(&search);
    return error;
}

/* ---- All keys of the newest volumes ---- */

static int keys_add(const struct volume *volume, struct filter *filter)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    while (tree_scan(&cursor)) {
        filter_add(filter, filter_hash(cursor.row.key, cursor.row.key_len));
    }
    return cursor.error;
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
