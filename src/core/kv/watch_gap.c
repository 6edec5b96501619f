/* Checks that a watcher has missed no change in a "gap": revisions that the history has already
 * dropped. The steps are:
 *
 * - Ask the history's summary of deleted keys for deletes in the gap.
 * - Read the watched range as of the end of the gap, and look for keys that were modified in the
 *   gap.
 * - Reconstruct the changes of the gap's first revision from these deletes and keys.
 *
 * The call fails with KV_COMPACTED if a key has changed later in the gap, or if the summary or the
 * read cannot rule that out.
 */
#include "core/kv/watch_gap.h"

#include "base/number.h"

/* Limits for the number and total size of the reconstructed puts. */
#define PUTS_MAX       10000
#define PUTS_BYTES_MAX (16u << 20)

/* ---- Looking for keys that were written in the gap ---- */

static enum kv_step puts_taken(struct kv_call *call);

static enum kv_step puts_ask(struct kv_call *call, size_t n_max, bool values)
{
    struct kv_gap *gap = call->context;

    gap->search =
        (struct kv_range){.limit = (int64_t)n_max, .min_mod_revision = (int64_t)gap->after + 1};
    call->fetch = (struct fetch){.span = gap->span,
                                 .at = gap->upto,
                                 .values = values,
                                 .keep = SIZE_MAX,
                                 .search = gap->span.single ? NULL : &gap->search,
                                 .bytes_max = PUTS_BYTES_MAX,
                                 .avoids_value = !values,
                                 .then = puts_taken};
    return fetch_begin(call);
}

/* Checks that no key was modified after the gap's first revision, and adds the puts of that
 * revision to gap->changes. The first read has no values, so it is repeated with values if it finds
 * any puts. */
static enum kv_step puts_taken(struct kv_call *call)
{
    struct kv_gap *gap = call->context;
    const struct fetch *fetch = &call->fetch;
    const size_t n_deletes = gap->changes.n;
    size_t n_puts = 0;

    if (fetch->is_lost || fetch->is_cut || (gap->lacks_deletes && fetch->rows.n == 0)) {
        return kv_fail(call, KV_COMPACTED);
    }
    for (size_t i = 0; i < fetch->rows.n; i++) {
        if (fetch->rows.rows[i].mod_revision > gap->after + 1) {
            return kv_fail(call, KV_COMPACTED);
        }
        n_puts += fetch->rows.rows[i].mod_revision > gap->after;
    }
    if (n_puts > 0 && !fetch->values) {
        return puts_ask(call, n_puts, true);
    }
    for (size_t i = 0; i < n_puts; i++) {
        struct kv_row *put = &fetch->rows.rows[i];
        put->is_gone = false; /* A delete after the gap is an event of its own */
        struct kv_row *undone = kv_rows_find(gap->changes.rows, n_deletes, put->key);
        if (undone != NULL) {
            *undone = *put;
        } else if (!kv_rows_add(&call->work, &gap->changes, *put)) {
            return kv_fail_memory(call);
        }
    }
    kv_rows_sort(&gap->changes);
    return KV_STEP_DONE;
}

/* ---- Looking for keys that were deleted in the gap ---- */

static enum kv_step deletes_taken(struct kv_call *call);

static enum kv_step deletes_ask(struct kv_call *call, const struct kv_span *span, uint64_t after)
{
    struct replica_operation *operation =
        replica_changes_new(span->from.at, span->from.n, span->to.at, span->to.n, after, 1);

    if (operation != NULL) {
        operation->changes->kind = HISTORY_DELETES;
        operation->changes->is_for_watcher = true;
    }
    return kv_submit(call, operation, deletes_taken);
}

/* Handles the case that the history's summary of deleted keys cannot rule out a delete in the gap.
 * That happens for a key that sorts among many deleted keys, such as a lock.
 *
 * A watch of a single key that still exists needs no such proof, because the key's own revision
 * shows any change. For such a watch, query an empty range instead. That query only verifies that
 * the watcher's revision belongs to this store, and was not lost in a restore.
 */
static enum kv_step deletes_missed(struct kv_call *call)
{
    struct kv_gap *gap = call->context;

    if (!gap->span.single || gap->lacks_deletes) {
        return kv_fail(call, KV_COMPACTED);
    }
    gap->lacks_deletes = true;
    return deletes_ask(call, &(struct kv_span){.to = {"", 1}}, gap->after);
}

/* Adds the deletes of the gap's first revision to gap->changes, and fails on any later delete in
 * the gap. A reply lists only the first delete of each key, so after finding some, asks again from
 * the next revision. */
static enum kv_step deletes_taken(struct kv_call *call)
{
    struct kv_gap *gap = call->context;

    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    const struct history_changes *found = call->reply->changes;
    const size_t n_before = gap->changes.n;
    if (found->upto <= found->after) {
        return deletes_missed(call);
    }
    gap->upto = number_min(gap->upto, found->upto);
    for (size_t i = 0; i < found->n; i++) {
        const struct history_change *change = &found->changes[i];
        struct kv_row row = {.key = {change->key, change->key_len},
                             .mod_revision = change->revision,
                             .is_gone = true};
        if (change->revision > gap->upto) {
            continue;
        }
        if (change->revision != gap->after + 1) {
            return kv_fail(call, KV_COMPACTED);
        }
        if (!row_keep(&call->work, &row) || !kv_rows_add(&call->work, &gap->changes, row)) {
            return kv_fail_memory(call);
        }
    }
    if (gap->changes.n > n_before && gap->upto > gap->after + 1) {
        return deletes_ask(call, &gap->span, gap->after + 1);
    }
    return puts_ask(call, PUTS_MAX, false);
}

static enum kv_step gap_begin(struct kv_call *call)
{
    struct kv_gap *gap = call->context;

    kv_attempt(call, gap_begin);
    gap->changes = (struct kv_rows){0};
    gap->lacks_deletes = false;
    return deletes_ask(call, &gap->span, gap->after);
}

void kv_gap(struct kv_call *call, struct kv_gap *gap)
{
    call->context = gap;
    call->peeks = true;
    call->resume = gap_begin;
}
