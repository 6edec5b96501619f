/* Serves GET /watch as a stream of server-sent events (SSE). Runs on the loop's thread.
 *
 * One chunk of the response is in flight at a time. Until the client has taken it, the watcher gets
 * no events, and only remembers its position.
 *
 * With ?initial the stream first sends the initial state: the existing keys, in pages
 * (watch_state.h). Then it sends the changes that these pages did not contain.
 *
 * Failure: the last event says why the stream ends, and the client may resume on another node after
 * the last event id.
 */
#include "api/native/watch/watch_stream.h"

#include "api/native/value_answer.h"
#include "api/native/watch/watch_state.h"
#include "api/native/watch/watch_text.h"
#include "base/clock.h"
#include "front/http/endpoint.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/http/waiter.h"
#include "front/http/watcher_listing.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* An idle stream sends a progress event with its revision at this interval. */
#define PROGRESS_MS 15000
/* Size limits for one page of the initial state. */
#define STATE_KEYS  1000
#define STATE_BYTES (256u << 10)

struct stream {
    struct waiter waiter;
    h2o_generator_t generator;
    struct page_text *sending;
    char message[300]; /* Buffer for a progress, compacted or error event */
    uint64_t sent_ms;
    uint64_t wait_ms;
    /* The reader of the initial state (the existing keys). It also remembers at which revision each
     * page was read, so that changes which a page already included are not sent again. NULL without
     * ?initial, and once the changes up to the last page's revision have been handled. */
    struct watch_state *state;
    bool state_sent;
    bool values; /* Events include their values */
};

static void stream_send(struct stream *stream, const char *bytes, size_t n)
{
    h2o_iovec_t part = h2o_iovec_init(bytes, n);

    stream->sent_ms = clock_now_ms();
    waiter_send(&stream->waiter, &part, 1);
}

static void stream_progress(struct stream *stream)
{
    uint64_t revision = waiter_revision(&stream->waiter);
    int n = snprintf(stream->message, sizeof(stream->message),
                     "event: progress\nid: %" PRIu64 "\ndata: {\"revision\":%" PRIu64 "}\n\n",
                     revision, revision);

    stream_send(stream, stream->message, (size_t)n);
}

static void stream_end(struct waiter *waiter, enum waiting_end end)
{
    struct stream *stream = container_of(waiter, struct stream, waiter);
    h2o_iovec_t part = {.base = stream->message};
    const char *code, *message;
    int n = 0;

    if (end == WAITING_COMPACTED) {
        n = snprintf(stream->message, sizeof(stream->message),
                     "event: compacted\ndata: {\"oldest\":%" PRIu64 "}\n\n", waiter->oldest);
    } else if (end != WAITING_TIME_OVER && end != WAITING_STOPPING) {
        waiter_error(waiter, end, &code, &message);
        n = snprintf(stream->message, sizeof(stream->message),
                     "event: error\ndata: {\"error\":{\"code\":\"%s\",\"message\":\"%s\"}}\n\n",
                     code, message);
    }
    part.len = (size_t)n;
    h2o_send(waiter_take(waiter), &part, n > 0 ? 1 : 0, H2O_SEND_STATE_FINAL);
}

static void stream_page(struct stream *stream, struct watch_page *page, enum watch_form form)
{
    struct page_text *text =
        watch_text_of(stream->waiter.loop->server->budget, page, form, stream->values);

    if (text == NULL) {
        stream->waiter.status = REPLICA_NO_MEMORY;
        stream_end(&stream->waiter, WAITING_FAILED);
        return;
    }
    stream->sending = text;
    stream_send(stream, text->bytes, text->n);
}

/* ---- The initial state ---- */

/* Sends a batch (`page`) of changes, except those that the initial state already included. The
 * events get no SSE id until the changes have reached the revision at which the last page of the
 * initial state was read. A client that reconnects before that point cannot resume, and must start
 * over. */
static void deliver_unseen_events(struct stream *stream, const struct watch_page *page)
{
    struct watch_event *events = calloc(page->n, sizeof(*events));
    struct watch_page rest = {.events = events, .revision = page->revision};
    bool whole = page->revision >= watch_state_end(stream->state);

    for (size_t i = 0; events != NULL && i < page->n; i++) {
        if (!watch_state_had(stream->state, &page->events[i])) {
            events[rest.n++] = page->events[i];
        }
    }
    if (events == NULL) {
        stream->waiter.status = REPLICA_NO_MEMORY;
        stream_end(&stream->waiter, WAITING_FAILED);
    } else if (rest.n == 0) {
        waiter_ready(&stream->waiter);
    } else {
        stream->state = whole ? NULL : stream->state;
        stream_page(stream, &rest, whole ? WATCH_STATE : WATCH_PART);
    }
    if (rest.made != NULL) {
        rest.made_free(rest.made);
    }
    free(events);
}

static void stream_deliver(struct waiter *waiter, struct watch_page *page)
{
    struct stream *stream = container_of(waiter, struct stream, waiter);

    if (waiter->sending) {
        /* A progress event was sent while this page of changes waited for memory, and is still in
         * flight. Refuse the page, so that its changes are delivered again later. */
        subscriber_refuse(&waiter->subscriber, page);
    } else if (stream->state != NULL) {
        deliver_unseen_events(stream, page);
    } else {
        stream_page(stream, page, WATCH_STREAM);
    }
}

static void stream_look(struct waiter *waiter, uint64_t now)
{
    struct stream *stream = container_of(waiter, struct stream, waiter);
    bool whole = stream->state != NULL && waiter_revision(waiter) >= watch_state_end(stream->state);

    if (waiter->sending || (stream->state != NULL && !whole)) {
        return;
    }
    stream->state = NULL;
    if (whole || now - stream->sent_ms >= PROGRESS_MS) {
        stream_progress(stream);
    }
}

static void stream_disposed(struct waiter *waiter)
{
    page_text_release(container_of(waiter, struct stream, waiter)->sending);
}

static const struct waiter_type stream_type = {
    .deliver = stream_deliver, .end = stream_end, .look = stream_look, .disposed = stream_disposed};

/* ---- Starting a stream ---- */

static void stream_proceed(h2o_generator_t *generator, h2o_req_t *)
{
    struct stream *stream = container_of(generator, struct stream, generator);

    page_text_release(stream->sending);
    stream->sending = NULL;
    if (stream->state != NULL && !stream->state_sent) {
        watch_state_next(stream->state, STATE_KEYS, STATE_BYTES);
    } else {
        waiter_sent(&stream->waiter);
    }
}

/* Subscribes to the changes after revision `after`, and starts the response. Returns false after
 * sending an error response. */
static bool stream_begin(struct stream *stream, const struct range_keys *keys, uint64_t after)
{
    struct waiter *waiter = &stream->waiter;

    waiter->subscriber.text = SUBSCRIBER_SHARED_TEXT;
    waiter->subscriber.omits_values = !stream->values;
    if (!waiter_begin(waiter, &stream_type, keys, after, stream->wait_ms)) {
        return false;
    }
    subscriber_list(&waiter->subscriber, watcher_listing_client(waiter->req),
                    WATCHER_REGISTRY_NATIVE, false, watcher_listing_delivery(waiter->req));
    stream->generator.proceed = stream_proceed;
    endpoint_begin(waiter->req, waiter->loop, 200, WATCH_STREAM_TYPE);
    respond_stream(waiter->req, &stream->generator);
    return true;
}

/* Checks the caller's rights before a page of the initial state is sent, which needs `read` as well
 * as `watch`. If a right is missing, ends the request and returns false. */
static bool state_is_permitted(struct stream *stream)
{
    struct waiter *waiter = &stream->waiter;
    struct loop *loop = waiter->loop;
    const enum grants_verdict verdict =
        caller_check(loop, caller_of(waiter->req), GRANTS_RIGHT_READ,
                     subscriber_scope(watch_state_keys(stream->state)));

    if (!waiter->watches) {
        if (verdict != GRANTS_VERDICT_ALLOWED) {
            caller_refuse(waiter_take(waiter), loop, verdict, GRANTS_RIGHT_READ);
        }
        return verdict == GRANTS_VERDICT_ALLOWED;
    }
    int refusal;
    if (verdict == GRANTS_VERDICT_ALLOWED) {
        refusal = subscriber_check(&waiter->subscriber);
    } else {
        refusal = verdict == GRANTS_VERDICT_UNKNOWN ? SUBSCRIBER_UNKNOWN : SUBSCRIBER_DENIED;
    }
    if (refusal != 0) {
        waiter->status = refusal;
        stream_end(waiter, WAITING_DENIED);
    }
    return refusal == 0;
}

/* Sends one page of the initial state. The first page also starts the response, and subscribes to
 * the changes after its revision. */
static void state_read(void *owner, int status, struct watch_page *page)
{
    struct stream *stream = owner;
    struct waiter *waiter = &stream->waiter;
    struct loop *loop = waiter->loop;

    if (!state_is_permitted(stream)) {
        return;
    }
    if (status != 0 && !waiter->watches) {
        value_answer_error(waiter_take(waiter), loop, status);
        return;
    }
    if (status != 0) {
        waiter->status = REPLICA_BUSY;
        stream_end(waiter, WAITING_FAILED);
        return;
    }
    if (!waiter->watches &&
        !stream_begin(stream, watch_state_keys(stream->state), page->revision)) {
        return;
    }
    stream->state_sent = !watch_state_has_more(stream->state);
    if (stream->state_sent && page->revision == waiter_revision(waiter)) {
        /* All pages show the same revision, so no later event needs to be filtered. */
        stream->state = NULL;
    }
    if (page->n > 0) {
        stream_page(stream, page, stream->state == NULL ? WATCH_STATE : WATCH_PART);
    } else if (stream->state == NULL) {
        stream_progress(stream);
    } else {
        waiter_sent(waiter);
    }
}

void watch_stream_begin(h2o_req_t *req, struct loop *loop, const struct range_set *keys,
                        uint64_t after, uint64_t wait_ms, bool values, bool initial)
{
    struct stream *stream = waiter_new(req, loop, WAITER_OWNER_BYTES(stream));

    if (stream == NULL) {
        return;
    }
    stream->wait_ms = wait_ms;
    stream->values = values;
    if (initial) {
        stream->state = watch_state_new(req, loop, &keys->span, values, state_read, stream);
        watch_state_next(stream->state, STATE_KEYS, STATE_BYTES);
        return;
    }
    stream->waiter.subscriber.parts = keys;
    if (stream_begin(stream, &keys->span, after)) {
        /* Send an event id at once, so that a client that is disconnected early can resume from
         * here. */
        stream_progress(stream);
    }
}
