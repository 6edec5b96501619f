/* Defragmentation on request: see include/tiers/defragment.h. */
#ifndef TIERS_MOVER_DEFRAGMENT_H
#define TIERS_MOVER_DEFRAGMENT_H

#include <stdbool.h>
#include <stdint.h>

struct mover;

/* A round goes through the phases in this order, and then back to DEFRAGMENT_IDLE. */
enum defragment_phase {
    DEFRAGMENT_IDLE,
    DEFRAGMENT_FLUSH,
    DEFRAGMENT_ORDER,
    DEFRAGMENT_COLD,
    DEFRAGMENT_WARM
};

/* All zeros at first. */
struct mover_defragment {
    /* The mover's mutex guards these. The tickets are the last ones of their kind. */
    uint64_t ticket_wanted, ticket_begun, ticket_answered;
    int answer;
    uint64_t stepped_ms; /* When the mover last looked at the work */

    /* Mover thread */
    enum defragment_phase phase;
    uint64_t flush_goal, durable_seen; /* Log indexes */
    uint64_t free_ms;                  /* When nothing held the round up */
    int failure;                       /* The first one of the round */
};

/* Mover thread. Does one step, if a round is wanted or under way. True: there is more to do at once. */
bool mover_defragment_step(struct mover *mover);

#endif
