/* What the files of the plan "if, then, else" share: see kv_branch(). */
#ifndef TIERKV_CORE_KV_BRANCH_H
#define TIERKV_CORE_KV_BRANCH_H

#include "core/kv/kv.h"

struct branch_compare {
    const struct kv_compare *request;
    struct kv_span span;
    struct kv_read *read;
};

/* An operation. All of a request stand in one array: a branch, its success, then its failure. */
struct branch_op {
    const struct kv_op *request;
    struct kv_span span;
    struct branch_op *parent; /* Its branch. NULL: this is the whole request */

    bool runs;            /* It lies on the chosen path. Only then the following count */
    struct kv_read *read; /* NULL: it needs none */
    size_t change;        /* Its number in the command, if it changes keys */

    /* Of a branch */
    struct branch_op *failure, *end;
    struct branch_compare *compares;
    const struct branch_compare *failed; /* The first that does not hold. NULL: all hold */
    struct kv_result *answer;
};

/* In call->arena. */
struct branching {
    struct kv_op request;
    struct kv_branch_options options;
    struct branch_op *ops, *end;
    struct branch_compare *compares;
    size_t n_compares;
    bool lacks_key; /* The chosen path keeps the value or lease of an absent key */
};

static inline bool branch_op_writes(const struct branch_op *op)
{
    return op->request->type == KV_PUT || (op->request->type == KV_DELETE && !op->span.empty);
}

/* branch_layout.c: lays the request out in `ops` and `compares`, and checks it. */
enum kv_error branch_layout(struct kv_call *call);
/* branch_command.c and branch_results.c: see struct kv_plan. */
enum kv_error branch_command(struct kv_call *call);
enum kv_error branch_results(struct kv_call *call);
/* What a put on the chosen path writes. */
struct kv_change branch_put_change(const struct branch_op *op);

#endif
