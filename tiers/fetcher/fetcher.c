/* The fetcher thread, which prefetches values into the faster tiers (see fetcher.h). Each step does
 * this:
 *
 * - It reads the keys of received hints. A hint names a key that clients use on another node. The
 *   fetcher has its own reader, so the placement policy sees a hint like any other read. If the
 *   value is cold, the key waits in a list that is sorted by disk location.
 * - It gathers hints for other nodes, and lists the cold keys under the keep-warm prefixes.
 * - After a start, it looks up the keys that were in use before (refetch.h).
 * - It reads a small batch for one of these three sources, and pauses. So it takes half of the cold
 *   disk's time, or a tenth while other readers use that disk. If none has work, filling (fill.h)
 *   gets this time.
 * - It frees the values that were read ahead in vain (read_ahead.h).
 * - From time to time it saves the access statistics, the "heat", and the list of keys in use.
 *
 * Failures: a failed read of a listed key is not retried. A failed save is retried after the usual
 * interval.
 */
#include "fetcher/fetcher.h"

#include "base/number.h"
#include "base/thread.h"
#include "fetcher/fill.h"
#include "fetcher/hints.h"
#include "fetcher/in_use_save.h"
#include "fetcher/keep_warm.h"
#include "fetcher/read_ahead.h"
#include "fetcher/refetch.h"
#include "heat/heat_file.h"
#include "mover/mover.h"
#include "mover/passing.h"
#include "reader/private.h"
#include "tiers/room.h"
#include "warm/lmdb/extents.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

/* The memory limit of each list of cold keys is hot_bytes / LIST_SHARE, clamped to this range. */
#define LIST_SHARE     64
#define LIST_BYTES_MIN (1u << 20)
#define LIST_BYTES_MAX (8u << 20)

#define HINTS_STEP_BYTES (32u << 10)

/* The maximum seeks in a batch, and the pause after a batch as a multiple of its duration. The
 * SHARED values apply while other readers use the cold disk. */
#define IDLE_SEEKS   8
#define IDLE_PAUSE   1
#define SHARED_SEEKS 1
#define SHARED_PAUSE 9
/* The disk counts as shared for this long after a reader has used it. */
#define SHARED_MS    2000
#define PAUSE_MS_MAX 10000
/* Extra pause after a step of filling, which promotes cold values into spare room of the warm tier
 * (fill.h), while other readers use the cold disk. The step's duration may understate its load on
 * the disk, because the page cache reads ahead. */
#define SHARED_PIECE_PAUSE_MS 100
/* Rate limit for fetched keys, so that the mover, the thread that writes their values to the warm
 * tier, can keep up even with a fast cold disk. */
#define KEYS_PER_MS 8

/* The fetcher closes its reader after this idle time, because a reader has large buffers. */
#define READER_KEPT_MS 10000

/* Limits for saving the heat file: the average write rate, and the shortest interval. */
#define HEAT_BYTES_PER_MS 64
#define HEAT_SAVE_MS_MIN  2000

/* The pause between two steps of saving the list of keys in use. */
#define SAVE_STEP_MS 2

/* Free space on the SSD that the fetcher leaves for the writes of clients. On a small disk it
 * leaves a quarter of the disk instead. */
#define DISK_FREE_BYTES_MIN (256ull << 20)

/* The sources of cold reads, which take turns: keys in use on other nodes, keys that the setting
 * keep_warm wants on the SSD, and keys that were in use before the start. */
enum source { SOURCE_HINTED, SOURCE_KEPT, SOURCE_REFETCH, SOURCES_N };

struct fetcher {
    struct tiers *tiers;
    char *warm_dir;
    struct warm_read *read;
    struct tiers_reader *reader; /* NULL while the reader is closed */
    uint64_t reader_used_ms;

    struct fetch_list hinted, kept;
    enum source turn;         /* The source that is asked first for the next batch */
    uint64_t fetch_ms;        /* Earliest time for the next batch */
    uint64_t shared_until_ms; /* The cold disk counts as shared until this time */
    uint64_t disk_reads_seen;
    _Atomic uint64_t fetched;

    uint64_t heat_saved_ms, heat_saved_bytes;
    uint64_t accesses_saved;
    struct in_use_save in_use;

    struct thread thread;
};

/* ---- Opening and closing the fetcher's own reader ---- */

/* Returns the fetcher's reader, and opens it if needed. Returns NULL if opening fails. */
static struct tiers_reader *reader_of(struct fetcher *fetcher)
{
    if (fetcher->reader == NULL) {
        (void)engine_reader_open_unlisted(fetcher->tiers, &fetcher->reader);
    }
    fetcher->reader_used_ms = engine_now_ms(fetcher->tiers);
    return fetcher->reader;
}

static void reader_drop(struct fetcher *fetcher)
{
    if (fetcher->reader != NULL) {
        tiers_reader_close(fetcher->reader);
        fetcher->reader = NULL;
    }
}

/* ---- Reading the keys that other nodes report as in use ---- */

/* Reads the key of a received hint as if a client had asked for it. If the value is cold, only adds
 * the key to the list of hinted keys. */
static void hint_use(struct fetcher *fetcher, struct tiers_reader *reader, const struct hint *hint)
{
    struct tiers *tiers = fetcher->tiers;
    struct reader_query query = {.space = TIERS_SPACE_USER,
                                 .key = hint->key,
                                 .key_len = hint->key_len,
                                 .hash =
                                     record_key_hash(TIERS_SPACE_USER, hint->key, hint->key_len)};
    /* The sending node reports only some of its reads. So raise the key's estimated read count (its
     * heat) to the count that the hint gives. Stop one short, because the lookup below also counts
     * as a read. */
    for (unsigned heat = heat_estimate(tiers->heat, query.hash); heat + 1 < hint->heat; heat++) {
        heat_touch(tiers->heat, query.hash);
    }
    const struct tiers_record *record = NULL;
    struct warm_item item;
    enum reader_stage stage;
    int status = reader_lookup(reader, &query, true, &record, &item, &stage);
    if (status == 0) {
        tiers_record_release(record);
    } else if (status == TIERS_PENDING &&
               !fetch_list_add(&fetcher->hinted, hint->key, hint->key_len, &item.location,
                               item.value_len)) {
        hints_lose(tiers->hints, 1);
    }
}

/* Processes up to HINTS_STEP_BYTES of received hints. Returns false if none were waiting. */
static bool hints_use(struct fetcher *fetcher)
{
    unsigned char bytes[HINTS_STEP_BYTES];
    struct hint_queue queue = {.bytes = bytes, .capacity = sizeof(bytes)};
    hints_receive(fetcher->tiers->hints, &queue);
    if (queue.n_bytes == 0) {
        return false;
    }
    struct tiers_reader *reader = reader_of(fetcher);
    struct hint hint;
    for (size_t at = 0, size; (size = hint_decode(bytes + at, queue.n_bytes - at, &hint)) != 0;
         at += size) {
        if (reader != NULL) {
            hint_use(fetcher, reader, &hint);
        } else {
            hints_lose(fetcher->tiers->hints, 1);
        }
    }
    return true;
}

/* ---- Reading cold values in batches, with pauses ---- */

struct batch {
    struct fetcher *fetcher;
    bool kept;
    size_t n_pending;
};

/* Handles a completed read of a batch: updates the counters, queues a keep-warm value for
 * promotion, and releases the record. */
static void value_read(struct batch *batch, int status, const struct tiers_record *record)
{
    struct fetcher *fetcher = batch->fetcher;
    if (status != 0) {
        if (!batch->kept && status != TIERS_NOT_FOUND) {
            atomic_fetch_add(&fetcher->tiers->hints->dropped, 1);
        }
        return;
    }
    if (tiers_reader_tier(fetcher->reader) == TIERS_TIER_COLD) {
        engine_count(&fetcher->fetched, 1);
    }
    if (batch->kept) {
        keep_warm_offer(fetcher->tiers->keep_warm, record);
    }
    tiers_record_release(record);
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct batch *batch = read->owner;
    batch->n_pending--;
    value_read(batch, status, record);
}

/* Reads the next batch of cold values, and waits for all its reads. Takes the keys from the
 * keep-warm list if `kept`, else from the hinted list. Returns the number of keys. */
static size_t batch_fetch(struct fetcher *fetcher, bool kept, unsigned seeks_max)
{
    struct tiers_reader *reader = fetcher->reader;
    struct batch batch = {.fetcher = fetcher, .kept = kept};
    struct fetch_key *keys[FETCH_BATCH_KEYS_MAX];
    struct tiers_read reads[FETCH_BATCH_KEYS_MAX];
    const size_t depth = fetcher->tiers->options.read_depth_max;
    const size_t n = fetch_list_take(kept ? &fetcher->kept : &fetcher->hinted,
                                     depth < FETCH_BATCH_KEYS_MAX ? depth : FETCH_BATCH_KEYS_MAX,
                                     seeks_max, keys);
    /* Values under the keep_warm prefixes are read only to move them to the SSD. No client has
     * asked for them, so these reads must not count in the access statistics. */
    reader->quiet = kept;
    cold_reader_hold(reader->cold_reader);
    for (size_t i = 0; i < n; i++) {
        const struct tiers_record *record = NULL;
        reads[i] = (struct tiers_read){.done = read_done, .owner = &batch};
        int status = reader_get_waiting(reader, TIERS_SPACE_USER, keys[i]->key, keys[i]->key_len,
                                        &reads[i], &record);
        if (status == TIERS_PENDING) {
            batch.n_pending++;
        } else {
            value_read(&batch, status, record);
        }
        free(keys[i]);
    }
    cold_reader_flush(reader->cold_reader);
    while (batch.n_pending > 0) {
        reader_operations_wait(reader);
    }
    reader->quiet = false;
    return n;
}

/* Whether the SSD has room for `bytes` of optional background writes. `kept_bytes` is the free
 * space that the program has reserved with tiers_room_keep. */
static bool disk_has_room(const struct fetcher *fetcher, uint64_t bytes, uint64_t kept_bytes)
{
    struct statvfs disk;
    if (statvfs(fetcher->warm_dir, &disk) != 0) {
        return true;
    }
    const uint64_t quarter = (uint64_t)disk.f_blocks * disk.f_frsize / 4;
    const uint64_t least = quarter < DISK_FREE_BYTES_MIN ? quarter : DISK_FREE_BYTES_MIN;
    const uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return free_bytes >= bytes + least && free_bytes - least / 2 >= kept_bytes;
}

void tiers_room_keep(struct tiers *tiers, uint64_t bytes)
{
    atomic_store(&tiers->kept_free_bytes, bytes);
}

bool tiers_room_is_short(const struct tiers *tiers)
{
    return warm_disk_free_bytes(tiers->warm) / 2 < atomic_load(&tiers->kept_free_bytes);
}

/* Whether the warm tier's file and its disk have room for cold values. */
static bool values_fit(const struct fetcher *fetcher)
{
    struct warm_usage usage;
    warm_usage(fetcher->tiers->warm, &usage);
    const uint64_t kept_bytes = atomic_load(&fetcher->tiers->kept_free_bytes);
    const uint64_t reusable_bytes = warm_extents_reusable_bytes(fetcher->tiers->warm);
    return usage.used_bytes < usage.map_bytes / 4 * 3 && !tiers_no_space(fetcher->tiers) &&
           ((reusable_bytes > DISK_FREE_BYTES_MIN &&
             reusable_bytes - DISK_FREE_BYTES_MIN / 2 > kept_bytes) ||
            disk_has_room(fetcher, 0, kept_bytes));
}

static bool source_is_due(struct fetcher *fetcher, enum source source)
{
    if (source == SOURCE_HINTED) {
        return fetcher->hinted.n > 0;
    }
    if (source == SOURCE_REFETCH) {
        return refetch_read_is_due(fetcher->tiers->refetch);
    }
    return fetcher->kept.n > 0 && keep_warm_takes(fetcher->tiers->keep_warm, values_fit(fetcher));
}

/* Returns the next source in turn that has a batch to read, or SOURCES_N if none has. */
static enum source source_next(struct fetcher *fetcher)
{
    for (unsigned i = 0; i < SOURCES_N; i++) {
        const enum source source = (fetcher->turn + i) % SOURCES_N;
        if (source_is_due(fetcher, source)) {
            fetcher->turn = (source + 1) % SOURCES_N;
            return source;
        }
    }
    return SOURCES_N;
}

/* Reads one piece of a cold segment, whose values are to fill spare room in the warm tier (fill.h).
 * Returns false if no such read is due, or the warm tier has no room. */
static bool piece_fetch(struct fetcher *fetcher)
{
    struct fill *fill = fetcher->tiers->fill;
    if (!fill_is_due(fill)) {
        return false;
    }
    if (!values_fit(fetcher)) {
        fill_rest(fill);
        return false;
    }
    fill_step(fill, fetcher->read);
    return true;
}

/* Delays the next batch by `least_ms`, and in proportion to the time for which the last batch has
 * kept the cold disk busy. Returns that pause. */
static uint64_t pause_begin(struct fetcher *fetcher, bool shared, uint64_t busy_ms,
                            uint64_t least_ms)
{
    uint64_t pause_ms = busy_ms * (shared ? SHARED_PAUSE : IDLE_PAUSE);
    pause_ms = (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX) + 1 + least_ms;
    fetcher->fetch_ms = engine_now_ms(fetcher->tiers) + pause_ms;
    return pause_ms;
}

/* Reads one batch of a source from the cold disk. If no batch is due, it may read other cold
 * values, to fill spare room in the warm tier. Returns the milliseconds until the next batch. */
static uint64_t fetch_step(struct fetcher *fetcher)
{
    struct tiers *tiers = fetcher->tiers;
    const struct cold_health *disk = cold_health_of(tiers->cold);
    const uint64_t now_ms = engine_now_ms(tiers);
    if (atomic_load(&disk->reads) != fetcher->disk_reads_seen) {
        fetcher->disk_reads_seen = atomic_load(&disk->reads);
        fetcher->shared_until_ms = now_ms + SHARED_MS;
    }
    if (now_ms < fetcher->fetch_ms) {
        return fetcher->fetch_ms - now_ms;
    }
    if (atomic_load(&disk->suspended)) {
        return FETCHER_IDLE_MS;
    }
    const bool shared = now_ms < fetcher->shared_until_ms;
    const enum source source = source_next(fetcher);
    if (source == SOURCE_REFETCH) {
        const struct refetch_outcome outcome = refetch_read_step(tiers->refetch, fetcher->read);
        engine_count(&fetcher->fetched, outcome.keys);
        return pause_begin(fetcher, shared, outcome.disk_ms, 0);
    }
    uint64_t least_ms = shared ? SHARED_PIECE_PAUSE_MS : 0;
    if (source != SOURCES_N) {
        if (reader_of(fetcher) == NULL) {
            return FETCHER_IDLE_MS;
        }
        const unsigned seeks_max = shared ? SHARED_SEEKS : IDLE_SEEKS;
        least_ms = batch_fetch(fetcher, source == SOURCE_KEPT, seeks_max) / KEYS_PER_MS;
        fetcher->disk_reads_seen = atomic_load(&disk->reads);
    } else if (!piece_fetch(fetcher)) {
        return FETCHER_IDLE_MS;
    }
    mover_wake(tiers->mover);
    return pause_begin(fetcher, shared, engine_now_ms(tiers) - now_ms, least_ms);
}

/* ---- Saving the access statistics (heat) ---- */

/* State of a walk through the hot tier that collects the hashes of the keys in use, for the heat
 * file. */
struct in_memory {
    struct hot *hot;
    struct hot_walk walk;
    bool has_ended;
    uint64_t *hashes;
    size_t n, n_max;
};

static void in_memory_add(void *context, uint64_t hash, const struct tiers_record *record,
                          bool was_read)
{
    struct in_memory *found = context;
    if (was_read && !passing_is_unproven(record) && !record->tombstone && found->n < found->n_max) {
        found->hashes[found->n++] = hash;
    }
}

/* Callback for heat_file_save: stores the next key hashes of the hot tier, and returns their
 * number. The walk yields a whole hash bucket at a time, so it stops once the array is half full,
 * to leave room for all keys of a bucket. */
static size_t in_memory_next(void *context, uint64_t *ret_hashes, size_t n_max)
{
    struct in_memory *found = context;
    found->hashes = ret_hashes;
    found->n_max = n_max;
    for (found->n = 0; !found->has_ended && found->n < n_max / 2;) {
        found->has_ended = !hot_walk_next(found->hot, &found->walk, in_memory_add, found);
    }
    return found->n;
}

/* Saves the heat file if reads, writes or hints have changed the heat since the last save. Skips
 * the save if the store is very small, or the SSD is short of space. */
static void save_heat_if_changed(struct fetcher *fetcher)
{
    struct tiers *tiers = fetcher->tiers;
    struct tiers_stats stats = {0};
    engine_counters_sum(tiers, &stats);
    const uint64_t accesses = stats.hits_hot + stats.hits_warm + stats.hits_cold +
                              stats.flushed_keys + atomic_load(&tiers->hints->received);
    if (accesses != fetcher->accesses_saved && engine_heat_is_worth_copying(tiers) &&
        disk_has_room(fetcher, heat_bytes(tiers->heat), 0)) {
        struct in_memory found = {.hot = tiers->hot};
        fetcher->heat_saved_bytes =
            heat_file_save(fetcher->warm_dir, tiers->heat, in_memory_next, &found);
        fetcher->accesses_saved =
            fetcher->heat_saved_bytes > 0 ? accesses : fetcher->accesses_saved;
    }
    fetcher->heat_saved_ms = engine_now_ms(tiers);
}

/* ---- Saving the list of keys in use ---- */

/* Continues saving the list if that is due, unless the SSD is short of space. Returns the
 * milliseconds until the next step. */
static uint64_t save_in_use_step(struct fetcher *fetcher)
{
    if (!in_use_save_is_due(&fetcher->in_use)) {
        return FETCHER_IDLE_MS;
    }
    if (!disk_has_room(fetcher, 0, 0)) {
        in_use_save_end(&fetcher->in_use);
        return FETCHER_IDLE_MS;
    }
    return in_use_save_step(&fetcher->in_use, fetcher->warm_dir) ? SAVE_STEP_MS : FETCHER_IDLE_MS;
}

/* ---- The fetcher thread's loop, start and stop ---- */

static void set_list_limits(struct fetcher *fetcher)
{
    fetcher->hinted.bytes_max = fetcher->kept.bytes_max = number_clamp(
        fetcher->tiers->budgets.hot_bytes / LIST_SHARE, LIST_BYTES_MIN, LIST_BYTES_MAX);
}

uint64_t fetcher_step(struct fetcher *fetcher)
{
    struct tiers *tiers = fetcher->tiers;
    if (atomic_load(&tiers->stopped) != 0) {
        return FETCHER_IDLE_MS;
    }
    set_list_limits(fetcher);
    if (tiers->read_ahead != NULL) {
        read_ahead_expire(tiers->read_ahead, engine_now_ms(tiers));
    }
    uint64_t wait_ms = hints_use(fetcher) ? 0 : FETCHER_IDLE_MS;
    wait_ms = number_min(wait_ms, hints_gather_step(tiers));
    wait_ms = number_min(wait_ms, keep_warm_walk_step(tiers, fetcher->read, &fetcher->kept));
    if (refetch_look_up_step(tiers->refetch, fetcher->read)) {
        wait_ms = 0;
    }
    wait_ms = number_min(wait_ms, fetch_step(fetcher));
    wait_ms = number_min(wait_ms, save_in_use_step(fetcher));

    const uint64_t now_ms = engine_now_ms(tiers);
    const uint64_t unsaved_ms = now_ms - fetcher->heat_saved_ms;
    if (unsaved_ms >= HEAT_SAVE_MS_MIN &&
        unsaved_ms >= heat_words(tiers->heat) * sizeof(uint64_t) / HEAT_BYTES_PER_MS &&
        unsaved_ms >= fetcher->heat_saved_bytes / HEAT_BYTES_PER_MS) {
        save_heat_if_changed(fetcher);
    }
    if (now_ms - fetcher->reader_used_ms >= READER_KEPT_MS) {
        reader_drop(fetcher);
    }
    return wait_ms;
}

static void fetcher_run(void *argument)
{
    struct fetcher *fetcher = argument;
    while (thread_pause(&fetcher->thread, fetcher_step(fetcher))) {
    }
    reader_drop(fetcher);
}

void fetcher_wake(struct fetcher *fetcher)
{
    thread_wake(&fetcher->thread);
}

int fetcher_open(struct tiers *tiers, const char *warm_dir, struct fetcher **ret_fetcher)
{
    struct fetcher *fetcher = calloc(1, sizeof(*fetcher));
    if (fetcher == NULL) {
        return TIERS_NO_MEMORY;
    }
    fetcher->warm_dir = strdup(warm_dir);
    struct fill *fill = fill_new(tiers);
    struct refetch *refetch = refetch_new(tiers, warm_dir);
    int error = TIERS_NO_MEMORY;
    if (fetcher->warm_dir != NULL && fill != NULL && refetch != NULL) {
        error = warm_read_open(tiers->warm, &fetcher->read);
    }
    if (error) {
        refetch_free(refetch);
        fill_free(fill);
        free(fetcher->warm_dir);
        free(fetcher);
        return error;
    }
    fetcher->tiers = tiers;
    tiers->fill = fill;
    tiers->refetch = refetch;
    set_list_limits(fetcher);
    fetcher->heat_saved_ms = engine_now_ms(tiers);
    fetcher->in_use = (struct in_use_save){.tiers = tiers, .ended_ms = fetcher->heat_saved_ms};
    *ret_fetcher = fetcher;
    return 0;
}

int fetcher_start(struct fetcher *fetcher)
{
    const int error = read_ahead_open(fetcher->tiers, &fetcher->tiers->read_ahead);
    if (error) {
        return error;
    }
    if (thread_start(&fetcher->thread, "tiers fetcher", fetcher_run, fetcher) != 0) {
        return TIERS_NO_MEMORY;
    }
    return 0;
}

void fetcher_stop(struct fetcher *fetcher)
{
    thread_stop(&fetcher->thread);
    reader_drop(fetcher);
    in_use_save_end(&fetcher->in_use);
    if (atomic_load(&fetcher->tiers->stopped) != 0) {
        return;
    }
    save_heat_if_changed(fetcher);
    if (disk_has_room(fetcher, 0, 0)) {
        in_use_save_now(&fetcher->in_use, fetcher->warm_dir);
    }
}

void fetcher_close(struct fetcher *fetcher)
{
    fetch_list_clear(&fetcher->hinted);
    fetch_list_clear(&fetcher->kept);
    read_ahead_close(fetcher->tiers->read_ahead);
    refetch_free(fetcher->tiers->refetch);
    fill_free(fetcher->tiers->fill);
    warm_read_close(fetcher->read);
    free(fetcher->warm_dir);
    free(fetcher);
}

void fetcher_stats(const struct fetcher *fetcher, struct tiers_stats *stats)
{
    const struct hints *hints = fetcher->tiers->hints;
    stats->hints_sent = atomic_load(&hints->sent);
    stats->hints_received = atomic_load(&hints->received);
    stats->hints_dropped = atomic_load(&hints->dropped);
    stats->fetched_keys = atomic_load(&fetcher->fetched);
    keep_warm_stats(fetcher->tiers, stats);
}
