/* Group commit: all waiting writes go into one log entry, and only a few entries are in flight at a
 * time. Meanwhile further writes accumulate, so entries grow with the load.
 *
 * A batch holds the operations of one entry. It keeps the entry's index and term, and waits until
 * exactly that entry is applied.
 *
 * Failure: after a loss of leadership, the operations of uncommitted entries return at once with an
 * unknown outcome, because a later leader may still commit them. The operations of committed
 * entries stay, and get their results.
 */
#include "cluster/replica/write/batch.h"

#include "base/array.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/packer.h"
#include "cluster/replica/write/result.h"
#include "cluster/replica/write/throttle.h"
#include "log/log.h"
#include "state/command/compression.h"
#include "state/command/packed_put.h"
#include "state/command/request.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_OPERATIONS_MAX 4096

int batcher_open(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    batcher->batches_end = &batcher->batches;
    if ((batcher->decompressor = command_decompressor_new()) == NULL) {
        return -1;
    }
    if (replica->options.log_compression) {
        batcher->compressor = command_compressor_new();
    }
    return replica->options.log_compression && batcher->compressor == NULL ? -1 : 0;
}

void batcher_close(struct replica *replica)
{
    command_compressor_free(replica->batcher->compressor);
    command_decompressor_free(replica->batcher->decompressor);
    free(replica->batcher->results);
}

void batcher_take(struct replica *replica, struct replica_operation *write)
{
    replica->batcher->hurries = replica->batcher->hurries || operation_is_own(write);
    queue_push(&replica->queue, &replica->batcher->pending, write, OPERATION_PENDING);
}

uint64_t batcher_count(const struct batcher *batcher, bool (*is_like)(const void *, const void *),
                       const void *command)
{
    uint64_t n = 0;
    for (const struct replica_operation *at = batcher->pending.first; at != NULL;
         at = queue_next(at)) {
        n += is_like(at->command, command);
    }
    for (const struct write_batch *batch = batcher->batches; batch != NULL; batch = batch->next) {
        for (size_t i = 0; i < batch->n; i++) {
            n += is_like(batch->operations[i]->command, command);
        }
    }
    return n;
}

/* Returns how many pending writes go into the next entry, and sets *ret_bytes to the size of that
 * entry with plain values. */
static size_t batch_choose(const struct replica *replica, size_t *ret_bytes)
{
    const struct batcher *batcher = replica->batcher;
    size_t n = 0;
    size_t bytes = command_entry_begin_size();
    bool apart = health_deletes_apart(replica);
    size_t bytes_max = brake_piece_bytes(&replica->throttle->proposals);
    if (bytes_max > replica->options.entry_bytes_max) {
        bytes_max = replica->options.entry_bytes_max;
    }
    for (const struct replica_operation *operation = batcher->pending.first;
         operation != NULL && n < BATCH_OPERATIONS_MAX; operation = queue_next(operation)) {
        size_t more = command_entry_item_size(operation->command_bytes);
        if (n > 0 && (bytes + more > bytes_max ||
                      (apart && operation->deletes != batcher->pending.first->deletes))) {
            break;
        }
        bytes += more;
        n++;
    }
    *ret_bytes = bytes;
    return n;
}

/* Returns the time that has passed since this leader last put an elapsed time into a command.
 * Returns 0 if that is less than COMMAND_ELAPSED_MS_MIN, or if the cluster version is too old. The
 * state machine remembers request ids to recognize retries, and adds up these elapsed times to
 * decide when to forget an id. So only one leader measures at a time, and no wall clock is
 * involved. */
static uint64_t elapsed_take(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    const uint64_t now = replica_now_ms(replica);
    if (batcher->elapsed_term != replica->driver.raft.current_term) {
        batcher->elapsed_term = replica->driver.raft.current_term;
        batcher->elapsed_until_ms = now;
    }
    const uint64_t elapsed_ms = now - batcher->elapsed_until_ms;
    if (elapsed_ms < COMMAND_ELAPSED_MS_MIN) {
        return 0;
    }
    batcher->elapsed_until_ms = now;
    return elapsed_ms;
}

static void *command_add(struct command_entry_writer *writer, const struct replica_operation *write)
{
    if (write->frames != NULL) {
        return command_entry_add_packed(writer, write->command, write->command_bytes,
                                        write->frames);
    }
    return command_entry_add(writer, write->command, write->command_bytes);
}

/* Moves the first n pending writes into a batch, and their commands into an entry. */
static struct write_batch *batch_gather(struct replica *replica, size_t n, void *entry)
{
    struct batcher *batcher = replica->batcher;
    struct timekeeper_time time = timekeeper_now(replica);
    struct write_batch *batch = malloc(sizeof(*batch) + n * sizeof(struct replica_operation *));
    if (batch == NULL) {
        return NULL;
    }
    *batch = (struct write_batch){.n = n};
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry);
    for (size_t i = 0; i < n; i++) {
        struct replica_operation *operation = queue_pop(&replica->queue, &batcher->pending);
        queue_enter(&replica->queue, operation, OPERATION_IN_LOG);
        batch->operations[i] = operation;
        if (command_has_request(operation->command)) {
            command_request_elapsed_set(operation->command, elapsed_take(replica));
        }
        void *copy = command_add(&writer, operation);
        timekeeper_stamp(replica->timekeeper, &time, copy, operation->command_bytes);
    }
    command_entry_end(&writer);
    return batch;
}

/* Tries to compress an entry. On success, returns the compressed entry and passes the original
 * buffer to *ret_plain. Otherwise returns the original. */
static struct raft_buffer entry_compress(struct replica *replica, struct raft_buffer entry,
                                         void **ret_plain)
{
    struct command_compressor *compressor = replica->batcher->compressor;
    if (compressor == NULL) {
        return entry;
    }
    const void *compressed = NULL;
    struct raft_buffer smaller = {0};
    smaller.len = command_entry_compress(compressor, entry.base, entry.len, &compressed);
    if (smaller.len > 0) {
        smaller.base = raft_malloc(smaller.len);
    }
    if (smaller.base == NULL) {
        return entry;
    }
    memcpy(smaller.base, compressed, smaller.len);
    *ret_plain = entry.base;
    return smaller;
}

/* Attaches the uncompressed entry `plain` to the log cache, so that the leader need not decompress
 * its own entry. Frees `plain` if it is not needed; free() is right, because raft_malloc() uses
 * malloc(). */
static void plain_keep(struct driver *driver, raft_index index, void *plain)
{
    if (index > driver->applied && log_cache_has(&driver->log, index) &&
        log_cache_at(&driver->log, index)->plain == NULL) {
        log_cache_at(&driver->log, index)->plain = plain;
    } else {
        free(plain);
    }
}

static void batch_return(struct replica *replica, struct write_batch *batch, int status)
{
    for (size_t i = 0; i < batch->n; i++) {
        queue_leave(&replica->queue, batch->operations[i], OPERATION_IN_LOG);
        write_failed(replica, batch->operations[i], status);
    }
    free(batch);
}

/* Builds one log entry from the pending writes, and submits it to Raft. Returns false if disk space
 * or memory is short, and the writes stay pending. Also returns false if Raft refuses the entry,
 * and its writes then fail. */
static bool batch_submit(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    size_t plain_bytes;
    const size_t n = batch_choose(replica, &plain_bytes);
    assert(n > 0);
    const size_t bytes = packer_entry_prepare(replica, batcher->pending.first, n);
    struct raft_buffer entry = {.len = bytes};
    bool deletes = health_deletes_apart(replica) && batcher->pending.first->deletes;
    if (!health_reserve(replica, entry.len, deletes || operation_is_own(batcher->pending.first))) {
        return false;
    }
    entry.base = raft_malloc(entry.len);
    if (entry.base == NULL) {
        return false;
    }
    struct write_batch *batch = batch_gather(replica, n, entry.base);
    if (batch == NULL) {
        raft_free(entry.base);
        return false;
    }
    void *plain = NULL;
    if (!deletes) {
        /* Compress the entry, unless it holds only deletes that were batched separately because
         * disk space is short. Followers recognize such an entry by its uncompressed bytes. */
        entry = entry_compress(replica, entry, &plain);
    }
    struct driver *driver = &replica->driver;
    /* Register the batch before driver_submit(), which may apply the entry at once. */
    const raft_index index = raft_last_index(&driver->raft) + 1;
    batch->index = index;
    batch->term = driver->raft.current_term;
    batch->submitted_ms = replica_now_ms(replica);
    batch->bytes = bytes;
    struct write_batch **end = batcher->batches_end;
    *end = batch;
    batcher->batches_end = &batch->next;
    batcher->n_batches++;
    size_t log_bytes = entry.len;
    int rv = driver_submit(driver, RAFT_COMMAND, entry, NULL);
    if (rv == 0) {
        plain_keep(driver, index, plain);
        brake_charge(&replica->throttle->proposals, bytes);
        throttle_update(replica);
        batcher->batches_appended++;
        batcher->entries_appended += n;
        batcher->proposed_bytes += plain_bytes;
        batcher->proposed_log_bytes += log_bytes;
        return true;
    }
    raft_free(entry.base);
    free(plain);
    assert(*end == batch && batch->next == NULL);
    *end = NULL;
    batcher->batches_end = end;
    batcher->n_batches--;
    batch_return(replica, batch,
                 rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : replica_not_leader_status(replica));
    return false;
}

/* Whether the pending writes should wait briefly, so that more writes share their entry (linger.h).
 */
static bool lingers(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    const struct write_batch *batch = batcher->batches;
    struct linger_load load = {0};
    if (batch != NULL) {
        load.submitted_ms = batch->submitted_ms;
        load.stored_ms = batch->stored_ms;
        load.n_pending = batch_choose(replica, &load.pending_bytes);
    }
    for (; batch != NULL; batch = batch->next) {
        load.n_in_flight += batch->n;
    }
    batcher->lingers_until_ms = linger_until_ms(&batcher->linger, &load, replica_now_ms(replica));
    return batcher->lingers_until_ms != 0;
}

void batcher_pump(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    struct write_batch *first = batcher->batches;
    if (first != NULL && first->stored_ms == 0 &&
        first->index <= replica->driver.raft.last_stored) {
        first->stored_ms = replica_now_ms(replica);
    }
    batcher->lingers_until_ms = 0;
    while (batcher->pending.n > 0 && driver_is_leader(&replica->driver) &&
           timekeeper_is_ready(replica) && !driver_transferring(&replica->driver) &&
           batcher->n_batches < replica->options.entries_in_flight_max &&
           brake_until_ms(&replica->throttle->proposals) == 0 && !throttle_is_full(replica) &&
           (batcher->hurries || !lingers(replica))) {
        if (!batch_submit(replica)) {
            break;
        }
    }
    batcher->hurries = false;
}

static struct state_result *results_reserve(struct batcher *batcher, size_t n)
{
    return array_reserve(&batcher->results, &batcher->results_capacity, n) ? batcher->results
                                                                           : NULL;
}

/* Removes and returns the batch of the entry with this index and term, or NULL if there is none.
 * Batches whose entries another leader has replaced fail with REPLICA_UNKNOWN. */
static struct write_batch *batch_take(struct replica *replica, raft_index index, raft_term term)
{
    struct batcher *batcher = replica->batcher;
    struct write_batch *batch;
    while ((batch = batcher->batches) != NULL && batch->index <= index) {
        batcher->batches = batch->next;
        if (batcher->batches == NULL) {
            batcher->batches_end = &batcher->batches;
        }
        batcher->n_batches--;
        assert((batcher->batches == NULL) == (batcher->n_batches == 0));
        if (batch->index == index && batch->term == term) {
            return batch;
        }
        batch_return(replica, batch, REPLICA_UNKNOWN);
    }
    return NULL;
}

struct raft_buffer batcher_commands(struct batcher *batcher, struct log_slot *slot)
{
    const struct raft_buffer payload = slot->payload;
    if (slot->plain == NULL) {
        slot->plain = command_entry_expand(batcher->decompressor, payload.base, payload.len);
    }
    return slot->plain != NULL
               ? (struct raft_buffer){slot->plain, command_entry_bytes(payload.base, payload.len)}
               : payload;
}

int batcher_apply(struct replica *replica, raft_index index, raft_term term, void **ret_plain,
                  struct state_effects *ret_effects)
{
    struct log_slot *slot = log_cache_at(&replica->driver.log, index);
    const struct raft_buffer commands = batcher_commands(replica->batcher, slot);
    const size_t log_bytes = slot->payload.len;
    *ret_plain = slot->plain;
    slot->plain = NULL;
    struct write_batch *batch = batch_take(replica, index, term);
    if (batch == NULL) {
        return state_apply_entry(replica->state, index, commands.base, commands.len, NULL, 0,
                                 ret_effects);
    }
    struct state_result *results = results_reserve(replica->batcher, batch->n);
    int rv = TIERS_NO_MEMORY;
    if (results != NULL) {
        rv = state_apply_entry(replica->state, index, commands.base, commands.len, results,
                               batch->n, ret_effects);
    }
    if (rv != 0) {
        batch_return(replica, batch, REPLICA_STOPPED);
        return rv;
    }
    driver_note_commit(&replica->driver, replica_now_ms(replica) - batch->submitted_ms, log_bytes);
    for (size_t i = 0; i < batch->n; i++) {
        queue_leave(&replica->queue, batch->operations[i], OPERATION_IN_LOG);
        write_applied(replica, batch->operations[i], index, &results[i]);
    }
    free(batch);
    return 0;
}

static void pending_return(struct replica *replica, int status)
{
    while (replica->batcher->pending.n > 0) {
        write_failed(replica, queue_pop(&replica->queue, &replica->batcher->pending), status);
    }
}

void batcher_refuse(struct replica *replica, bool deletes_too, int status)
{
    struct replica_queue *pending = &replica->batcher->pending;
    for (size_t n = pending->n; n > 0; n--) {
        struct replica_operation *write = queue_pop(&replica->queue, pending);
        if (operation_is_own(write) || (write->deletes && !deletes_too)) {
            queue_push(&replica->queue, pending, write, OPERATION_PENDING);
        } else {
            write_failed(replica, write, status);
        }
    }
}

/* Fails the writes of all batches after kept_index with REPLICA_UNKNOWN. */
static void batches_return(struct replica *replica, raft_index kept_index)
{
    struct batcher *batcher = replica->batcher;
    batcher->batches_end = &batcher->batches;
    batcher->n_batches = 0;
    struct write_batch *batch;
    while ((batch = *batcher->batches_end) != NULL && batch->index <= kept_index) {
        batcher->batches_end = &batch->next;
        batcher->n_batches++;
    }
    *batcher->batches_end = NULL;
    while (batch != NULL) {
        struct write_batch *next = batch->next;
        batch_return(replica, batch, REPLICA_UNKNOWN);
        batch = next;
    }
}

void batcher_suspend(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    batches_return(replica, replica->driver.raft.commit_index);
    if (batcher->pending.n > 0 && batcher->pending_until_ms == 0) {
        batcher->pending_until_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
    }
}

void batcher_resume(struct replica *replica)
{
    struct batcher *batcher = replica->batcher;
    if (replica->driver.health != DRIVER_HEALTHY && !driver_is_leader(&replica->driver)) {
        /* Fail even the committed writes, because nobody knows when this unhealthy node will apply
         * them. */
        batches_return(replica, 0);
    }
    if (batcher->pending_until_ms == 0) {
        return;
    }
    if (driver_is_leader(&replica->driver)) {
        batcher->pending_until_ms = 0;
        return;
    }
    int status = replica_not_leader_status(replica);
    if (status == REPLICA_NO_LEADER && replica_now_ms(replica) < batcher->pending_until_ms) {
        return;
    }
    batcher->pending_until_ms = 0;
    pending_return(replica, status);
}

void batcher_abandon(struct replica *replica, int pending_status)
{
    batches_return(replica, 0);
    replica->batcher->pending_until_ms = 0;
    pending_return(replica, pending_status);
}
