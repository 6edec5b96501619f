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

/* Checks that the index still has this version of the key, and that its value is cold. Returns 1 if
 * so, 0 if not, or a negative error. The cold location is not compared, because the digest covers
 * the value and all metadata. */
static int record_is_cold(struct warm_write *write, const struct tiers_record *record)
{
    struct warm_item item;
    int error =
        warm_write_get(write, record->space, tiers_record_key(record), record->key_len, &item);
    if (error) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    return item.cold && item.digest == tiers_record_digest(record) &&
           item.meta.mod_revision == tiers_record_meta(record)->mod_revision;
}

/* Promotes the records that are still cold, in one transaction. The records must be in key order. A
 * key may occur twice, but is written only once. */
static int records_write(struct tiers *tiers, const struct tiers_record *const *records, size_t n)
{
    struct warm_write *write = NULL;
    const struct tiers_record *written = NULL;
    uint64_t keys = 0, bytes = 0;
    int error = warm_write_begin(tiers->warm, &write);
    if (error) {
        return error;
    }
    warm_write_cause_set(write, WARM_CAUSE_PROMOTION);
    for (size_t i = 0; i < n && error == 0; i++) {
        const bool is_repeated =
            written != NULL && record_key_equals(records[i], written->space,
                                                 tiers_record_key(written), written->key_len);
        if (is_repeated) {
            continue;
        }
        error = record_is_cold(write, records[i]);
        if (error > 0) {
            written = records[i];
            error = warm_put_record(write, written);
            keys++;
            bytes += written->value_len;
        }
    }
    if (error || keys == 0) {
        warm_write_abort(write);
        return error;
    }
    error = warm_write_commit(write);
    if (error) {
        return error;
    }
    engine_count(&tiers->counters.promoted_warm_keys, keys);
    engine_count(&tiers->counters.promoted_warm_bytes, bytes);
    for (size_t i = 0; i < n; i++) {
        mover_promoted_note(tiers, records[i]);
    }
    return 0;
}

static void first_remove(struct fetched_queue *queue, size_t n)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += queue->records[i]->charge;
        tiers_record_release(queue->records[i]);
    }
    pthread_mutex_lock(&queue->mutex);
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
    dirty_records_sort(queue->records, n);
    const int error = records_write(tiers, queue->records, n);
    if (error) {
        mover_index_failed(mover, error, "cold values could not be promoted");
        queue->retry_ms = engine_now_ms(tiers) + RETRY_MS;
    }
    first_remove(queue, n);
    fetcher_wake(tiers->fetcher);
    return error ? 0 : n;
}
