/* Deduplicates commands by their request ids. deduplication.h has the rules. Results are saved in
 * two tables: one for ids that clients chose, and one for ids of nodes that forward a request.
 *
 * 1. once_check looks up the id. A repetition gets the saved result, or STATE_FORGOTTEN if that was
 *    evicted.
 * 2. once_save keeps the result of a new command.
 * 3. once_end stores the results of the log entry as one row for each table, and evicts old rows. A
 *    client's id that is evicted early leaves a *fingerprint*, which is a hash of the id.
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

int once_load(struct once *once, struct store *store)
{
    once->clients_bytes_max = ONCE_CLIENTS_BYTES_MAX;
    once->forwarded_bytes_max = ONCE_FORWARDED_BYTES_MAX;
    once->forgotten_max = ONCE_FORGOTTEN_MAX;
    int error = requests_load(&once->clients, store, STORE_ROW_REQUESTS);
    if (error != 0) {
        return error;
    }
    error = requests_load(&once->forwarded, store, STORE_ROW_FORWARDED);
    if (error != 0) {
        return error;
    }
    return forgotten_load(&once->forgotten, store);
}

void once_free(struct once *once)
{
    requests_free(&once->clients);
    requests_free(&once->forwarded);
    forgotten_free(&once->forgotten);
}

static struct command_op request_of(struct command_view command)
{
    struct command_op op;
    command_view_next(&command, &op);
    assert(op.type == COMMAND_OP_REQUEST);
    return op;
}

/* ---- The replicated clock by which saved results expire ---- */

static void age_add(struct once *once, uint64_t step_ms)
{
    once->clients.age_ms += step_ms < AGE_STEP_MS_MAX ? step_ms : AGE_STEP_MS_MAX;
}

/* Advances the age by the wall-clock time of a command, as cluster versions below 3 do. The clocks
 * of nodes may differ by hours, so only a time later than all previous ones counts. */
static void age_by_wall_clock(struct once *once, uint64_t time_ms)
{
    struct requests *clients = &once->clients;
    if (clients->newest != NULL && time_ms > clients->mark) {
        age_add(once, time_ms - clients->mark);
    }
    clients->mark = time_ms > clients->mark ? time_ms : clients->mark;
}

/* Returns the lowest age stamp that has not expired. From cluster version 3 on, the age advances
 * only after COMMAND_ELAPSED_MS_MIN have passed, so a row may seem that much older than it is. Rows
 * are therefore kept that much longer. */
static uint64_t age_kept_ms(const struct once *once)
{
    const uint64_t span_ms = ONCE_AGE_MS + (once->is_strict ? COMMAND_ELAPSED_MS_MIN : 0);
    return once->clients.age_ms > span_ms ? once->clients.age_ms - span_ms : 0;
}

/* ---- Repeated commands ---- */

/* Counts the operations at the start of a command that only describe it: its request id, its author
 * and its note. */
static uint32_t leading_count(struct command_view command)
{
    uint32_t n = 0;
    for (; n < command.n_ops; n++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type != COMMAND_OP_REQUEST && op.type != COMMAND_OP_AUTHOR &&
            op.type != COMMAND_OP_NOTE) {
            break;
        }
    }
    return n;
}

static bool has_counts(struct command_view command)
{
    for (size_t i = 0; i < command.n_ops && command.type == COMMAND_TXN; i++) {
        struct command_op op;
        command_view_next(&command, &op);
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
    if (first->status == 0 && first->refused_at != 0) {
        ret_result->refused_at |= COMMAND_REPEATED;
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
static int absent_status(const struct once *once, const struct command_op *request)
{
    if (request->flags != 0) {
        return request->flags < once->forwarded.mark ? STATE_FORGOTTEN : 0;
    }
    if (forgotten_has(&once->forgotten, request->key)) {
        return STATE_FORGOTTEN;
    }
    return forgotten_count(&once->forgotten) >= once->forgotten_max ? STATE_TOO_MANY_IDS : 0;
}

static struct requests *table_of(struct once *once, const struct command_op *request)
{
    return request->flags != 0 ? &once->forwarded : &once->clients;
}

bool once_has(struct once *once, const struct command_view *command)
{
    const struct command_op request = request_of(*command);
    return requests_find(table_of(once, &request), request.key) != NULL ||
           (request.flags == 0 && forgotten_has(&once->forgotten, request.key));
}

int once_check(struct once *once, const struct store *store, uint64_t index,
               const struct command_view *command, struct state_result *ret_result,
               bool *ret_is_new)
{
    const struct command_op request = request_of(*command);
    *ret_is_new = false;
    if (request.expires_ms != 0) {
        /* In a request operation, expires_ms holds the time that has elapsed on the leader since
         * its last such report. Advance the replicated clock by that time. Begin a row, so that the
         * clock is stored even if this log entry saves no result. */
        age_add(once, request.expires_ms);
        const int error = requests_begin(&once->clients, index);
        if (error != 0) {
            return error;
        }
    }
    const struct state_result *first = requests_find(table_of(once, &request), request.key);
    if (first != NULL) {
        return adapt_saved_result(first, command, ret_result);
    }
    *ret_result =
        (struct state_result){.status = absent_status(once, &request), .revision = store->revision};
    *ret_is_new = ret_result->status == 0;
    return 0;
}

int once_save(struct once *once, uint64_t index, const struct command_view *command,
              const struct state_result *result)
{
    const struct command_op request = request_of(*command);
    struct requests *table = table_of(once, &request);
    struct state_result saved = *result;
    assert(result->status != STATE_POSTPONED); /* A postponed command has no result yet */
    if (result->status == STATE_REFUSED && request.options == COMMAND_REQUEST_WAITS) {
        return 0;
    }
    saved.n_leading = leading_count(*command);
    if (!once->is_strict && table->open == NULL) {
        age_by_wall_clock(once, command->time_ms);
    }
    const int error = requests_begin(table, index);
    if (error != 0) {
        return error;
    }
    return requests_add(table, request.key, &saved);
}

/* ---- Storing and evicting results at the end of a log entry ---- */

/* Evicts the oldest results of clients' requests to meet the size limit. Keeps hashes of their
 * request ids, so that a repetition is still recognised. */
static int clients_shrink(struct once *once, struct store *store, uint64_t index)
{
    struct requests_oldest oldest;
    unsigned char(*ids)[COMMAND_REQUEST_BYTES] = NULL;
    size_t n = 0, capacity = 0;
    uint64_t age_ms = 0;
    int error = 0;
    while (error == 0 && (once->clients.bytes > once->clients_bytes_max || n < BLOCK_IDS_MIN) &&
           requests_oldest(&once->clients, &oldest)) {
        if (!array_reserve(&ids, &capacity, n + oldest.n + 1)) {
            error = TIERS_NO_MEMORY;
            break;
        }
        error = requests_remove(&once->clients, store, ids + n);
        n += oldest.n;
        age_ms = oldest.age_ms;
    }
    if (error == 0 && n > 0) {
        error = forgotten_add(&once->forgotten, store, index, age_ms, ids, n);
    }
    free(ids);
    return error;
}

/* Stores the entry's row of client results, and then evicts rows that have expired or exceed the
 * size limit. */
static int clients_end(struct once *once, struct store *store, uint64_t index)
{
    struct requests *clients = &once->clients;
    struct requests_oldest oldest;
    int error = requests_end(clients, store, once->is_strict);
    while (error == 0 && requests_oldest(clients, &oldest) &&
           (oldest.age_ms < age_kept_ms(once) ||
            (!once->is_strict && clients->bytes > once->clients_bytes_max))) {
        error = requests_remove(clients, store, NULL);
    }
    if (error != 0) {
        return error;
    }
    error = forgotten_expire(&once->forgotten, store, age_kept_ms(once));
    if (error != 0) {
        return error;
    }
    if (once->is_strict && clients->bytes > once->clients_bytes_max) {
        return clients_shrink(once, store, index);
    }
    return 0;
}

/* Evicts old rows of forwarded results, and then stores the current log entry's row. That row
 * includes `mark`, the log index of the last evicted row. */
static int forwarded_end(struct once *once, struct store *store)
{
    struct requests *forwarded = &once->forwarded;
    struct requests_oldest oldest;
    int error = 0;
    while (error == 0 && requests_oldest(forwarded, &oldest) &&
           (oldest.age_ms < age_kept_ms(once) || forwarded->bytes > once->forwarded_bytes_max)) {
        forwarded->mark = oldest.index;
        error = requests_remove(forwarded, store, NULL);
    }
    forwarded->age_ms = once->clients.age_ms;
    if (error != 0) {
        return error;
    }
    return requests_end(forwarded, store, true);
}

int once_end(struct once *once, struct store *store, uint64_t index)
{
    if (once->clients.open != NULL) {
        const int error = clients_end(once, store, index);
        if (error != 0) {
            return error;
        }
    }
    if (once->forwarded.open != NULL) {
        return forwarded_end(once, store);
    }
    return 0;
}
