/* Two clusters of one origin: both sides report it, and a cluster that finds its successor serves nobody. */
#include "lib/cluster.h"
#include "lib/expect.h"
#include "lib/grpc.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"

#include <stdio.h>
#include <string.h>

#define LOGGED      "two clusters of one origin run"
#define TOKEN       "0123456789abcdef0123456789abcdef"
#define BATCHES     20
#define BATCH_KEYS  2000
#define UNAVAILABLE 14 /* The status of gRPC after which a client tries another node */

static const char *const flags[] = {"--election-timeout=300ms", "--heartbeat=50ms", NULL};
static const char *const needs_leader[] = {"hasleader", "true", NULL};

static bool reports(const struct cluster *cluster, size_t node)
{
    return http_metric(cluster_address(cluster, node), "tierkv_two_clusters") == 1;
}

static bool health_reports(const struct cluster *cluster, size_t node)
{
    struct process_result result = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e",
                                                    cluster_address(cluster, node), "health", NULL);
    const bool does = result.status == 3 &&
                      strstr(result.output, "critical: writes are not safe") != NULL &&
                      strstr(result.output, LOGGED) != NULL;
    /* Each side may have writes that the other lacks, so no advice empties a node unsaved. */
    const char *emptying = strstr(result.output, "empty");
    const char *saving = strstr(result.output, "tierkv backup --stale");
    assert_true(!does || emptying == NULL || (saving != NULL && saving < emptying));
    process_result_free(&result);
    return does;
}

static void expect_reported(const struct cluster *cluster, size_t node)
{
    WAIT_UNTIL(reports(cluster, node));
    cluster_wait_logged(cluster, node, LOGGED, 1);
    WAIT_UNTIL(health_reports(cluster, node));
}

static void expect_replaced(const struct cluster *cluster, size_t node)
{
    static const char cause[] = "~was replaced by a new one, which runs at";
    eventually(NODE(cluster, node), "GET /readyz", 503, cause);
    expect(NODE(cluster, node), "PUT /key/a\ntierkv-forward: true\n\n1", 503, cause);
    expect(NODE(cluster, node), "GET /key/a?level=stale", 503, cause);
    expect(NODE(cluster, node), "GET /leader", 503, cause);
    expect(NODE(cluster, node), "GET /v1/kv/a?stale", 500, "~No cluster leader");
    expect(NODE(cluster, node), "POST /v3/kv/range {'key':'YQ==','serializable':true}", 503, "");
    expect(NODE(cluster, node), "GET /health", 503, "");
    expect(NODE(cluster, node), "GET /backup", 503, cause);
    eventually(NODE(cluster, node), "GET /backup?level=stale", 200, "");
}

/* Writes so much to node 0 that replaying its log takes longer than the rest of a start. */
static void log_fill(const struct cluster *cluster)
{
    static char body[BATCH_KEYS * 32];

    for (int batch = 0; batch < BATCHES; batch++) {
        char *at = body;
        for (int key = 0; key < BATCH_KEYS; key++) {
            at += sprintf(at, "%c\"%d/%d\":\"\"", key == 0 ? '{' : ',', batch, key);
        }
        expect(NODE(cluster, 0), "POST /key %s}", 200, "", body);
    }
}

/* After its crash, the old site has the standby's address only at the end of a long log. */
TEST_WITH(a_standby_has_taken_over_and_the_old_site_returns, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_new(2, flags);
    cluster_node_flag(cluster, 0, "--flush-interval=10m");
    cluster_node_flag(cluster, 1, "--observer");
    cluster_node_run(cluster, 0);
    log_fill(cluster);
    cluster_node_run(cluster, 1);
    cluster_expect_agreement(cluster);
    cluster_node_kill(cluster, 0);
    cluster_node_stop(cluster, 1);
    cluster_node_drop_flags(cluster, 1, "--observer");
    cluster_node_drop_flags(cluster, 1, "--join");
    cluster_node_flag(cluster, 1, "--force-new-cluster");
    cluster_node_run(cluster, 1);
    assert_false(reports(cluster, 1));

    /* The old site leads at once, but not even its first answer may acknowledge a write. */
    cluster_node_start(cluster, 0);
    WAIT_UNTIL(ask(NODE(cluster, 0), "PUT /key/a\n\n1") != 0);
    assert_true(answered("~was replaced by a new one"));
    expect_replaced(cluster, 0);
    expect_reported(cluster, 0);
    expect_reported(cluster, 1);
    cluster_node_wait_ready(cluster, 1);
    cluster_node_kill(cluster, 0);
    WAIT_UNTIL(!reports(cluster, 1));
    cluster_wait_logged(cluster, 1, "the other cluster is gone", 1);
    cluster_stop(cluster);
}

/* Begins a watch of etcd's API with these header fields, and waits until it is created. */
static struct grpc_client_call *watch_create(struct grpc_client *client, const char *const *fields)
{
    static const char watch_of_a[] = "\x0a\x03\x0a\x01\x61";
    struct grpc_client_call *watch = grpc_client_begin(client, "/etcdserverpb.Watch/Watch", fields);
    const char *created;
    size_t created_bytes;

    grpc_client_send(watch, watch_of_a, strlen(watch_of_a), false);
    assert_true(grpc_client_next(watch, &created, &created_bytes));
    return watch;
}

/* Node 0 and its observer, node 1, run all the time. Only the leader misses node 2. */
TEST_WITH(a_replaced_cluster_serves_nobody_until_it_removes_the_forced_member, NULL,
          cluster_teardown)
{
    struct cluster *cluster = cluster_new(3, flags);
    cluster_node_flag(cluster, 1, "--observer");
    cluster_node_flag(cluster, 2, "--observer");
    cluster_restart(cluster);
    cluster_expect_agreement(cluster);
    cluster_kill(cluster);
    cluster_node_drop_flags(cluster, 2, "--observer");
    cluster_node_flag(cluster, 2, "--force-new-cluster");
    cluster_node_run(cluster, 2);
    cluster_node_stop(cluster, 2);
    char etcd_address[32];
    snprintf(etcd_address, sizeof(etcd_address), "127.0.0.1:%u", port_free());
    cluster_node_flag(cluster, 0, textf("--etcd-listen=%s", etcd_address));
    cluster_node_run(cluster, 0);
    cluster_node_run(cluster, 1);
    struct grpc_client *client = grpc_client_open(etcd_address);
    struct grpc_client_call *plain_watch = watch_create(client, NULL);
    struct grpc_client_call *watch_that_needs_leader = watch_create(client, needs_leader);

    /* The watches end when the successor appears, which keeps `join` and is not stopped by it. */
    cluster_node_start(cluster, 2);
    expect(NODE(cluster, 1, .timeout_ms = WAIT_MS_MAX), "GET /watch?prefix=&wait=5m", 503, "");
    assert_int_equal(grpc_client_wait(plain_watch).code, UNAVAILABLE);
    assert_string_equal(grpc_client_wait(watch_that_needs_leader).message,
                        "there is no connection available");
    grpc_client_close(client);
    expect_replaced(cluster, 0);
    expect_replaced(cluster, 1);
    expect(NODE(cluster, 2), "PUT /key/a\n\n1", 200, "");

    /* The successor's silence proves nothing, not even after a restart. */
    cluster_node_stop(cluster, 2);
    cluster_node_stop(cluster, 0);
    cluster_node_start(cluster, 0);
    expect_replaced(cluster, 0);

    /* The way back comes last in a long message. */
    expect(NODE(cluster, 0), "GET /readyz", 503, "~and start its nodes only empty");
    eventually(NODE(cluster, 0), "DELETE /members/n2", 200, "");
    eventually(NODE(cluster, 1), "PUT /key/a\ntierkv-forward: true\n\n1", 200, "");
    cluster_stop(cluster);
}

/* The nodes have neither certificates nor a join token, so none may ask another for its status. */
TEST_WITH(a_replaced_cluster_with_users_serves_nobody, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);
    const struct http_request leader = NODE(cluster, 0, .follow = true);
    eventually(leader, "PUT /users/root {}", 200, "");
    eventually(leader, "POST /users/root/tokens {'secret':'" TOKEN "'}", 200, "");
    eventually(leader, "PUT /users/root/roles/root", 200, "");
    for (size_t node = 0; node < 3; node++) {
        eventually(NODE(cluster, node), "GET /status", 401, "");
    }
    cluster_kill(cluster);
    cluster_node_flag(cluster, 2, "--force-new-cluster");
    cluster_node_run(cluster, 2);
    cluster_node_start(cluster, 0);
    cluster_node_start(cluster, 1);
    for (size_t node = 0; node < 2; node++) {
        eventually(NODE(cluster, node), "GET /readyz", 503, "~was replaced by a new one");
        expect(NODE(cluster, node, .token = TOKEN), "PUT /key/a\n\n1", 503, "~was replaced");
    }
    eventually(NODE(cluster, 2, .token = TOKEN), "PUT /key/a\n\n1", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(an_emptied_majority_has_founded_a_cluster_and_a_member_returns, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);
    cluster_expect_agreement(cluster);
    cluster_kill(cluster);
    for (size_t node = 0; node < 2; node++) {
        temp_folder_remove(cluster_directory(cluster, node));
        cluster_node_run(cluster, node);
    }
    cluster_node_start(cluster, 2);
    expect_reported(cluster, 0);
    expect_reported(cluster, 2);
    cluster_node_wait_ready(cluster, 0);
    cluster_stop(cluster);
}

TEST_WITH(a_stranger_at_the_address_of_a_member_is_no_such_case, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_new(2, flags);
    cluster_node_flag(cluster, 1, "--observer");
    cluster_node_run(cluster, 0);
    cluster_node_run(cluster, 1);
    cluster_node_kill(cluster, 1);
    temp_folder_remove(cluster_directory(cluster, 1));
    cluster_node_drop_flags(cluster, 1, "--observer");
    cluster_node_drop_flags(cluster, 1, "--join");
    cluster_node_drop_flags(cluster, 1, "--node-id");
    cluster_node_flag(cluster, 1, "--node-id=stranger");
    cluster_node_run(cluster, 1);
    cluster_wait_logged(cluster, 1, "it is meant for another node", 1);

    /* Each look at the counter adds one request. Others come from n0, which asks who is there. */
    const char *stranger = cluster_address(cluster, 1);
    const char *requests = "tierkv_http_requests_total{method=\"GET\"}";
    uint64_t own = http_metric(stranger, requests);
    WAIT_UNTIL(http_metric(stranger, requests) >= ++own + 2);
    assert_false(reports(cluster, 0) || reports(cluster, 1));
    cluster_stop(cluster);
}
