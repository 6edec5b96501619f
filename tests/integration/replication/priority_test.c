/* The setting leader-priority, with real processes. A voter must be steady for 10 s before it takes over, so these
 * tests mostly wait. */
#include "lib/test.h"

#include "lib/expect.h"

#include <string.h>

/* A voter that was going to take over has done so after this time. */
#define TAKEOVER_MS 13000

/* Node 0 founds the cluster. The others have their numbers as priorities. */
static struct cluster *cluster_with_priorities(void)
{
    struct cluster *cluster = cluster_new(3, NULL);
    cluster_node_flag(cluster, 1, "--leader-priority=1");
    cluster_node_flag(cluster, 2, "--leader-priority=2");
    cluster_restart(cluster);
    return cluster;
}

static bool leads(struct cluster *cluster, size_t node)
{
    return says(NODE(cluster, node), "GET /status", 200, "{'role':'leader'}");
}

static uint64_t term_of(struct cluster *cluster, size_t node)
{
    return cluster_status_number(cluster, node, "term");
}

static bool has_priority(struct cluster *cluster, size_t node, const char *name, int priority)
{
    ask(NODE(cluster, node), "GET /members");
    for (size_t i = 0; i < 3; i++) {
        if (strcmp(answered_text(textf("members.%zu.id", i)), name) == 0) {
            return answered_number(textf("members.%zu.leaderPriority", i)) == (uint64_t)priority;
        }
    }
    return false;
}

static void expect_leader_stays(struct cluster *cluster, size_t node, uint64_t ms)
{
    const uint64_t term = term_of(cluster, node);
    const uint64_t end_ms = clock_now_ms() + ms;
    WAIT_UNTIL(term_of(cluster, node) != term || clock_now_ms() >= end_ms);
    assert_int_equal(term_of(cluster, node), term);
    assert_true(leads(cluster, node));
}

TEST_WITH(the_highest_priority_leads_after_a_start_a_failover_and_its_return, NULL,
          cluster_teardown)
{
    struct cluster *cluster = cluster_with_priorities();
    WAIT_UNTIL(leads(cluster, 2));
    assert_int_equal(cluster_logged(cluster, 1, "state=leader"), 0);

    cluster_node_kill(cluster, 2);
    WAIT_UNTIL(leads(cluster, 1));
    assert_true(has_priority(cluster, 0, "n2", 2));

    /* A node that keeps failing moves nothing. */
    const uint64_t term = term_of(cluster, 1);
    for (int i = 0; i < 5; i++) {
        cluster_node_run(cluster, 2);
        expect_leader_stays(cluster, 1, TAKEOVER_MS / 5);
        cluster_node_kill(cluster, 2);
    }
    assert_int_equal(term_of(cluster, 1), term);

    cluster_node_run(cluster, 2);
    WAIT_UNTIL(leads(cluster, 2));
    cluster_node_stop(cluster, 2);
    assert_int_equal(cluster_wait_leader(cluster), 1);
    cluster_stop(cluster);
}

TEST_WITH(a_transfer_stands_until_a_preferred_voter_returns, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_with_priorities();
    /* A voter that first catches up after a transfer counts as having returned. */
    WAIT_UNTIL(has_priority(cluster, 2, "n1", 1) && has_priority(cluster, 2, "n2", 2));
    cluster_expect_agreement(cluster);
    expect(NODE(cluster, 0, .follow = true), "POST /transfer {'id':'n1'}", 200, "");
    eventually(NODE(cluster, 0, .follow = true), "POST /transfer {'id':'n0'}", 200, "");
    WAIT_UNTIL(leads(cluster, 0));
    expect_leader_stays(cluster, 0, TAKEOVER_MS);

    const uint64_t term = term_of(cluster, 0);
    cluster_node_stop(cluster, 1);
    cluster_node_run(cluster, 1);
    WAIT_UNTIL(leads(cluster, 2));
    assert_int_equal(term_of(cluster, 2), term + 1);
    cluster_stop(cluster);
}

TEST_WITH(the_members_show_a_priority_that_was_changed_or_removed, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_with_priorities();
    WAIT_UNTIL(has_priority(cluster, 0, "n2", 2));
    cluster_kill(cluster);
    cluster_node_flag(cluster, 0, "--leader-priority=7");
    cluster_node_drop_flags(cluster, 1, "--leader-priority");
    cluster_node_drop_flags(cluster, 2, "--leader-priority");
    cluster_restart(cluster);
    WAIT_UNTIL(has_priority(cluster, 1, "n0", 7) && has_priority(cluster, 1, "n1", 0) &&
               has_priority(cluster, 1, "n2", 0));
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}
