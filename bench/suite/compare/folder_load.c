/* A load generator for TierKV and etcd, used by bench/server. Its clients read ("load") folders of
 * 50 keys over HTTP/2, watch them, or wait for a folder's next change. It reports the rate and cost
 * of the reads, the time from a write until all blocking queries are answered, or the time that
 * clients need if all connect at once. With --value-bytes the clients read one value of that size
 * instead.
 *
 * A response must contain the folder's last key, and the folder's last write that was acknowledged
 * before the request. Every 64th response is checked for all keys, and for each byte of their JSON
 * values. Refusals are counted.
 *
 * The program exits with 1 after a wrong response, or if a response is missing for 30 s.
 * Single-threaded.
 */
#include "suite/compare/crowd_connections.h"
#include "suite/compare/documents.h"
#include "suite/compare/folder_watch.h"
#include "suite/compare/writes.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/options.h"
#include "tierbench/run/process_usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define VALUE_BYTES 100
#define STREAMS_MAX 100 /* Concurrent HTTP/2 streams on one connection */
#define FILLS_MAX   16  /* Transactions in flight while the folders are filled */
#define WAKES       5

#define FOLDER_LOAD_OPTIONS(X)                                                                     \
    X(text, endpoint, "", 0, 0, "HOST:PORT of the server")                                         \
    X(text, api, "native", 0, 0, "native, consul or etcd (gRPC)")                                  \
    X(text, measure, "loads", 0, 0,                                                                \
      "loads, wake (blocking queries of consul), reconnect, or fill (by etcd)")                    \
    X(count, tls, "0", 0, 1, "1: connections have TLS")                                            \
    X(text, token, "", 0, 0, "of all requests")                                                    \
    X(count, folders, "1", 1, FOLDERS_MAX, "more than one need a fill first")                      \
    X(count, json_bytes, "0", 0, FOLDER_VALUE_MAX,                                                 \
      "values are JSON of this size; 0: 100 plain bytes")                                          \
    X(count, consistent, "0", 0, 1, "1: native loads are linearizable, like those of etcd")        \
    X(count, connections, "8", 1, 10000, "of the readers, at least")                               \
    X(count, watches, "0", 0, FOLDER_WATCHES_MAX, "folders that each connection watches")          \
    X(count, rate, "0", 0, 1e6, "loads per second; 0: as many as go")                              \
    X(text, processes, "", 0, 0, "of the servers, with spaces between them")                       \
    X(real, warmup, "0.5", 0, 1e6, "seconds before the measurement")                               \
    X(count, in_flight, "128", 1, 40000, "requests at a time; reconnect: one for each watch")      \
    X(count, value_bytes, "0", 0, 32768, "reads one value of this size; 0: the folder")            \
    X(count, writes_per_second, "0", 0, 1000, "changes during the loads")                          \
    X(count, seconds, "5", 1, 1e6, "length of the loads")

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
enum measure { LOADS, WAKE, RECONNECT, FILL };

struct reader {
    struct h2_request request;
    bool busy;
    size_t folder, key;
    uint64_t oldest;   /* The value of `key` must have this timestamp or a later one */
    uint64_t began_ns; /* When the request began; at a fixed rate, when it was due */
    char asked[128];   /* The request's URL path, or its gRPC message */
};

/* A write in flight. Writer i writes key i of any folder, with one request at a time. */
struct writer {
    struct h2_request request;
    bool busy;
    size_t folder;
    uint64_t stamp;
    char path[64], answer[64];
};

static struct {
    struct folder_load_options options;
    enum api api;
    struct folder *folders;
    /* The readers share all connections but number 0, which is for writes. */
    struct reader *readers;
    struct writer writers[FOLDER_KEYS];
    /* Buffers of `room` bytes, one for each reader (`answers`) and each writer (`bodies`). */
    unsigned char *answers, *bodies;
    size_t room, value_bytes, reading, writing;
    char query[48]; /* Query parameters that are appended to each read's path */
    bool repeats;   /* Each reader sends a new request as soon as it has a response */
    uint64_t random, answered, refused, written, answer_bytes, last_answer_ns;
    struct latency latency;
} load;

/* The state of --measure reconnect. */
static struct {
    uint64_t began_ns;
    size_t n_waiting;       /* Clients that lack a watch or a folder */
    size_t *n_loaded;       /* Folders that have arrived, indexed by client */
    struct latency latency; /* From `began_ns` until a client has all its folders */
} reconnect;

/* ---- Writing the keys of folders ---- */

static void on_written(struct h2_request *request)
{
    struct writer *writer = request->owner;
    struct folder *folder = &load.folders[writer->folder];

    if (request->status != 200) {
        crowd_fail("a write was refused");
    }
    folder->last_key = (size_t)(writer - load.writers);
    folder->last_stamp = writer->stamp;
    folder->writes++;
    folder->stamps_sum += writer->stamp;
    writer->busy = false;
    load.writing--;
    load.written++;
}

/* Starts to write a key of the folder, or the single value of --value-bytes. With `whole`, writer
 * number `key` puts all keys of the folder in one transaction. */
static void write_begin(size_t folder, size_t key, bool whole)
{
    struct writer *writer = &load.writers[key];
    const bool grpc = load.api == ETCD;
    const char *call = whole ? WRITES_ETCD_TXN_PATH : WRITES_ETCD_PATH;
    const char *name = writer->path + strlen("/key/");
    unsigned char *body = load.bodies + key * load.room;
    size_t n = 0;

    *writer = (struct writer){
        .busy = true, .folder = folder, .stamp = clock_now_ns() / 1000, .path = "/key/alone/00"};
    for (size_t i = whole ? 0 : key; i < (whole ? FOLDER_KEYS : key + 1); i++) {
        if (load.options.value_bytes == 0) {
            snprintf(writer->path, sizeof(writer->path), "/key/" FOLDER_KEY, folder, i);
        }
        if (grpc && whole) {
            n = writes_etcd_operation(body, n, name, load.value_bytes);
        } else if (grpc) {
            n = writes_etcd_put(body, name, load.value_bytes);
        }
        folder_value(i, writer->stamp, load.options.json_bytes > 0, (char *)body + n,
                     load.value_bytes);
        n += load.value_bytes;
    }
    writer->request = (struct h2_request){.method = grpc ? "POST" : "PUT",
                                          .path = grpc ? call : writer->path,
                                          .body = body,
                                          .body_bytes = n,
                                          .answer = (unsigned char *)writer->answer,
                                          .answer_max = sizeof(writer->answer) - 1,
                                          .grpc = grpc,
                                          .done = on_written,
                                          .owner = writer};
    load.writing++;
    crowd_submit(0, &writer->request);
}

/* Writes all keys of folder 0. Key 0 is written last, so that its revision is the folder's newest.
 * With --value-bytes, writes only the single value. */
static void fill_one(void)
{
    for (size_t key = 1; key < FOLDER_KEYS && load.options.value_bytes == 0; key++) {
        write_begin(0, key, false);
    }
    crowd_await(&load.writing);
    write_begin(0, 0, false);
    crowd_await(&load.writing);
    /* Watches start later, and must not expect events for these writes. */
    load.folders[0].writes = load.folders[0].stamps_sum = 0;
}

static void fill_all(void)
{
    for (size_t folder = 0; folder < load.options.folders; folder++) {
        write_begin(folder, folder % FILLS_MAX, true);
        if (load.writing == FILLS_MAX) {
            crowd_await(&load.writing);
        }
    }
    crowd_await(&load.writing);
}

/* Changes one key in every folder, and waits until all writes are acknowledged. */
static void change_all(void)
{
    for (size_t folder = 0; folder < load.options.folders; folder++) {
        write_begin(folder, folder % FOLDER_KEYS, false);
        if (load.writing == FOLDER_KEYS) {
            crowd_await(&load.writing);
        }
    }
    crowd_await(&load.writing);
}

/* ---- Reading folders and verifying the responses ---- */

/* Finds a key's name in [from, end), and returns the position after it. Exits if the key is
 * missing. */
static const char *key_find(const char *from, const char *end, size_t folder, size_t key)
{
    char name[64];

    snprintf(name, sizeof(name), FOLDER_KEY, folder, key);
    return folder_find(from, end, name);
}

static void answer_check(const struct reader *reader)
{
    const size_t n = reader->request.answer_bytes;
    const bool alone = load.options.value_bytes > 0;

    if (alone ? n != load.value_bytes : n < FOLDER_KEYS * load.value_bytes || n > load.room) {
        crowd_fail("an answer has a wrong size");
    }
    const char *at = (const char *)reader->request.answer, *end = at + n, *newest = at;
    if (!alone) {
        newest = key_find(at + reader->key * load.value_bytes, end, reader->folder, reader->key);
        key_find(end - 2 * n / FOLDER_KEYS, end, reader->folder, FOLDER_KEYS - 1);
    }
    if (folder_stamp(newest, end, !alone && load.api == CONSUL) < reader->oldest) {
        crowd_fail("an answer lacks an acknowledged write");
    }
    for (size_t key = 0; !alone && load.answered % 64 == 0 && key < FOLDER_KEYS; key++) {
        at = key_find(at, end, reader->folder, key);
        if (load.options.json_bytes > 0 &&
            !folder_has_document(at, end, key, folder_stamp(at, end, false), load.value_bytes,
                                 load.api == NATIVE)) {
            crowd_fail("an answer has a wrong value");
        }
    }
}

static void read_begin(size_t i, uint64_t began_ns);

static void on_read(struct h2_request *request)
{
    struct reader *reader = request->owner;

    load.last_answer_ns = clock_now_ns();
    if (request->status == 200) {
        answer_check(reader);
        latency_add(&load.latency, load.last_answer_ns - reader->began_ns);
        load.answer_bytes = request->answer_bytes;
        load.answered++;
    } else {
        load.refused++;
    }
    reader->busy = false;
    load.reading--;
    if (load.repeats) {
        read_begin((size_t)(reader - load.readers), load.last_answer_ns);
    }
}

/* Lets reader `i` request a folder, or the single value of --value-bytes. */
static void read_folder(size_t i, size_t folder, uint64_t began_ns,
                        void (*done)(struct h2_request *request))
{
    struct reader *reader = &load.readers[i];
    const bool grpc = load.api == ETCD;

    *reader = (struct reader){.request = {.method = grpc ? "POST" : "GET",
                                          .path = grpc ? "/etcdserverpb.KV/Range" : reader->asked,
                                          .body = reader->asked,
                                          .answer = load.answers + i * load.room,
                                          .answer_max = load.room,
                                          .grpc = grpc,
                                          .done = done,
                                          .owner = reader},
                              .busy = true,
                              .folder = folder,
                              .key = load.folders[folder].last_key,
                              .oldest = load.folders[folder].last_stamp,
                              .began_ns = began_ns};
    if (grpc) {
        reader->request.body_bytes = folder_range(folder, false, reader->asked);
    } else if (load.options.value_bytes > 0) {
        stpcpy(stpcpy(reader->asked, load.repeats ? "/key/alone/00?raw" : "/v1/kv/alone/00?raw"),
               load.query);
    } else {
        snprintf(reader->asked, sizeof(reader->asked),
                 load.api == NATIVE ? "/key?prefix=" FOLDER_PREFIX "%s"
                                    : "/v1/kv/" FOLDER_PREFIX "?recurse%s",
                 folder, load.query);
    }
    load.reading++;
    crowd_submit(1 + i % load.options.connections, &reader->request);
}

/* Lets reader `i` request a random folder. */
static void read_begin(size_t i, uint64_t began_ns)
{
    read_folder(i, writes_random(&load.random) % load.options.folders, began_ns, on_read);
}

/* ---- Running the measurements and printing their results ---- */

/* Sends reads and writes at the configured rates for `duration_ns`. Returns the elapsed seconds. A
 * request is delayed while its writer or reader is still busy. */
static double loads_run(uint64_t duration_ns)
{
    const uint64_t began_ns = clock_now_ns();
    uint64_t passed_ns, begun = 0, due_ns = load.options.rate > 0 ? 0 : UINT64_MAX;
    size_t next = 0;

    while ((passed_ns = clock_now_ns() - began_ns) < duration_ns) {
        while (begun < passed_ns / 1000 * load.options.writes_per_second / 1000000 &&
               !load.writers[begun % FOLDER_KEYS].busy) {
            write_begin(writes_random(&load.random) % load.options.folders, begun++ % FOLDER_KEYS,
                        false);
        }
        while (load.options.rate > 0 && due_ns <= passed_ns && !load.readers[next].busy) {
            read_begin(next, began_ns + due_ns);
            next = (next + 1) % load.options.in_flight;
            due_ns += NS_PER_SECOND / load.options.rate;
        }
        const bool soon = due_ns > passed_ns && due_ns - passed_ns < CROWD_TURN_NS;
        crowd_turn(soon ? due_ns - passed_ns : CROWD_TURN_NS);
    }
    return (double)passed_ns / (double)NS_PER_SECOND;
}

struct usage {
    double servers_us, client_us;
    uint64_t resident_kib, anonymous_kib; /* Memory of all servers together */
};

static struct usage usage_read(void)
{
    struct usage usage = {.client_us = (double)clock() * 1e6 / CLOCKS_PER_SEC};
    char *rest;

    for (long pid = strtol(load.options.processes, &rest, 10); pid > 0;
         pid = strtol(rest, &rest, 10)) {
        char path[64], text[4096] = "";
        clockid_t processor;
        struct timespec used;
        snprintf(path, sizeof(path), "/proc/%ld/status", pid);
        FILE *file = fopen(path, "re");
        if (file == NULL || fread(text, 1, sizeof(text) - 1, file) == 0 ||
            clock_getcpuclockid((pid_t)pid, &processor) != 0 ||
            clock_gettime(processor, &used) != 0) {
            crowd_fail("a server has ended");
        }
        fclose(file);
        usage.servers_us += (double)used.tv_sec * 1e6 + (double)used.tv_nsec / 1e3;
        usage.resident_kib += process_usage_field(text, "VmRSS");
        usage.anonymous_kib += process_usage_field(text, "RssAnon");
    }
    return usage;
}

/* Prints the processor time for each of `n` loads or clients, and the servers' memory. */
static void usage_print(const struct usage *before, const struct usage *after, double n)
{
    printf("servers_us %.1f\n", (after->servers_us - before->servers_us) / n);
    printf("client_us %.1f\n", (after->client_us - before->client_us) / n);
    printf("resident_mib %" PRIu64 "\n", after->resident_kib >> 10);
    printf("anonymous_mib %" PRIu64 "\n", after->anonymous_kib >> 10);
}

static void latency_print(const struct latency *latency)
{
    printf("p50_ms %.2f\n", latency_quantile_us(latency, 0.5) / 1000);
    printf("p99_ms %.2f\n", latency_quantile_us(latency, 0.99) / 1000);
}

/* Opens the readers' connections, one after the other. */
static void readers_connect(void)
{
    for (size_t i = 0; i < load.options.connections; i++) {
        crowd_connect(1 + i);
        crowd_await_handshakes();
    }
}

static void loads_measure(void)
{
    readers_connect();
    if (load.options.watches > 0) {
        folder_watch_open(load.options.connections, load.options.watches, load.options.folders,
                          load.api == ETCD, NULL);
        for (size_t client = 0; client < load.options.connections; client++) {
            folder_watch_begin(client);
        }
        folder_watch_await();
    }
    load.repeats = load.options.rate == 0;
    for (size_t i = 0; load.repeats && i < load.options.in_flight; i++) {
        read_begin(i, clock_now_ns());
    }
    loads_run((uint64_t)(load.options.warmup * (double)NS_PER_SECOND));
    load.answered = load.written = 0;
    load.latency = (struct latency){0};
    folder_watch_measure();
    const struct usage before = usage_read();
    const double seconds = loads_run(load.options.seconds * NS_PER_SECOND);
    const struct usage after = usage_read();
    const double loads = load.answered > 0 ? (double)load.answered : 1;
    printf("per_second %.0f\n", (double)load.answered / seconds);
    printf("writes_per_second %.0f\n", (double)load.written / seconds);
    usage_print(&before, &after, loads);
    load.repeats = false;
    crowd_await(&load.reading);
    crowd_await(&load.writing);
    latency_print(&load.latency);
    folder_watch_report(load.folders);
}

/* Takes a folder of a client that reconnects. The client repeats a refused load, because it needs
 * all its folders. */
static void on_reconnect_read(struct h2_request *request)
{
    const struct reader *reader = request->owner;
    const size_t i = (size_t)(reader - load.readers), client = i % load.options.connections;

    on_read(request);
    if (request->status != 200) {
        read_folder(i, reader->folder, reconnect.began_ns, on_reconnect_read);
        return;
    }
    reconnect.n_loaded[client]++;
    if (reconnect.n_loaded[client] == load.options.watches) {
        latency_add(&reconnect.latency, load.last_answer_ns - reconnect.began_ns);
        reconnect.n_waiting--;
    }
}

/* Loads the folders that a client watches. An earlier load could miss a change. */
static void on_watches_confirmed(size_t client)
{
    for (size_t i = 0; i < load.options.watches; i++) {
        read_folder(client + i * load.options.connections, folder_watch_folder(client, i),
                    reconnect.began_ns, on_reconnect_read);
    }
}

/* Lets all clients connect at once, set up their watches and load their folders. All times count
 * from the same start. */
static void reconnect_measure(void)
{
    const size_t n_clients = load.options.connections;

    /* These writes invalidate all cached responses, and each response must contain one of them. The
     * watches begin later, and must not expect their events. */
    change_all();
    for (size_t folder = 0; folder < load.options.folders; folder++) {
        load.folders[folder].writes = load.folders[folder].stamps_sum = 0;
    }
    loads_run((uint64_t)(load.options.warmup * (double)NS_PER_SECOND));
    folder_watch_open(n_clients, load.options.watches, load.options.folders, load.api == ETCD,
                      on_watches_confirmed);
    reconnect.n_loaded = crowd_allocate(n_clients, sizeof(*reconnect.n_loaded));
    reconnect.n_waiting = n_clients;
    /* Touch the buffers now, so that their page faults do not count for the servers. */
    memset(load.answers, 0, load.options.in_flight * load.room);

    const struct usage before = usage_read();
    reconnect.began_ns = clock_now_ns();
    for (size_t client = 0; client < n_clients; client++) {
        crowd_connect(1 + client);
        folder_watch_begin(client);
    }
    crowd_await(&reconnect.n_waiting);
    const struct usage after = usage_read();
    printf("last_ms %.2f\n", (double)(load.last_answer_ns - reconnect.began_ns) / 1e6);
    latency_print(&reconnect.latency);
    usage_print(&before, &after, (double)n_clients);

    /* Verify that every watch delivers. */
    folder_watch_measure();
    change_all();
    folder_watch_report(load.folders);
}

static void on_metrics(struct h2_request *request)
{
    if (request->status != 200 || request->answer_bytes > request->answer_max) {
        crowd_fail("no metrics");
    }
    request->answer[request->answer_bytes] = '\0';
    load.writing--;
}

/* Reads from the server's metrics how many requests have begun to wait for a change. */
static uint64_t waits_begun(void)
{
    static char text[1 << 18];
    static struct h2_request request = {.method = "GET",
                                        .path = "/metrics",
                                        .answer = (unsigned char *)text,
                                        .answer_max = sizeof(text) - 1,
                                        .done = on_metrics};

    load.writing++; /* Counted as a write, because the request uses the writers' connection. */
    crowd_submit(0, &request);
    crowd_await(&load.writing);
    return strtoull(
        folder_find(text, text + request.answer_bytes, "\ntierkv_watch_requests_total "), NULL, 10);
}

/* Starts a blocking query for each reader, and then wakes all of them with one write. Returns the
 * nanoseconds from the start of that write to the last response. */
static uint64_t wake(void)
{
    const struct writer *writer = &load.writers[0];
    const char *revision =
        folder_find(writer->answer, writer->answer + sizeof(writer->answer), "\"revision\":");
    const uint64_t waits = waits_begun() + load.options.in_flight, refused = load.refused;
    uint64_t began_ns = clock_now_ns();

    snprintf(load.query, sizeof(load.query), "&index=%llu&wait=5m", strtoull(revision, NULL, 10));
    for (size_t i = 0; i < load.options.in_flight; i++) {
        read_begin(i, began_ns);
        load.readers[i].oldest = writer->stamp + 1;
    }
    while (waits_begun() + (load.refused - refused) < waits) {
        if (!crowd_is_patient(began_ns)) {
            crowd_fail("the queries do not wait");
        }
    }
    /* Wait 100 ms, so that all queries are really blocked. For a query that its metric already
     * counts, the server may still be checking whether the `index` parameter is the current
     * revision. */
    loads_run(NS_PER_SECOND / 10);
    began_ns = clock_now_ns();
    write_begin(0, 0, false);
    crowd_await(&load.reading);
    crowd_await(&load.writing);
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

    readers_connect();
    wake(); /* Warm up, so that client and server allocate their memory */
    for (size_t i = 0; i < WAKES; i++) {
        times_ns[i] = wake();
    }
    qsort(times_ns, WAKES, sizeof(times_ns[0]), time_compare);
    const uint64_t median_ns = times_ns[WAKES / 2];
    printf("last_ms %.2f\n", (double)median_ns / 1e6);
}

static bool options_fit(const struct folder_load_options *options, enum measure measure)
{
    const bool alone = options->value_bytes > 0, json = options->json_bytes > 0;
    const bool fleet = json || options->folders > 1 || options->watches > 0 || options->rate > 0 ||
                       options->consistent;

    if ((measure == WAKE && load.api != CONSUL) || (measure == FILL && load.api != ETCD) ||
        ((alone || measure == WAKE) && options->writes_per_second > 0)) {
        return false;
    }
    if (measure == RECONNECT &&
        (options->watches == 0 || options->rate > 0 || options->writes_per_second > 0 ||
         options->in_flight != options->connections * options->watches)) {
        return false;
    }
    if (alone) {
        return !fleet && load.api != ETCD && options->value_bytes >= FOLDER_STAMP_DIGITS;
    }
    return (!fleet || load.api != CONSUL) && (!json || options->json_bytes >= DOCUMENT_BYTES_MIN);
}

static void load_open(const char *address)
{
    struct folder_load_options *options = &load.options;
    const size_t needed = (options->in_flight + STREAMS_MAX - 1) / STREAMS_MAX;
    const size_t each = options->json_bytes > 0 ? options->json_bytes : VALUE_BYTES;

    snprintf(load.query, sizeof(load.query), "%s", options->consistent ? "&level=consistent" : "");
    /* Seed from the clock, so that each run changes different folders. */
    load.random = WRITES_RANDOM ^ clock_now_ns();
    load.value_bytes = options->value_bytes > 0 ? options->value_bytes : each;
    load.room = FOLDER_KEYS * (2 * each + 256) + options->value_bytes;
    load.folders = crowd_allocate(options->folders, sizeof(*load.folders));
    load.readers = crowd_allocate(options->in_flight, sizeof(*load.readers));
    load.answers = crowd_allocate(options->in_flight, load.room);
    load.bodies = crowd_allocate(FOLDER_KEYS, load.room);
    options->connections = needed > options->connections ? needed : options->connections;
    crowd_open(address, 1 + options->connections, options->tls != 0, options->token);
    crowd_connect(0);
    crowd_await_handshakes();
}

int main(int argc, char **argv)
{
    static const struct option_table table = {
        .usage = "usage: folder_load --endpoint HOST:PORT [OPTION]…\n"
                 "Lets many clients load folders, or wait for their changes.\n",
        .entries = option_entries,
        .n = sizeof(option_entries) / sizeof(option_entries[0])};
    static const char *const apis[] = {"native", "consul", "etcd", NULL};
    static const char *const measures[] = {"loads", "wake", "reconnect", "fill", NULL};
    char address[H2_ADDRESS_BYTES];
    const int rv = options_parse(&table, &load.options, argc, argv, NULL);

    if (rv != 0) {
        return rv > 0 ? 0 : 2;
    }
    const int api = options_choose("api", load.options.api, apis);
    const int measure = options_choose("measure", load.options.measure, measures);
    if (api < 0 || measure < 0) {
        return 2;
    }
    if (h2_address_parse(load.options.endpoint, address) != 0) {
        fprintf(stderr, "folder_load: --endpoint needs HOST:PORT\n");
        return 2;
    }
    load.api = (enum api)api;
    if (!options_fit(&load.options, (enum measure)measure)) {
        fprintf(stderr, "folder_load: these options do not go together\n");
        return 2;
    }
    load_open(address);
    if (measure == FILL) {
        fill_all();
        return 0;
    }
    if (load.options.folders == 1) {
        fill_one();
    }
    if (measure == LOADS) {
        loads_measure();
    } else if (measure == RECONNECT) {
        reconnect_measure();
    } else {
        wakes_measure();
    }
    printf("answered %" PRIu64 "\nrefused %" PRIu64 "\nanswer_bytes %" PRIu64 "\n", load.answered,
           load.refused, load.answer_bytes);
    return 0;
}
