/* Scrubbing of the warm tier's file. Mover thread. */
#ifndef TIERS_MOVER_SCRUB_WARM_H
#define TIERS_MOVER_SCRUB_WARM_H

#include <stdbool.h>
#include <stdint.h>

struct mover;
struct warm_scrub;

struct mover_scrub_warm {
    struct warm_scrub *pass; /* NULL: none is active */
    uint64_t pass_ms;        /* Start of the current or next one */
    /* Passes that come early, because others have met damage */
    uint64_t findings_seen, hurry_ms, hurry_pause_ms;
    unsigned read_errors; /* In a row */
    uint64_t retry_ms;
};

void mover_scrub_warm_open(struct mover *mover);
void mover_scrub_warm_close(struct mover *mover);
/* Verifies one more step if it is due. True if it did. */
bool mover_scrub_warm_step(struct mover *mover);

#endif
