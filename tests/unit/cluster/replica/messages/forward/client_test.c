/* What a node does if the state machine may have forgotten the id of its write. Only a flood would get a real one so
 * far. So here it forgets by order, on all nodes alike. */
#include "unit/cluster/replica/messages/forward/stored_version.h"

#include "base/cluster_version_table.h"
#include "cluster/replica/messages/forward/codec.h"
#include "state/machine/deduplication.h"

#define KEY "key"

/* In entries after this index, ids that name an earlier one count as forgotten. 0: none does. */
static _Atomic uint64_t forgotten_index;
static _Atomic bool loses_response;

int check_really(struct deduplication *deduplication, const struct store *store, uint64_t index,
                 const struct command_view *command, struct state_result *ret_result,
                 bool *ret_is_new) __asm__("__real_deduplication_check");
int check_maybe(struct deduplication *deduplication, const struct store *store, uint64_t index,
                const struct command_view *command, struct state_result *ret_result,
                bool *ret_is_new) __asm__("__wrap_deduplication_check");
bool encode_really(struct messages_batch *batch, uint64_t number,
                   struct replica_operation *operation) __asm__("__real_forward_response_encode");
bool encode_maybe(struct messages_batch *batch, uint64_t number,
                  struct replica_operation *operation) __asm__("__wrap_forward_response_encode");

int check_maybe(struct deduplication *deduplication, const struct store *store, uint64_t index,
                const struct command_view *command, struct state_result *ret_result,
                bool *ret_is_new)
{
    struct command_view view = *command;
    struct command_op request;
    command_view_next(&view, &request);
    if (request.flags == 0 || request.flags >= forgotten_index || index < forgotten_index) {
        return check_really(deduplication, store, index, command, ret_result, ret_is_new);
    }
    *ret_result = (struct state_result){.status = STATE_FORGOTTEN, .revision = store->revision};
    *ret_is_new = false;
    return 0;
}

bool encode_maybe(struct messages_batch *batch, uint64_t number,
                  struct replica_operation *operation)
{
    if (operation->type != REPLICA_WRITE || operation->status != 0 || !loses_response) {
        return encode_really(batch, number, operation);
    }
    if (forgotten_index == 0) {
        forgotten_index = operation->index + 1;
    }
    /* Silence would not do: a write is not repeated while its connection stands. */
    return encode_really(
        batch, number,
        &(struct replica_operation){.type = REPLICA_WRITE, .status = REPLICA_UNKNOWN});
}

static int put_anywhere(struct node *node, const char *key, uint64_t *ret_index)
{
    struct replica_operation *operation =
        replica_put_new(&(struct replica_put){key, strlen(key), "x", 1}, 1);
    assert_non_null(operation);
    operation->forward = true;
    const int status = submit(node, operation);
    *ret_index = operation->index;
    replica_operation_free(operation);
    return status;
}

/* A follower that has applied all entries, up to *ret_index, and knows the cluster version. */
static struct node *follower_ready(struct fixture *fixture, uint64_t *ret_index)
{
    struct replica_status status;
    forgotten_index = 0;
    loses_response = false;
    struct node *follower = a_follower(fixture, three_nodes(fixture));
    WAIT_UNTIL((replica_status(follower->replica, &status),
                status.cluster_version == CLUSTER_VERSION_NOW));
    WAIT_UNTIL(put_anywhere(follower, "other", ret_index) == 0);
    return follower;
}

static uint64_t version_of_key(struct fixture *fixture, const struct node *node)
{
    wait_for_agreement(fixture);
    return stored_version(node, TIERS_SPACE_USER, KEY, strlen(KEY));
}

NODES_TEST(a_resend_that_may_be_forgotten_has_an_unknown_outcome)
{
    uint64_t index;
    struct node *follower = follower_ready(*test_state, &index);

    loses_response = true;
    assert_int_equal(put_anywhere(follower, KEY, &index), REPLICA_UNKNOWN);
    assert_true(index >= forgotten_index); /* The state machine has told it, not a timeout */
    assert_int_equal(version_of_key(*test_state, follower), 1);
}

NODES_TEST(a_first_try_with_an_old_index_is_sent_again)
{
    uint64_t index;
    struct node *follower = follower_ready(*test_state, &index);

    forgotten_index = index + 1;
    assert_int_equal(put_anywhere(follower, KEY, &index), 0);
    assert_true(index > forgotten_index);
    assert_int_equal(version_of_key(*test_state, follower), 1);
}

NODES_TEST(a_write_that_was_given_up_does_not_reach_the_next_leader)
{
    struct fixture *fixture = *test_state;
    uint64_t index;
    struct node *follower = follower_ready(fixture, &index), *leader = wait_for_leader(fixture);
    struct node *third = other_voter(fixture, leader, follower);
    node_stop(third);
    node_stop(leader);

    struct replica_operation *write = replica_put_new(&(struct replica_put){KEY, 3, "x", 1}, 1);
    assert_non_null(write);
    write->forward = true;
    write->reply = leader->reply;
    assert_int_equal(replica_submit(follower->replica, write), 0);
    assert_int_not_equal(put(follower, "other", ""), 0); /* So the loop has taken the write */
    write->is_abandoned = true;
    node_start(third, false);
    WAIT_UNTIL(inbox_take(leader->reply) != NULL);
    assert_int_not_equal(write->status, 0);
    replica_operation_free(write);
    WAIT_UNTIL(put_anywhere(follower, "other", &index) == 0);
    assert_int_equal(version_of_key(fixture, follower), 0);
}
