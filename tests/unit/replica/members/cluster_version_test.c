/* A member of release 0.2 would stop at a long key, a note or `keep`. So none enters the log while there is such a
 * member. */
#include "unit/replica/nodes_fixture.h"

#include "grants/change.h"

static char key[TIERS_KEY_BYTES_MAX + 2];

static int submit_free(struct node *node, struct replica_operation *operation)
{
    assert_non_null(operation);
    operation->forward = true;
    const int status = submit(node, operation);
    replica_operation_free(operation);
    return status;
}

static int key_put(struct node *node, size_t n)
{
    return submit_free(node, replica_put_new(&(struct replica_put){key, n, "", 0}, 1));
}

static int range_delete(struct node *node, size_t end_len)
{
    const struct command_op op = {.type = COMMAND_OP_DELETE_RANGE,
                                  .key = "a",
                                  .key_len = 1,
                                  .value = key,
                                  .value_len = end_len};
    return submit_free(node, replica_command_new(COMMAND_TXN, &op, 1));
}

static int role_set(struct node *node, size_t n)
{
    const struct grant grant = {
        .space = GRANT_KEYS, .rights = RIGHT_READ, .from = (unsigned char *)key, .from_len = n};
    const struct grants_change change = {
        .verb = GRANTS_ROLE_SET, .name = "reader", .grants = &grant, .n_grants = 1};
    return submit_free(node, replica_grant_new(&change));
}

static int op_submit(struct node *node, const struct command_op *op)
{
    return submit_free(node, replica_command_new(COMMAND_TXN, op, 1));
}

static void expect_note_and_keep(struct fixture *fixture, int expected)
{
    static const struct command_op ops[] = {
        {.type = COMMAND_OP_NOTE, .key = "why", .key_len = 3},
        {.type = COMMAND_OP_PUT, .options = COMMAND_KEEP_EXPIRY, .key = "a", .key_len = 1}};
    for (size_t i = 0; i < 2 * VOTERS; i++) {
        int status;
        WAIT_UNTIL((status = op_submit(&fixture->nodes[i / 2], &ops[i % 2])) != REPLICA_NO_LEADER);
        assert_int_equal(status, expected);
    }
}

static void long_keys_begin_once_no_member_runs_release_0_2(void **state)
{
    static int (*const writes[])(struct node *, size_t) = {key_put, range_delete, role_set};
    struct fixture *fixture = *state;
    struct node *old = &fixture->nodes[2];

    memset(key, 'k', sizeof(key));
    nodes_know_all(fixture);
    fixture->nodes[0].version = old->version = "0.2.0";
    three_nodes(fixture);
    fixture->nodes[0].version = "0.3.0";
    WAIT_UNTIL(join(wait_for_leader(fixture), &fixture->nodes[0]) == 0);
    for (size_t i = 0; i < 3; i++) {
        for (size_t k = 0; k < VOTERS; k++) {
            int status;
            WAIT_UNTIL(writes[i](&fixture->nodes[k], 511) == 0);
            WAIT_UNTIL((status = writes[i](&fixture->nodes[k], 512)) != REPLICA_NO_LEADER);
            assert_int_equal(status, REPLICA_KEY_TOO_EARLY);
        }
    }
    expect_note_and_keep(fixture, REPLICA_TOO_EARLY);

    node_stop(old);
    old->version = "0.3.0";
    node_start(old, false);
    WAIT_UNTIL(join(wait_for_leader(fixture), old) == 0);
    for (size_t i = 0; i < 3; i++) {
        WAIT_UNTIL(writes[i](&fixture->nodes[i], 512) == 0);
    }
    expect_note_and_keep(fixture, 0);
    wait_for_agreement(fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(long_keys_begin_once_no_member_runs_release_0_2)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
