/* A load generator for TierKV and etcd, used by bench/server. Each request is a linearizable
 * transaction that gets the prefixes of ten tenants, which are picked at random. A tenant has 25
 * small keys. The program reports the rate of the requests.
 *
 * A response must contain the last value of each of its tenants, and every 64th response is checked
 * for all keys and values. The program exits with 1 after a refusal or a wrong response, or if a
 * response is missing for 30 s. Single-threaded.
 */
#include "suite/compare/crowd_connections.h"
#include "suite/compare/writes.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/options.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PREFIX_FORMAT   "tenants/%06zu/"
#define KEY_FORMAT      PREFIX_FORMAT "setting-%02zu"
#define VALUE_FORMAT    "value %02zu of the tenant %06zu"
#define TEXT_BYTES      64 /* Room for a prefix, a key or a value */
#define TENANT_KEYS     25
#define REQUEST_TENANTS 10
#define CHECK_STRIDE    64
#define CONNECTIONS     8
#define BODY_BYTES      (TENANT_KEYS * (WRITES_ETCD_BYTES_MAX + TEXT_BYTES))
#define ANSWER_BYTES    (64 << 10)
#define GRPC_HEAD_BYTES 5

#define TENANTS_LOAD_OPTIONS(X)                                                                    \
    X(text, endpoint, "", 0, 0, "HOST:PORT of the server")                                         \
    X(text, api, "native", 0, 0, "native or etcd (gRPC)")                                          \
    X(count, fill, "0", 0, 1, "1: only writes the tenants, which needs the api etcd")              \
    X(count, tenants, "40000", REQUEST_TENANTS, 1000000, "to pick from")                           \
    X(count, in_flight, "128", 1, 800, "requests at a time")                                       \
    X(real, warmup, "0.5", 0, 1e6, "seconds before the measurement")                               \
    X(count, seconds, "5", 1, 1e6, "length of the measurement")

struct tenants_load_options {
#define X(type, name, text_default, least, most, help) OPTION_FIELD_##type(name)
    TENANTS_LOAD_OPTIONS(X)
#undef X
};

static const struct option_entry option_entries[] = {
#define X(type, name, text_default, least, most, help)                                             \
    {OPTION_##type, #name, offsetof(struct tenants_load_options, name), text_default, least,       \
     most,          help},
    TENANTS_LOAD_OPTIONS(X)
#undef X
};

enum api { NATIVE, ETCD };

/* Has one request in flight at a time. */
struct client {
    struct h2_request request;
    size_t tenants[REQUEST_TENANTS];
    unsigned char body[BODY_BYTES], answer[ANSWER_BYTES];
};

static struct {
    struct tenants_load_options options;
    enum api api;
    struct client *clients;
    bool repeats; /* Each client sends a new request as soon as it has a response */
    size_t n_pending, n_filled;
    uint64_t random, answered, answer_bytes;
} load;

/* Sends the first `n` bytes of client->body as a transaction. */
static void transaction_begin(struct client *client, size_t n, void (*done)(struct h2_request *))
{
    client->request = (struct h2_request){.method = "POST",
                                          .path = load.api == ETCD ? WRITES_ETCD_TXN_PATH
                                                                   : "/txn?level=consistent",
                                          .body = client->body,
                                          .body_bytes = n,
                                          .answer = client->answer,
                                          .answer_max = sizeof(client->answer),
                                          .grpc = load.api == ETCD,
                                          .done = done,
                                          .owner = client};
    load.n_pending++;
    crowd_submit((size_t)(client - load.clients) % CONNECTIONS, &client->request);
}

static void transaction_end(const struct h2_request *request)
{
    if (request->status != 200 || request->answer_bytes > request->answer_max) {
        crowd_fail("a transaction was refused, or its response is too large");
    }
    load.n_pending--;
}

/* ---- Writing the tenants ---- */

static void on_filled(struct h2_request *request);

/* Writes all keys of the next tenant, if one is left. */
static void fill_begin(struct client *client)
{
    char key[TEXT_BYTES], value[TEXT_BYTES];
    size_t n = 0;

    if (load.n_filled == load.options.tenants) {
        return;
    }
    const size_t tenant = load.n_filled++;
    for (size_t i = 0; i < TENANT_KEYS; i++) {
        snprintf(key, sizeof(key), KEY_FORMAT, tenant, i);
        const size_t value_bytes = (size_t)snprintf(value, sizeof(value), VALUE_FORMAT, i, tenant);
        n = writes_etcd_operation(client->body, n, key, value_bytes);
        memcpy(client->body + n, value, value_bytes);
        n += value_bytes;
    }
    transaction_begin(client, n, on_filled);
}

static void on_filled(struct h2_request *request)
{
    transaction_end(request);
    fill_begin(request->owner);
}

static void fill(void)
{
    for (size_t i = 0; i < load.options.in_flight; i++) {
        fill_begin(&load.clients[i]);
    }
    while (load.n_pending > 0) {
        const size_t n_filled = load.n_filled;
        const uint64_t began_ns = clock_now_ns();
        while (load.n_pending > 0 && load.n_filled == n_filled) {
            if (!crowd_is_patient(began_ns)) {
                crowd_fail("a write got no response");
            }
            crowd_turn(CROWD_TURN_NS);
        }
    }
}

/* ---- Reading the tenants ---- */

/* Picks different tenants, because a server would read a repeated prefix only once. */
static void tenants_pick(struct client *client)
{
    for (size_t n = 0; n < REQUEST_TENANTS;) {
        size_t same = 0;
        client->tenants[n] = writes_random(&load.random) % load.options.tenants;
        while (client->tenants[same] != client->tenants[n]) {
            same++;
        }
        n += same == n;
    }
}

static size_t native_body_write(struct client *client)
{
    char *const body = (char *)client->body;
    char *out = stpcpy(body, "{\"then\":[");

    for (size_t i = 0; i < REQUEST_TENANTS; i++) {
        out += sprintf(out, "%s{\"get\":\"" PREFIX_FORMAT "\",\"prefix\":true}", i > 0 ? "," : "",
                       client->tenants[i]);
    }
    return (size_t)(stpcpy(out, "]}") - body);
}

/* Writes the tag and the length of a protobuf field that has fewer than 128 bytes. */
static unsigned char *field_begin(unsigned char *out, unsigned number, size_t n)
{
    *out++ = (unsigned char)(number << 3 | 2);
    *out++ = (unsigned char)n;
    return out;
}

static size_t etcd_body_write(struct client *client)
{
    unsigned char *out = client->body + GRPC_HEAD_BYTES;
    char prefix[TEXT_BYTES];

    for (size_t i = 0; i < REQUEST_TENANTS; i++) {
        const size_t n =
            (size_t)snprintf(prefix, sizeof(prefix), PREFIX_FORMAT, client->tenants[i]);
        out = field_begin(out, 2, 2 + 2 * (2 + n));       /* TxnRequest.success */
        out = field_begin(out, 1, 2 * (2 + n));           /* RequestOp.request_range */
        out = mempcpy(field_begin(out, 1, n), prefix, n); /* RangeRequest.key */
        prefix[n - 1]++;
        out = mempcpy(field_begin(out, 2, n), prefix, n); /* RangeRequest.range_end */
    }
    const size_t n = (size_t)(out - client->body) - GRPC_HEAD_BYTES;
    const unsigned char head[GRPC_HEAD_BYTES] = {0, 0, 0, (unsigned char)(n >> 8),
                                                 (unsigned char)n};
    memcpy(client->body, head, sizeof(head));
    return sizeof(head) + n;
}

/* Returns the position after `text` in the response, at or after `from`. Exits if it is missing. */
static const unsigned char *text_pass(const struct client *client, const unsigned char *from,
                                      const char *text)
{
    const unsigned char *end = client->answer + client->request.answer_bytes;
    const unsigned char *found = memmem(from, (size_t)(end - from), text, strlen(text));

    if (found == NULL) {
        crowd_fail("a response lacks a key or a value");
    }
    return found + strlen(text);
}

static void answer_check(const struct client *client, bool checks_all)
{
    const unsigned char *at = client->answer;
    char text[TEXT_BYTES];

    for (size_t i = 0; i < REQUEST_TENANTS; i++) {
        for (size_t key = checks_all ? 0 : TENANT_KEYS - 1; key < TENANT_KEYS; key++) {
            if (checks_all) {
                snprintf(text, sizeof(text), KEY_FORMAT, client->tenants[i], key);
                at = text_pass(client, at, text);
            }
            snprintf(text, sizeof(text), VALUE_FORMAT, key, client->tenants[i]);
            at = text_pass(client, at, text);
        }
    }
}

static void on_read(struct h2_request *request);

static void read_begin(struct client *client)
{
    tenants_pick(client);
    if (load.api == ETCD) {
        transaction_begin(client, etcd_body_write(client), on_read);
    } else {
        transaction_begin(client, native_body_write(client), on_read);
    }
}

static void on_read(struct h2_request *request)
{
    transaction_end(request);
    answer_check(request->owner, load.answered++ % CHECK_STRIDE == 0);
    load.answer_bytes = request->answer_bytes;
    if (load.repeats) {
        read_begin(request->owner);
    }
}

/* Runs the event loop for `seconds`, and returns the responses per second. */
static double reads_run(double seconds)
{
    const uint64_t began_ns = clock_now_ns(), answered = load.answered;
    double elapsed = 0;

    do {
        crowd_turn(CROWD_TURN_NS);
        elapsed = (double)(clock_now_ns() - began_ns) / (double)NS_PER_SECOND;
    } while (elapsed < seconds);
    return (double)(load.answered - answered) / elapsed;
}

static void reads_measure(void)
{
    /* Seed from the clock, so that each run picks other tenants. */
    load.random = WRITES_RANDOM ^ clock_now_ns();
    load.repeats = true;
    for (size_t i = 0; i < load.options.in_flight; i++) {
        read_begin(&load.clients[i]);
    }
    reads_run(load.options.warmup);
    const double per_second = reads_run((double)load.options.seconds);
    load.repeats = false;
    crowd_await(&load.n_pending);
    printf("per_second %.0f\nanswered %" PRIu64 "\nanswer_bytes %" PRIu64 "\n", per_second,
           load.answered, load.answer_bytes);
}

int main(int argc, char **argv)
{
    static const struct option_table table = {
        .usage = "usage: tenants_load --endpoint HOST:PORT [OPTION]…\n"
                 "Reads the keys of ten random tenants in each request.\n",
        .entries = option_entries,
        .n = sizeof(option_entries) / sizeof(option_entries[0])};
    static const char *const apis[] = {"native", "etcd", NULL};
    char address[H2_ADDRESS_BYTES];
    const int rv = options_parse(&table, &load.options, argc, argv, NULL);

    if (rv != 0) {
        return rv > 0 ? 0 : 2;
    }
    const int api = options_choose("api", load.options.api, apis);
    if (api < 0) {
        return 2;
    }
    if (h2_address_parse(load.options.endpoint, address) != 0) {
        fprintf(stderr, "tenants_load: --endpoint needs HOST:PORT\n");
        return 2;
    }
    if (load.options.fill && api != ETCD) {
        fprintf(stderr, "tenants_load: --fill needs --api etcd\n");
        return 2;
    }
    load.api = (enum api)api;
    load.clients = crowd_allocate(load.options.in_flight, sizeof(*load.clients));
    crowd_open(address, CONNECTIONS, false, "");
    for (size_t i = 0; i < CONNECTIONS; i++) {
        crowd_connect(i);
    }
    crowd_await_handshakes();
    if (load.options.fill) {
        fill();
    } else {
        reads_measure();
    }
    return 0;
}
