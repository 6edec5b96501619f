/* The scrubber reads and verifies all volumes of the history periodically, bypassing the page
 * cache. A pass through all volumes is spread over half of interval_ms, or takes longer if the rate
 * limit requires it.
 *
 * A volume in which a reader has met damage comes first, at the full rate, even if regular passes
 * are turned off. A volume that fails becomes VOLUME_DAMAGED: see repair.h. Only the history's
 * thread calls these functions.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_SCRUB_H
#define TIERKV_HISTORY_UPKEEP_SCRUB_H

#include "base/rate.h"
#include "history/period.h"

/* The scrubber's state. The owner sets interval_ms (0: no passes) and `rate`. */
struct scrub {
    uint64_t interval_ms;
    struct rate rate;
    /* The earliest times for the next pass, its next step, and the next step in a volume in which a
     * reader has met damage. */
    uint64_t pass_at_ms, step_at_ms, doubt_at_ms;
    uint64_t pass_bytes; /* The size of the pass in progress; 0: there is none */
    uint64_t bytes_total;
};

/* Returns when scrub_step next has work. Set `has_doubt` if a volume is VOLUME_DOUBTED. */
uint64_t scrub_due_ms(const struct scrub *scrub, bool has_doubt);
/* Verifies one piece of a volume. Returns true if a pass has begun: the owner should then check its
 * other files. */
bool scrub_step(struct scrub *scrub, struct period *present, uint64_t now_ms);

#endif
