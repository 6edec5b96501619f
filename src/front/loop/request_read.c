/* Reads single keys from the storage engine. A read that needs a disk waits as a request. If the
 * engine is busy, the request is queued, and its read is retried in a later turn. */
#include "front/loop/request_private.h"

#include "base/clock.h"
#include "runtime/access_trace/trace.h"
#include "runtime/metrics.h"
#include "tiers/description.h"

/* The latency of reads that need no disk is sampled once in this many reads. The number is prime,
 * because requests may come in a regular pattern. */
#define TIMED_STRIDE 17

static enum metrics_histogram latency_of(const struct loop *loop)
{
    static const enum metrics_histogram histograms[] = {
        [TIERS_TIER_HOT] = METRIC_READ_LATENCY_HOT,
        [TIERS_TIER_WARM] = METRIC_READ_LATENCY_WARM,
        [TIERS_TIER_COLD] = METRIC_READ_LATENCY_COLD,
    };

    return histograms[tiers_reader_tier(loop->reader)];
}

/* Whether the storage engine has counted the read of this record as an access. */
static bool is_access(const struct request *request, const struct tiers_record *record)
{
    return !request->peeks && !tiers_record_is_description(record);
}

/* Adds a hit or a miss to the access trace. Every single-key read of every API is traced here
 * exactly once, except failed reads and reads that must not count as an access (request->peeks). */
static void read_trace(const struct request *request, int status, const struct tiers_record *record)
{
    if (request->peeks) {
        return;
    }
    if (status == 0 && is_access(request, record)) {
        access_lane_hit(request->loop->trace, record);
    } else if (status == TIERS_NOT_FOUND) {
        access_lane_miss(request->loop->trace, request->key, request->key_len);
    }
}

/* Returns the retry queue for the read that has just got TIERS_BUSY. The loop has one queue for the
 * warm tier's disk, and one for the cold tier's. */
static struct loop_busy_reads *busy_of(struct loop *loop)
{
    return tiers_reader_tier(loop->reader) == TIERS_TIER_COLD ? &loop->busy_cold : &loop->busy_warm;
}

/* Returns whether the read that has just got TIERS_BUSY must be refused instead of queued. Reads
 * for the cold disk must leave a quarter of requests_in_flight_max to other requests. */
static bool busy_is_full(struct loop *loop)
{
    const size_t most = loop->server->options.requests_in_flight_max;

    return busy_of(loop) == &loop->busy_cold && loop->n_waiting >= most - most / 4;
}

static void busy_add(struct request *request)
{
    struct loop_busy_reads *busy = busy_of(request->loop);

    request_hold(request);
    request->next = NULL;
    *(busy->first != NULL ? &busy->last->next : &busy->first) = request;
    busy->last = request;
}

static void read_end(struct request *request, int status, const struct tiers_record *record)
{
    if (status == TIERS_BUSY && !request->takes_busy && !busy_is_full(request->loop)) {
        busy_add(request);
    } else {
        request->read_replied(request, status, record);
    }
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct request *request = read->owner;

    request->reading = false;
    request->loop->n_waiting--;
    if (request_waits(request)) {
        if (status == 0 && is_access(request, record)) {
            metrics_observe(latency_of(request->loop), clock_now_us() - request->read_us);
        }
        if (request->loop->trace != NULL) {
            read_trace(request, status, record);
        }
        read_end(request, status, record);
    } else if (record != NULL) {
        tiers_record_release(record);
    }
    request_release(request);
}

static void began_reading(struct request *request)
{
    request->reading = true;
    request->read_us = clock_now_us();
    request_hold(request);
}

static int read_start(struct request *request, const struct tiers_record **ret_record)
{
    struct loop *loop = request->loop;
    bool timed = ++loop->reads_begun % TIMED_STRIDE == 0;
    uint64_t began_us = timed ? clock_now_us() : 0;
    int status;

    request->read = (struct tiers_read){.done = read_done, .owner = request};
    if (request->describes) {
        status =
            tiers_reader_describe(loop->reader, TIERS_SPACE_USER, request->key, request->key_len,
                                  request->peeks, &request->read, ret_record);
    } else if (request->peeks) {
        status = tiers_reader_peek(loop->reader, TIERS_SPACE_USER, request->key, request->key_len,
                                   &request->read, ret_record);
    } else {
        status = tiers_reader_get(loop->reader, TIERS_SPACE_USER, request->key, request->key_len,
                                  &request->read, ret_record);
    }
    if (timed && status == 0 && is_access(request, *ret_record)) {
        metrics_observe_many(latency_of(loop), clock_now_us() - began_us, TIMED_STRIDE);
    }
    if (loop->trace != NULL) {
        read_trace(request, status, *ret_record);
    }
    return status;
}

void request_read(struct request *request)
{
    const struct tiers_record *record = NULL;
    int status = read_start(request, &record);

    if (status == TIERS_PENDING) {
        began_reading(request);
    } else {
        read_end(request, status, record);
    }
}

static void busy_retry(struct loop *loop, struct loop_busy_reads *busy)
{
    for (struct request *request; (request = busy->first) != NULL; request_let_go(request)) {
        const struct tiers_record *record = NULL;
        int status = 0;
        if (request_waits(request)) {
            status = read_start(request, &record);
        }
        if (status == TIERS_BUSY && busy_of(loop) == busy) {
            return;
        }
        busy->first = request->next;
        if (status == TIERS_PENDING) {
            began_reading(request);
        } else if (request_waits(request)) {
            read_end(request, status, record);
        }
    }
}

void request_busy_retry(struct loop *loop)
{
    busy_retry(loop, &loop->busy_warm);
    busy_retry(loop, &loop->busy_cold);
}

int request_get(struct loop *loop, const char *key, size_t key_len, bool peeks, bool describes,
                const struct tiers_record **ret_record)
{
    if (loop->spare == NULL && (loop->spare = request_allocate(loop)) == NULL) {
        return TIERS_NO_MEMORY;
    }
    loop->spare->key = key;
    loop->spare->key_len = key_len;
    loop->spare->peeks = peeks;
    loop->spare->describes = describes;
    const int status = read_start(loop->spare, ret_record);
    loop->spare->reading = status == TIERS_PENDING;
    return status == TIERS_BUSY ? TIERS_PENDING : status;
}

/* Turns loop->spare, the preallocated request that request_get() has used, into a waiting request.
 * The limit on waiting requests is checked only now, so a read that needs no disk succeeds even at
 * that limit. */
struct request *request_get_wait(struct loop *loop, void (*refused)(struct request *, int status))
{
    struct request *request = loop->spare;

    if (request_limit_is_reached(loop) || (!request->reading && busy_is_full(loop))) {
        if (request->reading) {
            tiers_reader_cancel(loop->reader, &request->read);
            request->reading = false;
        }
        metrics_add(METRIC_REFUSED_BUSY, 1);
        return NULL;
    }
    loop->spare = NULL;
    request->refused = refused;
    request_begin(request);
    if (request->reading) {
        began_reading(request);
    } else {
        busy_add(request);
    }
    return request;
}
