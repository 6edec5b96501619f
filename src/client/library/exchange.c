/* Sends one HTTP request with libcurl, and receives the response. Runs on the client's thread, and
 * blocks. Small requests use HTTP/2 (by ALPN, or without TLS by prior knowledge). Requests with a
 * large body use HTTP/1.1.
 *
 * Over HTTP/1.1 the client sends "Expect: 100-continue". The server can then refuse a body that is
 * too large, or name the leader, before the client sends the body. Over HTTP/2 some servers reset
 * the stream if a body is far above their limit. The client could not tell that from a broken
 * connection: it would try again, and would not know the outcome.
 *
 * libcurl keeps connections open and reuses them. If a reused connection turns out to be dead,
 * libcurl repeats the request on a new one. Therefore `sent` and `resent` are set by libcurl's
 * "about to send" callback, not by the result of the last attempt.
 *
 * A proxy without TLS may speak only one version of HTTP. If its response proves that it could not
 * parse a request, the client resends the request in the other version, and keeps using that
 * version.
 */
#include "client/library/exchange.h"

#include "base/array.h"
#include "base/clock.h"
#include "base/number.h"
#include "client/library/connector.h"
#include "client/library/exchange_headers.h"
#include "client/library/handshake.h"
#include "client/library/revocation.h"
#include "tierkv/client.h"

#include <assert.h>
#include <curl/curl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#define HTTP2_BODY_BYTES_MAX ((size_t)1 << 20)

/* The longest wait in curl_multi_poll(). This is only a safeguard, since libcurl wakes up for its
 * own timeouts. */
#define POLL_MS_MAX 1000

#define PROBE_MS_MAX 2000
/* From this size on, a body may take long to leave the kernel's buffer. */
#define SLOW_BODY_BYTES_MIN 8192

/* Remembers an endpoint without TLS that speaks only HTTP/1.1, or only HTTP/2. */
struct dialect {
    char endpoint[ENDPOINT_BYTES_MAX]; /* Empty if no such endpoint is known */
    bool is_http1;
};

struct exchange {
    CURL *curl;
    CURLM *multi; /* Owns the connections */
    int bell;     /* An eventfd that exchange_cancel() writes, to interrupt the wait */
    _Atomic bool cancelled;
    /* A second exchange, for a probe while a request runs. NULL until first needed. */
    struct exchange *_Atomic second;
    bool is_second;
    /* libcurl is older than 8.0, and cannot reuse a connection for HTTP/2 with prior knowledge. See
     * version_and_reuse(). */
    bool reuse_broken;
    /* The endpoint whose HTTP/2 connection is known to work; empty if there is none */
    char kept[ENDPOINT_BYTES_MAX];
    int kept_fd;                 /* The socket of that connection */
    uint64_t round_trip_ms;      /* Of the newest connection */
    exchange_resolver *resolver; /* Custom DNS resolver, or NULL to use libcurl's */
    struct connector connector;
    struct dialect dialect;
    const struct credentials *credentials;
    char detail[CURL_ERROR_SIZE]; /* libcurl's text for the last failure */
    char cause[700];              /* Explanation of the last TLS failure, for the user */
};

/* The state of a running request, which libcurl's callbacks update. */
struct reception {
    const struct exchange_request *request;
    struct exchange *exchange;
    CURL *curl;
    uint64_t end_ms;
    struct exchange_progress progress;
    uint64_t steps; /* A sum of all that counts as a move of `progress`, at its last update */
    int fd;         /* The socket that the connector has opened; negative if none */
    char *body;
    size_t length, capacity;
    size_t received; /* Total body bytes, including those passed to the request's `sink` */
    bool no_memory, too_long, sent, sent_on_kept, resent, passed_on, stopped, held_back, probed;
};

static pthread_once_t global_once = PTHREAD_ONCE_INIT;
static CURLcode global_status;

static void global_open(void)
{
    global_status = curl_global_init(CURL_GLOBAL_DEFAULT);
}

int exchange_open(const struct credentials *credentials, struct exchange **ret_exchange)
{
    pthread_once(&global_once, global_open);
    struct exchange *exchange = calloc(1, sizeof(*exchange));
    if (exchange == NULL) {
        return TIERKV_NO_MEMORY;
    }
    if (global_status == CURLE_OK) {
        exchange->curl = curl_easy_init();
        exchange->multi = curl_multi_init();
    }
    exchange->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (exchange->curl == NULL || exchange->multi == NULL || exchange->bell < 0) {
        exchange_close(exchange);
        return TIERKV_NO_MEMORY;
    }
    exchange->reuse_broken = curl_version_info(CURLVERSION_NOW)->version_num < 0x080000;
    exchange->credentials = credentials;
    *ret_exchange = exchange;
    return 0;
}

int exchange_open_second(const struct exchange *model, struct exchange **ret_exchange)
{
    const int status = exchange_open(model->credentials, ret_exchange);
    if (status == 0) {
        (*ret_exchange)->is_second = true;
        (*ret_exchange)->resolver = model->resolver;
        (*ret_exchange)->dialect = model->dialect;
    }
    return status;
}

void exchange_close(struct exchange *exchange)
{
    if (exchange == NULL) {
        return;
    }
    exchange_close(exchange->second);
    curl_easy_cleanup(exchange->curl);
    curl_multi_cleanup(exchange->multi);
    if (exchange->bell >= 0) {
        close(exchange->bell);
    }
    free(exchange);
}

void exchange_resolver_set(struct exchange *exchange, exchange_resolver *resolver)
{
    exchange->resolver = resolver;
}

bool exchange_is_connected(const struct exchange *exchange, const char *endpoint)
{
    return strcmp(endpoint_address(exchange->kept), endpoint_address(endpoint)) == 0;
}

bool exchange_disconnect(struct exchange *exchange)
{
    CURLM *fresh = curl_multi_init();
    if (fresh == NULL) {
        return false;
    }
    curl_multi_cleanup(exchange->multi);
    exchange->multi = fresh;
    exchange->kept[0] = '\0';
    return exchange->second == NULL || exchange_disconnect(exchange->second);
}

void exchange_cancel(struct exchange *exchange)
{
    atomic_store(&exchange->cancelled, true);
    eventfd_write(exchange->bell, 1);
    if (exchange->second != NULL) {
        exchange_cancel(exchange->second);
    }
}

bool exchange_cancelled(const struct exchange *exchange)
{
    return atomic_load(&exchange->cancelled);
}

/* libcurl calls this before each attempt to send the request. Records the attempt, and prevents a
 * second one if the request is unsafe to repeat (`fragile`). */
static int on_sending(void *context, char *, char *, int, int)
{
    struct reception *reception = context;
    if (reception->sent && reception->request->fragile) {
        reception->held_back = true;
        return CURL_PREREQFUNC_ABORT;
    }
    long n_new = 0;
    curl_easy_getinfo(reception->curl, CURLINFO_NUM_CONNECTS, &n_new);
    reception->resent = reception->sent;
    reception->sent = true;
    reception->sent_on_kept |= n_new == 0;
    return CURL_PREREQFUNC_OK;
}

/* Whether `body` is an error response of a TierKV node. This matches the exact formatting instead
 * of parsing, because gateways send similar JSON errors. */
static bool is_node_error(const char *target, const char *body)
{
    int n = 0;
    if (strncmp(target, "/v3/", 4) == 0 && strstr(body, ",\"details\":[]}") != NULL) {
        return true;
    }
    (void)sscanf(body, "{\"error\":{\"code\":\"%*1[a-z]%*[a-z0-9_]\",\"message\":\"%n", &n);
    return n > 0 && strstr(body + n, "}\n") != NULL;
}

/* Sends a GET request on a second connection, without disturbing the running request. The response
 * body is discarded. */
static struct exchange_answer second_ask(struct exchange *exchange, const char *endpoint,
                                         const char *target, uint64_t timeout_ms)
{
    struct exchange *second = exchange->second;
    if (second == NULL) {
        if (exchange_open_second(exchange, &second) != 0) {
            return (struct exchange_answer){.failure = EXCHANGE_NO_MEMORY};
        }
        exchange->second = second;
    }
    struct exchange_answer answer = {.failure = EXCHANGE_CANCELLED};
    if (!exchange_cancelled(exchange)) {
        exchange_run(second,
                     &(struct exchange_request){.method = "GET",
                                                .endpoint = endpoint,
                                                .target = target,
                                                .timeout_ms = timeout_ms,
                                                .connect_timeout_ms = timeout_ms},
                     &answer);
    }
    exchange_answer_free(&answer);
    return answer;
}

/* Whether the response comes from a TierKV node, and not from a proxy or another server. `body` may
 * be NULL.
 *
 * A 2xx response without a node's headers may have passed a gateway that strips them. To test that,
 * this sends an invalid request, which must return a node's error that lacks the headers too. The
 * result is not cached, because the gateway may start to serve its own page at any time.
 */
static bool is_from_node(struct reception *reception, long status, const char *body)
{
    const struct exchange_request *request = reception->request;
    struct exchange *exchange = reception->exchange;
    if (reception->passed_on || exchange_headers_show_node(reception->curl)) {
        return true;
    }
    if (status / 100 != 2) {
        return body != NULL && is_node_error(request->target, body);
    }
    const char *type = exchange_header(reception->curl, "Content-Type");
    const uint64_t now_ms = clock_now_ms();
    if (exchange->is_second || reception->probed || now_ms >= reception->end_ms ||
        (type != NULL && strcasestr(type, "html") != NULL)) {
        return false;
    }
    reception->probed = true;
    const struct exchange_answer answer =
        second_ask(exchange, request->endpoint, "/key/probe?level=probe",
                   number_min(reception->end_ms - now_ms, request->connect_timeout_ms));
    return answer.failure == EXCHANGE_ANSWERED &&
           !exchange_headers_show_node(exchange->second->curl);
}

static size_t on_body(char *bytes, size_t unit, size_t count, void *context)
{
    struct reception *reception = context;
    size_t length = unit * count;
    long status = 0;

    reception->received += length;
    if (reception->request->sink != NULL &&
        curl_easy_getinfo(reception->curl, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK &&
        status / 100 == 2 && is_from_node(reception, status, NULL)) {
        reception->passed_on = true;
        reception->stopped =
            reception->request->sink(reception->request->context, bytes, length) != 0;
        return reception->stopped ? CURL_WRITEFUNC_ERROR : length;
    }
    if (length > EXCHANGE_BODY_BYTES_MAX - reception->length) {
        reception->too_long = true;
        return CURL_WRITEFUNC_ERROR;
    }
    if (!array_reserve(&reception->body, &reception->capacity, reception->length + length + 1)) {
        reception->no_memory = true;
        return CURL_WRITEFUNC_ERROR;
    }
    if (length > 0) {
        memcpy(reception->body + reception->length, bytes, length);
    }
    reception->length += length;
    reception->body[reception->length] = '\0';
    return length;
}

/* Translates libcurl's result code. Unknown codes count as a broken connection, because versions of
 * libcurl use different codes for that. handshake.c later picks out the TLS errors among them. */
static enum exchange_failure curl_code_translate(CURLcode code, const struct reception *reception)
{
    if (reception->no_memory) {
        return EXCHANGE_NO_MEMORY;
    }
    if (reception->too_long) {
        return EXCHANGE_PROTOCOL;
    }
    if (reception->stopped) {
        return EXCHANGE_STOPPED;
    }
    switch (code) {
    case CURLE_OK:
        return EXCHANGE_ANSWERED;
    case CURLE_OPERATION_TIMEDOUT:
        return EXCHANGE_TIMEOUT;
    case CURLE_OUT_OF_MEMORY:
        return EXCHANGE_NO_MEMORY;
    case CURLE_ABORTED_BY_CALLBACK:
        return EXCHANGE_CANCELLED;
    case CURLE_WEIRD_SERVER_REPLY:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_BAD_CONTENT_ENCODING:
        return EXCHANGE_PROTOCOL;
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_CONNECT:
    case CURLE_INTERFACE_FAILED:
    case CURLE_URL_MALFORMAT:
        /* If the request was already sent, a reused connection broke and libcurl could not open a
         * new one. */
        return reception->sent ? EXCHANGE_BROKEN : EXCHANGE_UNREACHABLE;
    default:
        return EXCHANGE_BROKEN;
    }
}

static const char *failure_text(enum exchange_failure failure, CURLcode code,
                                const struct reception *reception)
{
    if (failure == EXCHANGE_NO_MEMORY) {
        return "out of memory";
    }
    if (reception->too_long) {
        return "the answer is too long";
    }
    if (code == CURLE_UNSUPPORTED_PROTOCOL) {
        return "the answer is not HTTP: is this a node's address for clients?";
    }
    return curl_easy_strerror(code);
}

static bool is_cautious(const struct exchange_request *request)
{
    return request->cautious || request->body_len > HTTP2_BODY_BYTES_MAX;
}

/* Chooses the version of HTTP, and whether to reuse a connection. A connection is reused only if it
 * is known to work.
 *
 * libcurl 7.88 fails if it is asked for HTTP/2 with prior knowledge and finds an open connection.
 * So with that release, reuse asks for CURL_HTTP_VERSION_2_0 instead. If the connection has died,
 * the new one then begins with an upgrade from HTTP/1.1.
 */
static bool version_and_reuse(struct exchange *exchange, const struct exchange_request *request)
{
    const bool has_dialect = strcmp(exchange->dialect.endpoint, request->endpoint) == 0;
    const bool is_http1 = has_dialect ? exchange->dialect.is_http1 : is_cautious(request);
    /* A "cautious" request (one with a large body, or with that flag) prefers HTTP/1.1. It gets a
     * single-use connection, because the open ones may speak another HTTP version. With libcurl
     * before 8.0, a server that speaks only HTTP/2 also gets single-use connections, because the
     * upgrade from HTTP/1.1 would fail there. */
    const bool is_single =
        is_cautious(request) || (has_dialect && !is_http1 && exchange->reuse_broken);
    const bool kept = !is_single && strcmp(exchange->kept, request->endpoint) == 0;
    long version = CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;
    if (is_http1) {
        version = CURL_HTTP_VERSION_1_1;
    } else if (endpoint_is_tls(request->endpoint)) {
        version = CURL_HTTP_VERSION_2TLS;
    } else if (kept && exchange->reuse_broken) {
        version = CURL_HTTP_VERSION_2_0;
    }
    return curl_easy_setopt(exchange->curl, CURLOPT_HTTP_VERSION, version) == CURLE_OK &&
           curl_easy_setopt(exchange->curl, CURLOPT_FRESH_CONNECT, kept ? 0L : 1L) == CURLE_OK &&
           curl_easy_setopt(exchange->curl, CURLOPT_FORBID_REUSE, is_single ? 1L : 0L) == CURLE_OK;
}

/* Sets the request's timeout. A body that is streamed to `sink` may take any time, so it gets only
 * an idle timeout. */
static bool time_limit(CURL *curl, const struct exchange_request *request)
{
    if (request->sink == NULL) {
        return curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms) == CURLE_OK;
    }
    long seconds = (long)((request->timeout_ms + 999) / 1000);
    return curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, seconds) == CURLE_OK;
}

/* Sets every option that depends on the request. Returns false if out of memory. */
static bool exchange_prepare(struct exchange *exchange, const struct exchange_request *request,
                             const char *url, struct curl_slist *headers,
                             struct reception *reception)
{
    CURL *curl = exchange->curl;
    bool good = true;

    curl_easy_reset(curl); /* The reset keeps open connections */
    good &= curl_easy_setopt(curl, CURLOPT_URL, url) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers) == CURLE_OK;
    good &= version_and_reuse(exchange, request);
    good &= curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, exchange->detail) == CURLE_OK;
    if (endpoint_is_tls(request->endpoint)) {
        good &= handshake_prepare(curl, exchange->credentials);
    }
    good &= curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_NOPROXY, "*") == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_USERAGENT, "tierkv/" TIERKV_VERSION) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L) == CURLE_OK;
#if LIBCURL_VERSION_NUM >= 0x075700
    /* Without this option, libcurl waits for a pending DNS lookup even after the timeout. */
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
#endif
    good &= time_limit(curl, request);
    good &= curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)request->connect_timeout_ms) ==
            CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_WRITEDATA, reception) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_sending) == CURLE_OK;
    good &= curl_easy_setopt(curl, CURLOPT_PREREQDATA, reception) == CURLE_OK;
    if (request->body != NULL) {
        good &= curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                                 (curl_off_t)request->body_len) == CURLE_OK;
        good &= curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body) == CURLE_OK;
    }
    return good;
}

/* Updates reception->progress, and runs the request's `look`. Returns like that callback. */
static uint64_t look_run(struct reception *reception)
{
    const struct exchange_request *request = reception->request;
    struct exchange_progress *progress = &reception->progress;
    if (request->look == NULL) {
        return POLL_MS_MAX;
    }
    curl_off_t uploaded = 0;
    curl_easy_getinfo(reception->curl, CURLINFO_SIZE_UPLOAD_T, &uploaded);
    const bool is_connected = reception->fd >= 0 || reception->sent;
    uint64_t steps = (uint64_t)uploaded + reception->received + is_connected + reception->sent;
    if (uploaded >= SLOW_BODY_BYTES_MIN) {
        steps += connector_acknowledged(reception->fd >= 0 ? reception->fd
                                                           : reception->exchange->kept_fd);
    }
    if (steps != reception->steps) {
        reception->steps = steps;
        progress->n_moves++;
        progress->moved_ms = clock_now_ms();
    }
    progress->is_connected = is_connected;
    progress->is_sent = reception->sent;
    progress->has_received = reception->received > 0;
    progress->uploaded_bytes = (size_t)uploaded;
    progress->round_trip_ms = is_connected ? reception->exchange->round_trip_ms : 0;
    return request->look(request->look_context, progress);
}

/* Like curl_easy_perform(), but exchange_cancel() or the request's `look` can end the transfer.
 *
 * Over HTTP/2, libcurl 7.88 may hold back the end of a response that it has already read, and then
 * wait for the socket. So the poll timeout restarts at 1 ms whenever data arrives.
 */
static CURLcode perform(struct exchange *exchange, struct reception *reception)
{
    CURLcode code = CURLE_ABORTED_BY_CALLBACK;
    CURLMcode status = curl_multi_add_handle(exchange->multi, exchange->curl);
    int running = 1, wait_ms = 1;
    struct curl_waitfd bell = {.fd = exchange->bell, .events = CURL_WAIT_POLLIN};

    while (status == CURLM_OK && !exchange_cancelled(exchange)) {
        size_t received = reception->received;
        const size_t n_addresses = exchange->connector.n_addresses;
        status = curl_multi_perform(exchange->multi, &running);
        if (status != CURLM_OK || running == 0) {
            break;
        }
        if (exchange->connector.n_addresses > n_addresses) {
            continue; /* Do not poll: libcurl 7.88 sets no timer for trying the next address */
        }
        const uint64_t look_ms = look_run(reception);
        if (look_ms == 0) {
            /* Close the connection. Only that reliably tells the server that the client has stopped
             * waiting. */
            curl_easy_setopt(exchange->curl, CURLOPT_FORBID_REUSE, 1L);
            code = CURLE_OPERATION_TIMEDOUT;
            break;
        }
        wait_ms = reception->received > received ? 1 : 2 * wait_ms;
        wait_ms = wait_ms < POLL_MS_MAX ? wait_ms : POLL_MS_MAX;
        status = curl_multi_poll(exchange->multi, &bell, 1,
                                 (int)number_min((uint64_t)wait_ms, look_ms), NULL);
    }
    if (status != CURLM_OK) {
        code = CURLE_OUT_OF_MEMORY;
    } else if (running == 0) {
        int left;
        const CURLMsg *message = curl_multi_info_read(exchange->multi, &left);
        code = message != NULL ? message->data.result : CURLE_OUT_OF_MEMORY;
    }
    curl_multi_remove_handle(exchange->multi, exchange->curl);
    return reception->held_back ? CURLE_GOT_NOTHING : code;
}

/* Returns the time until `end_ms`, but at least 1 ms, because libcurl treats 0 as no timeout. */
static uint64_t ms_until(uint64_t end_ms)
{
    const uint64_t now_ms = clock_now_ms();
    return end_ms > now_ms ? end_ms - now_ms : 1;
}

static bool dial_goes_on(void *context)
{
    struct reception *reception = context;
    return !exchange_cancelled(reception->exchange) && look_run(reception) != 0;
}

/* Runs the transfer. If libcurl needs a new connection, opens that connection and
 * runs the transfer again: see connector.h. */
static CURLcode connect_and_perform(struct exchange *exchange, struct reception *reception)
{
    const struct exchange_request *request = reception->request;
    struct connector *connector = &exchange->connector;
    const uint64_t end_ms = clock_now_ms() + request->timeout_ms;
    connector_begin(connector, exchange->curl);
    CURLcode code = perform(exchange, reception);
    if (code != CURLE_COULDNT_CONNECT || connector->n_addresses == 0) {
        return code;
    }
    const uint64_t dialed_ms = clock_now_ms();
    code = connector_dial(connector, number_min(request->connect_timeout_ms, ms_until(end_ms)),
                          dial_goes_on, reception);
    if (code == CURLE_ABORTED_BY_CALLBACK && !exchange_cancelled(exchange)) {
        return CURLE_OPERATION_TIMEDOUT;
    }
    if (code != CURLE_OK) {
        return code;
    }
    exchange->round_trip_ms = clock_now_ms() - dialed_ms;
    reception->fd = connector->fd;
    if (request->sink == NULL) {
        curl_easy_setopt(exchange->curl, CURLOPT_TIMEOUT_MS, (long)ms_until(end_ms));
    }
    curl_easy_setopt(exchange->curl, CURLOPT_FRESH_CONNECT, 1L);
    code = perform(exchange, reception);
    connector_end(connector);
    return code;
}

static CURLcode resolve_and_perform(struct exchange *exchange, struct reception *reception)
{
    if (exchange->resolver == NULL) {
        return connect_and_perform(exchange, reception);
    }
    const struct exchange_request *request = reception->request;
    /* `look` cannot run during this lookup, so leave time for other endpoints. */
    const uint64_t limit_ms = request->connect_timeout_ms / (request->look != NULL ? 3 : 1);
    struct curl_slist found = {.data = exchange->resolver(endpoint_address(request->endpoint),
                                                          limit_ms, &exchange->cancelled)};
    if (found.data == NULL) {
        return exchange_cancelled(exchange) ? CURLE_ABORTED_BY_CALLBACK
                                            : CURLE_COULDNT_RESOLVE_HOST;
    }
    curl_easy_setopt(exchange->curl, CURLOPT_RESOLVE, *found.data != '\0' ? &found : NULL);
    const CURLcode code = connect_and_perform(exchange, reception);
    curl_easy_setopt(exchange->curl, CURLOPT_RESOLVE, NULL);
    free(found.data);
    return code;
}

/* Checks whether a broken connection was really a TLS failure, and if so corrects `answer`.
 *
 * With TLS 1.3, the client sends its request before it learns that its certificate was refused. The
 * server has not read that request, so only an earlier attempt on a reused connection counts as
 * sent.
 */
static void detect_tls_failure(struct exchange *exchange, CURLcode code,
                               struct reception *reception, struct exchange_answer *answer)
{
    const enum handshake_fault fault = handshake_judge(
        code, exchange->detail, exchange->credentials, exchange->cause, sizeof(exchange->cause));
    if (fault != HANDSHAKE_NO_FAULT) {
        answer->failure = fault == HANDSHAKE_PLAIN ? EXCHANGE_NOT_TLS : EXCHANGE_TLS;
        answer->cause = exchange->cause;
        reception->sent = reception->sent_on_kept;
    }
}

static void tls_refusal_find(struct reception *reception, struct exchange_answer *answer)
{
    if (answer->status == 400 && answer->body != NULL &&
        strstr(answer->body, "{\"error\":{\"code\":\"tls_required\"") == answer->body) {
        exchange_answer_free(answer);
        *answer = (struct exchange_answer){
            .failure = EXCHANGE_ONLY_TLS,
            .cause = "this port requires TLS; write https:// before the endpoint, and name the "
                     "cluster's authority"};
        reception->sent = reception->sent_on_kept;
    }
}

/* Sends the request in one HTTP version, and fills *ret_answer. Sets *ret_sent_on_kept if the
 * request went out on a reused connection. Returns libcurl's result. */
static CURLcode request_send(struct exchange *exchange, const struct exchange_request *request,
                             struct exchange_answer *ret_answer, bool *ret_sent_on_kept)
{
    CURLcode code = CURLE_OUT_OF_MEMORY;
    struct reception reception = {.request = request,
                                  .exchange = exchange,
                                  .curl = exchange->curl,
                                  .end_ms = clock_now_ms() + request->timeout_ms,
                                  .progress.moved_ms = clock_now_ms(),
                                  .fd = -1};
    struct exchange_answer answer = {.failure = EXCHANGE_NO_MEMORY, .cause = "out of memory"};
    struct curl_slist *headers = exchange_headers_make(
        request, exchange->credentials, is_cautious(request) && request->body_len > 0);
    char *url = NULL;
    const bool is_tls = endpoint_is_tls(request->endpoint);

    assert(request->timeout_ms > 0);
    if (headers == NULL ||
        asprintf(&url, "%s%s%s", is_tls ? "" : "http://", request->endpoint, request->target) < 0) {
        url = NULL;
        goto out;
    }
    if (is_tls && !revocation_is_supported()) {
        answer.failure = EXCHANGE_TLS;
        answer.cause = "this libcurl cannot check revocations; use one that is built with OpenSSL";
        goto out;
    }
    if (!exchange_prepare(exchange, request, url, headers, &reception)) {
        goto out;
    }
    exchange->detail[0] = '\0';
    code = resolve_and_perform(exchange, &reception);
    answer.failure = curl_code_translate(code, &reception);
    answer.cause = failure_text(answer.failure, code, &reception);
    if (is_tls && answer.failure == EXCHANGE_BROKEN) {
        detect_tls_failure(exchange, code, &reception, &answer);
    }
    if (!is_cautious(request)) {
        snprintf(exchange->kept, sizeof(exchange->kept), "%s",
                 answer.failure == EXCHANGE_ANSWERED ? request->endpoint : "");
        exchange->kept_fd = reception.fd >= 0 ? reception.fd : exchange->kept_fd;
    }
    if (answer.failure == EXCHANGE_ANSWERED) {
        curl_easy_getinfo(exchange->curl, CURLINFO_RESPONSE_CODE, &answer.status);
        exchange_headers_read(exchange->curl, &answer);
        answer.body = reception.body;
        answer.body_len = reception.length;
        reception.body = NULL;
        if (!is_from_node(&reception, answer.status, answer.body)) {
            exchange_answer_free(&answer);
            answer.failure = EXCHANGE_FOREIGN;
        }
        tls_refusal_find(&reception, &answer);
    }
out:
    answer.sent = reception.sent;
    answer.resent = reception.resent;
    answer.passed_on = reception.passed_on;
    free(reception.body);
    free(url);
    curl_slist_free_all(headers);
    *ret_answer = answer;
    *ret_sent_on_kept = reception.sent_on_kept;
    return code;
}

/* Tests whether the server answers the HTTP/2 connection preface with an HTTP/1 response. A port
 * that requires TLS gives such a response too. libcurl exposes such a response only for an HTTP/1
 * request, so the preface is sent as that request's method. */
static bool lacks_http2(struct exchange *exchange, const struct exchange_request *request)
{
    const uint64_t timeout_ms = number_min(request->connect_timeout_ms, PROBE_MS_MAX);
    const struct exchange_request probe = {.method = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
                                           .endpoint = request->endpoint,
                                           .target = "/",
                                           .timeout_ms = timeout_ms,
                                           .connect_timeout_ms = timeout_ms,
                                           .is_anonymous = true,
                                           .cautious = true};
    struct exchange_answer answer;
    long status = 0;
    request_send(exchange, &probe, &answer, &(bool){false});
    exchange_answer_free(&answer);
    curl_easy_getinfo(exchange->curl, CURLINFO_RESPONSE_CODE, &status);
    return status != 0;
}

/* Sends the request, and sends it again if the server lacks the first version of HTTP. */
static void versions_try(struct exchange *exchange, const struct exchange_request *request,
                         struct exchange_answer *ret_answer)
{
    const uint64_t end_ms = clock_now_ms() + request->timeout_ms;
    struct dialect *dialect = &exchange->dialect;
    bool was_sent;
    const CURLcode code = request_send(exchange, request, ret_answer, &was_sent);
    const bool lacks_http1 = code == CURLE_UNSUPPORTED_PROTOCOL;
    if (endpoint_is_tls(request->endpoint) ||
        !(lacks_http1 || ret_answer->failure == EXCHANGE_BROKEN)) {
        return;
    }
    if (strcmp(dialect->endpoint, request->endpoint) == 0) {
        /* Forget the remembered HTTP version, since the proxy may have been reconfigured. */
        dialect->endpoint[0] = exchange->kept[0] = '\0';
        return;
    }
    if (!lacks_http1 && (was_sent || is_cautious(request) || !lacks_http2(exchange, request))) {
        return;
    }
    const struct exchange_answer first = *ret_answer;
    struct exchange_request again = *request;
    again.timeout_ms = ms_until(end_ms);
    snprintf(dialect->endpoint, sizeof(dialect->endpoint), "%s", request->endpoint);
    dialect->is_http1 = !lacks_http1;
    request_send(exchange, &again, ret_answer, &(bool){false});
    ret_answer->sent |= was_sent;
    ret_answer->resent |= was_sent;
    if (lacks_http1 && ret_answer->failure == EXCHANGE_BROKEN && !ret_answer->passed_on) {
        dialect->endpoint[0] = '\0'; /* Both HTTP versions have failed */
        *ret_answer = first;
        if (request->body_len > HTTP2_BODY_BYTES_MAX) {
            /* The body may be too large: libcurl 7.88 drops a 413 response that arrives together
             * with a stream reset. */
            ret_answer->cause = "no answer in HTTP: check the address, or raise the proxy's limit "
                                "for request bodies";
        }
    }
}

void exchange_run(struct exchange *exchange, const struct exchange_request *request,
                  struct exchange_answer *ret_answer)
{
    const struct credentials *credentials = exchange->credentials;
    const bool needs_tls =
        credentials->needs_remote_tls && !endpoint_is_loopback(request->endpoint);
    if ((needs_tls || credentials->prefers_tls) && !endpoint_is_tls(request->endpoint)) {
        char endpoint[ENDPOINT_BYTES_MAX];
        struct exchange_request with_tls = *request;
        endpoint_with(request->endpoint, true, endpoint);
        with_tls.endpoint = endpoint;
        versions_try(exchange, &with_tls, ret_answer);
        if (needs_tls || ret_answer->failure != EXCHANGE_NOT_TLS || ret_answer->sent) {
            return;
        }
    }
    versions_try(exchange, request, ret_answer);
}

void exchange_answer_free(struct exchange_answer *answer)
{
    free(answer->body);
    answer->body = NULL;
}
