/* Serves etcd's streaming gRPC methods: Watch, with any number of watches (watches.h),
 * LeaseKeepAlive (renewals.h), and the Watch of grpc.health.v1.
 *
 * Failure: a node that has long been without a leader ends its watch streams, because the node may
 * have missed changes. Clients open another stream by themselves, and go on after the last revision
 * that they saw.
 */
#include "api/etcd/cluster.h"
#include "api/etcd/methods.h"
#include "api/etcd/proto_read.h"
#include "api/etcd/proto_write.h"
#include "api/etcd/renewals.h"
#include "api/etcd/rpc.h"
#include "api/etcd/watches.h"
#include "base/clock.h"
#include "front/loop/buffers.h"

/* A watch stream stays open at least this long, even without a leader, because some clients
 * reconnect without a pause. */
#define LEADERLESS_MS_MIN 1000

struct stream {
    struct watches watches;
    struct waiting_client client;
    struct grpc_call *call; /* NULL until the first request arrives */
    uint64_t began_ms;
};

static void stream_close(struct grpc_call *call)
{
    struct stream *stream = call->own;

    if (stream->call != NULL) {
        waiting_client_end(&stream->client);
        watches_close(&stream->watches);
    }
}

/* ---- Sending the responses of a watch stream ---- */

static void event_write(struct text *text, const struct etcd_event *event)
{
    const size_t begin = proto_begin(text, 11);

    proto_put_number(text, 1, event->deleted);
    proto_write_kv(text, 2, &event->kv);
    if (event->prev_kv != NULL) {
        proto_write_kv(text, 3, event->prev_kv);
    }
    proto_end(text, begin);
}

static const struct watch_events_form events_form = {.event_write = event_write, .cuts = true};

static bool has_room(struct watches *watches)
{
    return grpc_has_room(container_of(watches, struct stream, watches)->call);
}

static struct text *answer_begin(struct grpc_call *call, const struct etcd_watch_answer *answer,
                                 uint64_t revision)
{
    const struct etcd_header header = etcd_header_of(call->loop, revision);
    struct text *text = grpc_message_begin(call);

    proto_write_header(text, &header);
    proto_write(text, &etcd_watch_response, answer);
    return text;
}

/* Sends the events of each revision in a separate message, as etcd does unless the watch lags. The
 * client library go-micro needs this: it reads only the first event of a message. */
static void revisions_send(struct grpc_call *call, const struct etcd_watch_answer *answer)
{
    const struct page_text *events = answer->events;

    for (size_t i = 0, from = 0; i <= events->n_cuts; i++) {
        const struct page_cut cut =
            i < events->n_cuts ? events->cuts[i] : (struct page_cut){events->n, answer->revision};
        text_add(answer_begin(call, answer, cut.revision), events->bytes + from, cut.offset - from);
        grpc_message_end(call);
        from = cut.offset;
    }
}

static bool answer_send(struct watches *watches, const struct etcd_watch_answer *answer)
{
    struct grpc_call *call = container_of(watches, struct stream, watches)->call;

    if (answer->events != NULL && answer->events->n_cuts > 0) {
        revisions_send(call, answer);
        return true;
    }
    (void)answer_begin(call, answer, answer->revision);
    if (answer->events != NULL) {
        grpc_message_add_blob(call, answer->events->blob);
    }
    grpc_message_end(call);
    return true;
}

/* Ends a watch stream with GRPC_UNAVAILABLE, the only status after which clients reconnect. This
 * status is also right for an expired token, because etcd's Go client logs in before each new
 * stream. */
static void stream_end(struct stream *stream, const char *reason)
{
    grpc_end(stream->call, GRPC_UNAVAILABLE, reason);
    stream_close(stream->call);
}

static void stream_fail(struct watches *watches, enum etcd_error error)
{
    stream_end(container_of(watches, struct stream, watches), etcd_error_text(error));
}

static void stream_sent(struct grpc_call *call)
{
    watches_go_on(&((struct stream *)call->own)->watches);
}

/* ---- Opening, periodically checking and ending a watch stream ---- */

static void client_look(struct waiting_client *client, uint64_t now_ms)
{
    watches_look(&container_of(client, struct stream, client)->watches, now_ms);
}

/* Ends a watch stream because the server stops or has no leader. Returns false if the stream must
 * stay open because it began less than LEADERLESS_MS_MIN ago.
 *
 * etcd's error text "no leader" makes the Go client give up its watches. So only clients that
 * explicitly require a leader get this text.
 */
static bool client_end(struct waiting_client *client, enum waiting_end end)
{
    struct stream *stream = container_of(client, struct stream, client);

    if (end == WAITING_STOPPING) {
        stream_fail(&stream->watches, ETCD_STOPPED);
    } else if (stream->call->needs_leader) {
        rpc_fail(stream->call, ETCD_NO_LEADER);
        stream_close(stream->call);
    } else if (clock_now_ms() - stream->began_ms >= LEADERLESS_MS_MIN) {
        stream_end(stream, "this member has lost its leader and may miss changes");
    } else {
        return false;
    }
    return true;
}

static void stream_open(struct stream *stream, struct grpc_call *call)
{
    static const struct watches_form form = {&events_form, has_room, answer_send, stream_fail,
                                             false};
    static const struct waiting_client_type type = {client_look, client_end};

    stream->call = call;
    stream->began_ms = clock_now_ms();
    watches_open(&stream->watches, call->loop, &call->caller, &form);
    stream->watches.client = call->client;
    stream->watches.login = call->login;
    waiting_client_begin(call->loop, &stream->client, &type, UINT64_MAX);
}

/* ---- Receiving the requests of a watch stream ---- */

static void stream_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct stream *stream = call->own;
    struct proto_reader reader = {0};
    struct etcd_watch_request request;

    proto_read(&reader, &etcd_watch_request, (struct kv_bytes){bytes, n}, &request);
    if (stream->call == NULL && buffers_are_crowded(call->loop->server)) {
        rpc_fail(call, ETCD_BUSY);
        return;
    }
    if (stream->call == NULL) {
        stream_open(stream, call);
    }
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    } else {
        watches_request(&stream->watches, &request);
    }
}

/* Called when the client has sent its last request. Existing watches continue, so the stream ends
 * only if it never got a request. */
static void stream_finished(struct grpc_call *call)
{
    const struct stream *stream = call->own;

    if (stream->call == NULL) {
        grpc_end(call, GRPC_OK, NULL);
    }
}

const struct grpc_method rpc_watch = {.path = RPC_WATCH_PATH,
                                      .own_bytes = sizeof(struct stream),
                                      .message = stream_message,
                                      .finished = stream_finished,
                                      .sent = stream_sent,
                                      .closed = stream_close};

/* ---- LeaseKeepAlive ---- */

struct keep_alive {
    struct renewals renewals;
    struct waiting_client client;
    struct grpc_call *call; /* NULL until `renewals` is initialized */
};

static bool renewal_has_room(struct renewals *renewals)
{
    return grpc_has_room(container_of(renewals, struct keep_alive, renewals)->call);
}

static void renewal_send(struct renewals *renewals, const struct etcd_header *header,
                         const struct etcd_lease_answer *lease)
{
    struct grpc_call *call = container_of(renewals, struct keep_alive, renewals)->call;
    struct text *text = grpc_message_begin(call);

    proto_write_header(text, header);
    proto_write(text, &etcd_lease_response, lease);
    grpc_message_end(call);
}

static void renewals_end(struct renewals *renewals, enum etcd_error error)
{
    struct grpc_call *call = container_of(renewals, struct keep_alive, renewals)->call;

    if (error == ETCD_OK) {
        grpc_end(call, GRPC_OK, NULL);
    } else {
        rpc_fail(call, error);
    }
}

static void keep_alive_look(struct waiting_client *client, uint64_t)
{
    renewals_look(&container_of(client, struct keep_alive, client)->renewals);
}

/* Leaves the stream open without a leader, because each renewal finds that out by itself. A server
 * that stops closes the stream anyway. */
static bool keep_alive_end(struct waiting_client *, enum waiting_end end)
{
    return end == WAITING_STOPPING;
}

static struct renewals *renewals_of(struct grpc_call *call)
{
    static const struct waiting_client_type type = {keep_alive_look, keep_alive_end};
    static const struct renewals_form form = {renewal_has_room, renewal_send, renewals_end};
    struct keep_alive *own = call->own;

    if (own->call == NULL) {
        own->call = call;
        renewals_open(&own->renewals, call->loop, &call->caller, &form);
        waiting_client_begin(call->loop, &own->client, &type, UINT64_MAX);
    }
    return &own->renewals;
}

static void keep_alive_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct proto_reader reader = {0};
    struct etcd_numbers request;

    proto_read(&reader, &etcd_id_request, (struct kv_bytes){bytes, n}, &request);
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    } else if (((struct keep_alive *)call->own)->call == NULL &&
               buffers_are_full(call->loop->server)) {
        rpc_fail(call, ETCD_BUSY);
    } else {
        renewals_add(renewals_of(call), request.id);
    }
}

static void keep_alive_finished(struct grpc_call *call)
{
    renewals_finish(renewals_of(call));
}

static void keep_alive_sent(struct grpc_call *call)
{
    renewals_go_on(renewals_of(call));
}

static void keep_alive_closed(struct grpc_call *call)
{
    struct keep_alive *own = call->own;

    if (own->call != NULL) {
        waiting_client_end(&own->client);
        renewals_close(&own->renewals);
    }
}

const struct grpc_method rpc_keep_alive = {.path = RPC_KEEP_ALIVE_PATH,
                                           .own_bytes = sizeof(struct keep_alive),
                                           .message = keep_alive_message,
                                           .finished = keep_alive_finished,
                                           .sent = keep_alive_sent,
                                           .closed = keep_alive_closed};

/* ---- The stream that reports changes of this node's health ---- */

struct health {
    struct waiting_client client;
    struct grpc_call *call; /* NULL until the request arrives */
    enum cluster_health last_sent;
};

/* Sends the health status if it has changed. This needs no flow control: a message takes seven
 * bytes, and changes are seconds apart. */
static void health_send(struct health *health, enum cluster_health status)
{
    if (status != health->last_sent) {
        health->last_sent = status;
        proto_put_number(grpc_message_begin(health->call), 1, status);
        grpc_message_end(health->call);
    }
}

static void health_look(struct waiting_client *client, uint64_t)
{
    struct health *health = container_of(client, struct health, client);

    health_send(health, cluster_health(health->call->loop));
}

/* Ends the health stream if the server stops. Without a leader the stream stays open, because its
 * job is to report that state. */
static bool health_end(struct waiting_client *client, enum waiting_end end)
{
    if (end != WAITING_STOPPING) {
        health_look(client, 0);
        return false;
    }
    rpc_fail(container_of(client, struct health, client)->call, ETCD_STOPPED);
    waiting_client_end(client);
    return true;
}

/* Handles the request of a health stream: sends the whole server's status, and subscribes to
 * changes. A request that names a single service gets ETCD_HEALTH_SERVICE_UNKNOWN instead. Its
 * stream stays open anyway, as gRPC's health protocol requires. */
static void health_message(struct grpc_call *call, const void *bytes, size_t n)
{
    static const struct waiting_client_type type = {health_look, health_end};
    struct health *health = call->own;
    struct proto_reader reader = {0};
    union etcd_request request;

    proto_read(&reader, &etcd_health_request, (struct kv_bytes){bytes, n}, &request);
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    } else if (health->call == NULL) {
        health->call = call;
        if (request.service.n > 0) {
            health_send(health, ETCD_HEALTH_SERVICE_UNKNOWN);
        } else {
            health_send(health, cluster_health(call->loop));
            waiting_client_begin(call->loop, &health->client, &type, UINT64_MAX);
        }
    }
}

static void health_finished(struct grpc_call *call)
{
    if (((const struct health *)call->own)->call == NULL) {
        grpc_end(call, GRPC_INTERNAL, "the call has no request");
    }
}

static void health_closed(struct grpc_call *call)
{
    waiting_client_end(&((struct health *)call->own)->client);
}

const struct grpc_method rpc_health = {.path = RPC_HEALTH_PATH,
                                       .own_bytes = sizeof(struct health),
                                       .message = health_message,
                                       .finished = health_finished,
                                       .closed = health_closed};
