/* A node whose SSD does not answer reads of the index: its Raft loop goes on. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "engine/engine.h"
#include "reader/pool.h"
#include "state/command/codec.h"
#include "unit/tiers/evict.h"

#include <semaphore.h>

#define KEYS 256 /* Enough for the sample of an engine that assumes its index in memory */

static struct reader_job stuck[ENGINE_PRELOAD_THREADS];
static sem_t disk_answers;
static bool hangs;

static atomic_uint n_decompressed;

int decompress_really(const char *block, char *to, int bytes,
                      int room) __asm__("__real_LZ4_decompress_safe");
int decompress_counted(const char *block, char *to, int bytes,
                       int room) __asm__("__wrap_LZ4_decompress_safe");

int decompress_counted(const char *block, char *to, int bytes, int room)
{
    n_decompressed++;
    return decompress_really(block, to, bytes, room);
}

static void stuck_run(struct reader_job *job, struct warm_read *snapshot)
{
    while (sem_wait(&disk_answers) != 0) {
    }
}

static void disk_resume(void)
{
    for (size_t i = 0; i < ENGINE_PRELOAD_THREADS && hangs; i++) {
        sem_post(&disk_answers);
    }
    hangs = false;
}

static int resume_and_teardown(void **state)
{
    disk_resume();
    return teardown(state);
}

static struct replica_operation *write_new(char letter)
{
    static char keys[KEYS][16];
    struct replica_put puts[KEYS];
    for (size_t i = 0; i < KEYS; i++) {
        puts[i] = (struct replica_put){
            keys[i], (size_t)snprintf(keys[i], sizeof(keys[i]), "%zu%c", i, letter), "v", 1};
    }
    return replica_put_new(puts, KEYS);
}

/* Evicts the index. No preload ends until disk_resume. */
static void disk_hang(struct fixture *fixture, struct node *node)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    struct replica_operation *operation = write_new('a');
    assert_int_equal(submit(wait_for_leader(fixture), operation), 0);
    replica_operation_free(operation);
    wait_for_agreement(fixture);
    assert_int_equal(tiers_flush(node->tiers), 0);

    /* The engine remembers the pages that were in memory until its next epoch. */
    const uint16_t epoch = residency_epoch(&node->tiers->residency);
    WAIT_UNTIL(residency_epoch(&node->tiers->residency) != epoch);
    snprintf(path, sizeof(path), "%s/state0/warm/data.mdb", node->directory);
    if (!evict_possible(path)) {
        skip();
    }
    hangs = true;
    for (size_t i = 0; i < ENGINE_PRELOAD_THREADS; i++) {
        stuck[i] = (struct reader_job){.run = stuck_run};
        assert_true(reader_pool_submit(node->tiers->preload_pool, &stuck[i]));
    }
}

/* Submits a write that the leader commits, but cannot apply until disk_resume. */
static struct replica_operation *write_stuck(struct fixture *fixture, struct node *leader)
{
    disk_hang(fixture, leader);
    const uint64_t index = status_of(leader).applied_index;
    struct replica_operation *operation = write_new('b');
    operation->reply = inbox_new();
    assert_int_equal(replica_submit(leader->replica, operation), 0);
    WAIT_UNTIL(status_of(a_follower(fixture, leader)).applied_index > index);
    assert_null(inbox_take(operation->reply));
    return operation;
}

static int write_await(struct replica_operation *operation)
{
    WAIT_UNTIL(inbox_take(operation->reply) != NULL);
    const int status = operation->status;
    inbox_free(operation->reply);
    replica_operation_free(operation);
    return status;
}

TEST_WITH(a_committed_write_gets_its_result_after_a_handover, setup, resume_and_teardown)
{
    struct fixture *fixture = *test_state;
    for (size_t i = 0; i < VOTERS; i++) {
        fixture->nodes[i].election_timeout_ms = 30000; /* The disk never counts as hanging */
    }
    struct node *leader = three_nodes(*test_state);
    struct replica_operation *operation = write_stuck(*test_state, leader);
    assert_true(replica_hand_over(leader->replica));
    disk_resume();
    assert_int_equal(write_await(operation), 0);
    wait_for_agreement(*test_state);
}

/* One follower preloads several entries before it applies the first of them. */
TEST_WITH(only_followers_decompress_an_entry_and_only_once, setup, resume_and_teardown)
{
    struct fixture *fixture = *test_state;
    for (size_t i = 0; i < VOTERS; i++) {
        fixture->nodes[i].election_timeout_ms = 30000;
    }
    struct node *leader = three_nodes(fixture), *slow = a_follower(fixture, leader);
    disk_hang(fixture, slow);
    n_decompressed = 0;
    for (const char *letter = "bcde"; *letter != 0; letter++) {
        struct replica_operation *operation = write_new(*letter);
        assert_int_equal(submit(leader, operation), 0);
        replica_operation_free(operation);
    }
    WAIT_UNTIL(status_of(slow).commit_index == status_of(leader).commit_index);
    disk_resume();
    wait_for_agreement(fixture);
    assert_int_equal(n_decompressed, 4 * (VOTERS - 1));
}

TEST_WITH(a_leader_whose_reads_hang_hands_over, setup, resume_and_teardown)
{
    struct node *leader = three_nodes(*test_state);
    struct replica_operation *operation = write_stuck(*test_state, leader);
    assert_int_equal(write_await(operation), REPLICA_UNKNOWN);
    WAIT_UNTIL(status_of(leader).disk_hangs && status_of(leader).role != REPLICA_LEADER);
    put_settled(*test_state, "key", "value");
    disk_resume();
    wait_for_agreement(*test_state);
    WAIT_UNTIL(!status_of(leader).disk_hangs);
}

static void lease_grant(struct node *leader, uint64_t lease)
{
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(lease, id);
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = id, .key_len = sizeof(id), .flags = 60000};
    struct replica_operation *operation = replica_command_new(COMMAND_LEASE_SET, &op, 1);
    const int status = submit(leader, operation);
    replica_operation_free(operation);
    assert_int_equal(status, 0);
}

static struct replica_operation *lock_new(struct node *leader, uint64_t lease, uint64_t wait_ms)
{
    const struct command_op op = {
        .type = COMMAND_OP_LOCK, .key = "lock", .key_len = 4, .lease = lease};
    lease_grant(leader, lease);
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, &op, 1);
    operation->wait_ms = wait_ms;
    operation->reply = inbox_new();
    assert_int_equal(replica_submit(leader->replica, operation), 0);
    return operation;
}

/* Nothing else reads the index here. A leader that read it on its loop would notice no hanging preload. */
TEST_WITH(a_lock_with_waiters_is_preloaded, setup_hasty, resume_and_teardown)
{
    struct fixture *fixture = *test_state;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    assert_int_equal(write_await(lock_new(leader, 1, 0)), 0);
    struct replica_operation *waiting = lock_new(leader, 2, 600000);
    disk_hang(*test_state, leader);
    WAIT_UNTIL(status_of(leader).disk_hangs);
    assert_int_equal(status_of(leader).commit_index, status_of(leader).applied_index);
    disk_resume();
    WAIT_UNTIL(!status_of(leader).disk_hangs);
    struct replica_operation *end = replica_lease_end_new(1);
    assert_int_equal(submit(leader, end), 0);
    replica_operation_free(end);
    assert_int_equal(write_await(waiting), 0);
}

int main(void)
{
    sem_init(&disk_answers, 0, 0);
    return test_run();
}
