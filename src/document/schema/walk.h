/* The state of a *walk*, which is one validation of a tree against a schema. A walk counts its
 * steps and its depth, and reports where an error is. If it reaches a limit or runs out of memory,
 * it *stops*: all later checks fail, and do not overwrite that error. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_WALK_H
#define TIERKV_DOCUMENT_SCHEMA_WALK_H

#include "document/tree/time_limit.h"
#include "document/tree/tree.h"

#define WALK_STEPS_MAX  1000000
#define WALK_STEP_BYTES 32  /* Reading this many bytes of a string or number costs one step */
#define WALK_DEPTH_MAX  512 /* The limit for the nesting of schemas during validation */

/* A location in a tree: a node, and the chain of its ancestors. */
struct walk_spot {
    const struct tree_node *node;
    const struct walk_spot *parent; /* NULL at the root */
};

/* Describes the most recent schema violation. It is recorded even while errors are suppressed, such
 * as while one branch of anyOf is tried (see walk.n_trials). */
struct walk_miss {
    size_t depth; /* The depth of the invalid value; 0 at the root */
    enum { WALK_MISS_OTHER, WALK_MISS_TYPE, WALK_MISS_CONSTANT } kind;
    unsigned types; /* For WALK_MISS_TYPE: the set of types that the schema allows */
};

/* Initialize a walk to zeros, and set `tree`. */
struct walk {
    struct tree *tree; /* Errors are stored in this tree's `fault` */
    size_t n_steps, depth;
    size_t n_trials; /* While above 0, violations are not reported, as in a branch of anyOf */
    bool is_stopped;
    bool is_overlay; /* The document is merged into another, so it may lack required properties */
    /* If true, values are validated exactly as written. For example, a placeholder such as
     * ${PORT:8080} counts as a plain string, and is not replaced by its default. This is set
     * while the keywords `if` and `not` are evaluated. */
    bool is_strict;
    bool is_dotted; /* The walk is within an object built from dotted names such as server.port */
    /* A count that grows whenever a text is valid only if reinterpreted, such as "80" as a number.
     */
    uint64_t guesses;
    size_t n_formats; /* Counts the applied schemas that have the keyword `format` */
    struct walk_miss miss;
    struct matcher *matcher; /* Scratch memory for regular expressions; see pattern.h */
};

static inline struct walk_spot walk_spot_member(const struct walk_spot *parent, size_t i)
{
    return (struct walk_spot){&parent->node->members[i], parent};
}

static inline size_t walk_spot_depth(const struct walk_spot *spot)
{
    size_t depth = 0;

    for (; spot != NULL && spot->parent != NULL; spot = spot->parent) {
        depth++;
    }
    return depth;
}

/* walk_fail() reports a violation at `spot`. The walk_stop functions stop the walk with an error.
 * All three always return false. */
bool walk_fail(struct walk *walk, const struct walk_spot *spot, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool walk_stop(struct walk *walk, const char *message);
bool walk_stop_memory(struct walk *walk);

/* Counts steps of work, and stops the walk if the total exceeds WALK_STEPS_MAX, or if the
 * thread's time limit is over. Returns false if the walk has stopped. */
static inline bool walk_spend(struct walk *walk, size_t n_steps)
{
    walk->n_steps += n_steps;
    if (walk->n_steps > WALK_STEPS_MAX) {
        return walk_stop(walk, "checking against the schema takes more than 1000000 steps");
    }
    if (time_limit_is_over()) {
        return walk_stop(walk, TREE_TOO_SLOW);
    }
    return !walk->is_stopped;
}

/* Compares two values in a total order, and returns 0 if they are equal as JSON. Always returns 0
 * once the walk has stopped. */
int walk_order(struct walk *walk, const struct tree_node *a, const struct tree_node *b);
/* Returns pointers to the array's elements, sorted by walk_order(). The caller frees the result.
 * Returns NULL if the walk has stopped. */
const struct tree_node **walk_sort(struct walk *walk, const struct tree_node *array);
/* Checks that the array's elements are unique. Reports an error at an element that repeats an
 * earlier element. */
bool walk_check_unique(struct walk *walk, const struct walk_spot *array);

#endif
