/* Opens, resizes and closes the node's storage engine with options from the settings, and forwards
 * the engine's callbacks to the log and the replica. */
#include "core/storage/storage.h"

#include "base/error_text.h"
#include "core/storage/cold_watch.h"
#include "core/storage/salvage.h"
#include "runtime/log.h"
#include "runtime/scrub_rates.h"
#include "runtime/settings/config_prefixes.h"
#include "tiers/resize.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define ERROR_TEXT_BYTES 512

/* ---- Callbacks, which run on other threads ---- */

static void on_failed(void *context, int error, const char *detail)
{
    struct storage *storage = context;
    const struct storage_place *place = &storage->place;
    char reason[ERROR_TEXT_BYTES];
    snprintf(reason, sizeof(reason), "%s: %s", tiers_strerror(error), detail);
    pthread_mutex_lock(&storage->mutex);
    /* storage->tiers may still be NULL, because the engine's background thread starts before the
     * open call returns. */
    const enum tiers_finding found = storage->tiers != NULL   ? tiers_finding(storage->tiers)
                                     : error == TIERS_CORRUPT ? TIERS_FOUND_DAMAGED_INDEX
                                                              : TIERS_FOUND_OTHER;
    pthread_mutex_unlock(&storage->mutex);
    place->on_stopped(place->context, found, reason);
}

static void on_event(void *, enum tiers_event_level level, const char *event, const char *detail)
{
    static const enum log_level levels[] = {[TIERS_EVENT_INFO] = LOG_LEVEL_INFO,
                                            [TIERS_EVENT_WARNING] = LOG_LEVEL_WARNING,
                                            [TIERS_EVENT_ERROR] = LOG_LEVEL_ERROR};
    log_at(levels[level], event, LOG_TEXT("detail", detail));
}

static void on_durable(void *context, uint64_t index)
{
    struct storage *storage = context;
    pthread_mutex_lock(&storage->mutex);
    if (storage->replica != NULL) {
        replica_on_durable(storage->replica, index);
    }
    pthread_mutex_unlock(&storage->mutex);
}

static void on_ready(void *context)
{
    struct storage *storage = context;
    pthread_mutex_lock(&storage->mutex);
    if (storage->replica != NULL) {
        replica_on_tiers_ready(storage->replica);
    }
    pthread_mutex_unlock(&storage->mutex);
}

static void on_cold_disk(void *context, const struct replica_cold_disk *disk)
{
    struct storage *storage = context;
    pthread_mutex_lock(&storage->mutex);
    storage->cold_disk = *disk;
    if (storage->replica != NULL) {
        replica_on_cold_disk(storage->replica, disk);
    }
    pthread_mutex_unlock(&storage->mutex);
}

/* ---- Opening, resizing and closing the engine, on the main thread ---- */

static bool shares_disk(const struct storage_place *place)
{
    struct stat warm, cold;
    return stat(place->warm_path, &warm) == 0 && stat(place->cold_path, &cold) == 0 &&
           warm.st_dev == cold.st_dev;
}

/* Starts monitoring the cold disk. If the Raft log is on the same disk, the monitor makes no test
 * writes, because the replica already judges that disk by its own writes. */
static int cold_watch_open(struct storage *storage, const struct config *config,
                           const struct storage_place *place, char *error_text,
                           size_t error_text_size)
{
    const struct cold_watch_options options = {.tiers = storage->tiers,
                                               .directory = place->cold_path,
                                               .warm_path = place->warm_path,
                                               .timeout_ms = config->cold_disk_timeout,
                                               .writes = !shares_disk(place),
                                               .changed = on_cold_disk,
                                               .context = storage,
                                               .chore = place->cold_chore,
                                               .chore_context = place->context};
    storage->cold_disk = (struct replica_cold_disk){.state = REPLICA_COLD_WORKS};
    storage->cold_watch = cold_watch_start(&options);
    if (storage->cold_watch == NULL) {
        return error_text_print(error_text, error_text_size,
                                "the threads that watch the cold disk cannot be started");
    }
    return 0;
}

/* Adds the prefixes in `keep_warm`, which config_load() has validated, to the options. Then opens
 * the engine and sets *ret_found, or resizes the engine if it is already open. */
static int options_apply(struct storage *storage, struct tiers_options *options,
                         const char *keep_warm, enum tiers_finding *ret_found, char *error_text,
                         size_t error_text_size)
{
    static_assert(CONFIG_PREFIX_BYTES_MAX == TIERS_LONG_KEY_BYTES_MAX, "any key can be a prefix");
    const size_t n = config_prefixes_count(keep_warm);
    struct config_prefix *prefixes = calloc(n + 1, sizeof(*prefixes));
    struct tiers_key *keys = calloc(n + 1, sizeof(*keys));
    int error = TIERS_NO_MEMORY;
    if (prefixes == NULL || keys == NULL) {
        snprintf(error_text, error_text_size, "%s", tiers_strerror(error));
        goto done;
    }
    for (size_t i = 0; i < n; i++) {
        (void)config_prefix_next(&keep_warm, &prefixes[i]);
        keys[i] = (struct tiers_key){.bytes = prefixes[i].bytes, .len = prefixes[i].len};
    }
    options->keep_warm = keys;
    options->n_keep_warm = n;
    struct tiers *tiers = storage->tiers;
    if (tiers == NULL) {
        error = tiers_open_finding(options, &tiers, ret_found, error_text, error_text_size);
    } else {
        error = tiers_resize(tiers, options, error_text, error_text_size);
    }
    pthread_mutex_lock(&storage->mutex);
    storage->tiers = tiers;
    pthread_mutex_unlock(&storage->mutex);
done:
    free(keys);
    free(prefixes);
    return error;
}

uint64_t storage_map_bytes(const struct config *config)
{
    const bool is_set = config->sources[CONFIG_SETTING_warm_map_bytes] != CONFIG_FROM_DEFAULT;
    return is_set ? config->warm_map_bytes : 0;
}

static struct tiers_options options_make(struct storage *storage, const struct config *config,
                                         const struct storage_place *place)
{
    struct tiers_options options;
    tiers_options_init(&options);
    options.warm_dir = place->warm_path;
    options.cold_dir = place->cold_path;
    options.hot_bytes = place->hot_bytes;
    options.warm_bytes = place->warm_bytes;
    options.warm_map_bytes = storage_map_bytes(config);
    options.cold_segment_bytes = config->cold_segment_bytes;
    options.flush_bytes = config->flush_bytes;
    options.dirty_bytes_max = place->dirty_bytes_max;
    /* Cap the default flush size at a third of dirty_bytes_max. Writes are throttled from half of
     * that limit on, and a flush should finish before then. */
    if (config->sources[CONFIG_SETTING_flush_bytes] == CONFIG_FROM_DEFAULT &&
        options.flush_bytes > place->dirty_bytes_max / 3) {
        options.flush_bytes = place->dirty_bytes_max / 3;
    }
    /* Pass the flush interval only if the user has set it. Without it, the engine is free to wait
     * longer under load. */
    if (config->sources[CONFIG_SETTING_flush_interval] != CONFIG_FROM_DEFAULT) {
        options.flush_interval_ms = (uint32_t)config->flush_interval;
    }
    options.read_depth_max = (uint32_t)config->disk_reads_in_flight_max;
    options.warm_reader_threads = (uint32_t)config->warm_reader_threads;
    options.direct_io = config->direct_io;
    options.cold_read_permille_max = (uint32_t)(10 * config->cold_read_percent_max);
    options.cold_write_bytes_per_second_max = config->cold_write_bytes_per_second_max;
    options.compact_bytes_per_second_max = config->compact_bytes_per_second_max;
    options.scrub_bytes_per_second_max = scrub_rates_of(config->scrub_bytes_per_second_max).tiers;
    options.scrub_interval_ms = config->scrub_interval;
    options.policy = config->policy;
    options.placement_rule = place->placement;
    options.curve_off = !config->curve;
    options.repairs = true;
    options.context = storage;
    options.on_event = on_event;
    options.on_durable = on_durable;
    options.on_ready = on_ready;
    options.on_failed = on_failed;
    return options;
}

enum tiers_finding storage_open(struct storage *storage, const struct config *config,
                                const struct storage_place *place, char *error_text,
                                size_t error_text_size)
{
    struct tiers_options options = options_make(storage, config, place);
    enum tiers_finding found = TIERS_FOUND_OTHER;
    storage->place = *place;
    (void)salvage_pages_restore(place->warm_path);
    if (options_apply(storage, &options, config->keep_warm, &found, error_text, error_text_size) !=
        0) {
        return found;
    }
    snprintf(error_text, error_text_size, "a block or an item of data.mdb fails its check");
    if (cold_watch_open(storage, config, place, error_text, error_text_size) != 0) {
        return TIERS_FOUND_OTHER;
    }
    return found;
}

bool storage_lacks_index(const char *warm_path, char *ret_reason, size_t size)
{
    char path[PATH_MAX];
    struct stat status;
    snprintf(path, sizeof(path), "%s/data.mdb", warm_path);
    if (stat(path, &status) == 0 ? status.st_size > 0 : errno != ENOENT) {
        return false;
    }
    snprintf(ret_reason, size, "%s is missing or empty", path);
    return true;
}

int storage_resize(struct storage *storage, const struct config *config,
                   const struct storage_place *place, char *error_text, size_t error_text_size)
{
    if (place->warm_bytes > config->warm_map_bytes) {
        return error_text_print(
            error_text, error_text_size,
            "warm_bytes exceeds warm_map_bytes, which stays at %llu until a restart",
            (unsigned long long)config->warm_map_bytes);
    }
    struct tiers_options options = options_make(storage, config, place);
    const int error =
        options_apply(storage, &options, config->keep_warm, NULL, error_text, error_text_size);
    return error == 0 ? 0 : -1;
}

void storage_lead_to(struct storage *storage, struct replica *replica)
{
    pthread_mutex_lock(&storage->mutex);
    storage->replica = replica;
    if (replica != NULL) {
        replica_on_cold_disk(replica, &storage->cold_disk);
    }
    pthread_mutex_unlock(&storage->mutex);
    if (replica == NULL) {
        return;
    }
    /* Tell the replica the engine's current state, because the engine's callbacks could not report
     * it while there was no replica. */
    struct tiers_position durable;
    tiers_position_durable(storage->tiers, &durable);
    replica_on_durable(replica, durable.index);
    replica_on_tiers_ready(replica);
}

void storage_closing(struct storage *storage, uint64_t after_ms)
{
    if (storage->cold_watch != NULL) {
        cold_watch_give_up(storage->cold_watch, after_ms);
    }
}

int storage_close(struct storage *storage)
{
    if (storage->cold_watch != NULL) {
        cold_watch_stop(storage->cold_watch);
    }
    int error = 0;
    if (storage->tiers != NULL) {
        error = tiers_close(storage->tiers);
    }
    storage->cold_watch = NULL;
    storage->tiers = NULL;
    return error;
}
