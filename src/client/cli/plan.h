/* Changes that belong together: they are collected, and written in one transaction if none of their keys has changed
 * meanwhile. The functions return an exit code; failures are reported. */
#ifndef TIERKV_CLIENT_CLI_PLAN_H
#define TIERKV_CLIENT_CLI_PLAN_H

#include "client/cli/changes.h"

/* Begins as zeros but for the first three. */
struct plan {
    struct changes *changes;             /* Gets the result */
    bool in_steps;                       /* What is too much for one transaction may take several */
    bool copies_values;                  /* Otherwise it borrows them */
    struct tierkv_condition *conditions; /* One for each operation */
    struct tierkv_operation *operations; /* A NUL follows each key */
    size_t n, bytes, conditions_capacity, operations_capacity;
};

#define PLAN_UNGUARDED UINT64_MAX

/* Keys come in their order. `present`: the revision that the key must still have; 0: it must be absent.
 * PLAN_UNGUARDED is for a plan that does not go to plan_write(). */
int plan_add(struct plan *plan, struct tierkv_operation operation, uint64_t present);
/* Prints what a dry run shows of an operation. Either row may be NULL. */
void plan_change_print(struct cli *cli, const struct tierkv_row *stored,
                       const struct tierkv_row *wanted, const struct tierkv_operation *operation);
/* Where the step ends that begins with this operation. */
size_t plan_step_end(const struct plan *plan, size_t first);
bool plan_has(const struct plan *plan, const void *key, size_t key_len);
bool plan_has_deletes(const struct plan *plan);
/* 0 or 1. All steps of round 0 are written first. */
int plan_round(const struct plan *plan, size_t i);
/* Steps are rehearsed before the first is written. With --dry-run the server only checks the changes. */
int plan_write(const struct plan *plan);
/* The server checks rights, rules and quotas. Nothing is written. */
int plan_rehearse(const struct plan *plan);
void plan_free(struct plan *plan);

#endif
