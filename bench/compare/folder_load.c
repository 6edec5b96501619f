/* Clients that load one folder of 50 keys over HTTP/2, or wait for its next change. It loads etcd as well.
 * Reports the loads per second, or the time from a write to the last of the blocking queries that it wakes.
 * With --value-bytes the clients read one value of that size instead. bench/server is based on it.
 *
 * Each value begins with the number of its write. An answer must have the folder's last key, and a first value that
 * is not older than its last acknowledged write. Every 64th answer must have all keys. Refusals are counted.
 *
 * The program exits with 1 after a wrong answer, or if one is missing for 30 s. Single-threaded.
 */
#include "compare/writes.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/options.h"
#include "tierbench/replay/h2_client.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEYS            50
#define VALUE_BYTES     100
#define DIGITS          12 /* Of a write's number: a multiple of 3, for base64 */
#define ANSWER_BYTES    32768
#define STREAMS_MAX     100 /* On one connection */
#define CONNECTIONS_MIN 8
#define CONNECTIONS_MAX 100
#define PATIENCE_MS     30000
#define WAKES           5
#define FIRST_KEY       "folder/00"
#define LAST_KEY        "folder/49"

#define FOLDER_LOAD_OPTIONS(X)                                                                     \
    X(text, endpoint, "", 0, 0, "HOST:PORT of the server")                                         \
    X(text, api, "native", 0, 0, "native, consul or etcd (gRPC)")                                  \
    X(text, measure, "loads", 0, 0, "loads, or wake (blocking queries of consul)")                 \
    X(count, in_flight, "128", 1, 10000, "requests at a time")                                     \
    X(count, value_bytes, "0", 0, ANSWER_BYTES, "reads one value of this size; 0: the folder")     \
    X(count, writes_per_second, "0", 0, 1000, "changes of the folder during the loads")            \
    X(count, seconds, "5", 1, 1e6, "length of the loads, after half a second of warm-up")

struct folder_load_options {
#define X(type, name, text_default, least, most, help) OPTION_FIELD_##type(name)
    FOLDER_LOAD_OPTIONS(X)
#undef X
};

static const struct option_entry option_entries[] = {
#define X(type, name, text_default, least, most, help)                                             \
    {OPTION_##type, #name, offsetof(struct folder_load_options, name), text_default, least,        \
     most,          help},
    FOLDER_LOAD_OPTIONS(X)
#undef X
};

enum api { NATIVE, CONSUL, ETCD };

struct reader {
    struct h2_request request;
    struct h2_client *connection;
    uint64_t oldest; /* The first value may be of this write, or of a later one */
    unsigned char answer[ANSWER_BYTES];
};

/* Of one key, which has one write under way at most. */
struct writer {
    struct h2_request request;
    bool busy;
    uint64_t number, acknowledged;
    char path[32], answer[64];
    unsigned char body[ANSWER_BYTES + WRITES_ETCD_BYTES_MAX];
};

static struct {
    struct folder_load_options options;
    enum api api;
    struct h2_client *connections[1 + CONNECTIONS_MAX]; /* The first is the writers' */
    size_t n_connections;
    struct reader *readers;
    struct writer writers[KEYS];
    char path[96];
    bool repeats; /* A reader asks again after its answer */
    uint64_t answered, refused, written, answer_bytes, last_answer_ns;
} load;

_Noreturn static void give_up(const char *what)
{
    fprintf(stderr, "folder_load: %s\n", what);
    exit(1);
}

/* ---- Connections ---- */

static void connections_open(const char *address)
{
    const size_t needed = (load.options.in_flight + STREAMS_MAX - 1) / STREAMS_MAX;
    const size_t n = needed > CONNECTIONS_MIN ? needed : CONNECTIONS_MIN;

    for (; load.n_connections < 1 + n; load.n_connections++) {
        if (h2_client_open(address, PATIENCE_MS, &load.connections[load.n_connections]) != 0) {
            give_up("no connection");
        }
    }
    for (size_t i = 0; i < load.options.in_flight; i++) {
        load.readers[i].connection = load.connections[1 + i % n];
    }
}

static void submit(struct h2_client *connection, struct h2_request *request)
{
    if (!h2_client_submit(connection, request)) {
        give_up("a connection ended");
    }
}

/* Receives and sends, and then waits for more, a millisecond at most. */
static void turn(void)
{
    struct pollfd ready[1 + CONNECTIONS_MAX];

    for (size_t i = 0; i < load.n_connections; i++) {
        if (!h2_client_work(load.connections[i])) {
            give_up("a connection ended");
        }
        ready[i] = (struct pollfd){.fd = h2_client_fd(load.connections[i]),
                                   .events = h2_client_events(load.connections[i])};
    }
    poll(ready, load.n_connections, 1);
}

static void patience_check(uint64_t began_ns)
{
    if (clock_now_ns() - began_ns > PATIENCE_MS * (NS_PER_SECOND / 1000)) {
        give_up("an answer is missing");
    }
}

/* Until the first `n` connections have no request under way. */
static void settle(size_t n)
{
    const uint64_t began_ns = clock_now_ns();

    for (size_t i = 0; i < n; i++) {
        while (h2_client_under_way(load.connections[i]) > 0) {
            patience_check(began_ns);
            turn();
        }
    }
}

/* ---- Writes ---- */

static void on_written(struct h2_request *request)
{
    struct writer *writer = request->owner;

    if (request->status != 200) {
        give_up("a write was refused");
    }
    writer->acknowledged = writer->number;
    writer->busy = false;
    load.written++;
}

/* Writes a key of the folder, or the one value. */
static void write_begin(size_t key)
{
    struct writer *writer = &load.writers[key];
    const bool alone = load.options.value_bytes > 0, grpc = load.api == ETCD;
    const size_t n = alone ? load.options.value_bytes : VALUE_BYTES;
    char digits[24];

    snprintf(writer->path, sizeof(writer->path), "/key/%s/%02u", alone ? "alone" : "folder",
             (unsigned)key);
    const size_t at = grpc ? writes_etcd_put(writer->body, writer->path + strlen("/key/"), n) : 0;
    snprintf(digits, sizeof(digits), "%0*" PRIu64, DIGITS, ++writer->number);
    memset(writer->body + at, 'v', n);
    memcpy(writer->body + at, digits, DIGITS);
    memset(writer->answer, 0, sizeof(writer->answer));
    writer->busy = true;
    writer->request = (struct h2_request){.method = grpc ? "POST" : "PUT",
                                          .path = grpc ? WRITES_ETCD_PATH : writer->path,
                                          .body = writer->body,
                                          .body_bytes = at + n,
                                          .answer = (unsigned char *)writer->answer,
                                          .answer_max = sizeof(writer->answer) - 1,
                                          .grpc = grpc,
                                          .done = on_written,
                                          .owner = writer};
    submit(load.connections[0], &writer->request);
}

/* The first key comes last, so that its revision is the folder's. */
static void fill(void)
{
    for (size_t key = 1; key < KEYS && load.options.value_bytes == 0; key++) {
        write_begin(key);
    }
    settle(1);
    write_begin(0);
    settle(1);
}

/* ---- Reads ---- */

/* Returns the place behind the text. */
static const char *find(const char *from, const char *end, const char *text)
{
    const char *found = memmem(from, (size_t)(end - from), text, strlen(text));

    if (found == NULL) {
        give_up("an answer lacks a key or a value");
    }
    return found + strlen(text);
}

/* The number of the write that made the answer's first value. */
static uint64_t number_read(const char *answer, const char *end)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char digits[DIGITS + 1] = "";

    if (load.options.value_bytes > 0) {
        memcpy(digits, answer, DIGITS);
    } else if (load.api != CONSUL) {
        const char *key = find(answer, end, FIRST_KEY);
        memcpy(digits, find(key, end, "vvvv") - 4 - DIGITS, DIGITS);
    } else {
        const char *code = find(answer, end, "\"Value\":\"");
        for (size_t i = 0, bits = 0; i < DIGITS / 3 * 4; i++) {
            bits = bits << 6 | (size_t)(strchrnul(base64, code[i]) - base64);
            if (i % 4 > 0) {
                digits[i - i / 4 - 1] = (char)(bits >> (6 - 2 * (i % 4)));
            }
        }
    }
    return strtoull(digits, NULL, 10);
}

static void answer_check(const struct reader *reader)
{
    const size_t n = reader->request.answer_bytes;
    const bool alone = load.options.value_bytes > 0;

    if (alone ? n != load.options.value_bytes
              : n < (size_t)KEYS * VALUE_BYTES || n > ANSWER_BYTES) {
        give_up("an answer has a wrong size");
    }
    const char *at = (const char *)reader->answer, *end = at + n;
    if (number_read(at, end) < reader->oldest) {
        give_up("an answer lacks an acknowledged write");
    }
    if (!alone) {
        find(end - 2 * n / KEYS, end, LAST_KEY);
    }
    for (size_t key = 0; !alone && load.answered % 64 == 0 && key < KEYS; key++) {
        at = find(at, end, load.writers[key].path + strlen("/key/"));
    }
}

static void read_begin(struct reader *reader, uint64_t oldest);

static void on_read(struct h2_request *request)
{
    struct reader *reader = request->owner;

    if (request->status == 200) {
        answer_check(reader);
        load.answer_bytes = request->answer_bytes;
        load.answered++;
    } else {
        load.refused++;
    }
    if (load.repeats) {
        read_begin(reader, load.writers[0].acknowledged);
    } else {
        load.last_answer_ns = clock_now_ns();
    }
}

static void read_begin(struct reader *reader, uint64_t oldest)
{
    /* The head of a message, and a RangeRequest with key and range_end */
    static const char range[] = "\0\0\0\0\x12"
                                "\x0a\x07"
                                "folder/"
                                "\x12\x07"
                                "folder0";
    const bool grpc = load.api == ETCD;

    reader->oldest = oldest;
    reader->request = (struct h2_request){.method = grpc ? "POST" : "GET",
                                          .path = load.path,
                                          .body = grpc ? range : NULL,
                                          .body_bytes = grpc ? sizeof(range) - 1 : 0,
                                          .answer = reader->answer,
                                          .answer_max = sizeof(reader->answer),
                                          .grpc = grpc,
                                          .done = on_read,
                                          .owner = reader};
    submit(reader->connection, &reader->request);
}

/* ---- Measuring ---- */

/* Returns how long it took, in seconds. A write that is due waits for the last one of its key. */
static double loads_run(uint64_t duration_ns)
{
    const uint64_t began_ns = clock_now_ns();
    uint64_t passed_ns, begun = 0;

    while ((passed_ns = clock_now_ns() - began_ns) < duration_ns) {
        while (begun < passed_ns / 1000 * load.options.writes_per_second / 1000000 &&
               !load.writers[begun % KEYS].busy) {
            write_begin(begun++ % KEYS);
        }
        turn();
    }
    return (double)passed_ns / (double)NS_PER_SECOND;
}

static void loads_measure(void)
{
    static const char *const paths[] = {[NATIVE] = "/key?prefix=folder/",
                                        [CONSUL] = "/v1/kv/folder/?recurse",
                                        [ETCD] = "/etcdserverpb.KV/Range"};

    snprintf(load.path, sizeof(load.path), "%s",
             load.options.value_bytes > 0 ? "/key/alone/00?raw" : paths[load.api]);
    load.repeats = true;
    for (size_t i = 0; i < load.options.in_flight; i++) {
        read_begin(&load.readers[i], load.writers[0].acknowledged);
    }
    loads_run(NS_PER_SECOND / 2);
    load.answered = load.written = 0;
    const double seconds = loads_run(load.options.seconds * NS_PER_SECOND);
    printf("per_second %.0f\n", (double)load.answered / seconds);
    printf("writes_per_second %.0f\n", (double)load.written / seconds);
    load.repeats = false;
    settle(load.n_connections);
}

static void on_metrics(struct h2_request *request)
{
    if (request->status != 200 || request->answer_bytes > request->answer_max) {
        give_up("no metrics");
    }
    request->answer[request->answer_bytes] = '\0';
}

/* How many requests have begun to wait on the server. */
static uint64_t waits_begun(void)
{
    static char text[1 << 18];
    static struct h2_request request = {.method = "GET",
                                        .path = "/metrics",
                                        .answer = (unsigned char *)text,
                                        .answer_max = sizeof(text) - 1,
                                        .done = on_metrics};

    submit(load.connections[0], &request);
    settle(1);
    return strtoull(find(text, text + request.answer_bytes, "\ntierkv_watch_requests_total "), NULL,
                    10);
}

/* Returns the nanoseconds from the start of a write to the last answer. */
static uint64_t wake(void)
{
    const struct writer *writer = &load.writers[0];
    const char *revision =
        find(writer->answer, writer->answer + sizeof(writer->answer), "\"revision\":");
    const uint64_t waits = waits_begun() + load.options.in_flight, refused = load.refused;
    uint64_t began_ns = clock_now_ns();

    snprintf(load.path, sizeof(load.path), "/v1/kv/%s&index=%llu&wait=5m",
             load.options.value_bytes > 0 ? "alone/00?raw" : "folder/?recurse",
             strtoull(revision, NULL, 10));
    for (size_t i = 0; i < load.options.in_flight; i++) {
        read_begin(&load.readers[i], writer->number + 1);
    }
    while (waits_begun() + (load.refused - refused) < waits) {
        patience_check(began_ns);
    }
    /* A query that is counted may still read, to see whether its index is the present one. */
    loads_run(NS_PER_SECOND / 10);
    began_ns = clock_now_ns();
    write_begin(0);
    settle(load.n_connections);
    return load.last_answer_ns > began_ns ? load.last_answer_ns - began_ns : 0;
}

static int time_compare(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static void wakes_measure(void)
{
    uint64_t times_ns[WAKES];

    wake(); /* Both sides take their memory */
    for (size_t i = 0; i < WAKES; i++) {
        times_ns[i] = wake();
    }
    qsort(times_ns, WAKES, sizeof(times_ns[0]), time_compare);
    const uint64_t median_ns = times_ns[WAKES / 2];
    printf("last_ms %.2f\n", (double)median_ns / 1e6);
}

int main(int argc, char **argv)
{
    static const struct option_table table = {
        .usage = "usage: folder_load --endpoint HOST:PORT [OPTION]…\n"
                 "Lets many clients load a folder, or wait for its next change.\n",
        .entries = option_entries,
        .n = sizeof(option_entries) / sizeof(option_entries[0])};
    static const char *const apis[] = {"native", "consul", "etcd", NULL};
    static const char *const measures[] = {"loads", "wake", NULL};
    char address[H2_ADDRESS_BYTES];
    const int rv = options_parse(&table, &load.options, argc, argv, NULL);

    if (rv != 0) {
        return rv > 0 ? 0 : 2;
    }
    const int api = options_choose("api", load.options.api, apis);
    const int measure = options_choose("measure", load.options.measure, measures);
    const bool alone = load.options.value_bytes > 0;
    if (api < 0 || measure < 0) {
        return 2;
    }
    if (h2_address_parse(load.options.endpoint, address) != 0) {
        fprintf(stderr, "folder_load: --endpoint needs HOST:PORT\n");
        return 2;
    }
    if ((measure == 1 && api != CONSUL) ||
        (alone && (api == ETCD || load.options.value_bytes < DIGITS)) ||
        ((alone || measure == 1) && load.options.writes_per_second > 0)) {
        fprintf(stderr, "folder_load: these options do not go together\n");
        return 2;
    }
    load.api = (enum api)api;
    load.readers = calloc(load.options.in_flight, sizeof(*load.readers));
    if (load.readers == NULL) {
        give_up("out of memory");
    }
    connections_open(address);
    fill();
    (measure == 0 ? loads_measure : wakes_measure)();
    printf("answered %" PRIu64 "\nrefused %" PRIu64 "\nanswer_bytes %" PRIu64 "\n", load.answered,
           load.refused, load.answer_bytes);
    return 0;
}
