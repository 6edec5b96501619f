/* A state over an engine in a temporary folder, and short ways to apply commands to it. */
#ifndef TIERKV_TESTS_STATE_NODE_FIXTURE_H
#define TIERKV_TESTS_STATE_NODE_FIXTURE_H

#include "lib/temp_folder.h"
#include "lib/test.h"

#include "base/cluster_version_table.h"
#include "state/command/codec.h"
#include "state/command/member.h"
#include "state/command/outcome.h"
#include "state/machine/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct node {
    char warm[TEMP_FOLDER_PATH_BYTES + 16], cold[TEMP_FOLDER_PATH_BYTES + 16];
    struct tiers *tiers;
    struct state *state;
    uint64_t index;
};

static inline void node_open(struct node *node, const char *name)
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
    state_hooks_set(node->state, &(struct state_hooks){.outcomes = true, .changes = true});
    struct tiers_position position;
    tiers_position_applied(node->tiers, &position);
    node->index = position.index;
}

static inline void node_close(struct node *node)
{
    state_close(node->state);
    assert_int_equal(tiers_close(node->tiers), 0);
}

static struct state_effects effects; /* Of the last entry */
static uint64_t clock_ahead_ms;      /* The proposer's */

struct any_command {
    enum command_type type;
    const struct command_op *ops;
    size_t n;
};

/* Applies the commands as one entry. */
static inline void apply_together(struct node *node, const struct any_command *commands, size_t n,
                                  struct state_result *ret_results)
{
    struct command_entry_writer writer;
    size_t entry_bytes = command_entry_begin_size();
    for (const struct any_command *at = commands; at < commands + n; at++) {
        entry_bytes += command_entry_item_size(command_size(at->type, at->ops, at->n));
    }
    void *command = malloc(entry_bytes), *entry = malloc(entry_bytes);
    assert_true(command != NULL && entry != NULL);
    command_entry_begin(&writer, entry);
    for (const struct any_command *at = commands; at < commands + n; at++) {
        const size_t bytes = command_size(at->type, at->ops, at->n);
        assert_true(bytes > 0);
        command_encode(at->type, at->ops, at->n, 1000 + node->index + clock_ahead_ms, command);
        command_entry_add(&writer, command, bytes);
    }
    command_entry_end(&writer);
    assert_int_equal(
        state_apply_entry(node->state, ++node->index, entry, entry_bytes, ret_results, n, &effects),
        0);
    free(command);
    free(entry);
}

/* Applies one command as an entry. */
static inline struct state_result apply(struct node *node, enum command_type type,
                                        const struct command_op *ops, size_t n)
{
    struct state_result result;
    apply_together(node, &(struct any_command){type, ops, n}, 1, &result);
    return result;
}

static inline struct command_op about(enum command_op_type type, const char *key)
{
    return (struct command_op){.type = type, .key = key, .key_len = strlen(key)};
}

static inline struct command_op put(const char *key, const char *value)
{
    struct command_op op = about(COMMAND_OP_PUT, key);
    op.value = value;
    op.value_len = strlen(value);
    return op;
}

static inline struct command_op guard(const char *key, enum command_field field, uint64_t number)
{
    struct command_op op = about(COMMAND_OP_GUARD, key);
    op.options = COMMAND_GUARD(field, COMMAND_EQUAL);
    op.flags = number;
    return op;
}

static inline struct command_op range(enum command_op_type type, const char *from, const char *to)
{
    struct command_op op = put(from, to);
    op.type = type;
    return op;
}

static inline struct command_op lease_op(enum command_op_type type, uint64_t id, uint64_t ttl_ms)
{
    static unsigned char keys[8][COMMAND_ID_BYTES];
    static unsigned next;
    unsigned char *key = keys[next++ % 8];
    command_id_encode(id, key);
    return (struct command_op){
        .type = type, .key = key, .key_len = COMMAND_ID_BYTES, .flags = ttl_ms};
}

static inline struct command_op leased(struct command_op op, uint64_t lease)
{
    op.lease = lease;
    return op;
}

static inline struct command_op lock(const char *key, uint64_t lease, uint8_t options)
{
    struct command_op op = leased(put(key, "me"), lease);
    op.type = COMMAND_OP_LOCK;
    op.options = options;
    return op;
}

static inline void cluster_version_up(struct node *node)
{
    struct command_op op = lease_op(COMMAND_OP_PUT, CLUSTER_VERSION_NOW, 0);
    assert_int_equal(apply(node, COMMAND_CLUSTER_VERSION, &op, 1).status, 0);
    assert_true(effects.members_changed);
    assert_int_equal(state_cluster_version(node->state), CLUSTER_VERSION_NOW);
}

static inline struct node *node_new(void)
{
    static struct node node;
    node = (struct node){0};
    node_open(&node, "a");
    cluster_version_up(&node);
    return &node;
}

static inline uint64_t revision_of(struct node *node, const char *key)
{
    struct tiers_meta meta = {0};
    (void)tiers_lookup_meta(node->tiers, TIERS_SPACE_USER, key, strlen(key), &meta);
    return meta.mod_revision;
}

static inline struct state_result apply_one(struct node *node, enum command_type type,
                                            struct command_op op)
{
    return apply(node, type, &op, 1);
}

/* For state_lease_keys. The context is an unsigned counter. */
static inline int count_key(void *context, const void *key, size_t key_len)
{
    ++*(unsigned *)context;
    return 0;
}

#endif
