/* Iterates over the records of the hot tier, one bucket per call (walk.h). The shard is unlocked
 * between calls. The walk assumes that its bucket index is still within the table at the next call.
 */
#include "hot/walk.h"

#include "hot/shard.h"

bool hot_walk_next(struct hot *hot, struct hot_walk *walk, hot_walk_visit visit, void *context)
{
    struct hot_shard *shard = &hot->shards[walk->shard];
    latch_take(&shard->lock);
    const struct hot_bucket *bucket = hot_bucket_at(shard->table.segments, walk->bucket++);
    for (unsigned i = 0; i < HOT_BUCKET_SLOTS; i++) {
        for (const struct hot_entry *entry = hot_entry_at(hot_slot_get(bucket, i)); entry != NULL;
             entry = entry->chain) {
            visit(context, entry->node.key_hash, hot_entry_record(entry), entry->was_read);
        }
    }
    if (walk->bucket == atomic_load(&shard->table.n_buckets)) {
        *walk = (struct hot_walk){.shard = (walk->shard + 1) % hot->n_shards};
    }
    latch_leave(&shard->lock);
    return walk->shard != 0 || walk->bucket != 0;
}
