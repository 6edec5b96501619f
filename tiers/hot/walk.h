/* Goes through the records of the hot tier, a bucket at a time, without telling the policy. A record
 * that moves meanwhile may be shown twice. Any thread. */
#ifndef TIERS_HOT_WALK_H
#define TIERS_HOT_WALK_H

#include "hot/hot.h"

/* Zeros: at the beginning. */
struct hot_walk {
    size_t shard, bucket;
};

/* Runs under the lock of a shard, so it must be short and take no lock. The record is borrowed.
 * `was_read`: its key was read. The last few hits may be missing. */
typedef void (*hot_walk_visit)(void *context, uint64_t hash, const struct tiers_record *record,
                               bool was_read);

/* Shows the records of the next bucket. False: that was the last one, and the walk begins again. */
bool hot_walk_next(struct hot *hot, struct hot_walk *walk, hot_walk_visit visit, void *context);

#endif
