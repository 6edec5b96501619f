/* Counts the existing keys of each quota for the ledger (ledger.h), by listing them page by page.
 *
 * The engine's threads read one page at a time from the index. No value is read, and no key counts
 * as accessed. Pauses limit this work to about a quarter of one core. The quotas take turns, so
 * that a large one does not delay the others.
 *
 * Failure: a page that cannot be read is tried again. Damage in the index ends the count, which is
 * then too low. The alternative would be that no key can be added until the index is salvaged. Runs
 * on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_QUOTA_COUNTER_H
#define TIERKV_CLUSTER_REPLICA_QUOTA_COUNTER_H

#include "cluster/replica/quota/ledger.h"

/* Progress of the counting. Starts zeroed. Only counter.c writes it. */
struct quota_counter {
    struct tiers_reader *reader; /* NULL until there is something to count */
    struct ledger *ledger;       /* The ledger for which a page is being read; NULL: none */
    struct tiers_range page;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX];
    size_t place; /* Index in ledger->accounts of the quota whose page was requested last */
    uint64_t began_ms, now_ms;
    uint64_t due_ms; /* When to call quota_counter_turn at the latest; 0: never */
};

/* Passes a finished page to the ledger, and starts reading the next one when it is due. */
void quota_counter_turn(struct quota_counter *counter, struct tiers *tiers, struct ledger *ledger,
                        uint64_t now_ms);
/* Cancels the page that is being read, if any. Call it before the ledger is freed. */
void quota_counter_cancel(struct quota_counter *counter);
/* Cancels the page that is being read, and closes the reader. May wait for the disk. */
void quota_counter_close(struct quota_counter *counter);

#endif
