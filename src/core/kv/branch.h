/* Private declarations shared by the files that implement kv_branch(), the "if, then, else"
 * transaction. */
#ifndef TIERKV_CORE_KV_BRANCH_H
#define TIERKV_CORE_KV_BRANCH_H

#include "core/kv/kv.h"

struct branch_compare {
    const struct kv_compare *request;
    struct kv_span span;
    struct kv_read *read;
    /* For KV_COMPARE_PREFIX, `read` counts the keys, and uses `newer` to find one that was written
     * after the named revision. If there is none, `past` counts the keys at that revision. */
    struct kv_range *newer;
    struct kv_read *past;
};

/* One operation of the transaction. All operations of a request are in one array. Each KV_BRANCH is
 * followed by its success operations, and then by its failure operations. */
struct branch_op {
    const struct kv_op *request;
    struct kv_span span;
    struct branch_op *parent; /* The enclosing KV_BRANCH; NULL for the outermost one */

    /* The comparisons have selected this operation. `read` and `change` are valid only if this is
     * set. */
    bool runs;
    struct kv_read *read; /* NULL if the operation reads nothing */
    size_t change;        /* For a put or delete, its index among the changes in the Raft command */

    /* For a search that follows writes of a few keys in its range: the request with one more row for
     * each of these writes. Otherwise NULL. Each such write that runs has its key in `stored`. */
    struct kv_range *widened;
    struct kv_read *stored;
    size_t n_stored_rows; /* How many stored keys the operation's result was built from */

    /* The fields below are used only by a KV_BRANCH operation. */
    struct branch_op *failure, *end;
    struct branch_compare *compares;
    const struct branch_compare *failed; /* The first false comparison; NULL if all are true */
    struct kv_result *answer;
};

/* The state of one kv_branch() call, allocated in call->arena. */
struct kv_branching {
    struct kv_op request;
    struct kv_branch_options options;
    struct branch_op *ops, *end;
    struct branch_compare *compares;
    size_t n_compares;
    /* The selected branch has a put that keeps a key's old value or lease, but that key does not
     * exist. */
    bool lacks_key;
};

static inline bool branch_op_writes(const struct branch_op *op)
{
    return op->request->type == KV_PUT || (op->request->type == KV_DELETE && !op->span.empty);
}

/* Flattens the request into the arrays `ops` and `compares`, and validates it. */
enum kv_error branch_layout(struct kv_call *call);
/* branch_command() builds the Raft command for the operations that run. branch_results() builds the
 * result of each of them. Both are callbacks of struct kv_plan. */
enum kv_error branch_command(struct kv_call *call);
enum kv_error branch_results(struct kv_call *call);
/* Returns the change (key, value and metadata) that a put writes. op->runs must be set. */
struct kv_change branch_put_change(const struct branch_op *op);

#endif
