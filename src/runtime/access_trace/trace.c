/* Collects the accesses to keys (reads, writes and deletes) from all threads. A background thread
 * writes them to the trace file, in the order of their times. Each tracing thread has a lane: a
 * hasher for keys and a ring buffer. The list of lanes only grows, so the writing thread walks it
 * without a lock. */
#include "runtime/access_trace/trace.h"

#include "base/clock.h"
#include "base/thread.h"
#include "runtime/access_trace/file.h"
#include "runtime/access_trace/hasher.h"
#include "runtime/metrics.h"
#include "tiers/tiers.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The pause between two passes of the writing thread. A ring holds several times as many accesses
 * as one thread can serve in this time. */
#define PAUSE_MS 20
/* Lists bring keys much faster. So the pause is short after a pass with this many accesses. */
#define BUSY_ACCESSES (ACCESS_RING_SLOTS / 16)
#define BUSY_PAUSE_MS 1
/* The longest wait for the writing thread at a stop. A hanging disk or pipe must not delay the
 * exit. */
#define STOP_MS 1000

static_assert(TIERS_VALUE_BYTES_MAX < ACCESS_SIZE_UNKNOWN, "an access has room for each size");

struct access_lane {
    struct access_lane *next; /* Constant once the lane is in the list */
    struct hasher *hasher;
    uint32_t sample_millionths;
    _Atomic bool in_use;
    struct access_event listed; /* Prepared for the next key of the current list */
    struct access_ring ring;
    _Atomic uint64_t n_lost; /* Accesses lost since the writing thread's last pass */
};

struct access_trace {
    struct hasher_secret secret;
    uint32_t sample_millionths;
    struct access_lane *_Atomic lanes;
    struct thread thread;
    struct access_file *file;  /* Only the writing thread uses the file */
    struct access_store store; /* Guarded by the thread's lock */
};

/* ---- Queuing each thread's accesses in its lane ---- */

struct access_lane *access_lane_open(struct access_trace *trace)
{
    for (struct access_lane *lane = trace->lanes; lane != NULL; lane = lane->next) {
        if (!atomic_exchange(&lane->in_use, true)) {
            return lane;
        }
    }
    struct hasher *hasher = hasher_new(&trace->secret);
    if (hasher == NULL) {
        return NULL;
    }
    struct access_lane *lane = aligned_alloc(alignof(struct access_lane), sizeof(*lane));
    if (lane == NULL) {
        hasher_free(hasher);
        return NULL;
    }
    memset(lane, 0, sizeof(*lane));
    lane->hasher = hasher;
    lane->sample_millionths = trace->sample_millionths;
    lane->in_use = true;
    while (!atomic_compare_exchange_weak(&trace->lanes, &lane->next, lane)) {
    }
    return lane;
}

void access_lane_close(struct access_lane *lane)
{
    if (lane != NULL) {
        lane->in_use = false;
    }
}

static void lane_lose(struct access_lane *lane, uint64_t n)
{
    atomic_fetch_add_explicit(&lane->n_lost, n, memory_order_relaxed);
    metrics_add(METRIC_ACCESS_TRACE_LOST, n);
}

/* Returns whether the key is in the sample, and if so its hash. */
static bool lane_samples(struct access_lane *lane, const void *key, size_t key_len,
                         uint64_t *ret_name)
{
    struct access_key_hash hash;
    if (!hasher_hash(lane->hasher, key, key_len, &hash)) {
        lane_lose(lane, 1);
        return false;
    }
    if (hash.lot % ACCESS_TRACE_SAMPLE_ALL >= lane->sample_millionths) {
        return false;
    }
    *ret_name = hash.name;
    return true;
}

static void lane_queue(struct access_lane *lane, const struct access_event *event)
{
    if (!access_ring_put(&lane->ring, event)) {
        lane_lose(lane, 1);
    }
}

static void lane_put(struct access_lane *lane, const void *key, size_t key_len,
                     struct access_event event)
{
    if (lane_samples(lane, key, key_len, &event.name)) {
        event.time_ns = clock_now_ns();
        lane_queue(lane, &event);
    }
}

void access_lane_hit(struct access_lane *lane, const struct tiers_record *record)
{
    lane_put(lane, tiers_record_key(record), record->key_len,
             (struct access_event){.op = ACCESS_READ, .size = record->value_len});
}

void access_lane_miss(struct access_lane *lane, const void *key, size_t key_len)
{
    lane_put(lane, key, key_len,
             (struct access_event){.op = ACCESS_READ, .size = ACCESS_SIZE_UNKNOWN});
}

/* Returns a key's remaining time to live in seconds, rounded up. Only a key that never expires gets
 * 0. */
static uint32_t ttl_s_of(uint64_t expires_ms, uint64_t time_ms)
{
    if (expires_ms <= time_ms) {
        return expires_ms != 0;
    }
    const uint64_t ttl_s = (expires_ms - time_ms - 1) / 1000 + 1;
    return ttl_s < UINT32_MAX ? (uint32_t)ttl_s : UINT32_MAX;
}

void access_lane_change(struct access_lane *lane, const struct tiers_record *record,
                        uint64_t time_ms)
{
    struct access_event event = {.op = ACCESS_DELETE, .size = ACCESS_SIZE_UNKNOWN};
    if (!record->tombstone) {
        event.op = ACCESS_WRITE;
        event.size = record->value_len;
        event.ttl_s = ttl_s_of(tiers_record_meta(record)->expires_ms, time_ms);
    }
    lane_put(lane, tiers_record_key(record), record->key_len, event);
}

/* All keys of a list get one time, so that the merge of the lanes keeps them together. */
void access_lane_list_begin(struct access_lane *lane, bool is_cached)
{
    lane->listed = (struct access_event){
        .time_ns = clock_now_ns(), .op = ACCESS_LIST, .list = {.is_cached = is_cached}};
}

void access_lane_list_key(struct access_lane *lane, const void *key, size_t key_len,
                          size_t value_len, enum access_list_effect effect)
{
    if (lane_samples(lane, key, key_len, &lane->listed.name)) {
        lane->listed.size = (uint32_t)value_len;
        lane->listed.list.effect = effect;
        lane_queue(lane, &lane->listed);
        lane->listed.list.position++;
    }
}

void access_lane_list_lose(struct access_lane *lane, size_t n_keys)
{
    const uint64_t millionths = (uint64_t)n_keys * lane->sample_millionths;
    lane_lose(lane, (millionths + ACCESS_TRACE_SAMPLE_ALL - 1) / ACCESS_TRACE_SAMPLE_ALL);
}

/* ---- The background thread that writes the queued accesses to the file ---- */

/* Returns the ring with the oldest access that is not later than `until_ns`, or NULL. */
static struct access_ring *oldest_ring(struct access_lane *lanes, uint64_t until_ns)
{
    struct access_ring *oldest = NULL;
    for (struct access_lane *lane = lanes; lane != NULL; lane = lane->next) {
        const struct access_event *first = access_ring_first(&lane->ring);
        if (first != NULL && first->time_ns <= until_ns) {
            until_ns = first->time_ns;
            oldest = &lane->ring;
        }
    }
    return oldest;
}

/* Merges the queued accesses of all lanes by time, and writes them. Accesses that happen during
 * this pass wait for the next one. Otherwise a read could appear before the write that it has seen,
 * if that write's ring was inspected first. Returns the number of accesses. */
static size_t lanes_write(struct access_trace *trace)
{
    const uint64_t until_ns = clock_now_ns();
    struct access_lane *lanes = trace->lanes;
    uint64_t n_lost = 0;
    size_t n = 0;
    for (struct access_lane *lane = lanes; lane != NULL; lane = lane->next) {
        n_lost += atomic_exchange(&lane->n_lost, 0);
        access_ring_look(&lane->ring);
    }
    for (struct access_ring *ring; (ring = oldest_ring(lanes, until_ns)) != NULL; n++) {
        access_file_add(trace->file, access_ring_first(ring));
        access_ring_drop(ring);
    }
    access_file_flush(trace->file, n_lost);
    return n;
}

void access_trace_describe(struct access_trace *trace, struct access_store store)
{
    thread_lock(&trace->thread);
    trace->store = store;
    thread_unlock(&trace->thread);
}

static void trace_run(void *owner)
{
    struct access_trace *trace = owner;
    bool is_busy = false;
    for (bool goes_on = true; goes_on;) {
        goes_on = thread_pause(&trace->thread, is_busy ? BUSY_PAUSE_MS : PAUSE_MS);
        thread_lock(&trace->thread);
        access_file_describe(trace->file, trace->store);
        thread_unlock(&trace->thread);
        is_busy = lanes_write(trace) >= BUSY_ACCESSES;
    }
}

/* ---- Opening and closing ---- */

static void trace_free(void *owner)
{
    struct access_trace *trace = owner;
    for (struct access_lane *lane = trace->lanes, *next; lane != NULL; lane = next) {
        next = lane->next;
        hasher_free(lane->hasher);
        free(lane);
    }
    access_file_close(trace->file);
    free(trace);
}

/* Computes an id for the secret with which keys are hashed: the hash of the empty string. No key is
 * empty, so the id reveals no key's hash. Returns the cause of a failure, or NULL. */
static const char *hash_id_find(const struct hasher_secret *secret, uint32_t *ret_id)
{
    struct hasher *hasher = hasher_new(secret);
    struct access_key_hash hash;
    const bool hashed = hasher != NULL && hasher_hash(hasher, "", 0, &hash);
    hasher_free(hasher);
    if (!hashed) {
        return "this OpenSSL offers no SipHash, which hashes the keys";
    }
    *ret_id = (uint32_t)hash.name;
    return NULL;
}

/* Opens the file and starts the writing thread. Returns the cause of a failure, or NULL. */
static const char *trace_start(struct access_trace *trace,
                               const struct access_trace_options *options)
{
    uint32_t hash_id = 0;
    const char *cause = hash_id_find(&trace->secret, &hash_id);
    if (cause != NULL) {
        return cause;
    }
    cause = access_file_open(options, hash_id, &trace->file);
    if (cause != NULL) {
        return cause;
    }
    trace->thread.release = trace_free;
    if (thread_start(&trace->thread, "access trace", trace_run, trace) != 0) {
        return strerror(errno);
    }
    return NULL;
}

int access_trace_open(const struct access_trace_options *options, struct access_trace **ret_trace,
                      char *error_text, size_t error_text_size)
{
    struct hasher_secret secret;
    if (hasher_secret_load(options->secret_path, &secret, error_text, error_text_size) != 0) {
        return -1;
    }
    struct access_trace *trace = calloc(1, sizeof(*trace));
    if (trace == NULL) {
        snprintf(error_text, error_text_size, "out of memory");
        return -1;
    }
    trace->secret = secret;
    trace->sample_millionths = options->sample_millionths;
    const char *cause = trace_start(trace, options);
    if (cause != NULL) {
        snprintf(error_text, error_text_size, "access-trace %s: %s", options->path, cause);
        trace_free(trace);
        return -1;
    }
    *ret_trace = trace;
    return 0;
}

void access_trace_close(struct access_trace *trace)
{
    if (trace != NULL) {
        thread_stop_or_leave(&trace->thread, STOP_MS);
    }
}
