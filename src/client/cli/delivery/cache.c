/* Maintains the --cache file of sync, render and exec: a copy of the keys, from which a host can
 * start while the cluster is unreachable. With `exec --follow`, new keys are first "on trial": they
 * replace the cached keys only after the command has run with them for --min-uptime, or has
 * succeeded. */
#include "client/cli/delivery/cache.h"

#include "base/file.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/options.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define MIN_UPTIME_MS 5000

int cache_open(struct cache *cache, const struct cli *cli, const struct snapshot_prefixes *prefixes,
               const char *output)
{
    const char *path = cli_delivery_options.cache, *uptime = cli_item(cli, "min-uptime");
    if (path != NULL && output != NULL && strcmp(path, output) == 0) {
        return cli_usage_error("--cache needs a file of its own, not ", path);
    }
    const bool has_trial = cli->follow && output == NULL && path != NULL;
    *cache = (struct cache){
        .path = path, .prefixes = prefixes, .trial_ms = has_trial ? MIN_UPTIME_MS : 0};
    if (uptime != NULL && strcmp(uptime, "0") == 0) {
        cache->trial_ms = 0;
    } else if (uptime != NULL && !cli_time_read(uptime, CLI_DAY_MS, &cache->trial_ms)) {
        return cli_usage_error("--min-uptime must be 0 or a time such as 30s, at most a day, not ",
                               uptime);
    }
    return CLI_OK;
}

bool cache_load(struct cache *cache, struct snapshot *snapshot)
{
    cache->is_filled = cache->path != NULL && snapshot_load(cache->path, cache->prefixes, snapshot);
    return cache->is_filled;
}

void cache_drop(struct cache *cache)
{
    struct snapshot cached = {0};
    if (cache_load(cache, &cached)) {
        const bool is_gone =
            file_unlink(AT_FDCWD, cache->path) == 0 || truncate(cache->path, 0) == 0;
        fprintf(stderr, "tierkv: warning: %s the cache %s\n",
                is_gone ? "discarded" : "cannot discard", cache->path);
    }
    cache->is_filled = false;
    snapshot_free(&cached);
    snapshot_free(&cache->pending);
}

static void save(struct cache *cache, const struct snapshot *snapshot)
{
    cache->is_filled = snapshot_save(cache->path, cache->prefixes, snapshot) == CLI_OK;
    if (!cache->is_filled) {
        fputs("tierkv: warning: this state is not cached\n", stderr);
        /* Delete the outdated file. A later start from it would bring old values back. */
        cache_drop(cache);
    }
}

void cache_put_back(struct cache *cache, const struct snapshot *earlier)
{
    if (earlier->is_cached) {
        save(cache, earlier);
    } else {
        cache_drop(cache);
    }
}

static bool is_on_trial(const struct cache *cache, bool differs)
{
    return cache->trial_ms != 0 && (differs || cli_now_ms(CLOCK_MONOTONIC) < cache->proven_ms);
}

void cache_prepare(struct cache *cache, const struct snapshot *snapshot, bool differs)
{
    if (cache->path == NULL) {
        return;
    }
    cache_trial_judge(cache);
    snapshot_free(&cache->pending);
    cache->is_provisional = !cache->is_filled || (cache->is_provisional && !differs);
    if (cache->is_provisional || !is_on_trial(cache, differs)) {
        save(cache, snapshot);
    }
}

void cache_trial_begin(struct cache *cache, struct snapshot *snapshot, bool differs)
{
    if (cache->path == NULL || cache->trial_ms == 0) {
        return;
    }
    if (differs) {
        cache->proven_ms = cli_now_ms(CLOCK_MONOTONIC) + cache->trial_ms;
    }
    if (cache->proven_ms != 0) {
        cache->pending = *snapshot;
        *snapshot = (struct snapshot){.position = snapshot->position};
    }
}

static void trial_pass(struct cache *cache)
{
    if (cache->pending.position.revision != 0 && !cache->is_provisional) {
        save(cache, &cache->pending);
    }
    cache->is_provisional = false;
    cache->proven_ms = 0;
    snapshot_free(&cache->pending);
}

void cache_trial_judge(struct cache *cache)
{
    if (cache->proven_ms != 0 && !is_on_trial(cache, false) && supervisor_end() < 0 &&
        !supervisor_is_leaving()) {
        trial_pass(cache);
    }
}

void cache_trial_end(struct cache *cache)
{
    cache_trial_judge(cache);
    snapshot_free(&cache->pending);
}

void cache_close(struct cache *cache)
{
    if (supervisor_has_succeeded()) {
        trial_pass(cache);
    } else if (cache->pending.position.revision != 0 && supervisor_has_failed()) {
        fprintf(stderr,
                "tierkv: revision %" PRIu64 " is not cached: the command has failed with it\n",
                cache->pending.position.revision);
        if (cache->is_provisional) {
            cache_drop(cache);
        }
    }
    snapshot_free(&cache->pending);
}
