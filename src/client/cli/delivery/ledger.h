/* The "ledger" of a delivery says which revision the output has, and whether the application has
 * "taken" it, which means that no --reload is owed for it. For sync and render, the stamp file
 * carries this to the next run. The ledger also remembers the last output that was taken, in memory,
 * so that a failed reload can be undone.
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
    bool is_put_back; /* As in struct stamp */
    /* The position and the cache of the output that ledger_put_back() returns to. The revision is 0
     * if there is none, as for a file that tierkv has not written. */
    struct snapshot_position taken;
    struct snapshot taken_cache;
};

/* Locks and reads the stamp of an output that has a path. */
int ledger_load(struct ledger *ledger);
/* Writes the stamp, if one was loaded. */
int ledger_save(const struct ledger *ledger);
/* Call this before the output and the cache change. If `may_return`, and the application has taken
 * the present output, remembers both. */
void ledger_leave(struct ledger *ledger, bool may_return);
/* Returns to the remembered output, with its cache and its stamp. Returns false if nothing has
 * changed. */
bool ledger_put_back(struct ledger *ledger);
void ledger_close(struct ledger *ledger);

#endif
