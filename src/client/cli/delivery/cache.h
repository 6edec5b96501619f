/* Maintains the --cache file of sync, render and exec, and decides when a snapshot of the keys may
 * be saved in it. The "output" is what these commands make from the keys: files, or a command's
 * environment.
 *
 * With `exec --follow`, a new snapshot is "on trial" until the command has run with it for
 * --min-uptime, or has exited successfully. During the trial, the file keeps the previous snapshot.
 * If there is no previous snapshot, the new one is saved at once, and is removed if the command
 * fails.
 *
 * Errors are printed, but never prevent an update of the output.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_CACHE_H
#define TIERKV_CLIENT_CLI_DELIVERY_CACHE_H

#include "client/cli/delivery/snapshot.h"

struct cache {
    const char *path; /* The cache file, or NULL without --cache */
    const struct snapshot_prefixes *prefixes;
    uint64_t trial_ms;       /* Length of a trial; 0 saves each snapshot at once */
    bool is_filled;          /* The cache file exists and holds a usable snapshot */
    bool is_provisional;     /* The file holds the snapshot that is still on trial */
    uint64_t proven_ms;      /* When the trial ends, by CLOCK_MONOTONIC */
    struct snapshot pending; /* The snapshot on trial; its revision is 0 if there is none */
};

/* Sets up the cache from --cache and --min-uptime, and returns an exit code. `output` is the path
 * of the delivered file or folder, or NULL for exec. */
int cache_open(struct cache *cache, const struct cli *cli, const struct snapshot_prefixes *prefixes,
               const char *output);
/* Reads the cache file into `snapshot`. Returns false if there is no usable cache. */
bool cache_load(struct cache *cache, struct snapshot *snapshot);
/* Deletes the cache file. A file that is not a valid cache of these prefixes is left alone. */
void cache_drop(struct cache *cache);
/* Saves the snapshot, unless it must pass a trial first. Call this before the output switches to a
 * snapshot from the cluster. `differs` says whether the output will change. */
void cache_prepare(struct cache *cache, const struct snapshot *snapshot, bool differs);
/* Starts the snapshot's trial. Call this after the output has switched. May take ownership of the
 * snapshot's keys, and leave *snapshot without them. */
void cache_trial_begin(struct cache *cache, struct snapshot *snapshot, bool differs);
/* Ends the running trial. Its snapshot is discarded, unless the trial period was already over. Call
 * this when the command of `tierkv exec` gets keys that must not be cached, such as new values that
 * a staged rollout is only testing on some hosts. */
void cache_trial_end(struct cache *cache);
/* Saves the snapshot on trial once the trial period is over. Call this periodically. */
void cache_trial_judge(struct cache *cache);
/* Settles a running trial at exit: the snapshot is saved if the command succeeded, and discarded if
 * the command failed. */
void cache_close(struct cache *cache);
/* Returns the cache to an earlier snapshot of cache_load(). An empty one drops the cache. */
void cache_put_back(struct cache *cache, const struct snapshot *earlier);

#endif
