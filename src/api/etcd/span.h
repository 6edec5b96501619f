/* The keys that a request names, by etcd's `key` and `range_end`, as a range of stored keys. No I/O. */
#ifndef TIERKV_API_ETCD_SPAN_H
#define TIERKV_API_ETCD_SPAN_H

#include "api/etcd/arena.h"
#include "api/etcd/message.h"

/* Keys from `from` on and before `to`. to.n 0: there is no end. */
struct span {
    struct etcd_bytes from, to;
    bool single;
    bool empty; /* No stored key can be in it */
};

/* False: out of memory. */
bool span_make(struct arena *arena, struct etcd_bytes key, struct etcd_bytes range_end,
               struct span *ret_span);
/* The first key that can be stored behind this one; empty if there is none. False: out of memory. */
bool span_behind(struct arena *arena, struct etcd_bytes key, struct etcd_bytes *ret_end);
int bytes_compare(struct etcd_bytes a, struct etcd_bytes b);
bool span_contains(const struct span *span, struct etcd_bytes key);

#endif
