/* Transactions, leases, and keys that end, beside a model. */
#include "lib/test.h"

#include "lib/random.h"
#include "lib/temp_folder.h"

#include "command/codec.h"
#include "command/member.h"
#include "command/outcome.h"
#include "state/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct node {
    char warm[TEMP_FOLDER_PATH_BYTES + 16], cold[TEMP_FOLDER_PATH_BYTES + 16];
    struct tiers *tiers;
    struct state *state;
    uint64_t index;
};

static void node_open(struct node *node, const char *name)
{
    char error_text[256] = "";
    struct tiers_options options;
    tiers_options_init(&options);
    snprintf(node->warm, sizeof(node->warm), "%s/%s-warm", temp_folder, name);
    snprintf(node->cold, sizeof(node->cold), "%s/%s-cold", temp_folder, name);
    options.warm_dir = node->warm;
    options.cold_dir = node->cold;
    options.hot_bytes = 8 << 20;
    options.warm_map_bytes = 256 << 20;
    if (tiers_open(&options, &node->tiers, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_int_equal(state_open(node->tiers, &node->state), 0);
    state_observe(node->state, &(struct state_observers){.outcomes = true, .changes = true});
    struct tiers_position position;
    tiers_position_applied(node->tiers, &position);
    node->index = position.index;
}

static void node_close(struct node *node)
{
    state_close(node->state);
    assert_int_equal(tiers_close(node->tiers), 0);
}

static struct state_effects effects; /* Of the last entry */
static uint64_t clock_ahead_ms;      /* The proposer's */

/* Applies one command as an entry. */
static struct state_result apply(struct node *node, enum command_type type,
                                 const struct command_op *ops, size_t n)
{
    struct state_result result;
    size_t bytes = command_size(type, ops, n);
    assert_true(bytes > 0);
    void *command = malloc(bytes);
    size_t entry_bytes = command_entry_begin_size() + command_entry_item_size(bytes);
    void *entry = malloc(entry_bytes);
    assert_true(command != NULL && entry != NULL);
    command_encode(type, ops, n, 1000 + node->index + clock_ahead_ms, command);
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry);
    command_entry_add(&writer, command, bytes);
    command_entry_end(&writer);
    assert_int_equal(
        state_apply_entry(node->state, ++node->index, entry, entry_bytes, &result, 1, &effects), 0);
    free(command);
    free(entry);
    return result;
}

static struct command_op about(enum command_op_type type, const char *key)
{
    return (struct command_op){.type = type, .key = key, .key_len = strlen(key)};
}

static struct command_op put(const char *key, const char *value)
{
    struct command_op op = about(COMMAND_OP_PUT, key);
    op.value = value;
    op.value_len = strlen(value);
    return op;
}

static struct command_op guard(const char *key, enum command_field field, uint64_t number)
{
    struct command_op op = about(COMMAND_OP_GUARD, key);
    op.options = COMMAND_GUARD(field, COMMAND_EQUAL);
    op.flags = number;
    return op;
}

static struct command_op range(enum command_op_type type, const char *from, const char *to)
{
    struct command_op op = put(from, to);
    op.type = type;
    return op;
}

static struct command_op lease_op(enum command_op_type type, uint64_t id, uint64_t ttl_ms)
{
    static unsigned char keys[8][COMMAND_ID_BYTES];
    static unsigned next;
    unsigned char *key = keys[next++ % 8];
    command_id_encode(id, key);
    return (struct command_op){
        .type = type, .key = key, .key_len = COMMAND_ID_BYTES, .flags = ttl_ms};
}

static void level_up(struct node *node)
{
    struct command_op op = lease_op(COMMAND_OP_PUT, COMMAND_LEVEL_NOW, 0);
    assert_int_equal(apply(node, COMMAND_LEVEL, &op, 1).status, 0);
    assert_true(effects.members_changed);
    assert_int_equal(state_level(node->state), COMMAND_LEVEL_NOW);
}

static struct node *node_new(void)
{
    static struct node node;
    node = (struct node){0};
    node_open(&node, "a");
    level_up(&node);
    return &node;
}

static uint64_t revision_of(struct node *node, const char *key)
{
    struct tiers_meta meta = {0};
    (void)tiers_lookup_meta(node->tiers, TIERS_SPACE_USER, key, strlen(key), &meta);
    return meta.mod_revision;
}

static struct tiers_claims claims_of(struct node *node, const char *key)
{
    struct tiers_meta meta;
    struct tiers_claims claims = {0};
    (void)tiers_lookup(node->tiers, TIERS_SPACE_USER, key, strlen(key), &meta, &claims);
    return claims;
}

static struct state_result apply_one(struct node *node, enum command_type type,
                                     struct command_op op)
{
    return apply(node, type, &op, 1);
}

/* ---- Guards and changes ---- */

static void all_changes_happen_with_one_revision_or_none(void **unused)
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

static void what_changes_nothing_takes_no_revision(void **unused)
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

static void a_range_is_guarded_and_deleted_whole(void **unused)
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

static void a_range_with_too_many_keys_is_refused(void **unused)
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

static void a_repeated_request_gets_its_first_answer(void **unused)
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

static void a_request_is_remembered_although_the_clocks_of_leaders_differ(void **unused)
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

static void later_commands_are_refused_before_the_level_is_set(void **unused)
{
    static struct node node;
    node = (struct node){0};
    node_open(&node, "a");
    struct command_op op = put("a", "1");
    assert_int_equal(apply(&node, COMMAND_TXN, &op, 1).status, STATE_TOO_EARLY);
    /* As release 0.1 does */
    assert_int_equal(apply_one(&node, COMMAND_WRITE, about(COMMAND_OP_DELETE, "a")).revision, 1);
    level_up(&node);
    assert_int_equal(apply(&node, COMMAND_TXN, &op, 1).revision, 2);
    node_close(&node);
    node_open(&node, "a");
    assert_int_equal(state_level(node.state), COMMAND_LEVEL_NOW);
    node_close(&node);
}

/* ---- Leases and locks ---- */

#define LEASE 7

static struct command_op leased(struct command_op op, uint64_t lease)
{
    op.lease = lease;
    return op;
}

static int count_key(void *context, const void *key, size_t key_len)
{
    ++*(unsigned *)context;
    return 0;
}

static int count_lease(void *context, const struct state_lease *lease)
{
    ++*(unsigned *)context;
    return 0;
}

static uint64_t compacted;

static void compacted_see(void *context, uint64_t revision)
{
    (void)context;
    compacted = revision;
}

static void a_compaction_is_known_after_a_restart(void **unused)
{
    (void)unused;
    struct node *node = node_new();
    const struct state_observers observers = {.compacted = compacted_see};
    struct command_op op = put("a", "1");
    for (int i = 0; i < 3; i++) {
        (void)apply(node, COMMAND_TXN, &op, 1);
    }
    state_observe(node->state, &observers);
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
    state_observe(node->state, &observers);
    assert_int_equal(compacted, 2);
    node_close(node);
}

static void keys_end_with_their_lease(void **unused)
{
    struct node *node = node_new();
    struct command_op ops[] = {leased(put("a", "1"), LEASE), leased(put("b", "1"), LEASE)};
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).status, STATE_NO_LEASE);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, LEASE, 5000)).status, 0);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, LEASE, 5000)).status,
        STATE_LEASE_EXISTS);
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).revision, 1);
    assert_int_equal(claims_of(node, "a").lease, LEASE);
    node_close(node);
    node_open(node, "a");
    assert_int_equal(apply_one(node, COMMAND_WRITE, put("b", "2")).revision, 2); /* Takes it off */
    unsigned n = 0;
    assert_int_equal(state_lease_keys(node->state, LEASE, count_key, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, LEASE, 0)).revision, 3);
    assert_int_equal(revision_of(node, "a"), 0);
    assert_int_equal(revision_of(node, "b"), 2);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, LEASE, 0)).status,
        STATE_NO_LEASE);
    n = 0;
    assert_int_equal(state_leases(node->state, count_lease, &n), 0);
    assert_int_equal(n, 0);
    node_close(node);
}

static struct command_op lock(const char *key, uint64_t lease, uint8_t options)
{
    struct command_op op = leased(put(key, "me"), lease);
    op.type = COMMAND_OP_LOCK;
    op.options = options;
    return op;
}

static void a_lock_has_one_holder_and_a_growing_token(void **unused)
{
    struct node *node = node_new();
    for (uint64_t id = 1; id <= 2; id++) {
        (void)apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, id, 5000));
    }
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 1, 0)).revision, 1);
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 2, 0)).status, STATE_REFUSED);
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 1, 0)).revision, 2); /* Again */
    assert_int_equal(claims_of(node, "l").lock_token, 1);
    assert_int_equal(claims_of(node, "l").lock_index, 1);
    assert_int_equal(apply_one(node, COMMAND_WRITE, put("l", "x")).revision, 3); /* Stays locked */
    struct command_op fenced[] = {guard("l", COMMAND_LOCK_TOKEN, 1), put("data", "1")};
    assert_int_equal(apply(node, COMMAND_TXN, fenced, 2).status, 0);
    (void)apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 1, 0));
    assert_int_equal(apply(node, COMMAND_TXN, fenced, 2).status, STATE_REFUSED);
    struct command_op sparing[] = {guard("l", COMMAND_IS_DATA, 0), lock("l", 2, COMMAND_LOCK_ENDS)};
    assert_int_equal(apply(node, COMMAND_TXN, sparing, 2).status, STATE_REFUSED);
    struct state_result result = apply_one(node, COMMAND_TXN, lock("l", 2, COMMAND_LOCK_ENDS));
    assert_int_equal(apply(node, COMMAND_TXN, sparing, 2).status, 0);
    assert_int_equal(result.status, 0);
    assert_int_equal(claims_of(node, "l").lock_token, result.revision);
    assert_int_equal(claims_of(node, "l").lock_index, 2);
    struct command_op unlock = lock("l", 1, 0);
    unlock.type = COMMAND_OP_UNLOCK;
    assert_int_equal(apply_one(node, COMMAND_TXN, unlock).status, STATE_REFUSED);
    (void)apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 2, 0));
    assert_int_equal(revision_of(node, "l"), 0);
    node_close(node);
}

static void a_new_lease_does_not_hold_the_locks_of_an_old_one_with_its_id(void **unused)
{
    struct node *node = node_new();
    for (unsigned i = 0; i < 2; i++) {
        (void)apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 1, 5000));
        (void)apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 2, 5000));
        if (i == 0) {
            assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 1, 0)).status, 0);
            (void)apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 1, 0));
        }
    }
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 2, 0)).status, 0);
    node_close(node);
}

/* ---- Keys that end at a time ---- */

static uint64_t expiring_revision;

static int expiring_see(void *context, const void *key, size_t key_len, uint64_t mod_revision,
                        uint64_t expires_ms)
{
    expiring_revision = mod_revision;
    assert_int_equal(key_len, 1);
    assert_int_equal(expires_ms, *(uint64_t *)context);
    return 0;
}

static void a_key_ends_only_if_it_was_not_written_again(void **unused)
{
    struct node *node = node_new();
    uint64_t ends = 5000;
    struct command_op op = put("t", "1");
    op.expires_ms = ends;
    assert_int_equal(apply(node, COMMAND_TXN, &op, 1).revision, 1);
    expiring_revision = 0;
    assert_int_equal(state_expiring(node->state, 4999, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 0);
    assert_int_equal(state_expiring(node->state, 5000, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 1);
    struct command_op expire = about(COMMAND_OP_DELETE, "t");
    expire.flags = 1;
    expire.expires_ms = ends;
    op.expires_ms = ends = 9000;
    assert_int_equal(apply(node, COMMAND_TXN, &op, 1).revision, 2);
    assert_int_equal(apply_one(node, COMMAND_EXPIRE, expire).revision, 2);
    expiring_revision = 0;
    assert_int_equal(state_expiring(node->state, 10000, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 2);
    expire.flags = 2;
    assert_int_equal(apply_one(node, COMMAND_EXPIRE, expire).revision, 3);
    assert_int_equal(revision_of(node, "t"), 0);
    expiring_revision = 0;
    assert_int_equal(state_expiring(node->state, 10000, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 0);
    node_close(node);
}

/* ---- Random commands on two nodes ---- */

static struct command_op random_change(struct random *random, char key[4])
{
    snprintf(key, 4, "k%u", (unsigned)random_below(random, 20));
    struct command_op op = put(key, "value");
    uint64_t lease = 1 + random_below(random, 4);
    switch (random_below(random, 8)) {
    case 0:
        return about(COMMAND_OP_DELETE, key);
    case 1:
        return range(COMMAND_OP_DELETE_RANGE, key, "k5");
    case 2:
        return leased(op, lease);
    case 3:
        return lock(key, lease, random_below(random, 2) ? COMMAND_LOCK_ENDS : 0);
    case 4:
        op = lock(key, lease, 0);
        op.type = COMMAND_OP_UNLOCK;
        return op;
    case 5:
        op.expires_ms = 1 + random_below(random, 100);
        return op;
    case 6:
        op.options = COMMAND_KEEP_LEASE | COMMAND_KEEP_FLAGS;
        return op;
    default:
        op.flags = random_below(random, 3);
        return op;
    }
}

static enum command_type random_command(struct random *random, struct command_op ops[8], size_t *n)
{
    static char keys[8][4];
    static char request[COMMAND_REQUEST_BYTES + 1];
    *n = 1;
    if (random_below(random, 10) == 0) {
        bool sets = random_below(random, 2) == 0;
        ops[0] = lease_op(sets ? COMMAND_OP_PUT : COMMAND_OP_DELETE, 1 + random_below(random, 4),
                          sets ? 1000 : 0);
        return sets ? COMMAND_LEASE_SET : COMMAND_LEASE_END;
    }
    size_t i = 0;
    if (random_below(random, 3) == 0) {
        snprintf(request, sizeof(request), "%016u", (unsigned)random_below(random, 50));
        ops[i++] = about(COMMAND_OP_REQUEST, request);
    }
    if (random_below(random, 3) == 0) {
        snprintf(keys[i], 4, "k%u", (unsigned)random_below(random, 20));
        ops[i] = guard(keys[i], (enum command_field)random_below(random, 6), 0);
        i++;
    }
    for (size_t end = i + 1 + random_below(random, 4); i < end; i++) {
        ops[i] = random_change(random, keys[i]);
    }
    *n = i;
    return COMMAND_TXN;
}

/* One of two nodes is often started again. Their states stay equal, and rows that find keys are never
 * left behind. */
static void nodes_agree_over_restarts(void **unused)
{
    static struct node nodes[2];
    static const char *const names[] = {"a", "b"};
    struct random random = random_new();
    for (size_t i = 0; i < 2; i++) {
        nodes[i] = (struct node){0};
        node_open(&nodes[i], names[i]);
        level_up(&nodes[i]);
    }
    for (unsigned i = 0; i < 3000; i++) {
        struct command_op ops[8];
        size_t n;
        enum command_type type = random_command(&random, ops, &n);
        struct state_result first = apply(&nodes[0], type, ops, n);
        struct state_result second = apply(&nodes[1], type, ops, n);
        assert_int_equal(first.status, second.status);
        assert_int_equal(first.revision, second.revision);
        free(first.counts);
        free(second.counts);
        if (random_below(&random, 100) == 0) {
            node_close(&nodes[1]);
            node_open(&nodes[1], names[1]);
        }
        struct tiers_position positions[2];
        tiers_position_applied(nodes[0].tiers, &positions[0]);
        tiers_position_applied(nodes[1].tiers, &positions[1]);
        assert_memory_equal(&positions[0], &positions[1], sizeof(positions[0]));
    }
    struct command_op all = range(COMMAND_OP_DELETE_RANGE, "a", "");
    free(apply(&nodes[0], COMMAND_TXN, &all, 1).counts);
    unsigned n = 0;
    for (uint64_t lease = 1; lease <= 4; lease++) {
        assert_int_equal(state_lease_keys(nodes[0].state, lease, count_key, &n), 0);
    }
    assert_int_equal(state_expiring(nodes[0].state, UINT64_MAX - 1, 100, expiring_see, NULL), 0);
    assert_int_equal(n, 0);
    node_close(&nodes[0]);
    node_close(&nodes[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_FOLDER(all_changes_happen_with_one_revision_or_none),
        IN_FOLDER(what_changes_nothing_takes_no_revision),
        IN_FOLDER(a_range_is_guarded_and_deleted_whole),
        IN_FOLDER(a_range_with_too_many_keys_is_refused),
        IN_FOLDER(a_repeated_request_gets_its_first_answer),
        IN_FOLDER(a_request_is_remembered_although_the_clocks_of_leaders_differ),
        IN_FOLDER(later_commands_are_refused_before_the_level_is_set),
        IN_FOLDER(a_compaction_is_known_after_a_restart),
        IN_FOLDER(keys_end_with_their_lease),
        IN_FOLDER(a_lock_has_one_holder_and_a_growing_token),
        IN_FOLDER(a_new_lease_does_not_hold_the_locks_of_an_old_one_with_its_id),
        IN_FOLDER(a_key_ends_only_if_it_was_not_written_again),
        IN_FOLDER(nodes_agree_over_restarts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
