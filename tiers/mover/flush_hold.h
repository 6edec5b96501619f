/* Decides how long flushes wait for demotion, so that the warm tier stays within its budget. Does
 * no I/O, and reads no clock. */
#ifndef TIERS_MOVER_FLUSH_HOLD_H
#define TIERS_MOVER_FLUSH_HOLD_H

#include <stdint.h>

/* The longest time after a flush for which the next one waits for demotion to catch up. It is well
 * below the timeouts of clients, and below the time after which a flush counts as hanging. */
#define FLUSH_HOLD_MS_MAX 2000

struct flush_hold_sizes {
    uint64_t budget_bytes;
    uint64_t load_bytes;  /* From mover_warm_load */
    uint64_t index_bytes; /* The part of the load that is not values */
};

/* All sizes are parts of the warm tier's *load*, as mover_warm_load measures it. */
struct flush_hold {
    unsigned batches;      /* Batches of demotion since the last flush */
    uint64_t budget_bytes; /* The budget at the last look, to notice a change */
    /* The lowest load since the start, a change of the budget, or a pause of demotion. Writers do
     * not wait for demotion to get below it. */
    uint64_t inherited_bytes;
    /* Estimated size of the values under keep_warm: those that the last round of demotion has
     * passed, and those that were flushed since that round began. */
    uint64_t pinned_bytes;
    uint64_t round_pinned_bytes; /* The same for the round that is under way */
};

/* Whether a flush that is due must wait. Ask only while demotion is urgent and can run. */
bool flush_hold_applies(struct flush_hold *hold, const struct flush_hold_sizes *sizes,
                        uint64_t since_flush_ms);
/* Notes a flush that has changed the load to `load_bytes`. `pinned_share` of its bytes, from 0 to
 * 1, lie under keep_warm. `is_paused` says that demotion cannot run at present. */
void flush_hold_flushed(struct flush_hold *hold, const struct flush_hold_sizes *before,
                        uint64_t load_bytes, double pinned_share, bool is_paused);
/* Notes that a batch of demotion has passed `bytes` of values under keep_warm. */
void flush_hold_pinned_passed(struct flush_hold *hold, uint64_t bytes, bool ends_round);

#endif
