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

/* `present`: the revision that the key must still have; 0: it must be absent. */
int plan_add(struct plan *plan, struct tierkv_operation operation, uint64_t present);
/* With --dry-run it only checks the number of keys. */
int plan_write(const struct plan *plan);
void plan_free(struct plan *plan);

#endif
