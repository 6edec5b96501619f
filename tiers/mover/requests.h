/* What other threads ask of the mover, and its sleep until they do. */
#ifndef TIERS_MOVER_REQUESTS_H
#define TIERS_MOVER_REQUESTS_H

#include "cold/cold.h"

#include <stdbool.h>
#include <stdint.h>

struct mover;

/* The lock of the mover's thread guards all of it. Callers of mover_flush wait there, too. */
struct mover_requests {
    bool woken;
    bool ready_wanted;
    bool flush_soon;       /* Until a flush has succeeded */
    uint64_t flush_wanted; /* mover_flush tickets: last one taken, last one answered */
    uint64_t flush_done;
    uint64_t flush_goal; /* Log index that must be durable for the last ticket */
    bool limit_abandoned;
    bool flush_held_back; /* The callers wait for a higher tiers_flush_limit */
    int flush_status;
    uint64_t damaged; /* Damaged reads since the last event, and the place of the first */
    struct cold_location damaged_location;
    uint64_t tell_ms;     /* The next event comes no earlier */
    bool has_met_segment; /* A damaged one, since the mover's last step */
};

/* These are for the mover thread. mover.h has the functions for other threads. */

/* Sleeps until a request comes, at most `ms_max`; 0: not at all. False: the thread shall end. */
bool mover_requests_await(struct mover *mover, uint64_t ms_max);
/* Whether a caller waits for a flush, or for the mover's end. */
bool mover_is_called(struct mover *mover);

/* Whether a caller waits for a flush. `ret_ticket` is for mover_flush_answer. */
bool mover_flush_wanted(struct mover *mover, uint64_t *ret_ticket);
/* Whether an applier waits, or a caller of tiers_flush_soon has come since the last flush. */
bool mover_flush_urgent(struct mover *mover);
/* Whether callers must wait on, because a flush has not reached their groups. While tiers_flush_limit
 * is the reason, they do not count as waiting for a flush. */
bool mover_flush_held_back(struct mover *mover);
/* A flush has ended that began after the ticket was read. Answers its callers, and calls on_ready
 * if an applier waits and may go on. */
void mover_flush_answer(struct mover *mover, uint64_t ticket, int status);

/* Reports the damage that readers have met, at most once a second. */
void mover_damage_tell(struct mover *mover);

#endif
