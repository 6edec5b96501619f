/* The outcomes of applied entries (command/outcome.h), kept until the history reads those entries.
 *
 * A full queue refuses further outcomes. It has no lock: the history's mutex guards it.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_OUTCOME_QUEUE_H
#define TIERKV_HISTORY_JOURNAL_OUTCOME_QUEUE_H

#include <stddef.h>
#include <stdint.h>

/* The queue's size limit. Optional outcomes, which are added without `needed`, may fill only half
 * of it. */
#define OUTCOME_QUEUE_BYTES_MAX (32u << 20)

struct outcome_queue_item {
    struct outcome_queue_item *next;
    uint64_t index; /* The log index of the outcome's entry */
    size_t bytes;
    unsigned char outcome[];
};

struct outcome_queue {
    struct outcome_queue_item *first, **end; /* Ordered by log index */
    size_t bytes;
};

/* Copies the outcome. Free the copy with free(). NULL: out of memory. */
struct outcome_queue_item *outcome_queue_item_new(uint64_t index, const void *outcome,
                                                  size_t bytes);

/* Initializes an empty queue, which must not move in memory afterwards. */
void outcome_queue_init(struct outcome_queue *queue);
/* Frees all outcomes. The queue can be used again. */
void outcome_queue_clear(struct outcome_queue *queue);
/* Appends an outcome, which the queue then owns. False: there is no room, and the caller keeps it.
 */
bool outcome_queue_add(struct outcome_queue *queue, struct outcome_queue_item *queued, bool needed);
/* Removes and returns the outcome of the entry `index`, or NULL if there is none. The caller frees
 * it. Earlier outcomes are dropped. */
struct outcome_queue_item *outcome_queue_take(struct outcome_queue *queue, uint64_t index);
/* Moves all of `earlier` before the first outcome, even if the queue is then too full. */
void outcome_queue_put_back(struct outcome_queue *queue, struct outcome_queue *earlier);
/* Returns the log index of the first outcome, or UINT64_MAX if the queue is empty. */
uint64_t outcome_queue_first_index(const struct outcome_queue *queue);

#endif
