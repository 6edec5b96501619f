/* See count_cache.h. */
#include "core/kv/count_cache.h"

#include "tiers/tiers.h"

#include <string.h>

#define MARKS_MAX 16

struct mark {
    uint64_t revision, count;
    uint64_t used; /* By `uses`; 0: the mark is free */
    size_t from_len, to_len;
    char bounds[2 * TIERS_KEY_BYTES_MAX]; /* `to`, then `from`. Longer ones get no mark */
};

static _Thread_local struct mark marks[MARKS_MAX];
static _Thread_local uint64_t uses;

static bool mark_fits(const struct mark *mark, uint64_t revision, const struct kv_span *span)
{
    return mark->used != 0 && mark->revision == revision &&
           bytes_compare((struct kv_bytes){mark->bounds, mark->to_len}, span->to) == 0;
}

/* The mark that fits, or else the one unused for longest. */
static struct mark *mark_choose(uint64_t revision, const struct kv_span *span)
{
    struct mark *oldest = &marks[0];

    for (size_t i = 0; i < MARKS_MAX; i++) {
        if (mark_fits(&marks[i], revision, span)) {
            return &marks[i];
        }
        oldest = marks[i].used < oldest->used ? &marks[i] : oldest;
    }
    return oldest;
}

void count_cache_set(uint64_t revision, const struct kv_span *span, uint64_t count)
{
    struct mark *mark = mark_choose(revision, span);

    if (span->from.n + span->to.n > sizeof(mark->bounds)) {
        return;
    }
    *mark = (struct mark){.revision = revision,
                          .count = count,
                          .used = ++uses,
                          .from_len = span->from.n,
                          .to_len = span->to.n};
    memcpy(mark->bounds + span->to.n, span->from.at, span->from.n);
    memcpy(mark->bounds, span->to.at, span->to.n);
}

bool count_cache_find(uint64_t revision, const struct kv_span *span, struct kv_bytes *ret_from,
                      uint64_t *ret_count)
{
    const struct mark *mark = mark_choose(revision, span);
    const struct kv_bytes from = {mark->bounds + mark->to_len, mark->from_len};

    if (!mark_fits(mark, revision, span) || bytes_compare(from, span->from) > 0) {
        return false;
    }
    *ret_from = from;
    *ret_count = mark->count;
    return true;
}
