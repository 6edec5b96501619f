/* Deduplicates commands by their request ids. deduplication.h has the rules. Results are saved in
 * two tables: one for ids that clients chose, and one for ids of nodes that forward a request.
 *
 * 1. deduplication_check looks up the id. A repetition gets the saved result, or STATE_FORGOTTEN if
 *    that was evicted.
 * 2. deduplication_save keeps the result of a new command.
 * 3. deduplication_end stores the results of the log entry as one row for each table, and evicts
 *    old rows. A client's id that is evicted early leaves a *fingerprint*, which is a hash of the
 *    id.
 *
 * The *age* is a replicated clock in ms. Each row is stamped with it, so a lower age means an older
 * row.
 */
#include "state/machine/deduplication.h"

#include "base/array.h"
#include "state/command/request.h"

#include <assert.h>
#include <stdlib.h>

#define AGE_STEP_MS_MAX 60000
/* The least number of request ids to evict at once. Their hashes are stored together in one block,
 * and larger blocks have less overhead per id. */
#define BLOCK_IDS_MIN 256

int deduplication_load(struct deduplication *deduplication, struct store *store)
{
    deduplication->clients_bytes_max = DEDUPLICATION_CLIENTS_BYTES_MAX;
    deduplication->forwarded_bytes_max = DEDUPLICATION_FORWARDED_BYTES_MAX;
    deduplication->evicted_max = DEDUPLICATION_EVICTED_MAX;
    int error = saved_results_load(&deduplication->clients, store, STORE_ROW_REQUESTS);
    if (error != 0) {
        return error;
    }
    error = saved_results_load(&deduplication->forwarded, store, STORE_ROW_FORWARDED);
    if (error != 0) {
        return error;
    }
    return evicted_ids_load(&deduplication->evicted, store);
}

void deduplication_free(struct deduplication *deduplication)
{
    saved_results_free(&deduplication->clients);
    saved_results_free(&deduplication->forwarded);
    evicted_ids_free(&deduplication->evicted);
}

static struct command_op request_of(struct command_view command)
{
    const struct command_op op = command_first_op(command);
    assert(op.type == COMMAND_OP_REQUEST);
    return op;
}

/* ---- The replicated clock by which saved results expire ---- */

static void age_add(struct deduplication *deduplication, uint64_t step_ms)
{
    deduplication->clients.age_ms += step_ms < AGE_STEP_MS_MAX ? step_ms : AGE_STEP_MS_MAX;
}

/* Advances the age by the wall-clock time of a command, as cluster versions below 3 do. The clocks
 * of nodes may differ by hours, so only a time later than all previous ones counts. */
static void age_by_wall_clock(struct deduplication *deduplication, uint64_t time_ms)
{
    struct saved_results *clients = &deduplication->clients;
    if (clients->newest != NULL && time_ms > clients->mark) {
        age_add(deduplication, time_ms - clients->mark);
    }
    clients->mark = time_ms > clients->mark ? time_ms : clients->mark;
}

/* Returns the lowest age stamp that has not expired. From cluster version 3 on, the age advances
 * only after COMMAND_ELAPSED_MS_MIN have passed, so a row may seem that much older than it is. Rows
 * are therefore kept that much longer. */
static uint64_t age_kept_ms(const struct deduplication *deduplication)
{
    const uint64_t span_ms =
        DEDUPLICATION_AGE_MS + (deduplication->is_strict ? COMMAND_ELAPSED_MS_MIN : 0);
    return deduplication->clients.age_ms > span_ms ? deduplication->clients.age_ms - span_ms : 0;
}

/* ---- Repeated commands ---- */

/* Counts the operations at the start of a command that only describe it: its request id, its author
 * and its note. */
static uint32_t leading_count(struct command_view command)
{
    uint32_t n = 0;
    for (struct command_op op; command_view_take(&command, &op); n++) {
        if (op.type != COMMAND_OP_REQUEST && op.type != COMMAND_OP_AUTHOR &&
            op.type != COMMAND_OP_NOTE) {
            break;
        }
    }
    return n;
}

static bool has_counts(struct command_view command)
{
    for (struct command_op op; command.type == COMMAND_TXN && command_view_take(&command, &op);) {
        if (op.type == COMMAND_OP_DELETE || op.type == COMMAND_OP_DELETE_RANGE) {
            return true;
        }
    }
    return false;
}

/* Adapts the saved result `first` to a repeated command. A result refers to operations by index,
 * and the repetition may add or omit an author or a note, so the indexes are shifted. `counts` has
 * the number of deleted keys for each operation. If the length of `counts` does not fit this
 * command, the status becomes STATE_FORGOTTEN. */
static int adapt_saved_result(const struct state_result *first, const struct command_view *command,
                              struct state_result *ret_result)
{
    const uint32_t n_leading = leading_count(*command);
    const size_t n_own = command->n_ops - n_leading;
    *ret_result = (struct state_result){.status = first->status,
                                        .revision = first->revision,
                                        .refused_at = first->refused_at,
                                        .present = first->present};
    if (first->status != 0 && first->n_leading != 0 && first->refused_at >= first->n_leading) {
        ret_result->refused_at = first->refused_at - first->n_leading + n_leading;
    }
    if (first->status == 0 && first->marks != 0) {
        ret_result->marks |= COMMAND_REPEATED;
    }
    if (first->status != 0 || !has_counts(*command)) {
        return 0;
    }
    if (first->n_counts <= n_own ||
        (first->n_leading != 0 && first->n_counts != first->n_leading + n_own)) {
        ret_result->status = STATE_FORGOTTEN;
        return 0;
    }
    ret_result->counts = calloc(command->n_ops, sizeof(*ret_result->counts));
    if (ret_result->counts == NULL) {
        return TIERS_NO_MEMORY;
    }
    ret_result->n_counts = command->n_ops;
    for (size_t i = 0; i < n_own; i++) {
        ret_result->counts[n_leading + i] = first->counts[first->n_counts - n_own + i];
    }
    return 0;
}

/* Returns the status for a request id that has no saved result: STATE_FORGOTTEN,
 * STATE_TOO_MANY_IDS, or 0 if the id is new and can be remembered. */
static int absent_status(const struct deduplication *deduplication,
                         const struct command_op *request)
{
    if (request->flags != 0) {
        return request->flags < deduplication->forwarded.mark ? STATE_FORGOTTEN : 0;
    }
    if (evicted_ids_has(&deduplication->evicted, request->key)) {
        return STATE_FORGOTTEN;
    }
    return evicted_ids_count(&deduplication->evicted) >= deduplication->evicted_max
               ? STATE_TOO_MANY_IDS
               : 0;
}

static struct saved_results *table_of(struct deduplication *deduplication,
                                      const struct command_op *request)
{
    return request->flags != 0 ? &deduplication->forwarded : &deduplication->clients;
}

bool deduplication_has(struct deduplication *deduplication, const struct command_view *command)
{
    const struct command_op request = request_of(*command);
    return saved_results_find(table_of(deduplication, &request), request.key) != NULL ||
           (request.flags == 0 && evicted_ids_has(&deduplication->evicted, request.key));
}

int deduplication_check(struct deduplication *deduplication, const struct store *store,
                        uint64_t index, const struct command_view *command,
                        struct state_result *ret_result, bool *ret_is_new)
{
    const struct command_op request = request_of(*command);
    *ret_is_new = false;
    if (request.expires_ms != 0) {
        /* In a request operation, expires_ms holds the time that has elapsed on the leader since
         * its last such report. Advance the replicated clock by that time. Begin a row, so that the
         * clock is stored even if this log entry saves no result. */
        age_add(deduplication, request.expires_ms);
        const int error = saved_results_begin(&deduplication->clients, index);
        if (error != 0) {
            return error;
        }
    }
    const struct state_result *first =
        saved_results_find(table_of(deduplication, &request), request.key);
    if (first != NULL) {
        return adapt_saved_result(first, command, ret_result);
    }
    *ret_result = (struct state_result){.status = absent_status(deduplication, &request),
                                        .revision = store->revision};
    *ret_is_new = ret_result->status == 0;
    return 0;
}

int deduplication_save(struct deduplication *deduplication, uint64_t index,
                       const struct command_view *command, const struct state_result *result)
{
    const struct command_op request = request_of(*command);
    struct saved_results *table = table_of(deduplication, &request);
    struct state_result saved = *result;
    assert(result->status != STATE_POSTPONED); /* A postponed command has no result yet */
    if (result->status == STATE_REFUSED && request.options == COMMAND_REQUEST_WAITS) {
        return 0;
    }
    saved.n_leading = leading_count(*command);
    if (!deduplication->is_strict && table->open == NULL) {
        age_by_wall_clock(deduplication, command->time_ms);
    }
    const int error = saved_results_begin(table, index);
    if (error != 0) {
        return error;
    }
    return saved_results_add(table, request.key, &saved);
}

/* ---- Storing and evicting results at the end of a log entry ---- */

/* Evicts the oldest results of clients' requests to meet the size limit. Keeps hashes of their
 * request ids, so that a repetition is still recognised. */
static int clients_shrink(struct deduplication *deduplication, struct store *store, uint64_t index)
{
    struct saved_results_oldest oldest;
    unsigned char(*ids)[COMMAND_REQUEST_BYTES] = NULL;
    size_t n = 0, capacity = 0;
    uint64_t age_ms = 0;
    int error = 0;
    while (error == 0 &&
           (deduplication->clients.bytes > deduplication->clients_bytes_max || n < BLOCK_IDS_MIN) &&
           saved_results_oldest(&deduplication->clients, &oldest)) {
        if (!array_reserve(&ids, &capacity, n + oldest.n + 1)) {
            error = TIERS_NO_MEMORY;
            break;
        }
        assert(ids != NULL);
        error = saved_results_remove(&deduplication->clients, store, ids + n);
        n += oldest.n;
        age_ms = oldest.age_ms;
    }
    if (error == 0 && n > 0) {
        error = evicted_ids_add(&deduplication->evicted, store, index, age_ms, ids, n);
    }
    free(ids);
    return error;
}

/* Stores the entry's row of client results, and then evicts rows that have expired or exceed the
 * size limit. */
static int clients_end(struct deduplication *deduplication, struct store *store, uint64_t index)
{
    struct saved_results *clients = &deduplication->clients;
    struct saved_results_oldest oldest;
    int error = saved_results_end(clients, store, deduplication->is_strict);
    while (error == 0 && saved_results_oldest(clients, &oldest) &&
           (oldest.age_ms < age_kept_ms(deduplication) ||
            (!deduplication->is_strict && clients->bytes > deduplication->clients_bytes_max))) {
        error = saved_results_remove(clients, store, NULL);
    }
    if (error != 0) {
        return error;
    }
    error = evicted_ids_expire(&deduplication->evicted, store, age_kept_ms(deduplication));
    if (error != 0) {
        return error;
    }
    if (deduplication->is_strict && clients->bytes > deduplication->clients_bytes_max) {
        return clients_shrink(deduplication, store, index);
    }
    return 0;
}

/* Evicts old rows of forwarded results, and then stores the current log entry's row. That row
 * includes `mark`, the log index of the last evicted row. */
static int forwarded_end(struct deduplication *deduplication, struct store *store)
{
    struct saved_results *forwarded = &deduplication->forwarded;
    struct saved_results_oldest oldest;
    int error = 0;
    while (error == 0 && saved_results_oldest(forwarded, &oldest) &&
           (oldest.age_ms < age_kept_ms(deduplication) ||
            forwarded->bytes > deduplication->forwarded_bytes_max)) {
        forwarded->mark = oldest.index;
        error = saved_results_remove(forwarded, store, NULL);
    }
    forwarded->age_ms = deduplication->clients.age_ms;
    if (error != 0) {
        return error;
    }
    return saved_results_end(forwarded, store, true);
}

int deduplication_end(struct deduplication *deduplication, struct store *store, uint64_t index)
{
    if (deduplication->clients.open != NULL) {
        const int error = clients_end(deduplication, store, index);
        if (error != 0) {
            return error;
        }
    }
    if (deduplication->forwarded.open != NULL) {
        return forwarded_end(deduplication, store);
    }
    return 0;
}
