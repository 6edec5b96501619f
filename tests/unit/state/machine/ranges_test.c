/* What ranges do, and how much work one command and one entry may do. */
#include "node_fixture.h"

#include "lib/random.h"
#include "state/catalog/catalog_txn.h"
#include "state/machine/store.h"

#include <time.h>

#define HALF (COMMAND_RANGE_KEYS_MAX / 2 + 1) /* Twice as many are too many */

static void cluster_version_set(struct node *node, uint64_t cluster_version)
{
    assert_int_equal(
        apply_one(node, COMMAND_CLUSTER_VERSION, lease_op(COMMAND_OP_PUT, cluster_version, 0))
            .status,
        0);
}

static struct node *node_of_cluster_version(uint64_t cluster_version)
{
    static struct node node;
    node = (struct node){0};
    node_open(&node, "a");
    cluster_version_set(&node, cluster_version);
    return &node;
}

/* Puts the keys LETTER00000, LETTER00001 and so on, with blanks up to that length. */
static void fill_padded(struct node *node, char letter, size_t n, uint64_t lease, int key_len)
{
    static char keys[COMMAND_OPS_MAX][TIERS_KEY_BYTES_MAX + 1];
    static struct command_op ops[COMMAND_OPS_MAX];
    for (size_t i = 0; i < n; i++) {
        const size_t at = i % COMMAND_OPS_MAX;
        snprintf(keys[at], sizeof(keys[at]), "%c%-*.5u", letter, key_len - 1, (unsigned)i);
        ops[at] = leased(put(keys[at], ""), lease);
        if (at + 1 == COMMAND_OPS_MAX || i + 1 == n) {
            assert_int_equal(apply(node, COMMAND_TXN, ops, at + 1).status, 0);
        }
    }
}

static void fill(struct node *node, char letter, size_t n, uint64_t lease)
{
    fill_padded(node, letter, n, lease, 6);
}

static int status_of(struct node *node, const struct command_op *ops, size_t n)
{
    const struct state_result result = apply(node, COMMAND_TXN, ops, n);
    free(result.counts);
    return result.status;
}

static struct command_op range_guard(const char *from, const char *to, uint64_t n, uint64_t newest)
{
    struct command_op op = range(COMMAND_OP_GUARD_RANGE, from, to);
    op.flags = n;
    op.expires_ms = newest;
    return op;
}

IN_FOLDER(ranges_that_overlap_act_as_one_after_the_other)
{
    enum { KEYS = 8, OPS = 8 };
    static const char *const keys[KEYS + 1] = {"a", "aa", "ab", "b", "ba", "c", "cc", "d", ""};
    uint64_t revisions[KEYS] = {0}, revision = 0;
    struct node *node = node_new();
    struct random random;
    random_init(&random, random_seed());
    for (unsigned round = 0; round < 2000; round++) {
        struct command_op ops[OPS];
        uint32_t counts[OPS] = {0};
        uint64_t after[KEYS];
        bool holds = true, changes = false;
        memcpy(after, revisions, sizeof(after));
        for (size_t i = 0; i < OPS; i++) {
            const size_t from = random_below(&random, KEYS);
            const size_t to = from + 1 + random_below(&random, KEYS - from);
            uint64_t n = 0, newest = 0;
            for (size_t k = from; k < to; k++) {
                n += after[k] != 0;
                newest = after[k] > newest ? after[k] : newest;
            }
            if (i < 2) {
                const uint64_t fault = random_below(&random, 16);
                holds = holds && fault != 0 && (fault != 1 || newest == 0);
                ops[i] = range_guard(keys[from], keys[to], n + (fault == 0),
                                     newest - (fault == 1 && newest > 0));
            } else if (i == 2 || random_below(&random, 3) == 0) {
                ops[i] = range(COMMAND_OP_DELETE_RANGE, keys[from], keys[to]);
                memset(after + from, 0, (to - from) * sizeof(*after));
                counts[i] = (uint32_t)n;
            } else {
                ops[i] = put(keys[from], "");
                after[from] = revision + 1;
                counts[i] = 1;
            }
            changes = changes || counts[i] > 0;
        }
        const struct state_result result = apply(node, COMMAND_TXN, ops, OPS);
        assert_int_equal(result.status, holds ? 0 : STATE_REFUSED);
        if (holds) {
            assert_memory_equal(result.counts, counts, sizeof(counts));
            memcpy(revisions, after, sizeof(after));
            revision += changes;
        }
        free(result.counts);
        for (size_t k = 0; k < KEYS; k++) {
            assert_int_equal(revision_of(node, keys[k]), revisions[k]);
        }
    }
    node_close(node);
}

static double processor_seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

IN_FOLDER(the_ranges_of_a_transaction_have_one_limit_and_repeats_cost_nothing)
{
    static struct command_op ops[COMMAND_OPS_MAX];
    struct node *node = node_new();
    const double began = processor_seconds();
    fill(node, 'a', HALF, 0);
    fill(node, 'b', HALF, 0);
    const double filled = processor_seconds();
    ops[0] = range_guard("a", "b", HALF, UINT64_MAX);
    ops[1] = range(COMMAND_OP_DELETE_RANGE, "a", "b");
    ops[2] = range(COMMAND_OP_DELETE_RANGE, "b", "c");
    assert_int_equal(status_of(node, ops, 3), STATE_TOO_MANY);
    assert_int_equal(effects.n_changes, 0);
    for (size_t i = 2; i < 1000; i++) {
        ops[i] = ops[1];
    }
    assert_int_equal(status_of(node, ops, 1000), 0);
    assert_int_equal(effects.n_changes, HALF);
    /* Nor do scans pass the deleted keys behind their end. */
    static char bounds[COMMAND_OPS_MAX + 1][8];
    for (unsigned i = 0; i <= COMMAND_OPS_MAX; i++) {
        snprintf(bounds[i], sizeof(bounds[i]), "%04u", i);
    }
    for (size_t i = 0; i < COMMAND_OPS_MAX; i++) {
        ops[i] = range(COMMAND_OP_DELETE_RANGE, bounds[i], bounds[i + 1]);
    }
    assert_int_equal(status_of(node, ops, COMMAND_OPS_MAX), 0);
    assert_true(processor_seconds() - filled < 8 * (filled - began));

    for (size_t i = 0; i < 200; i++) {
        ops[i] = i % 2 == 0 ? range(COMMAND_OP_DELETE_RANGE, "a", "b") : put("a", "");
    }
    assert_int_equal(status_of(node, ops, 200), STATE_TOO_MANY);
    node_close(node);
}

IN_FOLDER(an_entry_that_has_done_enough_postpones_what_may_be_expensive)
{
    struct node *node = node_new();
    assert_int_equal(apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 1, 1000)).status,
                     0);
    assert_int_equal(apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 2, 1000)).status,
                     0);
    fill(node, 'a', STORE_ENTRY_WORK, 1);
    fill(node, 'b', STORE_ENTRY_WORK, 0);
    const struct command_op ends[] = {lease_op(COMMAND_OP_DELETE, 1, 0),
                                      lease_op(COMMAND_OP_DELETE, 2, 0)};
    const struct command_op deletes[] = {about(COMMAND_OP_REQUEST, "0123456789abcdef"),
                                         range(COMMAND_OP_DELETE_RANGE, "b", "c")};
    const struct command_op plain = put("c", "");
    const struct any_command commands[] = {{COMMAND_LEASE_END, &ends[0], 1},
                                           {COMMAND_TXN, deletes, 2},
                                           {COMMAND_LEASE_END, &ends[1], 1},
                                           {COMMAND_TXN, &plain, 1}};
    struct state_result results[4];
    for (size_t first = 0; first < 3; first++) {
        apply_together(node, commands + first, 4 - first, results + first);
        for (size_t i = first; i < 4; i++) {
            assert_int_equal(results[i].status, i == first || i == 3 ? 0 : STATE_POSTPONED);
            free(results[i].counts);
        }
        assert_int_equal(effects.n_changes, first < 2 ? STORE_ENTRY_WORK + 1 : 1);
    }
    node_close(node);
}

#define LONG_KEYS_MAX (COMMAND_DELETED_BYTES_MAX / TIERS_KEY_BYTES_MAX)

IN_FOLDER(long_keys_count_by_their_bytes)
{
    struct node *node = node_new();
    const struct command_op end = lease_op(COMMAND_OP_DELETE, 1, 0);
    const struct command_op few = range(COMMAND_OP_DELETE_RANGE, "a", "b");
    const struct command_op both[] = {few, range(COMMAND_OP_DELETE_RANGE, "b", "c")};
    assert_int_equal(apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 1, 1000)).status,
                     0);
    fill_padded(node, 'a', 5000, 0, TIERS_KEY_BYTES_MAX);
    fill_padded(node, 'b', LONG_KEYS_MAX, 1, TIERS_KEY_BYTES_MAX);
    assert_int_equal(status_of(node, both, 2), STATE_TOO_MANY);
    assert_int_equal(effects.n_changes, 0);

    struct state_result results[2];
    apply_together(node,
                   (struct any_command[]){{COMMAND_TXN, &few, 1}, {COMMAND_LEASE_END, &end, 1}}, 2,
                   results);
    assert_int_equal(effects.n_changes, 5000);
    assert_int_equal(results[1].status, STATE_POSTPONED);
    free(results[0].counts);
    for (size_t left = LONG_KEYS_MAX; left > 0;) {
        const int status = apply_one(node, COMMAND_LEASE_END, end).status;
        assert_in_range(effects.n_changes, 1, LONG_KEYS_MAX / 4);
        left -= effects.n_changes;
        assert_int_equal(status, left > 0 ? STATE_MORE : 0);
    }
    node_close(node);
}

/* Members of release 0.2.0 apply the same entries. */
IN_FOLDER(cluster_version_1_has_no_limit_in_sum)
{
    struct node *node = node_of_cluster_version(1);
    fill(node, 'a', HALF, 0);
    fill(node, 'b', HALF, 0);
    fill(node, 'c', 1, 0);
    const struct command_op ops[] = {range(COMMAND_OP_DELETE_RANGE, "a", "b"),
                                     range(COMMAND_OP_DELETE_RANGE, "b", "c"),
                                     range(COMMAND_OP_DELETE_RANGE, "c", "")};
    struct state_result results[2];
    apply_together(node, (struct any_command[]){{COMMAND_TXN, ops, 2}, {COMMAND_TXN, ops + 2, 1}},
                   2, results);
    assert_int_equal(effects.n_changes, 2 * HALF + 1);
    free(results[0].counts);
    free(results[1].counts);
    node_close(node);
}

static struct command_op step_make(enum catalog_verb verb, const struct catalog_item *item,
                                   unsigned char bytes[static 256])
{
    bytes[0] = (unsigned char)verb;
    catalog_item_encode(item, bytes + 1);
    return (struct command_op){.type = verb == CATALOG_SET ? COMMAND_OP_PUT : COMMAND_OP_DELETE,
                               .key = bytes,
                               .key_len = 1,
                               .value = bytes + 1,
                               .value_len = catalog_item_size(item)};
}

static int step_apply(struct node *node, enum catalog_verb verb, struct catalog_item item)
{
    unsigned char bytes[256];
    return apply_one(node, COMMAND_CATALOG, step_make(verb, &item, bytes)).status;
}

IN_FOLDER(the_sessions_that_end_with_a_node_share_one_limit)
{
    const struct catalog_item host = {.kind = CATALOG_NODE, .node = "host"};
    struct node *node = node_new();
    assert_int_equal(step_apply(node, CATALOG_SET, host), 0);
    for (uint64_t id = 1; id <= 2; id++) {
        struct command_op session = lease_op(COMMAND_OP_PUT, id, 1000);
        session.expires_ms = COMMAND_LEASE_SESSION | COMMAND_LEASE_DELETES;
        assert_int_equal(apply_one(node, COMMAND_LEASE_SET, session).status, 0);
        fill(node, (char)('a' + id), HALF, id);
        const struct catalog_item session_check = {
            .kind = CATALOG_SESSION_CHECK, .node = "host", .lease = id};
        assert_int_equal(step_apply(node, CATALOG_SET, session_check), 0);
    }
    assert_int_equal(step_apply(node, CATALOG_REMOVE, host), 0);
    assert_int_equal(effects.n_changes, COMMAND_RANGE_KEYS_MAX);
    assert_int_equal(apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 2, 0)).status,
                     0);
    assert_int_equal(effects.n_changes, 2);
    node_close(node);
}

IN_FOLDER(a_node_with_too_many_services_is_not_removed_at_once)
{
    static unsigned char steps[COMMAND_OPS_MAX][256];
    static struct command_op ops[COMMAND_OPS_MAX];
    const struct catalog_item host = {.kind = CATALOG_NODE, .node = "host"};
    struct node *node = node_new();
    char id[16];
    const struct catalog_item service = {
        .kind = CATALOG_SERVICE, .node = "host", .id = id, .name = "s"};
    assert_int_equal(step_apply(node, CATALOG_SET, host), 0);
    for (unsigned i = 0; i < COMMAND_RANGE_KEYS_MAX; i++) {
        snprintf(id, sizeof(id), "%u", i);
        ops[i % COMMAND_OPS_MAX] = step_make(CATALOG_SET, &service, steps[i % COMMAND_OPS_MAX]);
        if ((i + 1) % COMMAND_OPS_MAX == 0) {
            assert_int_equal(apply(node, COMMAND_CATALOG, ops, COMMAND_OPS_MAX).status, 0);
        }
    }
    const uint64_t revision = effects.revision;
    assert_int_equal(step_apply(node, CATALOG_REMOVE, host), STATE_TOO_MANY);
    assert_int_equal(effects.revision, revision);
    node_close(node);
}

static bool stores_compressed(struct node *node)
{
    char value[2000] = "";
    struct tiers_stats stats;
    memset(value, 'v', sizeof(value) - 1);
    assert_int_equal(apply_one(node, COMMAND_TXN, put("key", value)).status, 0);
    assert_int_equal(tiers_flush(node->tiers), 0);
    tiers_stats(node->tiers, &stats);
    assert_int_equal(stats.warm_value_bytes, strlen(value));
    return stats.warm_stored_bytes < stats.warm_value_bytes;
}

IN_FOLDER(values_are_compressed_whatever_the_cluster_version)
{
    struct node *node = node_of_cluster_version(1);
    assert_true(stores_compressed(node));
    node_close(node);
}
