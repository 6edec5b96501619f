/* A killed leader is replaced without an election timeout. The timeout is longer than any wait of these tests, so they
 * measure no time. */
#include "lib/test.h"

#include "lib/expect.h"

#include <signal.h>
#include <sys/wait.h>

static const char *const flags[] = {"--election-timeout=1m", "--heartbeat=50ms", NULL};

#define KILL_MS_MAX 40000

static size_t leader_kill(struct cluster *cluster)
{
    const size_t leader = cluster_wait_leader(cluster);
    cluster_node_kill(cluster, leader);
    return leader;
}

/* The node passes the write on, or takes it itself. It is sent once. */
static void expect_write(struct cluster *cluster, size_t node)
{
    expect(NODE(cluster, node, .timeout_ms = KILL_MS_MAX),
           "POST /v3/kv/put {'key':'YQ==','value':'Yg=='}", 200, "~revision");
}

TEST_WITH(a_write_and_a_lock_outlast_the_leader, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);
    expect(NODE(cluster, 0, .follow = true), "POST /lease {'ttl':'30s','lease':'7'}", 200, "");
    expect(NODE(cluster, 0, .follow = true), "POST /lock/one {'lease':'7'}", 200, "");
    const size_t next = (leader_kill(cluster) + 1) % 3;

    expect_write(cluster, next);
    expect(NODE(cluster, next), "POST /v3/lease/keepalive {'ID':'7'}", 200,
           "{'result':{'TTL':'30'}}");
    eventually(NODE(cluster, next, .follow = true), "POST /lock/one {}", 409, "~locked");
    cluster_stop(cluster);
}

TEST_WITH(five_nodes_with_tls_outlast_two_leaders, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_new(5, flags);
    cluster_use_tls(cluster);
    cluster_restart(cluster);
    for (int i = 0; i < 2; i++) {
        size_t next = leader_kill(cluster);
        while (!cluster_node_running(cluster, next)) {
            next = (next + 1) % 5;
        }
        expect_write(cluster, next);
    }
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_transfer_to_a_silent_voter_is_refused, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, NULL);
    cluster_node_signal(cluster, 2, SIGSTOP);
    eventually(NODE(cluster, 0), "GET /metrics", 200,
               "~tierkv_peer_up{member='n2',role='voter'} 0");
    expect(NODE(cluster, 0), "POST /transfer {'id':'n2'}", 409, "~n2 does not answer");
    cluster_node_signal(cluster, 2, SIGCONT);
    cluster_stop(cluster);
}

/* Node 0 is stopping, and waits for its successor. Both other nodes are paused. */
static struct cluster *cluster_in_handover(void)
{
    struct cluster *cluster = cluster_start(3, flags);
    cluster_expect_agreement(cluster);
    eventually(NODE(cluster, 0), "GET /leader", 200, "");
    for (size_t i = 1; i < 3; i++) {
        siginfo_t info;
        cluster_node_signal(cluster, i, SIGSTOP);
        assert_int_equal(waitid(P_PID, (id_t)cluster_node_pid(cluster, i), &info, WSTOPPED), 0);
    }
    cluster_node_signal(cluster, 0, SIGTERM);
    eventually(NODE(cluster, 0), "GET /leader", 503, "");
    return cluster;
}

TEST_WITH(a_stopping_leader_waits_for_no_voter_that_has_ended, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_in_handover();
    cluster_node_kill(cluster, 1);
    cluster_node_kill(cluster, 2);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, KILL_MS_MAX), 0);
    cluster_stop(cluster);
}

/* Of two equal voters, the leader chooses the first. */
TEST_WITH(another_voter_takes_over_if_the_successor_ends, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_in_handover();
    cluster_node_kill(cluster, 1);
    cluster_node_signal(cluster, 2, SIGCONT);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, KILL_MS_MAX), 0);
    assert_int_equal(cluster_wait_leader(cluster), 2);
    cluster_node_signal(cluster, 2, SIGTERM);
    assert_int_equal(cluster_node_wait_exit(cluster, 2, KILL_MS_MAX), 0);
    cluster_stop(cluster);
}
