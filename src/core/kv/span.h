/* A span is the range of stored keys that a request names, by a key, a key range or a prefix. No
 * I/O. */
#ifndef TIERKV_CORE_KV_SPAN_H
#define TIERKV_CORE_KV_SPAN_H

#include "base/key.h"
#include "core/kv/arena.h"
#include "state/grants/authorize.h"

struct kv_bytes {
    const char *at;
    size_t n;
};

/* The key range [from, to). If to.n is 0, there is no upper bound. Neither bound exceeds the
 * maximum key length. */
struct kv_span {
    struct kv_bytes from, to;
    bool single;
    bool empty; /* The span cannot contain any stored key */
};

static inline int kv_bytes_compare(struct kv_bytes a, struct kv_bytes b)
{
    return key_compare(a.at, a.n, b.at, b.n);
}

/* Builds the span [key, range_end). An empty range_end means only `key`, and a single zero byte
 * means no upper bound. The span borrows `key` and `range_end`. Returns false if out of memory. */
bool span_make(struct arena *arena, struct kv_bytes key, struct kv_bytes range_end,
               struct kv_span *ret_span);
/* Builds the span of all keys with `prefix`, which it borrows. The prefix may be empty, and must
 * not exceed the maximum key length. Returns false if out of memory. */
bool span_of_prefix(struct arena *arena, struct kv_bytes prefix, struct kv_span *ret_span);
/* Sets *ret_end to the first possible key after `key`, or to an empty string if there is none.
 * Returns false if out of memory. */
bool span_behind(struct arena *arena, struct kv_bytes key, struct kv_bytes *ret_end);
/* Returns whether the spans have the same bounds. */
bool span_equals(const struct kv_span *a, const struct kv_span *b);
/* Returns a copy of the span whose bounds are in `buffer`, which must have space for both. */
struct kv_span span_copy(const struct kv_span *span, char *buffer);

bool span_contains(const struct kv_span *span, struct kv_bytes key);
/* Converts the span to the scope on which rights are checked. The scope borrows the span's bounds.
 */
struct grants_scope span_scope(const struct kv_span *span);

#endif
