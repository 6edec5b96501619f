/* Loads the member table and the cluster id, and applies the commands that change them. */
#include "state/machine/cluster.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int cluster_load(struct cluster *cluster, const void *key, size_t key_len, const void *value,
                 size_t bytes)
{
    if (key_len == sizeof(CLUSTER_KEY) - 1 && memcmp(key, CLUSTER_KEY, key_len) == 0) {
        return command_cluster_decode(value, bytes, &cluster->id);
    }
    if (key_len == sizeof(CLUSTER_KEY_BEFORE) - 1 &&
        memcmp(key, CLUSTER_KEY_BEFORE, key_len) == 0) {
        return command_cluster_decode(value, bytes, &cluster->id_before);
    }
    uint64_t raft_id;
    if (!member_table_key_parse(key, key_len, &raft_id)) {
        return TIERS_VERSION;
    }
    struct command_member member;
    int error = command_member_decode(raft_id, value, bytes, &member);
    if (error != 0) {
        return error;
    }
    return member_table_set(&cluster->members, &member) ? 0 : TIERS_CORRUPT;
}

/* ---- Commands ---- */

struct change {
    struct cluster *cluster;
    cluster_changed changed;
    void *context;
};

static int member_set(struct change *change, const struct command_op *op, int *ret_status)
{
    struct member_table *members = &change->cluster->members;
    struct command_member member;
    int error =
        command_member_decode(command_id_decode(op->key), op->value, op->value_len, &member);
    if (error != 0) {
        return error;
    }
    const struct command_member *present = member_table_find(members, member.raft_id);
    if (present != NULL && command_member_equal(present, &member)) {
        return 0;
    }
    if ((present == NULL && members->n >= change->cluster->members_max) ||
        !member_table_set(members, &member)) {
        *ret_status = TIERS_BUSY;
        return 0;
    }
    char key[MEMBER_KEY_BYTES + 1];
    member_table_key(member.raft_id, key);
    return change->changed(change->context, key, op->value, op->value_len);
}

static int member_drop(struct change *change, uint64_t raft_id)
{
    if (!member_table_remove(&change->cluster->members, raft_id)) {
        return 0;
    }
    char key[MEMBER_KEY_BYTES + 1];
    member_table_key(raft_id, key);
    return change->changed(change->context, key, NULL, 0);
}

static int id_put(struct change *change, const char *key, uint64_t id)
{
    char *text = command_cluster_encode(id);
    if (text == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = change->changed(change->context, key, text, strlen(text));
    free(text);
    return error;
}

static int cluster_init(struct change *change, uint64_t id)
{
    if (change->cluster->id != 0) {
        return 0;
    }
    change->cluster->id = id;
    return id_put(change, CLUSTER_KEY, id);
}

/* Gives the cluster a new id, and removes all members except `survivor`. Remembers the previous id,
 * so that data written under it, such as a snapshot of the log, is still accepted. */
static int cluster_reset(struct change *change, uint64_t id, uint64_t survivor)
{
    struct cluster *cluster = change->cluster;
    if (id == cluster->id) {
        return 0;
    }
    int error = 0;
    if (cluster->id != 0) {
        error = id_put(change, CLUSTER_KEY_BEFORE, cluster->id);
    }
    if (error == 0) {
        error = id_put(change, CLUSTER_KEY, id);
    }
    cluster->id_before = cluster->id;
    cluster->id = id;
    for (size_t i = cluster->members.n; i > 0 && error == 0; i--) {
        if (cluster->members.rows[i - 1].raft_id != survivor) {
            error = member_drop(change, cluster->members.rows[i - 1].raft_id);
        }
    }
    return error;
}

int cluster_apply(struct cluster *cluster, const struct command_view *command,
                  cluster_changed changed, void *context, int *ret_status)
{
    assert(cluster->members_max <= STATE_MEMBERS_MAX);
    struct change change = {.cluster = cluster, .changed = changed, .context = context};
    const struct command_op op = command_first_op(*command);
    *ret_status = 0;
    switch (command->type) {
    case COMMAND_MEMBER_SET:
        return member_set(&change, &op, ret_status);
    case COMMAND_MEMBER_REMOVE:
        return member_drop(&change, command_id_decode(op.key));
    case COMMAND_CLUSTER_INIT:
        return cluster_init(&change, command_id_decode(op.key));
    case COMMAND_CLUSTER_RESET:
        return cluster_reset(&change, command_id_decode(op.key), command_id_decode(op.value));
    default:
        return TIERS_CORRUPT;
    }
}
