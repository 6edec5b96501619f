/* Settings that name a node of another cluster, or the wrong port of the right one. */
#include "lib/cluster.h"
#include "lib/expect.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEMBER 0 /* The harness does not tell it whom to join */

static const char *const flags[] = {"--heartbeat=50ms", "--flush-interval=50ms", NULL};

TEST_WITH(a_member_is_not_told_that_it_was_removed_by_a_cluster_it_was_never_in, NULL,
          cluster_teardown)
{
    struct cluster *own = cluster_start(3, flags);
    struct cluster *foreign = cluster_new(1, flags);
    char text[128];
    cluster_node_flag(foreign, 0, "--node-id=stranger");
    cluster_node_run(foreign, 0);
    cluster_expect_agreement(own);
    cluster_node_stop(own, MEMBER);
    snprintf(text, sizeof(text), "--join=%s", cluster_address(foreign, 0));
    cluster_node_flag(own, MEMBER, text);
    cluster_node_start(own, MEMBER);
    snprintf(text, sizeof(text), "%s belongs to another cluster: correct join",
             cluster_address(foreign, 0));
    cluster_wait_logged(own, MEMBER, text, 1);
    /* Its own cluster has confirmed its place. */
    cluster_wait_logged(own, MEMBER, "event=joined", 1);
    assert_int_equal(cluster_logged(own, MEMBER, "no longer a member"), 0);
    cluster_node_wait_ready(own, MEMBER);
    cluster_expect_agreement(own);
    cluster_stop(foreign);
    cluster_stop(own);
}

TEST_WITH(a_node_that_once_ran_alone_serves_nobody_while_join_names_another_cluster, NULL,
          cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    struct cluster *trial = cluster_new(1, flags);
    cluster_node_flag(trial, 0, "--node-id=trial");
    cluster_node_run(trial, 0);
    expect(NODE(trial, 0), "PUT /key/a\n\nkept", 200, "");
    cluster_node_stop(trial, 0);
    cluster_node_flag(trial, 0, textf("--join=%s", cluster_address(cluster, 0)));
    cluster_node_start(trial, 0);
    WAIT_UNTIL(ask(NODE(trial, 0), "PUT /key/a\n\nlost") != 0);
    assert_true(answered("~has a cluster of its own, but join names"));

    /* A node that is shut does not stop the other one, even if they name each other. */
    cluster_node_stop(cluster, 0);
    cluster_node_flag(cluster, 0, textf("--join=%s", cluster_address(trial, 0)));
    cluster_node_run(cluster, 0);
    cluster_stop(cluster);

    cluster_node_stop(trial, 0);
    cluster_node_start(trial, 0);
    eventually(NODE(trial, 0), "GET /readyz", 503, "~wrong_cluster");
    cluster_node_stop(trial, 0);
    cluster_node_drop_flags(trial, 0, "--join");
    cluster_node_run(trial, 0);
    expect(NODE(trial, 0), "GET /key/a", 200, "~kept");
    cluster_stop(trial);
}

/* Node 1 went on alone, under another cluster's id, and node 0 does not know. */
TEST_WITH(a_member_of_a_cluster_that_was_recovered_elsewhere_is_told_how_to_join_it, NULL,
          cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);
    char text[128];
    cluster_expect_agreement(cluster);
    cluster_kill(cluster);
    cluster_node_flag(cluster, 1, "--force-new-cluster");
    cluster_node_run(cluster, 1);
    snprintf(text, sizeof(text), "--join=%s", cluster_address(cluster, 1));
    cluster_node_flag(cluster, MEMBER, text);
    cluster_node_start(cluster, MEMBER);
    snprintf(text, sizeof(text), "%s belongs to another cluster: if this node's cluster was",
             cluster_address(cluster, 1));
    cluster_wait_logged(cluster, MEMBER, text, 1);
    /* As it is told. */
    cluster_node_kill(cluster, MEMBER);
    temp_folder_remove(cluster_directory(cluster, MEMBER));
    cluster_node_run(cluster, MEMBER);
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_node_that_is_to_join_at_a_port_for_peers_is_told_which_port_to_name, NULL,
          cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    struct cluster *newcomer = cluster_new(1, flags);
    char flag[64];
    cluster_node_flag(newcomer, 0, "--node-id=newcomer");
    snprintf(flag, sizeof(flag), "--join=%s", cluster_raft_address(cluster, 0));
    cluster_node_flag(newcomer, 0, flag);
    cluster_node_start(newcomer, 0);
    cluster_wait_logged(newcomer, 0, "join takes client addresses", 1);
    eventually(NODE(newcomer, 0), "GET /readyz", 503, "~has not joined a cluster yet");
    cluster_stop(newcomer);
    cluster_stop(cluster);
}
