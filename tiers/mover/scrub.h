/* Scrubbing verifies the stored data in the background, in repeated passes. This module scrubs the
 * cold segments, and alternates with the scrubber of the warm tier (scrub_warm.h). Mover thread
 * only. */
#ifndef TIERS_MOVER_SCRUB_H
#define TIERS_MOVER_SCRUB_H

#include "base/rate.h"

#include <stdint.h>

struct cold_scan;
struct mover;

struct mover_scrub {
    struct rate rate;       /* Rate limit that both scrubbers share */
    bool warm_turn;         /* The warm scrubber had priority in the last step */
    struct cold_scan *scan; /* Open scan of `segment`; NULL between two segments */
    uint64_t segment;       /* Id of the current or last scrubbed segment */
    uint64_t first;         /* The pass began after this segment id, and ends with it */
    bool wrapped;           /* The pass has wrapped around to the lowest id */
    uint64_t pass_ms;       /* Start time of the current or next pass */
};

void mover_scrub_open(struct mover *mover);
void mover_scrub_close(struct mover *mover);
/* Does one step of either scrubber, if a step is due. Returns whether it did. */
bool mover_scrub_step(struct mover *mover);
/* Returns the milliseconds until the rate limit allows the next step. */
uint64_t mover_scrub_wait_ms(struct mover *mover, uint64_t now_ms);

/* Charges bytes that either scrubber has read to the shared rate limit. */
void mover_scrub_pay(struct mover *mover, uint64_t bytes);
/* Returns the start time of a scrubber's next pass, given the start `pass_ms` of its last pass. */
uint64_t mover_scrub_next_ms(const struct mover *mover, uint64_t pass_ms);

#endif
