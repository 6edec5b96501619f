/* Compacts the hot tier (tiers/memory.h). Each step walks a few buckets, and collects their clean
 * records. It then asks the caller about each and moves it, and holds no shard's lock for either the
 * question or the allocation. Runs on the caller's thread, and cannot fail. */
#include "engine/engine.h"
#include "hot/entry.h"
#include "hot/walk.h"
#include "tiers/memory.h"

#define STEP_BUCKETS 16
/* The most records that one step looks at. Any further ones are left to the next pass. */
#define STEP_RECORDS_MAX 256

struct step {
    size_t n;
    struct {
        uint64_t hash;
        const struct tiers_record *record; /* The step holds a reference */
    } found[STEP_RECORDS_MAX];
};

static void record_collect(void *context, uint64_t hash, const struct tiers_record *record, bool)
{
    struct step *step = context;

    if (step->n < STEP_RECORDS_MAX && hot_entry_of(record)->state == HOT_CLEAN) {
        record_retain(record);
        step->found[step->n].hash = hash;
        step->found[step->n++].record = record;
    }
}

bool tiers_hot_compact(struct tiers *tiers, struct tiers_hot_compaction *compaction)
{
    struct hot_walk walk = {.shard = compaction->shard, .bucket = compaction->bucket};
    struct step step = {.n = 0};
    bool more = true;

    for (int i = 0; i < STEP_BUCKETS && more; i++) {
        more = hot_walk_next(tiers->hot, &walk, record_collect, &step);
    }
    for (size_t i = 0; i < step.n; i++) {
        const struct tiers_record *record = step.found[i].record;
        if (compaction->should_move(compaction->context, hot_entry_of(record)) &&
            hot_move(tiers->hot, step.found[i].hash, record)) {
            compaction->moved_bytes += record->charge;
        }
        tiers_record_release(record);
    }
    compaction->shard = walk.shard;
    compaction->bucket = walk.bucket;
    return more;
}
