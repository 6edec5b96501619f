/* The in-memory index of the volume being written (rows.h). Adding only appends, since most rows
 * are never asked for. The rows are sorted by key only on demand, with a radix sort. A lookup
 * scans the hashes of the unsorted rows, until the scans have cost as much as sorting them.
 *
 * history.h defines the terms.
 */
#include "history/journal/rows.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/key.h"
#include "base/radix_sort.h"
#include "history/journal/filter.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Spare bytes after the last key, so that part_of can read a whole word. */
#define SLACK_BYTES 8

void rows_clear(struct rows *rows)
{
    rows->n = rows->keys_used = rows->n_sorted = rows->n_seen = 0;
    rows->n_scanned = 0;
}

void rows_free(struct rows *rows)
{
    free(rows->rows);
    free(rows->hashes);
    free(rows->keys);
    free(rows->order);
}

int rows_add(struct rows *rows, const struct tree_row *row)
{
    if (!array_reserve(&rows->rows, &rows->capacity, rows->n + 1) ||
        !array_reserve(&rows->hashes, &rows->hashes_capacity, rows->n + 1) ||
        !array_reserve(&rows->keys, &rows->keys_capacity,
                       rows->keys_used + row->key_len + SLACK_BYTES)) {
        return -ENOMEM;
    }
    rows->hashes[rows->n] = (uint32_t)filter_hash(row->key, row->key_len);
    rows->rows[rows->n] = (struct row){.revision = row->revision,
                                       .key = (uint32_t)rows->keys_used,
                                       .key_len = (uint32_t)row->key_len,
                                       .position = (uint32_t)row->position,
                                       .command = (uint32_t)row->command};
    memcpy(rows->keys + rows->keys_used, row->key, row->key_len);
    rows->keys_used += row->key_len;
    size_t most = rows->n == 0 || row->key_len < rows->common ? row->key_len : rows->common;
    /* Compare with the first key, which begins the buffer. */
    rows->common = key_shared(rows->keys, row->key, most);
    rows->n++;
    return 0;
}

/* ---- Finding rows by key or revision ---- */

void rows_get(const struct rows *rows, size_t i, struct tree_row *ret_row)
{
    assert(i < rows->n);
    const struct row *row = &rows->rows[i];
    *ret_row = (struct tree_row){.key = rows->keys + row->key,
                                 .key_len = row->key_len,
                                 .revision = row->revision,
                                 .position = row->position,
                                 .command = row->command};
}

static bool is_earlier(const void *row, const void *revision)
{
    return ((const struct row *)row)->revision < *(const uint64_t *)revision;
}

size_t rows_before(const struct rows *rows, uint64_t revision)
{
    return array_count_before(rows->rows, rows->n, is_earlier, &revision);
}

static bool has_key(const struct rows *rows, size_t i, const void *key, size_t key_len)
{
    const struct row *row = &rows->rows[i];
    return row->key_len == key_len && memcmp(rows->keys + row->key, key, key_len) == 0;
}

#define STRIDE 64

/* Whether any of STRIDE hashes equals `hash`. The constant loop count lets the compiler vectorize
 * it. */
static bool stride_has(const uint32_t hashes[static STRIDE], uint32_t hash)
{
    uint32_t equal = 0;
    for (size_t i = 0; i < STRIDE; i++) {
        equal += hashes[i] == hash;
    }
    return equal > 0;
}

/* Returns the key's last row from `low` up to `n`, which is excluded, or SIZE_MAX. */
static size_t hashes_scan(const struct rows *rows, const void *key, size_t key_len, size_t low,
                          size_t n)
{
    assert(n <= rows->n);
    uint32_t hash = (uint32_t)filter_hash(key, key_len);
    while (n > low) {
        size_t first = n - low > STRIDE ? n - STRIDE : low;
        bool may_have = n - first < STRIDE || stride_has(rows->hashes + first, hash);
        for (size_t i = n; may_have && i > first; i--) {
            if (rows->hashes[i - 1] == hash && has_key(rows, i - 1, key, key_len)) {
                return i - 1;
            }
        }
        n = first;
    }
    return SIZE_MAX;
}

size_t rows_find(const struct rows *rows, const void *key, size_t key_len, size_t n)
{
    return hashes_scan(rows, key, key_len, 0, n);
}

/* Sorting one row costs about as much as scanning so many hashes. */
#define SORT_COST 1024

size_t rows_find_before(struct rows *rows, const void *key, size_t key_len, uint64_t revision)
{
    const size_t n = rows_before(rows, revision);
    if (n > rows->n_seen) {
        const size_t found = hashes_scan(rows, key, key_len, rows->n_seen, n);
        rows->n_scanned += n - (found != SIZE_MAX ? found : rows->n_seen);
        /* The sorting also moves the rows that are sorted already. If it fails, scans go on. */
        if (rows->n_scanned > SORT_COST * (uint64_t)(rows->n - rows->n_seen) + rows->n_sorted) {
            size_t n_sorted;
            (void)rows_sorted(rows, &n_sorted);
        }
        if (found != SIZE_MAX) {
            return found;
        }
    }
    if (n == 0) {
        return SIZE_MAX;
    }
    const size_t at = rows_seek(rows, rows->order, rows->n_sorted, key, key_len, revision - 1);
    return at < rows->n_sorted && has_key(rows, rows->order[at], key, key_len) ? rows->order[at]
                                                                               : SIZE_MAX;
}

/* ---- Sorting rows by key ---- */

/* A radix sort, by PART_BYTES of the keys at a time. It is stable, so that the changes of one key
 * need no comparison. */
#define PART_BYTES    7
#define PART_GOES_ON  (PART_BYTES + 1)
#define INSERTION_MAX 48

struct sorted {
    /* PART_BYTES of the key, padded with zeros; then their count, or PART_GOES_ON. It is the first
     * member, for radix_sort. */
    uint64_t part;
    uint32_t row;
    bool is_first; /* This is the first row of its key in the sorted order */
};

static uint64_t part_of(const struct rows *rows, const struct row *row, size_t at)
{
    assert(at <= row->key_len);
    size_t left = row->key_len - at;
    const uint64_t beyond = UINT64_MAX >> 8 * (left < PART_BYTES ? left : PART_BYTES);
    return (bytes_big_endian_get(rows->keys + row->key + at, SLACK_BYTES) & ~beyond) |
           (left < PART_GOES_ON ? left : PART_GOES_ON);
}

static void parts_insert(struct sorted *sorted, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        struct sorted next = sorted[i];
        size_t k = i;
        for (; k > 0 && sorted[k - 1].part > next.part; k--) {
            sorted[k] = sorted[k - 1];
        }
        sorted[k] = next;
    }
}

/* Sorts rows whose keys share the first `at` bytes. The length of keys bounds the recursion. */
static void keys_sort(const struct rows *rows, struct sorted *sorted, struct sorted *spare,
                      size_t n, size_t at)
{
    for (size_t i = 0; i < n; i++) {
        sorted[i].part = part_of(rows, &rows->rows[sorted[i].row], at);
    }
    if (n <= INSERTION_MAX) {
        parts_insert(sorted, n);
    } else {
        radix_sort(sorted, spare, n);
    }
    for (size_t first = 0, end = 0; first < n; first = end) {
        while (end < n && sorted[end].part == sorted[first].part) {
            end++;
        }
        if (end - first > 1 && (uint8_t)sorted[first].part == PART_GOES_ON) {
            keys_sort(rows, sorted + first, spare, end - first, at + PART_BYTES);
        } else {
            sorted[first].is_first = true;
        }
    }
}

/* Whether each row has a higher key than the one before, as after an import or a prefix's delete. */
static bool keys_ascend(const struct rows *rows)
{
    for (size_t i = 1; i < rows->n; i++) {
        const struct row *earlier = &rows->rows[i - 1], *later = &rows->rows[i];
        if (key_compare(rows->keys + earlier->key, earlier->key_len, rows->keys + later->key,
                        later->key_len) >= 0) {
            return false;
        }
    }
    return true;
}

uint32_t *rows_order(const struct rows *rows, size_t *ret_n, size_t *ret_n_keys)
{
    const size_t n = rows->n;
    uint32_t *order = malloc((n + 1) * sizeof(*order));
    if (order != NULL && keys_ascend(rows)) {
        for (size_t i = 0; i < n; i++) {
            order[i] = (uint32_t)i;
        }
        *ret_n = *ret_n_keys = n;
        return order;
    }
    struct sorted *sorted = malloc((2 * n + 1) * sizeof(*sorted));
    if (sorted == NULL || order == NULL) {
        free(sorted);
        free(order);
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        /* Reverse the rows, so that the stable sort puts a key's newest row first. */
        sorted[i] = (struct sorted){.row = (uint32_t)(n - 1 - i)};
    }
    keys_sort(rows, sorted, sorted + n, n, rows->common);
    *ret_n = *ret_n_keys = 0;
    for (size_t i = 0; i < n; i++) {
        if (sorted[i].is_first ||
            rows->rows[sorted[i].row].revision != rows->rows[sorted[i - 1].row].revision) {
            *ret_n_keys += sorted[i].is_first;
            order[(*ret_n)++] = sorted[i].row;
        }
    }
    free(sorted);
    return order;
}

uint32_t *rows_order_part(const struct rows *rows, size_t first, size_t end, size_t *ret_n)
{
    assert(first <= end && end <= rows->n);
    struct rows part = *rows;
    size_t n_keys;
    part.rows = first > 0 ? rows->rows + first : rows->rows;
    part.n = end - first;
    uint32_t *order = rows_order(&part, ret_n, &n_keys);
    for (size_t i = 0; order != NULL && i < *ret_n; i++) {
        order[i] += (uint32_t)first;
    }
    return order;
}

size_t rows_seek(const struct rows *rows, const uint32_t *order, size_t n, const void *key,
                 size_t key_len, uint64_t revision)
{
    size_t low = 0;
    while (low < n) {
        const size_t middle = low + (n - low) / 2;
        struct tree_row row;
        rows_get(rows, order[middle], &row);
        if (tree_compare(&row, key, key_len, revision) < 0) {
            low = middle + 1;
        } else {
            n = middle;
        }
    }
    return low;
}

const uint32_t *rows_sorted(struct rows *rows, size_t *ret_n)
{
    assert(rows->n_sorted <= rows->n_seen && rows->n_seen <= rows->n);
    size_t n_added, n_older = rows->n_sorted;
    uint32_t *order = rows_order_part(rows, rows->n_seen, rows->n, &n_added);
    if (order == NULL || !array_resize(&rows->order, n_older + n_added + 1)) {
        free(order);
        return NULL;
    }
    for (size_t i = n_added; i > 0; i--) {
        struct tree_row row;
        rows_get(rows, order[i - 1], &row);
        const size_t at = rows_seek(rows, rows->order, n_older, row.key, row.key_len, row.revision);
        memmove(rows->order + at + i, rows->order + at, (n_older - at) * sizeof(*order));
        rows->order[at + i - 1] = order[i - 1];
        n_older = at;
    }
    free(order);
    rows->n_seen = rows->n;
    rows->n_scanned = 0;
    *ret_n = rows->n_sorted += n_added;
    return rows->order;
}
