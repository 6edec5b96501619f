/* The keys that a request names, as a range of stored keys. No I/O. */
#ifndef TIERKV_CORE_KV_SPAN_H
#define TIERKV_CORE_KV_SPAN_H

#include "base/key.h"
#include "core/kv/arena.h"
#include "state/grants/authorize.h"

struct kv_bytes {
    const char *at;
    size_t n;
};

/* Keys from `from` on and before `to`. to.n 0: there is no end. Neither is longer than a key. */
struct kv_span {
    struct kv_bytes from, to;
    bool single;
    bool empty; /* No stored key can be in it */
};

static inline int bytes_compare(struct kv_bytes a, struct kv_bytes b)
{
    return key_compare(a.at, a.n, b.at, b.n);
}

/* The following borrow the key, and return false if the arena has no room.
 *
 * An empty range_end stands for the key alone, and a zero byte for all keys from it on. */
bool span_make(struct arena *arena, struct kv_bytes key, struct kv_bytes range_end,
               struct kv_span *ret_span);
/* The prefix may be empty, and is no longer than a key. */
bool span_of_prefix(struct arena *arena, struct kv_bytes prefix, struct kv_span *ret_span);
/* The first key that can be stored behind this one; empty if there is none. */
bool span_behind(struct arena *arena, struct kv_bytes key, struct kv_bytes *ret_end);

bool span_contains(const struct kv_span *span, struct kv_bytes key);
/* On which a caller needs its right. It points to the span's bounds. */
struct scope span_scope(const struct kv_span *span);

#endif
