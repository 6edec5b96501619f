/* --force-new-cluster with real processes: the setting stays where an operator has put it. */
#include "lib/cluster.h"
#include "lib/consul.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const flags[] = {"--election-timeout=500ms", "--heartbeat=50ms",
                                    "--flush-interval=50ms", NULL};

/* Waits until the node belongs to another cluster than `before`; NULL: to any. json_decref it. */
static json_t *cluster_id_other_than(const struct cluster *cluster, size_t node, json_t *before)
{
    uint64_t deadline = clock_now_ms() + WAIT_MS_MAX;
    json_t *id = NULL;
    do {
        json_decref(id);
        assert_true(clock_now_ms() < deadline);
        json_t *status = cluster_status(cluster, node);
        id = json_incref(json_object_get(status, "cluster_id"));
        json_decref(status);
    } while (id == NULL || json_equal(id, before));
    return id;
}

static void a_node_splits_off_once_and_never_while_another_member_answers(void **state)
{
    struct cluster *cluster = cluster_start(3, flags);
    cluster_expect_agreement(cluster);
    json_t *lost = cluster_id_other_than(cluster, 1, NULL);
    cluster_node_flag(cluster, 1, "--force-new-cluster");
    cluster_node_kill(cluster, 1);
    cluster_node_start(cluster, 1);
    assert_int_equal(cluster_node_wait_exit(cluster, 1, WAIT_MS_MAX), 1);
    assert_true(cluster_logged(cluster, 1, "still answers at") > 0);

    /* A stopped process looks like one that is starting, perhaps with the setting, too. */
    cluster_node_kill(cluster, 0);
    cluster_node_signal(cluster, 2, SIGSTOP);
    cluster_node_start(cluster, 1);
    assert_int_equal(cluster_node_wait_exit(cluster, 1, WAIT_MS_MAX), 1);

    cluster_node_kill(cluster, 2);
    cluster_node_run(cluster, 1);
    json_t *recovered = cluster_id_other_than(cluster, 1, lost);
    cluster_node_kill(cluster, 1);
    cluster_node_run(cluster, 1);
    json_t *restarted = cluster_id_other_than(cluster, 1, NULL);
    assert_true(json_equal(recovered, restarted));
    cluster_wait_logged(cluster, 1, "force_new_cluster is ignored", 1);
    json_decref(lost);
    json_decref(recovered);
    json_decref(restarted);
    cluster_stop(cluster);
}

static void a_member_that_only_the_log_names_is_asked_too(void **state)
{
    const char *const unflushed[] = {flags[0], flags[1], "--flush-interval=60s", NULL};
    struct cluster *cluster = cluster_start(3, unflushed);
    cluster_expect_agreement(cluster);
    cluster_node_kill(cluster, 1);
    cluster_node_kill(cluster, 0);
    cluster_node_flag(cluster, 1, "--force-new-cluster");
    cluster_node_start(cluster, 1);
    assert_int_equal(cluster_node_wait_exit(cluster, 1, WAIT_MS_MAX), 1);
    assert_true(cluster_logged(cluster, 1, "still answers at") > 0);
    cluster_stop(cluster);
}

static uint64_t key_put(struct cluster *cluster, const char *path)
{
    size_t leader = cluster_wait_leader(cluster);
    assert_int_equal(http_status((struct http_request){.method = "PUT",
                                                       .address = cluster_address(cluster, leader),
                                                       .path = path,
                                                       .body = "x"}),
                     200);
    return cluster_status_number(cluster, leader, "revision");
}

static void who_knows_a_revision_that_is_lost_learns_it(void **state)
{
    struct cluster *cluster = cluster_start(3, flags);
    char path[64];
    (void)state;
    cluster_expect_agreement(cluster);
    json_t *lost = cluster_id_other_than(cluster, 1, NULL);
    uint64_t kept = key_put(cluster, "/key/a");
    cluster_expect_agreement(cluster);
    cluster_node_kill(cluster, 1);
    key_put(cluster, "/key/a");
    uint64_t last = key_put(cluster, "/key/b");
    cluster_node_kill(cluster, 0);
    cluster_node_kill(cluster, 2);
    cluster_node_flag(cluster, 1, "--force-new-cluster");
    cluster_node_run(cluster, 1);
    json_decref(cluster_id_other_than(cluster, 1, lost));
    json_decref(lost);
    assert_true(key_put(cluster, "/key/c") > last + 1);
    snprintf(path, sizeof(path), "/watch?prefix=&after=%" PRIu64 "&wait=1s", last);
    assert_true(http_says(cluster_address(cluster, 1), path, 410, "\"compacted\""));
    snprintf(path, sizeof(path), "/watch?prefix=&after=%" PRIu64 "&wait=10s", kept);
    assert_true(http_says(cluster_address(cluster, 1), path, 200, "\"key\":\"c\""));

    snprintf(path, sizeof(path), "/key/a?after=%" PRIu64 "&wait=5m", last);
    assert_true(http_says(cluster_address(cluster, 1), path, 200, "x"));
    snprintf(path, sizeof(path), "/v1/kv/a?raw&index=%" PRIu64 "&wait=5m", last);
    consul_cluster = cluster;
    consul_node = 1;
    uint64_t own = consul_expect("GET", path, NULL, 200, "x");
    assert_int_equal(own, consul_number("a", "ModifyIndex"));
    snprintf(path, sizeof(path), "/key/a?after=%" PRIu64 "&wait=50ms", own);
    consul_expect("GET", path, NULL, 304, "");
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_node_splits_off_once_and_never_while_another_member_answers,
                                  cluster_teardown),
        cmocka_unit_test_teardown(a_member_that_only_the_log_names_is_asked_too, cluster_teardown),
        cmocka_unit_test_teardown(who_knows_a_revision_that_is_lost_learns_it, cluster_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
