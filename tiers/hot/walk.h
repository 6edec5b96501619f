/* Iterates over the records of the hot tier, one bucket at a time. A visit does not count as a hit.
 * A record that moves to another bucket meanwhile may be visited twice, or missed.
 * Any thread. */
#ifndef TIERS_HOT_WALK_H
#define TIERS_HOT_WALK_H

#include "hot/hot.h"

/* The position of a walk. A zeroed struct starts at the beginning. */
struct hot_walk {
    size_t shard, bucket;
};

/* Callback for each record. Runs under a shard's lock, so it must be short and take no lock. The
 * record is valid only during the call. `was_read` tells whether the key has been read, but may
 * miss the last few hits. */
typedef void (*hot_walk_visit)(void *context, uint64_t hash, const struct tiers_record *record,
                               bool was_read);

/* Calls `visit` for each record of the next bucket. Returns false after the last bucket; the next
 * call then starts again at the beginning. */
bool hot_walk_next(struct hot *hot, struct hot_walk *walk, hot_walk_visit visit, void *context);

#endif
