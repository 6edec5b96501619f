/* A plan collects changes that belong together. They are written in one transaction, provided that
 * none of their keys has changed meanwhile. A large plan may be split into several transactions,
 * called steps.
 *
 * The functions that can fail return an exit code, and report their failures.
 */
#ifndef TIERKV_CLIENT_CLI_PLAN_H
#define TIERKV_CLIENT_CLI_PLAN_H

#include "client/cli/changes.h"

/* To start a plan, set the first three fields and zero the rest. */
struct plan {
    struct changes *changes;             /* Receives the number of changes and the new revision */
    bool in_steps;                       /* A large plan may take several transactions */
    bool copies_values;                  /* If false, plan_add() only borrows the values */
    struct tierkv_condition *conditions; /* conditions[i] belongs to operations[i] */
    struct tierkv_operation *operations; /* A NUL follows each key */
    size_t n, bytes, conditions_capacity, operations_capacity;
};

#define PLAN_UNGUARDED UINT64_MAX

/* Appends an operation. The keys must be added in ascending order. `present` is the revision that
 * the key must still have; 0 means that it must be absent. PLAN_UNGUARDED means no condition, and
 * is not allowed in a plan for plan_write(). */
int plan_add(struct plan *plan, struct tierkv_operation operation, uint64_t present);
/* Prints the effect of an operation for --dry-run: the difference between the key as it is stored
 * and as it should become. NULL for `stored` or `wanted` means that the key is absent. */
void plan_change_print(struct cli *cli, const struct tierkv_row *stored,
                       const struct tierkv_row *wanted, const struct tierkv_operation *operation);
/* Returns the index after the last operation of the step that begins at the index `first`. */
size_t plan_step_end(const struct plan *plan, size_t first);
bool plan_has(const struct plan *plan, const void *key, size_t key_len);
bool plan_has_deletes(const struct plan *plan);
/* A plan that is split into several transactions is written in two passes over its operations.
 * Returns the pass (0 or 1) that writes operation `i`: 1 for a put if changes->deletes_first is
 * set, and otherwise 0. */
int plan_round(const struct plan *plan, size_t i);
/* Writes the plan. If it takes several steps, all of them get a dry run before the first is
 * written. With --dry-run the server only checks the changes. */
int plan_write(const struct plan *plan);
/* Sends the plan as a dry run: the server checks rights, rules and quotas, and writes nothing. */
int plan_rehearse(const struct plan *plan);
void plan_free(struct plan *plan);

#endif
