/* The naming service as a part of the replicated state. src/state/naming has its rules; this file stores what
 * they change, keeps the timers of checks as leases, and ends the sessions of checks that fail.
 *
 * The catalog is in memory, and each item is a row in TIERS_SPACE_SYSTEM. Its key is "N", the kind, the
 * node, a NUL, and the id, in small letters; a session check adds its session. The members of the cluster are
 * shown as nodes, too, but have no rows here.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_NAMES_H
#define TIERKV_STATE_MACHINE_NAMES_H

#include "state/command/codec.h"
#include "state/machine/member_table.h"
#include "state/machine/store.h"
#include "state/naming/registry.h"

struct names {
    struct store *store;
    const struct state_hooks *hooks;
    struct naming_registry *registry; /* Others may read this member */
    struct naming_catalog stored, members;
    bool changed;   /* Since the last publication */
    uint64_t timer; /* From which the id of the next one is made */
};

/* Reads the rows. `store` and `hooks` are borrowed. names_close() follows a failure, too. */
int names_open(struct names *names, struct store *store, const struct state_hooks *hooks,
               const struct member_table *members);
void names_close(struct names *names);

/* Adds the items of all rows to a catalog. */
int names_load(struct store *store, struct naming_catalog *catalog);
/* Writes the key of the item's row. Returns its length. */
size_t names_row_key(const struct naming_item *item, unsigned char key[TIERS_KEY_BYTES_MAX]);

/* The id that the first new timer of this log entry tries. */
uint64_t names_first_timer(uint64_t index);
/* Begins the log entry with this index. */
void names_begin(struct names *names, uint64_t index);
/* COMMAND_NAMING. If it is refused, `present` of the result is an enum naming_refusal. */
int names_apply(struct names *names, struct command_view command, struct state_result *ret_result);
/* The present command has made or ended a lease, or noted its time. */
int names_lease_changed(struct names *names, const struct state_lease *lease);
int names_members_changed(struct names *names, const struct member_table *members);
/* Ends an entry: other threads then see what it has changed. */
int names_publish(struct names *names);

#endif
