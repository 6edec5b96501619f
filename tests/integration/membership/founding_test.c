/* Nodes with the same command line form one cluster, or say why not; and members that all have new
 * addresses find each other. */
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/temp_folder.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3

static const char *const flags[] = {"--election-timeout=500ms", "--heartbeat=50ms",
                                    "--flush-interval=50ms", NULL};

/* Nodes that are all given the same list; nothing runs yet. That the harness has the later ones
 * join the first makes no difference. */
static struct cluster *cluster_of_equals(const char *setting)
{
    struct cluster *cluster = cluster_new(NODES, flags);
    char flag[512];

    for (size_t i = 0; i < NODES; i++) {
        snprintf(flag, sizeof(flag), "--%s=%s", setting, cluster_endpoints(cluster));
        cluster_node_flag(cluster, i, flag);
    }
    return cluster;
}

static void expect_one_cluster(struct cluster *cluster)
{
    for (size_t i = 0; i < NODES; i++) {
        WAIT_UNTIL(cluster_status_number(cluster, i, "members") == NODES);
    }
    cluster_expect_agreement(cluster);
}

TEST_WITH(nodes_with_the_same_initial_cluster_form_one, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_of_equals("initial-cluster");

    /* The first waits for the last, however late that comes. */
    cluster_node_start(cluster, 0);
    cluster_node_start(cluster, 1);
    cluster_wait_logged(cluster, 0, "does not answer", 1);
    cluster_wait_logged(cluster, 1, "has yet to form the cluster", 1);
    assert_int_equal(cluster_status_number(cluster, 0, "members"), 0);
    cluster_restart(cluster);
    expect_one_cluster(cluster);
    /* All start again as they were. */
    cluster_kill(cluster);
    cluster_restart(cluster);
    expect_one_cluster(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_founder_that_reaches_no_peer_refuses_writes, NULL, cluster_teardown)
{
    static const struct {
        const char *request;
        long status;
    } refused[] = {{"GET /readyz", 503},
                   {"PUT /key/a 1", 503},
                   {"PUT /roles/a {\"grants\":[]}", 503},
                   {"POST /v3/kv/put {\"key\":\"YQ==\"}", 503},
                   {"POST /v3/lease/grant {\"TTL\":60}", 503},
                   {"PUT /v1/kv/a 1", 500},
                   {"PUT /v1/session/create {}", 500}};
    struct cluster *cluster = cluster_of_equals("initial-cluster");

    cluster_node_start(cluster, 0);
    for (size_t i = 1; i < NODES; i++) {
        cluster_node_flag(cluster, i, textf("--raft-address=127.0.0.1:%u", port_free()));
        cluster_node_start(cluster, i);
    }
    eventually(NODE(cluster, 0), "GET /status", 200,
               "{'members':3,'not_ready':{'reason':'forming'}}");
    cluster_wait_logged(cluster, 0, "writes are refused until more nodes", 1);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        expect(NODE(cluster, 0), "%s", refused[i].status, "~more nodes of initial_cluster",
               refused[i].request);
    }
    struct process_result health;
    process_run(
        (const char *const[]){TIERKV_PATH, "-e", cluster_endpoints(cluster), "health", NULL}, NULL,
        0, WAIT_MS_MAX, &health);
    assert_non_null(strstr(health.output, "more nodes of initial_cluster"));
    assert_null(strstr(health.output, "has no data"));
    process_result_free(&health);
    /* Two of three are enough. */
    cluster_kill(cluster);
    cluster_node_drop_flags(cluster, 1, "--raft-address=");
    cluster_node_start(cluster, 0);
    cluster_node_run(cluster, 1);
    eventually(NODE(cluster, 0, .follow = true), "PUT /key/a 1", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(a_founder_waits_for_no_observer_in_the_list, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_of_equals("initial-cluster");

    for (size_t i = 1; i < NODES; i++) {
        cluster_node_flag(cluster, i, "--observer");
    }
    cluster_restart(cluster);
    expect(NODE(cluster, 0), "PUT /key/a 1", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(a_founder_that_lost_its_disk_founds_no_second_cluster, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_of_equals("initial-cluster");

    cluster_restart(cluster);
    expect_one_cluster(cluster);
    cluster_kill(cluster);
    temp_folder_remove(cluster_directory(cluster, 0));
    /* Neither while it is alone with one other, nor later. */
    cluster_node_start(cluster, 0);
    cluster_node_start(cluster, 1);
    cluster_node_start(cluster, 2);
    cluster_wait_logged(cluster, 0, "the node was the member n0 but has lost its data", 1);
    assert_int_equal(cluster_status_number(cluster, 0, "members"), 0);
    assert_int_not_equal(cluster_wait_leader(cluster), 0);
    cluster_stop(cluster);
}

TEST_WITH(the_first_of_initial_cluster_founds_none_if_join_names_one, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_new(2, flags);
    char flag[64];

    snprintf(flag, sizeof(flag), "--initial-cluster=%s", cluster_address(cluster, 1));
    cluster_node_flag(cluster, 1, flag);
    cluster_node_run(cluster, 0);
    cluster_node_run(cluster, 1);
    assert_int_equal(cluster_status_number(cluster, 1, "members"), 2);
    cluster_stop(cluster);
}

TEST_WITH(nodes_that_all_wait_to_be_taken_in_say_so, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_of_equals("join");

    for (size_t i = 0; i < NODES; i++) {
        cluster_node_start(cluster, i);
    }
    for (size_t i = 0; i < NODES; i++) {
        cluster_wait_logged(cluster, i,
                            "start one without join, or all with the same initial_cluster", 1);
    }
    cluster_stop(cluster);
}

TEST_WITH(members_with_new_addresses_find_each_other_by_join, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(NODES, flags);
    char flag[512];

    cluster_expect_agreement(cluster);
    cluster_kill(cluster);
    for (size_t i = 0; i < NODES; i++) {
        snprintf(flag, sizeof(flag), "--raft-listen=127.0.0.1:%u", port_free());
        cluster_node_flag(cluster, i, flag);
        snprintf(flag, sizeof(flag), "--join=%s", cluster_endpoints(cluster));
        cluster_node_flag(cluster, i, flag);
    }
    cluster_restart(cluster);
    expect_one_cluster(cluster);
    cluster_stop(cluster);
}

/* It has stored no members yet, and has no setting that names any. */
TEST_WITH(a_node_that_has_just_joined_tells_its_new_address, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(2, flags);
    struct cluster *late =
        cluster_new(1, (const char *const[]){"--node-id=late", "--flush-interval=10m", NULL});
    setenv("TIERKV_JOIN", cluster_address(cluster, 0), 1);
    cluster_node_run(late, 0);
    unsetenv("TIERKV_JOIN");
    cluster_node_kill(late, 0);

    char address[32], flag[64];
    snprintf(address, sizeof(address), "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--raft-listen=%s", address);
    cluster_node_flag(late, 0, flag);
    cluster_node_start(late, 0);
    eventually(NODE(cluster, 0), "GET /members", 200, textf("~%s", address));
    cluster_stop(late);
    cluster_stop(cluster);
}

TEST_WITH(a_node_that_has_never_joined_answers_no_stale_read, NULL, cluster_teardown)
{
    static const char *const requests[] = {
        "GET /key/a?level=stale",
        "GET /key/a?level=stale&after=0&wait=1s",
        "GET /key?prefix=&level=stale",
        "GET /history/a?level=stale",
        "GET /members",
        "POST /v3/kv/range {\"key\":\"YQ==\",\"serializable\":true}",
        ("POST /v3/kv/txn "
         "{\"success\":[{\"request_range\":{\"key\":\"YQ==\",\"serializable\":true}}]}"),
        "POST /v3/cluster/member/list {}"};
    struct cluster *cluster = cluster_new(2, flags);

    cluster_node_start(cluster, 1);
    eventually(NODE(cluster, 1), "GET /livez", 200, "");
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        expect(NODE(cluster, 1), "%s", 503, "", requests[i]);
    }
    cluster_stop(cluster);
}

struct replacement {
    struct cluster *cluster;
    const char *incarnation;
    struct http_answer answer;
};

/* Replaces n2 by itself. */
static void *replacement_run(void *argument)
{
    struct replacement *replacement = argument;
    struct cluster *cluster = replacement->cluster;
    char body[256];

    snprintf(body, sizeof(body),
             "{\"id\":\"n2\",\"httpAddr\":\"%s\",\"raftAddr\":\"%s\",\"incarnation\":\"%s\"}",
             cluster_address(cluster, 2), cluster_raft_address(cluster, 2),
             replacement->incarnation);
    http_run(&(struct http_request){.method = "POST",
                                    .address = cluster_address(cluster, 0),
                                    .path = "/members/n2/replace?force=true",
                                    .body = body,
                                    .follow = true},
             &replacement->answer);
    return NULL;
}

TEST_WITH(a_corrected_replacement_ends_the_wrong_one, NULL, cluster_teardown)
{
    /* Without elections, which would end the wrong one, too. */
    struct cluster *cluster = cluster_start(
        NODES, (const char *const[]){"--election-timeout=5s", "--heartbeat=50ms", NULL});
    static struct replacement wrong; /* Its thread outlives a test that fails */
    pthread_t thread;
    json_t *status;

    cluster_node_kill(cluster, 2);
    temp_folder_remove(cluster_directory(cluster, 2));
    cluster_node_start(cluster, 2);
    WAIT_UNTIL((status = cluster_status(cluster, 2)) != NULL);
    wrong = (struct replacement){.cluster = cluster, .incarnation = "0123456789abcdef"};
    assert_int_equal(pthread_create(&thread, NULL, replacement_run, &wrong), 0);
    eventually(NODE(cluster, 0), "GET /members", 200, "~'spare'");

    struct replacement right = {.cluster = cluster,
                                .incarnation =
                                    json_string_value(json_object_get(status, "incarnation"))};
    replacement_run(&right);
    pthread_join(thread, NULL);
    assert_int_equal(wrong.answer.status, 409);
    assert_non_null(strstr(wrong.answer.body, "a later replacement of n2"));
    assert_int_equal(right.answer.status, 200);
    cluster_node_wait_ready(cluster, 2);
    http_free(&wrong.answer);
    http_free(&right.answer);
    json_decref(status);
    cluster_stop(cluster);
}
