/* The history belongs to the cluster: nodes answer from each other's, and copy what they lack.
 *
 * The log is short, so a node that is new or was away gets the state, and no earlier versions with it. */
#include "lib/expect.h"
#include "lib/load.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"

#include <inttypes.h>
#include <string.h>

#define NODES 3

static const char *const flags[] = {"--election-timeout=1500ms", "--heartbeat=50ms",
                                    "--log-cache-bytes=1MiB",    "--log-retained-bytes=0",
                                    "--flush-interval=50ms",     NULL};
static struct cluster *cluster;
static struct process_result last;
static char large[400000]; /* Takes many messages, but the log keeps it for the history */

#define TIERKV(...)                                                                                \
    (process_result_free(&last),                                                                   \
     last = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e",                          \
                             cluster_endpoints(cluster), __VA_ARGS__, NULL),                       \
     last.status)

/* Without a value it deletes the key. Returns the revision. */
static uint64_t put(const char *key, const char *value)
{
    static unsigned n;
    n++;
    eventually(NODE(cluster, cluster_wait_leader(cluster), .follow = true, .body = value),
               "%s /key/%s\nIdempotency-Key: %u", 200, "", value != NULL ? "PUT" : "DELETE", key,
               n);
    return answered_number("revision");
}

/* So that no history has a gap because the machine is slow. */
static void histories_await(void)
{
    for (size_t i = 0; i < NODES; i++) {
        if (cluster_node_running(cluster, i)) {
            eventually(NODE(cluster, i), "GET /history/ballast?level=stale&limit=1", 200, "");
        }
    }
}

/* Writes until no log has what was written so far. */
static void logs_push_out(void)
{
    static char value[65536];
    const uint64_t index =
        cluster_status_number(cluster, cluster_wait_leader(cluster), "applied_index");
    random_text(2, value, sizeof(value));
    for (size_t i = 0; i < NODES; i++) {
        WAIT_UNTIL(!cluster_node_running(cluster, i) ||
                   (put("ballast", value), histories_await(),
                    cluster_status_number(cluster, i, "raft.first_log_index") > index + 40));
    }
}

static void disk_lose(size_t node)
{
    const char *join = textf("--join=%s,%s", cluster_address(cluster, (node + 1) % NODES),
                             cluster_address(cluster, (node + 2) % NODES));
    cluster_node_kill(cluster, node);
    temp_folder_remove(cluster_directory(cluster, node));
    cluster_node_drop_flags(cluster, node, "--join");
    cluster_node_flag(cluster, node, join);
}

/* app/db is good, app/large is large and app/old exists. Then comes the accident. Returns the revision before. */
static uint64_t accident_make(void)
{
    random_text(1, large, sizeof(large));
    put("app/large", large);
    put("app/old", "old");
    const uint64_t good = put("app/db", "good");
    put("app/db", "accident");
    put("app/large", "small");
    put("app/old", NULL);
    put("app/new", "new");
    return good;
}

static void expect_past(size_t node, uint64_t good)
{
    eventually(NODE(cluster, node), "GET /key/app/db?raw&level=stale&revision=%" PRIu64, 200,
               "=good", good);
    eventually(NODE(cluster, node), "GET /key/app/large?raw&level=stale&revision=%" PRIu64, 200, "",
               good);
    assert_true(strcmp(answer.body, large) == 0);
    eventually(NODE(cluster, node), "GET /key/app/new?level=stale&revision=%" PRIu64, 404, "",
               good);
    eventually(NODE(cluster, node), "GET /key?prefix=app/&level=stale&revision=%" PRIu64, 200,
               "{'keys':[{'value':'good'},{'key':'app/large'},{'value':'old'}]}", good);
    eventually(NODE(cluster, node), "GET /history/app/db?level=stale", 200,
               "{'versions':[{'value':'accident'},{'value':'good'}],'oldest':1}");
    assert_non_null(answered_json("versions.1.time"));
    eventually(NODE(cluster, node), "GET /history?prefix=app/o&level=stale", 200,
               "{'revisions':[{'changes':[{'type':'delete'}]},{'changes':[{'type':'put'}]}]}");
    eventually(NODE(cluster, node), "GET /watch?key=app/db&after=%" PRIu64, 200,
               "{'events':[{'value':'accident'}]}", good);
    eventually(NODE(cluster, node),
               "POST /v3/kv/range {'key':'YXBwL2Ri','serializable':true,'revision':%" PRIu64 "}",
               200, "{'kvs':[{'value':'Z29vZA=='}]}", good);
}

static void expect_rollback(uint64_t good)
{
    char revision[24];
    snprintf(revision, sizeof(revision), "%" PRIu64, good);
    WAIT_UNTIL(TIERKV("rollback", "--prefix", "app/", revision) == 0);
    eventually(NODE(cluster, 0, .follow = true), "GET /key?prefix=app/&level=consistent", 200,
               "{'keys':[{'value':'good'},{'key':'app/large'},{'value':'old'}]}");
    assert_true(strcmp(answered_text("keys.1.value"), large) == 0);
}

static int teardown(void **state)
{
    process_result_free(&last);
    last = (struct process_result){0};
    return cluster_teardown(state);
}

static void the_past_outlasts_the_replacement_of_all_nodes(void **state)
{
    (void)state;
    cluster = cluster_start(NODES, flags);
    const uint64_t good = accident_make();
    logs_push_out();
    struct load *load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                                          .n_threads = 1,
                                                          .n_keys = 20,
                                                          .value_bytes = 100,
                                                          .timeout_ms = 20000,
                                                          .seed = random_seed()});
    for (size_t node = NODES; node-- > 0;) {
        const char name[] = {'n', (char)('0' + node), '\0'};
        load_wait(load, 20, WAIT_MS_MAX);
        disk_lose(node);
        cluster_node_start(cluster, node);
        eventually(NODE(cluster, node), "GET /status", 200, "");
        WAIT_UNTIL(TIERKV("members", "replace", name) == 0 && *last.errors == '\0');
        eventually(NODE(cluster, node), "GET /status", 200, "{'history':{'copying':false}}");
        assert_true(answered_number("history.copied_bytes") > sizeof(large) / 2);
        cluster_wait_logged(cluster, node, "event=\"history copied\"", 1);
    }
    load_free(load);
    for (size_t node = 0; node < NODES; node++) {
        expect_past(node, good);
    }
    expect_rollback(good);
    cluster_stop(cluster);
}

static void a_replaced_leader_answers_before_its_copy_has_ended(void **state)
{
    (void)state;
    cluster = cluster_start(NODES, flags);
    const uint64_t good = accident_make();
    logs_push_out();
    disk_lose(2);
    cluster_node_flag(cluster, 2, "--rejoin=true");
    cluster_node_flag(cluster, 2, "--transfer-bytes-per-second-max=1");
    cluster_node_run(cluster, 2);
    cluster_wait_logged(cluster, 2, "event=\"history is being copied\"", 1);
    WAIT_UNTIL(TIERKV("members", "transfer", "n2") == 0);
    expect_past(2, good);
    WAIT_UNTIL(http_metric(cluster_address(cluster, 2), "tierkv_history_received_bytes_total") >
               sizeof(large));

    WAIT_UNTIL(TIERKV("health") >= 0 &&
               strstr(last.output, "n2: it still copies the history") != NULL);
    assert_non_null(strstr(last.output, ", still copying\n"));
    WAIT_UNTIL(TIERKV("health") >= 0 &&
               strstr(last.output, "history of n0: from revision 1") != NULL);
    WAIT_UNTIL(TIERKV("health", "--json") >= 0 && strstr(last.output, "\"copying\":true") != NULL);
    WAIT_UNTIL(TIERKV("members", "replace", "n2", "-t", "2s") == 0 &&
               strstr(last.errors, "n2 is a member, but still copies the history") != NULL);

    cluster_node_kill(cluster, 0);
    expect_past(2, good);
    cluster_node_run(cluster, 0);
    expect_rollback(good);

    cluster_node_kill(cluster, 0);
    cluster_node_kill(cluster, 1);
    eventually(NODE(cluster, 2), "GET /key/app/db?level=stale&revision=%" PRIu64, 410, "", good);
    assert_true(answered_number("oldest") > good);
    cluster_stop(cluster);
}

/* The only member that has the missed changes is away at first. */
static void a_node_that_got_the_state_fills_its_gap(void **state)
{
    (void)state;
    cluster = cluster_new(NODES, flags);
    cluster_node_flag(cluster, 1, "--history-bytes=0");
    cluster_restart(cluster);
    put("before", "1");
    cluster_expect_agreement(cluster);
    cluster_node_stop(cluster, 2);
    const uint64_t good = accident_make();
    logs_push_out();
    expect_past(1, good); /* It has no history of its own */
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 2);
    eventually(NODE(cluster, 2), "GET /key/app/db?level=stale&revision=%" PRIu64, 410, "", good);
    expect(NODE(cluster, 2), "GET /status", 200, "{'history':{'copying':true}}");

    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 2), "GET /status", 200, "{'history':{'oldest':1,'copying':false}}");
    cluster_kill(cluster);
    cluster_node_start(cluster, 1);
    cluster_node_run(cluster, 2);
    expect_past(2, good);
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_past_outlasts_the_replacement_of_all_nodes, teardown),
        cmocka_unit_test_teardown(a_replaced_leader_answers_before_its_copy_has_ended, teardown),
        cmocka_unit_test_teardown(a_node_that_got_the_state_fills_its_gap, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
