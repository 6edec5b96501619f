/* Runs a search with a limit. fetch.c explains the terms. The search collects candidates for its
 * result in one of four ways:
 *
 * - In ascending key order, it reads pages until enough rows have passed the filters.
 * - In descending key order, it reads "windows" from the end of the span until it has enough rows.
 *   The engine says where the last keys begin, and the window from there on is read forward.
 * - For a few of the oldest or newest keys, it asks the order cache. If the cache is behind, the
 *   search first brings it the changes since.
 *   If the cache lacks the span, a small first page shows whether the span is large. One search then
 *   scans it to fill the cache, and the others wait for that.
 * - Otherwise it scans the whole span.
 *
 * Only the best rows so far are kept. Pages are rebased back, because a dropped row could not be
 * restored. Only the first pages are read with values. At the end, the search looks up what the
 * final rows lack, and has the unread keys counted.
 */
#include "core/kv/fetch/fetch_search.h"

#include "base/number.h"
#include "core/kv/fetch/fetch_count.h"
#include "core/kv/fetch/fetch_page.h"
#include "core/kv/order_cache.h"
#include "core/kv/select.h"

/* Reading a page with values costs about as much as this many single-key lookups. */
#define PAGE_LOOKUPS 16
/* A scan fills the order cache if its span has more keys than this. */
#define ORDER_KEYS_MIN 64
/* How often a search waits for another call that is working on the order cache: first for a round
 * trip to the replica each, and then, only while an order is being built, for KV_STEP_WAIT. */
#define ORDER_TRIPS_MAX   4
#define ORDER_WAITS_MAX   (ORDER_TRIPS_MAX + 10)
#define CHANGES_BYTES_MAX (256u << 10)

static bool is_by_key(const struct fetch *fetch)
{
    return fetch->search->sort_target == KV_SORT_KEY;
}

static bool uses_order(const struct kv_call *call)
{
    return call->order_cache != NULL && order_cache_serves(call->fetch.search);
}

/* Returns whether to read pages with their values. The search stops doing so once looking up the
 * final rows one by one is cheaper. */
static bool wants_values(const struct fetch *fetch)
{
    const struct kv_range *search = fetch->search;

    return fetch->values && (search->sort_target == KV_SORT_VALUE ||
                             fetch->n_pages <= (size_t)search->limit / PAGE_LOOKUPS);
}

/* Returns how many keys a search in key order should read next, after `rounds` reads that were not
 * enough. One key beyond the limit shows that there are more. */
static size_t keys_wanted(const struct fetch *fetch, size_t rounds)
{
    const size_t first = number_min((uint64_t)fetch->search->limit + 1, FETCH_PAGE_KEYS_MAX);

    return number_min(first << number_min(2 * rounds, 14), FETCH_PAGE_KEYS_MAX);
}

/* ---- Choosing and completing the final rows ---- */

/* Reduces fetch->best to the rows within the limit, plus one row that shows that more exist. Copies
 * them to a new arena to free the others. Returns false if out of memory. */
static bool best_trim(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    struct arena arena = {.account = &call->account};
    struct kv_rows kept = {0};
    const size_t n = select_best(fetch->search, &fetch->best);
    bool has_room = true;

    fetch->is_cut = fetch->best.n > n;
    for (size_t i = 0; i < n + fetch->is_cut && has_room; i++) {
        struct kv_row row = fetch->best.rows[i];
        has_room = row_keep(&arena, &row) && kv_rows_add(&arena, &kept, row);
    }
    arena_clear(&call->scratch);
    call->scratch = arena;
    fetch->best = kept;
    fetch->best_bytes = arena.bytes;
    return has_room;
}

static enum kv_step best_found(struct kv_call *call);

/* Moves the final rows to fetch->rows, and looks up each incomplete one. During such a lookup,
 * fetch->span and fetch->at describe that key. */
static enum kv_step best_move(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    while (fetch->rows.n < fetch->best.n) {
        const struct kv_row *row = &fetch->best.rows[fetch->rows.n];
        if (fetch->has_only_keys || (fetch->values && row->value.n < row->value_bytes)) {
            fetch->asked_span = fetch->span;
            fetch->asked_at = fetch->at;
            fetch->at = fetch->revision;
            fetch->is_at_own |= fetch->asked_at == 0;
            fetch->peeks = true;
            fetch->avoids_value = !fetch->values;
            if (!span_make(&call->scratch, row->key, (struct kv_bytes){0}, &fetch->span)) {
                return kv_fail_memory(call);
            }
            return fetch_key(call, best_found);
        }
        if (!fetch_row_add(call, *row)) {
            return kv_fail_memory(call);
        }
    }
    arena_clear(&call->scratch);
    if (fetch->bytes > fetch->bytes_max) {
        return kv_fail(call, KV_ANSWER_TOO_LARGE);
    }
    return fetch_count(call);
}

static enum kv_step best_found(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const struct tiers_record *record = call->record;

    fetch->span = fetch->asked_span;
    fetch->at = fetch->asked_at;
    fetch->is_at_own &= fetch->at != 0;
    fetch->is_unreadable = false;
    if (record == NULL) {
        return fetch_end(call, true);
    }
    const bool has_room = fetch_row_add(call, row_of_record(record));
    kv_record_drop(call);
    if (!has_room) {
        return kv_fail_memory(call);
    }
    return best_move(call);
}

/* Ends the search with the rows of fetch->best, which must have been trimmed. */
static enum kv_step search_end(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    fetch->best.n -= fetch->is_cut;
    kv_rows_sort(&fetch->best);
    return best_move(call);
}

/* ---- Reading pages and windows ---- */

static enum kv_step page_taken(struct kv_call *call);

static enum kv_step page_ask(struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;
    size_t n = call->losses > 0 ? FETCH_PAGE_KEYS_MAX : FETCH_PAGE_KEYS;

    if (call->losses == 0 && is_by_key(fetch)) {
        n = keys_wanted(fetch, fetch->n_pages + 1);
    }
    return fetch_page_ask(call, n, call->losses > 0 ? FETCH_PAGE_BYTES_MAX : FETCH_PAGE_BYTES,
                          wants_values(fetch), page_taken);
}

/* Splits the next window off fetch->below. Any start would give the right result, so it does not
 * matter at which revision the engine has found it. */
static enum kv_step window_found(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const struct tiers_row *first = call->range.rows;

    if (call->status != 0) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    fetch->rest = fetch->below;
    if (call->range.n > 0) {
        fetch->rest.from =
            (struct kv_bytes){arena_copy(&call->work, first->key, first->key_len), first->key_len};
        if (fetch->rest.from.at == NULL) {
            return kv_fail_memory(call);
        }
    }
    fetch->below.to = fetch->rest.from;
    fetch->below.empty = kv_bytes_compare(fetch->below.from, fetch->below.to) == 0;
    return page_ask(call);
}

static enum kv_step window_ask(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    call->range = (struct tiers_range){.space = TIERS_SPACE_USER,
                                       .from = fetch->below.from.at,
                                       .from_len = fetch->below.from.n,
                                       .to = fetch->below.to.at,
                                       .to_len = fetch->below.to.n,
                                       .keys_max = 1,
                                       .bytes_max = TIERS_LONG_KEY_BYTES_MAX,
                                       .options.last = keys_wanted(fetch, fetch->n_rounds++)};
    return kv_go(call, window_found, KV_STEP_READ);
}

/* Adds fetch->page to the best rows, and then reads on or ends the search. While the search cannot
 * end, the best rows are trimmed only when their memory has doubled, which keeps a large limit
 * cheap. */
static enum kv_step page_rebased(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (call->rebase.is_lost) {
        return fetch_end(call, true);
    }
    fetch_rest_resume(call);
    if (fetch->order_id != 0 &&
        !order_cache_add(call->order_cache, fetch->order_id, &fetch->page, fetch->rest.empty)) {
        fetch->order_id = 0;
    }
    fetch->count += fetch->page.n;
    for (size_t i = 0; i < fetch->page.n; i++) {
        if (select_passes(fetch->search, &fetch->page.rows[i]) &&
            !kv_rows_add(&call->scratch, &fetch->best, fetch->page.rows[i])) {
            return kv_fail_memory(call);
        }
    }
    fetch->page = (struct kv_rows){0};
    const bool has_enough = fetch->best.n > (size_t)fetch->search->limit;
    const bool ends = fetch->rest.empty ? has_enough || fetch->below.empty
                                        : has_enough && select_keeps_order(fetch->search);
    if ((ends || call->scratch.bytes > 2 * fetch->best_bytes) && !best_trim(call)) {
        return kv_fail_memory(call);
    }
    if (ends) {
        fetch->rest = fetch->below.empty ? fetch->rest : fetch->below;
        return search_end(call);
    }
    if (fetch->rest.empty) {
        return window_ask(call);
    }
    return page_ask(call);
}

static enum kv_step page_taken(struct kv_call *call)
{
    struct kv_span page;
    const enum kv_step step = fetch_page_advance(call, &page);

    if (step != KV_STEP_AGAIN) {
        return step;
    }
    if (!fetch_page_keep(call)) {
        return kv_fail_memory(call);
    }
    fetch_rebase_set(call, REBASE_BACK, &page, page_rebased);
    call->rebase.values = wants_values(&call->fetch);
    return rebase_begin(call);
}

/* ---- Asking the order cache ---- */

static enum kv_step order_ask(struct kv_call *call);

/* Asks for the span's changes after the revision `after`, as far as they are in memory. */
static enum kv_step changes_ask(struct kv_call *call, uint64_t after, size_t bytes_max,
                                kv_resume *taken)
{
    const struct kv_span *span = &call->fetch.span;
    struct replica_operation *operation =
        replica_changes_new(span->from.at, span->from.n, span->to.at, span->to.n, after, bytes_max);

    if (operation != NULL) {
        operation->changes->is_of_present = true;
        operation->changes->spares_disk = true;
    }
    return kv_submit(call, operation, taken);
}

static enum kv_step changes_taken(struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;

    if (call->status != 0) {
        return page_ask(call);
    }
    order_cache_update(call->order_cache, &fetch->span, fetch->search->sort_target,
                       call->reply->changes);
    return order_ask(call);
}

/* Takes the small first page of a span that the order cache lacks. */
static enum kv_step size_known(struct kv_call *call)
{
    if (call->status != 0 || !call->range.more || call->range.n < ORDER_KEYS_MIN) {
        return page_taken(call);
    }
    return order_ask(call);
}

/* Scans a span that the order cache lacks, and fills the cache if the span is large. */
static enum kv_step order_miss(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (fetch->n_pages == 0) {
        return fetch_page_ask(call, ORDER_KEYS_MIN, FETCH_PAGE_BYTES, wants_values(fetch),
                              size_known);
    }
    if (fetch->at == 0 || fetch->is_at_own) {
        fetch->order_id = order_cache_begin(call->order_cache, &fetch->span,
                                            fetch->search->sort_target, fetch->revision);
    }
    if (fetch->order_id == 0) {
        fetch->n_pages = 0; /* The next page may choose a newer revision */
    }
    return page_ask(call);
}

/* Lets another call finish its work on the order. If each of many searches did that work, their cost
 * would be quadratic. The replica answers in order, so a tiny query returns after that of the other
 * call. */
static enum kv_step order_await(struct kv_call *call)
{
    if (call->fetch.n_rounds++ < ORDER_TRIPS_MAX) {
        return changes_ask(call, call->fetch.revision - 1, 1, order_ask);
    }
    return kv_go(call, order_ask, KV_STEP_WAIT);
}

static enum kv_step order_ask(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    struct order_query query = {.span = &fetch->span,
                                .search = fetch->search,
                                .revision = fetch->revision,
                                .applied = kv_applied(call),
                                .arena = &call->scratch};

    switch (order_cache_find(call->order_cache, &query)) {
    case ORDER_BUILDING:
        if (fetch->n_rounds < ORDER_WAITS_MAX) {
            return order_await(call);
        }
        [[fallthrough]];
    case ORDER_UNKNOWN:
        return order_miss(call);
    case ORDER_NO_MEMORY:
        return kv_fail_memory(call);
    case ORDER_UPDATING:
        if (fetch->n_rounds < ORDER_TRIPS_MAX) {
            return order_await(call);
        }
        [[fallthrough]];
    case ORDER_BEHIND:
        return changes_ask(call, query.known_upto, CHANGES_BYTES_MAX, changes_taken);
    case ORDER_FOUND:
        break;
    }
    fetch->best = query.rows;
    fetch->count = query.count;
    fetch->has_only_keys = fetch->rest.empty = true;
    if (!best_trim(call)) {
        return kv_fail_memory(call);
    }
    return search_end(call);
}

enum kv_step fetch_search(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (is_by_key(fetch) && !select_keeps_order(fetch->search)) {
        fetch->below = fetch->span;
        return window_ask(call);
    }
    fetch->below.empty = true;
    /* The lookups after the order cache may need the history. A scan of one page does not. */
    if (uses_order(call) && fetch->revision <= fetch->present && call->losses < 2) {
        return order_ask(call);
    }
    return page_ask(call);
}
