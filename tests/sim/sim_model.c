/* See sim_model.h. */
#include "sim/sim_model.h"

#include "base/cluster_version_table.h"
#include "sim/sim_checks_private.h"
#include "sim/sim_world.h"
#include "state/command/codec.h"
#include "state/command/compression.h"
#include "state/machine/state.h"
#include "state/rules/change.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define LEASES_MAX  256
#define MEMBERS_MAX 64

struct lease {
    uint64_t id;
    bool deletes;
};

struct sim_model {
    struct command_decompressor *decompressor;
    uint64_t revision;
    bool taken; /* By the present command */
    uint64_t cluster_version;
    uint64_t unix_ahead_ms; /* Unix time minus the cluster's clock, modulo 2^64 */
    struct member {
        uint64_t id, row; /* Hash of its text; 0: removed */
    } members[MEMBERS_MAX];
    size_t n_members;
    struct sim_model_key *keys; /* In order */
    size_t n_keys, keys_capacity;
    struct lease leases[LEASES_MAX];
    size_t n_leases;
    struct sim_model_change *changes;
    size_t n_changes, changes_capacity;
    size_t changes_before;                            /* The present entry */
    unsigned char (*requests)[COMMAND_REQUEST_BYTES]; /* Ids that were carried out */
    size_t n_requests, requests_capacity;
    struct sim_model_result *results;
    size_t n_results;
    struct sim_model_rule *rules;
    size_t n_rules, rules_capacity;
    struct sim_model_erasure *erasures;
    size_t n_erasures, erasures_capacity;
    uint64_t index; /* Of the present entry */
};

struct sim_model *sim_model_new(void)
{
    struct sim_model *model = calloc(1, sizeof(*model));
    assert(model != NULL);
    model->decompressor = command_decompressor_new();
    assert(model->decompressor != NULL);
    return model;
}

void sim_model_free(struct sim_model *model)
{
    free(model->keys);
    free(model->changes);
    free(model->requests);
    free(model->results);
    free(model->rules);
    free(model->erasures);
    command_decompressor_free(model->decompressor);
    free(model);
}

uint64_t sim_model_revision(const struct sim_model *model)
{
    return model->revision;
}

static uint64_t revision_take(struct sim_model *model)
{
    model->revision += !model->taken;
    model->taken = true;
    return model->revision;
}

/* ---- Keys ---- */

static int keys_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);
    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

/* The first key that is not before this one. */
static size_t key_place(const struct sim_model *model, const void *key, size_t key_len)
{
    size_t low = 0, high = model->n_keys;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct sim_model_key *at = &model->keys[middle];
        if (keys_compare(at->key, at->key_len, key, key_len) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct sim_model_key *key_get(const struct sim_model *model, const void *key, size_t key_len)
{
    size_t i = key_place(model, key, key_len);
    return i < model->n_keys &&
                   keys_compare(model->keys[i].key, model->keys[i].key_len, key, key_len) == 0
               ? &model->keys[i]
               : NULL;
}

struct sim_model_key sim_model_find(const struct sim_model *model, const void *key, size_t key_len)
{
    const struct sim_model_key *found = key_get(model, key, key_len);
    return found != NULL ? *found : (struct sim_model_key){0};
}

/* The keys of a range: from *ret_first on and before the result. */
static size_t range_end(const struct sim_model *model, const struct command_op *op,
                        size_t *ret_first)
{
    *ret_first = key_place(model, op->key, op->key_len);
    size_t end = op->value_len > 0 ? key_place(model, op->value, op->value_len) : model->n_keys;
    return end > *ret_first ? end : *ret_first;
}

/* Of several changes with one revision, only a key's last one counts. `op` is NULL if the key was
 * deleted. */
static void change_note(struct sim_model *model, const void *key, size_t key_len,
                        const struct command_op *op)
{
    struct sim_model_change change = {.revision = model->revision,
                                      .index = model->index,
                                      .key_len = key_len,
                                      .deleted = op == NULL};
    memcpy(change.key, key, key_len);
    if (op != NULL) {
        change.value = XXH3_64bits(op->value, op->value_len) | 1;
        change.text_len = op->value_len < sizeof(change.text) ? op->value_len : sizeof(change.text);
        memcpy(change.text, op->value, change.text_len);
        change.meta = key_get(model, key, key_len)->meta;
        change.claims = key_get(model, key, key_len)->claims;
    }
    for (size_t i = model->n_changes; i > 0 && model->changes[i - 1].revision == change.revision;
         i--) {
        struct sim_model_change *earlier = &model->changes[i - 1];
        if (keys_compare(earlier->key, earlier->key_len, key, key_len) == 0) {
            memmove(earlier, earlier + 1, (model->n_changes-- - i) * sizeof(*earlier));
        }
    }
    model->changes = sim_grow(model->changes, &model->changes_capacity, model->n_changes + 1,
                              sizeof(*model->changes));
    model->changes[model->n_changes++] = change;
}

const struct sim_model_change *sim_model_changes(const struct sim_model *model, uint64_t after,
                                                 size_t *ret_n)
{
    size_t first = model->n_changes;
    while (first > 0 && model->changes[first - 1].revision > after) {
        first--;
    }
    *ret_n = model->n_changes - first;
    return model->changes + first;
}

const struct sim_model_change *sim_model_version(const struct sim_model *model, const void *key,
                                                 size_t key_len, uint64_t revision)
{
    for (size_t i = model->n_changes; i > 0; i--) {
        const struct sim_model_change *change = &model->changes[i - 1];
        if (change->revision <= revision &&
            keys_compare(change->key, change->key_len, key, key_len) == 0) {
            return change;
        }
    }
    return NULL;
}

static void key_delete(struct sim_model *model, size_t i)
{
    (void)revision_take(model);
    change_note(model, model->keys[i].key, model->keys[i].key_len, NULL);
    memmove(&model->keys[i], &model->keys[i + 1], (--model->n_keys - i) * sizeof(*model->keys));
}

static void key_put(struct sim_model *model, const struct command_op *op, uint64_t flags,
                    const struct tiers_claims *claims)
{
    size_t i = key_place(model, op->key, op->key_len);
    uint64_t revision = revision_take(model);
    assert(op->key_len <= SIM_MODEL_KEY_BYTES);
    if (key_get(model, op->key, op->key_len) == NULL) {
        model->keys =
            sim_grow(model->keys, &model->keys_capacity, model->n_keys + 1, sizeof(*model->keys));
        memmove(&model->keys[i + 1], &model->keys[i], (model->n_keys++ - i) * sizeof(*model->keys));
        model->keys[i] =
            (struct sim_model_key){.key_len = op->key_len, .meta = {.create_revision = revision}};
        memcpy(model->keys[i].key, op->key, op->key_len);
    }
    struct sim_model_key *key = &model->keys[i];
    key->meta.mod_revision = revision;
    key->meta.version++;
    key->meta.flags = flags;
    key->meta.expires_ms = op->expires_ms;
    key->claims = *claims;
    change_note(model, op->key, op->key_len, op);
}

/* ---- Leases ---- */

static struct lease *lease_get(struct sim_model *model, uint64_t id)
{
    for (size_t i = 0; i < model->n_leases; i++) {
        if (model->leases[i].id == id) {
            return &model->leases[i];
        }
    }
    return NULL;
}

uint64_t sim_model_lease(const struct sim_model *model, size_t i)
{
    return model->n_leases > 0 ? model->leases[i % model->n_leases].id : 0;
}

static void lease_set(struct sim_model *model, const struct command_op *op)
{
    uint64_t id = command_id_decode(op->key);
    if (lease_get(model, id) == NULL) {
        assert(model->n_leases < LEASES_MAX);
        model->leases[model->n_leases++] =
            (struct lease){.id = id, .deletes = op->expires_ms == COMMAND_LEASE_DELETES};
    }
}

/* Its keys end, and its locks are free. */
static void lease_end(struct sim_model *model, uint64_t id)
{
    struct lease *lease = lease_get(model, id);
    if (lease == NULL) {
        return;
    }
    for (size_t left = model->n_keys; left > 0; left--) {
        const size_t i = model->n_keys - left;
        struct tiers_claims *claims = &model->keys[i].claims;
        if (claims->lease == id || (claims->holder == id && lease->deletes)) {
            key_delete(model, i);
        } else if (claims->holder == id) {
            claims->holder = claims->lock_token = 0;
        }
    }
    *lease = model->leases[--model->n_leases];
}

/* ---- Transactions ---- */

uint64_t sim_model_field(const struct sim_model_key *key, enum command_field field)
{
    const uint64_t fields[] = {[COMMAND_MOD_REVISION] = key->meta.mod_revision,
                               [COMMAND_CREATE_REVISION] = key->meta.create_revision,
                               [COMMAND_VERSION] = key->meta.version,
                               [COMMAND_KEY_LEASE] = key->claims.lease,
                               [COMMAND_HOLDER] = key->claims.holder,
                               [COMMAND_LOCK_TOKEN] = key->claims.lock_token};
    return fields[field];
}

static bool guard_holds(const struct sim_model_key *key, const struct command_op *op)
{
    uint64_t is = sim_model_field(key, (enum command_field)(op->options & 15));
    const bool holds[] = {[COMMAND_EQUAL] = is == op->flags,
                          [COMMAND_NOT_EQUAL] = is != op->flags,
                          [COMMAND_LESS] = is<op->flags, [COMMAND_GREATER] = is> op->flags};
    return holds[op->options >> 4];
}

static bool range_holds(const struct sim_model *model, const struct command_op *op)
{
    size_t first, end = range_end(model, op, &first);
    bool holds = op->flags == COMMAND_ANY_NUMBER || op->flags == end - first;
    for (size_t i = first; i < end; i++) {
        holds = holds && model->keys[i].meta.mod_revision <= op->expires_ms;
    }
    return holds;
}

/* Whether the operation depends on a key whose TTL has ended. The key must be deleted first. */
static bool meets_expired_key(const struct sim_model *model, const struct command_op *op,
                              uint64_t unix_ms)
{
    if (model->cluster_version < CLUSTER_VERSION_OF_FINAL_ENDS ||
        (op->type != COMMAND_OP_GUARD && op->type != COMMAND_OP_LOCK &&
         op->type != COMMAND_OP_UNLOCK && op->type != COMMAND_OP_DELETE)) {
        return false;
    }
    const uint64_t expires_ms = sim_model_find(model, op->key, op->key_len).meta.expires_ms;
    return expires_ms != 0 && expires_ms <= unix_ms - model->unix_ahead_ms;
}

/* What the operation says to the state before the transaction. */
static int op_check(struct sim_model *model, const struct command_op *op, uint64_t *ret_present)
{
    struct sim_model_key key = sim_model_find(model, op->key, op->key_len);
    bool lease = op->lease == 0 || lease_get(model, op->lease) != NULL;
    *ret_present = key.meta.mod_revision;
    switch (op->type) {
    case COMMAND_OP_GUARD:
        return guard_holds(&key, op) ? 0 : STATE_REFUSED;
    case COMMAND_OP_UNLOCK:
        return key.claims.holder == op->lease ? 0 : STATE_REFUSED;
    case COMMAND_OP_LOCK:
        if (key.claims.holder != 0 && key.claims.holder != op->lease) {
            return STATE_REFUSED;
        }
        return lease ? 0 : STATE_NO_LEASE;
    case COMMAND_OP_PUT:
        *ret_present = 0;
        return lease ? 0 : STATE_NO_LEASE;
    case COMMAND_OP_GUARD_RANGE:
        *ret_present = 0;
        return range_holds(model, op) ? 0 : STATE_REFUSED;
    default:
        return 0;
    }
}

static uint32_t op_put(struct sim_model *model, const struct command_op *op)
{
    struct sim_model_key old = sim_model_find(model, op->key, op->key_len);
    struct tiers_claims claims = old.claims;
    if (op->type == COMMAND_OP_PUT) {
        if ((op->options & COMMAND_KEEP_LEASE) == 0 &&
            (op->lease != 0 || claims.lease != claims.holder)) {
            claims.lease = op->lease;
        }
    } else if (op->type == COMMAND_OP_UNLOCK) {
        claims.lease = claims.lease == op->lease ? 0 : claims.lease;
        claims.holder = claims.lock_token = 0;
    } else {
        claims.lease = (op->options & COMMAND_LOCK_ENDS) != 0 ? op->lease : claims.lease;
        if (claims.holder != op->lease) {
            claims.holder = op->lease;
            claims.lock_index++;
            claims.lock_token = revision_take(model);
        }
    }
    key_put(model, op, (op->options & COMMAND_KEEP_FLAGS) != 0 ? old.meta.flags : op->flags,
            &claims);
    return 1;
}

/* Returns how many keys it has changed. */
static uint32_t op_carry_out(struct sim_model *model, const struct command_op *op)
{
    size_t first, end;
    switch (op->type) {
    case COMMAND_OP_PUT:
    case COMMAND_OP_LOCK:
    case COMMAND_OP_UNLOCK:
        return op_put(model, op);
    case COMMAND_OP_DELETE:
        if (key_get(model, op->key, op->key_len) == NULL) {
            return 0;
        }
        key_delete(model, key_place(model, op->key, op->key_len));
        return 1;
    case COMMAND_OP_DELETE_RANGE:
        end = range_end(model, op, &first);
        for (size_t i = end; i > first; i--) {
            key_delete(model, first);
        }
        return (uint32_t)(end - first);
    default:
        return 0;
    }
}

const struct sim_model_result *sim_model_result(struct sim_model *model, uint64_t serial)
{
    model->results =
        sim_grow(model->results, &model->n_results, serial + 1, sizeof(*model->results));
    return &model->results[serial];
}

static uint64_t serial_of(const struct command_op *op)
{
    uint64_t serial = 0;
    const char *digits = op->key;
    for (size_t i = 1; i < op->key_len; i++) {
        serial = 10 * serial + (uint64_t)(digits[i] - '0');
    }
    return serial;
}

/* Whether a command with this id was carried out before. */
static bool is_repeated(struct sim_model *model, const void *id)
{
    for (size_t i = 0; i < model->n_requests; i++) {
        if (memcmp(model->requests[i], id, COMMAND_REQUEST_BYTES) == 0) {
            sim_count(SIM_COUNT_REPEATED);
            return true;
        }
    }
    model->requests = sim_grow(model->requests, &model->requests_capacity, model->n_requests + 1,
                               sizeof(*model->requests));
    memcpy(model->requests[model->n_requests++], id, COMMAND_REQUEST_BYTES);
    return false;
}

static void txn_apply(struct sim_model *model, struct command_view command)
{
    struct sim_model_result result = {.index = model->index};
    struct command_view changes = command;
    struct command_op op;
    uint64_t serial = 0;
    bool deletes = false;
    for (size_t i = 0; i < command.n_ops && result.status == 0; i++) {
        command_view_next(&command, &op);
        if (op.type == COMMAND_OP_REQUEST && is_repeated(model, op.key)) {
            return;
        }
        result.has_id = result.has_id || op.type == COMMAND_OP_REQUEST;
        if (meets_expired_key(model, &op, command.time_ms)) {
            model->n_requests -= result.has_id; /* The leader proposes the transaction again */
            return;
        }
        serial = op.type == COMMAND_OP_AUTHOR ? serial_of(&op) : serial;
        result.refused_at = (uint32_t)i;
        result.status = op_check(model, &op, &result.present);
        deletes = deletes || op.type == COMMAND_OP_DELETE || op.type == COMMAND_OP_DELETE_RANGE;
    }
    if (result.status == 0) {
        result.refused_at = 0;
        result.present = 0;
        result.n_counts = deletes ? command.n_ops : 0;
        for (size_t i = 0; i < command.n_ops; i++) {
            command_view_next(&changes, &op);
            uint32_t count = op_carry_out(model, &op);
            if (deletes && i < SIM_MODEL_OPS_MAX) {
                result.counts[i] = count;
            }
        }
    }
    result.revision = model->revision;
    if (serial != 0) {
        (void)sim_model_result(model, serial);
        model->results[serial] = result;
    }
}

/* ---- Rules and erasures ---- */

/* The last operation says what to do. False: the command was carried out before. */
static bool last_op_take(struct sim_model *model, struct command_view *command,
                         struct command_op *ret_op)
{
    command_view_next(command, ret_op);
    if (ret_op->type == COMMAND_OP_REQUEST && is_repeated(model, ret_op->key)) {
        return false;
    }
    for (size_t i = 1; i < command->n_ops; i++) {
        command_view_next(command, ret_op);
    }
    return true;
}

static void rule_apply(struct sim_model *model, const struct command_op *op)
{
    struct rules_change change;
    struct rule *rule;
    if (!rules_change_decode(op->value, op->value_len, &change) ||
        rule_row_decode(change.name, 1, change.row, change.row_bytes, &rule) != RULES_ACCEPTED) {
        sim_fail("the rule at index %llu does not decode", (unsigned long long)model->index);
    }
    model->rules =
        sim_grow(model->rules, &model->rules_capacity, model->n_rules + 1, sizeof(*model->rules));
    struct sim_model_rule *set = &model->rules[model->n_rules++];
    *set = (struct sim_model_rule){
        .index = model->index, .bytes_max = rule->bytes_max, .keys_max = rule->keys_max};
    snprintf(set->name, sizeof(set->name), "%s", rule->name);
    rule_release(rule);
}

static bool names_key(const struct command_op *op, const void *key, size_t key_len)
{
    const int order = keys_compare(key, key_len, op->key, op->key_len);
    return op->type == COMMAND_OP_DELETE
               ? order == 0
               : order >= 0 && keys_compare(key, key_len, op->value, op->value_len) < 0;
}

static void erasure_apply(struct sim_model *model, const struct command_op *op)
{
    model->erasures = sim_grow(model->erasures, &model->erasures_capacity, model->n_erasures + 1,
                               sizeof(*model->erasures));
    model->erasures[model->n_erasures++] =
        (struct sim_model_erasure){model->index, model->revision};
    for (size_t i = 0; i < model->n_changes; i++) {
        struct sim_model_change *at = &model->changes[i];
        if (at->erasure == 0 && !at->deleted && names_key(op, at->key, at->key_len) &&
            sim_model_find(model, at->key, at->key_len).meta.mod_revision != at->revision) {
            at->erasure = model->n_erasures;
        }
    }
}

const struct sim_model_rule *sim_model_rules(const struct sim_model *model, size_t *ret_n)
{
    *ret_n = model->n_rules;
    return model->rules;
}

const struct sim_model_erasure *sim_model_erasures(const struct sim_model *model, size_t *ret_n)
{
    *ret_n = model->n_erasures;
    return model->erasures;
}

/* ---- Entries ---- */

/* Takes a revision if something changes. The cluster's id counts as member 0. */
static void members_apply(struct sim_model *model, struct command_view *command)
{
    struct command_op op;
    size_t i = 0;
    command_view_next(command, &op);
    bool init = command->type == COMMAND_CLUSTER_INIT;
    uint64_t id = init ? 0 : command_id_decode(op.key);
    uint64_t row = command->type == COMMAND_MEMBER_REMOVE ? 0
                   : init                                 ? 1
                                                          : XXH3_64bits(op.value, op.value_len) | 1;
    while (i < model->n_members && model->members[i].id != id) {
        i++;
    }
    if (i == model->n_members) {
        assert(i < MEMBERS_MAX);
        model->members[model->n_members++].id = id;
    }
    model->revision += model->members[i].row != row;
    model->members[i].row = row;
}

static void simple_apply(struct sim_model *model, struct command_view *command)
{
    for (size_t i = 0; i < command->n_ops; i++) {
        struct command_op op;
        command_view_next(command, &op);
        bool expires = command->type == COMMAND_EXPIRE &&
                       sim_model_find(model, op.key, op.key_len).meta.mod_revision == op.flags;
        if (expires) {
            sim_count(SIM_COUNT_KEYS_ENDED);
        }
        if (command->type == COMMAND_LEASE_SET) {
            lease_set(model, &op);
        } else if (command->type == COMMAND_LEASE_END) {
            lease_end(model, command_id_decode(op.key));
        } else if (command->type == COMMAND_WRITE || expires) {
            (void)op_carry_out(model, &op);
        }
    }
}

static void command_apply(struct sim_model *model, struct command_view *command)
{
    struct command_op op;
    model->taken = false;
    if (command->type == COMMAND_CLUSTER_VERSION) {
        command_view_next(command, &op);
        uint64_t cluster_version = command_id_decode(op.key);
        model->cluster_version =
            cluster_version > model->cluster_version ? cluster_version : model->cluster_version;
    } else if (model->cluster_version < CLUSTER_VERSION_OLDEST) {
        sim_fail("command %d comes before the cluster has its version", command->type);
    } else if (command->type > COMMAND_WRITE && command->type < COMMAND_CLUSTER_VERSION) {
        members_apply(model, command);
    } else if (command->type == COMMAND_CLOCK) {
        command_view_next(command, &op);
        model->unix_ahead_ms = command->time_ms - op.flags;
    } else if (command->type == COMMAND_TXN) {
        txn_apply(model, *command);
    } else if (command->type == COMMAND_RULE || command->type == COMMAND_ERASE) {
        if (last_op_take(model, command, &op)) {
            (command->type == COMMAND_RULE ? rule_apply : erasure_apply)(model, &op);
        }
    } else {
        simple_apply(model, command);
    }
}

void sim_model_apply(struct sim_model *model, uint64_t index, const void *entry, size_t bytes)
{
    struct command_entry_view view;
    if (command_entry_decompress(model->decompressor, entry, bytes, &entry, &bytes) != 0 ||
        command_entry_decode(entry, bytes, &view) != 0) {
        sim_fail("the entry at index %llu does not decode", (unsigned long long)index);
    }
    model->index = index;
    for (size_t i = 0; i < view.count; i++) {
        struct command_view command;
        command_entry_view_next(&view, &command);
        command_apply(model, &command);
    }
}
