/* The mover's part of defragmentation, which frees unused space on both disks on request.
 * include/tiers/defragment.h has the public interface. */
#ifndef TIERS_MOVER_DEFRAGMENT_H
#define TIERS_MOVER_DEFRAGMENT_H

#include <stdint.h>

struct mover;

/* One defragmentation (a "round") goes through the phases in this order, and then back to
 * DEFRAGMENT_IDLE. */
enum defragment_phase {
    DEFRAGMENT_IDLE,
    DEFRAGMENT_FLUSH,
    DEFRAGMENT_ORDER,
    DEFRAGMENT_COLD,
    DEFRAGMENT_WARM
};

/* State of defragmentation. Initialize it with zeros. */
struct mover_defragment {
    /* The mover's mutex guards this group of fields. A ticket is the serial number of a request.
     * These are the last tickets that were issued, begun and answered. */
    uint64_t ticket_wanted, ticket_begun, ticket_answered;
    int answer;
    uint64_t stepped_ms; /* Time of the mover's last step, to detect a hang */

    /* Only the mover thread uses the fields below. */
    enum defragment_phase phase;
    /* DEFRAGMENT_FLUSH waits until the changes up to the log index flush_goal are on disk.
     * durable_seen is the log index that was on disk at the previous step, and serves to detect
     * progress. */
    uint64_t flush_goal, durable_seen;
    uint64_t free_ms; /* Last time at which the round was not blocked */
    int failure;      /* First error of the round, or 0 */
};

/* Does one step of defragmentation, if a round is requested or under way. Returns true if there is
 * more to do at once. Mover thread only. */
bool mover_defragment_step(struct mover *mover);

#endif
