/* The "ledger" of a delivery says which revision the output has, and whether a --reload is owed for
 * it. For sync and render, the stamp file carries this to the next run. The ledger also remembers
 * the state before the last switch, in memory, so that the switch can be undone.
 *
 * Functions print their errors, and those with an `int` return an exit code.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_LEDGER_H
#define TIERKV_CLIENT_CLI_DELIVERY_LEDGER_H

#include "client/cli/delivery/cache.h"
#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/empty_prefixes.h"
#include "client/cli/delivery/stamp.h"

/* The caller sets the first three fields, sets `stamp` to -1, and zeroes the others. */
struct ledger {
    struct delivery_output *output;
    struct cache *cache;
    struct empty_prefixes *empty_prefixes; /* Its key counts are part of the stamp */
    int stamp;                             /* Descriptor of the stamp file, or -1 */
    struct snapshot_position position;     /* Cluster and revision of the last accepted snapshot */
    bool owes_reload;
    /* The `sum` of the output that was put back because it made --reload fail, or 0. */
    uint32_t blamed_sum;
    /* The position and the cache of the output that keep() has remembered. */
    struct snapshot_position kept;
    struct snapshot kept_cache;
};

/* Locks and reads the stamp of an output that has a path. */
int ledger_load(struct ledger *ledger);
/* Writes the stamp, if one was loaded. */
int ledger_save(const struct ledger *ledger);
/* Remembers the present output and its cache. Call this before they change. */
void ledger_keep(struct ledger *ledger);
/* Returns the cache and the stamp to the remembered output. Call this once that is in place. */
void ledger_put_back(struct ledger *ledger);
void ledger_close(struct ledger *ledger);

#endif
