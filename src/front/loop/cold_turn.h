/* Turns of lists at the cold disk, for all loops of a server. Any thread.
 *
 * Lists that share a hard disk evenly all end late. So they wait in lanes, by their cost, and each lane serves one
 * at a time, in the order of arrival. The lanes share the disk, so that long and short lists never starve each other.
 * While pages come back quickly, as from an SSD, a lane serves more lists at a time.
 *
 * In a long lane the oldest list has the least time left, so that none might ever finish. So after one that was given up
 * in its turn, the newest comes next, and then the oldest again.
 *
 * A turn belongs to a request, so requests_in_flight_max and request_timeout bound the lanes. */
#ifndef TIERKV_FRONT_LOOP_COLD_TURN_H
#define TIERKV_FRONT_LOOP_COLD_TURN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <h2o/linklist.h>

/* Part of a larger struct. Begins as zeros. */
struct cold_turn {
    atomic_bool has_come;
    bool has_overtaken;
    struct cold_lane *lane; /* NULL: it is not asked for */
    h2o_linklist_t in_lane;
};

/* `budget_bytes`: the memory for requests. `came` tells of each turn that has come: on any thread, and under a lock.
 * NULL: out of memory. */
struct cold_turns *cold_turns_new(size_t budget_bytes, void (*came)(struct cold_turn *turn));
void cold_turns_free(struct cold_turns *turns);

/* For a list that needs at most about so many seeks. */
void cold_turn_ask(struct cold_turns *turns, struct cold_turn *turn, size_t seeks);
/* A page of this turn has read the disk, and has taken so long. */
void cold_turn_pace(struct cold_turns *turns, const struct cold_turn *turn, uint64_t page_ms);
/* Ends the turn, or the wait for it. */
void cold_turn_leave(struct cold_turns *turns, struct cold_turn *turn, bool is_given_up);

#endif
