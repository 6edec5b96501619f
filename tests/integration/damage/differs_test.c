/* Three voters, of which one has another state than the rest. */
#include "lib/expect.h"
#include "lib/folder_copy.h"
#include "lib/temp_folder.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define FORWARDED(node) NODE(cluster, node, .headers = {"tierkv-forward: true"})
#define READ            "GET /key/misread?raw&level=consistent"
#define ANY_LEADER      "--election-timeout=200ms"

static struct cluster *cluster;

/* That node stores only half of the value of the key `misread`: see tests/lib/broken. */
static void cluster_run(size_t misreading, const char *election_flag)
{
    cluster = cluster_new(3, (const char *const[]){election_flag, "--heartbeat=50ms", NULL});
    for (size_t node = 0; node < 3; node++) {
        assert_int_equal(
            setenv("BROKEN", node == misreading ? "misreads a key, and stalls" : "", 1), 0);
        cluster_node_run(cluster, node);
    }
    assert_int_equal(unsetenv("BROKEN"), 0);
}

/* The answer may be lost with a leader that stops. */
static bool is_written(size_t node)
{
    ask(FORWARDED(node), "PUT /key/misread abcd");
    return says(NODE(cluster, node), "GET /key/misread?level=stale", 200, "");
}

static void expect_only_stop_of(size_t wrong)
{
    assert_int_equal(cluster_node_wait_exit(cluster, wrong, WAIT_MS_MAX), 1);
    cluster_wait_logged(cluster, wrong, "this node's state differs from the cluster's", 1);
    for (size_t i = 1; i < 3; i++) {
        eventually(FORWARDED((wrong + i) % 3), READ, 200, "~abcd");
        eventually(FORWARDED((wrong + i) % 3), "PUT /key/later v", 200, "");
    }
}

TEST_WITH(a_wrong_leader_stops_and_its_followers_go_on, NULL, cluster_teardown)
{
    cluster_run(0, CLUSTER_STEADY);
    WAIT_UNTIL(is_written(1));
    expect_only_stop_of(0);
    cluster_stop(cluster);
}

TEST_WITH(two_voters_that_disagree_wait_for_the_third, NULL, cluster_teardown)
{
    cluster_run(1, CLUSTER_STEADY);
    cluster_node_stop(cluster, 2);
    WAIT_UNTIL(is_written(0));
    const size_t follower = 1 - cluster_wait_leader(cluster);
    expect(FORWARDED(follower), READ, 503, "");
    for (size_t node = 0; node < 2; node++) {
        cluster_wait_logged(cluster, node, "members disagree about the state", 1);
        expect(NODE(cluster, node), "GET /readyz", 503, "");
        assert_int_not_equal(ask(NODE(cluster, node), READ), 200);
        assert_int_not_equal(ask(NODE(cluster, node), "GET /key/misread"), 200);
        assert_int_not_equal(ask(NODE(cluster, node), "PUT /key/other v"), 200);
    }
    cluster_node_start(cluster, 2);
    expect_only_stop_of(1);
    cluster_stop(cluster);
}

TEST_WITH(a_member_whose_disk_is_later_than_the_others_stops_and_keeps_its_data, NULL,
          cluster_teardown)
{
    char copies[2][PATH_MAX];
    cluster_run(SIZE_MAX, ANY_LEADER);
    cluster_kill(cluster);
    for (size_t node = 0; node < 2; node++) {
        snprintf(copies[node], PATH_MAX, "%s.copy", cluster_directory(cluster, node));
        folder_copy(cluster_directory(cluster, node), copies[node]);
    }
    cluster_restart(cluster);
    for (int i = 0; i < 20; i++) {
        eventually(FORWARDED(2), "PUT /key/only v", 200, "");
    }
    cluster_node_stop(cluster, 2);
    cluster_kill(cluster);
    for (size_t node = 0; node < 2; node++) {
        temp_folder_remove(cluster_directory(cluster, node));
        assert_int_equal(rename(copies[node], cluster_directory(cluster, node)), 0);
        cluster_node_start(cluster, node);
    }
    WAIT_UNTIL(is_written(0));
    eventually(FORWARDED(1), READ, 200, "~abcd");

    cluster_node_start(cluster, 2);
    expect_only_stop_of(2);
    cluster_node_flag(cluster, 2, "--rejoin");
    cluster_node_start(cluster, 2);
    eventually(NODE(cluster, 2), "GET /readyz", 503, "~wrong_data");
    assert_true(answered("~Copy its directories"));
    expect(NODE(cluster, 2), "GET /livez/serializable_read", 200, "=ok\n");
    expect(NODE(cluster, 2), "GET /key/only?level=stale", 503, "");

    /* The operator's way to its writes */
    cluster_kill(cluster);
    snprintf(copies[0], PATH_MAX, "%s/node.wrong", cluster_directory(cluster, 2));
    assert_int_equal(remove(copies[0]), 0);
    cluster_node_start(cluster, 2);
    eventually(NODE(cluster, 2), "GET /key/only?level=stale", 200, "");
    cluster_stop(cluster);
}

int main(void)
{
    cluster_use_program(BROKEN_PATH);
    return test_run();
}
