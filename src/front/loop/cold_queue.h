/* Queues list requests for the cold disk, across all event loops of a server. Thread-safe.
 *
 * If many lists share a hard disk evenly, all of them finish late. So lists are sorted by cost into
 * queues, called lanes. Each lane serves one list at a time, in the order of arrival. The lanes run
 * in parallel, so long and short lists never starve each other. While pages are read quickly, as
 * from an SSD, a lane serves more lists at a time.
 *
 * In a long queue the oldest list is closest to its timeout, so in strict order every list might
 * time out. Therefore, after a list is abandoned while it reads, the newest list goes next, and
 * then the oldest again.
 *
 * Each ticket belongs to a request, so requests_in_flight_max and request_timeout bound the lanes.
 */
#ifndef TIERKV_FRONT_LOOP_COLD_QUEUE_H
#define TIERKV_FRONT_LOOP_COLD_QUEUE_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <h2o/linklist.h>

/* The place of one list request in a queue (lane) for the cold disk. The owner embeds this struct
 * and initializes it with zeros. */
struct cold_ticket {
    atomic_bool is_granted;
    bool has_overtaken;
    struct cold_lane *lane; /* NULL while the ticket is not in the queue */
    h2o_linklist_t in_lane;
};

/* Creates the queue, or returns NULL if out of memory. `budget_bytes` is the memory budget for
 * requests. The callback `granted` reports each granted ticket; it may run on any thread, with the
 * queue's mutex held. */
struct cold_queue *cold_queue_new(size_t budget_bytes, void (*granted)(struct cold_ticket *ticket));
void cold_queue_free(struct cold_queue *queue);

/* Queues the ticket of a list. `seeks` is a rough upper bound of its disk seeks, and selects the
 * lane. */
void cold_ticket_ask(struct cold_queue *queue, struct cold_ticket *ticket, size_t seeks);
/* Reports that the list request that holds `ticket` has read one batch of results from disk in
 * `page_ms`. This adjusts how many lists its lane serves at a time. */
void cold_ticket_pace(struct cold_queue *queue, const struct cold_ticket *ticket, uint64_t page_ms);
/* Takes the ticket out of the queue, granted or not. `is_given_up` means that the list request
 * ended before it was complete, for example by a timeout. */
void cold_ticket_leave(struct cold_queue *queue, struct cold_ticket *ticket, bool is_given_up);

#endif
