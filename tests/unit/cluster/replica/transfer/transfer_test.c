/* A node that is too far behind, or new, gets the whole state from the leader. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "lib/folder_copy.h"
#include "lib/several_addresses.h"
#include "runtime/log.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/statvfs.h>

#define VALUE_BYTES 4096
/* What memory has, segments of 512 KiB that are kept to be used again, and one more each. */
#define SMALL_LOG_BYTES (6u << 20)

/* So much that the log (1 MiB in memory) no longer reaches back. */
static void write_much(struct fixture *fixture, const char *prefix)
{
    static char value[VALUE_BYTES];

    random_text(1, value, sizeof(value));
    for (int i = 0; i < 1500; i++) {
        char key[32];
        snprintf(key, sizeof(key), "%s%d", prefix, i);
        put_settled(fixture, key, value);
    }
}

static void wait_for_truncation(struct node *node, uint64_t above)
{
    uint64_t end = clock_now_ms() + WAIT_MS_MAX;
    struct replica_status status;

    do {
        replica_status(node->replica, &status);
        usleep(2000);
    } while (status.first_log_index <= above && clock_now_ms() < end);
    assert_true(status.first_log_index > above);
}

static void wait_until_received(const struct node *node)
{
    uint64_t end = clock_now_ms() + WAIT_MS_MAX;

    while (!node->state_received && clock_now_ms() < end) {
        usleep(2000);
    }
    assert_true(node->state_received);
}

/* As main does: starts the node again on the state that it got. */
static void wait_for_state(struct node *node)
{
    wait_until_received(node);
    node_stop(node);
    node_start(node, false);
}

static uint64_t last_index(struct node *node)
{
    struct replica_status status;

    replica_status(node->replica, &status);
    return status.last_log_index;
}

/* Starts three nodes. One stops, and the leader's log no longer reaches back to it. */
static struct node *leave_behind(struct fixture *fixture, struct node **ret_leader)
{
    three_nodes(fixture);
    struct node *leader = wait_for_leader(fixture);
    struct node *away = a_follower(fixture, leader);
    uint64_t before = last_index(leader);

    node_stop(away);
    write_much(fixture, "k");
    wait_for_truncation(leader, before);
    *ret_leader = leader;
    return away;
}

static void listen_at_last_address(struct replica_options *options)
{
    static char address[64];
    snprintf(address, sizeof(address), "127.0.0.1%s", strchr(options->raft_address, ':'));
    options->raft_listen = address;
}

TEST_WITH(the_state_comes_from_a_name_whose_first_addresses_fail, setup, teardown)
{
    static const char *const addresses[] = {"127.0.0.2", "127.0.0.3", "127.0.0.1", NULL};
    struct fixture *fixture = *test_state;
    struct node *leader = &fixture->nodes[0];
    const uint16_t port = (uint16_t)port_free();
    const int silent = silent_listener(addresses[0], port);
    several_addresses = addresses;
    snprintf(leader->raft_address, sizeof(leader->raft_address), SEVERAL ":%u", port);
    leader->options_adjust = listen_at_last_address;
    struct node *away = leave_behind(fixture, &leader);
    node_start(away, false);
    wait_for_state(away);
    wait_for_agreement(fixture);
    close(silent);
}

TEST_WITH(a_follower_that_was_away_for_long_gets_the_state_and_goes_on, setup, teardown)
{
    struct fixture *fixture = *test_state;
    struct node *leader;
    struct node *away = leave_behind(fixture, &leader);
    node_start(away, false);
    wait_for_state(away);
    wait_for_agreement(fixture);
    /* It follows the log again, and its vote counts. */
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
    leader = wait_for_leader(fixture);
    struct node *other = NULL;
    for (int i = 0; i < VOTERS; i++) {
        if (&fixture->nodes[i] != leader && &fixture->nodes[i] != away) {
            other = &fixture->nodes[i];
        }
    }
    node_stop(other);
    put_settled(fixture, "after", "2");
    assert_int_equal(read_index(wait_for_leader(fixture)), 0);
    /* And it keeps all over a restart. */
    node_stop(away);
    node_start(away, false);
    put_settled(fixture, "after", "3");
    wait_for_agreement(fixture);
    assert_int_equal(away->begun, 1);
}

static _Atomic bool cold_disk_is_full;

/* Answers in the system's place. Only the folder of a node's second state can seem full. */
int statvfs(const char *file, struct statvfs *buf)
{
    const int fd = open(file, O_PATH | O_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    const int result = fstatvfs(fd, buf);
    close(fd);
    if (cold_disk_is_full && strstr(file, "/state1") != NULL) {
        buf->f_bavail = 0;
    }
    return result;
}

static bool waits_for_room(struct node *node)
{
    struct replica_status status;
    replica_status(node->replica, &status);
    return strstr(replica_obstacle_cause(&status, REPLICA_OBSTACLE_TOO_FAR_BEHIND),
                  "it has 0 MiB free, and needs") != NULL;
}

TEST_WITH(a_follower_without_room_says_so_and_goes_on_once_it_has_some, setup, teardown)
{
    struct fixture *fixture = *test_state;
    struct node *leader;
    struct node *away = leave_behind(fixture, &leader);
    cold_disk_is_full = true;
    node_start(away, false);
    WAIT_UNTIL(waits_for_room(away) || away->state_received);
    const bool has_waited = !away->state_received;
    cold_disk_is_full = false;
    assert_true(has_waited);
    wait_for_state(away);
    wait_for_agreement(fixture);
}

/* As long as the disk holds what it lacks. */
TEST_WITH(a_follower_that_was_away_is_continued_from_the_log_on_disk, setup, teardown)
{
    struct fixture *fixture = *test_state;
    for (int i = 0; i < VOTERS; i++) {
        fixture->nodes[i].log_retained_bytes = 64 << 20;
    }
    struct node *leader;
    struct node *away = leave_behind(fixture, &leader);
    node_start(away, false);
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
    assert_int_equal(away->begun, 0);
}

TEST_WITH(a_new_node_that_the_log_cannot_serve_joins_by_the_state, setup, teardown)
{
    struct fixture *fixture = *test_state;
    struct node *leader = &fixture->nodes[0], *fresh = &fixture->nodes[1];
    node_lead(fixture, leader);
    write_much(fixture, "k");
    wait_for_truncation(leader, 10);
    node_start(fresh, false);

    struct replica_change change = {.join = join_request(fresh)};
    struct replica_operation *operation = replica_change_new(REPLICA_JOIN, &change);
    operation->reply = leader->reply;
    assert_int_equal(replica_submit(leader->replica, operation), 0);
    wait_for_state(fresh);
    struct pollfd readable = {.fd = inbox_fd(leader->reply), .events = POLLIN};
    assert_int_equal(poll(&readable, 1, WAIT_MS_MAX), 1);
    assert_ptr_equal(inbox_take(leader->reply), operation);
    assert_int_equal(operation->status, 0);
    replica_operation_free(operation);
    wait_for_agreement(fixture);
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
}

static uint64_t folder_bytes(const char *path)
{
    uint64_t bytes = 0;
    DIR *folder = opendir(path);
    assert_non_null(folder);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        struct stat status;
        if (fstatat(dirfd(folder), entry->d_name, &status, 0) == 0 && S_ISREG(status.st_mode)) {
            bytes += (uint64_t)status.st_size;
        }
    }
    closedir(folder);
    return bytes;
}

/* The log on disk becomes small again without another write. */
static void expect_small_log(const struct node *node)
{
    char path[TEMP_FOLDER_PATH_BYTES + 32];
    snprintf(path, sizeof(path), "%s/raft", node->directory);
    uint64_t bytes = UINT64_MAX;
    for (uint64_t end = clock_now_ms() + WAIT_MS_MAX;
         bytes > SMALL_LOG_BYTES && clock_now_ms() < end;) {
        usleep(10000);
        bytes = folder_bytes(path);
    }
    assert_in_range(bytes, 1, SMALL_LOG_BYTES);
}

TEST_WITH(writes_go_on_during_a_transfer_and_are_not_missed, setup, teardown)
{
    struct fixture *fixture = *test_state;
    static char value[VALUE_BYTES];
    struct node *leader;
    struct node *away = leave_behind(fixture, &leader);
    /* Some seconds for about 6 MiB. The limit is read when a transfer begins, at the leader. */
    node_stop(leader);
    for (int i = 0; i < VOTERS; i++) {
        fixture->nodes[i].transfer_bytes_per_second_max = 4 << 20;
    }
    node_start(leader, false);
    wait_for_leader(fixture);
    wait_for_agreement(fixture);
    node_start(away, false);
    random_text(2, value, sizeof(value));
    uint64_t end = clock_now_ms() + WAIT_MS_MAX;
    for (int i = 0; !away->state_received && clock_now_ms() < end; i++) {
        char key[32];
        snprintf(key, sizeof(key), "during%d", i % 100);
        put_settled(fixture, key, value);
    }
    /* Many times what the log has in memory, while the node is away again: it waits on disk for a
     * node that was given the state; but for a minute only, so that few writes must do. */
    static char large[128 << 10];
    random_text(3, large, sizeof(large));
    for (int i = 0; i < 80; i++) {
        char key[32];
        snprintf(key, sizeof(key), "before%d", i);
        put_settled(fixture, key, large);
    }
    wait_for_state(away);
    for (int i = 0; i < 50; i++) {
        char key[32];
        snprintf(key, sizeof(key), "while%d", i);
        put_settled(fixture, key, value);
    }
    wait_for_agreement(fixture);
    assert_int_equal(away->begun, 1);
    expect_small_log(wait_for_leader(fixture));
}

/* The leader goes while it sends: the next leader sends it all again. */
TEST_WITH(a_transfer_whose_leader_goes_begins_anew_with_the_next, setup, teardown)
{
    struct fixture *fixture = *test_state;
    three_nodes(fixture);
    struct node *leader = wait_for_leader(fixture);
    struct node *away = a_follower(fixture, leader);
    uint64_t before = last_index(leader);

    node_stop(away);
    write_much(fixture, "k");
    for (int i = 0; i < VOTERS; i++) {
        struct node *node = &fixture->nodes[i];
        if (node == away) {
            continue;
        }
        wait_for_truncation(node, before);
        node_stop(node);
        node->transfer_bytes_per_second_max = 4 << 20;
    }
    for (int i = 0; i < VOTERS; i++) {
        if (&fixture->nodes[i] != away) {
            node_start(&fixture->nodes[i], false);
        }
    }
    leader = wait_for_leader(fixture);
    node_start(away, false);
    uint64_t end = clock_now_ms() + WAIT_MS_MAX;
    while (away->begun == 0 && clock_now_ms() < end) {
        usleep(1000);
    }
    assert_int_equal(away->begun, 1);
    struct replica_change change = {0};
    assert_int_equal(change_as(leader, REPLICA_TRANSFER, &change), 0);
    node_stop(leader);
    node_start(leader, false);
    wait_for_state(away);
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
}

/* Then a state that is given away has all that the log has. */
static void make_durable(struct fixture *fixture, struct node *node)
{
    struct tiers_position durable, applied;

    put_settled(fixture, "last", "1");
    assert_int_equal(tiers_flush(node->tiers), 0);
    tiers_position_durable(node->tiers, &durable);
    tiers_position_applied(node->tiers, &applied);
    assert_true(durable.index == applied.index);
}

/* The state was switched to and the log not yet: as after a crash between the two. */
TEST_WITH(a_log_that_lags_behind_its_state_follows_at_the_start, setup, teardown)
{
    struct fixture *fixture = *test_state;
    char raft[TEMP_FOLDER_PATH_BYTES + 32], kept[TEMP_FOLDER_PATH_BYTES + 32];
    struct node *leader;
    struct node *away = leave_behind(fixture, &leader);
    snprintf(raft, sizeof(raft), "%s/raft", away->directory);
    snprintf(kept, sizeof(kept), "%s/kept", away->directory);
    folder_copy(raft, kept);
    make_durable(fixture, leader);
    node_start(away, false);
    wait_until_received(away);
    node_stop(away);
    for (int round = 0; round < 2; round++) {
        node_start(away, false);
        wait_for_agreement(fixture);
        node_stop(away);
        /* The old log again. Its term and vote are older, too, which is why nobody may do this
         * outside of a test in which all know the newer ones, and in which the log has nothing
         * that the state lacks. */
        temp_folder_remove(raft);
        folder_copy(kept, raft);
    }
    node_start(away, false);
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
    assert_int_equal(away->begun, 1);
}

/* What is committed may be applied before it is written here: a crash then takes the log's end, and
 * what is left may be too old for the leader, whose state is no newer. */
TEST_WITH(a_log_that_is_too_old_for_the_leader_is_replaced_without_the_state, setup, teardown)
{
    struct fixture *fixture = *test_state;
    char raft[TEMP_FOLDER_PATH_BYTES + 32], kept[TEMP_FOLDER_PATH_BYTES + 32];
    three_nodes(fixture);
    struct node *leader = wait_for_leader(fixture);
    struct node *away = a_follower(fixture, leader);
    uint64_t before = last_index(away);

    snprintf(raft, sizeof(raft), "%s/raft", away->directory);
    snprintf(kept, sizeof(kept), "%s/kept", away->directory);
    node_stop(away);
    folder_copy(raft, kept);
    node_start(away, false);
    write_much(fixture, "k");
    wait_for_agreement(fixture);
    wait_for_truncation(wait_for_leader(fixture), before);
    node_stop(away); /* First, or it would take part in electing the next leader */
    nodes_stop(fixture);
    /* Its term and vote are older, too, which is why nobody may do this outside of a test in which
     * all know the newer ones. */
    temp_folder_remove(raft);
    folder_copy(kept, raft);
    /* Two of three: the leader commits nothing, and so has no newer state, without it. */
    node_start(leader, false);
    node_start(away, false);
    wait_for_state(away);
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
    assert_int_equal(away->begun, 0);
}

/* Who comes back from long ago knows the leader's old directory only. It must be able to answer it
 * all the same: else it never learns of the new one. */
TEST_WITH(a_leader_that_lost_its_disk_meanwhile_is_answered, setup, teardown)
{
    struct fixture *fixture = *test_state;
    struct node *away = &fixture->nodes[1], *lost = &fixture->nodes[2];
    three_nodes(fixture);
    for (int i = VOTERS; i < NODES; i++) {
        node_start(&fixture->nodes[i], false);
        assert_int_equal(join(wait_for_leader(fixture), &fixture->nodes[i]), 0);
    }
    wait_for_agreement(fixture);
    uint64_t before = last_index(away);
    node_stop(away);
    node_stop(lost);
    temp_folder_remove(lost->directory);
    node_start(lost, false);
    struct replica_change replace = {.join = join_request(lost)};
    snprintf(replace.name, sizeof(replace.name), "%s", lost->name);
    assert_int_equal(change_as(wait_for_leader(fixture), REPLICA_REPLACE, &replace), 0);
    struct replica_change transfer = {0};
    snprintf(transfer.name, sizeof(transfer.name), "%s", lost->name);
    assert_int_equal(change_as(wait_for_leader(fixture), REPLICA_TRANSFER, &transfer), 0);
    assert_ptr_equal(wait_for_leader(fixture), lost);
    write_much(fixture, "k");
    wait_for_truncation(lost, before);
    node_start(away, false);
    wait_for_state(away);
    put_settled(fixture, "after", "1");
    wait_for_agreement(fixture);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN); /* As main does */
    log_configure(LOG_LEVEL_WARNING, LOG_FORMAT_LOGFMT);
    return test_run();
}
