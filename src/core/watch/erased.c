/* A ring buffer of the key ranges whose earlier versions were recently erased. Watches check it so
 * that they do not deliver erased versions from memory. */
#include "core/watch/erased.h"

#include <assert.h>
#include <string.h>

void erased_add(struct erased *erased, uint64_t revision, const struct range_keys *keys)
{
    pthread_mutex_lock(&erased->mutex);
    struct erased_range *range = &erased->ring[erased->next++ % ERASED_MAX];
    assert(keys->from_len <= sizeof(range->from) && keys->to_len <= sizeof(range->to));
    erased->dropped_revision = range->revision;
    range->revision = revision;
    range->from_len = keys->from_len;
    range->to_len = keys->to_len;
    memcpy(range->from, keys->from, keys->from_len);
    memcpy(range->to, keys->to_len > 0 ? keys->to : keys->from, keys->to_len);
    atomic_store(&erased->revision, revision);
    pthread_mutex_unlock(&erased->mutex);
}

static bool overlaps(const struct erased_range *range, const struct range_keys *keys)
{
    const struct range_keys own = {range->from, range->to, range->from_len, range->to_len};
    return range_contains(&own, keys->from, keys->from_len) ||
           range_contains(keys, own.from, own.from_len);
}

bool erased_touches(struct erased *erased, const struct range_keys *keys, uint64_t after)
{
    if (after >= atomic_load(&erased->revision)) {
        return false;
    }
    pthread_mutex_lock(&erased->mutex);
    bool touches = after < erased->dropped_revision;
    for (size_t i = 0; i < ERASED_MAX && !touches; i++) {
        touches = after < erased->ring[i].revision && overlaps(&erased->ring[i], keys);
    }
    pthread_mutex_unlock(&erased->mutex);
    return touches;
}
