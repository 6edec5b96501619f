/* Neither writes that wait nor a flood of others keep out the operations that leases and locks depend on. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "cluster/replica/quota/counter.h"
#include "state/command/codec.h"
#include "state/rules/change.h"
#include "state/rules/rules.h"

#define KEY(text) .key = (text), .key_len = sizeof(text) - 1
/* As the fixture sets them. */
#define OPERATIONS_MAX 1024
#define BYTES_MAX      (16u << 20)
#define FLOOD_MAX      (2 * OPERATIONS_MAX)

enum { HOLDER = 1, WAITER };
enum reason { LOCK = 1, CONTENDER = 2, QUOTA = 4 };

/* The usage of a quota is never known, so its writes wait. */
void counter_stalls(struct quota_counter *counter, struct tiers *tiers, struct ledger *ledger,
                    uint64_t now_ms) __asm__("__wrap_quota_counter_turn");
void counter_stalls(struct quota_counter *counter, struct tiers *tiers, struct ledger *ledger,
                    uint64_t now_ms)
{
}

static struct replica_operation *write_of(struct command_op op)
{
    return replica_command_new(COMMAND_TXN, &op, 1);
}

static struct replica_operation *lease_set_of(uint64_t id)
{
    unsigned char key[COMMAND_ID_BYTES];
    command_id_encode(id, key);
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = key, .key_len = sizeof(key), .flags = 100000};
    return replica_command_new(COMMAND_LEASE_SET, &op, 1);
}

static struct replica_operation *lock_of(enum command_op_type type)
{
    return write_of((struct command_op){.type = type, KEY("lock"), .lease = HOLDER});
}

static int finish(struct node *node, struct replica_operation *operation)
{
    const int status = submit(node, operation);
    replica_operation_free(operation);
    return status;
}

/* The lock is held, a contender has reserved a key, and a quota waits for its count. */
static struct node *reasons_make(struct fixture *fixture)
{
    fixture->nodes[0].election_timeout_ms = 60000;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    WAIT_UNTIL(finish(leader, lease_set_of(HOLDER)) == 0);
    assert_int_equal(finish(leader, lease_set_of(WAITER)), 0);
    assert_int_equal(finish(leader, lock_of(COMMAND_OP_LOCK)), 0);

    struct replica_operation *write =
        write_of((struct command_op){.type = COMMAND_OP_GUARD,
                                     .options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_EQUAL),
                                     KEY("reserved"),
                                     .flags = UINT32_MAX});
    write->contender = 7;
    assert_int_equal(finish(leader, write), REPLICA_REFUSED);

    char prefix[] = "quota/";
    struct rules_change change = {.name = "quota"};
    void *row = rule_row_encode(
        &(struct rule){.prefix = prefix, .prefix_len = strlen(prefix), .keys_max = 1},
        &change.row_bytes);
    change.row = row;
    write = replica_rule_new(&change);
    free(row);
    write->everywhere = false;
    assert_int_equal(finish(leader, write), 0);
    return leader;
}

static struct replica_operation *waiter_of(enum reason reason, size_t value_bytes)
{
    static const char value[BYTES_MAX / 64];
    struct command_op op =
        reason == LOCK ? (struct command_op){.type = COMMAND_OP_LOCK, KEY("lock"), .lease = WAITER}
        : reason == CONTENDER ? (struct command_op){.type = COMMAND_OP_PUT, KEY("reserved")}
                              : (struct command_op){.type = COMMAND_OP_PUT, KEY("quota/a")};
    op.value = value;
    op.value_len = value_bytes;
    struct replica_operation *write = write_of(op);
    write->wait_ms = reason == LOCK ? 600000 : 0;
    return write;
}

static size_t returned_free(struct inbox *inbox)
{
    size_t n = 0;
    for (struct inbox_item *item = inbox_take(inbox), *next; item != NULL; item = next, n++) {
        next = item->next;
        replica_operation_free((struct replica_operation *)item);
    }
    return n;
}

/* Sends twice as many waiters of each reason as the limit has room for. Returns how many of them wait. */
static size_t waiters_send(struct node *leader, struct inbox *reply, unsigned reasons, size_t n,
                           size_t value_bytes)
{
    size_t n_waiting = 0;
    for (size_t i = 0; i < 2 * n; i++) {
        for (enum reason reason = LOCK; reason <= QUOTA; reason *= 2) {
            if ((reasons & reason) != 0) {
                struct replica_operation *waiter = waiter_of(reason, value_bytes);
                waiter->reply = reply;
                assert_int_equal(replica_submit(leader->replica, waiter), 0);
                n_waiting++;
            }
        }
        if (i % (n / 32) == 0 || i + 1 == 2 * n) {
            assert_int_equal(put(leader, "other", ""), 0);
            assert_int_equal(put(leader, "other", ""),
                             0); /* All before the first one have had their turn */
            n_waiting -= returned_free(reply);
        }
    }
    return n_waiting;
}

static void waiters_try(struct fixture *fixture, unsigned reasons, size_t n, size_t value_bytes)
{
    struct node *leader = reasons_make(fixture);
    struct inbox *reply = fixture->nodes[NODES - 1].reply;
    const size_t n_waiting = waiters_send(leader, reply, reasons, n, value_bytes);
    assert_in_range(n_waiting, reasons == QUOTA ? n / 4 - 1 : n / 2 - 1, n * 3 / 4 + 1);
    assert_int_equal(finish(leader, replica_lease_new(REPLICA_LEASE_RENEW, HOLDER)), 0);
    assert_int_equal(read_index(leader), 0);
    assert_int_equal(finish(leader, lock_of(COMMAND_OP_UNLOCK)), 0);
    node_stop(leader);
    assert_int_equal(returned_free(reply), n_waiting);
}

NODES_TEST(waiters_for_a_lock_leave_room)
{
    waiters_try(*test_state, LOCK, OPERATIONS_MAX, 0);
}

NODES_TEST(waiters_for_a_contender_leave_room)
{
    waiters_try(*test_state, CONTENDER, OPERATIONS_MAX, 0);
}

NODES_TEST(waiters_for_a_quota_leave_room)
{
    waiters_try(*test_state, QUOTA, OPERATIONS_MAX, 0);
}

NODES_TEST(all_waiters_together_leave_room)
{
    waiters_try(*test_state, LOCK | CONTENDER | QUOTA, OPERATIONS_MAX, 0);
}

NODES_TEST(large_waiters_leave_bytes)
{
    waiters_try(*test_state, LOCK | CONTENDER | QUOTA, 128, BYTES_MAX / 128);
}

static struct replica_operation *wait_of(const char *key, uint64_t lease, uint64_t wait_ms)
{
    struct replica_operation *write = write_of((struct command_op){
        .type = COMMAND_OP_LOCK, .key = key, .key_len = strlen(key), .lease = lease});
    write->wait_ms = wait_ms;
    return write;
}

NODES_TEST(a_crowded_lock_leaves_room_for_others_and_a_waiter_without_room_is_told)
{
    struct fixture *fixture = *test_state;
    struct node *leader = reasons_make(fixture);
    struct inbox *reply = fixture->nodes[NODES - 1].reply;
    assert_int_equal(finish(leader, wait_of("second", HOLDER, 0)), 0);
    assert_int_equal(finish(leader, wait_of("third", HOLDER, 0)), 0);
    size_t n_waiting = waiters_send(leader, reply, LOCK, OPERATIONS_MAX, 0);
    assert_int_equal(finish(leader, wait_of("lock", WAITER, 600000)), REPLICA_BUSY);
    assert_int_equal(finish(leader, wait_of("lock", WAITER, 1)), REPLICA_REFUSED);
    for (; n_waiting < OPERATIONS_MAX * 5 / 8; n_waiting++) {
        struct replica_operation *waiter = wait_of("second", WAITER, 600000);
        waiter->reply = reply;
        assert_int_equal(replica_submit(leader->replica, waiter), 0);
    }
    assert_int_equal(put(leader, "other", ""), 0);
    assert_int_equal(finish(leader, wait_of("third", WAITER, 600000)), REPLICA_BUSY);
    assert_int_equal(finish(leader, wait_of("free", WAITER, 600000)), 0);
    assert_int_equal(returned_free(reply), 0);
    node_stop(leader);
    assert_int_equal(returned_free(reply), n_waiting);
}

/* ---- The reserve ---- */

static struct replica_operation *put_new(void)
{
    return write_of((struct command_op){.type = COMMAND_OP_PUT, KEY("k")});
}

/* As a client of etcd stands for election. */
static struct replica_operation *campaign_new(void)
{
    const struct command_op ops[] = {
        {.type = COMMAND_OP_GUARD,
         .options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_EQUAL),
         KEY("k")},
        {.type = COMMAND_OP_PUT, KEY("k"), .value = "me", .value_len = 2, .lease = HOLDER}};
    return replica_command_new(COMMAND_TXN, ops, 2);
}

static struct replica_operation *resignation_new(void)
{
    return replica_delete_new("k", 1);
}

static struct replica_operation *renewal_new(void)
{
    return replica_lease_new(REPLICA_LEASE_RENEW, HOLDER);
}

NODES_TEST(each_flood_leaves_room_for_what_is_more_urgent)
{
    static struct replica_operation *admitted[FLOOD_MAX];
    struct replica_operation *(*const kinds[])(void) = {put_new, campaign_new, resignation_new,
                                                        renewal_new};
    struct fixture *fixture = *test_state;
    struct node *leader = reasons_make(fixture);
    size_t n = 0;

    for (size_t kind = 0; kind < sizeof(kinds) / sizeof(*kinds); kind++) {
        const size_t n_before = n;
        struct replica_operation *operation;
        while (replica_admit(leader->replica, operation = kinds[kind]()) == 0) {
            assert_true(n < FLOOD_MAX);
            admitted[n++] = operation;
        }
        replica_operation_free(operation);
        assert_in_range(n - n_before, kind == 0 ? OPERATIONS_MAX : 1,
                        kind == 0 ? OPERATIONS_MAX : OPERATIONS_MAX / 8);
    }
    for (size_t i = 0; i < n; i++) {
        admitted[i]->reply = leader->reply;
        replica_send(leader->replica, admitted[i], admitted[i]);
    }
    WAIT_UNTIL((n -= returned_free(leader->reply)) == 0);
    assert_int_equal(put(leader, "other", ""), 0);
}
