/* Manages the requests of an event loop that wait for the replica or for a disk. It submits their
 * operations, batches consistent reads, retries reads that found the engine busy, and enforces
 * timeouts. request.h describes the life cycle of a request. */
#include "front/loop/request.h"

#include "base/clock.h"
#include "front/loop/caller.h"
#include "front/loop/waiting_client.h"
#include "front/rules/write_gate.h"
#include "runtime/access_trace/trace.h"
#include "runtime/metrics.h"
#include "tiers/description.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* libh2o takes a buffer of 80 KiB for each connection that has a response to send, and keeps only
 * 16 spare buffers. So responses are sent after this many connections, while their memory is still
 * in the processor's cache. */
#define UNSENT_CLIENTS_MAX 8

/* The connections whose responses to consistent reads are not yet written to their sockets. */
struct unsent {
    const void *last_client;
    size_t n_clients;
};

/* The consistent reads that wait for one REPLICA_READ_INDEX operation, which completes once a local
 * read is linearizable. */
struct read_batch {
    struct request *requests;
};

void request_move(struct request *request, enum request_state state)
{
    assert((request_moves[request->state] & 1u << state) != 0);
    assert(request_waits(request) == h2o_linklist_is_linked(&request->in_loop));
    request->state = state;
    if (state == REQUEST_WAITING) {
        h2o_linklist_insert(&request->loop->waiting, &request->in_loop);
    } else if (state != REQUEST_ORPHANED && h2o_linklist_is_linked(&request->in_loop)) {
        h2o_linklist_unlink(&request->in_loop);
    }
}

void request_retain(struct request *request)
{
    request->references++;
}

void request_release(struct request *request)
{
    assert(request->references > 0);
    if (--request->references > 0) {
        return;
    }
    assert((request->state == REQUEST_IDLE || request->state == REQUEST_CLOSED) &&
           !request->reading);
    free(request->refusal);
    free(request->lent);
    free(request);
}

void request_hold(struct request *request)
{
    request->references++;
    request->loop->n_waiting++;
}

void request_let_go(struct request *request)
{
    request->loop->n_waiting--;
    request_release(request);
}

/* Nobody waits for the request's write any more, so it should not be sent on. */
static void write_give_up(struct request *request)
{
    write_gate_withdraw(request);
    if (request->write != NULL) {
        request->write->is_abandoned = true;
    }
}

void request_leave(struct request *request)
{
    if (request_waits(request)) {
        metrics_add(METRIC_REQUESTS_VANISHED, 1);
        if (request->vanished != NULL) {
            request->vanished(request);
        }
    }
    write_give_up(request);
    request_move(request, REQUEST_CLOSED);
    request->req = NULL;
    if (request->reading) {
        tiers_reader_cancel(request->loop->reader, &request->read);
        request->reading = false;
        request->loop->n_waiting--;
        assert(request->references > 1); /* The caller still has a reference */
        request_release(request);
    }
    request_release(request);
}

/* Returns whether the loop has reached its limit of operations and reads in flight. */
static bool is_full(const struct loop *loop)
{
    return loop->n_waiting >= loop->server->options.requests_in_flight_max;
}

static struct request *request_allocate(struct loop *loop)
{
    struct request *request = calloc(1, sizeof(*request));

    if (request != NULL) {
        request->loop = loop;
    }
    return request;
}

static void request_begin(struct request *request)
{
    request->references = 1;
    request->outcome_known = true;
    request->began_us = clock_now_us();
    request_move(request, REQUEST_WAITING);
}

struct request *request_new_call(struct loop *loop, void (*refused)(struct request *, int status),
                                 int *ret_status)
{
    struct request *request = NULL;

    if (is_full(loop)) {
        metrics_add(METRIC_REFUSED_BUSY, 1);
        *ret_status = REPLICA_BUSY;
    } else if ((request = request_allocate(loop)) == NULL) {
        *ret_status = REPLICA_NO_MEMORY;
    } else {
        request->refused = refused;
        request_begin(request);
    }
    return request;
}

h2o_req_t *request_take(struct request *request)
{
    h2o_req_t *req = request->req;

    request_move(request, REQUEST_ANSWERED);
    request->req = NULL;
    return req;
}

static void give_up(struct request *request, int status, const char *cause)
{
    write_give_up(request);
    request_move(request, REQUEST_ANSWERED);
    request->cause = cause;
    request->refused(request, status);
}

void request_give_up(struct request *request, int status)
{
    give_up(request, status, NULL);
}

/* ---- Sending operations to the replica, and handling its replies ---- */

/* Queues an operation. All queued operations are sent together at the end of the loop iteration, so
 * that the Raft thread wakes only once. */
int request_outgoing_add(struct loop *loop, struct replica_operation *operation)
{
    const int status = replica_admit(loop->server->options.replica, operation);

    if (status != 0) {
        return status;
    }
    if (operation->type == REPLICA_WRITE) {
        struct request *request = operation->owner;
        request->write = operation;
        replica_pack(loop->server->options.replica, operation);
    }
    if (loop->outgoing_first == NULL) {
        loop->outgoing_first = operation;
    } else {
        loop->outgoing_last->item.next = &operation->item;
    }
    loop->outgoing_last = operation;
    return 0;
}

void request_outgoing_flush(struct loop *loop)
{
    if (loop->outgoing_first != NULL) {
        replica_send(loop->server->options.replica, loop->outgoing_first, loop->outgoing_last);
    }
    loop->outgoing_first = NULL;
}

static void request_refuse(struct request *request, int status)
{
    if (status == REPLICA_BUSY) {
        metrics_add(METRIC_REFUSED_BUSY, 1);
    }
    give_up(request, status, NULL);
}

/* Queues an operation for the replica. A write first gets the request's id and the client's
 * identity, and goes through the validation of its values (write_gate.h). Returns 0 or a REPLICA_
 * code. On failure, the operation is not freed. */
static int tag_and_queue(struct request *request, struct replica_operation *operation)
{
    int added = 0;

    if (request->id != NULL && operation->type == REPLICA_WRITE) {
        added = replica_operation_id_add(operation, request->id, request->n_refused);
    }
    request->id_is_added = added > 0;
    if (added < 0) {
        return REPLICA_NO_MEMORY;
    }
    if (request->caller != NULL && !caller_sign(request->loop, request->caller, operation)) {
        return REPLICA_NO_MEMORY;
    }
    if (operation->type == REPLICA_WRITE) {
        return write_gate_submit(request, operation);
    }
    return request_outgoing_add(request->loop, operation);
}

int request_try_submit(struct request *request, struct replica_operation *operation,
                       void (*replied)(struct request *, const struct replica_operation *))
{
    operation->owner = request;
    operation->reply = request->loop->inbox;
    operation->forward =
        operation->forward || request->redirects == NULL || !request->redirects(request);
    operation->allowed_by = loop_allowed_by(request->loop, loop_rules(request->loop));
    request->replied = replied;
    request->renews = operation->type == REPLICA_LEASE_RENEW ||
                      (operation->type == REPLICA_LEASE_GET && request->renews);
    const int status = tag_and_queue(request, operation);
    request->outcome_known = false;
    if (status != 0) {
        replica_operation_free(operation);
        return status;
    }
    request_hold(request);
    return 0;
}

void request_submit(struct request *request, struct replica_operation *operation,
                    void (*replied)(struct request *, const struct replica_operation *))
{
    if (operation == NULL) {
        request_refuse(request, REPLICA_NO_MEMORY);
        return;
    }
    const int status = request_try_submit(request, operation, replied);
    if (status != 0) {
        request_refuse(request, status);
    }
}

void request_send_off(struct loop *loop, struct replica_operation *operation)
{
    if (operation == NULL) {
        return;
    }
    struct request *request = request_allocate(loop);
    if (request == NULL) {
        goto fail;
    }
    operation->owner = request;
    operation->reply = loop->inbox;
    if (request_outgoing_add(loop, operation) != 0) {
        goto fail;
    }
    request->references = 1;
    loop->n_waiting++;
    return;
fail:
    replica_operation_free(operation);
    free(request);
}

void request_submit_consistent(struct request *request,
                               void (*replied)(struct request *, const struct replica_operation *))
{
    request->replied = replied;
    request_hold(request);
    request->next = request->loop->consistent;
    request->loop->consistent = request;
}

/* Prefetches the keys of up to TIERS_PREFETCH_MAX reads of a batch, starting at `request`. Returns
 * the first read that was not covered, or NULL. */
static const struct request *prefetch_keys(struct loop *loop, const struct request *request)
{
    struct tiers_key keys[TIERS_PREFETCH_MAX];
    size_t n = 0;

    for (; request != NULL && n < TIERS_PREFETCH_MAX; request = request->next) {
        if (request_waits(request)) {
            keys[n++] = (struct tiers_key){.bytes = request->key, .len = request->key_len};
        }
    }
    tiers_prefetch(loop->server->options.tiers, TIERS_SPACE_USER, keys, n);
    return request;
}

/* Makes libh2o write its pending responses, and free their buffers. That may end any request. Must
 * not run inside a callback of libh2o. */
static void responses_send(struct loop *loop)
{
    h2o_context_t *context = &loop->context;

    h2o_timeout__do_post_callback(context->loop);
    h2o_timeout_run(context->loop, &context->zero_timeout, h2o_now(context->loop));
}

/* Counts the connection of a request that is about to be answered. If that is one too many, sends
 * the earlier responses first. So the caller must hold a reference to the request. */
static void unsent_add(struct unsent *unsent, const struct request *request)
{
    if (request->client == unsent->last_client) {
        return;
    }
    if (unsent->n_clients == UNSENT_CLIENTS_MAX) {
        responses_send(request->loop);
        unsent->n_clients = 0;
    }
    unsent->last_client = request->client;
    unsent->n_clients++;
}

/* Gives the operation's result to each read of the batch, and frees the batch. If `unsent` is NULL,
 * all responses wait for libh2o's next iteration. */
static void batch_replied(struct loop *loop, struct read_batch *batch,
                          const struct replica_operation *operation, struct unsent *unsent)
{
    struct request *request = batch->requests;
    const struct request *announced = request;

    free(batch);
    while (request != NULL) {
        struct request *next = request->next;
        if (unsent != NULL && request_waits(request)) {
            unsent_add(unsent, request);
        }
        if (request == announced && next != NULL && operation->status == 0) {
            announced = prefetch_keys(loop, request);
        }
        loop->n_waiting--;
        if (request_waits(request)) {
            metrics_observe(METRIC_CONSISTENT_READ_LATENCY, loop->replies_us - request->began_us);
            request->replied(request, operation);
        }
        request_release(request);
        request = next;
    }
}

void request_consistent_flush(struct loop *loop)
{
    struct replica_operation *operation, failed = {.type = REPLICA_READ_INDEX};
    struct read_batch *batch;

    if (loop->consistent == NULL) {
        return;
    }
    /* If memory runs out, the reads stay queued for the next attempt, or until they time out. */
    batch = malloc(sizeof(*batch));
    if (batch == NULL) {
        return;
    }
    operation = replica_read_index_new();
    if (operation == NULL) {
        free(batch);
        return;
    }
    batch->requests = loop->consistent;
    loop->consistent = NULL;
    operation->owner = batch;
    operation->allowed_by = loop_allowed_by(loop, loop_rules(loop));
    operation->reply = loop->inbox;
    failed.status = request_outgoing_add(loop, operation);
    if (failed.status != 0) {
        replica_operation_free(operation);
        loop->replies_us = clock_now_us();
        batch_replied(loop, batch, &failed, NULL);
    }
}

/* Passes a completed operation to the request's callback. Also records the latency of a write,
 * unless the write was allowed to wait for a lock. */
static void operation_replied(struct request *request, struct replica_operation *operation)
{
    if (operation->type == REPLICA_WRITE && operation->wait_ms == 0) {
        metrics_observe(METRIC_WRITE_LATENCY, request->loop->replies_us - request->began_us);
    }
    if (operation->refusal != NULL || request->refusal != NULL) {
        free(request->refusal);
        request->refusal = operation->refusal;
        operation->refusal = NULL;
    }
    if (request->id_is_added) {
        replica_operation_id_hide(operation);
        request->n_refused += operation->status == REPLICA_REFUSED;
    }
    request->replied(request, operation);
}

/* Passes each operation in the inbox to its requests. */
static void replies_deliver(struct loop *loop, struct unsent *unsent)
{
    struct inbox_item *item = inbox_take(loop->inbox);

    loop->replies_us = clock_now_us();
    while (item != NULL) {
        struct replica_operation *operation = (struct replica_operation *)item;
        item = item->next;
        if (operation->type == REPLICA_READ_INDEX) {
            batch_replied(loop, operation->owner, operation, unsent);
        } else {
            struct request *request = operation->owner;
            request->write = NULL;
            if (request->passage != NULL && !write_gate_returned(request, operation)) {
                continue;
            }
            loop->n_waiting--;
            if (request_waits(request)) {
                operation_replied(request, operation);
            }
            request_release(request);
        }
        replica_operation_free(operation);
    }
}

void request_replies(struct loop *loop)
{
    replies_deliver(loop, &(struct unsent){0});
    responses_send(loop);
}

void request_replies_drop(struct loop *loop)
{
    replies_deliver(loop, NULL);
}

/* ---- Reading single keys from the storage engine ---- */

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

    if (is_full(loop) || (!request->reading && busy_is_full(loop))) {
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

/* ---- Ending requests after a timeout, a disconnect or the loss of the leader ---- */

#define LOOK_US         1000000
#define CUT_OFF_LOOK_US 100000

void request_abandon(struct request *request)
{
    metrics_add(METRIC_REQUESTS_VANISHED, 1);
    if (request->vanished != NULL) {
        request->vanished(request);
    }
    give_up(request, REPLICA_UNKNOWN, "the client has ended its side of the connection");
}

/* Returns the request that `link` in loop->waiting belongs to, or NULL for the end of the list. */
static struct request *waiting_at(struct loop *loop, h2o_linklist_t *link)
{
    return link != &loop->waiting ? H2O_STRUCT_FROM_MEMBER(struct request, in_loop, link) : NULL;
}

/* Calls `visit` for the waiting requests, oldest first, until it returns false. A response may end
 * other requests of its connection. If it ends the next one, the rest wait for the next call. */
static void waiting_visit(struct loop *loop, bool (*visit)(struct request *, const void *context),
                          const void *context)
{
    struct request *request = waiting_at(loop, loop->waiting.next);

    while (request != NULL) {
        struct request *next = waiting_at(loop, request->in_loop.next);
        if (next == NULL) {
            (void)visit(request, context);
            return;
        }
        request_retain(next);
        request = visit(request, context) && request_waits(next) ? next : NULL;
        request_release(next); /* If it waits, its owner still has a reference */
    }
}

/* Ends the request if its client has disconnected and it has a `vanished` callback. Otherwise calls
 * `look`. */
static bool look_at(struct request *request, const void *)
{
    if (request->vanished != NULL && request_is_abandoned(request)) {
        request_abandon(request);
    } else if (request->look != NULL) {
        request->look(request);
    }
    return true;
}

/* Ends a slow write whose client has disconnected. On a follower such a write could otherwise reach
 * the next leader after its client's later writes. */
static bool deserted_write_end(struct request *request, const void *now_us)
{
    if (request->began_us + CUT_OFF_LOOK_US > *(const uint64_t *)now_us) {
        return false;
    }
    if (request->write != NULL && !request->no_timeout && request_is_abandoned(request)) {
        request_abandon(request);
    }
    return true;
}

/* Fails a request that has timed out. The error names the checks of its values or a hanging cold
 * disk as the likely cause. */
static void time_out(struct request *request)
{
    struct replica_status status;
    char message[REPLICA_COLD_CAUSE_BYTES + 64];

    replica_status(request->loop->server->options.replica, &status);
    bool hangs = status.cold_disk.state == REPLICA_COLD_HANGS;
    const char *what = write_gate_holds(request)
                           ? "the checks against the rules did not finish in time"
                           : "the request was not answered in time";
    snprintf(message, sizeof(message), "%s%s%s", what, hangs ? "; " : "",
             hangs ? status.cold_disk.cause : "");
    give_up(request, hangs && request->outcome_known ? REPLICA_COLD_DISK : REPLICA_UNKNOWN,
            message);
}

static const char *cut_off_cause(const struct loop *loop)
{
    static const enum replica_obstacle obstacles[] = {
        REPLICA_OBSTACLE_RAFT_SILENT, REPLICA_OBSTACLE_DISK_HANGS, REPLICA_OBSTACLE_NO_LEADER,
        REPLICA_OBSTACLE_UNHEARD};
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    for (size_t i = 0; i < sizeof(obstacles) / sizeof(obstacles[0]); i++) {
        if (replica_is_held_up(&status, obstacles[i])) {
            return replica_obstacle_sentence(obstacles[i]);
        }
    }
    return "this node lags behind the leader";
}

/* Why this node cannot serve: it is cut off from the leader, or else lags behind it. */
struct hindrance {
    bool is_cut_off;
    const char *cause;
    uint64_t now_us;
};

/* Fails some waiting requests before their timeout, so that their clients can try another node.
 *
 * - If this node has lost contact with the leader, it fails lease renewals, and the requests whose
 *   clients require a leader (`needs_leader`).
 * - If this node only lags behind the leader, it fails just the lease renewals that have already
 *   waited for a long time.
 *
 * It is harmless if a failed renewal is still applied. Requests that watch keys are skipped here,
 * and end with their watches.
 */
static bool fail_early(struct request *request, const void *context)
{
    const struct hindrance *hindrance = context;

    if (!hindrance->is_cut_off) {
        if (request->renews &&
            request->began_us + 1000 * waiting_lag_ms_max(request->loop) <= hindrance->now_us) {
            give_up(request, REPLICA_UNKNOWN, hindrance->cause);
        }
    } else if (request->renews ||
               (request->needs_leader && !request->no_timeout && request->outcome_known)) {
        give_up(request, REPLICA_NO_LEADER, hindrance->cause);
    } else if (request->needs_leader && !request->no_timeout) {
        give_up(request, REPLICA_UNKNOWN, NULL);
    }
    return true;
}

/* Ends the requests that should not wait for a leader. */
static void leader_look(struct loop *loop, uint64_t now_us)
{
    if (!replica_is_leader(loop->server->options.replica)) {
        waiting_visit(loop, deserted_write_end, &now_us);
    }
    const bool is_cut_off = waiting_is_cut_off(loop, now_us / 1000);
    if (is_cut_off || !waiting_has_leader(loop)) {
        waiting_visit(loop, fail_early,
                      &(struct hindrance){is_cut_off, cut_off_cause(loop), now_us});
    }
}

static bool waits_behind_answers(const struct request *request)
{
    return request->reader != NULL && request->outcome_known &&
           request->reader->reading_ms > request->began_us / 1000;
}

/* Moves the request to the end of loop->waiting. */
static void timeout_begin(struct request *request, uint64_t now_us)
{
    assert(request_waits(request));
    request->began_us = now_us;
    h2o_linklist_unlink(&request->in_loop);
    h2o_linklist_insert(&request->loop->waiting, &request->in_loop);
}

void request_restart(struct request *request)
{
    request->no_timeout = false;
    timeout_begin(request, clock_now_us());
}

void request_expire(struct loop *loop)
{
    if (h2o_linklist_is_empty(&loop->waiting)) {
        return;
    }
    const uint64_t limit = (uint64_t)loop->server->options.request_timeout_ms * 1000;
    const uint64_t now = clock_now_us();
    if (now >= loop->look_us) {
        loop->look_us = now + LOOK_US;
        waiting_visit(loop, look_at, NULL);
    }
    if (now >= loop->cut_off_look_us && !h2o_linklist_is_empty(&loop->waiting)) {
        loop->cut_off_look_us = now + CUT_OFF_LOOK_US;
        leader_look(loop, now);
    }
    for (struct request *request; (request = waiting_at(loop, loop->waiting.next)) != NULL &&
                                  request->began_us + limit <= now;) {
        if (request->no_timeout || waits_behind_answers(request)) {
            timeout_begin(request, now);
        } else {
            time_out(request);
        }
    }
}

void request_end_all(struct loop *loop)
{
    for (struct request *request; (request = waiting_at(loop, loop->waiting.next)) != NULL;) {
        give_up(request, REPLICA_SHUTDOWN, replica_strerror(REPLICA_SHUTDOWN));
    }
}
