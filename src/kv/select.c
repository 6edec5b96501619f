/* See select.h. */
#include "kv/select.h"

#include <stdlib.h>

static bool is_filtered(const struct kv_range *request)
{
    return (request->min_mod_revision | request->max_mod_revision | request->min_create_revision |
            request->max_create_revision) != 0;
}

/* Without an order, a target other than the key means ascending. */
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
    return request->limit > 0 && select_keeps_order(request) && !is_filtered(request)
               ? (size_t)request->limit
               : SIZE_MAX;
}

/* 0 stands for no bound. */
static bool is_within(uint64_t revision, int64_t min, int64_t max)
{
    return (min == 0 || (int64_t)revision >= min) && (max == 0 || (int64_t)revision <= max);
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
        order = bytes_compare(a->value, b->value);
        break;
    }
    order = order_of(request) == KV_SORT_DESCEND ? -order : order;
    return order != 0 ? order : bytes_compare(a->key, b->key);
}

static void sort(const struct kv_range *request, struct kv_rows *kvs)
{
    if (request->sort_target != KV_SORT_KEY) {
        qsort_r(kvs->rows, kvs->n, sizeof(*kvs->rows), kvs_compare, (void *)(uintptr_t)request);
        return;
    }
    for (size_t i = 0; i < kvs->n / 2; i++) { /* They are sorted by key */
        struct kv_row first = kvs->rows[i];
        kvs->rows[i] = kvs->rows[kvs->n - 1 - i];
        kvs->rows[kvs->n - 1 - i] = first;
    }
}

void select_keys(const struct kv_range *request, struct kv_rows kvs, uint64_t count,
                 struct kv_result *ret_answer)
{
    size_t n = 0;

    for (size_t i = 0; i < kvs.n; i++) {
        if (is_within(kvs.rows[i].mod_revision, request->min_mod_revision,
                      request->max_mod_revision) &&
            is_within(kvs.rows[i].create_revision, request->min_create_revision,
                      request->max_create_revision)) {
            kvs.rows[n++] = kvs.rows[i];
        }
    }
    bool is_whole = kvs.n == count;
    kvs.n = n;
    if (!select_keeps_order(request) && kvs.n > 1) {
        sort(request, &kvs);
    }
    ret_answer->count = count;
    ret_answer->more =
        request->limit > 0 && !request->count_only && (!is_whole || kvs.n > (size_t)request->limit);
    if (request->limit > 0 && kvs.n > (size_t)request->limit) {
        kvs.n = (size_t)request->limit;
    }
    for (size_t i = 0; i < kvs.n && request->keys_only; i++) {
        kvs.rows[i].value.n = 0;
    }
    kvs.n = request->count_only ? 0 : kvs.n;
    ret_answer->kvs = kvs;
}
