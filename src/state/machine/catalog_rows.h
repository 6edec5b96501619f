/* The catalog of services as a part of the replicated state. src/state/catalog decides what a
 * command changes. This module stores those changes, keeps the timers of health checks as leases,
 * and ends the sessions that depend on a failed check.
 *
 * The catalog is in memory, and each item is also a row in TIERS_SPACE_SYSTEM. The row's key is
 * "N", the kind, the node, a NUL, and the id; node and id are in lower case. A session check
 * appends its session's id. The members of the cluster appear as nodes too, but have no such rows.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_CATALOG_ROWS_H
#define TIERKV_STATE_MACHINE_CATALOG_ROWS_H

#include "state/catalog/registry.h"
#include "state/command/codec.h"
#include "state/machine/member_table.h"
#include "state/machine/store.h"

struct catalog_rows {
    struct store *store;
    const struct state_hooks *hooks;
    struct catalog_registry
        *registry; /* Publishes the catalog. Other modules may read this field */
    struct catalog stored, members;
    bool changed;   /* The catalog has changed since the last catalog_rows_publish */
    uint64_t timer; /* Counter from which the next timer's lease id is made */
};

/* Loads the catalog, and publishes it. `store` and `hooks` are borrowed. Call catalog_rows_close()
 * even after a failure. */
int catalog_rows_open(struct catalog_rows *rows, struct store *store,
                      const struct state_hooks *hooks, const struct member_table *members);
void catalog_rows_close(struct catalog_rows *rows);

/* Adds the items of all rows to a catalog. */
int catalog_rows_load(struct store *store, struct catalog *catalog);
/* Writes the key of the item's row. Returns its length. */
size_t catalog_rows_key(const struct catalog_item *item, unsigned char key[TIERS_KEY_BYTES_MAX]);

/* Returns the first lease id that the log entry at `index` tries for a new timer. */
uint64_t catalog_rows_first_timer(uint64_t index);
/* Prepares the timer ids for the log entry at `index`. Call it before applying the entry. */
void catalog_rows_begin(struct catalog_rows *rows, uint64_t index);
/* Applies a COMMAND_CATALOG. If it is refused, ret_result->present holds an enum catalog_refusal. */
int catalog_rows_apply(struct catalog_rows *rows, struct command_view command,
                       struct state_result *ret_result);
/* Reports to hooks.lease that the current command has created a lease, ended it, or stored its
 * remaining time, and updates the catalog. `status` is the result of that change. */
int catalog_rows_lease_changed(struct catalog_rows *rows, const struct state_lease *lease,
                               int status);
int catalog_rows_members_changed(struct catalog_rows *rows, const struct member_table *members);
/* Publishes the catalog to other threads. Call it at the end of each log entry. */
int catalog_rows_publish(struct catalog_rows *rows);

#endif
