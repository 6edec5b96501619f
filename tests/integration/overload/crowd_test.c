/* Crowds of clients are served alike by all APIs: lists, blocking queries, transactions and leases. Answers that
 * clients share are neither stale nor another user's.
 *
 * One thread plays all clients. Each call has a connection of its own, and is sent long before it is read. */
#include "lib/consul.h"
#include "lib/etcd_ask.h"
#include "lib/load.h"
#include "lib/port.h"
#include "lib/random.h"
#include "lib/rights.h"
#include "lib/wait.h"
#include "lib/wire.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#define NODES_MAX 3
#define CROWD     200
#define CALLS_MAX 1000
#define IN_FLIGHT 16
#define KEYS      20 /* Of a folder */

#define READINGS "tierkv_range_readings_total"
#define SHARED   "tierkv_range_shared_total"
#define WAITED   "tierkv_watch_requests_total"

/* The APIs, and then their other ways to list a folder. */
enum api { NATIVE, CONSUL, ETCD_JSON, ETCD_GRPC, CONSUL_KEYS, WATCH_POLL, WATCH_STREAM, FORMS };
#define APIS CONSUL_KEYS

static const char *const names[FORMS] = {"native",       "Consul",      "etcd by JSON",
                                         "etcd by gRPC", "Consul keys", "watch poll",
                                         "watch stream"};

struct call {
    enum api api;
    int fd;
    const char *token;
    struct grpc_client *client;
    struct grpc_client_call *stream;
};

/* An answer of any API. */
struct reply {
    enum api api;
    long status; /* Of HTTP; gRPC's codes are translated */
    uint64_t revision;
    char *rows; /* "KEY=VALUE " for each key, "KEY " without values; of a refusal its text */
    size_t n_rows;
    char next[1024]; /* Of a native list that has more pages */
};

static struct call calls[CALLS_MAX];
static char etcd_addresses[NODES_MAX][32];
static struct load *noise;

/* Valid for the next few calls. */
__attribute__((format(printf, 1, 2))) static const char *text(const char *format, ...)
{
    static char texts[16][2048];
    static size_t n;
    char *out = texts[n++ % 16];
    va_list arguments;

    va_start(arguments, format);
    const int length = vsnprintf(out, sizeof(texts[0]), format, arguments);
    va_end(arguments);
    assert_in_range(length, 0, sizeof(texts[0]) - 1);
    return out;
}

/* ---- Nodes ---- */

/* Requests share a reading only within one loop, so a node has one unless `flags` say otherwise. */
static void nodes_start(size_t n, const char *const flags[])
{
    static const char *const one_loop[] = {"--http-loops=1", NULL};

    consul_cluster = cluster_new(n, flags != NULL ? flags : one_loop);
    consul_token = NULL;
    for (size_t i = 0; i < n; i++) {
        snprintf(etcd_addresses[i], sizeof(etcd_addresses[i]), "127.0.0.1:%u", port_free());
        cluster_node_flag(consul_cluster, i, text("--etcd-listen=%s", etcd_addresses[i]));
        cluster_node_flag(consul_cluster, i, "--request-timeout=1m"); /* For a busy machine */
        cluster_node_run(consul_cluster, i);
    }
    consul_wait_open();
}

static int teardown(void **state)
{
    if (noise != NULL) {
        load_free(noise);
        noise = NULL;
    }
    return cluster_teardown(state);
}

static uint64_t metric(const char *name)
{
    return http_metric(consul_address(), name);
}

/* ---- Sending ---- */

static struct call call_open(enum api api, size_t node, const char *token)
{
    const struct timeval patience = {.tv_sec = WAIT_MS_MAX / 1000};
    struct call call = {.api = api, .token = token, .fd = -1};

    if (api == ETCD_GRPC) {
        call.client = grpc_client_open(etcd_addresses[node]);
    } else {
        call.fd = wire_connect(cluster_address(consul_cluster, node));
        assert_int_equal(setsockopt(call.fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)),
                         0);
    }
    return call;
}

/* `body` is written as in etcd_ask.h, for all APIs. By HTTP/1.0 an answer has no chunks, and ends its connection. */
static void http_send(struct call *call, const char *method, const char *path, const char *body)
{
    char *json = etcd_ask_json(body);
    const char *head = text(
        "%s %s HTTP/1.0\r\nHost: 127.0.0.1\r\ntierkv-forward: true\r\n%s%s"
        "Content-Length: %zu\r\n\r\n",
        method, path, call->api == WATCH_STREAM ? "Accept: text/event-stream\r\n" : "",
        call->token != NULL ? text("Authorization: Bearer %s\r\n", call->token) : "", strlen(json));

    assert_true(wire_write(call->fd, head, strlen(head)) &&
                wire_write(call->fd, json, strlen(json)));
    free(json);
}

static void etcd_send(struct call *call, const char *path, const char *method, const char *body)
{
    if (call->api == ETCD_GRPC) {
        call->stream = etcd_ask_begin(call->client, call->token, method, body, true);
    } else {
        http_send(call, "POST", path, body);
    }
}

/* Lists the keys below `folder` and a slash. etcd's ranges are always linearizable. */
static void list_send(struct call *call, const char *folder, bool linearizable)
{
    if (call->api == NATIVE) {
        http_send(
            call, "GET",
            text("/key?prefix=%s/&limit=10000%s", folder, linearizable ? "&level=consistent" : ""),
            "");
    } else if (call->api == CONSUL || call->api == CONSUL_KEYS) {
        http_send(call, "GET",
                  text("/v1/kv/%s/?%s%s", folder, call->api == CONSUL ? "recurse" : "keys",
                       linearizable ? "&consistent" : ""),
                  "");
    } else if (call->api == WATCH_POLL || call->api == WATCH_STREAM) {
        http_send(call, "GET", text("/watch?prefix=%s/&initial=true", folder), "");
    } else {
        etcd_send(call, "/v3/kv/range", RPC "KV/Range",
                  text("{'key#1': <%s/>, 'range_end#2': <%s0>}", folder, folder));
    }
}

/* ---- Receiving ---- */

static void string_print(FILE *out, const json_t *string, bool is_base64)
{
    const char *code = json_string_value(string);
    const size_t n = json_string_length(string);

    if (n == 0 || !is_base64) {
        fputs(n > 0 ? code : "", out);
        return;
    }
    unsigned char *bytes = malloc(n);
    assert_non_null(bytes);
    const int length = EVP_DecodeBlock(bytes, (const unsigned char *)code, (int)n);
    assert_true(length >= 3);
    fwrite(bytes, 1, (size_t)length - (code[n - 1] == '=') - (code[n - 2] == '='), out);
    free(bytes);
}

/* Prints each key that is anywhere in the JSON. */
static void rows_print(FILE *out, struct reply *reply, json_t *json)
{
    const json_t *key = json_object_get(json, reply->api == CONSUL ? "Key" : "key");
    const json_t *value = json_object_get(json, reply->api == CONSUL ? "Value" : "value");
    const char *name;
    json_t *inner;

    if (reply->api == CONSUL_KEYS && json_is_string(json)) {
        fprintf(out, "%s ", json_string_value(json));
        reply->n_rows++;
    } else if (key != NULL) {
        string_print(out, key, reply->api == ETCD_JSON);
        fputc('=', out);
        string_print(out, value, reply->api == ETCD_JSON || reply->api == CONSUL);
        fputc(' ', out);
        reply->n_rows++;
    } else {
        for (size_t i = 0; i < json_array_size(json); i++) {
            rows_print(out, reply, json_array_get(json, i));
        }
        json_object_foreach(json, name, inner)
        {
            rows_print(out, reply, inner);
        }
    }
}

static void json_read(FILE *out, struct reply *reply, const char *body)
{
    json_t *json = json_loads(body, JSON_DECODE_ANY, NULL);
    const char *revision =
        json_string_value(json_object_get(json_object_get(json, "header"), "revision"));
    const char *next = json_string_value(json_object_get(json, "next"));

    if (json == NULL) {
        fail_msg("%s: %zu bytes are no whole JSON: %.100s", names[reply->api], strlen(body), body);
    }
    if (revision != NULL) {
        reply->revision = strtoull(revision, NULL, 10);
    } else if (json_object_get(json, "revision") != NULL) {
        reply->revision = (uint64_t)json_integer_value(json_object_get(json, "revision"));
    }
    snprintf(reply->next, sizeof(reply->next), "%s", next != NULL ? next : "");
    rows_print(out, reply, json);
    json_decref(json);
}

/* Of a stream it takes the initial keys, which end with the first event that has an id. */
static char *http_receive(const struct call *call)
{
    char piece[65536], *all = NULL;
    size_t size;
    FILE *out = open_memstream(&all, &size);

    assert_non_null(out);
    for (ssize_t n; (n = recv(call->fd, piece, sizeof(piece), 0)) != 0;) {
        assert_true(n > 0);
        fwrite(piece, 1, (size_t)n, out);
        fflush(out);
        const char *id = call->api == WATCH_STREAM ? strstr(all, "\nid: ") : NULL;
        if (id != NULL && strstr(id, "\n\n") != NULL) {
            break;
        }
    }
    fclose(out);
    close(call->fd);
    return all;
}

static void http_read(FILE *out, struct reply *reply, const struct call *call)
{
    char *all = http_receive(call), *body = strstr(all, "\r\n\r\n"), *rest;

    assert_non_null(body);
    *body = '\0';
    body += 4;
    const char *index = strcasestr(all, "X-Consul-Index:");
    reply->revision = index != NULL ? strtoull(strchr(index, ':') + 1, NULL, 10) : 0;
    reply->status = strtol(all + strlen("HTTP/1.1"), NULL, 10);
    if (reply->status != 200) {
        fputs(body, out);
    } else if (call->api != WATCH_STREAM) {
        json_read(out, reply, body);
    } else {
        const char *id = strstr(body, "\nid: ");
        assert_non_null(id);
        for (char *line = strtok_r(body, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            if (strncmp(line, "data: ", 6) == 0) {
                json_read(out, reply, line + 6);
            }
        }
        reply->revision = strtoull(id + 5, NULL, 10);
    }
    free(all);
}

static void grpc_read(FILE *out, struct reply *reply, const struct call *call)
{
    struct field message = {0}, row;

    if (grpc_client_next(call->stream, &message.bytes, &message.n)) {
        reply->revision = protobuf_field(protobuf_field(message, 1, 0), 3, 0).number;
        const struct field first_of_txn = protobuf_field(message, 3, 0);
        const struct field range =
            first_of_txn.bytes != NULL ? protobuf_field(first_of_txn, 1, 0) : message;
        for (; (row = protobuf_field(range, 2, reply->n_rows)).bytes != NULL; reply->n_rows++) {
            const struct field key = protobuf_field(row, 1, 0), value = protobuf_field(row, 5, 0);
            fprintf(out, "%.*s=%.*s ", (int)key.n, key.bytes, (int)value.n,
                    value.n > 0 ? value.bytes : "");
        }
    }
    const struct grpc_result result = grpc_client_wait(call->stream);
    reply->status = result.code == 0 ? 200 : result.code == 7 ? 403 : 500;
    fputs(result.message, out);
    grpc_client_close(call->client);
}

/* The caller frees `rows`. */
static struct reply call_end(const struct call *call)
{
    struct reply reply = {.api = call->api};
    size_t size;
    FILE *out = open_memstream(&reply.rows, &size);

    assert_non_null(out);
    (call->api == ETCD_GRPC ? grpc_read : http_read)(out, &reply, call);
    fclose(out);
    return reply;
}

/* Frees the reply, and returns its revision. `rows` are with values; NULL: any. */
static uint64_t expect(struct reply reply, long status, const char *rows)
{
    char keys[2048], *to = keys;

    if (rows != NULL && reply.api == CONSUL_KEYS) {
        for (*to = '\0'; *rows != '\0'; rows = strchr(rows, ' ') + 1) {
            to = stpcpy(mempcpy(to, rows, strcspn(rows, "=")), " ");
        }
        rows = keys;
    }
    if (reply.status != status || (rows != NULL && strcmp(reply.rows, rows) != 0)) {
        fail_msg("%s: %ld %.600s instead of %ld %.600s", names[reply.api], reply.status, reply.rows,
                 status, rows != NULL ? rows : "");
    }
    free(reply.rows);
    return reply.revision;
}

/* ---- Steps of the stories ---- */

/* A native request that must succeed, with the token of consul.h. Returns its revision. */
static uint64_t native(const char *method, const char *path, const char *body)
{
    struct call call = call_open(NATIVE, 0, consul_token);

    http_send(&call, method, path, body);
    return expect(call_end(&call), 200, NULL);
}

static struct reply list(enum api api, const char *token, const char *folder)
{
    struct call call = call_open(api, 0, token);

    list_send(&call, folder, false);
    return call_end(&call);
}

/* The rows of folder_fill(), and `more` behind them. */
static const char *folder_rows(const char *folder, const char *more)
{
    char rows[1024], *end = rows;

    for (int i = 0; i < KEYS; i++) {
        end += sprintf(end, "%s/%02d=%d ", folder, i, i * i);
    }
    return text("%s%s", rows, more);
}

static void folder_fill_send(struct call *call, const char *folder)
{
    char body[1024], *end = body;

    for (int i = 0; i < KEYS; i++) {
        end += sprintf(end, ",'%s/%02d':%d", folder, i, i * i);
    }
    http_send(call, "POST", "/key", text("{%s}", body + 1));
}

static uint64_t folder_fill(const char *folder)
{
    struct call call = call_open(NATIVE, 0, consul_token);

    folder_fill_send(&call, folder);
    return expect(call_end(&call), 200, NULL);
}

/* Stops the node after it has accepted the open calls, so that their requests arrive together on any machine. */
static void node_hold(void)
{
    assert_int_equal(http_get_status(consul_address(), "/readyz"), 200);
    assert_int_equal(http_get_status(etcd_addresses[0], "/version"), 200);
    cluster_node_signal(consul_cluster, 0, SIGSTOP);
}

static void node_release(void)
{
    cluster_node_signal(consul_cluster, 0, SIGCONT);
}

/* A crowd lists `n_folders` folders from the number `first` on. */
static void crowd_lists(enum api api, size_t first, size_t n_folders, uint64_t written)
{
    for (size_t i = 0; i < CROWD; i++) {
        calls[i] = call_open(api, 0, NULL);
    }
    node_hold();
    for (size_t i = 0; i < CROWD; i++) {
        list_send(&calls[i], text("f%zu", first + i % n_folders), false);
    }
    node_release();
    for (size_t i = 0; i < CROWD; i++) {
        const struct reply reply = call_end(&calls[i]);
        assert_true(expect(reply, 200, folder_rows(text("f%zu", first + i % n_folders), "")) >=
                    written);
    }
}

/* ---- Lists ---- */

TEST_WITH(a_crowd_lists_one_folder, NULL, teardown)
{
    nodes_start(1, NULL);
    for (enum api api = 0; api < FORMS; api++) {
        crowd_lists(api, api, 1, folder_fill(text("f%d", api)));
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(a_crowd_lists_different_folders, NULL, teardown)
{
    nodes_start(1, NULL);
    for (size_t i = 0; i < CROWD; i++) {
        calls[i] = call_open(NATIVE, 0, NULL);
        folder_fill_send(&calls[i], text("f%zu", i));
    }
    for (size_t i = 0; i < CROWD; i++) {
        expect(call_end(&calls[i]), 200, NULL);
    }
    for (enum api api = 0; api < FORMS; api++) {
        crowd_lists(api, 0, CROWD, native("PUT", "/key/other", ""));
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(a_crowd_waits_for_a_disk_that_takes_one_read_at_a_time, NULL, teardown)
{
    static const char *const flags[] = {"--http-loops=1", "--hot-bytes=1MiB", "--warm-bytes=1MiB",
                                        "--disk-reads-in-flight-max=1", NULL};
    static const char *const paths[][2] = {
        {"/key", "raw=true"}, {"/key", "meta&level=consistent"}, {"/v1/kv", "raw"}};
    static char value[30000];
    struct random random = random_new();

    nodes_start(1, flags);
    for (size_t i = 0; i < CROWD; i++) {
        random_fill(&random, value, sizeof(value));
        WAIT_UNTIL(http_status((struct http_request){.method = "PUT",
                                                     .address = consul_address(),
                                                     .path = text("/key/%zu", i),
                                                     .body = value,
                                                     .body_len = sizeof(value)}) == 200);
    }
    WAIT_UNTIL(metric("tierkv_tiers_cold_bytes") > CROWD / 2 * sizeof(value));
    for (size_t i = 0; i < CROWD; i++) {
        calls[i] = call_open(NATIVE, 0, NULL);
    }
    node_hold();
    for (size_t i = 0; i < CROWD; i++) {
        http_send(&calls[i], "GET", text("%s/%zu?%s", paths[i % 3][0], i, paths[i % 3][1]), "");
    }
    node_release();
    for (size_t i = 0; i < CROWD; i++) {
        char status[sizeof("HTTP/1.1 200")] = "";
        assert_true(recv(calls[i].fd, status, sizeof(status) - 1, MSG_WAITALL) > 0);
        assert_string_equal(status, "HTTP/1.1 200");
        close(calls[i].fd);
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(one_write_answers_a_thousand_blocking_queries, NULL, teardown)
{
    nodes_start(1, NULL);
    folder_fill("f");
    const uint64_t index = expect(list(CONSUL, NULL, "f"), 200, folder_rows("f", "")),
                   waited = metric(WAITED);
    for (size_t i = 0; i < CALLS_MAX; i++) {
        calls[i] = call_open(i % 2 == 0 ? CONSUL : CONSUL_KEYS, 0, NULL);
        http_send(
            &calls[i], "GET",
            text("/v1/kv/f/?%s&index=%" PRIu64 "&wait=5m", i % 2 == 0 ? "recurse" : "keys", index),
            "");
    }
    WAIT_UNTIL(metric(WAITED) >= waited + CALLS_MAX);
    const uint64_t written = native("PUT", "/key/f/new", "1");
    for (size_t i = 0; i < CALLS_MAX; i++) {
        assert_true(expect(call_end(&calls[i]), 200, folder_rows("f", "f/new=1 ")) >= written);
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(a_lone_large_list_arrives_whole_with_16_loops, NULL, teardown)
{
    enum { N = 1000, BATCH = 200, VALUE_BYTES = 16000 };
    char *rows, *body;
    size_t size, body_size;
    FILE *all = open_memstream(&rows, &size);

    nodes_start(1, (const char *const[]){"--http-loops=16", "--memory-bytes=6GiB", NULL});
    for (int first = 0; first < N; first += BATCH) {
        FILE *out = open_memstream(&body, &body_size);
        for (int i = first; i < first + BATCH; i++) {
            fprintf(out, "%c\"f/%03d\":\"%0*d\"", i == first ? '{' : ',', i, VALUE_BYTES, i);
            fprintf(all, "f/%03d=%0*d ", i, VALUE_BYTES, i);
        }
        fputc('}', out);
        fclose(out);
        native("POST", "/key", body);
        free(body);
    }
    fclose(all);
    for (enum api api = CONSUL; api < APIS; api++) {
        expect(list(api, NULL, "f"), 200, rows);
    }
    /* The native API answers in pages. */
    size_t at = 0;
    for (struct reply page = list(NATIVE, NULL, "f");;) {
        const size_t n = strlen(page.rows);
        assert_true(page.status == 200 && n > 0 && strncmp(page.rows, rows + at, n) == 0);
        at += n;
        free(page.rows);
        if (page.next[0] == '\0') {
            break;
        }
        struct call call = call_open(NATIVE, 0, NULL);
        http_send(&call, "GET", text("/key?next=%s", page.next), "");
        page = call_end(&call);
    }
    assert_int_equal(at, size);
    free(rows);
    cluster_stop(consul_cluster);
}

/* ---- Shared answers ---- */

TEST_WITH(a_crowd_shares_one_reading, NULL, teardown)
{
    nodes_start(1, NULL);
    for (enum api api = 0; api < APIS; api++) {
        const uint64_t written = folder_fill(text("f%d", api));
        const uint64_t readings = metric(READINGS), shared = metric(SHARED);
        crowd_lists(api, api, 1, written);
        assert_int_equal(metric(READINGS) - readings, 1);
        assert_int_equal(metric(SHARED) - shared, CROWD - 1);
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(an_unchanged_folder_is_not_read_again, NULL, teardown)
{
    nodes_start(1, NULL);
    for (enum api api = 0; api < APIS; api++) {
        const char folder[] = {'f', (char)('0' + api), '\0'};
        uint64_t readings = 0;
        folder_fill(folder);
        for (int i = 0; i < 7; i++) {
            readings = i == 1 ? metric(READINGS) : readings;
            const uint64_t written = native("PUT", "/key/other", "");
            assert_true(expect(list(api, NULL, folder), 200, folder_rows(folder, "")) >= written);
        }
        assert_int_equal(metric(READINGS), readings);
        native("PUT", text("/key/%s/new", folder), "1");
        expect(list(api, NULL, folder), 200, folder_rows(folder, text("%s/new=1 ", folder)));
        assert_int_equal(metric(READINGS), readings + 1);
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(all_loops_share_one_cached_list, NULL, teardown)
{
    nodes_start(1, (const char *const[]){"--http-loops=4", NULL});
    folder_fill("f");
    for (enum api api = 0; api < APIS; api++) {
        const uint64_t readings = metric(READINGS);
        for (int i = 0; i < 12; i++) {
            expect(list(api, NULL, "f"), 200, folder_rows("f", ""));
        }
        assert_int_equal(metric(READINGS), readings + 1);
    }
    cluster_stop(consul_cluster);
}

#define EVERYWHERE ((size_t)NODES_MAX * APIS)

static void everywhere_send(struct call some[static EVERYWHERE])
{
    for (size_t i = 0; i < EVERYWHERE; i++) {
        some[i] = call_open((enum api)(i % APIS), i / APIS, NULL);
        list_send(&some[i], "f", true);
    }
}

/* Lists that began before the request are still under way when those after it arrive. The later ones must show
 * `more` behind the folder's first keys; NULL: anything. Returns the request's revision. */
static uint64_t seen_everywhere(const char *method, const char *path, const char *body,
                                const char *more)
{
    struct call before[EVERYWHERE], after[EVERYWHERE], call = call_open(NATIVE, 0, NULL);
    char rows[2048];

    snprintf(rows, sizeof(rows), "%s", folder_rows("f", more != NULL ? more : ""));
    http_send(&call, method, path, body);
    everywhere_send(before);
    const uint64_t written = expect(call_end(&call), 200, NULL);
    everywhere_send(after);
    assert_true(written > 0);
    for (size_t i = 0; i < EVERYWHERE; i++) {
        assert_in_range(expect(call_end(&after[i]), 200, more != NULL ? rows : NULL), written,
                        INT64_MAX);
        expect(call_end(&before[i]), 200, NULL);
    }
    return written;
}

static void each_write_is_seen_everywhere(int round)
{
    seen_everywhere("PUT", "/key/f/new", "1", "f/new=1 ");
    seen_everywhere("PUT", "/key/other", "", "f/new=1 ");
    seen_everywhere("PUT", "/key/f/new", "2", "f/new=2 ");
    seen_everywhere("DELETE", "/key/f/new", "", "");
    seen_everywhere("PUT", "/key/other", "", "");

    native("POST", "/lease", text("{'ttl': '1h', 'lease': '%d'}", round));
    seen_everywhere("PUT", text("/key/f/leased?lease=%d", round), "3", "f/leased=3 ");
    seen_everywhere("DELETE", text("/lease/%d", round), "", "");

    /* The watch answers when the key has expired. */
    const uint64_t put = seen_everywhere("PUT", "/key/f/brief?ttl=200ms", "4", NULL);
    seen_everywhere("GET", text("/watch?key=f/brief&after=%" PRIu64 "&wait=1m", put), "", "");
}

TEST_WITH(a_linearizable_list_has_every_acknowledged_write, NULL, teardown)
{
    nodes_start(NODES_MAX, NULL);
    folder_fill("f");
    each_write_is_seen_everywhere(1);
    noise = load_start(&(struct load_options){.endpoints = cluster_endpoints(consul_cluster),
                                              .n_threads = 1,
                                              .n_keys = 8,
                                              .value_bytes = 100,
                                              .timeout_ms = HTTP_TIMEOUT_MS,
                                              .seed = 1});
    for (int round = 2; round <= 3; round++) {
        load_wait(noise, 1, WAIT_MS_MAX);
        each_write_is_seen_everywhere(round);
    }
    load_free(noise);
    noise = NULL;
    cluster_stop(consul_cluster);
}

#define GRANT(prefix) "{'prefix':'" prefix "','allow':['read','write','lock']}"
#define ANNS          "f/ann/1=a f/ann/2=b "
#define BOBS          "f/bob/1=c "

struct view {
    const char *token;
    const char *rows; /* NULL: the list is refused */
    bool whole;       /* etcd refuses a range that the rights cover only in part */
};

static void view_expect(const struct view *view, const struct call *call)
{
    const bool shown =
        view->rows != NULL && (view->whole || (call->api != ETCD_JSON && call->api != ETCD_GRPC));

    expect(call_end(call), shown ? 200 : 403, shown ? view->rows : NULL);
}

/* The users list the folder in turns, and then at once. */
static void views_expect(const struct view *views, size_t n)
{
    for (enum api api = 0; api <= CONSUL_KEYS; api++) {
        for (size_t i = 0; i < 3 * n; i++) {
            calls[0] = call_open(api, 0, views[i % n].token);
            list_send(&calls[0], "f", false);
            view_expect(&views[i % n], &calls[0]);
        }
        /* The same value again: the crowd finds no answer that it could take. */
        native("PUT", "/key/f/bob/1", "c");
        for (size_t i = 0; i < 8 * n; i++) {
            calls[i] = call_open(api, 0, views[i % n].token);
        }
        node_hold();
        for (size_t i = 0; i < 8 * n; i++) {
            list_send(&calls[i], "f", false);
        }
        node_release();
        for (size_t i = 0; i < 8 * n; i++) {
            view_expect(&views[i % n], &calls[i]);
        }
    }
}

TEST_WITH(users_who_list_one_folder_see_only_their_own_keys, NULL, teardown)
{
    static struct rights rights;

    nodes_start(1, NULL);
    native("POST", "/key", "{'f/ann/1': 'a', 'f/ann/2': 'b', 'f/bob/1': 'c'}");
    rights_open(&rights, consul_address());
    consul_token = rights.root;
    const struct view views[] = {
        {rights.root, ANNS BOBS, true},
        {rights_user(&rights, "ann", "{'grants':[" GRANT("f/ann/") "]}"), ANNS, false},
        {rights_user(&rights, "bob", "{'grants':[" GRANT("f/bob/") "]}"), BOBS, false},
        {rights_user(&rights, "eve", "{'grants':[" GRANT("f/") "]}"), ANNS BOBS, true},
    };
    views_expect(views, sizeof(views) / sizeof(views[0]));
    cluster_stop(consul_cluster);
}

TEST_WITH(a_revoked_grant_hides_keys_from_the_next_list, NULL, teardown)
{
    static struct rights rights;
    static const struct {
        const char *role;
        struct view view;
    } steps[] = {
        {"{'grants':[" GRANT("f/") "]}", {NULL, ANNS BOBS, true}},
        {"{'grants':[" GRANT("f/ann/") "," GRANT("f/bob/") "]}", {NULL, ANNS BOBS, false}},
        {"{'grants':[" GRANT("f/ann/") "]}", {NULL, ANNS, false}},
        {"{'grants':[" GRANT("f/bob/") "]}", {NULL, BOBS, false}},
        {"{'grants':[]}", {NULL, NULL, false}},
    };

    nodes_start(1, NULL);
    native("POST", "/key", "{'f/ann/1': 'a', 'f/ann/2': 'b', 'f/bob/1': 'c'}");
    rights_open(&rights, consul_address());
    for (enum api api = 0; api <= CONSUL_KEYS; api++) {
        for (size_t step = 0; step < sizeof(steps) / sizeof(steps[0]); step++) {
            const char *token = rights_user(&rights, "ann", steps[step].role);
            for (int i = 0; i < 3; i++) {
                calls[0] = call_open(api, 0, token);
                list_send(&calls[0], "f", false);
                view_expect(&steps[step].view, &calls[0]);
            }
        }
    }
    cluster_stop(consul_cluster);
}

/* ---- Transactions ---- */

#define SWAPS (10 * IN_FLIGHT)

static void swap_send(struct call *call, int value)
{
    if (call->api == NATIVE) {
        http_send(call, "POST", "/txn",
                  text("{'then': [{'get': 'f/k'}, {'put': 'f/k', 'value': '%d'}]}", value));
    } else if (call->api == CONSUL) {
        http_send(call, "PUT", "/v1/txn",
                  text("[{'KV': {'Verb': 'get', 'Key': 'f/k'}},"
                       "{'KV': {'Verb': 'set', 'Key': 'f/k', 'Value': <%d>}}]",
                       value));
    } else {
        etcd_send(call, "/v3/kv/txn", RPC "KV/Txn",
                  text("{'success#2': [{'request_range#1': {'key#1': <f/k>}},"
                       "{'request_put#2': {'key#1': <f/k>, 'value#2': <%d>}}]}",
                       value));
    }
}

/* Transaction N puts N, from 1 on. Each value must be read by exactly one transaction, but the last. */
static void swaps_form_one_chain(enum api api)
{
    int reader_of[SWAPS + 1] = {0}, place[SWAPS + 1] = {0}, last = 0;

    native("PUT", "/key/f/k", "0");
    for (int i = 1; i <= SWAPS + IN_FLIGHT; i++) {
        struct call *call = &calls[i % IN_FLIGHT];
        if (i > IN_FLIGHT) {
            const struct reply reply = call_end(call);
            const long got =
                strncmp(reply.rows, "f/k=", 4) == 0 ? strtol(reply.rows + 4, NULL, 10) : -1;
            expect(reply, 200, NULL);
            assert_in_range(got, 0, SWAPS);
            assert_int_equal(reader_of[got], 0);
            reader_of[got] = i - IN_FLIGHT;
        }
        if (i <= SWAPS) {
            *call = call_open(api, 0, NULL);
            swap_send(call, i);
        }
    }
    for (int i = 1; i <= SWAPS; i++) {
        last = reader_of[last];
        assert_true(last != 0);
        place[last] = i;
    }
    /* A client began its next transaction after the answer to its last one. */
    for (int i = 1; i + IN_FLIGHT <= SWAPS; i++) {
        assert_true(place[i] < place[i + IN_FLIGHT]);
    }
    expect(list(api, NULL, "f"), 200, text("f/k=%d ", last));
}

static void swaps_succeed(const char *history)
{
    nodes_start(1, (const char *const[]){"--http-loops=2", history, NULL});
    for (enum api api = 0; api < APIS; api++) {
        swaps_form_one_chain(api);
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(transactions_that_get_and_put_one_key_all_succeed, NULL, teardown)
{
    swaps_succeed(NULL);
}

TEST_WITH(such_transactions_succeed_without_a_history, NULL, teardown)
{
    swaps_succeed("--history-bytes=0");
}

/* ---- Leases ---- */

struct lease {
    uint64_t id;
    char uuid[40];
};

/* A plain lease takes the id of a session that has ended, so that its UUID is known. */
static struct lease lease_new(const char *token, bool is_session)
{
    struct lease lease;

    consul_token = token;
    char *uuid = consul_session_new("{\"LockDelay\":0,\"Behavior\":\"delete\"}");
    snprintf(lease.uuid, sizeof(lease.uuid), "%s", uuid);
    lease.id = strtoull(text("%.8s%.4s%.4s", uuid, uuid + 9, uuid + 14), NULL, 16);
    if (is_session) {
        free(uuid);
    } else {
        consul_session_end(uuid);
        native("POST", "/lease", text("{'ttl': '1h', 'lease': '%" PRIu64 "'}", lease.id));
    }
    return lease;
}

/* One transaction binds `n` keys. */
static void bind_send(struct call *call, const struct lease *lease, const char *folder, int first,
                      int n)
{
    char *body;
    size_t size;
    FILE *out = open_memstream(&body, &size);

    assert_non_null(out);
    fputs(call->api == NATIVE ? "{'then':[" : call->api == CONSUL ? "[" : "{'success#2':[", out);
    for (int i = first; i < first + n; i++) {
        fputs(i > first ? "," : "", out);
        if (call->api == NATIVE) {
            fprintf(out, "{'put':'%s/%d','value':'','lease':'%" PRIu64 "'}", folder, i, lease->id);
        } else if (call->api == CONSUL) {
            fprintf(out, "{'KV':{'Verb':'lock','Key':'%s/%d','Session':'%s'}}", folder, i,
                    lease->uuid);
        } else {
            fprintf(out, "{'request_put#2':{'key#1':<%s/%d>,'lease#3':%" PRIu64 "}}", folder, i,
                    lease->id);
        }
    }
    fputs(call->api == CONSUL ? "]" : "]}", out);
    fclose(out);
    if (call->api == NATIVE) {
        http_send(call, "POST", "/txn", body);
    } else if (call->api == CONSUL) {
        http_send(call, "PUT", "/v1/txn", body);
    } else {
        etcd_send(call, "/v3/kv/txn", RPC "KV/Txn", body);
    }
    free(body);
}

static struct reply lease_end(enum api api, const char *token, const struct lease *lease)
{
    struct call call = call_open(api, 0, token);

    if (api == NATIVE) {
        http_send(&call, "DELETE", text("/lease/%" PRIu64, lease->id), "");
    } else if (api == CONSUL) {
        http_send(&call, "PUT", text("/v1/session/destroy/%s", lease->uuid), "");
    } else {
        etcd_send(&call, "/v3/lease/revoke", RPC "Lease/LeaseRevoke",
                  text("{'ID#1': %" PRIu64 "}", lease->id));
    }
    return call_end(&call);
}

static size_t keys_count(const char *token, const char *folder)
{
    const struct reply reply = list(NATIVE, token, folder);

    expect(reply, 200, NULL);
    return reply.n_rows;
}

TEST_WITH(ending_the_lease_of_another_user_has_one_verdict, NULL, teardown)
{
    static struct rights rights;
    static const struct {
        int n_shared, n_private;
        long status;
    } stories[] = {{0, 0, 403}, {0, 1, 403}, {1, 0, 200}, {1100, 1, 403}, {1100, 0, 200}};

    nodes_start(1, NULL);
    rights_open(&rights, consul_address());
    const char *ann =
        rights_user(&rights, "ann", "{'grants':[" GRANT("both/") "," GRANT("own/") "]}");
    const char *bob = rights_user(&rights, "bob", "{'grants':[" GRANT("both/") "]}");
    for (size_t i = 0; i < 2 * sizeof(stories) / sizeof(stories[0]); i++) {
        const int n_keys[] = {stories[i / 2].n_shared, stories[i / 2].n_private};
        const long status = stories[i / 2].status;
        struct lease lease = {0};
        for (enum api api = 0; api < APIS; api++) {
            if (api == 0 || status == 200) {
                lease = lease_new(ann, i % 2 == 1);
                for (int own = 0; own < 2; own++) {
                    if (n_keys[own] > 0) {
                        calls[0] = call_open(NATIVE, 0, rights.root);
                        bind_send(&calls[0], &lease, own ? "own" : "both", 0, n_keys[own]);
                        expect(call_end(&calls[0]), 200, NULL);
                    }
                }
            }
            expect(lease_end(api, bob, &lease), status, NULL);
            assert_int_equal(keys_count(bob, "both"), status == 200 ? 0 : n_keys[0]);
        }
        if (status != 200) {
            expect(lease_end(NATIVE, rights.root, &lease), 200, NULL);
        }
    }
    cluster_stop(consul_cluster);
}

TEST_WITH(a_user_of_one_prefix_binds_thousands_of_keys_to_a_lease, NULL, teardown)
{
    enum { N = 3000, BATCH = 12, BATCHES = N / BATCH }; /* What etcd_ask.h takes in one message */
    static struct rights rights;

    nodes_start(1, NULL);
    rights_open(&rights, consul_address());
    const char *ann = rights_user(&rights, "ann", "{'grants':[" GRANT("own/") "]}");
    for (enum api api = 0; api < APIS; api++) {
        const struct lease lease = lease_new(ann, api == CONSUL);
        for (int i = 0; i < BATCHES + IN_FLIGHT; i++) {
            struct call *call = &calls[i % IN_FLIGHT];
            if (i >= IN_FLIGHT) {
                expect(call_end(call), 200, NULL);
            }
            if (i < BATCHES) {
                *call = call_open(api, 0, ann);
                bind_send(call, &lease, "own", i * BATCH, BATCH);
            }
        }
        native("PUT", text("/key/own/last?lease=%" PRIu64, lease.id), "");
        assert_int_equal(keys_count(ann, "own"), N + 1);
        expect(lease_end(api, ann, &lease), 200, NULL);
        assert_int_equal(keys_count(ann, "own"), 0);
    }
    cluster_stop(consul_cluster);
}

int main(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    return test_run();
}
