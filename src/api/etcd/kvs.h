/* Lists of keys with their values, in an arena. No I/O. */
#ifndef TIERKV_API_ETCD_KVS_H
#define TIERKV_API_ETCD_KVS_H

#include "api/etcd/span.h"

/* Adds a row at the end. False: out of memory. */
bool kvs_add(struct arena *arena, struct etcd_kvs *kvs, struct etcd_kv kv);
/* The same with copies of its key and value. */
bool kvs_add_copy(struct arena *arena, struct etcd_kvs *kvs, struct etcd_kv kv);
/* By key. */
void kvs_sort(struct etcd_kvs *kvs);
/* Among rows that are sorted. NULL: none has that key. */
struct etcd_kv *kvs_find(struct etcd_kv *rows, size_t n, struct etcd_bytes key);

#endif
