/* Group commit: all writes that wait go into one log entry, and a few entries are in flight.
 * Meanwhile further writes gather, so entries grow with the load.
 *
 * Each batch of operations keeps the index and term of its entry until exactly that entry is
 * applied. After a loss of leadership the operations return at once with an unknown outcome: a
 * later leader may still commit them. Those of committed entries stay, and get their results.
 *
 * A command that its entry has postponed waits behind the pending writes. So many expensive commands
 * hold up other writes for one entry at a time. */
#include "cluster/replica/write/batch.h"

#include "base/array.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/replica_private.h"

#include "state/command/request.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_OPERATIONS_MAX 4096

static struct replica_operation *next_write(const struct replica_operation *operation)
{
    return (struct replica_operation *)operation->item.next;
}

int batcher_open(struct replica *replica)
{
    struct batcher *batcher = &replica->batcher;
    batcher->pending_end = &batcher->pending;
    batcher->batches_end = &batcher->batches;
    if (replica->options.log_compression) {
        batcher->compressor = command_compressor_new();
    }
    return replica->options.log_compression && batcher->compressor == NULL ? -1 : 0;
}

void batcher_close(struct replica *replica)
{
    command_compressor_free(replica->batcher.compressor);
    free(replica->batcher.results);
}

static void pending_append(struct batcher *batcher, struct replica_operation *operation)
{
    operation->item.next = NULL;
    *batcher->pending_end = operation;
    batcher->pending_end = (struct replica_operation **)&operation->item.next;
}

/* For each write that is no longer pending or in flight. */
static void charge_end(struct replica *replica, struct replica_operation *operation, bool refunds)
{
    if (operation->is_charged) {
        quotas_settle(replica, operation, refunds);
    }
}

void propose_pass(struct replica *replica, struct replica_operation *operation)
{
    pending_append(&replica->batcher, operation);
}

void propose_hold(struct replica *replica, struct replica_operation *operation)
{
    if (!replica->quotas.are_in_force || !quotas_take(replica, operation)) {
        pending_append(&replica->batcher, operation);
    }
}

struct replica_operation *propose_recall(struct replica *replica)
{
    struct batcher *batcher = &replica->batcher;
    struct replica_operation *first = batcher->pending;
    for (struct replica_operation *at = first; at != NULL; at = next_write(at)) {
        charge_end(replica, at, true);
    }
    batcher->pending = NULL;
    batcher->pending_end = &batcher->pending;
    return first;
}

static bool is_erasure(const struct replica_operation *operation)
{
    return *(const unsigned char *)operation->command == COMMAND_ERASE;
}

static uint64_t erasures_count(const struct batcher *batcher)
{
    uint64_t n = 0;
    for (const struct replica_operation *at = batcher->pending; at != NULL; at = next_write(at)) {
        n += is_erasure(at);
    }
    for (const struct write_batch *batch = batcher->batches; batch != NULL; batch = batch->next) {
        for (size_t i = 0; i < batch->n; i++) {
            n += is_erasure(batch->operations[i]);
        }
    }
    return n;
}

void propose_take(struct replica *replica, struct replica_operation *operation)
{
    if (!driver_is_leader(&replica->driver)) {
        queue_return(replica, operation, replica_not_leader_status(replica));
    } else if (is_erasure(operation) &&
               eraser_is_full(replica, erasures_count(&replica->batcher))) {
        queue_return(replica, operation, REPLICA_TOO_MANY_ERASURES);
    } else {
        propose_hold(replica, operation);
    }
}

/* The number of pending writes for the next entry, and the size of that entry. */
static size_t batch_choose(const struct replica *replica, size_t *ret_bytes)
{
    const struct batcher *batcher = &replica->batcher;
    size_t n = 0;
    size_t bytes = command_entry_begin_size();
    bool apart = health_deletes_apart(replica);
    size_t bytes_max = brake_piece_bytes(&replica->throttle.proposals);
    if (bytes_max > replica->options.entry_bytes_max) {
        bytes_max = replica->options.entry_bytes_max;
    }
    for (const struct replica_operation *operation = batcher->pending;
         operation != NULL && n < BATCH_OPERATIONS_MAX; operation = next_write(operation)) {
        size_t more = command_entry_item_size(operation->command_bytes);
        if (n > 0 && (bytes + more > bytes_max ||
                      (apart && operation->deletes != batcher->pending->deletes))) {
            break;
        }
        bytes += more;
        n++;
    }
    *ret_bytes = bytes;
    return n;
}

/* The time by which request ids have aged. Only one leader counts at a time, and no wall clock. */
static uint64_t elapsed_take(struct replica *replica)
{
    struct batcher *batcher = &replica->batcher;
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
    return state_cluster_version(replica->state) >= COMMAND_VERSION_OF_STRICT_IDS ? elapsed_ms : 0;
}

/* Moves the first n pending writes into a batch, and their commands into an entry. */
static struct write_batch *batch_gather(struct replica *replica, size_t n, void *entry)
{
    struct batcher *batcher = &replica->batcher;
    struct timekeeper_time time = timekeeper_now(replica);
    struct write_batch *batch = malloc(sizeof(*batch) + n * sizeof(struct replica_operation *));
    if (batch == NULL) {
        return NULL;
    }
    *batch = (struct write_batch){.n = n};
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry);
    for (size_t i = 0; i < n; i++) {
        struct replica_operation *operation = batcher->pending;
        batcher->pending = next_write(operation);
        batch->operations[i] = operation;
        if (command_has_request(operation->command)) {
            command_request_elapsed_set(operation->command, elapsed_take(replica));
        }
        void *copy = command_entry_add(&writer, operation->command, operation->command_bytes);
        timekeeper_stamp(&replica->timekeeper, &time, copy, operation->command_bytes);
    }
    command_entry_end(&writer);
    if (batcher->pending == NULL) {
        batcher->pending_end = &batcher->pending;
    }
    return batch;
}

/* Returns the compressed entry and frees the original, or returns the original. */
static struct raft_buffer entry_compress(struct command_compressor *compressor,
                                         struct raft_buffer entry)
{
    const void *compressed = NULL;
    struct raft_buffer smaller = {0};
    if (compressor != NULL) {
        smaller.len = command_entry_compress(compressor, entry.base, entry.len, &compressed);
    }
    if (smaller.len > 0) {
        smaller.base = raft_malloc(smaller.len);
    }
    if (smaller.base == NULL) {
        return entry;
    }
    memcpy(smaller.base, compressed, smaller.len);
    raft_free(entry.base);
    return smaller;
}

static void batch_return(struct replica *replica, struct write_batch *batch, int status)
{
    for (size_t i = 0; i < batch->n; i++) {
        charge_end(replica, batch->operations[i], status != REPLICA_UNKNOWN);
        queue_return(replica, batch->operations[i], status);
    }
    free(batch);
}

static bool batch_submit(struct replica *replica)
{
    struct batcher *batcher = &replica->batcher;
    struct raft_buffer entry;
    size_t n = batch_choose(replica, &entry.len);
    assert(n > 0);
    size_t bytes = entry.len;
    bool deletes = health_deletes_apart(replica) && batcher->pending->deletes;
    if (!health_reserve(replica, entry.len, deletes || batcher->pending->reply == NULL)) {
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
    if (!deletes) { /* Followers recognise deletes by their bytes */
        entry = entry_compress(batcher->compressor, entry);
    }
    struct driver *driver = &replica->driver;
    /* Set before the step, which may apply the entry at once. */
    batch->index = raft_last_index(&driver->raft) + 1;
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
        brake_charge(&replica->throttle.proposals, bytes);
        throttle_update(replica);
        batcher->batches_appended++;
        batcher->entries_appended += n;
        batcher->proposed_bytes += bytes;
        batcher->proposed_log_bytes += log_bytes;
        return true;
    }
    raft_free(entry.base);
    assert(*end == batch && batch->next == NULL);
    *end = NULL;
    batcher->batches_end = end;
    batcher->n_batches--;
    batch_return(replica, batch,
                 rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : replica_not_leader_status(replica));
    return false;
}

static bool lingers(struct replica *replica)
{
    struct batcher *batcher = &replica->batcher;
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

static void pump(struct replica *replica, bool may_linger)
{
    struct batcher *batcher = &replica->batcher;
    struct write_batch *first = batcher->batches;
    if (first != NULL && first->stored_ms == 0 &&
        first->index <= replica->driver.raft.last_stored) {
        first->stored_ms = replica_now_ms(replica);
    }
    batcher->lingers_until_ms = 0;
    while (batcher->pending != NULL && driver_is_leader(&replica->driver) &&
           timekeeper_is_ready(replica) && !driver_transferring(&replica->driver) &&
           batcher->n_batches < replica->options.entries_in_flight_max &&
           brake_until_ms(&replica->throttle.proposals) == 0 && !throttle_is_full(replica) &&
           !(may_linger && lingers(replica))) {
        if (!batch_submit(replica)) {
            break;
        }
    }
}

void batcher_pump(struct replica *replica)
{
    pump(replica, true);
}

void propose_internal(struct replica *replica, void *command, size_t bytes)
{
    struct replica_operation *operation = command != NULL ? calloc(1, sizeof(*operation)) : NULL;
    if (operation == NULL) {
        free(command);
        return;
    }
    operation->type = REPLICA_WRITE;
    operation->command = command;
    operation->command_bytes = bytes;
    propose_take(replica, operation);
    pump(replica, false);
}

static struct state_result *results_reserve(struct batcher *batcher, size_t n)
{
    return array_reserve(&batcher->results, &batcher->results_capacity, n) ? batcher->results
                                                                           : NULL;
}

/* The batch of that entry. Batches whose entry was replaced return with an unknown outcome. */
static struct write_batch *batch_take(struct replica *replica, raft_index index, raft_term term)
{
    struct batcher *batcher = &replica->batcher;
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

int batcher_apply(struct replica *replica, raft_index index, raft_term term,
                  const struct raft_buffer *payload, struct state_effects *ret_effects)
{
    struct write_batch *batch = batch_take(replica, index, term);
    struct state_result *results =
        batch != NULL ? results_reserve(&replica->batcher, batch->n) : NULL;
    int rv = batch != NULL && results == NULL
                 ? TIERS_NO_MEMORY
                 : state_apply_entry(replica->state, index, payload->base, payload->len, results,
                                     batch != NULL ? batch->n : 0, ret_effects);
    if (batch == NULL) {
        return rv;
    }
    if (rv != 0) {
        batch_return(replica, batch, REPLICA_STOPPED);
        return rv;
    }
    driver_note_commit(&replica->driver, replica_now_ms(replica) - batch->submitted_ms,
                       payload->len);
    for (size_t i = 0; i < batch->n; i++) {
        struct replica_operation *operation = batch->operations[i];
        charge_end(replica, operation, results[i].status != 0);
        if (results[i].status == STATE_POSTPONED) {
            leases_postponed(replica, operation);
            propose_take(replica, operation);
            continue;
        }
        operation->index = index;
        int status = operation_result(operation, &results[i]);
        if (operation->contender != 0) {
            precedence_result(replica, operation, status);
        }
        if (operation->wait_ms == 0 || !locks_result(replica, operation, status)) {
            queue_return(replica, operation, status);
        }
    }
    free(batch);
    return 0;
}

/* Returns pending writes. Without internal_too, the replica's own stay; without deletes_too,
 * clients' deletes stay. */
static void pending_return(struct replica *replica, bool internal_too, bool deletes_too, int status)
{
    struct batcher *batcher = &replica->batcher;
    struct replica_operation *operation = batcher->pending;
    batcher->pending = NULL;
    batcher->pending_end = &batcher->pending;
    while (operation != NULL) {
        struct replica_operation *next = next_write(operation);
        if (operation->reply == NULL ? internal_too : deletes_too || !operation->deletes) {
            charge_end(replica, operation, true);
            queue_return(replica, operation, status);
        } else {
            pending_append(batcher, operation);
        }
        operation = next;
    }
}

void batcher_refuse(struct replica *replica, bool deletes_too, int status)
{
    pending_return(replica, false, deletes_too, status);
}

/* Returns the batches behind that entry, with an unknown outcome. */
static void batches_return(struct replica *replica, raft_index kept_index)
{
    struct batcher *batcher = &replica->batcher;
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
    struct batcher *batcher = &replica->batcher;
    batches_return(replica, replica->driver.raft.commit_index);
    if (batcher->pending != NULL && batcher->pending_until_ms == 0) {
        batcher->pending_until_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
    }
}

void batcher_resume(struct replica *replica)
{
    struct batcher *batcher = &replica->batcher;
    if (replica->driver.health != DRIVER_HEALTHY && !driver_is_leader(&replica->driver)) {
        batches_return(replica, 0); /* Nobody knows when this node will apply them */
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
    pending_return(replica, true, true, status);
}

void batcher_abandon(struct replica *replica, int pending_status)
{
    batches_return(replica, 0);
    replica->batcher.pending_until_ms = 0;
    pending_return(replica, true, true, pending_status);
}
