/* The sender of a state keeps its checkpoint for a receiver that comes back, and no longer than needed. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"

#include <sys/socket.h>
#include <sys/syscall.h>

#define VALUES      48
#define VALUE_BYTES (128u << 10)
#define BREAK_BYTES 900000
/* More than the messages that can wait for one peer: 16 MiB and one further message
 * (QUEUED_BYTES_MAX in src/cluster/raft/driver/send.c). */
#define BEYOND_QUEUE_BYTES (18u << 20)

static _Atomic uint64_t sent_bytes, n_breaks, waited_s, n_senders;
static pthread_key_t sender_key;
static _Atomic bool stays_broken, drops_large, time_flies;
static thread_local bool is_sender;

static void sender_ends(void *unused)
{
    n_senders--;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the system's own are reserved */

/* Breaks the sender's connection after each BREAK_BYTES. With `stays_broken` no further call arrives. */
ssize_t send(int fd, const void *bytes, size_t n, int flags)
{
    if (!is_sender && n == 16 && memcmp(bytes, "TKVT", 4) == 0) {
        is_sender = true;
        n_senders++;
        pthread_setspecific(sender_key, &sender_key);
    }
    if (is_sender && (sent_bytes / BREAK_BYTES > n_breaks || (drops_large && n > 1500))) {
        n_breaks++;
        shutdown(fd, SHUT_RDWR);
    }
    if (!is_sender && n == PREAMBLE_BYTES && stays_broken && n_breaks > 0) {
        shutdown(fd, SHUT_RDWR);
    }
    const ssize_t sent = sendto(fd, bytes, n, flags, NULL, 0);
    sent_bytes += is_sender && sent > 0 ? (uint64_t)sent : 0;
    return sent;
}

/* While time flies, each pause of the sender takes ten seconds on its clock. */
int nanosleep(const struct timespec *time, struct timespec *ret_rest)
{
    waited_s += is_sender && time_flies ? 10 : 0;
    return (int)syscall(SYS_nanosleep, time, ret_rest);
}

int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    const int result = (int)syscall(SYS_clock_gettime, clock, ret_time);
    ret_time->tv_sec += is_sender ? (time_t)waited_s : 0;
    return result;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* Stops a follower, and writes until only a state transfer can bring it back. The log must also
 * drop entries beyond the leader's queue, since a follower that returns soon still gets those. */
static struct node *leave_behind(struct fixture *fixture)
{
    static char value[VALUE_BYTES];
    sent_bytes = n_breaks = waited_s = 0;
    stays_broken = drops_large = time_flies = false;
    struct node *leader = three_nodes(fixture), *away = a_follower(fixture, leader);
    node_stop(away);
    random_text(0, value, sizeof(value));
    for (size_t bytes = 0; bytes < BEYOND_QUEUE_BYTES; bytes += sizeof(value)) {
        put_settled(fixture, "A", value);
    }
    const uint64_t before = status_of(leader).last_log_index;
    for (unsigned i = 0; i < VALUES; i++) {
        const char key[] = {(char)('A' + i), '\0'};
        random_text(i, value, sizeof(value));
        put_settled(fixture, key, value);
    }
    WAIT_UNTIL(status_of(leader).first_log_index > before + VALUES / 2);
    return away;
}

NODES_TEST(a_transfer_resumes_after_each_break_and_then_frees_its_checkpoint)
{
    struct node *away = leave_behind(*test_state);
    node_start(away, false);
    WAIT_UNTIL(n_breaks > 0);
    put_settled(*test_state, "A", "changed");
    WAIT_UNTIL(away->state_received || away->begun > 1);
    assert_int_equal(away->begun, 1);
    assert_true(n_breaks >= 3);
    WAIT_UNTIL(n_senders == 0);
    node_stop(away);
    node_start(away, false);
    wait_for_agreement(*test_state);
}

static void receiver_lose(struct fixture *fixture)
{
    struct node *away = leave_behind(fixture);
    stays_broken = true;
    node_start(away, false);
    WAIT_UNTIL(n_breaks > 0);
    node_stop(away);
    assert_true(n_senders == 1);
}

NODES_TEST(the_sender_gives_up_a_receiver_that_stays_away)
{
    receiver_lose(*test_state);
    time_flies = true;
    WAIT_UNTIL(n_senders == 0);
    assert_in_range(waited_s, 300, 610);
}

NODES_TEST(an_erasure_waits_a_minute_at_most)
{
    receiver_lose(*test_state);
    struct node *leader = wait_for_leader(*test_state);
    const struct command_op op = {.type = COMMAND_OP_DELETE, .key = "a", .key_len = 1};
    struct replica_operation *operation = replica_command_new(COMMAND_ERASE, &op, 1);
    assert_int_equal(submit(leader, operation), 0);
    replica_operation_free(operation);
    WAIT_UNTIL(leader->replica->servings[0].is_hurried);
    time_flies = true;
    WAIT_UNTIL(n_senders == 0 && status_of(leader).erasures == 1 &&
               status_of(leader).erasures_pending == 0);
    assert_true(waited_s <= 70);
}

NODES_TEST(a_receiver_that_calls_in_vain_does_not_keep_the_checkpoint)
{
    struct node *away = leave_behind(*test_state);
    drops_large = true;
    node_start(away, false);
    WAIT_UNTIL(away->begun > 1 || n_breaks > 40);
    assert_true(away->begun > 1);
}

int main(void)
{
    pthread_key_create(&sender_key, sender_ends);
    return test_run();
}
