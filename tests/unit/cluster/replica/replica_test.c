/* A node alone: who gets in when writes wait, large ones beside small ones and the reverse; and how a
 * node founds its cluster after a crash. */
#include "nodes_fixture.h"

#include "log/log.h"

#include <sys/eventfd.h>

/* Value of the largest write that the fixture's operations_bytes_max allows, but for a few. */
#define LARGE_BYTES ((16u << 20) - 50)
#define SMALL_MAX   1000 /* Fewer than the fixture's operations_max */

static struct replica_operation *write_of(struct node *node, size_t value_len)
{
    char *value = calloc(1, value_len);
    struct replica_put one = {"key", 3, value, value_len};
    assert_non_null(value);
    struct replica_operation *operation = replica_put_new(&one, 1);
    assert_non_null(operation);
    free(value);
    operation->reply = node->reply;
    return operation;
}

/* A node that leads alone. */
static struct node *leader_start(struct fixture *fixture)
{
    node_lead(fixture, &fixture->nodes[0]);
    return &fixture->nodes[0];
}

/* Sends off what was admitted, and waits until it is done. */
static void finish(struct node *node, struct replica_operation *operation)
{
    struct pollfd readable = {.fd = inbox_fd(node->reply), .events = POLLIN};
    replica_send(node->replica, operation, operation);
    struct inbox_item *item = inbox_take(node->reply);
    while (item == NULL) {
        assert_int_equal(poll(&readable, 1, WAIT_MS_MAX), 1);
        item = inbox_take(node->reply);
    }
    assert_ptr_equal(item, operation);
    assert_int_equal(operation->status, 0);
    replica_operation_free(operation);
}

NODES_TEST(the_largest_write_gets_in_beside_a_small_one)
{
    struct node *leader = leader_start(*test_state);
    struct replica_operation *small = write_of(leader, 1);
    struct replica_operation *large = write_of(leader, LARGE_BYTES);

    assert_int_equal(replica_admit(leader->replica, small), 0);
    assert_int_equal(replica_admit(leader->replica, large), 0);
    finish(leader, small);
    finish(leader, large);
}

/* One that comes too early finds room as soon as one of another size would. */
NODES_TEST(when_writes_have_filled_the_room_the_next_one_gets_in_whatever_its_size)
{
    struct node *leader = leader_start(*test_state);
    struct replica_operation *waiting[SMALL_MAX] = {NULL};
    size_t n = 0;
    struct replica_operation *large = write_of(leader, LARGE_BYTES);
    struct replica_operation *small = write_of(leader, 1);

    while (n < SMALL_MAX) {
        waiting[n] = write_of(leader, 64 << 10);
        if (replica_admit(leader->replica, waiting[n]) != 0) {
            break;
        }
        n++;
    }
    assert_in_range(n, 2, SMALL_MAX - 1);
    replica_operation_free(waiting[n]);
    assert_int_equal(replica_admit(leader->replica, small), REPLICA_BUSY);
    assert_int_equal(replica_admit(leader->replica, large), REPLICA_BUSY);
    finish(leader, waiting[--n]);
    assert_int_equal(replica_admit(leader->replica, large), 0);
    /* It is the one that may go beyond the limit. */
    assert_int_equal(replica_admit(leader->replica, small), REPLICA_BUSY);
    while (n > 0) {
        finish(leader, waiting[--n]);
    }
    assert_int_equal(replica_admit(leader->replica, small), 0);
    finish(leader, large);
    finish(leader, small);
}

NODES_TEST(reads_find_room_when_the_bytes_of_writes_have_none)
{
    struct node *leader = leader_start(*test_state);
    struct replica_operation *large = write_of(leader, LARGE_BYTES);

    assert_int_equal(replica_admit(leader->replica, large), 0);
    assert_int_equal(read_index(leader), 0);
    finish(leader, large);
}

/* The first term was stored, and nothing else. */
NODES_TEST(a_foundation_that_a_crash_cut_off_is_begun_again)
{
    struct fixture *fixture = *test_state;
    struct node *node = &fixture->nodes[0];
    char directory[TEMP_FOLDER_PATH_BYTES + 32], error[256];
    struct log_options options = {.directory = directory,
                                  .segment_bytes = 64 << 10,
                                  .event_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
    struct log *log;
    snprintf(directory, sizeof(directory), "%s/raft", node->directory);
    mkdir(node->directory, 0700);
    assert_int_equal(log_open(&options, &log, error, sizeof(error)), 0);
    assert_int_equal(log_vote_store(log, 1, 0), 0);
    log_close(log);
    close(options.event_fd);
    node_lead(fixture, node);
}
