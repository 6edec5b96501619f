/* One walk through a tree that compares it with a schema: its steps, its depth, and the place of its fault. A walk
 * that meets a limit stops. From then on nothing fits, and its fault stays. Private to this folder. */
#ifndef TIERKV_BASE_FORM_WALK_H
#define TIERKV_BASE_FORM_WALK_H

#include "base/form/tree.h"

#define WALK_STEPS_MAX  1000000
#define WALK_STEP_BYTES 32  /* Reading so many bytes of a string or number is one step */
#define WALK_DEPTH_MAX  512 /* Schemas that are applied within each other */

/* A value, and the way to it. */
struct spot {
    const struct tree_node *node;
    const struct spot *parent; /* NULL at the root */
};

/* The last misfit, also within a trial. */
struct miss {
    size_t depth; /* Of its spot; 0 at the root */
    enum { MISS_OTHER, MISS_TYPE, MISS_CONSTANT } kind;
    unsigned types; /* That MISS_TYPE has asked for */
};

/* Begins as zeros, with `tree`. */
struct walk {
    struct tree *tree; /* Takes the fault */
    size_t n_steps, depth;
    size_t n_trials; /* Above 0, a misfit is no fault yet: as within anyOf */
    bool is_stopped;
    bool is_overlay;  /* The document only changes another one, which may have what it lacks */
    bool is_strict;   /* A value counts only as it is written: as within if and not */
    bool is_dotted;   /* Below a name such as server.port */
    uint64_t guesses; /* Grows with each text that fits only as something else */
    size_t n_formats; /* Grows with each schema that has the keyword format */
    struct miss miss;
    struct matcher *matcher; /* See pattern.h */
};

static inline struct spot spot_member(const struct spot *parent, size_t i)
{
    return (struct spot){&parent->node->members[i], parent};
}

static inline size_t spot_depth(const struct spot *spot)
{
    size_t depth = 0;

    for (; spot != NULL && spot->parent != NULL; spot = spot->parent) {
        depth++;
    }
    return depth;
}

/* These return false. */
bool walk_fail(struct walk *walk, const struct spot *spot, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool walk_stop(struct walk *walk, const char *message);
bool walk_stop_memory(struct walk *walk);

/* False: the walk has stopped. */
static inline bool walk_spend(struct walk *walk, size_t n_steps)
{
    walk->n_steps += n_steps;
    return walk->n_steps <= WALK_STEPS_MAX
               ? !walk->is_stopped
               : walk_stop(walk, "checking against the schema takes more than 1000000 steps");
}

/* A total order in which equal values of JSON give 0. So does everything after a stop. */
int walk_order(struct walk *walk, const struct tree_node *a, const struct tree_node *b);
/* Sorts a copy of the array's members by that order. The caller frees it. NULL: the walk has stopped. */
const struct tree_node **walk_sort(struct walk *walk, const struct tree_node *array);
/* Fails at an element of the array that repeats an earlier one. */
bool walk_check_unique(struct walk *walk, const struct spot *array);

#endif
