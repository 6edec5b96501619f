/* Has the engine read what commands will need of its index, so that applying them does not wait for the SSD:
 * see tiers/preload.h. Changes no result. Raft loop, but not while an entry is applied.
 *
 * What a command needs may depend on the state. So there are up to three rounds, each of which waits for
 * the one before:
 *
 *   1. the keys, ranges and rows that the commands name
 *   2. the keys that the rows of a lease or of a time name; the rows of the keys in a deleted range
 *   3. the rows by which the present versions of the keys are found: see store.h */
#ifndef TIERKV_STATE_MACHINE_PRELOAD_H
#define TIERKV_STATE_MACHINE_PRELOAD_H

#include "state/command/codec.h"
#include "state/machine/names.h"
#include "state/machine/store.h"

struct preload {
    struct tiers_preload *engine;
    struct store *store;
    struct store_keys scans; /* For round 2, by threes: the space, the first key, the end */
    struct store_keys keys;  /* For round 3 */
    size_t scan_keys_max;    /* For all of round 2 */
    size_t n_ops;
    bool has_ranges;
};

/* 0 or TIERS_NO_MEMORY. Closing accepts a struct of zeros. */
int preload_open(struct preload *preload, struct store *store);
void preload_close(struct preload *preload);

/* These three begin round 1. Only while preload_run is true. */
/* True: there is room for another entry. */
bool preload_entry(struct preload *preload, const struct names *names, uint64_t index,
                   struct command_entry_view entry);
/* For the row and the first keys of a lease, or with 0 for the rows of all leases. */
void preload_leases(struct preload *preload, uint64_t lease, size_t keys_max);
/* For lease_expiring. */
void preload_expiring(struct preload *preload, uint64_t until_ms, size_t n_max);

/* Goes on with the rounds. True: all are over. False: the engine will call on_ready. */
bool preload_run(struct preload *preload);
/* Frees what was read. Only while preload_run is true. */
void preload_clear(struct preload *preload);

#endif
