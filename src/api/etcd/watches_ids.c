/* The watches of a stream by their ids: see watches_private.h. */
#include "api/etcd/watches_private.h"

#include <stdlib.h>

static struct watch **bucket_of(const struct watches *watches, int64_t id)
{
    uint64_t mixed = (uint64_t)id * 0x9e3779b97f4a7c15;
    return &watches->buckets[(mixed >> 32) & (watches->n_buckets - 1)];
}

struct watch *watch_find(const struct watches *watches, int64_t id)
{
    struct watch *watch = *bucket_of(watches, id);
    while (watch != NULL && watch->id != id) {
        watch = watch->next;
    }
    return watch;
}

/* Without memory the chains become longer. */
static void buckets_grow(struct watches *watches)
{
    size_t n = 4 * watches->n_buckets;
    struct watch **old = watches->buckets, **grown = calloc(n, sizeof(*grown));
    if (grown == NULL) {
        return;
    }
    size_t n_old = watches->n_buckets;
    watches->buckets = grown;
    watches->n_buckets = n;
    for (size_t i = 0; i < n_old; i++) {
        for (struct watch *watch = old[i], *next; watch != NULL; watch = next) {
            struct watch **bucket = bucket_of(watches, watch->id);
            next = watch->next;
            watch->next = *bucket;
            *bucket = watch;
        }
    }
    if (old != &watches->bucket) {
        free(old);
    }
}

void watch_list(struct watches *watches, struct watch *watch)
{
    if (watches->n++ >= 2 * watches->n_buckets) {
        buckets_grow(watches);
    }
    struct watch **bucket = bucket_of(watches, watch->id);
    watch->next = *bucket;
    *bucket = watch;
    watch->listed = true;
}

void watch_unlist(struct watch *watch)
{
    struct watches *watches = watch->watches;
    struct watch **at = bucket_of(watches, watch->id);

    while (watch->listed && *at != watch) {
        at = &(*at)->next;
    }
    if (watch->listed) {
        *at = watch->next;
        watch->listed = false;
        watches->n--;
    }
}
