/* Sends the requests of `bench/server --only large` to one node, and checks the responses. Each
 * client is a thread with one request in flight.
 *
 * The load concerns the keys of small_keys.h with the numbers FIRST to END - 1. It ends after
 * REQUESTS requests, or when standard input ends. Writes give a key its value of VERSION; reads
 * accept that and all earlier versions.
 *
 * Prints its results as lines of NAME VALUE. A request that the node asks to repeat is sent again,
 * and its latency counts from the first attempt. Any other failure, and any wrong response, ends
 * the program with 1.
 */
#include "suite/compare/small_keys.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/latency.h"
#include "tierbench/load/workload.h"

#include <curl/curl.h>
#include <inttypes.h>
#include <jansson.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CLIENTS_MAX    64
#define OVERWRITE_KEYS 100
#define PAGE_KEYS      100
#define PUT_PAUSE_US   5000
#define RETRY_PAUSE_US 100000
#define PATIENCE_S     1800
#define PATH_BYTES_MAX 192
#define BODY_BYTES_MAX                                                                             \
    ((size_t)SMALL_KEYS_BLOCK * (SMALL_KEYS_KEY_BYTES_MAX + SMALL_KEYS_VALUE_BYTES_MAX + 4))
#define RESPONSE_BYTES_MAX 65536

struct client {
    pthread_t thread;
    CURL *curl;
    struct workload_random random;
    struct latency latency;
    uint64_t operations; /* Keys for writes, else requests */
    uint64_t retries;
    char path[PATH_BYTES_MAX];
    char body[BODY_BYTES_MAX];
    size_t body_bytes;
    char response[RESPONSE_BYTES_MAX];
    size_t response_bytes;
};

struct mode {
    const char *name;
    void (*request)(struct client *client, uint64_t number);
};

static struct {
    const char *address;
    const struct mode *mode;
    uint64_t first, end, requests, version;
    _Atomic uint64_t next;
} load;

[[noreturn]] static void fail(const struct client *client, const char *reason)
{
    fprintf(stderr, "large_load: %s: %s %.300s\n", client->path, reason, client->response);
    _exit(1);
}

static size_t response_append(char *bytes, size_t size, size_t count, void *argument)
{
    struct client *client = argument;

    if (size * count >= sizeof(client->response) - client->response_bytes) {
        return 0;
    }
    memcpy(client->response + client->response_bytes, bytes, size * count);
    client->response_bytes += size * count;
    client->response[client->response_bytes] = '\0';
    return size * count;
}

static long attempt(struct client *client)
{
    long status = 0;

    client->response_bytes = 0;
    client->response[0] = '\0';
    CURLcode code = curl_easy_perform(client->curl);
    if (code != CURLE_OK) {
        fail(client, curl_easy_strerror(code));
    }
    curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

/* Sends the client's path, and its body if it has one. */
static void exchange(struct client *client, const char *method, long expected)
{
    char url[2 * PATH_BYTES_MAX];
    uint64_t began_ns = clock_now_ns();

    snprintf(url, sizeof(url), "http://%s%s", load.address, client->path);
    curl_easy_setopt(client->curl, CURLOPT_URL, url);
    curl_easy_setopt(client->curl, CURLOPT_CUSTOMREQUEST, method);
    if (client->body_bytes > 0) {
        curl_easy_setopt(client->curl, CURLOPT_POSTFIELDSIZE, (long)client->body_bytes);
        curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, client->body);
    }
    for (long status = attempt(client); status != expected; status = attempt(client)) {
        bool is_temporary = status == 429 || status == 503;
        if (!is_temporary || clock_now_ns() - began_ns > PATIENCE_S * NS_PER_SECOND) {
            fail(client, "unexpected response");
        }
        client->retries++;
        usleep(RETRY_PAUSE_US);
    }
    latency_add(&client->latency, clock_now_ns() - began_ns);
    client->body_bytes = 0;
}

static uint64_t draw(struct client *client, uint64_t first, uint64_t end)
{
    return first + workload_random_next(&client->random) % (end - first);
}

static void key_draw(struct client *client, char *key)
{
    small_keys_key(draw(client, load.first, load.end), key);
}

static void value_check(const struct client *client, const char *key, const char *value)
{
    char expected[SMALL_KEYS_VALUE_BYTES_MAX];

    for (uint64_t version = 0; version <= load.version; version++) {
        small_keys_value(key, version, expected);
        if (strcmp(value, expected) == 0) {
            return;
        }
    }
    fail(client, "wrong value");
}

static void batch_add(struct client *client, uint64_t number)
{
    char key[SMALL_KEYS_KEY_BYTES_MAX];
    char *end = client->body + client->body_bytes;

    small_keys_key(number, key);
    end = stpcpy(end, client->body_bytes == 0 ? "{\"" : ",\"");
    end = stpcpy(end, key);
    end = stpcpy(end, "\":");
    end += small_keys_value(key, load.version, end);
    client->body_bytes = (size_t)(end - client->body);
    client->operations++;
}

static void batch_send(struct client *client)
{
    client->body[client->body_bytes++] = '}';
    snprintf(client->path, sizeof(client->path), "/key");
    exchange(client, "POST", 200);
}

static void request_fill(struct client *client, uint64_t number)
{
    uint64_t first = load.first + number * SMALL_KEYS_BLOCK;

    for (uint64_t i = first; i < first + SMALL_KEYS_BLOCK && i < load.end; i++) {
        batch_add(client, i);
    }
    batch_send(client);
}

/* Each key comes from its own part of the numbers, because a request may name a key only once. */
static void request_overwrite(struct client *client, uint64_t number)
{
    uint64_t keys = load.end - load.first;

    (void)number;
    for (uint64_t part = 0; part < OVERWRITE_KEYS; part++) {
        uint64_t first = load.first + keys * part / OVERWRITE_KEYS;
        batch_add(client, draw(client, first, load.first + keys * (part + 1) / OVERWRITE_KEYS));
    }
    batch_send(client);
}

static void request_put(struct client *client, uint64_t number)
{
    char key[SMALL_KEYS_KEY_BYTES_MAX];

    (void)number;
    key_draw(client, key);
    snprintf(client->path, sizeof(client->path), "/key/%s", key);
    client->body_bytes = small_keys_value(key, load.version, client->body);
    exchange(client, "PUT", 200);
    client->operations++;
    usleep(PUT_PAUSE_US);
}

static void read_and_check(struct client *client, const char *query)
{
    char key[SMALL_KEYS_KEY_BYTES_MAX];

    key_draw(client, key);
    snprintf(client->path, sizeof(client->path), "/key/%s?%s", key, query);
    exchange(client, "GET", 200);
    value_check(client, key, client->response);
    client->operations++;
}

static void request_get(struct client *client, uint64_t number)
{
    (void)number;
    read_and_check(client, "raw");
}

/* Reads the node's own copy, even if it is a follower. */
static void request_peek(struct client *client, uint64_t number)
{
    (void)number;
    read_and_check(client, "raw&peek&level=stale");
}

static void request_miss(struct client *client, uint64_t number)
{
    char key[SMALL_KEYS_KEY_BYTES_MAX];

    (void)number;
    key_draw(client, key);
    snprintf(client->path, sizeof(client->path), "/key/%s-absent", key);
    exchange(client, "GET", 404);
    client->operations++;
}

/* The page must be in order, and have the key `known` unless it is full before that. */
static void page_check(const struct client *client, const char *known)
{
    json_t *page = json_loads(client->response, 0, NULL);
    json_t *rows = json_object_get(page, "keys");
    const char *previous = "";
    bool has_known = false;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *key, *value;
        if (json_unpack(json_array_get(rows, i), "{ss ss}", "key", &key, "value", &value) != 0 ||
            strcmp(key, previous) <= 0) {
            fail(client, "wrong page");
        }
        value_check(client, key, value);
        has_known = has_known || strcmp(key, known) == 0;
        previous = key;
    }
    if (!has_known && (json_array_size(rows) != PAGE_KEYS || strcmp(previous, known) > 0)) {
        fail(client, "a key is missing");
    }
    json_decref(page);
}

/* Lists a folder of devices/, whose keys were written at different times. */
static void request_page(struct client *client, uint64_t number)
{
    char key[SMALL_KEYS_KEY_BYTES_MAX];

    (void)number;
    do {
        key_draw(client, key);
    } while (strncmp(key, "devices/", strlen("devices/")) != 0);
    int folder_bytes = (int)(strrchr(key, '/') + 1 - key);
    snprintf(client->path, sizeof(client->path), "/key?limit=%d&prefix=%.*s", PAGE_KEYS,
             folder_bytes, key);
    exchange(client, "GET", 200);
    page_check(client, key);
    client->operations++;
}

static const struct mode modes[] = {
    {"fill", request_fill}, {"overwrite", request_overwrite}, {"put", request_put},
    {"get", request_get},   {"peek", request_peek},           {"miss", request_miss},
    {"page", request_page},
};

static bool has_input_ended(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};

    return poll(&input, 1, 0) > 0;
}

static void *client_run(void *argument)
{
    struct client *client = argument;
    struct curl_slist *headers = curl_slist_append(NULL, "Expect:");

    client->curl = curl_easy_init();
    if (client->curl == NULL || headers == NULL) {
        fail(client, "out of memory");
    }
    curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(client->curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(client->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT, (long)PATIENCE_S);
    curl_easy_setopt(client->curl, CURLOPT_UPLOAD_BUFFERSIZE, (long)BODY_BYTES_MAX);
    curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, response_append);
    curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, client);
    for (uint64_t number = load.next++; number < load.requests; number = load.next++) {
        load.mode->request(client, number);
        if (has_input_ended()) {
            break;
        }
    }
    curl_easy_cleanup(client->curl);
    curl_slist_free_all(headers);
    return NULL;
}

/* Returns the number of clients, or 0 if the arguments are wrong. */
static size_t arguments_read(int argc, char **argv, uint64_t *ret_seed)
{
    if (argc != 9) {
        return 0;
    }
    load.address = argv[1];
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        if (strcmp(argv[2], modes[i].name) == 0) {
            load.mode = &modes[i];
        }
    }
    load.first = strtoull(argv[3], NULL, 10);
    load.end = strtoull(argv[4], NULL, 10);
    size_t clients = strtoul(argv[5], NULL, 10);
    load.requests = strtoull(argv[6], NULL, 10);
    load.version = strtoull(argv[7], NULL, 10);
    *ret_seed = strtoull(argv[8], NULL, 10);
    return load.mode != NULL && load.first < load.end && clients <= CLIENTS_MAX ? clients : 0;
}

int main(int argc, char **argv)
{
    static struct client clients[CLIENTS_MAX];
    static struct latency latency;
    uint64_t seed = 0, operations = 0, retries = 0;
    size_t count = arguments_read(argc, argv, &seed);

    if (count == 0) {
        fputs("usage: large_load HOST:PORT fill|overwrite|put|get|peek|miss|page FIRST END CLIENTS "
              "REQUESTS VERSION SEED\n",
              stderr);
        return 2;
    }
    curl_global_init(CURL_GLOBAL_DEFAULT);
    for (size_t i = 0; i < count; i++) {
        workload_random_init(&clients[i].random, seed * CLIENTS_MAX + i);
        if (pthread_create(&clients[i].thread, NULL, client_run, &clients[i]) != 0) {
            fail(&clients[i], "no thread");
        }
    }
    for (size_t i = 0; i < count; i++) {
        pthread_join(clients[i].thread, NULL);
        latency_merge(&latency, &clients[i].latency);
        operations += clients[i].operations;
        retries += clients[i].retries;
    }
    printf("operations %" PRIu64 "\nretries %" PRIu64 "\np99_ms %.3f\nworst_ms %.3f\n", operations,
           retries, latency_quantile_us(&latency, 0.99) / 1e3, (double)latency.max_ns / 1e6);
    return fflush(stdout) == 0 ? 0 : 1;
}
