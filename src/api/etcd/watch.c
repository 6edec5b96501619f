/* Serves POST /v3/watch: etcd's watches as a chunked HTTP response of JSON messages.
 *
 * Clients parse the response chunk by chunk. So each message is one line, and is sent as its own
 * chunk. The next message follows when the client has taken the previous one.
 *
 * The body may have several requests. All of them are executed before the response begins. The
 * response ends when the last watch has ended.
 *
 * After a failure, the last message tells why the stream ends. Like any other message, it waits
 * until the previous one has been sent.
 */
#include "api/etcd/watch.h"

#include "api/etcd/json_endpoint.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"
#include "front/http/waiter.h"
#include "front/http/watcher_listing.h"

#include <stdlib.h>

/* The state of one watch response. It is allocated in the request's memory pool. */
struct stream {
    struct waiter waiter;
    struct watches watches;
    h2o_generator_t generator;
    bool answers;          /* The response has begun */
    enum etcd_error error; /* Why the stream ends */
    struct text message;
    struct page_text *events; /* The events of the message being sent, or NULL */
};

static struct stream *of_watches(struct watches *watches)
{
    return container_of(watches, struct stream, watches);
}

static void events_release(struct stream *stream)
{
    page_text_release(stream->events);
    stream->events = NULL;
}

/* ---- Decoding watch requests from JSON, and encoding responses ---- */

void watch_json_request(struct watches *watches, struct json_reader *reader, const json_t *object)
{
    struct etcd_watch_request request;

    json_read(reader, &etcd_watch_request, object, &request);
    if (reader->code == 0) {
        watches_request(watches, &request);
    }
}

static void event_write(struct text *text, const struct etcd_event *event)
{
    json_object_begin(text, NULL);
    if (event->deleted) {
        json_put_string(text, "type", "DELETE");
    }
    json_write_kv(text, "kv", &event->kv);
    if (event->prev_kv != NULL) {
        json_write_kv(text, "prev_kv", event->prev_kv);
    }
    json_object_end(text);
}

const struct watch_events_form watch_json_events = {.event_write = event_write};

const char *watch_json_answer(struct text *text, struct loop *loop,
                              const struct etcd_watch_answer *answer)
{
    const struct etcd_header header = etcd_header_of(loop, answer->revision);

    json_object_begin(text, NULL);
    json_write_header(text, "result", &header);
    json_write(text, &etcd_watch_response, answer);
    if (answer->events == NULL || answer->events->n == 0) {
        return "}}";
    }
    json_array_begin(text, "events");
    return "]}}";
}

/* ---- Sending messages to the client ---- */

static bool has_room(struct watches *watches)
{
    const struct stream *stream = of_watches(watches);

    return stream->answers && stream->waiter.req != NULL && !stream->waiter.sending;
}

/* Closes all watches, and returns the request, so that the caller can finish the response. Every
 * path that ends the stream must call this: the struct stream lives until the last message has been
 * sent, and no watch may deliver events to it meanwhile. */
static h2o_req_t *stream_take(struct stream *stream)
{
    watches_close(&stream->watches);
    return waiter_take(&stream->waiter);
}

static void error_send(struct stream *stream)
{
    stream->message.n = 0;
    json_write_error(&stream->message, etcd_error_code(stream->error),
                     etcd_error_text(stream->error), true);
    h2o_iovec_t part = h2o_iovec_init(stream->message.bytes, stream->message.n);
    h2o_send(stream_take(stream), &part, stream->message.failed ? 0 : 1, H2O_SEND_STATE_FINAL);
}

static void fail(struct watches *watches, enum etcd_error error)
{
    struct stream *stream = of_watches(watches);

    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the stream contains `watches`. */
    stream->error = error;
    watches_close(watches);
    if (has_room(watches)) {
        error_send(stream);
    }
}

static bool is_over(const struct watches *watches)
{
    return watches->n == 0 && watches->queue.next == &watches->queue;
}

/* Sends one watch response as a line of JSON, without copying its events. Returns false if the
 * stream has ended, because the last watch was canceled or memory ran out. */
static bool message_send(struct watches *watches, const struct etcd_watch_answer *answer)
{
    struct stream *stream = of_watches(watches);

    stream->message.n = 0;
    const char *end = watch_json_answer(&stream->message, watches->loop, answer);
    size_t head = stream->message.n;
    text_add_string(&stream->message, end);
    text_add_string(&stream->message, "\n");
    if (stream->message.failed) {
        fail(watches, ETCD_BUSY);
        return false;
    }
    h2o_iovec_t parts[3] = {{stream->message.bytes, stream->message.n}};
    size_t n = 1;
    if (answer->events != NULL) {
        stream->events = page_text_retain(answer->events);
        parts[0].len = head;
        parts[1] = h2o_iovec_init(stream->events->bytes, stream->events->n);
        parts[2] = h2o_iovec_init(stream->message.bytes + head, stream->message.n - head);
        n = 3;
    }
    if (answer->canceled && is_over(watches)) {
        h2o_send(stream_take(stream), parts, n, H2O_SEND_STATE_FINAL);
        return false;
    }
    waiter_send(&stream->waiter, parts, n);
    return true;
}

static void message_sent(h2o_generator_t *generator, h2o_req_t *)
{
    struct stream *stream = container_of(generator, struct stream, generator);

    events_release(stream);
    waiter_sent(&stream->waiter);
    if (stream->error != ETCD_OK) {
        error_send(stream);
    } else {
        watches_go_on(&stream->watches);
    }
}

/* ---- Periodically checking and ending the streamed response ---- */

static void stream_end(struct waiter *waiter, enum waiting_end end)
{
    struct stream *stream = container_of(waiter, struct stream, waiter);

    if (end == WAITING_NO_LEADER) {
        fail(&stream->watches, ETCD_NO_LEADER);
    } else {
        h2o_send(stream_take(stream), NULL, 0, H2O_SEND_STATE_FINAL);
    }
}

static void stream_look(struct waiter *waiter, uint64_t now)
{
    watches_look(&container_of(waiter, struct stream, waiter)->watches, now);
}

static void stream_disposed(struct waiter *waiter)
{
    struct stream *stream = container_of(waiter, struct stream, waiter);

    watches_close(&stream->watches);
    events_release(stream);
    free(stream->message.bytes);
}

/* ---- Parsing the request body, and starting the response ---- */

static void requests_read(struct stream *stream, struct json_reader *reader,
                          const h2o_iovec_t *entity)
{
    size_t at = 0, used;

    do {
        json_t *object = json_read_body(reader, entity->base + at, entity->len - at, &used);
        at += used;
        if (object != NULL && at == used &&
            !json_is_object(json_member(object, "create_request"))) {
            json_fault(reader, "a watch begins with a create_request");
        } else if (object != NULL) {
            watch_json_request(&stream->watches, reader, object);
        }
        json_decref(object);
    } while (at < entity->len && reader->code == 0 && stream->error == ETCD_OK);
}

static void stream_begin(struct stream *stream)
{
    struct waiter *waiter = &stream->waiter;
    h2o_req_t *req = waiter->req;

    endpoint_begin(req, waiter->loop, 200, ENDPOINT_JSON);
    stream->generator.proceed = message_sent;
    respond_stream(req, &stream->generator);
    stream->answers = true;
    watches_go_on(&stream->watches);
}

void etcd_watch(h2o_req_t *req, struct loop *loop)
{
    static const struct watches_form form = {&watch_json_events, has_room, message_send, fail,
                                             false};
    static const struct waiter_type type = {
        .end = stream_end, .look = stream_look, .disposed = stream_disposed};
    struct arena arena = {0};
    struct json_reader reader = {.arena = &arena};
    struct stream *stream = waiter_new(req, loop, WAITER_OWNER_BYTES(stream));

    if (stream == NULL) {
        return;
    }
    watches_open(&stream->watches, loop, caller_of(req), &form);
    stream->watches.client = watcher_listing_client(req);
    waiter_begin_stream(&stream->waiter, &type);
    requests_read(stream, &reader, &req->entity);
    if (reader.code != 0) {
        json_endpoint_answer_error(stream_take(stream), loop, reader.code, reader.fault, true);
    } else if (stream->error != ETCD_OK) {
        json_endpoint_answer_refusal(stream_take(stream), loop, stream->error, true);
    } else {
        stream_begin(stream);
    }
    arena_clear(&arena);
}
