/* Applies the filters, sort order and limit of a range request to the rows that were read. */
#include "core/kv/select.h"

#include <stdlib.h>

bool select_is_filtered(const struct kv_range *request)
{
    return (request->min_mod_revision | request->max_mod_revision | request->min_create_revision |
            request->max_create_revision) != 0;
}

/* Returns the effective sort order. A sort target other than the key defaults to ascending. */
static enum kv_sort_order order_of(const struct kv_range *request)
{
    return request->sort_order == KV_SORT_NONE && request->sort_target != KV_SORT_KEY
               ? KV_SORT_ASCEND
               : request->sort_order;
}

bool select_keeps_order(const struct kv_range *request)
{
    return request->sort_target == KV_SORT_KEY && order_of(request) != KV_SORT_DESCEND;
}

bool select_values(const struct kv_range *request)
{
    return !request->count_only && (!request->keys_only || request->sort_target == KV_SORT_VALUE);
}

size_t select_keep(const struct kv_range *request)
{
    if (request->count_only) {
        return 0;
    }
    return request->limit > 0 && select_keeps_order(request) && !select_is_filtered(request)
               ? (size_t)request->limit
               : SIZE_MAX;
}

bool select_is_search(const struct kv_range *request)
{
    return (request->limit > 0 || select_is_filtered(request)) && select_keep(request) == SIZE_MAX;
}

bool select_changes_rows(const struct kv_range *request)
{
    return select_is_filtered(request) || !select_keeps_order(request) || request->keys_only;
}

/* Returns whether `revision` is between `min` and `max`, inclusive. A bound of 0 is ignored. */
static bool is_within(uint64_t revision, int64_t min, int64_t max)
{
    return (min == 0 || (int64_t)revision >= min) && (max == 0 || (int64_t)revision <= max);
}

bool select_passes(const struct kv_range *request, const struct kv_row *row)
{
    return is_within(row->mod_revision, request->min_mod_revision, request->max_mod_revision) &&
           is_within(row->create_revision, request->min_create_revision,
                     request->max_create_revision);
}

static int numbers_compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int kvs_compare(const void *left, const void *right, void *context)
{
    const struct kv_row *a = left, *b = right;
    const struct kv_range *request = context;
    int order = 0;

    switch (request->sort_target) {
    case KV_SORT_KEY:
        order = kv_bytes_compare(a->key, b->key);
        break;
    case KV_SORT_VERSION:
        order = numbers_compare(a->version, b->version);
        break;
    case KV_SORT_CREATE:
        order = numbers_compare(a->create_revision, b->create_revision);
        break;
    case KV_SORT_MOD:
        order = numbers_compare(a->mod_revision, b->mod_revision);
        break;
    case KV_SORT_VALUE:
        order = kv_bytes_compare(a->value, b->value);
        break;
    }
    order = order_of(request) == KV_SORT_DESCEND ? -order : order;
    return order != 0 ? order : kv_bytes_compare(a->key, b->key);
}

static void filter(const struct kv_range *request, struct kv_rows *kvs)
{
    size_t n = 0;

    for (size_t i = 0; i < kvs->n; i++) {
        if (select_passes(request, &kvs->rows[i])) {
            kvs->rows[n++] = kvs->rows[i];
        }
    }
    kvs->n = n;
}

static void sort(const struct kv_range *request, struct kv_rows *kvs)
{
    if (kvs->n > 1) {
        qsort_r(kvs->rows, kvs->n, sizeof(*kvs->rows), kvs_compare, (void *)(uintptr_t)request);
    }
}

size_t select_best(const struct kv_range *request, struct kv_rows *kvs)
{
    filter(request, kvs);
    sort(request, kvs);
    return kvs->n < (size_t)request->limit ? kvs->n : (size_t)request->limit;
}

void select_keys(const struct kv_range *request, struct kv_rows kvs, uint64_t count, bool is_cut,
                 struct kv_result *ret_answer)
{
    if (select_is_filtered(request)) {
        filter(request, &kvs);
    }
    if (!select_keeps_order(request)) {
        sort(request, &kvs);
    }
    ret_answer->count = count;
    ret_answer->more =
        request->limit > 0 && !request->count_only && (is_cut || kvs.n > (size_t)request->limit);
    if (request->limit > 0 && kvs.n > (size_t)request->limit) {
        kvs.n = (size_t)request->limit;
    }
    for (size_t i = 0; i < kvs.n && request->keys_only; i++) {
        kvs.rows[i].value.n = 0;
    }
    kvs.n = request->count_only ? 0 : kvs.n;
    ret_answer->kvs = kvs;
}
