/* Schedules the scrubber that verifies the warm tier's file in the background, in repeated passes.
 * Mover thread only. */
#ifndef TIERS_MOVER_SCRUB_WARM_H
#define TIERS_MOVER_SCRUB_WARM_H

#include <stdint.h>

struct mover;
struct warm_scrub;

struct mover_scrub_warm {
    struct warm_scrub *pass; /* The running pass, or NULL */
    uint64_t pass_ms;        /* Start time of the current or next pass */
    /* A report of damage in the index triggers an extra pass. These fields hold the number of
     * reports handled so far, the earliest time for the next extra pass, and the pause between
     * extra passes. */
    uint64_t findings_seen, hurry_ms, hurry_pause_ms;
    unsigned read_errors; /* Number of consecutive failed reads */
    uint64_t retry_ms;
};

void mover_scrub_warm_open(struct mover *mover);
void mover_scrub_warm_close(struct mover *mover);
/* Verifies a few more pages, if a step is due. Returns whether it did. */
bool mover_scrub_warm_step(struct mover *mover);

#endif
