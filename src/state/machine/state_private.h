/* What the state machine keeps in memory, and the functions of state.c that apply.c needs. Only
 * these two files include this header.
 *
 * Terms:
 *
 * - The *cluster version* names the set of features that all members support.
 * - A *row* is an internal record in the engine's system key space.
 * - To *preload* is to read index pages in the background, so that applying does not wait for the
 *   SSD.
 * - A *reset* starts a new cluster with the data of one member.
 * - A *salvage* drops the unreadable keys of a damaged index.
 */
#ifndef TIERKV_STATE_MACHINE_STATE_PRIVATE_H
#define TIERKV_STATE_MACHINE_STATE_PRIVATE_H

#include "state/command/codec.h"
#include "state/command/compression.h"
#include "state/machine/access.h"
#include "state/machine/catalog_rows.h"
#include "state/machine/cluster.h"
#include "state/machine/deduplication.h"
#include "state/machine/effects.h"
#include "state/machine/finished_copies.h"
#include "state/machine/import.h"
#include "state/machine/preload.h"
#include "state/machine/rule_rows.h"
#include "state/machine/state.h"
#include "state/machine/store.h"

#define STATE_CLUSTER_VERSION_KEY "level"
#define STATE_COMPACTED_KEY       "compacted"

/* The preloads that follow those of enum state_reader. */
enum {
    STATE_PRELOAD_ENTRIES = STATE_READERS, /* The pages for log entries */
    STATE_PRELOAD_LEASES,                  /* The rows of leases, for state_leases_preload() */
    STATE_PRELOAD_EXPIRING, /* The rows that list keys by expiry time, for state_expiring() */
    STATE_PRELOADS
};

struct state {
    struct store store;
    struct command_decompressor *decompressor;
    uint64_t cluster_version;
    /* The revision of the last compaction in etcd's sense: versions of keys before it count as
     * discarded. */
    uint64_t compacted;
    /* Log index at which the last salvage happened. UINT64_MAX means that reconcile_run() must
     * still make the rows consistent after a salvage. */
    uint64_t salvaged;
    uint64_t erasures;     /* Serial number of the last COMMAND_ERASE */
    uint64_t index;        /* Log index of the current entry */
    uint64_t skipped_last; /* The last revision that the current COMMAND_CLUSTER_RESET skips */
    /* An entry is being applied. Asserts use this flag to catch callbacks in `hooks` that call a
     * function which is only allowed between entries. */
    bool is_applying;
    uint64_t tombstone_bytes; /* For the state_effects of the current entry */
    bool members_changed;     /* The current entry has changed members, cluster id or version */
    /* The current command was skipped: its request id was already known, or could not be accepted.
     */
    bool is_repeated;
    /* The current log entry has begun or ended an import of keys from another store. */
    bool import_changed;
    struct state_import import;
    struct state_copies copies;
    struct cluster cluster;
    struct access access;
    struct rule_rows rules;
    struct catalog_rows names;
    struct deduplication deduplication;
    struct effects effects;
    struct state_hooks hooks;
    struct preload preloads[STATE_PRELOADS];
    uint64_t preloaded; /* Index of the last log entry whose pages are being preloaded */
    /* The raw log entry at index `preloaded`, if `decoded` still holds its decoded form; otherwise
     * NULL. With this cache, most entries are decoded only once for preloading and applying. */
    const void *decoded_entry;
    struct command_entry_view decoded;
    uint64_t leases_id; /* The lease that STATE_PRELOAD_LEASES is for, if that has ranges */
    /* The latest expiry time that STATE_PRELOAD_EXPIRING is for; 0 if that is idle. */
    uint64_t expiring_until_ms;
};

/* Enables the features that the current cluster version allows. */
void state_features_enable(struct state *state);
/* Allows writes over a damaged index only while this node is the sole member. In a larger cluster
 * all members must compute the same results, so a node stops at damage, and rebuilds its state from
 * a peer. */
void state_sole_member_update(struct state *state);
/* Tells hooks.compacted, if it is set, the revision of the last compaction. */
void state_compacted_report(const struct state *state);
/* Decompresses and validates an entry. The view is valid until the next call. */
int state_entry_decode(struct state *state, const void *entry, size_t bytes,
                       struct command_entry_view *ret_view);

#endif
