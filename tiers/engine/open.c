/* Opens and closes the engine, and divides its memory budget.
 *
 * Opening takes these steps:
 * 1. Check the options, fill in defaults, and create the directories.
 * 2. Open the warm tier, which knows the position and the list of cold segments.
 * 3. Open the cold tier, and then the hot tier.
 * 4. Start the background threads. The mover flushes and moves values, the profiler predicts hit
 *    rates, and the fetcher reads ahead of demand.
 *
 * A failure closes everything opened so far, and names the cause in one sentence. Opening and
 * closing run on the caller's thread, while no other thread uses the engine.
 */
#include "engine/engine.h"

#include "base/damage_site.h"
#include "base/error_text.h"
#include "base/file.h"
#include "base/number.h"
#include "engine/cold_owner.h"
#include "engine/heat_size.h"
#include "fetcher/fetcher.h"
#include "fetcher/hints.h"
#include "fetcher/keep_warm.h"
#include "kept/kept_versions.h"
#include "mover/mover.h"
#include "profiler/profiler.h"
#include "reader/pool.h"
#include "reader/range.h"
#include "repair/damage.h"
#include "tiers/lists.h"
#include "tiers/lmdb_version.h"
#include "tiers/memory.h"
#include "warm/sweep.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HOT_BYTES_DEFAULT              (64ull << 20)
#define WARM_BYTES_DEFAULT             (1ull << 30)
#define BYTES_MIN                      (1ull << 20)
#define SEGMENT_BYTES_DEFAULT          (256ull << 20)
#define SEGMENT_BYTES_MIN              (64ull << 10)
#define FLUSH_BYTES_MAX                (16ull << 20)
#define FLUSH_BYTES_MIN                (256ull << 10)
#define FLUSH_INTERVAL_MS_DEFAULT      1000
#define FLUSH_INTERVAL_BUSY_MS_DEFAULT 8000
#define READ_DEPTH_DEFAULT             64
#define READ_DEPTH_MAX                 4096
#define READER_THREADS_DEFAULT         32
#define READER_THREADS_MAX             256
/* Limit on the concurrent cold reads of one reader, each of which needs a buffer. Further reads
 * wait in the reader's queue. */
#define DISK_DEPTH_MAX 128

/* Cold reads in progress take at most hot_bytes / READ_BYTES_SHARE of memory, or READ_BYTES_LEAST
 * if that is more, however many readers there are. */
#define READ_BYTES_SHARE 8
#define READ_BYTES_LEAST (8ull << 20)
/* Default target for the share of reads that reach the cold tier: at most one in twenty. */
#define COLD_READ_PERMILLE_DEFAULT 50
#define POLICY_DEFAULT             "lru"
#define FOLDER_PATH_BYTES          4096

void tiers_options_init(struct tiers_options *options)
{
    *options = (struct tiers_options){
        .hot_bytes = HOT_BYTES_DEFAULT, .warm_bytes = WARM_BYTES_DEFAULT, .policy = POLICY_DEFAULT};
}

static bool policy_is_auto(const struct tiers_options *options)
{
    return options->policy != NULL && strcmp(options->policy, "auto") == 0;
}

/* Returns the initial eviction policy, or NULL if no policy has the configured name. */
static const struct policy_type *policy_first(const struct tiers_options *options)
{
    return policy_find(options->policy == NULL || policy_is_auto(options) ? POLICY_DEFAULT
                                                                          : options->policy);
}

static bool keep_warm_is_valid(const struct tiers_options *options)
{
    for (size_t i = 0; i < options->n_keep_warm; i++) {
        if (options->keep_warm == NULL || options->keep_warm[i].len < 1 ||
            !engine_key_fits(options->keep_warm[i].len)) {
            return false;
        }
    }
    return true;
}

static const char *placement_problem(const struct tiers_options *options)
{
    const struct tiers_rule *own = options->placement_rule;
    if (own != NULL && (own->name == NULL || own->rank == NULL)) {
        return "placement_rule needs a name and a rank function";
    }
    if (own != NULL && options->placement != NULL) {
        return "set placement or placement_rule, not both";
    }
    return options->placement != NULL && tiers_rule_find(options->placement) == NULL
               ? "no placement rule has the given name"
               : NULL;
}

int engine_options_complete(struct tiers_options *options, char *error_text, size_t error_text_size)
{
    const char *problem = NULL;
    if (options->warm_dir == NULL || options->cold_dir == NULL) {
        problem = "warm_dir and cold_dir must be set";
    } else if (options->hot_bytes < BYTES_MIN) {
        problem = "hot_bytes must be at least 1 MiB";
    } else if (options->warm_bytes < BYTES_MIN) {
        problem = "warm_bytes must be at least 1 MiB";
    } else if (options->warm_map_bytes != 0 && options->warm_map_bytes < BYTES_MIN / 4) {
        problem = "warm_map_bytes must be at least 256 KiB";
    } else if (options->cold_segment_bytes != 0 &&
               options->cold_segment_bytes < SEGMENT_BYTES_MIN) {
        problem = "cold_segment_bytes must be at least 64 KiB";
    } else if (options->read_depth_max > READ_DEPTH_MAX) {
        problem = "read_depth_max must be at most 4096";
    } else if (options->warm_reader_threads > READER_THREADS_MAX) {
        problem = "warm_reader_threads must be at most 256";
    } else if (policy_is_auto(options) && options->curve_off) {
        problem = "the policy auto does not work with curve_off";
    } else if (policy_first(options) == NULL) {
        problem = "no eviction policy has the given name";
    } else if (!keep_warm_is_valid(options)) {
        problem = "each prefix of keep_warm must have 1 to 2048 bytes";
    } else {
        problem = placement_problem(options);
    }
    if (problem != NULL) {
        error_text_print(error_text, error_text_size, "%s", problem);
        return TIERS_INVALID;
    }
#define DEFAULT(field, value) options->field = options->field != 0 ? options->field : (value)
    DEFAULT(cold_segment_bytes, SEGMENT_BYTES_DEFAULT);
    /* The records of a flush stay in memory until it ends, so its size depends on hot_bytes. */
    DEFAULT(flush_bytes, number_clamp(options->hot_bytes / 16, FLUSH_BYTES_MIN, FLUSH_BYTES_MAX));
    DEFAULT(dirty_bytes_max, options->hot_bytes / 2);
    DEFAULT(flush_interval_ms, FLUSH_INTERVAL_MS_DEFAULT);
    DEFAULT(read_depth_max, READ_DEPTH_DEFAULT);
    DEFAULT(warm_reader_threads, READER_THREADS_DEFAULT);
    DEFAULT(cold_read_permille_max, COLD_READ_PERMILLE_DEFAULT);
#undef DEFAULT
    /* Keep flush_bytes well below dirty_bytes_max. Otherwise writes could pause at that limit
     * before enough has gathered to start a flush. */
    if (options->flush_bytes > options->dirty_bytes_max / 2) {
        options->flush_bytes = options->dirty_bytes_max / 2;
    }
    return 0;
}

static int folder_status(int error)
{
    switch (error) {
    case ENOSPC:
    case EDQUOT:
        return TIERS_NO_SPACE;
    case ENOTDIR:
        return TIERS_INVALID;
    case ENOMEM:
        return TIERS_NO_MEMORY;
    case EIO:
        return TIERS_IO;
    default:
        return TIERS_ACCESS;
    }
}

/* Creates the directory and its parents durably. Syncs the last path component's entry even if it
 * already existed: an earlier start may have crashed before that sync. */
static int folder_make(const char *path, char *error_text, size_t error_text_size)
{
    char part[FOLDER_PATH_BYTES];
    size_t n = strlen(path);
    if (n == 0 || n >= sizeof(part)) {
        error_text_print(error_text, error_text_size,
                         "the path of a directory is empty or too long");
        return TIERS_INVALID;
    }
    for (size_t end = 1; end <= n; end++) {
        if (path[end] != '/' && path[end] != '\0') {
            continue;
        }
        memcpy(part, path, end);
        part[end] = '\0';
        bool made = file_folder_make(AT_FDCWD, part, 0700) == 0;
        bool there = made || errno == EEXIST;
        if (there && !made && end < n) {
            continue;
        }
        if (!there || (file_parent_sync(part) != 0 && (made || errno != EACCES))) {
            return folder_status(error_text_errno(error_text, error_text_size,
                                                  "cannot create the directory %s", part));
        }
    }
    struct stat status;
    if (stat(path, &status) != 0) {
        return folder_status(error_text_errno(error_text, error_text_size, "cannot open %s", path));
    }
    if (!S_ISDIR(status.st_mode)) {
        error_text_print(error_text, error_text_size, "%s is not a directory", path);
        return TIERS_INVALID;
    }
    return 0;
}

/* Opens the cold tier with the segments that the index lists. First checks that cold_dir belongs to
 * this index. */
static int cold_tier_open(struct tiers *tiers, char *error_text, size_t error_text_size)
{
    struct warm_segment *segments = NULL;
    struct cold_known *known = NULL;
    size_t n = 0;
    int error = warm_segments(tiers->warm, &segments, &n);
    if (error == 0) {
        known = calloc(n + 1, sizeof(*known));
        error = known == NULL ? TIERS_NO_MEMORY : 0;
    }
    if (error) {
        error_text_print(error_text, error_text_size, "cannot list the cold segments: %s",
                         tiers_strerror(error));
        goto done;
    }
    for (size_t i = 0; i < n; i++) {
        known[i] = (struct cold_known){.id = segments[i].id, .bytes = segments[i].bytes};
    }
    uint32_t depth = tiers->options.read_depth_max;
    struct cold_options options = {
        .directory = tiers->options.cold_dir,
        .segment_bytes = tiers->options.cold_segment_bytes,
        .direct_io = tiers->options.direct_io,
        .accepts_damage = tiers->options.repairs,
        .read_depth = depth < DISK_DEPTH_MAX ? depth : DISK_DEPTH_MAX,
        .read_queue = READER_RANGE_DEPTH + (depth > DISK_DEPTH_MAX ? depth - DISK_DEPTH_MAX : 0)};
    bool is_mismatch = false;
    error = cold_owner_check(tiers->warm, tiers->options.warm_dir, &options, segments, n,
                             &is_mismatch, error_text, error_text_size);
    if (is_mismatch) {
        tiers->cause = TIERS_FOUND_MISMATCH;
    }
    if (error != 0) {
        goto done;
    }
    error = cold_open(&options, known, n, warm_segment_next_id(tiers->warm), &tiers->cold,
                      error_text, error_text_size);
    tiers->cause = error == TIERS_CORRUPT ? TIERS_FOUND_NO_SEGMENTS : TIERS_FOUND_NOTHING;
    if (error != 0) {
        goto done;
    }
    cold_owner_mark(tiers->options.warm_dir, tiers->options.cold_dir);

done:
    free(known);
    free(segments);
    return error;
}

static void hot_reserve_renew(struct tiers *tiers)
{
    hot_reserve(tiers->hot, tiers->overhead_bytes + tiers->lent_bytes + tiers->loan_bytes);
}

/* Recomputes overhead_bytes, the memory of the access statistics, Bloom filters and refetching
 * beyond HEAT_SIZE_FREE_BYTES, and deducts it from the hot tier's budget. The result is cached for
 * tiers_hot_loan_max and tiers_hot_loan_set. They must not wait for the SSD, as warm_usage() may.
 */
void engine_memory_reserve(struct tiers *tiers)
{
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    tiers->overhead_bytes = number_minus(
        heat_bytes(tiers->heat) + usage.filter_bytes + tiers->refetch_bytes, HEAT_SIZE_FREE_BYTES);
    hot_reserve_renew(tiers);
}

uint64_t engine_memory_spare(struct tiers *tiers)
{
    return number_minus(tiers->budgets.hot_limit_bytes / 2, tiers->overhead_bytes);
}

uint64_t tiers_hot_loan_max(struct tiers *tiers)
{
    return number_minus(engine_memory_spare(tiers), tiers->lent_bytes);
}

void tiers_hot_loan_set(struct tiers *tiers, uint64_t bytes)
{
    tiers->loan_bytes = bytes;
    hot_reserve_renew(tiers);
}

void engine_limits_set(struct tiers *tiers)
{
    struct engine_budgets *budgets = &tiers->budgets;
    const uint64_t limit = number_min(budgets->hot_bytes, tiers->sizing.hot_cap_bytes);
    uint64_t dirty_bytes_max = tiers->sizing.dirty_bytes_max;
    uint64_t flush_bytes = tiers->sizing.flush_bytes;

    if (limit < budgets->hot_bytes && limit / 2 < dirty_bytes_max) {
        dirty_bytes_max = limit / 2;
        /* A flush should end before the unflushed bytes reach their limit. */
        flush_bytes = number_min(flush_bytes, dirty_bytes_max / 3);
    }
    budgets->hot_limit_bytes = limit;
    budgets->flush_bytes = flush_bytes;
    budgets->dirty_bytes_wanted = dirty_bytes_max;
    if (budgets->dirty_bytes_max < dirty_bytes_max) {
        budgets->dirty_bytes_max = dirty_bytes_max;
    }
}

void engine_budgets_set(struct tiers *tiers, const struct tiers_options *options)
{
    const uint64_t read_bytes = options->hot_bytes / READ_BYTES_SHARE;
    cold_read_bytes_set(tiers->cold, read_bytes > READ_BYTES_LEAST ? read_bytes : READ_BYTES_LEAST);
    tiers->budgets.hot_bytes = options->hot_bytes;
    tiers->budgets.warm_bytes = options->warm_bytes;
    heat_size_fit(tiers);
    engine_memory_reserve(tiers);
    tiers->sizing.flush_bytes = options->flush_bytes;
    tiers->sizing.dirty_bytes_max = options->dirty_bytes_max;
    engine_limits_set(tiers);
}

/* Creates the hot tier and the other in-memory structures, and applies the budgets. */
static int memory_open(struct tiers *tiers)
{
    const struct tiers_options *options = &tiers->options;
    tiers->heat = heat_new(0);
    struct hot_options hot_options = {
        .bytes = options->hot_bytes, .policy = policy_first(options), .heat = tiers->heat};
    tiers->damage = damage_new();
    tiers->kept = kept_new();
    if (tiers->heat == NULL || tiers->damage == NULL || tiers->kept == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = hot_open(&hot_options, &tiers->hot);
    if (error != 0) {
        return error;
    }
    engine_budgets_set(tiers, options);
    return dirty_open(&tiers->dirty);
}

static void engine_free(struct tiers *tiers)
{
    if (tiers->fetcher != NULL) {
        fetcher_stop(tiers->fetcher);
    }
    assert(tiers->readers == NULL);
    if (tiers->mover != NULL) {
        mover_close(tiers->mover);
    }
    if (tiers->fetcher != NULL) {
        fetcher_close(tiers->fetcher);
    }
    keep_warm_free(tiers->keep_warm);
    hints_free(tiers->hints);
    if (tiers->profiler != NULL) {
        profiler_close(tiers->profiler);
    }
    sampler_free(tiers->sampler);
    if (tiers->reader_pool != NULL) {
        reader_pool_close(tiers->reader_pool);
    }
    if (tiers->preload_pool != NULL) {
        reader_pool_close(tiers->preload_pool);
    }
    warm_read_close(tiers->apply_read);
    if (tiers->dirty != NULL) {
        dirty_close(tiers->dirty);
    }
    if (tiers->hot != NULL) {
        hot_close(tiers->hot);
    }
    heat_free(tiers->heat);
    damage_free(tiers->damage);
    kept_free(tiers->kept);
    if (tiers->cold != NULL) {
        cold_close(tiers->cold);
    }
    if (tiers->cold_lock_fd >= 0) {
        close(tiers->cold_lock_fd);
    }
    if (tiers->warm != NULL) {
        warm_close(tiers->warm);
    }
    checkpoint_tight_free(&tiers->tight_packs);
    sharing_close(&tiers->sharing);
    pthread_mutex_destroy(&tiers->apply_mutex);
    pthread_mutex_destroy(&tiers->position_mutex);
    pthread_mutex_destroy(&tiers->sizing.mutex);
    pthread_mutex_destroy(&tiers->registry_mutex);
    pthread_mutex_destroy(&tiers->export_mutex);
    free(tiers);
}

static int profiling_open(struct tiers *tiers, char *error_text, size_t error_text_size)
{
    struct profiler_options options = {.policy = policy_first(&tiers->options),
                                       .automatic = policy_is_auto(&tiers->options),
                                       .curve = !tiers->options.curve_off};
    tiers->sampler = sampler_new();
    int error = tiers->sampler == NULL ? TIERS_NO_MEMORY : 0;
    if (error == 0) {
        error = profiler_open(tiers, &options, &tiers->profiler);
    }
    if (error) {
        error_text_print(error_text, error_text_size, "cannot set up the profiler of the load: %s",
                         tiers_strerror(error));
    }
    return error;
}

/* Warns if the LMDB map is smaller than usual. That can happen if warm_map_bytes is 0, because the
 * warm tier then chooses a size that fits the address space. */
static void warn_if_map_is_small(const struct tiers *tiers)
{
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    if (tiers->options.warm_map_bytes == 0 && usage.map_bytes < WARM_MAP_BYTES_DEFAULT) {
        engine_event(tiers, TIERS_EVENT_WARNING, "warm_map_small",
                     "the limit on address space (ulimit -v) leaves room for a warm tier of %llu "
                     "MiB at most; warm_map_bytes sets another size",
                     (unsigned long long)(usage.map_bytes >> 20));
    }
}

static int fetching_open(struct tiers *tiers)
{
    const struct tiers_options *options = &tiers->options;
    tiers->hints = hints_new();
    tiers->keep_warm = keep_warm_new(options->keep_warm, options->n_keep_warm);
    if (tiers->hints == NULL || tiers->keep_warm == NULL) {
        return TIERS_NO_MEMORY;
    }
    return fetcher_open(tiers, options->warm_dir, &tiers->fetcher);
}

static int check_index(const struct tiers *tiers, char *error_text, size_t error_text_size)
{
    if (!warm_adds_up(tiers->warm)) {
        const int error = DAMAGE_FOUND(TIERS_CORRUPT);
        const struct damage_site site = damage_site_take();
        error_text_print(error_text, error_text_size,
                         "%s/data.mdb is damaged: its keys do not match the state hash%s",
                         tiers->options.warm_dir, site.text);
        return error;
    }
    return 0;
}

/* Opens the warm tier, and checks its index. With the option `repairs`, an index that has damaged
 * blocks is opened too, and *ret_is_damaged is set. *ret_site then names the failed check. */
static int warm_tier_open(struct tiers *tiers, bool *ret_is_damaged, struct damage_site *ret_site,
                          char *error_text, size_t error_text_size)
{
    const struct tiers_options *options = &tiers->options;
    const int error =
        warm_open(options->warm_dir, options->warm_map_bytes, options->warm_check_bytes_max,
                  &tiers->warm, error_text, error_text_size);
    tiers->cause = error == TIERS_IO ? TIERS_FOUND_READ_ERROR : TIERS_FOUND_NOTHING;
    if (error == TIERS_CORRUPT) {
        *ret_site = warm_damage_site_append(error_text, error_text_size);
    }
    if (error == TIERS_CORRUPT && options->repairs) {
        if (warm_open_tolerant(options->warm_dir, options->warm_map_bytes,
                               options->warm_check_bytes_max, &tiers->warm) != 0) {
            return TIERS_CORRUPT;
        }
        *ret_is_damaged = true;
    } else if (error != 0) {
        return error;
    }
    return check_index(tiers, error_text, error_text_size);
}

/* Opens the warm, the cold and the hot tier, in this order. Their directories must exist. */
static int storage_open(struct tiers *tiers, char *error_text, size_t error_text_size)
{
    const struct tiers_options *options = &tiers->options;
    bool is_damaged = false;
    struct damage_site site = {0};
    int error = warm_tier_open(tiers, &is_damaged, &site, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = cold_owner_lock(options->cold_dir, &tiers->cold_lock_fd, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    warn_if_map_is_small(tiers);
    error = cold_tier_open(tiers, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = memory_open(tiers);
    if (error != 0) {
        error_text_print(error_text, error_text_size, "cannot set up the hot tier: %s",
                         tiers_strerror(error));
        return error;
    }
    if (is_damaged || warm_is_inexact(tiers->warm)) {
        engine_event(tiers, TIERS_EVENT_ERROR, "warm_index_damaged",
                     "%s/data.mdb has a block or an item that fails its check%s", options->warm_dir,
                     site.text);
        damage_index_note(tiers);
    }
    if (heat_size_load(tiers)) {
        engine_event(tiers, TIERS_EVENT_INFO, "heat_taken",
                     "the state came with the heat of its keys");
    }
    return 0;
}

/* Opens all parts of the engine, but starts no background work. After a failure, the caller frees
 * the opened parts with engine_free. */
static int parts_open(struct tiers *tiers, char *error_text, size_t error_text_size)
{
    struct tiers_options *options = &tiers->options;
    tiers->flush_interval_busy_ms = options->flush_interval_ms != 0
                                        ? options->flush_interval_ms
                                        : FLUSH_INTERVAL_BUSY_MS_DEFAULT;
    int error = tiers_lmdb_version_check(error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = engine_options_complete(options, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = folder_make(options->warm_dir, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = folder_make(options->cold_dir, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = storage_open(tiers, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = warm_read_open(tiers->warm, &tiers->apply_read);
    if (error != 0) {
        return error;
    }
    error = reader_pool_open(tiers->warm, options->warm_reader_threads, &tiers->reader_pool);
    if (error != 0) {
        return error;
    }
    error = reader_pool_open(tiers->warm, ENGINE_PRELOAD_THREADS, &tiers->preload_pool);
    if (error != 0) {
        return error;
    }
    error = mover_open(tiers, &tiers->mover);
    if (error != 0) {
        return error;
    }
    error = profiling_open(tiers, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    return fetching_open(tiers);
}

static int start_background_threads(struct tiers *tiers)
{
    int error = mover_start(tiers->mover);
    if (error != 0) {
        return error;
    }
    error = profiler_start(tiers->profiler);
    if (error != 0) {
        return error;
    }
    return fetcher_start(tiers->fetcher);
}

/* Allocates and opens an engine. Starts its background threads only if `mover_thread` is true. Sets
 * *ret_finding both on success and on failure. */
static int engine_start(const struct tiers_options *options, bool mover_thread,
                        struct tiers **ret_tiers, enum tiers_finding *ret_finding, char *error_text,
                        size_t error_text_size)
{
    error_text_print(error_text, error_text_size, "out of memory");
    struct tiers *tiers = calloc(1, sizeof(*tiers));
    if (tiers == NULL) {
        *ret_finding = TIERS_FOUND_OTHER;
        return TIERS_NO_MEMORY;
    }
    tiers->options = *options;
    tiers->cold_lock_fd = -1;
    sharing_open(&tiers->sharing);
    pthread_mutex_init(&tiers->apply_mutex, NULL);
    pthread_mutex_init(&tiers->position_mutex, NULL);
    pthread_mutex_init(&tiers->sizing.mutex, NULL);
    tiers->sizing.hot_cap_bytes = TIERS_HOT_UNCAPPED;
    pthread_mutex_init(&tiers->registry_mutex, NULL);
    pthread_mutex_init(&tiers->export_mutex, NULL);
    atomic_store(&tiers->hot_has_room, true);
    int error = parts_open(tiers, error_text, error_text_size);
    if (error != 0) {
        goto fail;
    }
    tiers->options.warm_dir = NULL;
    tiers->options.cold_dir = NULL;
    tiers->options.policy = NULL;
    tiers->options.keep_warm = NULL;
    tiers->options.placement = NULL;
    warm_position(tiers->warm, &tiers->durable);
    tiers->applied = tiers->durable;
    atomic_store(&tiers->revision, tiers->applied.revision);
    atomic_store(&tiers->deletions.unknown, tiers->applied.revision);
    tiers->applying = tiers->durable;
    tiers->frozen_revision = tiers->durable.revision;
    if (mover_thread) {
        error = start_background_threads(tiers);
        if (error != 0) {
            goto fail;
        }
    }
    *ret_finding = tiers_finding(tiers);
    *ret_tiers = tiers;
    return 0;

fail:
    *ret_finding = engine_finding_of(tiers, error);
    engine_free(tiers);
    return error;
}

int engine_open(const struct tiers_options *options, bool mover_thread, struct tiers **ret_tiers,
                char *error_text, size_t error_text_size)
{
    enum tiers_finding ignored;
    return engine_start(options, mover_thread, ret_tiers, &ignored, error_text, error_text_size);
}

int tiers_open_finding(const struct tiers_options *options, struct tiers **ret_tiers,
                       enum tiers_finding *ret_finding, char *error_text, size_t error_text_size)
{
    return engine_start(options, true, ret_tiers, ret_finding, error_text, error_text_size);
}

int tiers_open(const struct tiers_options *options, struct tiers **ret_tiers, char *error_text,
               size_t error_text_size)
{
    return engine_open(options, true, ret_tiers, error_text, error_text_size);
}

int tiers_close(struct tiers *tiers)
{
    struct tiers_position applied;
    tiers_position_applied(tiers, &applied);
    int error = 0;
    if (dirty_may_flush(tiers->dirty, applied.index)) {
        error = tiers_flush(tiers);
    }
    engine_free(tiers);
    return error;
}
