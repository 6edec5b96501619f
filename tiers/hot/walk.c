/* Iterates over the records of the hot tier, one bucket per call (walk.h). The shard is unlocked
 * between calls, so its table may have shrunk below the position of the walk.
 */
#include "hot/walk.h"

#include "hot/shard.h"

static void bucket_visit(const struct hot_bucket *bucket, hot_walk_visit visit, void *context)
{
    for (unsigned i = 0; i < HOT_BUCKET_SLOTS; i++) {
        for (const struct hot_entry *entry = hot_entry_at(hot_slot_get(bucket, i)); entry != NULL;
             entry = entry->chain) {
            visit(context, entry->node.key_hash, hot_entry_record(entry), entry->was_read);
        }
    }
}

bool hot_walk_next(struct hot *hot, struct hot_walk *walk, hot_walk_visit visit, void *context)
{
    struct hot_shard *shard = &hot->shards[walk->shard];
    latch_take(&shard->lock);
    const size_t n_buckets = atomic_load(&shard->table.n_buckets);
    if (walk->bucket < n_buckets) {
        bucket_visit(hot_bucket_at(shard->table.segments, walk->bucket), visit, context);
        walk->bucket++;
    }
    if (walk->bucket >= n_buckets) {
        *walk = (struct hot_walk){.shard = (walk->shard + 1) % hot->n_shards};
    }
    latch_leave(&shard->lock);
    return walk->shard != 0 || walk->bucket != 0;
}
