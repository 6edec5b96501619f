/* Serves GET /watch, and POST /watch, whose body continues the query. This file parses the query and runs long polls; watch_stream.c runs streams.
 * Runs on the loop's thread.
 *
 * Any node answers, from the changes that it has applied. A long poll ends with the first changes,
 * or with an empty list when it times out. A stream of server-sent events continues until the
 * client disconnects.
 *
 * The caller needs the right `watch` on all watched keys, for as long as it watches. To get the
 * existing keys first (?initial), it also needs the right `read`.
 *
 * Failure: a long poll gets an error response. A stream's last event says why it ends, and the
 * client may resume on another node after the last event id.
 */
#include "api/native/watch/watch.h"

#include "api/native/call.h"
#include "api/native/value_answer.h"
#include "api/native/watch/watch_keys.h"
#include "api/native/watch/watch_state.h"
#include "api/native/watch/watch_stream.h"
#include "api/native/watch/watch_text.h"
#include "api/native/watch/watchers.h"
#include "base/clock.h"
#include "document/json/text.h"
#include "front/http/endpoint.h"
#include "front/http/parameters.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/http/waiter.h"
#include "front/http/watcher_listing.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS     30000
#define WAIT_MS_MAX 600000
/* Limits on the existing keys that a long poll with ?initial returns. */
#define STATE_KEYS_MAX  10000
#define STATE_BYTES_MAX (4u << 20)

/* ---- Parsing the query parameters ---- */

struct watch_query {
    struct parameter_text key;
    struct parameter_texts prefixes;
    uint64_t after, wait_ms;
    bool initial, values;
};

enum { GIVEN_KEY = 1, GIVEN_PREFIX = 2, GIVEN_AFTER = 4, GIVEN_WAIT = 8 };

static const struct parameter watch_parameters[] = {
    {"key", PARAMETER_TEXT, offsetof(struct watch_query, key), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
    {"prefix", PARAMETER_TEXTS, offsetof(struct watch_query, prefixes), 0, TIERS_LONG_KEY_BYTES_MAX,
     NULL},
    {"after", PARAMETER_NUMBER, offsetof(struct watch_query, after), 0, UINT64_MAX - 1,
     "a revision"},
    {"wait", PARAMETER_DURATION, offsetof(struct watch_query, wait_ms), 0, WAIT_MS_MAX,
     "a duration of at most 10m, such as 500ms or 30s"},
    {.name = "initial", .kind = PARAMETER_FLAG, .at = offsetof(struct watch_query, initial)},
    {.name = "values", .kind = PARAMETER_FLAG, .at = offsetof(struct watch_query, values)},
};
static const struct parameter_list parameters = {
    "key, prefix, after, wait, initial and values", watch_parameters,
    sizeof(watch_parameters) / sizeof(watch_parameters[0])};

/* Always returns false. */
static bool query_refuse(h2o_req_t *req, struct loop *loop, const char *message)
{
    respond_error(req, loop, 400, "invalid_query", message, RESPOND_OUTCOME_NONE);
    return false;
}

/* Parses the header Last-Event-ID, which a browser sends when it reconnects. The header overrides
 * the parameter `after`. Returns false if it is not a number. */
static bool last_id_read(const h2o_req_t *req, uint64_t *ret_after, uint64_t *given)
{
    const h2o_iovec_t id = parts_header(req, "last-event-id");

    if (id.len == 0) {
        return true;
    }
    *given |= GIVEN_AFTER;
    return json_number_read(id.base, id.len, ret_after);
}

/* Returns the request's parameters: its query, and then the form in the body of a POST. Allocates
 * the arrays of `query` in `scratch`, as well as the result. */
static h2o_iovec_t query_prepare(const h2o_req_t *req, h2o_mem_pool_t *scratch,
                                 struct watch_query *query)
{
    h2o_iovec_t text = parts_query(req);
    size_t n_max = 1;

    if (req->entity.len > 0 && endpoint_method_is(req, "POST")) {
        text = h2o_concat(scratch, text, h2o_iovec_init(H2O_STRLIT("&")), req->entity);
    }
    for (size_t i = 0; i < text.len && n_max < WATCH_KEYS_PREFIXES_MAX; i++) {
        n_max += text.base[i] == '&';
    }
    query->prefixes.list = h2o_mem_alloc_pool(scratch, n_max * sizeof(*query->prefixes.list));
    query->prefixes.n_max = n_max;
    return text;
}

/* The texts of `query` are allocated in `scratch`. Returns false after sending an error response. */
static bool query_parse(h2o_req_t *req, struct loop *loop, h2o_mem_pool_t *scratch,
                        struct watch_query *query, uint64_t *ret_given)
{
    const h2o_iovec_t text = query_prepare(req, scratch, query);
    char error_text[URI_ERROR_BYTES];

    if (!parameters_parse_texts(&parameters, text.base, text.len,
                                h2o_mem_alloc_pool(scratch, text.len + 1), query, sizeof(*query),
                                ret_given, error_text)) {
        return query_refuse(req, loop, error_text);
    }
    if (!(*ret_given & GIVEN_KEY) == !(*ret_given & GIVEN_PREFIX)) {
        return query_refuse(req, loop,
                            "name either a key or a prefix: /watch?key=K or /watch?prefix=P");
    }
    if (query->initial && (*ret_given & GIVEN_AFTER)) {
        return query_refuse(req, loop, "initial begins with what is there: leave after out");
    }
    if (query->initial && query->prefixes.n > 1) {
        return query_refuse(
            req, loop,
            "initial takes one prefix: read several with POST /txn, and watch after its "
            "revision");
    }
    if (!last_id_read(req, &query->after, ret_given)) {
        return query_refuse(req, loop, "Last-Event-ID must be a revision");
    }
    return true;
}

/* Parses the request, and returns the keys to watch. The texts of `query` are not valid afterwards.
 * Returns NULL after sending an error response. */
static const struct range_set *keys_read(h2o_req_t *req, struct loop *loop,
                                         struct watch_query *query, uint64_t *ret_given)
{
    const struct range_set *keys = NULL;
    h2o_mem_pool_t scratch;

    if (req->entity.len > loop->server->options.max_body_bytes) {
        respond_error(req, loop, 413, "too_large", "the body is larger than max_body_bytes",
                      RESPOND_OUTCOME_NONE);
        return NULL;
    }
    h2o_mem_init_pool(&scratch);
    if (query_parse(req, loop, &scratch, query, ret_given)) {
        const bool is_key = *ret_given & GIVEN_KEY;
        keys = watch_keys_new(req, loop, is_key ? &query->key : query->prefixes.list,
                              is_key ? 1 : query->prefixes.n, !is_key);
    }
    h2o_mem_clear_pool(&scratch);
    return keys;
}

/* ---- Long polls ---- */

struct long_poll {
    struct waiter waiter;
    const struct range_set *keys;
    uint64_t after, until_ms;
    bool values;
};

static void poll_watch(h2o_req_t *req, struct loop *loop, const struct range_set *keys,
                       uint64_t after, uint64_t wait_ms, bool values);

static void poll_answer(h2o_req_t *req, struct loop *loop, struct watch_page *page, bool values)
{
    struct page_text *text = watch_text_of(loop->server->budget, page, WATCH_POLL, values);

    if (text == NULL) {
        respond_unavailable(req, loop, "busy", "there is no memory for the answer",
                            RESPOND_OUTCOME_NONE);
        return;
    }
    endpoint_send_blob(req, loop, (h2o_iovec_t){0}, text->blob, (h2o_iovec_t){0});
    page_text_release(text);
}

static void poll_deliver(struct waiter *waiter, struct watch_page *page)
{
    struct loop *loop = waiter->loop;

    watcher_seat_wake(waiter->subscriber.seat);
    poll_answer(waiter_take(waiter), loop, page,
                container_of(waiter, struct long_poll, waiter)->values);
}

static void poll_refuse(h2o_req_t *req, struct loop *loop, uint64_t revision, uint64_t oldest)
{
    value_answer_compacted(
        req, loop, oldest,
        revision > subscriber_applied(loop)
            ? "this cluster has not reached revision %" PRIu64 ": list the keys anew"
            : "the changes after revision %" PRIu64 " are gone: list the keys anew",
        revision);
}

/* The state of a long poll while this node catches up with the leader. It is allocated in the
 * request's memory pool. */
struct catching_up {
    struct runner runner;
    const struct long_poll *poll;
};

/* Restarts the long poll after this node has caught up with the leader. If the client's revision is
 * still in the future, the cluster has never reached it, and the response is 410. */
static void caught_up(struct runner *runner)
{
    const struct long_poll *poll = container_of(runner, struct catching_up, runner)->poll;
    struct loop *loop = runner->loop;
    uint64_t now = clock_now_ms();

    if (native_call_failed(runner, false)) {
        return;
    }
    if (poll->after > subscriber_applied(loop)) {
        poll_refuse(request_take(runner->request), loop, poll->after, 0);
    } else {
        poll_watch(request_take(runner->request), loop, poll->keys, poll->after,
                   poll->until_ms > now ? poll->until_ms - now : 0, poll->values);
    }
}

/* Handles a long poll whose `after` is a revision that this node has not applied yet: redirects the
 * client to the leader, or catches up with the leader and then calls caught_up(). */
static void leader_ask(struct long_poll *poll)
{
    struct loop *loop = poll->waiter.loop;
    struct catching_up *catching = native_call_new(
        waiter_take(&poll->waiter), loop, &(struct uri_query){.level = URI_LEVEL_CONSISTENT},
        RUNNER_OWNER_BYTES(catching), caught_up);

    if (catching != NULL) {
        catching->poll = poll;
        kv_catch_up(&catching->runner.call);
        runner_run(&catching->runner);
    }
}

static void poll_end(struct waiter *waiter, enum waiting_end end)
{
    struct loop *loop = waiter->loop;
    uint64_t revision = waiter_revision(waiter), oldest = waiter->oldest;
    const char *code, *message;

    if (end == WAITING_TIME_OVER || end == WAITING_STOPPING) {
        endpoint_print(waiter_take(waiter), loop, 200, "{\"revision\":%" PRIu64 ",\"events\":[]}\n",
                       revision);
    } else if (end == WAITING_COMPACTED) {
        poll_refuse(waiter_take(waiter), loop, revision, oldest);
    } else if (end == WAITING_DENIED) {
        waiter_refuse(waiter);
    } else if (end == WAITING_AHEAD) {
        leader_ask(container_of(waiter, struct long_poll, waiter));
    } else {
        waiter_error(waiter, end, &code, &message);
        respond_unavailable(waiter_take(waiter), loop, code, message, RESPOND_OUTCOME_NONE);
    }
}

/* Starts a long poll for the changes after revision `after`, and lists it among this node's
 * watchers. */
static void poll_watch(h2o_req_t *req, struct loop *loop, const struct range_set *keys,
                       uint64_t after, uint64_t wait_ms, bool values)
{
    static const struct waiter_type poll_type = {.deliver = poll_deliver, .end = poll_end};
    const struct watcher_delivery_report *delivery = watcher_listing_delivery(req);

    if (delivery != NULL && delivery->is_last && delivery->run != 0) {
        watchers_sign_off(req, loop, delivery);
    }
    struct long_poll *poll = waiter_new(req, loop, WAITER_OWNER_BYTES(poll));
    if (poll == NULL) {
        return;
    }
    poll->keys = poll->waiter.subscriber.parts = keys;
    poll->after = after;
    poll->values = values;
    poll->waiter.subscriber.text = SUBSCRIBER_SHARED_TEXT;
    poll->waiter.subscriber.omits_values = !values;
    poll->until_ms = clock_now_ms() + wait_ms;
    if (waiter_begin(&poll->waiter, &poll_type, &keys->span, after, wait_ms)) {
        subscriber_list(&poll->waiter.subscriber, watcher_listing_client(req),
                        WATCHER_REGISTRY_NATIVE, true, delivery);
        waiter_ready(&poll->waiter);
    }
}

/* ---- Long polls with ?initial: all existing keys in one response ---- */

static void state_read(struct runner *runner)
{
    const struct kv_page *page = &runner->call.page;
    char head[64];

    /* native_call_failed() normally adds response headers that tell how old this node's data is.
     * Setting stale.index to 0 suppresses these headers. */
    runner->call.stale.index = 0;
    if (native_call_failed(runner, false)) {
        return;
    }
    if (page->more) {
        kv_call_answered(&runner->call);
        respond_error(request_take(runner->request), runner->loop, 413, "too_large",
                      "there are more than 10000 keys or 4 MiB: ask for a stream, with Accept: "
                      "text/event-stream",
                      RESPOND_OUTCOME_NONE);
        return;
    }
    snprintf(head, sizeof(head), "{\"revision\":%" PRIu64 ",\"events\":[", page->revision);
    native_call_answer(runner, h2o_iovec_init(head, strlen(head)), blob_retain(page->blob),
                       h2o_iovec_init(H2O_STRLIT("]}\n")));
}

/* Answers a long poll with ?initial: reads the existing keys from this node's state, and sends them
 * as put events. */
static void poll_state(h2o_req_t *req, struct loop *loop, const struct range_keys *keys,
                       bool values)
{
    struct runner *runner = native_call_new(
        req, loop, &(struct uri_query){.level = URI_LEVEL_STALE}, sizeof(*runner), state_read);

    if (runner == NULL) {
        return;
    }
    struct kv_range range = watch_state_range(keys);
    range.keys_only = !values;
    range.limit = STATE_KEYS_MAX;
    kv_range(&runner->call, &range,
             &(struct kv_list){.encode = values ? watch_text_listed : watch_text_listed_key,
                               .bytes_enough = STATE_BYTES_MAX,
                               .bytes_max = SIZE_MAX});
    runner_run(runner);
}

/* ---- Validating a request, and starting a long poll or a stream ---- */

void watch_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct watch_query query = {.wait_ms = WAIT_MS, .values = true};
    uint64_t given, after;
    bool is_head = endpoint_method_is(req, "HEAD");

    const struct range_set *keys = keys_read(req, loop, &query, &given);
    if (keys == NULL) {
        return;
    }
    after = given & GIVEN_AFTER ? query.after : UINT64_MAX;
    query.initial = query.initial && !(given & GIVEN_AFTER);
    for (size_t i = 0; i < keys->n; i++) {
        const struct grants_scope scope = subscriber_scope(&keys->parts[i]);
        if (!caller_may(req, loop, GRANTS_RIGHT_WATCH, scope) ||
            (query.initial && !caller_may(req, loop, GRANTS_RIGHT_READ, scope))) {
            return;
        }
    }
    if (query.initial && loop_state_age_ms(loop) > waiting_lag_ms_max(loop)) {
        respond_unavailable(req, loop, "no_leader",
                            "this node knows no leader, or lags far behind it: its keys may be old",
                            RESPOND_OUTCOME_NONE);
        return;
    }
    if (!preferences_choose(req, WATCH_STREAM_TYPE)) {
        if (query.initial) {
            poll_state(req, loop, &keys->span, query.values);
        } else {
            poll_watch(req, loop, keys, after, is_head ? 0 : query.wait_ms, query.values);
        }
        return;
    }
    query.wait_ms = given & GIVEN_WAIT ? query.wait_ms : UINT64_MAX;
    if (is_head) {
        endpoint_send(req, loop, 200, WATCH_STREAM_TYPE, NULL, 0);
    } else {
        watch_stream_begin(req, loop, keys, after, query.wait_ms, query.values, query.initial);
    }
}
