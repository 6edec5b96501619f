/* The common part of HTTP long polls and watch streams. A waiter subscribes to changes, and passes
 * them to its endpoint. A periodic check ends the wait if its time is over, its client is gone, or
 * its caller has lost the right to watch. */
#include "front/http/waiter.h"

#include "base/clock.h"
#include "front/http/intake.h"
#include "front/http/respond.h"
#include "front/loop/buffers.h"
#include "runtime/metrics.h"

#include <string.h>
#include <sys/socket.h>

/* After a body of this size, the connections are measured without delay. */
#define LARGE_BODY_BYTES (32u << 10)

struct hold {
    struct front_server *server;
    size_t bytes;
};

static void hold_disposed(void *pointer)
{
    const struct hold *hold = pointer;

    buffers_stand_end(hold->server, hold->bytes);
}

void waiter_hold(h2o_req_t *req, struct loop *loop, size_t bytes)
{
    if (req->entity.len > 0) {
        intake_release(req); /* The measurement of the connection now counts the body */
    }
    if (req->entity.len >= LARGE_BODY_BYTES) {
        loop->buffers.check_ms = 0;
    }
    if (bytes > 0) {
        struct hold *hold = h2o_mem_alloc_shared(&req->pool, sizeof(*hold), hold_disposed);
        *hold = (struct hold){loop->server, bytes};
        buffers_stand(loop->server, bytes);
    }
}

void waiter_refuse_crowded(h2o_req_t *req, struct loop *loop)
{
    respond_error(req, loop, 429, "too_many_watches",
                  "too many requests wait (watches_max), or they hold too much memory "
                  "(buffers_bytes_max)",
                  RESPOND_OUTCOME_NONE);
}

static void waiter_forget(struct waiter *waiter)
{
    waiter->req = NULL;
    waiting_client_end(&waiter->client);
    if (waiter->watches) {
        waiter->watches = false;
        subscriber_remove(&waiter->subscriber);
    }
    waiter->connection->quiet = false;
    if (waiter->counts) {
        waiting_count(waiter->loop, -1);
    }
}

static void waiter_disposed(void *pointer)
{
    struct waiter *waiter = pointer;

    waiter->connection->pinned_bytes -= waiter->part_bytes;
    if (waiter->req != NULL) {
        waiter_forget(waiter);
    }
    if (waiter->type != NULL && waiter->type->disposed != NULL) {
        waiter->type->disposed(waiter);
    }
}

void *waiter_new(h2o_req_t *req, struct loop *loop, size_t bytes)
{
    struct loop_connection *connection = connection_of(req);
    int status = waiting_admit(loop);

    if (status == REPLICA_NO_LEADER) {
        respond_unavailable(req, loop, "no_leader",
                            "this node knows no leader, or lags far behind it",
                            RESPOND_OUTCOME_NONE);
        return NULL;
    }
    if (status == REPLICA_IMPORTING) {
        respond_replica_status(req, loop, status, false);
        return NULL;
    }
    if (status != 0) {
        waiter_refuse_crowded(req, loop);
        return NULL;
    }
    waiter_hold(req, loop, 0);
    struct waiter *waiter = h2o_mem_alloc_shared(&req->pool, bytes, waiter_disposed);
    memset(waiter, 0, bytes);
    waiter->req = req;
    waiter->loop = loop;
    waiter->connection = connection;
    waiter->counts = true;
    connection->quiet = true;
    waiting_count(loop, 1);
    return waiter;
}

/* ---- Passing changes of keys on to the request's handler ---- */

static void delivered(struct subscriber *subscriber, struct watch_page *page,
                      const struct watch_event *)
{
    struct waiter *waiter = container_of(subscriber, struct waiter, subscriber);

    waiter->type->deliver(waiter, page);
}

static void failed(struct subscriber *subscriber, int reason, uint64_t oldest)
{
    struct waiter *waiter = container_of(subscriber, struct waiter, subscriber);

    waiter->oldest = oldest;
    waiter->status = reason;
    waiter->type->end(waiter, reason == HUB_COMPACTED ? WAITING_COMPACTED
                              : reason > 0            ? WAITING_DENIED
                                                      : WAITING_FAILED);
}

void waiter_ready(struct waiter *waiter)
{
    if (waiter->watches) {
        subscriber_ready(&waiter->subscriber);
    }
}

uint64_t waiter_revision(const struct waiter *waiter)
{
    return subscriber_revision(&waiter->subscriber);
}

h2o_req_t *waiter_take(struct waiter *waiter)
{
    h2o_req_t *req = waiter->req;

    waiter_forget(waiter);
    return req;
}

void waiter_refuse(struct waiter *waiter)
{
    struct loop *loop = waiter->loop;
    const enum grants_verdict verdict =
        waiter->status == SUBSCRIBER_UNKNOWN ? GRANTS_VERDICT_UNKNOWN : GRANTS_VERDICT_DENIED;

    caller_refuse(waiter_take(waiter), loop, verdict, GRANTS_RIGHT_WATCH);
}

void waiter_error(const struct waiter *waiter, enum waiting_end end, const char **ret_code,
                  const char **ret_message)
{
    if (end == WAITING_NO_LEADER) {
        *ret_code = "no_leader";
        *ret_message = "this node knows no leader, or lags far behind it: changes may be missing";
    } else if (end == WAITING_DENIED) {
        *ret_code = waiter->status == SUBSCRIBER_UNKNOWN ? "unauthenticated" : "forbidden";
        *ret_message = waiter->status == SUBSCRIBER_UNKNOWN
                           ? "the password, token or login is no longer valid"
                           : "the right to watch these keys has ended";
    } else if (end == WAITING_AHEAD) {
        *ret_code = "not_leader";
        *ret_message = "this node lacks that revision: ask the leader";
    } else {
        *ret_code = waiter->status == REPLICA_BUSY ? "busy" : "history_failed";
        *ret_message = replica_strerror(waiter->status);
    }
}

void waiter_send(struct waiter *waiter, h2o_iovec_t *parts, size_t n)
{
    if (waiter->watches) {
        watcher_pause(&waiter->subscriber.watcher);
    }
    waiter->sending = true;
    waiter->connection->quiet = false;
    for (size_t i = 0; i < n; i++) {
        waiter->part_bytes += parts[i].len;
    }
    waiter->connection->pinned_bytes += waiter->part_bytes;
    h2o_send(waiter->req, parts, n, H2O_SEND_STATE_IN_PROGRESS);
}

void waiter_sent(struct waiter *waiter)
{
    waiter->connection->pinned_bytes -= waiter->part_bytes;
    waiter->part_bytes = 0;
    waiter->sending = false;
    waiter->connection->quiet = true;
    waiter_ready(waiter);
}

/* ---- Periodically checking whether a wait must end ---- */

/* Checks a waiter, about once a second. Ends the wait if the caller has lost its right to watch,
 * the client is gone, this node has lacked the requested revision for too long, or the time is
 * over. */
static void look(struct waiting_client *client, uint64_t now)
{
    struct waiter *waiter = container_of(client, struct waiter, client);

    if (waiter->watches && !waiter->sending) {
        const int refusal = subscriber_check(&waiter->subscriber);
        if (refusal != 0) {
            failed(&waiter->subscriber, refusal, 0);
            return;
        }
    }
    if (request_client_is_gone(waiter->req)) {
        metrics_add(METRIC_REQUESTS_VANISHED, 1);
        waiter->req->http1_is_persistent = 0;
        if (!waiter->sending) {
            waiter->type->end(waiter, WAITING_TIME_OVER);
            return;
        }
        shutdown(h2o_socket_get_fd(waiter->connection->socket), SHUT_RDWR);
    } else if (!waiter->sending && waiter->watches &&
               subscriber_is_ahead(&waiter->subscriber, now, &waiter->ahead_ms)) {
        /* The client asked for the changes after a revision that this node has not reached. That
         * has been so since the time `ahead_ms`. Only the current leader can be sure that the
         * revision does not exist. So this node counts as the leader only if a quorum has confirmed
         * it since `ahead_ms`; otherwise it may have been replaced. */
        const bool leads = replica_is_leader(waiter->loop->server->options.replica) &&
                           loop_state_age_ms(waiter->loop) < now - waiter->ahead_ms;
        waiter->type->end(waiter, leads ? WAITING_COMPACTED : WAITING_AHEAD);
        return;
    } else if (waiter->ahead_ms == 0 && !waiter->sending &&
               (waiter->watches ? subscriber_is_over(&waiter->subscriber, client->until_ms, now)
                                : now >= client->until_ms)) {
        waiter->type->end(waiter, WAITING_TIME_OVER);
        return;
    }
    if (waiter->type->look != NULL) {
        waiter->type->look(waiter, now);
    }
}

static bool end(struct waiting_client *client, enum waiting_end end)
{
    struct waiter *waiter = container_of(client, struct waiter, client);

    if (waiter->sending) {
        return false; /* A part of the streamed response is being sent, and must finish first */
    }
    waiter->type->end(waiter, end);
    return true;
}

static const struct waiting_client_type client_type = {look, end};

bool waiter_begin(struct waiter *waiter, const struct waiter_type *type,
                  const struct range_keys *keys, uint64_t after, uint64_t wait_ms)
{
    static const struct subscriber_type subscriber_type = {delivered, failed};

    waiter->type = type;
    waiter->subscriber.caller = caller_of(waiter->req);
    waiter->subscriber.rights = GRANTS_RIGHT_WATCH;
    if (!subscriber_add(&waiter->subscriber, waiter->loop, &subscriber_type, keys, after)) {
        respond_unavailable(waiter_take(waiter), waiter->loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NONE);
        return false;
    }
    waiter->watches = true;
    waiting_client_begin(waiter->loop, &waiter->client, &client_type,
                         wait_ms == UINT64_MAX ? UINT64_MAX : clock_now_ms() + wait_ms);
    return true;
}

void waiter_begin_without_keys(struct waiter *waiter, const struct waiter_type *type,
                               uint64_t until_ms)
{
    waiter->type = type;
    waiting_client_begin(waiter->loop, &waiter->client, &client_type, until_ms);
}

void waiter_begin_stream(struct waiter *waiter, const struct waiter_type *type)
{
    waiter->type = type;
    waiter->counts = false;
    waiting_count(waiter->loop, -1);
    waiting_client_begin(waiter->loop, &waiter->client, &client_type, UINT64_MAX);
}
