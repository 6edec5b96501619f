/* No sequence of valid requests ends a node, or makes it hang or leak. Random requests of all APIs go to nodes with
 * tiny tiers, a tiny history and short timeouts. Their responses are not judged.
 *
 * TIERKV_ROUNDS sets the number of rounds. Each has new nodes, which get users half-way through. The seed fixes the
 * dice, but timing decides what the clients learn: a failure may take several runs to come again. */
#include "valid_requests/clients.h"

#include "api/consul/consul.h"
#include "api/etcd/rights.h"
#include "api/routes.h"
#include "lib/cluster.h"
#include "lib/port.h"
#include "lib/rights.h"
#include "lib/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROUND_MS       3000
#define NODES_MAX      2
#define GENERATORS_MAX 200
#define REQUESTS_MIN   500 /* In half a round */
#define SAMPLES        300 /* Of a generator: they hit all its routes */

struct entry {
    const struct generator *generator;
    size_t weight; /* In this round */
    size_t n_answered, n_invalid;
};

static struct entry entries[GENERATORS_MAX];
static size_t n_entries, weights, n_requests;
static char spare[32], etcd_addresses[NODES_MAX][32];
static struct cluster *cluster; /* NULL: none runs */
static size_t n_nodes;

static void words_begin(uint64_t seed)
{
    static const struct word own[] = {{.name = "spare", .pattern = spare}, {0}};
    static const struct word *const lists[] = {own, native_words, etcd_words, consul_words, NULL};

    patterns_begin(seed, lists);
}

/* ---- The tables of rights ---- */

static size_t rows_missed(const struct route_table *table, const struct generator *generators,
                          bool by_grpc)
{
    bool *hit = calloc(table->n, sizeof(*hit));
    size_t n_missed = 0;

    assert_non_null(hit);
    for (const struct generator *generator = generators; generator->weight > 0; generator++) {
        const char *pattern = by_grpc ? generator->rpc : generator->line;
        for (size_t i = 0; i < SAMPLES && pattern != NULL; i++) {
            char *line = pattern_expand(pattern), *path = line;
            const char *method = by_grpc ? "POST" : strsep(&path, " ");
            const struct route *row =
                route_find(table, h2o_iovec_init(method, strlen(method)), path, strcspn(path, "?"));
            if (row == NULL) {
                fail_msg("%s %s has no row", method, path);
            }
            hit[row - table->rows] = true;
            free(line);
        }
    }
    for (size_t i = 0; i < table->n; i++) {
        if (!hit[i]) {
            print_error("the row %s has no generator\n", table->rows[i].path);
            n_missed++;
        }
    }
    free(hit);
    return n_missed;
}

static int set_up(void **state)
{
    const struct generator *const lists[] = {native_generators, etcd_generators, consul_generators};

    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        for (const struct generator *generator = lists[i]; generator->weight > 0; generator++) {
            assert_true(n_entries < GENERATORS_MAX);
            entries[n_entries++].generator = generator;
        }
    }
    /* So that a failed assertion comes with its stack, too */
    char options[512];
    const char *given = getenv("ASAN_OPTIONS");
    snprintf(options, sizeof(options), "handle_abort=1:%s", given != NULL ? given : "");
    setenv("ASAN_OPTIONS", options, 1);
    snprintf(spare, sizeof(spare), "127.0.0.1:%u", port_free());
    for (size_t node = 0; node < NODES_MAX; node++) {
        snprintf(etcd_addresses[node], sizeof(etcd_addresses[node]), "127.0.0.1:%u", port_free());
    }
    return 0;
}

TEST_GROUP(set_up, NULL)

TEST(every_route_has_a_generator)
{
    words_begin(1);
    assert_int_equal(rows_missed(&api_native_routes, native_generators, false) +
                         rows_missed(&etcd_rights, etcd_generators, false) +
                         rows_missed(&etcd_rpc_rights, etcd_generators, true) +
                         rows_missed(&consul_routes, consul_generators, false),
                     0);
}

/* ---- Nodes ---- */

/* The first round has the settings that come first, and one node. */
static void nodes_start(size_t round)
{
    static const char *const patterns[] = {
        "--history-bytes=(4KiB|4KiB|300KiB|8MiB|0)",
        "--history-age=(1h|1s)",
        "--idle-timeout=(300ms|100ms|2s)",
        "--request-timeout=(1s|20ms|10s)",
        "--http-loops=(1|2|3)",
        "--watches-max=(1000|1000|30)",
        "--requests-in-flight-max=(1000|1000|1000|8)",
        "--operations-max=(1000|1000|1000|8)",
        "--buffers-bytes-max=(64MiB|10MiB)",
        "--max-body-bytes=1MiB",
        "--hot-bytes=1MiB",
        "--warm-bytes=1MiB",
        "--cold-segment-bytes=1MiB",
        "--flush-interval=(50ms|1s)",
        "--drain-timeout=(200ms|0ms)",
    };
    char flag[128];

    n_nodes = round == 0 ? 1 : 1 + dice(NODES_MAX);
    cluster = cluster_new(n_nodes, NULL);
    print_message("round %zu, %zu nodes:", round, n_nodes);
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        const char *pattern = patterns[i];
        snprintf(flag, sizeof(flag), "%.*s", round == 0 ? (int)strcspn(pattern, "|") : 63, pattern);
        char *setting = pattern_expand(flag);
        print_message(" %s", setting);
        for (size_t node = 0; node < n_nodes; node++) {
            cluster_node_flag(cluster, node, setting);
        }
        free(setting);
    }
    print_message("\n");
    for (size_t node = 0; node < n_nodes; node++) {
        snprintf(flag, sizeof(flag), "--etcd-listen=%s", etcd_addresses[node]);
        cluster_node_flag(cluster, node, flag);
        cluster_node_run(cluster, node);
    }
}

static void nodes_expect_running(void)
{
    int status;

    for (size_t node = 0; node < n_nodes; node++) {
        if (cluster_node_ended(cluster, node, &status)) {
            fail_msg("node %zu has ended with status %d", node, status);
        }
    }
}

/* Whether the response to the administrator has the text. Other clients go on meanwhile. */
static bool node_says(size_t node, struct http_request request, const char *text)
{
    struct http_answer answer;

    clients_turn(0);
    nodes_expect_running();
    request.address = cluster_address(cluster, node);
    request.headers[0] = "tierkv-forward: true";
    request.token = ROOT_TOKEN;
    http_run(&request, &answer);
    const bool says = answer.status != 0 && strstr(answer.body, text) != NULL;
    http_free(&answer);
    return says;
}

/* Repeats a change until it shows. Its own response may time out: the timeout may be short, and changes of rights
 * wait for a member that does not run. */
static void change_make(size_t node, const char *method, const char *path, const char *body,
                        const char *shown_at, const char *text)
{
    const struct http_request change = {
        .method = method, .path = path, .body = body, .timeout_ms = 300};

    WAIT_UNTIL((node_says(node, change, ""),
                node_says(node, (struct http_request){.path = shown_at}, text)));
}

static void administrator_add(void)
{
    change_make(0, "PUT", "/users/boss", "{}", "/users", "\"boss\"");
    change_make(0, "POST", "/users/boss/tokens", "{\"secret\":\"" ROOT_TOKEN "\"}", "/whoami",
                "\"boss\"");
    change_make(0, "PUT", "/users/boss/roles/root", NULL, "/whoami", "[\"root\"]");
}

/* ---- Requests ---- */

/* Later rounds favour a few generators, so that rare requests meet each other, too. */
static void weights_choose(size_t round)
{
    weights = 0;
    for (struct entry *entry = entries; entry < entries + n_entries; entry++) {
        entry->weight = entry->generator->weight + (round > 0 && dice(10) == 0 ? 60 : 0);
        weights += entry->weight;
    }
}

static struct entry *entry_choose(void)
{
    struct entry *entry = entries;

    for (size_t at = dice(weights); at >= entry->weight; entry++) {
        at -= entry->weight;
    }
    return entry;
}

static void request_send(struct entry *entry, bool has_users)
{
    static const char *const tokens[] = {ROOT_TOKEN, ROOT_TOKEN, ROOT_TOKEN, ROOT_TOKEN,
                                         ROOT_TOKEN, USER_TOKEN, USER_TOKEN, NULL};
    const size_t node = dice(n_nodes);
    const struct target target = {cluster_address(cluster, node), etcd_addresses[node],
                                  has_users ? tokens[dice(8)] : NULL};
    const int status = clients_send(entry->generator, target,
                                    (entry->generator->flags & WAITS) == 0 && dice(2) == 0);

    n_requests++;
    entry->n_answered += status != 0;
    entry->n_invalid += status == 400;
    for (size_t i = dice(6); i > 0; i--) {
        clients_stir();
    }
    clients_turn(0);
    nodes_expect_running();
}

/* Each generator has its turn, however slow the machine is. */
static void requests_send(bool has_users)
{
    const uint64_t until_ms = clock_now_ms() + ROUND_MS / 2;

    for (size_t i = 0; i < REQUESTS_MIN || clock_now_ms() < until_ms; i++) {
        request_send(entry_choose(), has_users);
        if (i < n_entries) {
            request_send(&entries[i], has_users);
        }
    }
}

static void node_expect_no_waiters(size_t node)
{
    WAIT_UNTIL(
        node_says(node, (struct http_request){.path = "/metrics"}, "\ntierkv_watch_waiting 0\n"));
}

/* The nodes end with status 0 only if no sanitizer has found anything. */
static void round_run(size_t round)
{
    weights_choose(round);
    nodes_start(round);
    requests_send(false);
    administrator_add();
    requests_send(true);
    if (round % 2 == 0) { /* Else the nodes stop amid their clients */
        clients_expect_responses();
        clients_close();
        for (size_t node = 0; node < n_nodes; node++) {
            node_expect_no_waiters(node);
            change_make(node, "PUT", "/key/last", "written", "/key/last?level=stale", "written");
        }
    }
    cluster_stop(cluster);
    cluster = NULL;
    clients_close();
}

/* The end of a log would lack the beginning of a sanitizer's report. */
static int failure_print(void **state)
{
    for (size_t node = 0; cluster != NULL && node < n_nodes; node++) {
        char *log = cluster_log(cluster, node);
        const char *report = strstr(log, "==ERROR");
        fprintf(stderr, "%.6000s\n", report != NULL ? report : "");
        free(log);
    }
    if (cluster != NULL) {
        clients_print();
    }
    clients_close();
    return cluster_teardown(state);
}

/* Some of the values follow a long poll on its HTTP/1 connection, and exceed the node's receive window. */
TEST_WITH(clients_leave_although_their_last_requests_are_unread, NULL, failure_print)
{
    static const struct generator long_poll = {1, "GET /watch?key=never&wait=10m", NULL, WAITS};
    static const struct generator put = {1, "PUT /key/large", "#300000"};

    words_begin(1);
    nodes_start(0);
    const struct target target = {.http = cluster_address(cluster, 0)};
    for (size_t i = 0; i < 100; i++) {
        clients_send(i < 80 ? &long_poll : &put, target, false);
        clients_turn(0);
    }
    clients_close();
    node_expect_no_waiters(0);
    cluster_stop(cluster);
    cluster = NULL;
}

TEST_WITH(no_sequence_of_valid_requests_ends_a_node, NULL, failure_print)
{
    const uint64_t seed = random_seed(), rounds = environment_number("TIERKV_ROUNDS", 2);

    for (size_t round = 0; round < rounds; round++) {
        words_begin(seed + round);
        round_run(round);
    }
    print_message("%zu requests\n", n_requests);
    for (const struct entry *entry = entries; entry < entries + n_entries; entry++) {
        if (entry->n_answered >= 10 && entry->n_invalid > entry->n_answered / 2) {
            print_message("mostly refused with 400: %s\n", entry->generator->line);
        }
    }
}
