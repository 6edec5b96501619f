/* A small per-thread LRU cache of how many keys a range had at a revision. Paginated lists use it
 * to avoid counting again for each page. A cache entry is called a mark. */
#include "core/kv/count_cache.h"

#include "tiers/tiers.h"

#include <string.h>

#define MARKS_MAX 16

struct mark {
    uint64_t revision, count;
    uint64_t used; /* The counter `uses` when the mark was last set; 0 if the mark is free */
    size_t from_len, to_len;
    /* The range's upper bound, followed by its lower bound. A range with longer bounds is not
     * cached. */
    char bounds[2 * TIERS_KEY_BYTES_MAX];
};

static thread_local struct mark marks[MARKS_MAX];
static thread_local uint64_t uses;

static bool mark_fits(const struct mark *mark, uint64_t revision, const struct kv_span *span)
{
    return mark->used != 0 && mark->revision == revision &&
           kv_bytes_compare((struct kv_bytes){mark->bounds, mark->to_len}, span->to) == 0;
}

/* Returns the mark with this revision and upper bound. If there is none, returns the least recently
 * set mark. */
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

    if (!mark_fits(mark, revision, span) || kv_bytes_compare(from, span->from) > 0) {
        return false;
    }
    *ret_from = from;
    *ret_count = mark->count;
    return true;
}
