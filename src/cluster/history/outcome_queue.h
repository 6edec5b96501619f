/* The outcomes of applied entries (command/outcome.h), kept until the history reads those entries.
 *
 * A full queue refuses further outcomes. It has no lock: the history's mutex guards it. */
#ifndef TIERKV_CLUSTER_HISTORY_OUTCOME_QUEUE_H
#define TIERKV_CLUSTER_HISTORY_OUTCOME_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Outcomes that the history can do without may fill the queue to half of this. */
#define OUTCOME_QUEUE_BYTES_MAX (32u << 20)

struct told_outcome {
    struct told_outcome *next;
    uint64_t index; /* Of its entry */
    size_t bytes;
    unsigned char outcome[];
};

struct outcome_queue {
    struct told_outcome *first, **end; /* By index */
    size_t bytes;
};

/* Copies the outcome. Free the copy with free(). NULL: out of memory. */
struct told_outcome *told_outcome_new(uint64_t index, const void *outcome, size_t bytes);

/* The queue must not move afterwards. */
void outcome_queue_init(struct outcome_queue *queue);
/* Frees all outcomes. The queue can be used again. */
void outcome_queue_clear(struct outcome_queue *queue);
/* Appends an outcome, which the queue then owns. False: there is no room, and the caller keeps it. */
bool outcome_queue_add(struct outcome_queue *queue, struct told_outcome *told, bool needed);
/* Takes the entry's outcome, and frees those before it. The caller frees it. NULL: it has none. */
struct told_outcome *outcome_queue_take(struct outcome_queue *queue, uint64_t index);
/* Moves all of `earlier` before the first outcome, even if the queue is then too full. */
void outcome_queue_put_back(struct outcome_queue *queue, struct outcome_queue *earlier);
/* UINT64_MAX: the queue is empty. */
uint64_t outcome_queue_first_index(const struct outcome_queue *queue);

#endif
