/* Makes list requests take turns at the cold disk, across all event loops of a server. Thread-safe.
 *
 * If many lists share a hard disk evenly, all of them finish late. So lists are sorted by cost into
 * queues, called lanes. Each lane serves one list at a time, in the order of arrival. The lanes run
 * in parallel, so long and short lists never starve each other. While pages are read quickly, as
 * from an SSD, a lane serves more lists at a time.
 *
 * In a long queue the oldest list is closest to its timeout, so in strict order every list might
 * time out. Therefore, after a list is abandoned during its turn, the newest list goes next, and
 * then the oldest again.
 *
 * Each turn belongs to a request, so requests_in_flight_max and request_timeout bound the lanes.
 */
#ifndef TIERKV_FRONT_LOOP_COLD_TURN_H
#define TIERKV_FRONT_LOOP_COLD_TURN_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <h2o/linklist.h>

/* The place of one list request in a queue (lane) for the cold disk. The owner embeds this struct
 * and initializes it with zeros. */
struct cold_turn {
    atomic_bool has_come;
    bool has_overtaken;
    struct cold_lane *lane; /* NULL if no turn is requested or held */
    h2o_linklist_t in_lane;
};

/* Creates the scheduler, or returns NULL if out of memory. `budget_bytes` is the memory budget for
 * requests. The callback `came` reports each granted turn; it may run on any thread, with the
 * scheduler's mutex held. */
struct cold_turns *cold_turns_new(size_t budget_bytes, void (*came)(struct cold_turn *turn));
void cold_turns_free(struct cold_turns *turns);

/* Requests a turn for a list. `seeks` is a rough upper bound of its disk seeks, and selects the
 * lane. */
void cold_turn_ask(struct cold_turns *turns, struct cold_turn *turn, size_t seeks);
/* Reports that the list request that holds `turn` has read one batch of results from disk in
 * `page_ms`. This adjusts how many lists its lane serves at a time. */
void cold_turn_pace(struct cold_turns *turns, const struct cold_turn *turn, uint64_t page_ms);
/* Releases the turn, or stops waiting for it. `is_given_up` means that the list request ended
 * before it was complete, for example by a timeout. */
void cold_turn_leave(struct cold_turns *turns, struct cold_turn *turn, bool is_given_up);

#endif
