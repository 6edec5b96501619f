/* See txn_state.h. */
#include "api/consul/txn_state.h"

#include "api/consul/entry.h"
#include "api/consul/tree.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NO_SESSION "invalid session for key \"%.*s\""

/* The format is a constant of this file, for the key. */
static void op_fail(struct txn_state *state, size_t op, const char *format)
{
    char part[64], what[TIERS_KEY_BYTES_MAX + 128];

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    snprintf(what, sizeof(what), format, (int)state->body->ops[op].key_len,
             state->body->ops[op].key);
#pragma GCC diagnostic pop
    snprintf(part, sizeof(part), "%s{\"OpIndex\":%zu,\"What\":", state->errors.n > 0 ? "," : "",
             op);
    text_add_string(&state->errors, part);
    entry_write_key(&state->errors, what, strlen(what));
    text_add_string(&state->errors, "}");
}

void txn_state_lock_fail(struct txn_state *state, size_t change, bool is_delayed)
{
    size_t op = 0;

    while (op + 1 < state->body->n && state->body->ops[op].key != state->changes[change].key) {
        op++;
    }
    op_fail(state, op, is_delayed ? "failed to lock key \"%.*s\" due to lock delay" : NO_SESSION);
}

/* ---- Changes ---- */

static bool exists(const struct tiers_row *row)
{
    return row->meta.mod_revision != 0;
}

static void row_delete(struct tiers_row *row)
{
    *row = (struct tiers_row){.key = row->key, .key_len = row->key_len};
}

static bool is_below(const void *key, size_t key_len, const struct txn_op *tree)
{
    return key_len >= tree->key_len && memcmp(key, tree->key, tree->key_len) == 0;
}

static void change_add(struct txn_state *state, const struct txn_op *op, enum command_op_type type)
{
    bool has_value = type != COMMAND_OP_DELETE && type != COMMAND_OP_DELETE_RANGE;

    state->changes[state->n_changes++] =
        (struct command_op){.type = type,
                            .options = type == COMMAND_OP_PUT ? COMMAND_KEEP_LEASE
                                       : has_value            ? COMMAND_HOLDER_CHECKED
                                                              : 0,
                            .key = op->key,
                            .key_len = op->key_len,
                            .value = has_value ? op->value : NULL,
                            .value_len = has_value ? op->value_len : 0,
                            .flags = has_value ? op->flags : 0,
                            .lease = type == COMMAND_OP_PUT || !has_value ? 0 : op->lease};
}

static bool overwrites(const struct txn_state *state, const struct txn_op *op)
{
    return state->overwrites || state->keys[op->at].is_hidden;
}

/* A value that changes nothing is not written. */
static void set(struct txn_state *state, const struct txn_op *op, struct tiers_row *now,
                enum command_op_type type)
{
    if (type == COMMAND_OP_PUT && !overwrites(state, op) && exists(now) &&
        now->meta.flags == op->flags && now->value_len == op->value_len &&
        memcmp(now->value, op->value, op->value_len) == 0) {
        return;
    }
    change_add(state, op, type);
    now->meta.create_revision = exists(now) ? now->meta.create_revision : TXN_REVISION;
    now->value = op->value;
    now->value_len = op->value_len;
    now->meta.flags = op->flags;
    now->meta.mod_revision = TXN_REVISION;
    if (type == COMMAND_OP_LOCK) {
        now->claims.lock_index += now->claims.holder != op->lease;
        now->claims.holder = op->lease;
    } else if (type == COMMAND_OP_UNLOCK) {
        now->claims.holder = 0;
    }
}

static void delete_one(struct txn_state *state, const struct txn_op *op, struct tiers_row *now)
{
    if (exists(now) || overwrites(state, op)) {
        change_add(state, op, COMMAND_OP_DELETE);
    }
    row_delete(now);
}

/* The end of the range is the owner's to fill in: value_len stays 0. */
static void delete_tree(struct txn_state *state, const struct txn_op *op)
{
    change_add(state, op, COMMAND_OP_DELETE_RANGE);
    for (size_t i = 0; i < state->n_keys; i++) {
        if (is_below(state->keys[i].key, state->keys[i].key_len, op)) {
            row_delete(&state->keys[i].now);
        }
    }
}

/* Why the operation fails, as in Consul; a format for the key. NULL: it does not. */
static const char *obstacle(const struct txn_op *op, const struct tiers_row *now)
{
    switch (op->verb) {
    case TXN_CAS:
        return now->meta.mod_revision != op->index ? "failed to set key \"%.*s\", index is stale"
                                                   : NULL;
    case TXN_LOCK:
        return op->lease == 0 ? NO_SESSION
               : now->claims.holder != 0 && now->claims.holder != op->lease
                   ? "failed to lock key \"%.*s\", lock is already held"
                   : NULL;
    case TXN_UNLOCK:
        return op->lease == 0 || now->claims.holder != op->lease
                   ? "failed to unlock key \"%.*s\", lock isn't held, or is held by another session"
                   : NULL;
    case TXN_GET:
        return exists(now) ? NULL : "key \"%.*s\" doesn't exist";
    case TXN_CHECK_INDEX:
        return !exists(now) ? "failed to check index, key \"%.*s\" doesn't exist"
               : now->meta.mod_revision != op->index ? "failed index check for key \"%.*s\""
                                                     : NULL;
    case TXN_CHECK_SESSION:
        return !exists(now) ? "failed to check session, key \"%.*s\" doesn't exist"
               : now->claims.holder != op->lease || (op->has_session && op->lease == 0)
                   ? "failed session check for key \"%.*s\""
                   : NULL;
    case TXN_CHECK_NOT_EXISTS:
        return exists(now) ? "key \"%.*s\" exists" : NULL;
    case TXN_DELETE_CAS:
        return exists(now) && now->meta.mod_revision != op->index
                   ? "failed to delete key \"%.*s\", index is stale"
                   : NULL;
    default:
        return NULL;
    }
}

static void carry_out(struct txn_state *state, const struct txn_op *op, struct tiers_row *now)
{
    switch (op->verb) {
    case TXN_SET:
    case TXN_CAS:
        set(state, op, now, COMMAND_OP_PUT);
        break;
    case TXN_LOCK:
        set(state, op, now, COMMAND_OP_LOCK);
        break;
    case TXN_UNLOCK:
        set(state, op, now, COMMAND_OP_UNLOCK);
        break;
    case TXN_DELETE:
    case TXN_DELETE_CAS:
        delete_one(state, op, now);
        break;
    default:
        break;
    }
}

/* ---- Results ---- */

static void result_add(struct txn_state *state, struct tiers_row row, bool with_value)
{
    row.value_len = with_value ? row.value_len : 0;
    state->results_bytes += sizeof(row) + row.key_len + row.value_len;
    if (state->results_bytes > TREE_BYTES_MAX) {
        return;
    }
    if (state->n_results == state->results_capacity) {
        size_t capacity = 2 * state->results_capacity + 8;
        struct tiers_row *grown = realloc(state->results, capacity * sizeof(*grown));
        if (grown == NULL) {
            state->results_bytes += TREE_BYTES_MAX;
            return;
        }
        state->results = grown;
        state->results_capacity = capacity;
    }
    state->results[state->n_results++] = row;
}

/* The first row that is not before the prefix, or with `behind` the first one behind all that have it. */
static size_t tree_find(const struct tree *tree, const struct txn_op *prefix, bool behind)
{
    size_t from = 0, to = tree->n;

    while (from < to) {
        size_t middle = from + (to - from) / 2;
        const struct tiers_row *row = &tree->rows[middle];
        if (entry_keys_compare(row->key, row->key_len, prefix->key, prefix->key_len) < 0 ||
            (behind && is_below(row->key, row->key_len, prefix))) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

/* Takes out of the rows what earlier operations have deleted as trees. */
static void tree_prune(const struct txn_state *state, const struct txn_op *op)
{
    struct tree *tree = op->tree;

    for (const struct txn_op *earlier = state->body->ops; earlier < op; earlier++) {
        if (earlier->verb != TXN_DELETE_TREE) {
            continue;
        }
        size_t end = tree_find(tree, earlier, true);
        for (size_t i = tree_find(tree, earlier, false); i < end; i++) {
            tree->rows[i].meta.mod_revision = 0;
        }
    }
}

/* Merges the rows that were read with the keys that the transaction names, which it may have changed. */
static void tree_get(struct txn_state *state, const struct txn_op *op)
{
    const struct tree *tree = op->tree;

    tree_prune(state, op);
    for (size_t r = 0, k = 0; r < tree->n || k < state->n_keys;) {
        int order = r == tree->n ? 1
                    : k == state->n_keys
                        ? -1
                        : entry_keys_compare(tree->rows[r].key, tree->rows[r].key_len,
                                             state->keys[k].key, state->keys[k].key_len);
        const struct tiers_row *row = order < 0 ? &tree->rows[r] : &state->keys[k].now;
        if (exists(row) && is_below(row->key, row->key_len, op) &&
            (order < 0 || !state->keys[k].is_hidden)) {
            result_add(state, *row, true);
        }
        r += order <= 0;
        k += order >= 0;
    }
}

static void key_work_out(struct txn_state *state, const struct txn_op *op)
{
    struct tiers_row *now = &state->keys[op->at].now;
    const char *format = obstacle(op, now);

    if (format != NULL) {
        op_fail(state, (size_t)(op - state->body->ops), format);
        return;
    }
    carry_out(state, op, now);
    if (op->verb != TXN_DELETE && op->verb != TXN_DELETE_CAS && op->verb != TXN_CHECK_NOT_EXISTS &&
        !state->keys[op->at].is_hidden) {
        result_add(state, *now, op->verb == TXN_GET || op->verb == TXN_GET_OR_EMPTY);
    }
}

void txn_state_work_out(struct txn_state *state)
{
    state->n_changes = state->n_results = state->results_bytes = state->errors.n = 0;
    for (size_t i = 0; i < state->n_keys; i++) {
        struct txn_key *key = &state->keys[i];
        key->now = key->record != NULL
                       ? entry_of_record(key->record)
                       : (struct tiers_row){.key = key->key, .key_len = key->key_len};
    }
    for (size_t i = 0; i < state->body->n; i++) {
        const struct txn_op *op = &state->body->ops[i];
        if (op->verb == TXN_GET_TREE) {
            tree_get(state, op);
        } else if (op->verb == TXN_DELETE_TREE) {
            delete_tree(state, op);
        } else {
            key_work_out(state, op);
        }
    }
}

void txn_state_write(const struct txn_state *state, uint64_t revision, struct text *json)
{
    for (size_t i = 0; i < state->n_results; i++) {
        struct tiers_row row = state->results[i];
        if (row.meta.create_revision == TXN_REVISION) {
            row.meta.create_revision = revision;
        }
        if (row.meta.mod_revision == TXN_REVISION) {
            row.meta.mod_revision = revision;
        }
        text_add_string(json, i == 0 ? "{\"KV\":" : ",{\"KV\":");
        entry_write(json, &row);
        text_add_string(json, "}");
    }
}
