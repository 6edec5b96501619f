/* A queue of cold values that the fetcher thread has read, and that the mover thread writes to the
 * warm tier.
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

void fetched_queue_open(struct fetched_queue *lifts)
{
    pthread_mutex_init(&lifts->mutex, NULL);
}

void fetched_queue_close(struct fetched_queue *lifts)
{
    for (size_t i = 0; i < lifts->n; i++) {
        tiers_record_release(lifts->records[i]);
    }
    pthread_mutex_destroy(&lifts->mutex);
}

/* ---- Functions for the fetcher thread ---- */

bool fetched_queue_have_room(struct fetched_queue *lifts, size_t n)
{
    pthread_mutex_lock(&lifts->mutex);
    const bool have_room =
        lifts->n + n <= FETCHED_QUEUE_MAX && lifts->bytes < FETCHED_QUEUE_BYTES_MAX;
    pthread_mutex_unlock(&lifts->mutex);
    return have_room;
}

bool fetched_queue_are_done(struct fetched_queue *lifts)
{
    return fetched_queue_have_room(lifts, FETCHED_QUEUE_MAX);
}

void fetched_queue_add(struct fetched_queue *lifts, const struct tiers_record *record)
{
    tiers_record_retain(record);
    pthread_mutex_lock(&lifts->mutex);
    assert(lifts->n < FETCHED_QUEUE_MAX);
    lifts->records[lifts->n++] = record;
    lifts->bytes += record->charge;
    pthread_mutex_unlock(&lifts->mutex);
}

void fetched_queue_hand_over(struct fetched_queue *lifts)
{
    pthread_mutex_lock(&lifts->mutex);
    lifts->n_ready = lifts->n;
    pthread_mutex_unlock(&lifts->mutex);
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
    if (error == 0) {
        engine_count(&tiers->counters.promoted_warm_keys, keys);
        engine_count(&tiers->counters.promoted_warm_bytes, bytes);
    }
    return error;
}

static void first_remove(struct fetched_queue *lifts, size_t n)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += lifts->records[i]->charge;
        tiers_record_release(lifts->records[i]);
    }
    pthread_mutex_lock(&lifts->mutex);
    lifts->n -= n;
    lifts->n_ready -= n;
    lifts->bytes -= bytes;
    memmove(lifts->records, lifts->records + n, lifts->n * sizeof(const struct tiers_record *));
    pthread_mutex_unlock(&lifts->mutex);
}

size_t fetched_queue_promote(struct fetched_queue *lifts, struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    pthread_mutex_lock(&lifts->mutex);
    const size_t n = lifts->n_ready;
    pthread_mutex_unlock(&lifts->mutex);
    if (n == 0 || engine_now_ms(tiers) < lifts->retry_ms) {
        return 0;
    }
    dirty_records_sort(lifts->records, n);
    const int error = records_write(tiers, lifts->records, n);
    if (error) {
        mover_index_failed(mover, error, "cold values could not be promoted");
        lifts->retry_ms = engine_now_ms(tiers) + RETRY_MS;
    }
    first_remove(lifts, n);
    fetcher_wake(tiers->fetcher);
    return error ? 0 : n;
}
