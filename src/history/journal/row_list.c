/* Collects rows from a volume's index, and sorts them by revision (row_list.h).
 *
 * history.h defines the terms.
 */
#include "history/journal/row_list.h"

#include "base/array.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static bool ends_before(const void *span, const void *row)
{
    return !row_span_ends_after(span, row);
}

const struct history_span *row_span_find(const struct history_span *spans, size_t n,
                                         const struct tree_row *row)
{
    const size_t i = array_count_before(spans, n, ends_before, row);
    return i < n ? &spans[i] : NULL;
}

int row_list_add(struct row_list *found, const struct tree_row *row)
{
    if (!array_reserve(&found->rows, &found->capacity, found->n + 1) ||
        !array_reserve(&found->keys, &found->keys_capacity, found->keys_used + row->key_len + 1)) {
        return -ENOMEM;
    }
    memcpy(found->keys + found->keys_used, row->key, row->key_len);
    found->keys_used += row->key_len;
    found->rows[found->n] = (struct row_list_item){.row = *row, .number = found->n};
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
    const struct row_list_item *x = a;
    const struct row_list_item *y = b;
    int order = compare_changes(&x->row, &y->row);
    return order != 0 ? order : x->number < y->number ? -1 : 1;
}

int row_list_collect(struct row_list *found, const struct volume *volume,
                     const struct history_span *span, uint64_t after, uint64_t before,
                     size_t rows_max)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, span->from, span->from_len, UINT64_MAX);
    while (error == 0 && row_span_ends_after(span, &cursor.row)) {
        if (rows_max-- == 0) {
            return -E2BIG;
        }
        if (cursor.row.revision > after && cursor.row.revision < before) {
            error = row_list_add(found, &cursor.row);
        }
        if (error == 0) {
            error = tree_next(&cursor);
        }
    }
    return error == -ENOENT ? 0 : error;
}

void row_list_drop_before(struct row_list *found, uint64_t revision)
{
    const size_t n = found->n;
    const unsigned char *key = found->keys;
    row_list_clear(found);
    for (size_t i = 0; i < n; i++) {
        const struct row_list_item item = found->rows[i];
        if (item.row.revision >= revision) {
            memmove(found->keys + found->keys_used, key, item.row.key_len);
            found->keys_used += item.row.key_len;
            found->rows[found->n++] = item;
        }
        key += item.row.key_len;
    }
}

void row_list_sort(struct row_list *found)
{
    const unsigned char *key = found->keys;
    for (size_t i = 0; i < found->n; i++) {
        found->rows[i].row.key = key;
        key += found->rows[i].row.key_len;
    }
    if (found->n > 1) {
        qsort(found->rows, found->n, sizeof(*found->rows), compare);
    }
    size_t n = 0;
    for (size_t i = 0; i < found->n; i++) {
        /* Drop duplicates: a command may have changed a key twice. */
        if (n == 0 || compare_changes(&found->rows[n - 1].row, &found->rows[i].row) != 0) {
            found->rows[n++] = found->rows[i];
        }
    }
    found->n = n;
}

void row_list_clear(struct row_list *found)
{
    found->n = found->keys_used = 0;
}

void row_list_free(struct row_list *found)
{
    free(found->rows);
    free(found->keys);
}
