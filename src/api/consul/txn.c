/* See txn.h.
 *
 * This node reads all keys and trees that the transaction names, works it out, and sends the changes with a guard
 * for each. If one has changed meanwhile, nothing happens, and the work begins again, ATTEMPTS_MAX times at most.
 * Keys that are only set or deleted then soon go without a guard, so that rivals cannot starve the transaction.
 *
 * Failure: 409 with all operations that do not hold, or 403 if the caller lacks the right for one. */
#include "api/consul/txn.h"

#include "api/consul/answer.h"
#include "api/consul/entry.h"
#include "api/consul/poll.h"
#include "api/consul/tree.h"
#include "api/consul/txn_rights.h"
#include "api/consul/txn_state.h"
#include "http/respond.h"
#include "watch/ranges.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ATTEMPTS_MAX     32
#define ATTEMPTS_GUARDED 2 /* With guards for blind keys */

/* Lives in the request's pool. */
struct txn {
    struct poll poll; /* First. It never waits */
    struct request *request;
    struct txn_ops body;
    struct txn_state state;
    unsigned attempts;
    uint64_t version;     /* Of the grants that allow this attempt */
    size_t next_op, next; /* The tree and the key that are read */
    size_t bytes;         /* Of all that is read */
    size_t n_guards;      /* Before the changes, in the command */
    bool looping, answered;
    bool *alive; /* Becomes false when this memory is freed. NULL: nobody asks */
};

static void records_release(struct txn *txn)
{
    for (size_t i = 0; i < txn->state.n_keys; i++) {
        if (txn->state.keys[i].record != NULL) {
            tiers_record_release(txn->state.keys[i].record);
            txn->state.keys[i].record = NULL;
        }
    }
}

static void txn_disposed(void *pointer)
{
    struct txn *txn = pointer;

    if (txn->alive != NULL) {
        *txn->alive = false;
    }
    records_release(txn);
    free(txn->state.keys);
    free(txn->state.results);
    free(txn->state.changes);
    free(txn->state.errors.bytes);
    txn_ops_free(&txn->body);
}

/* ---- Answers ---- */

static void succeed(struct txn *txn, uint64_t revision)
{
    struct loop *loop = txn->request->loop;
    h2o_req_t *req = request_take(txn->request);
    struct text json = {0};

    answer_add_index(req, loop, revision);
    text_add_string(&json, "{\"Results\":[");
    txn_state_write(&txn->state, revision, &json);
    text_add_string(&json, "],\"Errors\":null}");
    answer_json(req, loop, &json);
}

static void fail(struct txn *txn)
{
    struct loop *loop = txn->request->loop;
    h2o_req_t *req = request_take(txn->request);
    struct text json = {0};

    text_add_string(&json, "{\"Results\":null,\"Errors\":[");
    text_add(&json, txn->state.errors.bytes, txn->state.errors.n);
    text_add_string(&json, "]}");
    if (json.failed || txn->state.errors.failed) {
        answer_text(req, loop, 500, "out of memory");
    } else {
        respond_json(req, loop, 409, json.bytes, json.n);
    }
    free(json.bytes);
}

/* ---- Changes ---- */

static void txn_begin(struct request *request);

static void replied(struct request *request, const struct replica_operation *operation)
{
    struct txn *txn = request->own;
    struct loop *loop = request->loop;
    bool is_refused = operation->status == REPLICA_REFUSED;

    if (operation->status == 0) {
        succeed(txn, operation->revision);
    } else if (operation->status == REPLICA_TOO_MANY_KEYS) {
        answer_text(
            request_take(request), loop, 413,
            "The tree is too large: in a transaction it has at most 65536 keys, or 16 MiB of keys");
    } else if ((is_refused || operation->status == REPLICA_NO_LEASE) &&
               operation->refused_at >= txn->n_guards) {
        txn_state_lock_fail(&txn->state, operation->refused_at - txn->n_guards, is_refused);
        fail(txn);
    } else if (is_refused && ++txn->attempts < ATTEMPTS_MAX) {
        txn_begin(request);
    } else if (is_refused) {
        answer_text(request_take(request), loop, 500,
                    "The keys of the transaction change too often: try again");
    } else {
        answer_replica_error(request, operation->status);
    }
}

/* The first key of a tree without a prefix is a zero byte. */
static void range_fill(struct txn *txn, struct command_op *op)
{
    unsigned char *end = h2o_mem_alloc_pool(&txn->request->req->pool, op->key_len + 1);

    op->value_len = range_prefix_end(op->key, op->key_len, end);
    op->value = end;
    if (op->key_len == 0) {
        op->key = "";
        op->key_len = 1;
    }
}

/* One for each part of the tree that the caller may read, so that hidden keys disturb nothing. Returns their
 * number. `ops` NULL: it only counts. */
static size_t tree_guards_write(const struct tree *tree, h2o_mem_pool_t *pool,
                                struct command_op *ops)
{
    struct sight_part part;
    size_t n = 0, row = 0;

    for (bool found = sight_part_first(&tree->sight, &part); found && n <= COMMAND_OPS_MAX;
         found = sight_part_next(&tree->sight, &part), n++) {
        if (ops == NULL) {
            continue;
        }
        const size_t first = row;
        while (row < tree->n &&
               (part.to_len == 0 || entry_keys_compare(tree->rows[row].key, tree->rows[row].key_len,
                                                       part.to, part.to_len) < 0)) {
            row++;
        }
        ops[n] = (struct command_op){.type = COMMAND_OP_GUARD_RANGE,
                                     .key = h2o_strdup(pool, (char *)part.from, part.from_len).base,
                                     .key_len = part.from_len > 0 ? part.from_len : 1,
                                     .value = h2o_strdup(pool, (char *)part.to, part.to_len).base,
                                     .value_len = part.to_len,
                                     .flags = row - first,
                                     .expires_ms = tree->revision};
    }
    return n;
}

/* The most that guards_write() writes, or a number above COMMAND_OPS_MAX. */
static size_t guards_count(const struct txn *txn)
{
    size_t n = txn->state.n_keys;

    for (size_t i = 0; i < txn->body.n && n <= COMMAND_OPS_MAX; i++) {
        const struct tree *tree = txn->body.ops[i].tree;
        n += tree != NULL ? tree_guards_write(tree, NULL, NULL) : 0;
    }
    return n;
}

/* Returns their number. */
static size_t guards_write(struct txn *txn, h2o_mem_pool_t *pool, struct command_op *ops)
{
    const struct txn_state *state = &txn->state;
    size_t n = 0;

    for (size_t i = 0; i < state->n_keys; i++) {
        const struct txn_key *key = &state->keys[i];
        if (!key->is_blind || !(state->overwrites || key->is_hidden)) {
            ops[n++] = (struct command_op){
                .type = COMMAND_OP_GUARD,
                .options = COMMAND_GUARD(COMMAND_MOD_REVISION, COMMAND_EQUAL),
                .key = key->key,
                .key_len = key->key_len,
                .flags = key->record != NULL ? tiers_record_meta(key->record)->mod_revision : 0};
        }
    }
    for (size_t i = 0; i < txn->body.n; i++) {
        const struct txn_op *op = &txn->body.ops[i];
        if (op->tree != NULL) {
            n += tree_guards_write(op->tree, pool, ops + n);
        }
    }
    return n;
}

static void changes_submit(struct txn *txn)
{
    const struct txn_state *state = &txn->state;
    struct loop *loop = txn->request->loop;
    const size_t n_guards = guards_count(txn);

    if (n_guards > COMMAND_OPS_MAX) {
        answer_text(request_take(txn->request), loop, 413,
                    "The caller's grants divide the trees into too many parts: read fewer trees");
        return;
    }
    if (n_guards + state->n_changes == 0) {
        succeed(txn, txn->poll.applied); /* Trees of which the caller may read nothing */
        return;
    }
    struct command_op *ops = calloc(n_guards + state->n_changes, sizeof(*ops));
    struct replica_operation *operation = NULL;
    h2o_mem_pool_t pool;
    h2o_mem_init_pool(&pool);
    size_t n = txn->n_guards = ops != NULL ? guards_write(txn, &pool, ops) : 0;

    for (size_t i = 0; ops != NULL && i < state->n_changes; i++) {
        ops[n] = state->changes[i];
        if (ops[n].type == COMMAND_OP_DELETE_RANGE) {
            range_fill(txn, &ops[n]);
        }
        n++;
    }
    if (ops != NULL) {
        operation = replica_command_new(COMMAND_TXN, ops, n);
    }
    free(ops);
    h2o_mem_clear_pool(&pool);
    if (operation != NULL) {
        operation->forward = true;
    }
    request_submit(txn->request, operation, replied);
}

/* A single key or tree is read as it was at one moment, and needs no guard. */
static bool is_one_read(const struct txn *txn)
{
    size_t n = txn->state.n_keys;

    for (size_t i = 0; i < txn->body.n; i++) {
        const struct tree *tree = txn->body.ops[i].tree;
        n += tree == NULL ? 0 : tree->is_exact ? 1 : 2;
    }
    return n <= 1;
}

static void keys_known(struct txn *txn)
{
    struct loop *loop = txn->request->loop;

    if (loop_grants(loop)->version != txn->version) { /* It may have read what came later */
        txn_begin(txn->request);
        return;
    }
    if (!txn_may_lock(txn->request, &txn->state)) {
        return;
    }
    txn->state.overwrites = txn->attempts >= ATTEMPTS_GUARDED;
    txn_state_work_out(&txn->state);
    if (txn->state.errors.n > 0 || txn->state.errors.failed) {
        fail(txn);
    } else if (txn->state.results_bytes > TREE_BYTES_MAX) {
        answer_too_large(request_take(txn->request), loop);
    } else if (!answer_has_room(loop, txn->state.results_bytes)) {
        answer_busy(request_take(txn->request), loop);
    } else if (txn->state.n_changes == 0 &&
               (is_one_read(txn) || txn->poll.options.level == URI_LEVEL_STALE)) {
        succeed(txn, txn->poll.applied);
    } else {
        changes_submit(txn);
    }
}

/* ---- Reading ---- */

static void keys_read(struct txn *txn);

static void key_known(struct txn *txn, const struct tiers_record *record)
{
    txn->state.keys[txn->next++].record = record;
    txn->bytes += record != NULL ? record->value_len : 0;
    txn->answered = true;
    if (!txn->looping) {
        keys_read(txn);
    }
}

static void key_replied(struct request *request, int status, const struct tiers_record *record)
{
    struct txn *txn = request->own;

    if (status == 0 || status == TIERS_NOT_FOUND) {
        key_known(txn, record);
    } else {
        struct loop *loop = request->loop;
        answer_tiers_error(request_take(request), loop, status);
    }
}

/* One key after the other. Most reads are answered at once, and must not call each other. */
static void keys_read(struct txn *txn)
{
    struct request *request = txn->request;
    bool alive = true;

    /* cppcheck-suppress autoVariables ; taken back below, before this function ends */
    txn->alive = &alive;
    txn->looping = txn->answered = true;
    while (txn->next < txn->state.n_keys && txn->bytes <= TREE_BYTES_MAX) {
        const struct txn_key *key = &txn->state.keys[txn->next];
        if (key->is_blind && key->is_hidden) {
            key_known(txn, NULL);
            continue;
        }
        request->key = key->key;
        request->key_len = key->key_len;
        txn->answered = false;
        request_read(request);
        if (!alive) {
            return;
        }
        if (!txn->answered) { /* Later, or the request was answered */
            break;
        }
    }
    txn->alive = NULL;
    txn->looping = false;
    if (txn->next < txn->state.n_keys && !txn->answered) {
        return;
    }
    if (txn->bytes > TREE_BYTES_MAX) {
        struct loop *loop = request->loop;
        answer_text(request_take(request), loop, 413, "The transaction's values are too large");
    } else {
        keys_known(txn);
    }
}

/* The trees one after the other, then the keys. */
static void trees_read(struct txn *txn)
{
    while (txn->next_op < txn->body.n && txn->body.ops[txn->next_op].tree == NULL) {
        txn->next_op++;
    }
    if (txn->next_op < txn->body.n && txn->bytes <= TREE_BYTES_MAX) {
        tree_read(txn->body.ops[txn->next_op].tree, txn->request);
    } else {
        keys_read(txn);
    }
}

static void tree_known(struct request *request)
{
    struct txn *txn = request->own;

    txn->bytes += txn->body.ops[txn->next_op++].tree->bytes;
    trees_read(txn);
}

/* This node's state is new enough. After a refusal it is, too: the node has applied the command. */
static void txn_begin(struct request *request)
{
    struct txn *txn = request->own;

    txn->request = request;
    request->read_replied = key_replied;
    records_release(txn);
    txn->next_op = txn->next = txn->bytes = 0;
    txn->version = loop_grants(request->loop)->version;
    if (txn_may(request, &txn->state)) {
        trees_read(txn);
    }
}

/* ---- The request ---- */

static int ops_compare(const void *left, const void *right)
{
    const struct txn_op *a = *(const struct txn_op *const *)left;
    const struct txn_op *b = *(const struct txn_op *const *)right;

    return entry_keys_compare(a->key, a->key_len, b->key, b->key_len);
}

/* Lists the different keys. False: out of memory. */
static bool keys_list(struct txn *txn)
{
    struct txn_state *state = &txn->state;
    size_t n = txn->body.n;
    struct txn_op **ops = calloc(n + 1, sizeof(*ops));

    state->body = &txn->body;
    state->keys = calloc(n + 1, sizeof(*state->keys));
    state->changes = calloc(n + 1, sizeof(*state->changes));
    if (ops == NULL || state->keys == NULL || state->changes == NULL) {
        free(ops);
        return false;
    }
    n = 0;
    for (size_t i = 0; i < txn->body.n; i++) {
        if (!txn_verb_takes_prefix(txn->body.ops[i].verb)) {
            ops[n++] = &txn->body.ops[i];
        }
    }
    qsort(ops, n, sizeof(*ops), ops_compare);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || ops_compare(&ops[i - 1], &ops[i]) != 0) {
            state->keys[state->n_keys++] =
                (struct txn_key){.key = ops[i]->key, .key_len = ops[i]->key_len, .is_blind = true};
        }
        ops[i]->at = state->n_keys - 1;
        state->keys[ops[i]->at].is_blind &= ops[i]->verb == TXN_SET || ops[i]->verb == TXN_DELETE;
    }
    free(ops);
    return true;
}

static void sessions_check(struct request *request)
{
    const struct txn *txn = request->own;

    txn_sessions_check(request, &txn->body, txn_begin);
}

static void txn_start(h2o_req_t *req, struct loop *loop, struct txn *txn)
{
    for (size_t i = 0; i < txn->body.n; i++) {
        struct txn_op *op = &txn->body.ops[i];
        if (op->verb == TXN_GET_TREE) {
            op->tree = tree_new(req, loop, h2o_iovec_init(op->key, op->key_len));
            op->tree->values = true;
            op->tree->done = tree_known;
        }
        if (txn_verb_writes(
                op->verb)) { /* It may fail, or find nothing to change, by what it reads */
            txn->poll.options.level = URI_LEVEL_CONSISTENT;
        }
    }
    txn->poll.options.index = 0;
    txn->poll.read = sessions_check;
    poll_ask(req, loop, &txn->poll);
}

void consul_txn_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct http_server_options *options = &loop->server->options;
    struct txn *txn = h2o_mem_alloc_shared(&req->pool, sizeof(*txn), txn_disposed);
    struct body_error error = {0};

    memset(txn, 0, sizeof(*txn));
    if (!query_read_options(req, loop, &txn->poll.options)) {
        return;
    }
    if (req->entity.len > options->max_body_bytes) {
        answer_text(req, loop, 413, "Request body too large");
    } else if (req->entity.len == 0) {
        answer_text(req, loop, 400, "Failed to parse body: EOF");
    } else if (!txn_ops_read(req->entity.base, req->entity.len, options->max_value_bytes,
                             &txn->body, &error)) {
        answer_text(req, loop, error.status, error.message);
    } else if (!keys_list(txn)) {
        answer_text(req, loop, 500, "out of memory");
    } else {
        txn_start(req, loop, txn);
    }
}
