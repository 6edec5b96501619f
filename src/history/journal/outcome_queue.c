/* A bounded queue of entries' outcomes, as a linked list (outcome_queue.h).
 *
 * history.h defines the terms.
 */
#include "history/journal/outcome_queue.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct outcome_queue_item *outcome_queue_item_new(uint64_t index, const void *outcome, size_t bytes)
{
    struct outcome_queue_item *queued = malloc(sizeof(*queued) + bytes);
    if (queued != NULL) {
        *queued = (struct outcome_queue_item){.index = index, .bytes = bytes};
        memcpy(queued->outcome, outcome, bytes);
    }
    return queued;
}

void outcome_queue_init(struct outcome_queue *queue)
{
    *queue = (struct outcome_queue){.end = &queue->first};
}

void outcome_queue_clear(struct outcome_queue *queue)
{
    /* Taking an outcome drops all earlier ones. */
    free(outcome_queue_take(queue, UINT64_MAX));
}

bool outcome_queue_add(struct outcome_queue *queue, struct outcome_queue_item *queued, bool needed)
{
    assert(queue->first == NULL ? queue->end == &queue->first
                                : queue->first->index < queued->index);
    size_t bytes = queue->bytes + sizeof(*queued) + queued->bytes;
    if (bytes > (needed ? OUTCOME_QUEUE_BYTES_MAX : OUTCOME_QUEUE_BYTES_MAX / 2)) {
        return false;
    }
    queued->next = NULL;
    *queue->end = queued;
    queue->end = &queued->next;
    queue->bytes = bytes;
    return true;
}

struct outcome_queue_item *outcome_queue_take(struct outcome_queue *queue, uint64_t index)
{
    while (queue->first != NULL && queue->first->index <= index) {
        struct outcome_queue_item *first = queue->first;
        queue->first = first->next;
        queue->end = first->next == NULL ? &queue->first : queue->end;
        queue->bytes -= sizeof(*first) + first->bytes;
        assert((queue->first == NULL) == (queue->bytes == 0));
        if (first->index == index) {
            return first;
        }
        free(first);
    }
    return NULL;
}

void outcome_queue_put_back(struct outcome_queue *queue, struct outcome_queue *earlier)
{
    if (earlier->first == NULL) {
        return;
    }
    assert(earlier->first->index < outcome_queue_first_index(queue));
    *earlier->end = queue->first;
    queue->end = queue->first == NULL ? earlier->end : queue->end;
    queue->first = earlier->first;
    queue->bytes += earlier->bytes;
    outcome_queue_init(earlier);
}

uint64_t outcome_queue_first_index(const struct outcome_queue *queue)
{
    return queue->first != NULL ? queue->first->index : UINT64_MAX;
}
