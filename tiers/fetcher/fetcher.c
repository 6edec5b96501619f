/* See fetcher.h.
 *
 * A hint is a read by the fetcher's own reader, so the rules of placement see it like any other. If
 * the value is cold, that read waits in a list that is sorted by place. The fetcher reads the list in
 * small batches, and pauses after each. It takes half of the cold disk's time, and a tenth while readers
 * use that disk. Filling (fill.h) gets this time while the lists are empty.
 *
 * Failures: a read that fails is not repeated. The heat is saved again after the usual time. */
#include "fetcher/fetcher.h"

#include "base/thread.h"
#include "fetcher/fill.h"
#include "fetcher/hints.h"
#include "fetcher/keep_warm.h"
#include "heat/heat_file.h"
#include "mover/mover.h"
#include "mover/passing.h"
#include "reader/private.h"
#include "tiers/room.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

/* Memory of each list of cold keys: a part of hot_bytes, within limits. */
#define LIST_SHARE     64
#define LIST_BYTES_MIN (1u << 20)
#define LIST_BYTES_MAX (8u << 20)

#define HINTS_STEP_BYTES (32u << 10)

/* Seeks of a batch, and the pause after it as a multiple of its time. */
#define IDLE_SEEKS   8
#define IDLE_PAUSE   1
#define SHARED_SEEKS 1
#define SHARED_PAUSE 9
/* The disk counts as shared for this long after a reader has used it. */
#define SHARED_MS    2000
#define PAUSE_MS_MAX 10000
/* After a piece of filling on a shared disk. The page cache may have made it quick, and reads ahead. */
#define SHARED_PIECE_PAUSE_MS 100
/* However fast the disk is, the mover must keep up. */
#define KEYS_PER_MS 8

/* A reader has large buffers, so an unused one is closed. */
#define READER_KEPT_MS 10000

/* Saving the heat writes this much on average, at most. */
#define HEAT_BYTES_PER_MS 64
#define HEAT_SAVE_MS_MIN  2000

/* Writes of clients need the rest of the SSD: this much, or a quarter of a small one. */
#define DISK_FREE_BYTES_MIN (256ull << 20)

struct fetcher {
    struct tiers *tiers;
    char *warm_dir;
    struct warm_read *read;
    struct tiers_reader *reader; /* NULL: not open */
    uint64_t reader_used_ms;

    struct fetch_list hinted, kept;
    bool kept_turn;           /* The lists take turns */
    uint64_t fetch_ms;        /* No batch before this time */
    uint64_t shared_until_ms; /* Readers use the cold disk */
    uint64_t disk_reads_seen;
    _Atomic uint64_t fetched;

    uint64_t heat_saved_ms, heat_saved_bytes;
    uint64_t accesses_saved;

    struct thread thread;
};

/* ---- The reader ---- */

/* NULL: it cannot be opened now. */
static struct tiers_reader *reader_of(struct fetcher *fetcher)
{
    if (fetcher->reader == NULL) {
        (void)reader_open_unlisted(fetcher->tiers, &fetcher->reader);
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

/* ---- Hints ---- */

static void hint_use(struct fetcher *fetcher, struct tiers_reader *reader, const struct hint *hint)
{
    struct tiers *tiers = fetcher->tiers;
    struct query query = {.space = TIERS_SPACE_USER,
                          .key = hint->key,
                          .key_len = hint->key_len,
                          .hash = record_key_hash(TIERS_SPACE_USER, hint->key, hint->key_len)};
    /* Makes up for the reads that no hint has told of. The read below is the last one. */
    for (unsigned heat = heat_estimate(tiers->heat, query.hash); heat + 1 < hint->heat; heat++) {
        heat_touch(tiers->heat, query.hash);
    }
    const struct tiers_record *record = NULL;
    struct warm_item item;
    enum stage stage;
    int status = reader_lookup(reader, &query, true, &record, &item, &stage);
    if (status == 0) {
        tiers_record_release(record);
    } else if (status == TIERS_PENDING &&
               !fetch_list_add(&fetcher->hinted, hint->key, hint->key_len, &item.location,
                               item.value_len)) {
        hints_lose(tiers->hints, 1);
    }
}

/* True: there were some. */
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

/* ---- Cold values ---- */

struct batch {
    struct fetcher *fetcher;
    bool kept;
    size_t n_pending;
};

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

/* Reads the next batch of a list, and waits for it. Returns the number of its keys. */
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
    reader->quiet = kept; /* Nobody has asked for these values, so they gain no heat */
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

/* Whether the SSD has room for this many bytes more, which no client has written. `kept_bytes`: see
 * tiers_room_keep. */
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
    const uint64_t reusable_bytes = warm_free_bytes(fetcher->tiers->warm);
    return usage.used_bytes < usage.map_bytes / 4 * 3 && !tiers_no_space(fetcher->tiers) &&
           ((reusable_bytes > DISK_FREE_BYTES_MIN &&
             reusable_bytes - DISK_FREE_BYTES_MIN / 2 > kept_bytes) ||
            disk_has_room(fetcher, 0, kept_bytes));
}

static bool kept_may_come(struct fetcher *fetcher)
{
    return fetcher->kept.n > 0 && keep_warm_takes(fetcher->tiers->keep_warm, values_fit(fetcher));
}

/* False: there was nothing to read. */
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

/* Returns the milliseconds until the next batch. */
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
    const bool kept = (fetcher->kept_turn || fetcher->hinted.n == 0) && kept_may_come(fetcher);
    const bool listed = kept || fetcher->hinted.n > 0;
    if (atomic_load(&disk->suspended) ||
        (listed ? reader_of(fetcher) == NULL : !piece_fetch(fetcher))) {
        return FETCHER_IDLE_MS;
    }
    const bool shared = now_ms < fetcher->shared_until_ms;
    uint64_t least_ms = shared ? SHARED_PIECE_PAUSE_MS : 0;
    if (listed) {
        fetcher->kept_turn = !kept;
        least_ms = batch_fetch(fetcher, kept, shared ? SHARED_SEEKS : IDLE_SEEKS) / KEYS_PER_MS;
        fetcher->disk_reads_seen = atomic_load(&disk->reads);
    }
    mover_wake(tiers->mover);

    const uint64_t end_ms = engine_now_ms(tiers);
    uint64_t pause_ms = (end_ms - now_ms) * (shared ? SHARED_PAUSE : IDLE_PAUSE);
    pause_ms = (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX) + 1 + least_ms;
    fetcher->fetch_ms = end_ms + pause_ms;
    return pause_ms;
}

/* ---- The heat ---- */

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

/* See heat_file_hashes. Half of the room stays for the last bucket. */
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

/* Saves it if reads, writes or hints have changed it. */
static void heat_keep(struct fetcher *fetcher)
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

/* ---- The thread ---- */

static uint64_t sooner(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static void lists_fit(struct fetcher *fetcher)
{
    uint64_t list_bytes = fetcher->tiers->budgets.hot_bytes / LIST_SHARE;
    list_bytes = list_bytes < LIST_BYTES_MAX ? list_bytes : LIST_BYTES_MAX;
    list_bytes = list_bytes > LIST_BYTES_MIN ? list_bytes : LIST_BYTES_MIN;
    fetcher->hinted.bytes_max = fetcher->kept.bytes_max = (size_t)list_bytes;
}

uint64_t fetcher_step(struct fetcher *fetcher)
{
    struct tiers *tiers = fetcher->tiers;
    if (atomic_load(&tiers->stopped) != 0) {
        return FETCHER_IDLE_MS;
    }
    lists_fit(fetcher);
    uint64_t wait_ms = hints_use(fetcher) ? 0 : FETCHER_IDLE_MS;
    wait_ms = sooner(wait_ms, hints_gather_step(tiers));
    wait_ms = sooner(wait_ms, keep_warm_walk_step(tiers, fetcher->read, &fetcher->kept));
    wait_ms = sooner(wait_ms, fetch_step(fetcher));

    const uint64_t now_ms = engine_now_ms(tiers);
    const uint64_t unsaved_ms = now_ms - fetcher->heat_saved_ms;
    if (unsaved_ms >= HEAT_SAVE_MS_MIN &&
        unsaved_ms >= heat_words(tiers->heat) * sizeof(uint64_t) / HEAT_BYTES_PER_MS &&
        unsaved_ms >= fetcher->heat_saved_bytes / HEAT_BYTES_PER_MS) {
        heat_keep(fetcher);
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
    int error = fetcher->warm_dir == NULL || fill == NULL
                    ? TIERS_NO_MEMORY
                    : warm_read_open(tiers->warm, &fetcher->read);
    if (error) {
        fill_free(fill);
        free(fetcher->warm_dir);
        free(fetcher);
        return error;
    }
    fetcher->tiers = tiers;
    tiers->fill = fill;
    lists_fit(fetcher);
    fetcher->heat_saved_ms = engine_now_ms(tiers);
    *ret_fetcher = fetcher;
    return 0;
}

int fetcher_start(struct fetcher *fetcher)
{
    return thread_start(&fetcher->thread, "tiers fetcher", fetcher_run, fetcher) == 0
               ? 0
               : TIERS_NO_MEMORY;
}

void fetcher_stop(struct fetcher *fetcher)
{
    thread_stop(&fetcher->thread);
    reader_drop(fetcher);
    if (atomic_load(&fetcher->tiers->stopped) == 0) {
        heat_keep(fetcher);
    }
}

void fetcher_close(struct fetcher *fetcher)
{
    fetch_list_clear(&fetcher->hinted);
    fetch_list_clear(&fetcher->kept);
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
