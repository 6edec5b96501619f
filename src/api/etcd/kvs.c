/* See kvs.h. */
#include "api/etcd/kvs.h"

#include <stdlib.h>

bool kvs_add(struct arena *arena, struct etcd_kvs *kvs, struct etcd_kv kv)
{
    void *items = kvs->kvs;

    if (!arena_reserve(arena, &items, kvs->n, &kvs->capacity, sizeof(kv))) {
        return false;
    }
    kvs->kvs = items;
    kvs->kvs[kvs->n++] = kv;
    return true;
}

bool kvs_add_copy(struct arena *arena, struct etcd_kvs *kvs, struct etcd_kv kv)
{
    kv.key.at = arena_copy(arena, kv.key.at, kv.key.n);
    kv.value.at = kv.value.n > 0 ? arena_copy(arena, kv.value.at, kv.value.n) : "";
    return kv.key.at != NULL && kv.value.at != NULL && kvs_add(arena, kvs, kv);
}

static int keys_compare(const void *left, const void *right)
{
    return bytes_compare(((const struct etcd_kv *)left)->key, ((const struct etcd_kv *)right)->key);
}

void kvs_sort(struct etcd_kvs *kvs)
{
    if (kvs->n > 1) {
        qsort(kvs->kvs, kvs->n, sizeof(*kvs->kvs), keys_compare);
    }
}

struct etcd_kv *kvs_find(struct etcd_kv *rows, size_t n, struct etcd_bytes key)
{
    const struct etcd_kv wanted = {.key = key};

    return n > 0 ? bsearch(&wanted, rows, n, sizeof(wanted), keys_compare) : NULL;
}
