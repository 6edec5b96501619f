/* See clients.h. */
#include "lib/clients.h"

#include "lib/http.h"
#include "lib/random.h"
#include "lib/test.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define CLIENTS 6
#define KEYS    4
/* For each client and each kind of operation. More would make the search long without finding
 * more. */
#define OPS_MAX         20000
#define CONNECT_ERROR   7 /* libcurl's code: nothing was sent */
#define TIMEOUT_MS      3000
#define WAIT_MS_MAX     120000
#define WRITES_OF_TEN   4
#define CONSISTENT_UPTO 8  /* Of ten operations; the others are reads that may be old */
#define ATTEMPTS_MAX    20 /* Of a write that may be sent again */

/* A write or a consistent read. */
struct operation {
    struct history_op op;
    uint8_t key;
};

/* A read at `default` or `stale`. */
struct observation {
    struct history_read read;
    uint8_t key, node;
    uint16_t incarnation;
};

/* What a client believes a register to have. */
struct belief {
    uint64_t value;
    uint64_t revision; /* 0: absent */
};

struct client {
    pthread_t thread;
    struct clients *clients;
    struct random random;
    uint64_t number; /* Counts from 1: the upper half of the values that the client writes */
    uint64_t n_ids;  /* Of writes that may be sent again */
    size_t n_operations, n_observations;
    struct belief beliefs[KEYS];
    struct operation operations[OPS_MAX];
    struct observation observations[OPS_MAX];
};

struct clients {
    struct cluster *cluster;
    size_t n_nodes;
    _Atomic uint64_t answered;
    _Atomic bool ending;
    _Atomic uint16_t incarnations[CLUSTER_NODES_MAX];
    struct client clients[CLIENTS];
};

static struct clients *alive;

/* ---- Operations of a client ---- */

/* A write and its texts. */
struct write {
    struct http_request request;
    char path[48], body[128], condition[48], id[48];
    bool repeats; /* It has an id, and may be sent again */
};

/* Some writes take effect only if the register has what the client believes: by its revision, or by its
 * value. */
static void write_make(struct client *client, uint64_t key, struct history_op *op,
                       struct write *ret_write)
{
    struct write *write = ret_write;
    const struct belief *belief = &client->beliefs[key];
    uint64_t kind = random_below(&client->random, 6);
    size_t n_headers = 0;

    *write = (struct write){.request = {.method = op->value == 0 ? "DELETE" : "PUT",
                                        .path = write->path,
                                        .body = op->value == 0 ? NULL : write->body,
                                        .follow = true,
                                        .timeout_ms = TIMEOUT_MS}};
    snprintf(write->path, sizeof(write->path), "/key/register%" PRIu64, key);
    snprintf(write->body, sizeof(write->body), "%" PRIu64, op->value);
    op->compares = kind < 3 && op->value != 0;
    op->expected = belief->value;
    if (op->compares && kind == 0 && belief->value != 0) {
        write->request.method = "POST";
        snprintf(write->path, sizeof(write->path), "/txn");
        snprintf(write->body, sizeof(write->body),
                 "{\"if\":[{\"key\":\"register%" PRIu64 "\",\"value\":\"%" PRIu64 "\"}],"
                 "\"then\":[{\"put\":\"register%" PRIu64 "\",\"value\":\"%" PRIu64 "\"}]}",
                 key, belief->value, key, op->value);
        return;
    }
    if (op->compares) {
        snprintf(write->condition, sizeof(write->condition),
                 belief->revision == 0 ? "If-None-Match: *" : "If-Match: \"%" PRIu64 "\"",
                 belief->revision);
        write->request.headers[n_headers++] = write->condition;
    }
    if (kind % 2 == 0) {
        write->repeats = true;
        snprintf(write->id, sizeof(write->id), "Idempotency-Key: %" PRIu64 "-%" PRIu64,
                 client->number, ++client->n_ids);
        write->request.headers[n_headers++] = write->id;
    }
}

enum outcome { OUTCOME_DONE, OUTCOME_NOT_DONE, OUTCOME_REFUSED, OUTCOME_UNKNOWN };

/* OUTCOME_NOT_DONE: not this time. OUTCOME_REFUSED: a condition did not hold, which is final. */
static enum outcome write_once(const struct write *write, struct belief *belief)
{
    struct http_answer answer;
    enum outcome outcome = OUTCOME_UNKNOWN;

    http_run(&write->request, &answer);
    const char *revision = answer.body != NULL ? strstr(answer.body, "\"revision\":") : NULL;
    if (answer.status == 412 ||
        (answer.status == 200 && strstr(answer.body, "\"succeeded\":false") != NULL)) {
        outcome = OUTCOME_REFUSED;
    } else if (answer.status == 200) {
        outcome = OUTCOME_DONE;
        belief->revision = revision != NULL ? strtoull(revision + 11, NULL, 10) : 0;
    } else if (answer.failure == CONNECT_ERROR || answer.status == 307 ||
               (answer.body != NULL &&
                strstr(answer.body, "\"outcome\":\"not applied\"") != NULL)) {
        outcome = OUTCOME_NOT_DONE;
    }
    http_free(&answer);
    return outcome;
}

/* Returns false if the write certainly did nothing, for another reason than its condition. */
static bool put_once(struct client *client, size_t node, uint64_t key, struct history_op *op)
{
    struct clients *clients = client->clients;
    struct belief belief = {.value = op->value};
    struct write write;
    enum outcome outcome;
    bool unknown = false;

    write_make(client, key, op, &write);
    op->begin = clock_now_ns();
    for (unsigned i = 0;; i++) {
        write.request.address = cluster_address(clients->cluster, node);
        outcome = write_once(&write, &belief);
        unknown = unknown || outcome == OUTCOME_UNKNOWN;
        if (outcome == OUTCOME_DONE || outcome == OUTCOME_REFUSED || !unknown || !write.repeats ||
            i == ATTEMPTS_MAX || atomic_load(&clients->ending)) {
            break;
        }
        test_sleep_ms(random_below(&client->random, 50));
        node = random_below(&client->random, clients->n_nodes);
    }
    op->refused = outcome == OUTCOME_REFUSED;
    op->end = outcome == OUTCOME_DONE || op->refused ? clock_now_ns() : HISTORY_UNKNOWN;
    if (outcome == OUTCOME_DONE) {
        belief.revision = op->value != 0 ? belief.revision : 0;
        client->beliefs[key] = belief;
    }
    return outcome == OUTCOME_DONE || op->refused || unknown;
}

/* Accepts a 404 only with "not_found". A redirect to a wrong path also gives a 404. */
static bool was_read(const struct http_answer *answer)
{
    return answer->status == 200 || (answer->status == 404 && answer->body != NULL &&
                                     strstr(answer->body, "not_found") != NULL);
}

static uint64_t value_of(const struct http_answer *answer)
{
    return answer->status == 200 ? strtoull(answer->body, NULL, 10) : 0;
}

static uint64_t revision_of(const struct http_answer *answer)
{
    const char *etag = http_header(answer, "etag");

    return etag != NULL && etag[0] == '"' ? strtoull(etag + 1, NULL, 10) : 0;
}

/* Returns false without an answer, because that says nothing. */
static bool get_once(struct client *client, size_t node, uint64_t key, struct history_op *op)
{
    const char *address = cluster_address(client->clients->cluster, node);
    struct http_answer answer;
    char path[48];

    snprintf(path, sizeof(path), "/key/register%" PRIu64 "?raw&level=consistent", key);
    op->begin = clock_now_ns();

    http_run(
        &(struct http_request){
            .address = address, .path = path, .follow = true, .timeout_ms = TIMEOUT_MS},
        &answer);
    op->end = clock_now_ns();
    op->value = value_of(&answer);
    bool keep = was_read(&answer);
    if (keep) {
        client->beliefs[key] = (struct belief){
            .value = op->value, .revision = answer.status == 200 ? revision_of(&answer) : 0};
    }
    http_free(&answer);
    return keep;
}

/* Reads without following redirects: the state of this node. */
static void observe(struct client *client, size_t node, uint64_t key)
{
    struct clients *clients = client->clients;
    struct observation *observation = &client->observations[client->n_observations];
    struct http_answer answer;
    char path[48];
    uint16_t incarnation = atomic_load(&clients->incarnations[node]);

    snprintf(path, sizeof(path), "/key/register%" PRIu64 "?raw&level=%s", key,
             random_below(&client->random, 2) == 0 ? "default" : "stale");
    http_run(&(struct http_request){.address = cluster_address(clients->cluster, node),
                                    .path = path,
                                    .timeout_ms = TIMEOUT_MS},
             &answer);
    *observation = (struct observation){.read = {.value = value_of(&answer),
                                                 .revision = revision_of(&answer),
                                                 .end = clock_now_ns()},
                                        .key = (uint8_t)key,
                                        .node = (uint8_t)node,
                                        .incarnation = incarnation};
    if (was_read(&answer) && atomic_load(&clients->incarnations[node]) == incarnation) {
        client->n_observations++;
    }
    http_free(&answer);
}

static void operate(struct client *client, size_t node, uint64_t key, bool write)
{
    struct clients *clients = client->clients;
    struct operation *operation = &client->operations[client->n_operations];
    struct history_op op = {.write = write};

    if (write && random_below(&client->random, 8) != 0) {
        op.value = client->number << 32 | (client->n_operations + 1);
    }
    bool keep = write ? put_once(client, node, key, &op) : get_once(client, node, key, &op);
    if (!keep) {
        return;
    }
    *operation = (struct operation){.op = op, .key = (uint8_t)key};
    client->n_operations++;
    atomic_fetch_add(&clients->answered, op.end != HISTORY_UNKNOWN);
}

static void *client_run(void *argument)
{
    struct client *client = argument;
    struct clients *clients = client->clients;

    while (!atomic_load(&clients->ending) && client->n_operations < OPS_MAX &&
           client->n_observations < OPS_MAX) {
        uint64_t what = random_below(&client->random, 10);
        size_t node = random_below(&client->random, clients->n_nodes);
        uint64_t key = random_below(&client->random, KEYS);
        if (what < CONSISTENT_UPTO) {
            operate(client, node, key, what < WRITES_OF_TEN);
        } else {
            observe(client, node, key);
        }
        /* Slow enough for histories that can be searched */
        test_sleep_ms(1 + random_below(&client->random, 4));
    }
    return NULL;
}

/* ---- Start and end ---- */

struct clients *clients_start(struct cluster *cluster, size_t n_nodes, uint64_t seed)
{
    struct clients *clients = calloc(1, sizeof(*clients));

    assert_non_null(clients);
    assert_null(alive);
    assert_in_range(n_nodes, 1, CLUSTER_NODES_MAX);
    alive = clients;
    clients->cluster = cluster;
    clients->n_nodes = n_nodes;
    for (size_t i = 0; i < CLIENTS; i++) {
        struct client *client = &clients->clients[i];
        client->clients = clients;
        client->number = i + 1;
        random_init(&client->random, seed + i + 1);
        assert_int_equal(pthread_create(&client->thread, NULL, client_run, client), 0);
    }
    return clients;
}

void clients_wait(struct clients *clients, uint64_t n)
{
    uint64_t goal = atomic_load(&clients->answered) + n, deadline = clock_now_ms() + WAIT_MS_MAX;

    while (atomic_load(&clients->answered) < goal) {
        assert_true(clock_now_ms() < deadline);
        test_sleep_ms(5);
    }
}

void clients_node_ended(struct clients *clients, size_t node)
{
    atomic_fetch_add(&clients->incarnations[node], 1);
}

void clients_stop(struct clients *clients)
{
    if (atomic_exchange(&clients->ending, true)) {
        return;
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        pthread_join(clients->clients[i].thread, NULL);
    }
}

void clients_free(struct clients *clients)
{
    alive = NULL;
    free(clients);
}

void clients_teardown(void)
{
    if (alive == NULL) {
        return;
    }
    clients_stop(alive);
    clients_free(alive);
}

/* ---- Checks ---- */

static size_t operations_on(const struct clients *clients, size_t key, struct history_op *ret_ops)
{
    size_t n = 0;

    for (size_t i = 0; i < CLIENTS; i++) {
        for (size_t k = 0; k < clients->clients[i].n_operations; k++) {
            if (clients->clients[i].operations[k].key == key) {
                ret_ops[n++] = clients->clients[i].operations[k].op;
            }
        }
    }
    return n;
}

/* Collects what one client saw of a key at one node, from one start of the node to the next. */
static size_t session(const struct client *client, size_t key, size_t node, unsigned incarnation,
                      struct history_read *ret_reads)
{
    size_t n = 0;

    for (size_t k = 0; k < client->n_observations; k++) {
        const struct observation *seen = &client->observations[k];
        if (seen->key == key && seen->node == node && seen->incarnation == incarnation) {
            ret_reads[n++] = seen->read;
        }
    }
    return n;
}

static bool sessions_are_good(const struct clients *clients, size_t key,
                              const struct history_op *ops, size_t n_ops, size_t *ret_n)
{
    struct history_read *reads = malloc(OPS_MAX * sizeof(*reads));
    bool good = true;

    assert_non_null(reads);
    for (size_t i = 0; i < CLIENTS; i++) {
        for (size_t node = 0; node < clients->n_nodes; node++) {
            for (unsigned life = 0; life <= atomic_load(&clients->incarnations[node]); life++) {
                size_t n = session(&clients->clients[i], key, node, life, reads);
                *ret_n += n;
                if (!history_is_monotonic(reads, n)) {
                    print_message("client %zu: what it read from node %zu went back\n", i, node);
                    good = false;
                }
                if (!history_was_written(ops, n_ops, reads, n)) {
                    print_message("client %zu: node %zu returned what nobody wrote\n", i, node);
                    good = false;
                }
            }
        }
    }
    free(reads);
    return good;
}

static bool key_is_good(const struct clients *clients, size_t key)
{
    struct history_op *ops = malloc((size_t)CLIENTS * OPS_MAX * sizeof(*ops));
    size_t n_reads = 0, n_compared = 0, n_refused = 0;

    assert_non_null(ops);
    size_t n = operations_on(clients, key, ops);
    enum history_verdict verdict = history_check(ops, n);
    bool good = sessions_are_good(clients, key, ops, n, &n_reads);
    for (size_t i = 0; i < n; i++) {
        n_compared += ops[i].compares;
        n_refused += ops[i].refused;
    }
    print_message(
        "register %zu: %zu operations, %zu of them compared first, %zu in vain; %zu other "
        "reads\n",
        key, n, n_compared, n_refused, n_reads);
    if (verdict != HISTORY_LINEARIZABLE) {
        history_explain(stdout, ops, n);
        print_message("register %zu: %s\n", key,
                      verdict == HISTORY_UNDECIDED ? "the search took too long"
                                                   : "not linearizable");
    }
    free(ops);
    return good && verdict == HISTORY_LINEARIZABLE;
}

bool clients_judge(struct clients *clients)
{
    bool good = true;

    for (size_t key = 0; key < KEYS; key++) {
        good &= key_is_good(clients, key);
    }
    return good;
}

enum history_verdict clients_verdict(const struct clients *clients)
{
    struct history_op *ops = malloc((size_t)CLIENTS * OPS_MAX * sizeof(*ops));
    enum history_verdict worst = HISTORY_LINEARIZABLE;

    assert_non_null(ops);
    for (size_t key = 0; key < KEYS && worst != HISTORY_NOT_LINEARIZABLE; key++) {
        enum history_verdict verdict = history_check(ops, operations_on(clients, key, ops));
        if (verdict != HISTORY_LINEARIZABLE) {
            worst = verdict;
        }
    }
    free(ops);
    return worst;
}
