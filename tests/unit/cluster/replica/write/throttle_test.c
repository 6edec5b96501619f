/* Whose flushes slow writes down. The tests count entries: slowed writes no longer share one. */
#include "unit/cluster/replica/nodes_fixture.h"

/* The fixture's log in memory is full at 2 MiB. These fill it to seven eighths. */
#define FILL_WRITES 28
#define FILL_BYTES  (64u << 10)
#define BURST       4
#define BURST_BYTES (12u << 10)
#define ROOMY_BYTES (64u << 20)

/* Compression leaves its size. One key, so that only the log grows. */
static struct replica_operation *write_new(size_t bytes)
{
    static uint64_t value[FILL_BYTES / sizeof(uint64_t)];
    static uint64_t seed;
    struct random random;
    random_init(&random, ++seed);
    for (size_t i = 0; i < bytes / sizeof(*value); i++) {
        value[i] = random_next(&random);
    }
    const struct replica_put one = {"key", 3, value, bytes};
    struct replica_operation *operation = replica_put_new(&one, 1);
    assert_non_null(operation);
    return operation;
}

static void fill(struct node *leader)
{
    for (int i = 0; i < FILL_WRITES; i++) {
        struct replica_operation *operation = write_new(FILL_BYTES);
        assert_int_equal(submit(leader, operation), 0);
        replica_operation_free(operation);
    }
}

/* The number of entries for writes that reach the leader together. */
static size_t burst_entries(struct node *leader)
{
    struct replica_operation *operations[BURST];
    for (size_t i = 0; i < BURST; i++) {
        operations[i] = write_new(BURST_BYTES);
        operations[i]->reply = leader->reply;
        assert_int_equal(replica_admit(leader->replica, operations[i]), 0);
        if (i > 0) {
            operations[i - 1]->item.next = &operations[i]->item;
        }
    }
    replica_send(leader->replica, operations[0], operations[BURST - 1]);
    struct pollfd poll_fd = {.fd = inbox_fd(leader->reply), .events = POLLIN};
    for (size_t n = 0; n < BURST;) {
        assert_int_equal(poll(&poll_fd, 1, WAIT_MS_MAX), 1);
        for (struct inbox_item *item = inbox_take(leader->reply); item != NULL; item = item->next) {
            n++;
        }
    }
    size_t n_entries = 0;
    for (size_t i = 0; i < BURST; i++) {
        assert_int_equal(operations[i]->status, 0);
        n_entries += i == 0 || operations[i]->index != operations[i - 1]->index;
    }
    for (size_t i = 0; i < BURST; i++) {
        replica_operation_free(operations[i]);
    }
    return n_entries;
}

static void flushes_hold(const struct node *node, bool held)
{
    tiers_flush_limit(node->tiers, held ? 1 : UINT64_MAX);
}

NODES_TEST(a_leader_slows_writes_before_its_log_is_full)
{
    struct fixture *fixture = *test_state;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    assert_int_equal(burst_entries(leader), 1);
    flushes_hold(leader, true);
    fill(leader);
    assert_int_equal(burst_entries(leader), BURST);
    flushes_hold(leader, false);
    REPEAT_UNTIL(burst_entries(leader) == 1);
}

NODES_TEST(a_slow_follower_slows_writes_only_if_the_majority_needs_it)
{
    struct fixture *fixture = *test_state;
    struct node *leader = &fixture->nodes[0], *quick = &fixture->nodes[1];
    struct node *slow = &fixture->nodes[2];
    leader->log_cache_bytes = quick->log_cache_bytes = ROOMY_BYTES;
    for (size_t i = 0; i < VOTERS; i++) {
        fixture->nodes[i].election_timeout_ms = 10 * ELECTION_TIMEOUT_MS;
    }
    assert_ptr_equal(three_nodes(fixture), leader);
    flushes_hold(slow, true);
    fill(leader);
    wait_for_agreement(fixture);
    REPEAT_UNTIL(burst_entries(leader) == 1);

    node_stop(quick);
    /* The leader counts on the other follower for a moment. Small writes leave the slow one its room. */
    const uint64_t until_ms = clock_now_ms() + 600;
    REPEAT_UNTIL(put(leader, "small", "1") == 0 && clock_now_ms() > until_ms);
    REPEAT_UNTIL(burst_entries(leader) == BURST);
    flushes_hold(slow, false);
    REPEAT_UNTIL(burst_entries(leader) == 1);
}
