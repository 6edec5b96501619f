/* A queue of cold values that the fetcher thread has read, and that the mover (the engine's thread
 * for background writes) writes to the warm tier.
 *
 * The fetcher only appends. So the mover can sort and read the records at the front without holding
 * the mutex.
 */
#include "fetcher/fetched_queue.h"

#include "fetcher/fetcher.h"
#include "mover/private.h"

#include <assert.h>
#include <string.h>

#define RETRY_MS 2000

void fetched_queue_open(struct fetched_queue *queue)
{
    pthread_mutex_init(&queue->mutex, NULL);
}

void fetched_queue_close(struct fetched_queue *queue)
{
    for (size_t i = 0; i < queue->n; i++) {
        tiers_record_release(queue->records[i]);
    }
    pthread_mutex_destroy(&queue->mutex);
}

/* ---- Functions for the fetcher thread ---- */

bool fetched_queue_have_room(struct fetched_queue *queue, size_t n)
{
    pthread_mutex_lock(&queue->mutex);
    const bool have_room =
        queue->n + n <= FETCHED_QUEUE_MAX && queue->bytes < FETCHED_QUEUE_BYTES_MAX;
    pthread_mutex_unlock(&queue->mutex);
    return have_room;
}

bool fetched_queue_are_done(struct fetched_queue *queue)
{
    return fetched_queue_have_room(queue, FETCHED_QUEUE_MAX);
}

void fetched_queue_add(struct fetched_queue *queue, const struct tiers_record *record)
{
    tiers_record_retain(record);
    pthread_mutex_lock(&queue->mutex);
    assert(queue->n < FETCHED_QUEUE_MAX);
    queue->records[queue->n++] = record;
    queue->bytes += record->charge;
    pthread_mutex_unlock(&queue->mutex);
}

void fetched_queue_hand_over(struct fetched_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    queue->n_ready = queue->n;
    pthread_mutex_unlock(&queue->mutex);
}

/* ---- Functions for the mover thread ---- */

static void first_remove(struct fetched_queue *queue, size_t n)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += queue->records[i]->charge;
        tiers_record_release(queue->records[i]);
    }
    pthread_mutex_lock(&queue->mutex);
    assert(n <= queue->n_ready && queue->n_ready <= queue->n && bytes <= queue->bytes);
    queue->n -= n;
    queue->n_ready -= n;
    queue->bytes -= bytes;
    memmove(queue->records, queue->records + n, queue->n * sizeof(const struct tiers_record *));
    pthread_mutex_unlock(&queue->mutex);
}

size_t fetched_queue_promote(struct fetched_queue *queue, struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    pthread_mutex_lock(&queue->mutex);
    const size_t n = queue->n_ready;
    pthread_mutex_unlock(&queue->mutex);
    if (n == 0 || engine_now_ms(tiers) < queue->retry_ms) {
        return 0;
    }
    const int error = mover_records_promote(tiers, queue->records, n, &(uint64_t){UINT64_MAX});
    if (error) {
        mover_index_failed(mover, error, "cold values could not be promoted");
        queue->retry_ms = engine_now_ms(tiers) + RETRY_MS;
    }
    first_remove(queue, n);
    fetcher_wake(tiers->fetcher);
    return error ? 0 : n;
}
