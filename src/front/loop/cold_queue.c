/* Schedules the requests that list keys ("lists") and must read the cold tier's disk. A list reads
 * its result in batches, called pages. A "lane" is a queue of lists of similar cost, and a "ticket"
 * is one list's place in a lane. A list may read once its ticket is granted. cold_queue.h describes
 * the policy. */
#include "front/loop/cold_queue.h"

#include "base/container.h"

#include <pthread.h>
#include <stdlib.h>

/* If reading a page takes at least this long, the disk is saturated, and the lane reduces its
 * concurrency. */
#define PAGE_QUICK_MS 100
/* The total number of granted tickets is limited to one for each TICKET_BYTES of the memory budget.
 * A lane's first ticket is granted regardless. */
#define TICKET_BYTES (8u << 20)

static const size_t lane_seeks_max[] = {32, 256, 2048, SIZE_MAX};
#define LANES (sizeof(lane_seeks_max) / sizeof(*lane_seeks_max))

struct cold_lane {
    h2o_linklist_t waiting; /* The tickets that are not granted yet, oldest first */
    size_t n_taken;
    size_t n_further; /* How many tickets the lane may grant in addition to its first */
};

struct cold_queue {
    pthread_mutex_t mutex;
    void (*granted)(struct cold_ticket *ticket);
    size_t n_taken, n_max;
    struct cold_lane lanes[LANES];
};

struct cold_queue *cold_queue_new(size_t budget_bytes, void (*granted)(struct cold_ticket *ticket))
{
    struct cold_queue *queue = calloc(1, sizeof(*queue));

    if (queue != NULL) {
        pthread_mutex_init(&queue->mutex, NULL);
        queue->granted = granted;
        queue->n_max = budget_bytes / TICKET_BYTES;
        for (size_t i = 0; i < LANES; i++) {
            h2o_linklist_init_anchor(&queue->lanes[i].waiting);
        }
    }
    return queue;
}

void cold_queue_free(struct cold_queue *queue)
{
    if (queue != NULL) {
        pthread_mutex_destroy(&queue->mutex);
        free(queue);
    }
}

static struct cold_ticket *ticket_at(h2o_linklist_t *link)
{
    return container_of(link, struct cold_ticket, in_lane);
}

/* Moves the newest waiting ticket to the front of the lane. */
static void newest_advance(struct cold_lane *lane)
{
    h2o_linklist_t *newest = lane->waiting.prev;

    if (newest != lane->waiting.next) {
        ticket_at(newest)->has_overtaken = true;
        h2o_linklist_unlink(newest);
        h2o_linklist_insert(lane->waiting.next, newest);
    }
}

/* Grants as many waiting tickets as the limits allow. The caller holds the mutex. */
static void lane_serve(struct cold_queue *queue, struct cold_lane *lane)
{
    while (!h2o_linklist_is_empty(&lane->waiting) && lane->n_taken <= lane->n_further &&
           (lane->n_taken == 0 || queue->n_taken < queue->n_max)) {
        struct cold_ticket *ticket = ticket_at(lane->waiting.next);
        h2o_linklist_unlink(&ticket->in_lane);
        lane->n_taken++;
        queue->n_taken++;
        ticket->is_granted = true;
        queue->granted(ticket);
    }
    /* Lower the lane's limit on granted tickets to about the number in use, so that a high limit
     * is not kept for the next burst of lists, which may need many more disk seeks than the recent
     * ones. */
    lane->n_further = lane->n_further < lane->n_taken ? lane->n_further : lane->n_taken;
}

void cold_ticket_ask(struct cold_queue *queue, struct cold_ticket *ticket, size_t seeks)
{
    size_t i = 0;

    while (i < LANES - 1 && seeks > lane_seeks_max[i]) {
        i++;
    }
    pthread_mutex_lock(&queue->mutex);
    ticket->lane = &queue->lanes[i];
    h2o_linklist_insert(&ticket->lane->waiting, &ticket->in_lane);
    lane_serve(queue, ticket->lane);
    pthread_mutex_unlock(&queue->mutex);
}

void cold_ticket_pace(struct cold_queue *queue, const struct cold_ticket *ticket, uint64_t page_ms)
{
    struct cold_lane *lane = ticket->lane;

    pthread_mutex_lock(&queue->mutex);
    lane->n_further = page_ms < PAGE_QUICK_MS ? lane->n_further + 1 : lane->n_further / 2;
    lane_serve(queue, lane);
    pthread_mutex_unlock(&queue->mutex);
}

void cold_ticket_leave(struct cold_queue *queue, struct cold_ticket *ticket, bool is_given_up)
{
    pthread_mutex_lock(&queue->mutex);
    if (atomic_exchange(&ticket->is_granted, false)) {
        ticket->lane->n_taken--;
        queue->n_taken--;
        if (is_given_up && !ticket->has_overtaken) {
            newest_advance(ticket->lane);
        }
        lane_serve(queue, ticket->lane);
    } else {
        h2o_linklist_unlink(&ticket->in_lane);
    }
    ticket->lane = NULL;
    ticket->has_overtaken = false;
    pthread_mutex_unlock(&queue->mutex);
}
