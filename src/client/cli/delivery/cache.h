/* The file of --cache, and when a state is good enough for it.
 *
 * A state that a command gets is on trial until the command has lived with it for some time, or has succeeded.
 * Meanwhile the file keeps the state before. If there is none, it gets this one, and loses it if the command
 * fails. Failures are reported, and stop no delivery. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_CACHE_H
#define TIERKV_CLIENT_CLI_DELIVERY_CACHE_H

#include "client/cli/delivery/snapshot.h"

/* Set the first three; the others begin as zeros. */
struct cache {
    const char *path; /* NULL: there is no cache */
    const struct prefixes *prefixes;
    uint64_t trial_ms;       /* 0: each delivered state is good */
    bool is_filled;          /* The file is usable */
    bool is_provisional;     /* It has the state that is on trial */
    uint64_t proven_ms;      /* When the trial ends, by CLOCK_MONOTONIC */
    struct snapshot pending; /* On trial; revision 0: none */
};

/* False: see snapshot_load(). */
bool cache_load(struct cache *cache, struct snapshot *snapshot);
/* Removes nothing but a cache. */
void cache_drop(struct cache *cache);
/* Call it before the switch to a state of the cluster. Saves the state if it needs no trial. */
void cache_prepare(struct cache *cache, const struct snapshot *snapshot, bool differs);
/* Call it after that switch. May take the layers of the snapshot. */
void cache_trial_begin(struct cache *cache, struct snapshot *snapshot, bool differs);
/* The command gets a state that is not for the cache, so the one on trial cannot prove itself. */
void cache_trial_end(struct cache *cache);
/* Saves the state on trial if its time has come. Call it often. */
void cache_trial_judge(struct cache *cache);
/* Ends a trial by the way in which the command has ended. */
void cache_close(struct cache *cache);

#endif
