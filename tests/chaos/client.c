/* See client.h. HTTP goes by libcurl, gRPC by lib/grpc.h. */
#include "chaos/client.h"

#include "base/clock.h"
#include "chaos/report.h"
#include "lib/certificates.h"
#include "lib/test.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HTTP_PORT     8091 /* Of lib/cluster.h, on hosts */
#define REDIRECTS_MAX 2
#define HURRY_FACTOR  10

/* By identity, with the certificates loaded once: that costs more than a handshake. NULL: no TLS.
 * The clients trust any server. */
static SSL_CTX *contexts[IDENTITIES_N];

static struct {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint64_t hurry_until_ms;
    bool stops;
    _Atomic size_t suspect;
} pace = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static const struct cluster *tried; /* NULL: the nodes are on the hosts */
static size_t n_nodes;
static uint64_t usual_timeout_ms = CLIENT_TIMEOUT_MS;
static _Atomic unsigned lives[CLUSTER_NODES_MAX];

void client_prepare(const char *certificates)
{
    curl_global_init(CURL_GLOBAL_DEFAULT);
    clock_condition_init(&pace.changed);
    n_nodes = hosts_count();
    pace.stops = false;
    pace.suspect = 0;
    for (size_t i = 0; i < IDENTITIES_N && certificates != NULL; i++) {
        contexts[i] = SSL_CTX_new(TLS_client_method());
        SSL_CTX_set_alpn_protos(contexts[i], (const unsigned char *)"\2h2", 3);
        if (i != IDENTITY_TOKEN) {
            const struct certificate_files own =
                certificates_files(certificates, i == IDENTITY_ROOT ? "root" : "app");
            assert_true(SSL_CTX_use_certificate_chain_file(contexts[i], own.certificate));
            assert_true(SSL_CTX_use_PrivateKey_file(contexts[i], own.key, SSL_FILETYPE_PEM));
        }
    }
}

void client_try(const struct cluster *cluster, size_t n, uint64_t timeout_ms)
{
    tried = cluster;
    n_nodes = n;
    usual_timeout_ms = timeout_ms;
}

bool client_is_in_trial(void)
{
    return tried != NULL;
}

unsigned client_node_life(size_t node)
{
    return lives[node];
}

void client_node_ended(size_t node)
{
    lives[node]++;
}

static bool has_tls(void)
{
    return contexts[0] != NULL;
}

static bool has_token(const struct client *client)
{
    return has_tls() && client->identity == IDENTITY_TOKEN;
}

void client_open(struct client *client, size_t number, uint64_t seed)
{
    *client = (struct client){.number = number, .curl = curl_easy_init()};
    assert_non_null(client->curl);
    random_init(&client->random, seed);
    client->identity = client_one_in(client, 2) ? IDENTITY_CERTIFICATE : IDENTITY_TOKEN;
    client_keep(client, "", 0);
}

void client_close(struct client *client)
{
    for (size_t node = 0; node < HOSTS_MAX; node++) {
        grpc_client_close(client->grpc[node]);
    }
    curl_easy_cleanup(client->curl);
    json_decref(client->json);
    free(client->body);
}

/* ---- HTTP ---- */

static size_t on_body(const char *bytes, size_t unit, size_t count, void *context)
{
    struct client *client = context;
    const size_t n = unit * count;

    if (client->body_len + n >= client->body_capacity) {
        client->body_capacity = 2 * (client->body_len + n + 1);
        client->body = realloc(client->body, client->body_capacity);
        assert_non_null(client->body);
    }
    memcpy(client->body + client->body_len, bytes, n);
    client->body_len += n;
    client->body[client->body_len] = '\0';
    return n;
}

void client_keep(struct client *client, const void *bytes, size_t n)
{
    json_decref(client->json);
    client->json = NULL;
    client->body_len = 0;
    on_body(bytes, 1, n, client);
}

/* libcurl would repeat a request whose connection breaks, and so write twice. */
static int on_sending(void *context, char *far, char *near, int far_port, int near_port)
{
    struct client *client = context;
    const bool was_sent = client->was_sent;

    client->was_sent = true;
    return was_sent ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

/* No node that starts meanwhile may inherit it. */
static curl_socket_t on_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

static CURLcode on_tls(CURL *curl, void *tls, void *context)
{
    const struct client *client = context;
    const SSL_CTX *own = contexts[client->identity];

    if (!has_token(client)) {
        assert_true(SSL_CTX_use_certificate(tls, SSL_CTX_get0_certificate(own)));
        assert_true(SSL_CTX_use_PrivateKey(tls, SSL_CTX_get0_privatekey(own)));
    }
    return CURLE_OK;
}

static struct curl_slist *identity_set(struct client *client)
{
    curl_easy_setopt(client->curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(client->curl, CURLOPT_CAINFO, NULL);
    curl_easy_setopt(client->curl, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(client->curl, CURLOPT_SSL_CTX_FUNCTION, on_tls);
    curl_easy_setopt(client->curl, CURLOPT_SSL_CTX_DATA, client);
    return has_token(client) ? curl_slist_append(NULL, "Authorization: Bearer " CLIENT_TOKEN)
                             : NULL;
}

static long request_send(struct client *client, const struct request *request, const char *url)
{
    CURL *curl = client->curl;
    long status = 0;

    curl_easy_reset(curl);
    struct curl_slist *headers = curl_slist_append(identity_set(client), "Expect:");
    for (size_t i = 0; i < sizeof(request->headers) / sizeof(request->headers[0]); i++) {
        if (request->headers[i] != NULL) {
            headers = curl_slist_append(headers, request->headers[i]);
        }
    }
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    /* With TLS, half of the clients use HTTP/2. */
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION,
                     client->number % 2 == 0 ? CURL_HTTP_VERSION_1_1 : CURL_HTTP_VERSION_2TLS);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS,
                     (long)(request->timeout_ms > 0 ? request->timeout_ms : usual_timeout_ms));
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, client);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_sending);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, client);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, on_socket);
    if (request->body != NULL) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);
    }
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    client->was_sent = false;
    client_keep(client, "", 0);
    if (curl_easy_perform(curl) == CURLE_OK) {
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    }
    curl_slist_free_all(headers);
    return status;
}

/* An error that no disturbance explains. Consul says 500 for all of those. */
static bool is_surprise(const struct client *client, const struct request *request, long status)
{
    return status == 401 || status == 403 || status == 413 ||
           (status == 400 && strstr(client->body, "revision") == NULL) ||
           (status == 500 && strncmp(request->path, "/v1/", 4) != 0);
}

long client_request(struct client *client, const struct request *request)
{
    char url[512];
    long status = 307;

    if (tried != NULL) {
        snprintf(url, sizeof(url), "http://%s%s", cluster_address(tried, client->node),
                 request->path);
    } else {
        snprintf(url, sizeof(url), "http%s://%s:%d%s", has_tls() ? "s" : "",
                 hosts_address(client->node), HTTP_PORT, request->path);
    }
    for (size_t i = 0; i <= (request->stays ? 0 : REDIRECTS_MAX) && status == 307; i++) {
        char *location = NULL;
        status = request_send(client, request, url);
        curl_easy_getinfo(client->curl, CURLINFO_REDIRECT_URL, &location);
        if (location != NULL) {
            snprintf(url, sizeof(url), "%s", location);
        }
    }
    if (!request->is_probe && is_surprise(client, request, status)) {
        report_note("  %ld for %s: %.*s", status, url, (int)strcspn(client->body, "\n"),
                    client->body);
    }
    return status;
}

uint64_t client_header_number(struct client *client, const char *name)
{
    struct curl_header *header;

    if (curl_easy_header(client->curl, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK) {
        return 0;
    }
    return strtoull(header->value + (header->value[0] == '"'), NULL, 10);
}

json_t *client_json(struct client *client)
{
    if (client->json == NULL) {
        client->json = json_loadb(client->body, client->body_len, JSON_DISABLE_EOF_CHECK, NULL);
    }
    return client->json;
}

/* ---- gRPC ---- */

static struct grpc_client *grpc_connect(const struct client *client)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(CLIENT_GRPC_PORT),
                                   .sin_addr.s_addr = inet_addr(hosts_address(client->node))};
    const struct timeval limit = {.tv_sec = CLIENT_TIMEOUT_MS / 1000};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    SSL *tls = has_tls() ? SSL_new(contexts[client->identity]) : NULL;

    assert_true(fd >= 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    if (connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
        (tls == NULL || (SSL_set_fd(tls, fd) == 1 && SSL_connect(tls) == 1))) {
        return grpc_client_take(fd, tls);
    }
    ERR_clear_error();
    SSL_free(tls);
    close(fd);
    return NULL;
}

struct grpc_client_call *client_call(struct client *client, const char *path)
{
    static const char *const token[] = {"token", CLIENT_TOKEN, NULL};
    struct grpc_client **grpc = &client->grpc[client->node];

    if (*grpc != NULL && (!grpc_client_run(*grpc, 0) || grpc_client_is_sent_away(*grpc))) {
        grpc_client_close(*grpc);
        *grpc = NULL;
    }
    if (*grpc == NULL) {
        *grpc = grpc_connect(client);
    }
    client->was_sent = *grpc != NULL;
    return *grpc != NULL ? grpc_client_begin(*grpc, path, has_token(client) ? token : NULL) : NULL;
}

/* ---- Choices and pace ---- */

uint64_t client_below(struct client *client, uint64_t bound)
{
    return random_below(&client->random, bound);
}

bool client_one_in(struct client *client, uint64_t times)
{
    return client_below(client, times) == 0;
}

void client_move(struct client *client)
{
    client->node = client_one_in(client, 6) ? pace.suspect : client_below(client, n_nodes);
}

void client_move_to(struct client *client, bool to_suspect)
{
    client->node =
        (pace.suspect + (to_suspect ? 0 : 1 + client_below(client, n_nodes - 1))) % n_nodes;
}

bool client_pause(struct client *client, uint64_t mean_ms)
{
    uint64_t ms = client_below(client, 2 * mean_ms + 1);

    pthread_mutex_lock(&pace.mutex);
    ms /= clock_now_ms() < pace.hurry_until_ms ? HURRY_FACTOR : 1;
    if (!pace.stops) {
        const struct timespec until = clock_deadline(ms);
        pthread_cond_timedwait(&pace.changed, &pace.mutex, &until);
    }
    const bool goes_on = !pace.stops;
    pthread_mutex_unlock(&pace.mutex);
    return goes_on;
}

void client_suspect(size_t node)
{
    pace.suspect = node;
}

void client_hurry_all(uint64_t ms)
{
    pthread_mutex_lock(&pace.mutex);
    pace.hurry_until_ms = clock_now_ms() + ms;
    pthread_cond_broadcast(&pace.changed);
    pthread_mutex_unlock(&pace.mutex);
}

void client_stop_all(void)
{
    pthread_mutex_lock(&pace.mutex);
    pace.stops = true;
    pthread_cond_broadcast(&pace.changed);
    pthread_mutex_unlock(&pace.mutex);
}
