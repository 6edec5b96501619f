/* Reads that have to wait: for a thread of the pool, which looks into the warm tier, or for the
 * cold disk. Such a read is an *operation*, and each wait is one of its *steps*.
 *
 * An operation copies the key and goes to the pool or to the cold reader. Completed operations are
 * first collected, then answered, because a caller's `done` may start and cancel other reads. If
 * the pool finds that the value is cold, the operation goes on to the cold reader. If compaction
 * moved the record before it was read (TIERS_STALE), the look-up starts again in the hot tier.
 *
 * A client's cold value may have been read ahead, or may be read together with its neighbours
 * (fetcher/read_ahead.h). Either completes the operation as a read from the cold disk does.
 *
 * An operation that meets a damaged value is parked until the attempt to repair it has ended.
 *
 * The SSD and the cold disk each have their own limit on operations, so that a slow disk does not
 * block reads from the other disk.
 *
 * Failures: TIERS_BUSY at such a limit. Errors of the tiers are passed on.
 */
#include "reader/private.h"

#include "base/container.h"
#include "fetcher/read_ahead.h"
#include "repair/damage.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

/* A read looks its key up again if compaction has moved the cold record. This limits the number of
 * these attempts. Even two moves during one read are unusual. */
#define ATTEMPTS_MAX 8

/* Returns the size of the reader's array of operations: the limits of both disks, plus one. The
 * extra operation is needed because an operation is taken before its limit is checked. */
static size_t operations_max(const struct tiers_reader *reader)
{
    return 2 * (size_t)reader->tiers->options.read_depth_max + 1;
}

int reader_operations_make(struct tiers_reader *reader)
{
    reader->completed_tail = &reader->completed;
    reader->operations = calloc(operations_max(reader), sizeof(*reader->operations));
    return reader->operations == NULL ? TIERS_NO_MEMORY : 0;
}

static struct reader_operation *operation_take(struct tiers_reader *reader)
{
    struct reader_operation *operation = reader->free;
    if (operation != NULL) {
        reader->free = operation->next;
    } else {
        assert(reader->n_used < operations_max(reader));
        operation = &reader->operations[reader->n_used++];
        operation->reader = reader;
    }
    return operation;
}

static void disk_slot_release(struct reader_operation *operation)
{
    if (operation->n_taken != NULL) {
        --*operation->n_taken;
        operation->n_taken = NULL;
    }
}

/* Counts the operation against the limit of the disk that `stage` uses. Returns false if that limit
 * is reached. */
static bool disk_slot_take(struct reader_operation *operation, enum reader_stage stage)
{
    struct tiers_reader *reader = operation->reader;
    size_t *n_taken = stage == READER_STAGE_WARM ? &reader->n_warm : &reader->n_cold;
    disk_slot_release(operation);
    reader->tier = stage == READER_STAGE_WARM ? TIERS_TIER_WARM : TIERS_TIER_COLD;
    if (*n_taken == reader->tiers->options.read_depth_max) {
        return false;
    }
    ++*n_taken;
    operation->n_taken = n_taken;
    return true;
}

static void operation_free(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    assert(operation->record == NULL);
    disk_slot_release(operation);
    operation->read = NULL;
    operation->next = reader->free;
    reader->free = operation;
}

static void operation_complete(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    operation->next = NULL;
    *reader->completed_tail = operation;
    reader->completed_tail = &operation->next;
}

/* ---- Submitting the steps of an operation ---- */

/* Looks the operation's key up in the warm tier. Runs on a thread of the pool. */
static void warm_run(struct reader_job *job, struct warm_read *snapshot)
{
    struct reader_operation *operation = container_of(job, struct reader_operation, job);
    operation->status = warm_read_begin(snapshot);
    if (operation->status == 0) {
        operation->status = reader_warm_get(snapshot, &operation->query, true, &operation->record,
                                            &operation->item);
        warm_read_end(snapshot);
    }
}

/* Prepares the cold segment for the operation's read, which may block on the cold disk. Runs on a
 * thread of the pool. */
static void prepare_run(struct reader_job *job, struct warm_read *)
{
    struct reader_operation *operation = container_of(job, struct reader_operation, job);
    operation->status =
        cold_segment_prepare(operation->reader->tiers->cold, operation->item.location.segment);
}

static void warm_returned(struct reader_job *job)
{
    operation_complete(container_of(job, struct reader_operation, job));
}

/* Completion callback of a cold read; runs inside cold_reader_reap. Makes the record and queues the
 * operation as completed. The caller is answered later. */
static void cold_done(void *owner, int status, const struct cold_item *item)
{
    struct reader_operation *operation = owner;
    if (status == 0 && operation->read != NULL) {
        status = reader_record_make(&operation->query, &operation->item, item->value,
                                    item->value_len, &operation->record);
    }
    operation->status = status;
    operation_complete(operation);
}

/* Makes lists give way to a client's read of one key from the cold disk. */
static void cold_get_note(const struct tiers_reader *reader)
{
    struct tiers *tiers = reader->tiers;
    if (!reader->quiet && !reader->unlisted) {
        atomic_store_explicit(&tiers->cold_get_ms, engine_now_ms(tiers), memory_order_relaxed);
    }
}

static int cold_submit(struct reader_operation *operation)
{
    operation->stage = READER_STAGE_COLD;
    cold_get_note(operation->reader);
    return cold_reader_submit(operation->reader->cold_reader, &operation->item.location,
                              operation->query.space, operation->key, operation->query.key_len,
                              operation->item.meta.mod_revision, cold_done, operation);
}

/* Submits the warm look-up to the thread pool. Returns 0, or TIERS_BUSY if the pool has no thread.
 */
static int warm_submit(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    operation->stage = READER_STAGE_WARM;
    operation->job = (struct reader_job){.inbox = &reader->inbox,
                                         .run = warm_run,
                                         .returned = warm_returned,
                                         .page = reader->residency.missing,
                                         .is_direct = reader->residency.is_block_missing &&
                                                      !residency_fits(&reader->tiers->residency)};
    if (!reader_pool_submit(reader->tiers->reader_pool, &operation->job)) {
        return TIERS_BUSY;
    }
    engine_count(&reader->counters.warm_reads_pooled, 1);
    return 0;
}

static int prepare_submit(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    operation->stage = READER_STAGE_PREPARE;
    operation->job = (struct reader_job){
        .inbox = &reader->inbox, .run = prepare_run, .returned = warm_returned, .is_cold = true};
    return reader_pool_submit(reader->tiers->reader_pool, &operation->job) ? 0 : TIERS_BUSY;
}

static struct read_ahead_wish wish_of(const struct reader_operation *operation)
{
    return (struct read_ahead_wish){.key = {operation->key, operation->query.key_len},
                                    .item = &operation->item,
                                    .now_ms = engine_now_ms(operation->reader->tiers)};
}

/* Reads the value together with its neighbours. Failing that, it prepares the segment, so that the
 * operation goes on to read the value alone. Runs on a thread of read_ahead_pool. */
static void widen_run(struct reader_job *job, struct warm_read *snapshot)
{
    struct reader_operation *operation = container_of(job, struct reader_operation, job);
    const struct read_ahead_wish wish = wish_of(operation);
    operation->status = 0;
    operation->record = read_ahead_fetch(operation->reader->tiers->read_ahead, &wish, snapshot);
    if (operation->record == NULL) {
        prepare_run(job, snapshot);
    }
}

static void widen_returned(struct reader_job *job)
{
    struct reader_operation *operation = container_of(job, struct reader_operation, job);
    operation->stage = operation->record != NULL ? READER_STAGE_COLD : READER_STAGE_PREPARE;
    operation_complete(operation);
}

static bool widen_submit(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    operation->stage = READER_STAGE_PREPARE;
    operation->job =
        (struct reader_job){.inbox = &reader->inbox, .run = widen_run, .returned = widen_returned};
    return reader_pool_submit(read_ahead_pool(reader->tiers->read_ahead), &operation->job);
}

/* Whether a client has asked for the operation's key by its name. Peeks, lists and the fetcher have
 * no part in reading ahead. */
static bool is_client_get(const struct reader_operation *operation)
{
    const struct tiers_reader *reader = operation->reader;
    return !operation->quiet && !reader->unlisted && operation->read != &reader->touch &&
           operation->query.space == TIERS_SPACE_USER;
}

/* Gets the operation's cold value by reading ahead, or begins to. Returns false if the value must
 * be read alone. */
static bool ahead_submit(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    struct read_ahead *ahead = reader->tiers->read_ahead;
    if (ahead == NULL || !is_client_get(operation)) {
        return false;
    }
    const struct read_ahead_wish wish = wish_of(operation);
    bool widens = false;
    operation->record = read_ahead_take(ahead, &wish, &widens);
    if (widens) {
        cold_get_note(reader);
        if (!operation->may_wait) {
            return widen_submit(operation);
        }
        operation->record = read_ahead_fetch(ahead, &wish, reader->warm_read);
    }
    if (operation->record == NULL) {
        return false;
    }
    operation->stage = READER_STAGE_COLD;
    operation->status = 0;
    operation_complete(operation);
    (void)eventfd_write(reader->event_fd, 1);
    return true;
}

/* Puts the operation on the list of reads that wait for a repair. The repair may have ended
 * already, so this also wakes the reader to check the list. */
static void operation_park(struct reader_operation *operation)
{
    struct tiers_reader *reader = operation->reader;
    operation->stage = READER_STAGE_REPAIR;
    operation->next = reader->parked;
    reader->parked = operation;
    (void)eventfd_write(reader->event_fd, 1);
}

/* Starts the given stage of the operation. Returns TIERS_PENDING on success, else an error. */
static int stage_submit(struct reader_operation *operation, enum reader_stage stage)
{
    int error = 0;
    if (!disk_slot_take(operation, stage)) {
        error = TIERS_BUSY;
    } else if (stage == READER_STAGE_REPAIR) {
        operation_park(operation);
    } else if (stage == READER_STAGE_WARM) {
        error = warm_submit(operation);
    } else if (ahead_submit(operation)) {
        return TIERS_PENDING;
    } else if (operation->may_wait || cold_segment_is_prepared(operation->reader->tiers->cold,
                                                               operation->item.location.segment)) {
        error = cold_submit(operation);
    } else {
        error = prepare_submit(operation);
    }
    return error == 0 ? TIERS_PENDING : error;
}

/* Handles a `status` that means damage: reports the damage, and takes a repaired copy (0) or waits
 * for the repair (TIERS_PENDING) if possible. Any other status is returned unchanged. */
static int damage_handle(struct reader_operation *operation, int status,
                         const struct tiers_record **ret_record)
{
    struct tiers_reader *reader = operation->reader;
    if (!reader_is_damage(reader, status,
                          operation->stage == READER_STAGE_COLD &&
                              operation->query.awaits_repair)) {
        return status;
    }
    const int failure = status;
    status = reader_damage_meet(reader, &operation->query, &operation->item, ret_record);
    if (status == 0) {
        reader_warm_answered(reader, &operation->query, 0, *ret_record);
    }
    if (status == TIERS_PENDING) {
        return stage_submit(operation, READER_STAGE_REPAIR);
    }
    return status == TIERS_CORRUPT ? failure : status;
}

/* Looks the key up again, and starts the next step if needed. Repeats this if compaction has moved
 * the cold record again. Returns TIERS_BUSY after ATTEMPTS_MAX attempts. */
static int operation_retry(struct reader_operation *operation,
                           const struct tiers_record **ret_record)
{
    int error = TIERS_STALE;
    while (error == TIERS_STALE && operation->attempts < ATTEMPTS_MAX) {
        enum reader_stage stage = READER_STAGE_COLD;
        operation->attempts++;
        error = reader_lookup(operation->reader, &operation->query, operation->may_wait, ret_record,
                              &operation->item, &stage);
        if (error == TIERS_PENDING) {
            error = damage_handle(operation, stage_submit(operation, stage), ret_record);
        }
    }
    return error == TIERS_STALE ? TIERS_BUSY : error;
}

int reader_operation_begin(struct tiers_reader *reader, const struct reader_query *query,
                           enum reader_stage stage, const struct warm_item *item, bool may_wait,
                           struct tiers_read *read, const struct tiers_record **ret_record)
{
    struct reader_operation *operation = operation_take(reader);
    memcpy(operation->key, query->key, query->key_len);
    operation->query = *query;
    operation->query.key = operation->key;
    if (stage != READER_STAGE_WARM) {
        operation->item = *item;
    }
    operation->may_wait = may_wait;
    operation->quiet = reader->quiet;
    operation->attempts = 1;
    operation->read = read;
    int error = damage_handle(operation, stage_submit(operation, stage), ret_record);
    if (error == TIERS_STALE) {
        error = operation_retry(operation, ret_record);
    }
    if (error == TIERS_PENDING) {
        read->operation_ = operation;
    } else {
        operation_free(operation);
    }
    return error;
}

/* ---- Handling completed steps, and answering the caller ---- */

/* Handles a completed step. Returns TIERS_PENDING if another one was started, else the final
 * status. */
static int operation_advance(struct reader_operation *operation,
                             const struct tiers_record **ret_record)
{
    struct tiers_reader *reader = operation->reader;
    int status = operation->status;
    *ret_record = operation->record;
    operation->record = NULL;
    if (operation->stage == READER_STAGE_REPAIR && status == TIERS_CORRUPT) {
        /* The repair has failed. Look the key up again, since it may have a newer version. */
        return operation_retry(operation, ret_record);
    }
    if (operation->stage == READER_STAGE_WARM && status == TIERS_PENDING) {
        status = stage_submit(operation, READER_STAGE_COLD);
    } else if (operation->stage == READER_STAGE_PREPARE) {
        reader->tier = TIERS_TIER_COLD;
        if (status == 0) {
            const int error = cold_submit(operation);
            status = error == 0 ? TIERS_PENDING : error;
        }
    } else if (operation->stage != READER_STAGE_COLD) {
        reader_warm_answered(reader, &operation->query, status, *ret_record);
    } else if (status == 0) {
        reader_cold_answered(reader, &operation->query, *ret_record, &operation->item.location);
    }
    status = damage_handle(operation, status, ret_record);
    if (status == TIERS_STALE) {
        return operation_retry(operation, ret_record);
    }
    return status;
}

/* Handles an operation whose step has completed: frees it if it was cancelled, or starts its next
 * step, or calls the caller's `done`. */
static void operation_finish(struct reader_operation *operation)
{
    struct tiers_read *read = operation->read;
    if (read == NULL) {
        if (operation->record != NULL) {
            tiers_record_release(operation->record);
            operation->record = NULL;
        }
        operation_free(operation);
        return;
    }
    const struct tiers_record *record = NULL;
    struct tiers_reader *reader = operation->reader;
    const bool was_quiet = reader->quiet;
    reader->quiet = operation->quiet;
    int status = operation_advance(operation, &record);
    reader->quiet = was_quiet;
    if (status == TIERS_PENDING) {
        return;
    }
    operation_free(operation);
    read->operation_ = NULL;
    read->done(read, status, record);
}

static void jobs_return(struct reader_job *jobs)
{
    while (jobs != NULL) {
        struct reader_job *next = jobs->next;
        jobs->returned(jobs);
        jobs = next;
    }
}

static void parked_complete(struct tiers_reader *reader)
{
    for (struct reader_operation **at = &reader->parked; *at != NULL;) {
        struct reader_operation *operation = *at;
        const struct tiers_record *copy = NULL;
        operation->status = damage_await(reader->tiers, operation->item.digest, &copy);
        if (operation->status == TIERS_PENDING && operation->read != NULL) {
            at = &operation->next;
            continue;
        }
        *at = operation->next;
        operation->record = (struct tiers_record *)(uintptr_t)copy;
        operation_complete(operation);
    }
}

static void completed_answer(struct tiers_reader *reader)
{
    struct reader_operation *operation;
    while ((operation = reader->completed) != NULL) {
        reader->completed = operation->next;
        if (reader->completed == NULL) {
            reader->completed_tail = &reader->completed;
        }
        operation_finish(operation);
    }
}

void reader_operations_complete(struct tiers_reader *reader)
{
    jobs_return(reader_inbox_take(&reader->inbox));
    cold_reader_reap(reader->cold_reader);
    parked_complete(reader);
    completed_answer(reader);
    reader_ranges_complete(reader);
    /* Sends all cold reads that the callbacks asked for to the disk together. */
    cold_reader_flush(reader->cold_reader);
}

void reader_operations_wait(struct tiers_reader *reader)
{
    cold_reader_wait(reader->cold_reader);
    completed_answer(reader);
}

void reader_operations_close(struct tiers_reader *reader)
{
    reader_ranges_cancel(reader);
    while (reader->inbox.n_away > 0) {
        jobs_return(reader_inbox_wait(&reader->inbox));
    }
    cold_reader_close(reader->cold_reader);
    reader_ranges_free(reader);
    for (struct reader_operation *at = reader->completed; at != NULL; at = at->next) {
        if (at->record != NULL) {
            tiers_record_release(at->record);
        }
    }
}
