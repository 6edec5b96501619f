/* Gathers hints for other nodes, and queues the hints that they send. A hint names a key in use,
 * and its heat: how often it was read recently. hints.h has the format.
 *
 * Readers add a hint when they read from the warm or cold tier. A hit in the hot tier adds none.
 * Instead the fetcher thread walks through the hot tier in rounds, and adds hints for the keys in
 * use.
 *
 * Failures: a full queue drops the new hint. A received batch is validated completely before any of
 * it is used.
 */
#include "fetcher/hints.h"

#include "base/bytes.h"
#include "engine/engine.h"
#include "fetcher/fetcher.h"
#include "mover/passing.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC           "TKVHINT"
#define MAGIC_BYTES     7
#define VERSION         1
#define HEADER_BYTES    8
#define HINT_HEAD_BYTES 3

#define IN_BYTES     (256u << 10)
#define GATHERING_MS 5000

/* Limits for one step of a round through the hot tier: the hash buckets visited (about 2000 keys),
 * and the bytes of hints produced. */
#define STEP_BUCKETS 512
#define STEP_BYTES   (24u << 10)
#define STEP_MS      100
/* The pause between two walks through the hot tier. REST_REPEAT_MS applies if the program has asked
 * to send the hints again (tiers_hints_repeat). REST_USED_MS applies if the hot tier has had hits
 * since the last walk began, and REST_IDLE_MS otherwise. */
#define REST_REPEAT_MS 1000
#define REST_USED_MS   10000
#define REST_IDLE_MS   300000

struct hints *hints_new(void)
{
    static const size_t capacities[HINT_SOURCES_N] = {
        [HINT_PROMOTED] = 256u << 10, [HINT_WARM] = 64u << 10, [HINT_HOT] = 2 * (size_t)STEP_BYTES};
    struct hints *hints = calloc(1, sizeof(*hints));
    if (hints == NULL) {
        return NULL;
    }
    pthread_mutex_init(&hints->mutex, NULL);
    hints->in = (struct hint_queue){.bytes = malloc(IN_BYTES), .capacity = IN_BYTES};
    bool complete = hints->in.bytes != NULL;
    for (size_t i = 0; i < HINT_SOURCES_N; i++) {
        hints->out[i] =
            (struct hint_queue){.bytes = malloc(capacities[i]), .capacity = capacities[i]};
        complete = complete && hints->out[i].bytes != NULL;
    }
    if (!complete) {
        hints_free(hints);
        return NULL;
    }
    return hints;
}

void hints_free(struct hints *hints)
{
    if (hints == NULL) {
        return;
    }
    for (size_t i = 0; i < HINT_SOURCES_N; i++) {
        free(hints->out[i].bytes);
    }
    free(hints->in.bytes);
    pthread_mutex_destroy(&hints->mutex);
    free(hints);
}

/* ---- Queues ---- */

size_t hint_decode(const unsigned char *bytes, size_t n_bytes, struct hint *ret_hint)
{
    if (n_bytes < HINT_HEAD_BYTES) {
        return 0;
    }
    const size_t key_len = bytes_little_endian_get(bytes + 1, 2);
    if (bytes[0] > HEAT_MAX || key_len < 1 || key_len > TIERS_LONG_KEY_BYTES_MAX ||
        key_len > n_bytes - HINT_HEAD_BYTES) {
        return 0;
    }
    *ret_hint = (struct hint){.heat = bytes[0], .key = bytes + HINT_HEAD_BYTES, .key_len = key_len};
    return HINT_HEAD_BYTES + key_len;
}

/* Returns the size of the valid hints at the beginning of the bytes, and adds their number to *n.
 */
static size_t hints_span(const unsigned char *bytes, size_t n_bytes, uint64_t *n)
{
    struct hint hint;
    size_t at = 0;
    for (size_t size; (size = hint_decode(bytes + at, n_bytes - at, &hint)) != 0; at += size) {
        ++*n;
    }
    return at;
}

/* Appends a hint for the record's key. Returns false if the queue is full. */
static bool queue_add(struct hint_queue *queue, unsigned heat, const struct tiers_record *record)
{
    if (HINT_HEAD_BYTES + (size_t)record->key_len > queue->capacity - queue->n_bytes) {
        return false;
    }
    unsigned char *at = queue->bytes + queue->n_bytes;
    at[0] = (unsigned char)heat;
    bytes_little_endian_put(at + 1, record->key_len, 2);
    memcpy(at + HINT_HEAD_BYTES, tiers_record_key(record), record->key_len);
    queue->n_bytes += HINT_HEAD_BYTES + (size_t)record->key_len;
    return true;
}

/* Moves the oldest hints that fit, at most `bytes_max` bytes. Returns their number. */
static uint64_t queue_move(struct hint_queue *from, struct hint_queue *to, size_t bytes_max)
{
    uint64_t n = 0;
    size_t size = to->capacity - to->n_bytes;
    size = size < bytes_max ? size : bytes_max;
    size = hints_span(from->bytes, size < from->n_bytes ? size : from->n_bytes, &n);
    memcpy(to->bytes + to->n_bytes, from->bytes, size);
    to->n_bytes += size;
    from->n_bytes -= size;
    memmove(from->bytes, from->bytes + size, from->n_bytes);
    return n;
}

/* ---- Outgoing hints ---- */

void hints_add(struct tiers *tiers, enum hint_source source, const struct tiers_record *record)
{
    struct hints *hints = tiers->hints;
    if (record->space != TIERS_SPACE_USER) {
        return;
    }
    const unsigned heat = heat_estimate(
        tiers->heat, record_key_hash(TIERS_SPACE_USER, tiers_record_key(record), record->key_len));
    pthread_mutex_lock(&hints->mutex);
    if (!queue_add(&hints->out[source], heat, record)) {
        atomic_fetch_add(&hints->dropped, 1);
        if (source == HINT_WARM) {
            atomic_store(&hints->wanted[source], false);
        }
    }
    pthread_mutex_unlock(&hints->mutex);
}

size_t tiers_hints_take(struct tiers *tiers, void *ret_bytes, size_t room)
{
    assert(room >= TIERS_HINTS_ROOM_MIN);
    struct hints *hints = tiers->hints;
    struct hint_queue batch = {.bytes = ret_bytes,
                               .n_bytes = HEADER_BYTES,
                               .capacity =
                                   room < TIERS_HINTS_BYTES_MAX ? room : TIERS_HINTS_BYTES_MAX};
    uint64_t n = 0;
    atomic_store(&hints->taken_ms, engine_now_ms(tiers));
    pthread_mutex_lock(&hints->mutex);
    /* There is one queue for each cause of a hint: a promoted value, a read from the warm tier, or
     * a key found in the hot tier. Each queue first gets an equal share of the batch. The second
     * loop fills the remaining room from the queues in that order. */
    for (size_t i = 0; i < HINT_SOURCES_N; i++) {
        n += queue_move(&hints->out[i], &batch, batch.capacity / HINT_SOURCES_N);
    }
    for (size_t i = 0; i < HINT_SOURCES_N; i++) {
        n += queue_move(&hints->out[i], &batch, SIZE_MAX);
        atomic_store(&hints->wanted[i], true);
    }
    pthread_mutex_unlock(&hints->mutex);
    if (n == 0) {
        return 0;
    }
    memcpy(batch.bytes, MAGIC, MAGIC_BYTES);
    batch.bytes[MAGIC_BYTES] = VERSION;
    atomic_fetch_add(&hints->sent, n);
    return batch.n_bytes;
}

void tiers_hints_repeat(struct tiers *tiers)
{
    atomic_store(&tiers->hints->repeat, true);
}

/* ---- Walking through the hot tier to gather hints for the keys in use ---- */

struct found {
    const struct heat *heat;
    struct hint_queue queue;
};

static void hot_found(void *context, uint64_t hash, const struct tiers_record *record,
                      bool was_read)
{
    struct found *found = context;
    if (passing_is_unproven(record)) {
        return;
    }
    const unsigned heat = heat_estimate(found->heat, hash);
    /* Send a hint only for a key that was read. A newly written key may be in the hot tier although
     * nobody reads it. */
    if ((was_read || heat > 0) && record->space == TIERS_SPACE_USER && !record->tombstone) {
        (void)queue_add(&found->queue, heat, record);
    }
}

/* Begins a round if the pause since the last round is over. Returns whether it did. */
static bool round_begin(struct tiers *tiers, uint64_t now_ms)
{
    struct hints *hints = tiers->hints;
    struct tiers_stats stats = {0};
    engine_counters_sum(tiers, &stats);
    const uint64_t rest_ms = atomic_load(&hints->repeat)          ? REST_REPEAT_MS
                             : stats.hits_hot != hints->hits_seen ? REST_USED_MS
                                                                  : REST_IDLE_MS;
    if (now_ms - hints->walked_ms < rest_ms) {
        return false;
    }
    atomic_store(&hints->repeat, false);
    hints->hits_seen = stats.hits_hot;
    return true;
}

/* Visits the next buckets of the hot tier, and queues hints for the keys in use. Does not advance
 * while the outgoing queue lacks room for a step. */
static void round_continue(struct tiers *tiers, uint64_t now_ms)
{
    struct hints *hints = tiers->hints;
    unsigned char bytes[STEP_BYTES];
    struct found found = {tiers->heat, {.bytes = bytes, .capacity = sizeof(bytes)}};
    pthread_mutex_lock(&hints->mutex);
    const bool has_room = hints->out[HINT_HOT].n_bytes <= STEP_BYTES;
    pthread_mutex_unlock(&hints->mutex);
    /* Stop when the buffer is two thirds full, so that the keys of the last bucket still fit. */
    for (unsigned i = 0;
         has_room && hints->walking && i < STEP_BUCKETS && found.queue.n_bytes < STEP_BYTES / 3 * 2;
         i++) {
        hints->walking = hot_walk_next(tiers->hot, &hints->walk, hot_found, &found);
    }
    hints->walked_ms = now_ms;
    pthread_mutex_lock(&hints->mutex);
    (void)queue_move(&found.queue, &hints->out[HINT_HOT], SIZE_MAX);
    pthread_mutex_unlock(&hints->mutex);
}

static void gathering_stop(struct hints *hints)
{
    uint64_t n = 0;
    pthread_mutex_lock(&hints->mutex);
    for (size_t i = 0; i < HINT_SOURCES_N; i++) {
        atomic_store(&hints->wanted[i], false);
        (void)hints_span(hints->out[i].bytes, hints->out[i].n_bytes, &n);
        hints->out[i].n_bytes = 0;
    }
    pthread_mutex_unlock(&hints->mutex);
    atomic_fetch_add(&hints->dropped, n);
}

uint64_t hints_gather_step(struct tiers *tiers)
{
    struct hints *hints = tiers->hints;
    if (!atomic_load(&hints->wanted[HINT_HOT])) {
        return FETCHER_IDLE_MS;
    }
    const uint64_t taken_ms = atomic_load(&hints->taken_ms);
    const uint64_t now_ms = engine_now_ms(tiers);
    if (now_ms > taken_ms + GATHERING_MS) {
        gathering_stop(hints);
        return FETCHER_IDLE_MS;
    }
    if (!hints->walking) {
        hints->walking = round_begin(tiers, now_ms);
    }
    if (hints->walking && now_ms - hints->walked_ms >= STEP_MS) {
        round_continue(tiers, now_ms);
    }
    return hints->walking ? STEP_MS : FETCHER_IDLE_MS;
}

/* ---- Incoming hints ---- */

void hints_lose(struct hints *hints, uint64_t n)
{
    atomic_fetch_add(&hints->dropped, n);
    atomic_store(&hints->lost, true);
}

/* Validates a received batch, and adds the number of its hints to *n. */
static int batch_check(const unsigned char *bytes, size_t n_bytes, uint64_t *n)
{
    if (n_bytes <= HEADER_BYTES || n_bytes > TIERS_HINTS_BYTES_MAX ||
        memcmp(bytes, MAGIC, MAGIC_BYTES) != 0) {
        return TIERS_CORRUPT;
    }
    if (bytes[MAGIC_BYTES] != VERSION) {
        return TIERS_VERSION;
    }
    const size_t size = n_bytes - HEADER_BYTES;
    return hints_span(bytes + HEADER_BYTES, size, n) == size ? 0 : TIERS_CORRUPT;
}

int tiers_hints_put(struct tiers *tiers, const void *bytes, size_t n_bytes)
{
    struct hints *hints = tiers->hints;
    uint64_t n = 0;
    int error = batch_check(bytes, n_bytes, &n);
    if (error) {
        atomic_fetch_add(&hints->dropped, 1);
        return error;
    }
    const size_t size = n_bytes - HEADER_BYTES;
    atomic_fetch_add(&hints->received, n);
    pthread_mutex_lock(&hints->mutex);
    if (size <= hints->in.capacity - hints->in.n_bytes) {
        memcpy(hints->in.bytes + hints->in.n_bytes, (const unsigned char *)bytes + HEADER_BYTES,
               size);
        hints->in.n_bytes += size;
    } else {
        hints_lose(hints, n);
    }
    pthread_mutex_unlock(&hints->mutex);
    fetcher_wake(tiers->fetcher);
    return atomic_exchange(&hints->lost, false) ? TIERS_BUSY : 0;
}

void hints_receive(struct hints *hints, struct hint_queue *queue)
{
    pthread_mutex_lock(&hints->mutex);
    (void)queue_move(&hints->in, queue, SIZE_MAX);
    pthread_mutex_unlock(&hints->mutex);
}
