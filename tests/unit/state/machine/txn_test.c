/* What a command changes, when it is refused, and what a repeated one gets. */
#include "node_fixture.h"

#include "base/cluster_version_table.h"
#include "document/flat/format_flags.h"

IN_FOLDER(all_changes_happen_with_one_revision_or_none)
{
    struct node *node = node_new();
    struct command_op ops[] = {guard("a", COMMAND_MOD_REVISION, 0), put("a", "1"), put("b", "2"),
                               about(COMMAND_OP_DELETE, "c")};
    struct state_result result = apply(node, COMMAND_TXN, ops, 4);
    assert_int_equal(result.status, 0);
    assert_int_equal(result.revision, 1);
    assert_int_equal(revision_of(node, "a"), 1);
    assert_int_equal(revision_of(node, "b"), 1);
    assert_int_equal(result.n_counts, 4);
    assert_int_equal(result.counts[1], 1);
    assert_int_equal(result.counts[3], 0);
    free(result.counts);
    assert_int_equal(effects.n_changes, 2);
    result = apply(node, COMMAND_TXN, ops, 4);
    assert_int_equal(result.status, STATE_REFUSED);
    assert_int_equal(result.refused_at, 0);
    assert_int_equal(result.present, 1);
    assert_int_equal(result.revision, 1);
    assert_int_equal(effects.n_changes, 0);
    node_close(node);
}

IN_FOLDER(what_changes_nothing_takes_no_revision)
{
    struct node *node = node_new();
    assert_int_equal(apply_one(node, COMMAND_WRITE, about(COMMAND_OP_DELETE, "x")).revision, 0);
    assert_int_equal(apply_one(node, COMMAND_WRITE, put("x", "")).revision, 1);
    assert_int_equal(apply_one(node, COMMAND_WRITE, about(COMMAND_OP_DELETE, "x")).revision, 2);
    assert_int_equal(apply_one(node, COMMAND_WRITE, about(COMMAND_OP_DELETE, "x")).revision, 2);
    struct command_op all = range(COMMAND_OP_DELETE_RANGE, "a", "");
    struct state_result result = apply(node, COMMAND_TXN, &all, 1);
    assert_int_equal(result.revision, 2);
    free(result.counts);
    node_close(node);
}

IN_FOLDER(a_range_is_guarded_and_deleted_whole)
{
    struct node *node = node_new();
    const char *const keys[] = {"a", "b/1", "b/2", "b/3", "c"};
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(apply_one(node, COMMAND_WRITE, put(keys[i], "")).status, 0);
    }
    struct command_op ops[] = {range(COMMAND_OP_GUARD_RANGE, "b/", "b0"),
                               range(COMMAND_OP_DELETE_RANGE, "b/", "b0")};
    ops[0].flags = 3;
    ops[0].expires_ms = 3; /* b/3 is newer */
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).status, STATE_REFUSED);
    ops[0].expires_ms = 4;
    ops[0].flags = 2;
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).status, STATE_REFUSED);
    struct command_op both[] = {guard("c", COMMAND_MOD_REVISION, 5), ops[0], ops[1]};
    struct state_result refused = apply(node, COMMAND_TXN, both, 3);
    assert_int_equal(refused.refused_at, 1);
    assert_int_equal(refused.present, 0); /* Nothing of the guard before */
    ops[0].flags = 3;
    struct state_result result = apply(node, COMMAND_TXN, ops, 2);
    assert_int_equal(result.status, 0);
    assert_int_equal(result.counts[1], 3);
    free(result.counts);
    assert_int_equal(effects.n_changes, 3);
    assert_true(effects.changes[0]->tombstone);
    assert_int_equal(tiers_record_meta(effects.changes[2])->mod_revision, 6);
    assert_int_equal(revision_of(node, "b/2"), 0);
    assert_int_equal(revision_of(node, "c"), 5);
    node_close(node);
}

IN_FOLDER(a_range_with_too_many_keys_is_refused)
{
    static char keys[COMMAND_RANGE_KEYS_MAX + 1][8];
    static struct command_op ops[COMMAND_OPS_MAX];
    struct node *node = node_new();
    size_t n = 0;
    for (size_t i = 0; i <= COMMAND_RANGE_KEYS_MAX; i++) {
        snprintf(keys[i], sizeof(keys[i]), "k%05zu", i);
        ops[n++] = put(keys[i], "");
        if (n == COMMAND_OPS_MAX || i == COMMAND_RANGE_KEYS_MAX) {
            (void)apply(node, COMMAND_WRITE, ops, n);
            n = 0;
        }
    }
    struct command_op all = range(COMMAND_OP_DELETE_RANGE, "a", "");
    assert_int_equal(apply(node, COMMAND_TXN, &all, 1).status, STATE_TOO_MANY);
    all = range(COMMAND_OP_DELETE_RANGE, "k00001", "");
    struct state_result result = apply(node, COMMAND_TXN, &all, 1);
    assert_int_equal(result.status, 0);
    assert_int_equal(result.counts[0], COMMAND_RANGE_KEYS_MAX);
    free(result.counts);
    assert_int_not_equal(revision_of(node, "k00000"), 0);
    node_close(node);
}

IN_FOLDER(a_repeated_request_gets_its_first_answer)
{
    struct node *node = node_new();
    struct command_op ops[] = {about(COMMAND_OP_REQUEST, "0123456789abcdef"),
                               guard("a", COMMAND_MOD_REVISION, 0), put("a", "1"),
                               about(COMMAND_OP_DELETE, "b")};
    assert_int_equal(apply_one(node, COMMAND_WRITE, put("b", "")).revision, 1);
    for (unsigned i = 0; i < 4; i++) {
        struct state_result result = apply(node, COMMAND_TXN, ops, 4);
        assert_int_equal(result.status, 0);
        assert_int_equal(result.revision, 2);
        assert_int_equal(result.counts[3], 1);
        free(result.counts);
        assert_int_equal(apply_one(node, COMMAND_WRITE, put("b", "")).revision, 3 + i);
        if (i == 1) { /* The state keeps the ids over a restart */
            node_close(node);
            node_open(node, "a");
        }
    }
    assert_int_equal(revision_of(node, "a"), 2);
    ops[0] = about(COMMAND_OP_REQUEST, "0123456789abcdeF");
    assert_int_equal(apply(node, COMMAND_TXN, ops, 4).status, STATE_REFUSED);
    node_close(node);
}

IN_FOLDER(a_request_is_remembered_although_the_clocks_of_leaders_differ)
{
    struct node *node = node_new();
    struct command_op ops[] = {about(COMMAND_OP_REQUEST, "0123456789abcdef"), put("a", "1")};
    char id[COMMAND_REQUEST_BYTES + 1];
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).revision, 1);
    for (unsigned i = 0; i < 20; i++) {
        snprintf(id, sizeof(id), "another one %04u", i);
        struct command_op others[] = {about(COMMAND_OP_REQUEST, id), put("b", "1")};
        clock_ahead_ms = i % 2 == 0 ? 3600000 : 0;
        assert_int_equal(apply(node, COMMAND_TXN, others, 2).revision, 2 + i);
    }
    node_close(node);
    node_open(node, "a");
    clock_ahead_ms = 0;
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).revision, 1);
    assert_int_equal(revision_of(node, "a"), 1);
    node_close(node);
}

IN_FOLDER(later_commands_are_refused_before_the_cluster_version_is_set)
{
    static struct node node;
    node = (struct node){0};
    node_open(&node, "a");
    struct command_op op = put("a", "1");
    assert_int_equal(apply(&node, COMMAND_TXN, &op, 1).status, STATE_TOO_EARLY);
    /* As release 0.1 does */
    assert_int_equal(apply_one(&node, COMMAND_WRITE, about(COMMAND_OP_DELETE, "a")).revision, 1);
    cluster_version_up(&node);
    assert_int_equal(apply(&node, COMMAND_TXN, &op, 1).revision, 2);
    node_close(&node);
    node_open(&node, "a");
    assert_int_equal(state_cluster_version(node.state), CLUSTER_VERSION_NOW);
    node_close(&node);
}

static uint64_t compacted;

static void compacted_see(void *context, uint64_t revision)
{
    (void)context;
    compacted = revision;
}

IN_FOLDER(a_compaction_is_known_after_a_restart)
{
    struct node *node = node_new();
    const struct state_hooks hooks = {.compacted = compacted_see};
    struct command_op op = put("a", "1");
    for (int i = 0; i < 3; i++) {
        (void)apply(node, COMMAND_TXN, &op, 1);
    }
    state_hooks_set(node->state, &hooks);
    assert_int_equal(compacted, 0);
    struct state_result result =
        apply_one(node, COMMAND_COMPACT, lease_op(COMMAND_OP_DELETE, 2, 0));
    assert_int_equal(result.status, 0);
    assert_int_equal(result.revision, 3);
    assert_int_equal(compacted, 2);
    for (uint64_t revision = 1; revision <= 4; revision += revision == 2 ? 2 : 1) {
        result = apply_one(node, COMMAND_COMPACT, lease_op(COMMAND_OP_DELETE, revision, 0));
        assert_int_equal(result.status, STATE_REFUSED); /* Not later, or yet to come */
    }
    node_close(node);
    node_open(node, "a");
    compacted = 0;
    state_hooks_set(node->state, &hooks);
    assert_int_equal(compacted, 2);
    node_close(node);
}

IN_FOLDER(a_log_of_version_6_replays_by_its_rules_for_flags_and_expired_keys)
{
    struct node node = {0};
    struct tiers_meta meta;
    node_open(&node, "a");
    apply_one(&node, COMMAND_CLUSTER_VERSION, lease_op(COMMAND_OP_PUT, 6, 0));
    struct command_op field = put("a", "1");
    field.flags = FORMAT_FLAGS_FORMER_MARK << 32 | SETTING_QUOTED;
    field.expires_ms = 1;
    assert_int_equal(apply_one(&node, COMMAND_TXN, field).status, 0);
    assert_int_equal(apply_one(&node, COMMAND_TXN, guard("a", COMMAND_VERSION, 1)).status, 0);
    assert_int_equal(apply_one(&node, COMMAND_WRITE, put("a", "2")).status, 0);
    assert_int_equal(tiers_lookup_meta(node.tiers, TIERS_SPACE_USER, "a", 1, &meta), 0);
    assert_int_equal(meta.flags, 0);
    node_close(&node);
}
