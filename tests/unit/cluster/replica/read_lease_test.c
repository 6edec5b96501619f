/* The read lease of a running node: reads renew it, and nothing else does. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "cluster/replica/replica_private.h"

static uint64_t lease_end_ms(const struct node *node)
{
    return atomic_load(&node->replica->read_lease.until_ms);
}

/* Reads without a pause. Returns whether the lease was renewed before it ran out, which a busy
 * machine may prevent. */
static bool is_renewed_in_time(struct node *leader)
{
    if (read_index(leader) != 0) {
        return false;
    }
    const uint64_t end_ms = lease_end_ms(leader);
    while (replica_has_read_lease(leader->replica)) {
        if (lease_end_ms(leader) > end_ms) {
            return true;
        }
        usleep(1000);
    }
    return false;
}

NODES_TEST(reads_renew_the_lease_and_without_them_it_runs_out)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);

    WAIT_UNTIL(is_renewed_in_time(leader));
    assert_false(replica_has_read_lease(a_follower(fixture, leader)->replica));
    WAIT_UNTIL(lease_end_ms(leader) <= clock_now_ms());
    assert_false(replica_has_read_lease(leader->replica));
    assert_true(replica_is_leader(leader->replica));
}
