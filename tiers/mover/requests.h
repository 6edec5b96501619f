/* Passes requests from other threads to the mover thread, and lets the mover sleep until a request
 * arrives. */
#ifndef TIERS_MOVER_REQUESTS_H
#define TIERS_MOVER_REQUESTS_H

#include "cold/cold.h"

#include <stdint.h>

struct mover;

/* The pending requests. The mutex of the mover's thread guards all fields. Callers of mover_flush
 * wait on that thread's condition variable. */
struct mover_requests {
    bool woken;
    bool ready_wanted;
    /* A flush was requested without waiting for it (mover_flush_soon). A successful flush clears
     * this flag. */
    bool flush_soon;
    /* Each call of mover_flush takes a numbered ticket. flush_wanted is the last ticket taken, and
     * flush_done the last ticket answered. */
    uint64_t flush_wanted;
    uint64_t flush_done;
    uint64_t flush_goal; /* Log index that must be durable for the last ticket */
    bool limit_abandoned;
    /* The callers of mover_flush must wait, because the program does not yet allow flushing up to
     * flush_goal (see tiers_flush_limit). */
    bool flush_held_back;
    int flush_status;
    /* Number of reads that have met damage and are not logged yet. damaged_location belongs to the
     * first of them. */
    uint64_t damaged;
    struct cold_location damaged_location;
    uint64_t tell_ms;     /* Earliest time for the next log event about damage */
    bool has_met_segment; /* A damaged cold segment was reported since the mover's last step */
};

/* The functions below are for the mover thread. mover.h has the functions for other threads. */

/* Sleeps until a request arrives, but at most `ms_max` milliseconds, which may be 0. Returns false
 * if the thread must end. */
bool mover_requests_await(struct mover *mover, uint64_t ms_max);
/* Whether long work should yield: a caller waits for a flush, or the mover or the engine is
 * stopping. */
bool mover_is_called(struct mover *mover);

/* Whether a thread waits in mover_flush for a flush that is allowed now. Stores the last ticket in
 * *ret_ticket; pass it to mover_flush_answer after the flush. */
bool mover_flush_wanted(struct mover *mover, uint64_t *ret_ticket);
/* Whether a flush should ignore the flush interval: writes are blocked, or tiers_flush_soon was
 * called since the last flush. */
bool mover_flush_urgent(struct mover *mover);
/* Whether the callers of mover_flush must keep waiting, because flush_goal is not durable yet. If
 * tiers_flush_limit is the cause, mover_flush_wanted ignores them until the limit changes. */
bool mover_flush_held_back(struct mover *mover);
/* Gives the result of a flush to the callers up to `ticket`. The flush must have begun after that
 * ticket was read. Also calls on_ready if blocked writes may go on. */
void mover_flush_answer(struct mover *mover, uint64_t ticket, int status);

/* Reports the damage that readers have met, at most once a second. */
void mover_damage_tell(struct mover *mover);

#endif
