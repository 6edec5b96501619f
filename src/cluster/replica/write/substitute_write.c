/* Inspects a write before it is proposed, and creates substitutes for it that change nothing. A
 * substitute only checks the write's conditions (guards), or fetches the result of an earlier
 * request: see operation.h. Runs on the requester's thread. */
#include "cluster/replica/operation.h"

#include "state/command/signature.h"

#include <stdlib.h>
#include <string.h>

static bool is_about_keys(const struct replica_operation *write, struct command_view *ret_view)
{
    return command_decode(write->command, write->command_bytes, ret_view) == 0 &&
           (ret_view->type == COMMAND_WRITE || ret_view->type == COMMAND_TXN);
}

void replica_operation_puts_visit(const struct replica_operation *operation,
                                  bool (*visit)(void *context, const struct command_op *put),
                                  void *context)
{
    struct command_view view;
    struct command_op op;

    if (operation->deletes || !is_about_keys(operation, &view)) {
        return;
    }
    for (size_t i = 0; i < view.n_ops; i++) {
        command_view_next(&view, &op);
        if (command_op_puts(&op) && !visit(context, &op)) {
            return;
        }
    }
}

static bool is_delete(const struct command_op *op)
{
    return op->type == COMMAND_OP_DELETE || op->type == COMMAND_OP_DELETE_RANGE;
}

/* Returns a guard that always holds, or that always fails. It compares with the version UINT64_MAX,
 * which no key has. */
static struct command_op constant_guard(bool holds)
{
    return (struct command_op){
        .type = COMMAND_OP_GUARD,
        .options = COMMAND_GUARD(COMMAND_VERSION, holds ? COMMAND_NOT_EQUAL : COMMAND_EQUAL),
        .key = "-",
        .key_len = 1,
        .flags = UINT64_MAX};
}

/* Decodes the operations of a write into an array from malloc. *ret_n_before gets the number of
 * operations before the first change. Returns NULL if out of memory, or if the write is not about
 * user keys. */
static struct command_op *ops_read(const struct replica_operation *write,
                                   struct command_view *ret_view, size_t *ret_n_before)
{
    *ret_n_before = 0;
    if (!is_about_keys(write, ret_view)) {
        return NULL;
    }
    struct command_op *ops = calloc(ret_view->n_ops, sizeof(*ops));
    if (ops == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < ret_view->n_ops; i++) {
        command_view_next(ret_view, &ops[i]);
        *ret_n_before += !command_op_puts(&ops[i]) && !is_delete(&ops[i]);
    }
    return ops;
}

/* Creates a transaction from `ops`, with the same user and address as the command `view`. Frees
 * `ops`. Returns NULL on failure. */
static struct replica_operation *stand_in_new(const struct command_view *view,
                                              struct command_op *ops, size_t n)
{
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, ops, n);
    struct command_signature signature;
    char user[COMMAND_USER_BYTES_MAX + 1] = "";

    free(ops);
    if (operation == NULL || !command_signature_read(view, &signature)) {
        return operation;
    }
    memcpy(user, signature.user, signature.user_len);
    if (!replica_operation_sign(operation, user, signature.address)) {
        replica_operation_free(operation);
        return NULL;
    }
    return operation;
}

struct replica_operation *replica_guards_new(const struct replica_operation *write)
{
    struct command_view view;
    size_t n;
    struct command_op *ops = ops_read(write, &view, &n);

    if (ops == NULL) {
        return NULL;
    }
    if (n == 0 ||
        (ops[n - 1].type != COMMAND_OP_GUARD && ops[n - 1].type != COMMAND_OP_GUARD_RANGE)) {
        ops[n++] = constant_guard(true); /* A command needs a guard or a change */
    }
    return stand_in_new(&view, ops, n);
}

/* Turns `ops` into a recall. No command only asks for a saved result, but the state machine answers
 * any command whose request id it knows with that result. So a recall is a transaction that cannot
 * succeed by itself: its guards hold before position `unknown_at`, and fail from there on. The id,
 * the author and the note stay. */
static void recall_fill(struct command_op *ops, size_t n, size_t unknown_at)
{
    for (size_t i = 0; i < n; i++) {
        if (ops[i].type != COMMAND_OP_REQUEST && ops[i].type != COMMAND_OP_AUTHOR &&
            ops[i].type != COMMAND_OP_NOTE) {
            ops[i] = constant_guard(i < unknown_at);
        }
    }
}

struct replica_operation *replica_recall_new(uint32_t unknown_at)
{
    const size_t n = (size_t)unknown_at + 1;
    struct command_op *ops = calloc(n, sizeof(*ops));

    if (ops == NULL) {
        return NULL;
    }
    recall_fill(ops, n, unknown_at);
    struct replica_operation *recall = replica_command_new(COMMAND_TXN, ops, n);
    free(ops);
    return recall;
}

/* The recall keeps the number of operations, because a saved result only matches a command with that
 * number. If the write deletes, the last of several changes becomes a delete: only a command that
 * deletes gets the numbers of deleted keys (`counts`) in its result. */
struct replica_operation *replica_recall_of(const struct replica_operation *write,
                                            uint32_t *ret_unknown_at)
{
    struct command_view view;
    size_t n_before;
    struct command_op *ops = ops_read(write, &view, &n_before);
    bool deletes = false;

    if (ops == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < view.n_ops; i++) {
        deletes = deletes || is_delete(&ops[i]);
    }
    recall_fill(ops, view.n_ops, n_before);
    ops[0].options = COMMAND_REQUEST_WAITS;
    if (deletes && view.n_ops - n_before > 1) {
        ops[view.n_ops - 1] =
            (struct command_op){.type = COMMAND_OP_DELETE, .key = "-", .key_len = 1};
    }
    *ret_unknown_at = (uint32_t)n_before;
    return stand_in_new(&view, ops, view.n_ops);
}
