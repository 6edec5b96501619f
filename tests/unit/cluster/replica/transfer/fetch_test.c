/* The stored part of a broken transfer does not stay for ever, and no erasure is finished beside it. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "cluster/replica/parts.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "tiers/checkpoint.h"
#include "unit/tiers/checkpoint/tape.h"

static _Atomic bool is_stuck;
static _Atomic unsigned n_removals;

static bool part_find(void *context, struct replica_state_paths *ret_paths)
{
    const struct node *node = context;
    snprintf(ret_paths->warm, sizeof(ret_paths->warm), "%s/part_warm", node->directory);
    snprintf(ret_paths->cold, sizeof(ret_paths->cold), "%s/part_cold", node->directory);
    return true;
}

static int part_remove(void *context, struct replica_state_paths *ret_paths, char *text,
                       size_t text_size)
{
    n_removals++;
    return is_stuck ? -1 : 0;
}

static void part_offer(struct replica_options *options)
{
    options->state_find = part_find;
    options->state_begin = part_remove;
}

/* Of the node's own state. */
static void part_store(struct node *node)
{
    struct tape tape = {0};
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_checkpoint_place place = {.ticket = 1};
    struct tiers_position position;
    struct replica_state_paths paths;
    part_find(node, &paths);
    assert_int_equal(tiers_flush(node->tiers), 0);
    assert_int_equal(tiers_checkpoint_open(node->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), 0);
    tiers_checkpoint_close(checkpoint);
    tape.n--;
    const struct tiers_checkpoint_choices choices = {.from = place};
    assert_int_not_equal(tiers_checkpoint_install(paths.warm, paths.cold, tape_read, &tape,
                                                  &choices, &position, NULL, 0),
                         0);
    free(tape.bytes);
    tiers_checkpoint_installed(paths.warm, &place);
    assert_int_not_equal(place.offset, 0);
    node->options_adjust = part_offer;
}

NODES_TEST(an_erasure_waits_for_the_removal_even_after_a_restart)
{
    static char value[256 << 10];
    struct fixture *fixture = *test_state;
    struct node *node = node_lead(fixture, fixture->nodes);
    for (char key[] = "a"; key[0] < 'e'; key[0]++) {
        random_text((uint64_t)key[0], value, sizeof(value));
        put_settled(fixture, key, value);
    }
    part_store(node);
    is_stuck = true;
    node_stop(node);
    node_lead(fixture, node);
    put_settled(fixture, "a", "later");
    const struct command_op op = {.type = COMMAND_OP_DELETE, .key = "a", .key_len = 1};
    struct replica_operation *operation = replica_command_new(COMMAND_ERASE, &op, 1);
    assert_int_equal(submit(node, operation), 0);
    replica_operation_free(operation);
    n_removals = 0;
    WAIT_UNTIL(n_removals >= 3); /* Longer than an erasure takes */
    assert_int_equal(status_of(node).erasures_pending, 1);
    node_stop(node);
    node_lead(fixture, node);
    WAIT_UNTIL(status_of(node).erasures == 1);
    assert_int_equal(status_of(node).erasures_pending, 1);
    is_stuck = false;
    WAIT_UNTIL(status_of(node).erasures_pending == 0);
}

/* This thread is the Raft loop of a node that hears of nobody. */
NODES_TEST(the_part_expires_when_no_sender_has_the_rest)
{
    static struct replica replica;
    struct fixture *fixture = *test_state;
    is_stuck = false;
    n_removals = 0;
    assert_true(parts_allocate(&replica));
    replica.options = (struct replica_options){.raft_address = "", .context = fixture->nodes};
    part_offer(&replica.options);
    tiers_start(&fixture->nodes[1]);
    assert_int_equal(state_open(fixture->nodes[1].tiers, &replica.state), 0);
    assert_int_equal(uv_loop_init(&replica.loop.uv), 0);
    assert_int_equal(uv_async_init(&replica.loop.uv, &replica.loop.wake, NULL), 0);
    transfer_fetch_open(&replica);
    replica.fetching->part_ms -= TRANSFER_KEEP_MS;
    transfer_fetch_poll(&replica);
    assert_null(replica.fetching->fetch);
    replica.fetching->part_ms -= 60001;
    transfer_fetch_poll(&replica);
    assert_non_null(replica.fetching->fetch);
    REPEAT_UNTIL((transfer_fetch_poll(&replica), !replica.fetching->has_part));
    assert_int_equal(n_removals, 1);
    uv_close((uv_handle_t *)&replica.loop.wake, NULL);
    uv_run(&replica.loop.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&replica.loop.uv), 0);
    state_close(replica.state);
    parts_free(&replica);
    assert_int_equal(tiers_close(fixture->nodes[1].tiers), 0);
}
