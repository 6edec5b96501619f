/* Keeps the marks of count_cache.h in a small array under one mutex. */
#include "core/kv/count_cache.h"

#include <pthread.h>
#include <stdlib.h>

/* Each client that is paging through a range needs two marks. */
#define MARKS_MAX 256
/* Correcting a count by one revision costs about as much as counting this many keys. */
#define REVISION_KEYS 2

struct slot {
    struct count_mark mark;
    char *bounds; /* Holds the bounds of the mark's span; NULL if the slot is free */
    uint64_t set; /* The cache's `sets` when the mark was stored; 0 if the slot is free */
};

struct count_cache {
    pthread_mutex_t mutex;
    uint64_t sets;
    struct slot slots[MARKS_MAX];
};

struct count_cache *count_cache_new(void)
{
    struct count_cache *cache = calloc(1, sizeof(*cache));

    if (cache != NULL) {
        pthread_mutex_init(&cache->mutex, NULL);
    }
    return cache;
}

void count_cache_free(struct count_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    for (size_t i = 0; i < MARKS_MAX; i++) {
        free(cache->slots[i].bounds);
    }
    pthread_mutex_destroy(&cache->mutex);
    free(cache);
}

void count_cache_set(struct count_cache *cache, const struct count_mark *mark)
{
    struct slot made = {*mark, .bounds = malloc(mark->span.from.n + mark->span.to.n + 1)};
    struct slot *chosen = cache->slots;

    if (made.bounds == NULL) {
        return;
    }
    made.mark.span = span_copy(&mark->span, made.bounds);
    pthread_mutex_lock(&cache->mutex);
    for (struct slot *slot = cache->slots; slot < cache->slots + MARKS_MAX; slot++) {
        if (slot->bounds != NULL && span_equals(&slot->mark.span, &mark->span)) {
            chosen = slot;
            break;
        }
        chosen = slot->set < chosen->set ? slot : chosen;
    }
    free(chosen->bounds);
    made.set = ++cache->sets;
    *chosen = made;
    pthread_mutex_unlock(&cache->mutex);
}

/* Returns whether `outer` contains `inner`, and shares at least one bound with it. */
static bool extends(const struct kv_span *outer, const struct kv_span *inner)
{
    const int from = kv_bytes_compare(outer->from, inner->from);
    const int to = kv_bytes_compare(outer->to, inner->to);

    if (to == 0) {
        return from <= 0;
    }
    return from == 0 && inner->to.n > 0 && (outer->to.n == 0 || to > 0);
}

static bool is_near(const struct count_mark *mark, uint64_t revision)
{
    const uint64_t distance =
        mark->revision < revision ? revision - mark->revision : mark->revision - revision;

    return distance <= mark->count / REVISION_KEYS;
}

bool count_cache_find(struct count_cache *cache, const struct kv_span *span, uint64_t revision,
                      struct arena *arena, struct count_mark *ret_mark)
{
    const struct count_mark *best = NULL;
    char *bounds = NULL;

    pthread_mutex_lock(&cache->mutex);
    for (const struct slot *slot = cache->slots; slot < cache->slots + MARKS_MAX; slot++) {
        const struct count_mark *mark = &slot->mark;
        if (slot->bounds != NULL && is_near(mark, revision) && extends(&mark->span, span) &&
            (best == NULL || extends(&best->span, &mark->span) ||
             (!extends(&mark->span, &best->span) && mark->count < best->count))) {
            best = mark;
        }
    }
    if (best != NULL) {
        bounds = arena_take(arena, best->span.from.n + best->span.to.n + 1);
    }
    if (bounds != NULL) {
        *ret_mark = *best;
        ret_mark->span = span_copy(&best->span, bounds);
    }
    pthread_mutex_unlock(&cache->mutex);
    return bounds != NULL;
}
