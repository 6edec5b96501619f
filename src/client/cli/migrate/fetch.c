/* A streaming HTTP client, built on libcurl's multi interface. libcurl receives
 * data only during fetch_wait(). The transfer is paused if data arrives faster than the caller
 * consumes it. */
#include "client/cli/migrate/fetch.h"

#include "base/array.h"
#include "base/number.h"
#include "client/cli/cli.h"
#include "client/library/connector.h"
#include "client/library/endpoint.h"
#include "client/library/exchange_headers.h"
#include "client/library/handshake.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

/* One fetch_wait() buffers about this many new bytes before it pauses the transfer. A larger JSON
 * object takes several calls. */
#define WAITING_BYTES ((size_t)1 << 20)
#define CONNECT_MS    5000L
/* The interval of TCP keep-alive probes, by which an idle watch detects a dead connection. */
#define KEEPALIVE_S 10L

struct fetch {
    struct fetch_options options;
    struct endpoints endpoints;
    size_t at_endpoint;
    struct endpoint_url url; /* That of the endpoint `at_endpoint` */
    CURL *curl;
    CURLM *multi;
    struct connector connector;
    bool has_dialed; /* fetch_dial() has already run for the current request */
    struct curl_slist *headers;
    char *request_body;

    /* The buffered response body, NUL-terminated. Unread data begins at splitter.taken. */
    char *bytes;
    size_t n, capacity;
    struct splitter splitter;
    size_t limit; /* The transfer pauses when `n` exceeds this */
    size_t received;
    uint64_t silence_ms, silent_ms;
    bool runs, paused, no_memory, is_unreached;

    char cause[CURL_ERROR_SIZE];
    char error[CURL_ERROR_SIZE + 512];
};

/* ---- Choosing the server ---- */

static void endpoint_choose(struct fetch *fetch, size_t i)
{
    fetch_stop(fetch);
    fetch->at_endpoint = i;
    fetch->url = endpoint_url(fetch->endpoints.texts[i]);
}

const char *fetch_open(const struct fetch_options *options, struct fetch **ret_fetch)
{
    struct fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL) {
        return "out of memory";
    }
    fetch->options = *options;
    fetch->multi = curl_multi_init();
    fetch->curl = curl_easy_init();
    if (fetch->multi == NULL || fetch->curl == NULL) {
        fetch_close(fetch);
        return "out of memory";
    }
    if (endpoints_parse(options->endpoints, ENDPOINT_DEFAULT_PLAIN, options->port,
                        &fetch->endpoints) != 0) {
        fetch_close(fetch);
        return "must be http://HOST:PORT or https://HOST:PORT, or several with commas between them";
    }
    endpoint_choose(fetch, 0);
    *ret_fetch = fetch;
    return NULL;
}

void fetch_close(struct fetch *fetch)
{
    if (fetch == NULL) {
        return;
    }
    fetch_stop(fetch);
    curl_easy_cleanup(fetch->curl);
    curl_multi_cleanup(fetch->multi);
    curl_slist_free_all(fetch->headers);
    endpoints_free(&fetch->endpoints);
    free(fetch->request_body);
    free(fetch->bytes);
    splitter_close(&fetch->splitter);
    free(fetch);
}

void fetch_elsewhere(struct fetch *fetch)
{
    endpoint_choose(fetch, (fetch->at_endpoint + 1) % fetch->endpoints.n);
}

void fetch_join(struct fetch *fetch, const struct fetch *model)
{
    if (fetch->at_endpoint != model->at_endpoint) {
        endpoint_choose(fetch, model->at_endpoint);
    }
}

const char *fetch_endpoint(const struct fetch *fetch)
{
    return fetch->url.text;
}

/* ---- Starting a request ---- */

static size_t on_bytes(char *bytes, size_t unit, size_t count, void *context)
{
    struct fetch *fetch = context;
    size_t n = unit * count;
    if (fetch->n > fetch->limit) {
        fetch->paused = true;
        return CURL_WRITEFUNC_PAUSE;
    }
    if (!array_reserve(&fetch->bytes, &fetch->capacity, fetch->n + n + 1)) {
        fetch->no_memory = true;
        return CURL_WRITEFUNC_ERROR;
    }
    memcpy(fetch->bytes + fetch->n, bytes, n);
    fetch->n += n;
    fetch->bytes[fetch->n] = '\0';
    fetch->received += n;
    return n;
}

static bool header_add(struct fetch *fetch, const char *header)
{
    struct curl_slist *longer = curl_slist_append(fetch->headers, header);
    fetch->headers = longer != NULL ? longer : fetch->headers;
    return longer != NULL;
}

static bool tls_set(const struct fetch *fetch)
{
    const struct fetch_options *options = &fetch->options;
    CURL *curl = fetch->curl;
    /* Turn off the caches for CA certificates and TLS sessions, because the certificate files may
     * be replaced at any time. A resumed session would keep the old certificate's identity. */
#if LIBCURL_VERSION_NUM >= 0x075700
    curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
    if (curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L) != CURLE_OK) {
        return false;
    }
    if (options->authority == NULL) {
        if (!handshake_trust_system(curl)) {
            return false;
        }
    } else if (curl_easy_setopt(curl, CURLOPT_CAINFO, options->authority) != CURLE_OK) {
        return false;
    }
    if (options->certificate != NULL &&
        curl_easy_setopt(curl, CURLOPT_SSLCERT, options->certificate) != CURLE_OK) {
        return false;
    }
    return options->key == NULL || curl_easy_setopt(curl, CURLOPT_SSLKEY, options->key) == CURLE_OK;
}

static bool request_set(struct fetch *fetch, const struct fetch_request *request)
{
    CURL *curl = fetch->curl;
    char *url = NULL;
    if (asprintf(&url, "%s%s", fetch_endpoint(fetch), request->path) < 0) {
        return false;
    }
    bool good = curl_easy_setopt(curl, CURLOPT_URL, url) == CURLE_OK && tls_set(fetch);
    free(url);
    if (!good || !header_add(fetch, "Expect:")) {
        return false;
    }
    for (size_t i = 0; i < 3 && request->headers[i] != NULL; i++) {
        if (!header_add(fetch, request->headers[i])) {
            return false;
        }
    }
    if (request->body != NULL) {
        fetch->request_body = strdup(request->body);
        /* An empty body has no type. The header without a value removes libcurl's default. */
        const char *type =
            *request->body != '\0' ? "Content-Type: application/json" : "Content-Type:";
        if (fetch->request_body == NULL || !header_add(fetch, type) ||
            curl_easy_setopt(curl, CURLOPT_POSTFIELDS, fetch->request_body) != CURLE_OK) {
            return false;
        }
    }
#if LIBCURL_VERSION_NUM >= 0x075700
    /* Without this option, libcurl waits for a pending DNS lookup when the request is stopped. */
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
#endif
    return curl_easy_setopt(curl, CURLOPT_HTTPHEADER, fetch->headers) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_NOPROXY, "*") == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_TCP_KEEPIDLE, KEEPALIVE_S) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_TCP_KEEPINTVL, KEEPALIVE_S) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, fetch->cause) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_WRITEDATA, fetch) == CURLE_OK;
}

void fetch_stop(struct fetch *fetch)
{
    if (fetch->runs) {
        curl_multi_remove_handle(fetch->multi, fetch->curl);
        connector_end(&fetch->connector);
        fetch->runs = false;
    }
}

bool fetch_runs(const struct fetch *fetch)
{
    return fetch->runs;
}

bool fetch_start(struct fetch *fetch, const struct fetch_request *request)
{
    fetch_stop(fetch);
    curl_easy_reset(fetch->curl); /* The reset keeps open connections for reuse */
    curl_slist_free_all(fetch->headers);
    fetch->headers = NULL;
    free(fetch->request_body);
    fetch->request_body = NULL;
    splitter_close(&fetch->splitter);
    fetch->splitter = (struct splitter){0};
    fetch->n = fetch->received = 0;
    fetch->paused = fetch->no_memory = fetch->is_unreached = false;
    fetch->cause[0] = '\0';
    fetch->silence_ms = request->silence_ms;
    fetch->silent_ms = 0;
    fetch->has_dialed = false;
    connector_begin_if_named(&fetch->connector, fetch->curl,
                             strstr(fetch_endpoint(fetch), "//") + 2);
    fetch->runs =
        request_set(fetch, request) && curl_multi_add_handle(fetch->multi, fetch->curl) == CURLM_OK;
    return fetch->runs;
}

/* ---- Waiting for the response ---- */

/* Returns advice for the user, to be appended to libcurl's error message, or "" if there is none.
 */
static const char *remedy_of(const struct fetch *fetch, CURLcode code)
{
    bool secure = strncmp(fetch_endpoint(fetch), "https", 5) == 0;
    if (strstr(fetch->cause, "alert") != NULL && strstr(fetch->cause, "certificate") != NULL) {
        return ". The server wants a client certificate that it trusts: see tierkv import --help";
    }
    switch (code) {
    case CURLE_SSL_CONNECT_ERROR:
        return ". If the server speaks HTTP without TLS, write http://";
    case CURLE_PEER_FAILED_VERIFICATION:
        return ". Name the file with its authority's certificate in the environment variable ";
    case CURLE_GOT_NOTHING:
    case CURLE_RECV_ERROR:
    case CURLE_WEIRD_SERVER_REPLY:
    case CURLE_UNSUPPORTED_PROTOCOL:
        return secure ? "" : ". If the server speaks TLS, write https://";
    default:
        return "";
    }
}

static void error_note(struct fetch *fetch, CURLcode code)
{
    snprintf(fetch->error, sizeof(fetch->error), "%s: %s%s%s", fetch_endpoint(fetch),
             fetch->no_memory          ? "out of memory"
             : fetch->cause[0] != '\0' ? fetch->cause
                                       : curl_easy_strerror(code),
             remedy_of(fetch, code),
             code == CURLE_PEER_FAILED_VERIFICATION ? fetch->options.authority_variable : "");
}

/* Drops the bytes that the caller has consumed from the buffer, and resumes a paused transfer. */
static void room_make(struct fetch *fetch)
{
    const size_t taken = fetch->splitter.taken;
    if (taken > 0) {
        memmove(fetch->bytes, fetch->bytes + taken, fetch->n - taken + 1);
        fetch->n -= taken;
        splitter_shift(&fetch->splitter);
    }
    fetch->limit = fetch->n + WAITING_BYTES;
    if (fetch->paused) {
        fetch->paused = false;
        curl_easy_pause(fetch->curl, CURLPAUSE_CONT);
    }
}

static bool dial_goes_on(void *context)
{
    const struct fetch *fetch = context;
    return fetch->options.cancelled == NULL || !*fetch->options.cancelled;
}

/* Connects to one of the addresses that libcurl has resolved, and restarts the transfer on that
 * socket. libcurl does not connect by itself, because version 7.88 leaves no time for the other
 * addresses if one does not respond. */
static CURLcode fetch_dial(struct fetch *fetch)
{
    const uint64_t limit_ms =
        fetch->silence_ms != 0 ? number_min(fetch->silence_ms, CONNECT_MS) : CONNECT_MS;
    fetch->has_dialed = true;
    fetch->cause[0] = '\0';
    const CURLcode code = connector_dial(&fetch->connector, limit_ms, dial_goes_on, fetch);
    if (code != CURLE_OK) {
        return code;
    }
    curl_multi_remove_handle(fetch->multi, fetch->curl);
    return curl_multi_add_handle(fetch->multi, fetch->curl) == CURLM_OK ? CURLE_OK
                                                                        : CURLE_OUT_OF_MEMORY;
}

/* Handles a transfer that libcurl has ended, and returns FETCH_ENDED or FETCH_FAILED. If the
 * transfer only lacked a connection, connects, restarts it, and returns FETCH_QUIET. */
static enum fetch_event fetch_finish(struct fetch *fetch)
{
    int left;
    const CURLMsg *message = curl_multi_info_read(fetch->multi, &left);
    CURLcode code = message != NULL ? message->data.result : CURLE_OUT_OF_MEMORY;
    if (code == CURLE_COULDNT_CONNECT && fetch->connector.n_addresses > 0 && !fetch->has_dialed) {
        code = fetch_dial(fetch);
        if (code == CURLE_OK) {
            return FETCH_QUIET;
        }
    }
    fetch_stop(fetch);
    if (code == CURLE_OK) {
        return FETCH_ENDED;
    }
    fetch->is_unreached = code == CURLE_COULDNT_CONNECT;
    error_note(fetch, code);
    return FETCH_FAILED;
}

enum fetch_event fetch_wait(struct fetch *fetch, uint64_t wait_ms)
{
    if (!fetch->runs) {
        return FETCH_ENDED;
    }
    room_make(fetch);
    size_t received = fetch->received;
    long status = fetch_status(fetch);
    uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC), now_ms;
    for (;;) {
        int running = 0;
        const size_t n_addresses = fetch->connector.n_addresses;
        if (curl_multi_perform(fetch->multi, &running) != CURLM_OK || running == 0) {
            const enum fetch_event event = fetch_finish(fetch);
            if (event != FETCH_QUIET) {
                return event;
            }
            continue;
        }
        if (fetch->connector.n_addresses > n_addresses) {
            continue; /* Do not poll: libcurl 7.88 sets no timer for trying the next address */
        }
        if (fetch->received > received || fetch_status(fetch) != status) {
            fetch->silent_ms = 0;
            return FETCH_BYTES;
        }
        now_ms = cli_now_ms(CLOCK_MONOTONIC);
        if (now_ms - began_ms >= wait_ms) {
            break;
        }
        curl_multi_poll(fetch->multi, NULL, 0, (int)(wait_ms - (now_ms - began_ms)), NULL);
    }
    fetch->silent_ms += now_ms - began_ms;
    if (fetch->silence_ms != 0 && fetch->silent_ms >= fetch->silence_ms) {
        fetch_stop(fetch);
        snprintf(fetch->error, sizeof(fetch->error), "%s: no answer in time",
                 fetch_endpoint(fetch));
        return FETCH_FAILED;
    }
    return FETCH_QUIET;
}

/* ---- Reading the response ---- */

long fetch_status(const struct fetch *fetch)
{
    long status = 0;
    curl_easy_getinfo(fetch->curl, CURLINFO_RESPONSE_CODE, &status);
    return status >= 200 ? status : 0;
}

const char *fetch_header(const struct fetch *fetch, const char *name)
{
    return exchange_header(fetch->curl, name);
}

enum splitter_part fetch_part(struct fetch *fetch, const char *list, const char **ret_text,
                              size_t *ret_n)
{
    fetch->splitter.list = list;
    return splitter_next(&fetch->splitter, fetch->bytes, fetch->n, ret_text, ret_n);
}

bool fetch_object(struct fetch *fetch, const char **ret_text, size_t *ret_n)
{
    return fetch_part(fetch, NULL, ret_text, ret_n) != SPLITTER_NONE;
}

bool fetch_list_has_ended(const struct fetch *fetch)
{
    return fetch->splitter.has_array_ended;
}

const char *fetch_text(const struct fetch *fetch, size_t *ret_n)
{
    *ret_n = fetch->n - fetch->splitter.taken;
    return fetch->bytes != NULL && fetch->n > 0 ? fetch->bytes + fetch->splitter.taken : "";
}

const char *fetch_error(const struct fetch *fetch)
{
    return fetch->error;
}

bool fetch_is_unreached(const struct fetch *fetch)
{
    return fetch->is_unreached;
}
