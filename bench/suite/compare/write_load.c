/* Writes to a cluster of TierKV or etcd without a pause, and reports how steadily the writes are
 * acknowledged: latencies, and the longest time without an acknowledgement. It can also send a
 * signal to a server when the measurement begins. bench/cluster and the write benchmarks of
 * bench/server use this program.
 *
 * A "call" is one write of a random key, with all its retries. With --rate, calls begin by a
 * schedule, even if earlier calls are late, and latencies count from the scheduled time. Without
 * --rate, a call begins when another call ends. Calls go to the leader if it is known, else to the
 * nodes in turn. With --fill the program writes each key once and then ends; etcd's API gets the
 * keys in transactions.
 *
 * A call follows redirects. After a refusal (503) or a broken connection, the call is retried on
 * the next node after a short pause, until it is acknowledged. gRPC errors are retried too, once
 * any write has succeeded. The program exits with 1 after any other response, or if a call is still
 * not acknowledged 30 s after the measurement. Single-threaded.
 */
#include "suite/compare/corpus.h"
#include "suite/compare/documents.h"
#include "suite/compare/tls_transport.h"
#include "suite/compare/writes.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/latency.h"
#include "tierbench/base/options.h"
#include "tierbench/replay/h2_client.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NODES_MAX       8
#define CONNECTIONS_MAX 16
#define CALLS_MAX       1024
#define VALUE_MAX       65536
#define PAUSE_NS        UINT64_C(2000000) /* Pause before the next request to a node that refused */
#define POLL_NS_MAX     UINT64_C(1000000)
#define CONNECT_MS_MAX  1000
/* How long to wait for unfinished calls after the measurement */
#define END_NS_MAX (30 * NS_PER_SECOND)
#define KEY_PREFIX "/key/"
/* Buffer size for a key and its NUL. Fits both kinds of keys that key_write() formats; those for
 * JSON documents are the longer ones. */
#define KEY_BYTES       (DOCUMENT_KEY_BYTES + 1)
#define KEY_PATH_BYTES  (sizeof(KEY_PREFIX) + KEY_BYTES)
#define BATCH_KEYS_MAX  100 /* Keys in one transaction of --fill; etcd's limit is 128 */
#define BATCH_BYTES_MAX (1 << 20)
#define ANSWER_MAX      160

#define WRITE_LOAD_OPTIONS(X)                                                                      \
    X(text, endpoints, "", 0, 0, "HOST:PORT,… of all nodes")                                       \
    X(text, api, "tierkv", 0, 0, "tierkv or etcd")                                                 \
    X(count, in_flight, "64", 1, CALLS_MAX, "writes under way at most")                            \
    X(count, connections, "1", 1, CONNECTIONS_MAX,                                                 \
      "to each node that gets writes; libh2o takes 100 writes at a time from one")                 \
    X(real, rate, "0", 0, 1e7, "writes per second; 0: as many as go")                              \
    X(real, seconds, "5", 0.1, 1e6, "length of the measurement; SIGTERM ends it sooner")           \
    X(real, warmup, "0.5", 0, 1e6, "seconds before it")                                            \
    X(count, keys, "100000", 1, 9999999999, "keys that are written to")                            \
    X(count, value_bytes, "256", 1, VALUE_MAX, "size of a value")                                  \
    X(text, values, "same", 0, 0,                                                                  \
      "same: all alike; random: each has its own random bytes; json: documents, with their keys")  \
    X(text, documents, "", 0, 0,                                                                   \
      "a file of values, parted by lines of ---; those above --value-bytes are left out")          \
    X(count, seed, "0", 0, 1e9, "another number gives other keys and values")                      \
    X(count, fill, "0", 0, 2,                                                                      \
      "writes each key once and ends; 1: at random, 2: the last one first")                        \
    X(count, cas, "0", 0, 1, "1: a key is written only if it is as the writer left it")            \
    X(count, tls, "0", 0, 1, "1: connections have TLS")                                            \
    X(count, silence_ms, "0", 0, 1e6,                                                              \
      "a connection without an answer for so long counts as broken; 0: never")                     \
    X(count, kill, "0", 0, 1e9, "process to be sent a signal when the warm-up ends; 0: none")      \
    X(count, signal, "9", 1, 64, "that signal")

struct write_load_options {
#define X(type, name, text_default, least, most, help) OPTION_FIELD_##type(name)
    WRITE_LOAD_OPTIONS(X)
#undef X
};

static const struct option_entry option_entries[] = {
#define X(type, name, text_default, least, most, help)                                             \
    {OPTION_##type, #name, offsetof(struct write_load_options, name), text_default, least,         \
     most,          help},
    WRITE_LOAD_OPTIONS(X)
#undef X
};

enum api { API_TIERKV, API_ETCD };
enum values { VALUES_SAME, VALUES_RANDOM, VALUES_JSON };

struct node {
    char address[H2_ADDRESS_BYTES];
    struct h2_client *connections[CONNECTIONS_MAX]; /* NULL: closed */
    /* Time of the last response, or of the first request after the connection was idle. */
    uint64_t heard_ns[CONNECTIONS_MAX];
    size_t n_under_way[CONNECTIONS_MAX];
    uint64_t retry_after_ns;
};

struct call {
    struct h2_request request;
    struct load *load;
    struct call *next; /* Link in the list `load->idle` or `load->waiting` */
    struct node *node; /* The node that the request was last sent to */
    /* Which of a node's connections this call uses. The index is the same for all nodes and never
     * changes, so that the calls are spread evenly. */
    size_t connection;
    uint64_t began_ns; /* When the call began; with --rate, when it was due */
    uint64_t key;
    char path[KEY_PATH_BYTES];
    char if_match[24];
    unsigned char *body;
    unsigned char answer[ANSWER_MAX];
};

struct load {
    struct write_load_options options;
    struct node nodes[NODES_MAX];
    size_t n_nodes, next_node;
    struct node *leader; /* NULL if not known */
    struct call calls[CALLS_MAX];
    struct call *idle;
    struct call *waiting; /* Calls that wait to be sent or retried */
    size_t n_under_way;
    unsigned char *bodies; /* One allocation for the request bodies of all calls */
    uint64_t *revisions;   /* With --cas, the last known revision of each key; 0 if unknown */
    uint64_t *unfilled;    /* With --fill, the numbers of the keys whose write has not begun yet */
    uint64_t n_unfilled;
    size_t batch_keys; /* Keys that one call writes */
    enum api api;
    enum values values;
    struct corpus corpus; /* With --documents */
    uint64_t random;
    uint64_t n_begun; /* Calls begun since `schedule_ns` */
    uint64_t schedule_ns;
    bool measures;
    bool succeeded; /* At least one write was acknowledged */
    bool refused;   /* A response was an error that no retry can fix */

    struct latency latency;
    uint64_t measured_ns; /* When measuring began */
    uint64_t last_ns;     /* Time of the last acknowledgement */
    uint64_t gap_ns;      /* Longest time between two acknowledgements */
    uint64_t n_redirected, n_repeated;
};

static volatile sig_atomic_t told_to_end;

static void on_signal(int number)
{
    (void)number;
    told_to_end = 1;
}

/* ---- Building, sending and retrying writes ---- */

static void count_acknowledged(struct load *load, const struct call *call)
{
    uint64_t now = clock_now_ns();

    if (load->measures) {
        latency_add(&load->latency, now - call->began_ns);
        if (now - load->last_ns > load->gap_ns) {
            load->gap_ns = now - load->last_ns;
        }
    }
    load->last_ns = now;
    load->succeeded = true;
}

static void call_wait(struct call *call)
{
    struct load *load = call->load;

    call->next = load->waiting;
    load->waiting = call;
}

/* Returns the node with this address, and adds it if necessary. Returns NULL if there are too
 * many. */
static struct node *node_of(struct load *load, const char *address)
{
    for (size_t i = 0; i < load->n_nodes; i++) {
        if (strcmp(load->nodes[i].address, address) == 0) {
            return &load->nodes[i];
        }
    }
    if (load->n_nodes == NODES_MAX) {
        return NULL;
    }
    snprintf(load->nodes[load->n_nodes].address, H2_ADDRESS_BYTES, "%s", address);
    return &load->nodes[load->n_nodes++];
}

static void pause_node(struct load *load, struct node *node)
{
    node->retry_after_ns = clock_now_ns() + PAUSE_NS;
    if (load->leader == node) {
        load->leader = NULL;
    }
}

/* With --cas, stores the key's new revision from the response, as the condition for the key's next
 * write. Stores 0 if the compare-and-swap failed: the key was written before this run, or by a call
 * whose response was lost. The key's next write is then unconditional. */
static void revision_keep(struct load *load, const struct call *call)
{
    size_t n = call->request.answer_bytes < ANSWER_MAX ? call->request.answer_bytes : ANSWER_MAX;

    load->revisions[call->key] =
        load->api == API_ETCD
            ? writes_etcd_revision(call->answer, n)
            : strtoull((const char *)call->answer + strlen("{\"revision\":"), NULL, 10);
}

/* Handles the response to a write: counts the acknowledgement, or queues the call for a retry. */
static void on_write_done(struct h2_request *request)
{
    struct call *call = request->owner;
    struct load *load = call->load;

    load->n_under_way--;
    call->node->n_under_way[call->connection]--;
    call->node->heard_ns[call->connection] = clock_now_ns();
    if (load->revisions != NULL && request->status == 412) {
        load->n_repeated++;
        load->revisions[call->key] = 0;
        call->request.if_match = NULL;
        call_wait(call);
        return;
    }
    if (load->revisions != NULL && request->status == 200) {
        revision_keep(load, call);
    }
    if (request->status == 200) {
        count_acknowledged(load, call);
        call->next = load->idle;
        load->idle = call;
        return;
    }
    if (request->status == 307 && request->location[0] != '\0') {
        struct node *leader = node_of(load, request->location);
        load->n_redirected++;
        if (leader != call->node) {
            load->leader = leader;
        }
    } else if (request->status == 0 || request->status == 503 ||
               (request->status == 500 && load->api != API_TIERKV && load->succeeded)) {
        load->n_repeated++;
        pause_node(load, call->node);
    } else if (!load->refused) {
        size_t n = request->answer_bytes < ANSWER_MAX ? request->answer_bytes : ANSWER_MAX;
        fprintf(stderr, "write_load: %s answered %d: %.*s\n", call->node->address, request->status,
                (int)n, (const char *)call->answer);
        load->refused = true;
    }
    call_wait(call);
}

static void connection_close(struct h2_client **connection)
{
    h2_client_close(*connection);
    *connection = NULL;
}

static bool node_connect(const struct load *load, struct node *node, size_t i)
{
    struct h2_client **connection = &node->connections[i];

    if (h2_client_open(node->address, CONNECT_MS_MAX, connection) != 0) {
        return false;
    }
    if (load->options.tls != 0 && !tls_transport_add(*connection, CONNECT_MS_MAX)) {
        connection_close(connection);
        return false;
    }
    return true;
}

/* Chooses the node for the next request, preferring the leader, and opens its connection number
 * `connection` if necessary. Returns NULL if all nodes are paused or unreachable. */
static struct node *node_choose(struct load *load, size_t connection)
{
    uint64_t now = clock_now_ns();

    for (size_t i = 0; i <= load->n_nodes; i++) {
        struct node *node = load->leader;
        if (i > 0) {
            node = &load->nodes[load->next_node++ % load->n_nodes];
        }
        if (node == NULL || node->retry_after_ns > now) {
            continue;
        }
        if (node->connections[connection] != NULL || node_connect(load, node, connection)) {
            return node;
        }
        pause_node(load, node);
    }
    return NULL;
}

/* Sends waiting calls while there is a node for them. */
static void send_waiting(struct load *load)
{
    struct call *call = load->waiting;

    load->waiting = NULL;
    while (call != NULL) {
        struct call *next = call->next;
        struct node *node = node_choose(load, call->connection);
        call->node = node;
        if (node != NULL && h2_client_submit(node->connections[call->connection], &call->request)) {
            load->n_under_way++;
            if (node->n_under_way[call->connection]++ == 0) {
                node->heard_ns[call->connection] = clock_now_ns();
            }
        } else {
            if (node != NULL) {
                pause_node(load, node);
            }
            call_wait(call);
        }
        call = next;
    }
}

static void key_write(const struct load *load, uint64_t key, char name[KEY_BYTES])
{
    if (load->values == VALUES_JSON) {
        document_key(key, name);
    } else {
        snprintf(name, KEY_BYTES, WRITES_KEY_FORMAT, key);
    }
}

/* Chooses the next value. It has no bytes yet, unless it is a document of the file. */
static struct corpus_document value_choose(struct load *load)
{
    if (load->corpus.n > 0) {
        return load->corpus.documents[writes_random(&load->random) % load->corpus.n];
    }
    return (struct corpus_document){.n = load->options.value_bytes};
}

/* Writes the value at `offset` in `body`. Returns the offset after the value. */
static size_t value_write(struct load *load, struct corpus_document value, unsigned char *body,
                          size_t offset)
{
    const size_t n = value.n;

    if (value.bytes != NULL) {
        memcpy(body + offset, value.bytes, n);
    } else if (load->values == VALUES_JSON) {
        document_value(writes_random(&load->random), (char *)body + offset, n);
    } else if (load->values == VALUES_RANDOM) {
        writes_value(&load->random, body + offset, n);
    } else {
        memset(body + offset, 'v', n);
    }
    return offset + n;
}

static uint64_t key_choose(struct load *load, const struct call *call)
{
    uint64_t random = writes_random(&load->random), key = random % load->options.keys;

    if (load->unfilled != NULL) {
        uint64_t *taken = &load->unfilled[load->options.fill == 1 ? random % load->n_unfilled
                                                                  : load->n_unfilled - 1];
        key = *taken;
        *taken = load->unfilled[--load->n_unfilled];
    } else if (load->revisions != NULL) {
        /* Give each call its own keys, so that no two calls write the same key at once. */
        key = key / load->options.in_flight * load->options.in_flight +
              (uint64_t)(call - load->calls);
        key = key < load->options.keys ? key : (uint64_t)(call - load->calls);
    }
    return key;
}

/* Gives the request the path and the body of one put. */
static void put_write(struct load *load, struct call *call)
{
    char name[KEY_BYTES];
    const struct corpus_document value = value_choose(load);
    size_t value_at = 0;

    call->key = key_choose(load, call);
    key_write(load, call->key, name);
    uint64_t revision = load->revisions != NULL ? load->revisions[call->key] : 0;
    if (revision != 0) {
        snprintf(call->if_match, sizeof(call->if_match), "\"%" PRIu64 "\"", revision);
        call->request.if_match = call->if_match;
    }
    if (load->api != API_ETCD) {
        stpcpy(stpcpy(call->path, KEY_PREFIX), name);
        call->request.path = call->path;
    } else if (revision != 0) {
        value_at = writes_etcd_txn(call->body, name, revision, value.n);
        call->request.path = WRITES_ETCD_TXN_PATH;
    } else {
        value_at = writes_etcd_put(call->body, name, value.n);
        call->request.path = WRITES_ETCD_PATH;
    }
    call->request.body_bytes = value_write(load, value, call->body, value_at);
}

/* Gives the request the path and the body of a transaction with the next keys of --fill. */
static void batch_write(struct load *load, struct call *call)
{
    char name[KEY_BYTES];
    size_t n = 0;

    for (size_t i = 0; i < load->batch_keys && load->n_unfilled > 0; i++) {
        key_write(load, key_choose(load, call), name);
        const struct corpus_document value = value_choose(load);
        n = writes_etcd_operation(call->body, n, name, value.n);
        n = value_write(load, value, call->body, n);
    }
    call->request.path = WRITES_ETCD_TXN_PATH;
    call->request.body_bytes = n;
}

static void call_begin(struct load *load, uint64_t began_ns)
{
    struct call *call = load->idle;

    load->idle = call->next;
    call->began_ns = began_ns;
    call->request = (struct h2_request){.method = load->api == API_ETCD ? "POST" : "PUT",
                                        .body = call->body,
                                        .answer = call->answer,
                                        .answer_max = ANSWER_MAX,
                                        .grpc = load->api == API_ETCD,
                                        .done = on_write_done,
                                        .owner = call};
    if (load->batch_keys > 1) {
        batch_write(load, call);
    } else {
        put_write(load, call);
    }
    call_wait(call);
}

static bool is_filled(const struct load *load)
{
    return load->unfilled != NULL && load->n_unfilled == 0;
}

/* Returns the time at which the next call is due, or 0 if no rate is set. */
static uint64_t due_ns(const struct load *load)
{
    if (load->options.rate <= 0) {
        return 0;
    }
    return load->schedule_ns +
           (uint64_t)((double)load->n_begun * (double)NS_PER_SECOND / load->options.rate);
}

static void begin_due(struct load *load)
{
    uint64_t now = clock_now_ns();

    while (load->idle != NULL && !is_filled(load) && due_ns(load) <= now) {
        call_begin(load, load->options.rate > 0 ? due_ns(load) : now);
        load->n_begun++;
    }
}

/* ---- Polling the connections and running the measurement ---- */

static bool is_silent(const struct load *load, const struct node *node, size_t i)
{
    return load->options.silence_ms != 0 && node->n_under_way[i] > 0 &&
           clock_now_ns() - node->heard_ns[i] > load->options.silence_ms * (NS_PER_SECOND / 1000);
}

/* Sends and receives as much as possible. Closes a broken connection; its calls then go to other
 * nodes. */
static void node_work(struct load *load, struct node *node, size_t i)
{
    struct h2_client **connection = &node->connections[i];

    if (*connection != NULL && (!h2_client_work(*connection) || is_silent(load, node, i))) {
        pause_node(load, node);
        connection_close(connection);
    }
}

/* Sends the waiting calls and processes responses. Waits for the network until `until_ns` at the
 * latest. */
static void exchange(struct load *load, uint64_t until_ns)
{
    struct pollfd polled[NODES_MAX * CONNECTIONS_MAX];
    struct timespec wait = {0};
    size_t n_each = load->options.connections, n = load->n_nodes * n_each;
    const struct call *idle_before = load->idle;

    send_waiting(load);
    for (size_t i = 0; i < n; i++) {
        struct node *node = &load->nodes[i / n_each];
        node_work(load, node, i % n_each);
        const struct h2_client *open = node->connections[i % n_each];
        polled[i] = open != NULL ? (struct pollfd){h2_client_fd(open), h2_client_events(open), 0}
                                 : (struct pollfd){.fd = -1};
    }
    uint64_t now = clock_now_ns();
    if (load->waiting != NULL && until_ns > now + PAUSE_NS / 10) {
        until_ns = now + PAUSE_NS / 10;
    }
    /* Do not wait if responses have just freed calls for new writes. */
    if (load->idle != idle_before) {
        until_ns = now;
    }
    if (until_ns > now + POLL_NS_MAX) {
        until_ns = now + POLL_NS_MAX;
    }
    wait.tv_nsec = until_ns > now ? (long)(until_ns - now) : 0;
    if (ppoll(polled, n, &wait, NULL) <= 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        if (polled[i].revents != 0) {
            node_work(load, &load->nodes[i / n_each], i % n_each);
        }
    }
}

/* Begins calls when they are due, until `end_ns`, SIGTERM or the last key of --fill. Returns false
 * after an error response that no retry can fix. */
static bool run_until(struct load *load, uint64_t end_ns)
{
    while (!told_to_end && !load->refused && !is_filled(load)) {
        uint64_t now = clock_now_ns();
        uint64_t until = due_ns(load);
        if (now >= end_ns) {
            break;
        }
        begin_due(load);
        if (load->idle == NULL || until == 0 || until > end_ns) {
            until = end_ns;
        }
        exchange(load, until);
    }
    return !load->refused;
}

/* Waits up to END_NS_MAX for the unfinished calls. Returns false if a call was not acknowledged. */
static bool finish_calls(struct load *load)
{
    uint64_t end_ns = clock_now_ns() + END_NS_MAX;

    while ((load->waiting != NULL || load->n_under_way > 0) && !load->refused &&
           clock_now_ns() < end_ns) {
        exchange(load, end_ns);
    }
    return load->waiting == NULL && load->n_under_way == 0;
}

static bool measure_writes(struct load *load)
{
    const struct write_load_options *options = &load->options;

    load->schedule_ns = clock_now_ns();
    load->last_ns = load->schedule_ns;
    if (!run_until(load, load->schedule_ns + (uint64_t)(options->warmup * (double)NS_PER_SECOND))) {
        return false;
    }
    load->measured_ns = clock_now_ns();
    load->measures = true;
    if (options->kill != 0 && kill((pid_t)options->kill, (int)options->signal) != 0) {
        fprintf(stderr, "write_load: process %" PRIu64 ": %s\n", options->kill, strerror(errno));
        return false;
    }
    if (!run_until(load,
                   load->measured_ns + (uint64_t)(options->seconds * (double)NS_PER_SECOND)) ||
        !finish_calls(load)) {
        return false;
    }
    return load->unfilled != NULL ? load->n_unfilled == 0 : load->latency.count > 0;
}

static void print_report(const struct load *load)
{
    writes_report(&load->latency, load->last_ns - load->measured_ns);
    printf("longest_gap_ms %.3f\n", (double)load->gap_ns / 1e6);
    printf("redirected %" PRIu64 "\n", load->n_redirected);
    printf("repeated %" PRIu64 "\n", load->n_repeated);
}

/* Parses --endpoints into `load->nodes`. Returns false if the option is not a list of addresses. */
static bool nodes_read(struct load *load)
{
    const char *from = load->options.endpoints;

    while (*from != '\0' && load->n_nodes < NODES_MAX) {
        char text[H2_ADDRESS_BYTES];
        size_t n = strcspn(from, ",");
        if (n >= sizeof(text)) {
            return false;
        }
        memcpy(text, from, n);
        text[n] = '\0';
        if (h2_address_parse(text, load->nodes[load->n_nodes].address) != 0) {
            return false;
        }
        load->n_nodes++;
        from += n + (from[n] == ',');
    }
    return load->n_nodes > 0 && *from == '\0';
}

static bool fill_open(struct load *load)
{
    size_t fitting = BATCH_BYTES_MAX / (load->options.value_bytes + WRITES_ETCD_BYTES_MAX);

    if (load->api == API_ETCD) {
        load->batch_keys = fitting < BATCH_KEYS_MAX ? fitting : BATCH_KEYS_MAX;
    }
    load->unfilled = calloc(load->options.keys, sizeof(*load->unfilled));
    for (; load->unfilled != NULL && load->n_unfilled < load->options.keys; load->n_unfilled++) {
        load->unfilled[load->n_unfilled] = load->n_unfilled;
    }
    return load->unfilled != NULL;
}

static bool calls_open(struct load *load)
{
    size_t body_bytes = load->batch_keys * (load->options.value_bytes + WRITES_ETCD_BYTES_MAX);

    load->bodies = malloc(load->options.in_flight * body_bytes);
    if (load->options.cas != 0) {
        load->revisions = calloc(load->options.keys, sizeof(*load->revisions));
    }
    if (load->bodies == NULL || (load->options.cas != 0 && load->revisions == NULL)) {
        return false;
    }
    for (size_t i = 0; i < load->options.in_flight; i++) {
        struct call *call = &load->calls[i];
        call->load = load;
        call->connection = i % load->options.connections;
        call->body = load->bodies + i * body_bytes;
        call->next = load->idle;
        load->idle = call;
    }
    return true;
}

int main(int argc, char **argv)
{
    static const struct option_table table = {
        .usage = "usage: write_load --endpoints HOST:PORT[,…] [OPTION]…\n"
                 "Writes to a cluster without a break; tells latencies and the longest gap in\n"
                 "acknowledged writes.\n",
        .entries = option_entries,
        .n = sizeof(option_entries) / sizeof(option_entries[0])};
    static const char *const apis[] = {"tierkv", "etcd", NULL};
    static const char *const values[] = {"same", "random", "json", NULL};
    static struct load load = {.batch_keys = 1};
    int rv = options_parse(&table, &load.options, argc, argv, NULL);

    if (rv != 0) {
        return rv > 0 ? 0 : 2;
    }
    if (!nodes_read(&load)) {
        fprintf(stderr, "write_load: --endpoints needs HOST:PORT[,HOST:PORT…], at most %d\n",
                NODES_MAX);
        return 2;
    }
    int api = options_choose("api", load.options.api, apis);
    int value = options_choose("values", load.options.values, values);
    if (api < 0 || value < 0) {
        return 2;
    }
    load.api = (enum api)api;
    load.values = (enum values)value;
    load.random = WRITES_RANDOM * (2 * load.options.seed + 1);
    if (load.values == VALUES_JSON && load.options.value_bytes < DOCUMENT_BYTES_MIN) {
        fprintf(stderr, "write_load: a value of JSON has at least %d bytes\n", DOCUMENT_BYTES_MIN);
        return 2;
    }
    if (load.options.cas != 0 && load.options.fill != 0) {
        fprintf(stderr, "write_load: --cas does not work with --fill\n");
        return 2;
    }
    if (*load.options.documents != '\0' &&
        !corpus_load(&load.corpus, load.options.documents, load.options.value_bytes)) {
        return 2;
    }
    if ((load.options.fill != 0 && !fill_open(&load)) || !calls_open(&load)) {
        fprintf(stderr, "write_load: out of memory\n");
        return 1;
    }
    signal(SIGTERM, on_signal);
    signal(SIGPIPE, SIG_IGN);
    bool fine = measure_writes(&load);
    if (fine) {
        print_report(&load);
    } else {
        fprintf(stderr, "write_load: %s\n",
                load.latency.count > 0 ? "not every write was acknowledged"
                                       : "no write was acknowledged");
    }
    /* Closing is safe with unfinished calls: they refer to `load`, which is static. */
    for (size_t i = 0; i < load.n_nodes; i++) {
        for (size_t j = 0; j < load.options.connections; j++) {
            connection_close(&load.nodes[i].connections[j]);
        }
    }
    corpus_close(&load.corpus);
    free(load.bodies);
    free(load.revisions);
    free(load.unfilled);
    return fine && fflush(stdout) == 0 ? 0 : 1;
}
