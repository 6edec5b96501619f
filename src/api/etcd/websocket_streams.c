/* Connects a WebSocket to etcd's watches (watches.h) or lease renewals (renewals.h).
 *
 * After a failure, the last message tells the client why the connection ends.
 */
#include "api/etcd/websocket_streams.h"

#include "api/etcd/json_endpoint.h"
#include "api/etcd/json_write.h"
#include "api/etcd/renewals.h"
#include "api/etcd/rights.h"
#include "api/etcd/watch.h"
#include "base/clock.h"
#include "front/http/watcher_listing.h"
#include "front/http/websocket.h"
#include "front/loop/buffers.h"
#include "security/token.h"

#include <stdio.h>
#include <stdlib.h>

/* The identity and name of the client that opened a stream. */
struct opener {
    struct caller caller;
    struct login_term login;
    char client[WATCHER_REGISTRY_CLIENT_BUFFER_BYTES];
};

/* The state of one WebSocket. Depending on its path, it uses either `watches` or `renewals`. */
struct stream {
    struct watches watches;
    struct renewals renewals;
    struct waiting_client client;
    struct websocket *socket;
    struct opener opener;
    bool renews, ended;
};

#define STREAM_OF(member) container_of(member, struct stream, member)

/* ---- Responses ---- */

/* Sends the text as one message, without a trailing newline, and frees it. Closes the WebSocket if
 * the text ran out of memory. */
static void text_send(struct stream *stream, struct text *text)
{
    if (text->failed) {
        websocket_end(stream->socket);
    } else {
        websocket_send(stream->socket, text->bytes, text->n - (text->bytes[text->n - 1] == '\n'));
    }
    free(text->bytes);
}

static void stream_end(struct stream *stream, int code, const char *message)
{
    struct text text = {0};

    json_write_error(&text, code, message, true);
    text_send(stream, &text);
    websocket_end(stream->socket);
    watches_close(&stream->watches);
    stream->ended = true;
}

static void stream_fail(struct stream *stream, enum etcd_error error)
{
    stream_end(stream, etcd_error_code(error), etcd_error_text(error));
}

static bool watch_has_room(struct watches *watches)
{
    return websocket_has_room(STREAM_OF(watches)->socket);
}

static bool watch_send(struct watches *watches, const struct etcd_watch_answer *answer)
{
    struct text text = {0};
    const char *end = watch_json_answer(&text, watches->loop, answer);
    const struct page_text *events = answer->events;
    const h2o_iovec_t parts[] = {h2o_iovec_init(text.bytes, text.n),
                                 events != NULL ? h2o_iovec_init(events->bytes, events->n)
                                                : h2o_iovec_init("", 0),
                                 h2o_iovec_init(end, strlen(end))};

    if (text.failed) {
        websocket_end(STREAM_OF(watches)->socket);
    } else {
        websocket_send_parts(STREAM_OF(watches)->socket, parts, 3);
    }
    free(text.bytes);
    return true;
}

static void watch_fail(struct watches *watches, enum etcd_error error)
{
    stream_fail(STREAM_OF(watches), error);
}

static bool renewal_has_room(struct renewals *renewals)
{
    return websocket_has_room(STREAM_OF(renewals)->socket);
}

static void renewal_send(struct renewals *renewals, const struct etcd_header *header,
                         const struct etcd_lease_answer *lease)
{
    struct text text = {0};

    json_write_result(&text, header, &etcd_lease_response, lease);
    text_send(STREAM_OF(renewals), &text);
}

static void renewal_fail(struct renewals *renewals, enum etcd_error error)
{
    stream_fail(STREAM_OF(renewals), error);
}

/* ---- Requests ---- */

static void requests_read(struct stream *stream, const char *bytes, size_t n, bool renews)
{
    struct arena arena = {0};
    struct json_reader reader = {.arena = &arena};

    for (size_t at = 0, used = 0; at < n && !stream->ended; at += used) {
        json_t *object = json_read_body(&reader, bytes + at, n - at, &used);
        struct etcd_numbers renewal;
        json_read(&reader, renews ? &etcd_id_request : NULL, object, &renewal);
        if (reader.code == 0 && renews) {
            renewals_add(&stream->renewals, renewal.id);
        } else if (reader.code == 0) {
            watch_json_request(&stream->watches, &reader, object);
        }
        if (reader.code != 0) {
            stream_end(stream, reader.code, reader.fault);
        }
        json_decref(object);
    }
    arena_clear(&arena);
}

static void watch_message(void *own, const char *bytes, size_t n)
{
    requests_read(own, bytes, n, false);
}

static void renewal_message(void *own, const char *bytes, size_t n)
{
    ((struct stream *)own)->renews = true;
    requests_read(own, bytes, n, true);
}

/* ---- Opening, periodically checking and ending a WebSocket stream ---- */

static void client_look(struct waiting_client *client, uint64_t now_ms)
{
    struct stream *stream = STREAM_OF(client);

    if (stream->ended) {
        return;
    }
    if (waiting_is_hopeless(stream->watches.loop, now_ms)) {
        stream_fail(stream, ETCD_NO_LEADER);
    } else if (stream->renews) {
        renewals_look(&stream->renewals);
    } else {
        watches_look(&stream->watches, now_ms);
    }
}

static bool client_end(struct waiting_client *client, enum waiting_end end)
{
    struct stream *stream = STREAM_OF(client);

    /* Keep a renewal stream open if this node only lags behind the leader: it can still renew
     * leases. */
    if (end == WAITING_NO_LEADER && stream->renews &&
        !waiting_is_hopeless(stream->watches.loop, clock_now_ms())) {
        return false;
    }
    stream_fail(stream, end == WAITING_STOPPING ? ETCD_STOPPED : ETCD_NO_LEADER);
    return true;
}

static struct opener opener_of(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t token = etcd_token_of(req);
    struct opener opener = {.caller = *caller_of(req), .login.until_ms = UINT64_MAX};

    if (token.len > 0) {
        opener.login =
            token_read(loop_grants(loop), token.base, token.len, &(struct grants_identity){0});
    }
    snprintf(opener.client, sizeof(opener.client), "%s", watcher_listing_client(req));
    return opener;
}

static void stream_opened(void *own, struct websocket *socket, struct loop *loop)
{
    static const struct watches_form watches = {&watch_json_events, watch_has_room, watch_send,
                                                watch_fail, true};
    static const struct renewals_form renewals = {renewal_has_room, renewal_send, renewal_fail};
    static const struct waiting_client_type client = {client_look, client_end};
    struct stream *stream = own;

    stream->socket = socket;
    watches_open(&stream->watches, loop, &stream->opener.caller, &watches);
    stream->watches.client = stream->opener.client;
    stream->watches.login = stream->opener.login;
    renewals_open(&stream->renewals, loop, &stream->opener.caller, &renewals);
    waiting_client_begin(loop, &stream->client, &client, UINT64_MAX);
}

static void stream_sent(void *own)
{
    struct stream *stream = own;

    watches_go_on(&stream->watches);
    renewals_go_on(&stream->renewals);
}

static void stream_closed(void *own)
{
    struct stream *stream = own;

    waiting_client_end(&stream->client);
    watches_close(&stream->watches);
    renewals_close(&stream->renewals);
}

bool etcd_socket_accept(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    static const struct websocket_type watch = {sizeof(struct stream), stream_opened, watch_message,
                                                stream_sent, stream_closed};
    static const struct websocket_type renewal = {sizeof(struct stream), stream_opened,
                                                  renewal_message, stream_sent, stream_closed};
    const bool watches = h2o_memis(path, length, H2O_STRLIT("watch"));

    if (!websocket_is_wanted(req) ||
        (!watches && !h2o_memis(path, length, H2O_STRLIT("lease/keepalive")))) {
        return false;
    }
    if (watches ? buffers_are_crowded(loop->server) : buffers_are_full(loop->server)) {
        json_endpoint_answer_refusal(req, loop, ETCD_BUSY, false);
        return true;
    }
    const struct opener opener = opener_of(req, loop);
    struct stream *stream = websocket_accept(req, loop, watches ? &watch : &renewal);
    if (stream != NULL) {
        stream->opener = opener;
    }
    return true;
}
