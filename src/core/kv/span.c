/* Builds spans, which are half-open ranges of keys, from the keys and prefixes of a request. */
#include "core/kv/span.h"

#include "core/watch/ranges.h"
#include "tiers/tiers.h"

struct grants_scope span_scope(const struct kv_span *span)
{
    return span->single ? grants_scope_key(span->from.at, span->from.n)
                        : grants_scope_keys(span->from.at, span->from.n, span->to.at, span->to.n);
}

bool span_contains(const struct kv_span *span, struct kv_bytes key)
{
    return !span->empty && kv_bytes_compare(key, span->from) >= 0 &&
           (span->to.n == 0 || kv_bytes_compare(key, span->to) < 0);
}

bool span_behind(struct arena *arena, struct kv_bytes key, struct kv_bytes *ret_end)
{
    unsigned char *end = arena_take(arena, key.n + 1);

    if (end == NULL) {
        return false;
    }
    ret_end->at = (const char *)end;
    ret_end->n = range_key_end(key.at, key.n, TIERS_LONG_KEY_BYTES_MAX, end);
    return true;
}

/* Replaces a bound that is longer than any stored key by an equivalent one: the first possible key
 * after the truncated bound. Returns false if out of memory. */
static bool bound(struct arena *arena, struct kv_bytes *bytes)
{
    return bytes->n <= TIERS_LONG_KEY_BYTES_MAX ||
           span_behind(arena, (struct kv_bytes){bytes->at, TIERS_LONG_KEY_BYTES_MAX}, bytes);
}

static bool is_zero_byte(struct kv_bytes bytes)
{
    return bytes.n == 1 && bytes.at[0] == '\0';
}

bool span_make(struct arena *arena, struct kv_bytes key, struct kv_bytes range_end,
               struct kv_span *ret_span)
{
    *ret_span = (struct kv_span){.from = key, .to = range_end, .single = range_end.n == 0};
    if (ret_span->single) {
        ret_span->empty = key.n > TIERS_LONG_KEY_BYTES_MAX;
        return ret_span->empty || span_behind(arena, key, &ret_span->to);
    }
    if (is_zero_byte(range_end)) {
        ret_span->to.n = 0;
    } else {
        ret_span->empty = kv_bytes_compare(key, range_end) >= 0;
    }
    if (!bound(arena, &ret_span->from) || !bound(arena, &ret_span->to)) {
        return false;
    }
    /* If no key can sort after an overlong `from`, bound() has set its length to 0. The span is
     * then empty. */
    ret_span->empty = ret_span->empty || ret_span->from.n == 0;
    return true;
}

bool span_of_prefix(struct arena *arena, struct kv_bytes prefix, struct kv_span *ret_span)
{
    unsigned char *end = arena_take(arena, prefix.n + 1);

    if (end == NULL) {
        return false;
    }
    *ret_span =
        (struct kv_span){.from = {prefix.n > 0 ? prefix.at : "", prefix.n},
                         .to = {(const char *)end, range_prefix_end(prefix.at, prefix.n, end)}};
    return true;
}

bool span_equals(const struct kv_span *a, const struct kv_span *b)
{
    return kv_bytes_compare(a->from, b->from) == 0 && kv_bytes_compare(a->to, b->to) == 0;
}

struct kv_span span_copy(const struct kv_span *span, char *buffer)
{
    struct kv_span copy = *span;

    copy.from.at = buffer;
    copy.to.at = buffer + span->from.n;
    if (span->from.n > 0) {
        memcpy(buffer, span->from.at, span->from.n);
    }
    if (span->to.n > 0) {
        memcpy(buffer + span->from.n, span->to.at, span->to.n);
    }
    return copy;
}
