/* Reads the pages that a ledger needs. Threads of the engine fill them from the index, one at a time: no value is read,
 * and no key counts as accessed. Pauses keep that to about a quarter of one core. Accounts take turns, so that a large
 * one holds up no other.
 *
 * Failure: a page that cannot be read is tried again. Damage in the index ends the count, which is then too low: otherwise
 * no key could be added until a salvage. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_QUOTA_COUNTER_H
#define TIERKV_CLUSTER_REPLICA_QUOTA_COUNTER_H

#include "cluster/replica/quota/ledger.h"

/* Begins as zeros. Only counter.c writes it. */
struct quota_counter {
    struct tiers_reader *reader; /* NULL until there is something to count */
    struct ledger *ledger;       /* Whose page is being read; or NULL */
    struct tiers_range page;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX];
    size_t place; /* Of the last account */
    uint64_t began_ms, now_ms;
    uint64_t due_ms; /* When to call quota_counter_turn at the latest; 0: never */
};

void quota_counter_turn(struct quota_counter *counter, struct tiers *tiers, struct ledger *ledger,
                        uint64_t now_ms);
/* Call it before the ledger is freed. */
void quota_counter_cancel(struct quota_counter *counter);
/* The same, and waits for the disk. */
void quota_counter_close(struct quota_counter *counter);

#endif
