/* Reads a range of keys (a "span") as a consistent snapshot at one revision.
 *
 * The storage engine returns the range in pages, and each page reflects the revision at which it
 * was read. To "rebase" rows is to convert them to another revision with the changes in the history
 * (rebase.h). The steps are:
 *
 * - Read the next page of fetch->rest, which is the unread part of the span.
 * - Normally, rebase the earlier rows forward to the revision of that page. If the client has named
 *   a revision, rebase the page back to that revision instead. A list with a separator also rebases
 *   back, because a folder's row stands for keys that were never read.
 * - Repeat until there are enough rows.
 * - If the total count is wanted, count the remaining keys (fetch_count.c).
 *
 * At a named revision, the engine omits most keys that were created later.
 *
 * Rebasing back may shorten a page whose range has had many changes. With a separator, the engine
 * returns only the first key of each folder. If that key was created after the wanted revision, it
 * does not prove that the folder existed. The page then ends at this key, and the next page is read
 * without skipping.
 *
 * A "search" is a read with a sort order or filters. With a limit, fetch_search.c runs it. Without
 * a limit, it is an ordinary read that drops the values of the rows that fail its filters.
 *
 * Failure: the history may lack the changes that a rebase needs. The result is then "lost"
 * (fetch->is_lost), and the caller may retry. Only the count of a read at the current revision
 * tolerates this: it is then off by the changes made during the read.
 */
#include "core/kv/fetch/fetch.h"

#include "base/number.h"
#include "core/kv/fetch/fetch_count.h"
#include "core/kv/fetch/fetch_page.h"
#include "core/kv/fetch/fetch_search.h"
#include "core/watch/ranges.h"

#include <assert.h>

/* Largest page that is taken as a whole, or used in place; see fetch.borrows_page. */
#define WHOLE_BYTES_MAX (64u << 10)
/* Number of extra keys to read beyond the request's limit. If the span ends within them, no second
 * page is needed to count its keys. */
#define SLACK 8
/* Most attempts of a read whose rebase fails. Without a history, a read of several pages succeeds
 * only if nobody writes meanwhile. */
#define LOSSES_MAX 8

enum kv_step fetch_lost(struct kv_call *call, kv_resume *again)
{
    if (call->fetch.at != 0) {
        return kv_fail(call, KV_COMPACTED);
    }
    if (++call->losses >= LOSSES_MAX) {
        return kv_fail(call, KV_ANSWER_TOO_LARGE);
    }
    return kv_go(call, again, KV_STEP_AGAIN);
}

/* Sets fetch->rest to the next range to read, starting at or after `key`. Skips the keys outside
 * fetch->view. */
static void rest_seek(struct fetch *fetch, struct kv_bytes key)
{
    const struct kv_view whole = {&fetch->span, 1};
    const struct kv_view *view = fetch->view != NULL ? fetch->view : &whole;
    const size_t at = view_find(view, key);

    fetch->rest = at < view->n ? view->parts[at] : (struct kv_span){.empty = true};
    if (kv_bytes_compare(key, fetch->rest.from) > 0) {
        fetch->rest.from = key;
    }
}

/* ---- Collecting rows ---- */

static enum kv_step rows_end(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    struct kv_rows *rows = &fetch->rows;

    fetch->next = (struct kv_bytes){0};
    if (rows->n > fetch->keep) {
        fetch->next = rows->rows[fetch->keep].key;
    } else if (!fetch->rest.empty) {
        fetch->next = fetch->rest.from;
    }
    fetch->count = rows->n;
    rows->n = rows->n < fetch->keep ? rows->n : fetch->keep;
    if (fetch->counts) {
        return fetch_count(call);
    }
    fetch->count = rows->n;
    return fetch_end(call, false);
}

static enum kv_step page_taken(struct kv_call *call);

/* Requests a page in which the engine returns only the first key of each folder, and skips the
 * others. */
static enum kv_step names_ask(struct kv_call *call, size_t names_max, size_t bytes_max)
{
    const struct fetch *fetch = &call->fetch;
    const enum kv_step step = fetch_page_ask(call, names_max, bytes_max, fetch->values, page_taken);

    call->range.options.separator = (struct tiers_key){fetch->separator.at, fetch->separator.n};
    call->range.options.prefix_len = fetch->prefix_len;
    return step;
}

/* Returns how many keys the next page reads beyond the request's limit. At the current revision,
 * they grow with each page, because others may be deleting the rows that were read. */
static size_t slack_choose(const struct fetch *fetch)
{
    if (fetch->at != 0) {
        return SLACK;
    }
    if (fetch->counts || fetch->n_pages > 0) {
        return (size_t)SLACK << number_min(2 * fetch->n_pages, 10);
    }
    return 1;
}

/* Finishes the rows if there are enough, or if the span is exhausted. Otherwise chooses the size of
 * the next page, and requests it. */
static enum kv_step rows_continue(struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;
    const size_t enough = fetch->bytes_enough > 0 ? fetch->bytes_enough : SIZE_MAX;

    if (fetch->bytes + fetch->rows.n * ROW_OVERHEAD_BYTES > fetch->bytes_max) {
        return kv_fail(call, KV_ANSWER_TOO_LARGE);
    }
    /* Stop at the end of the span, or at the limit on bytes or rows. If an earlier attempt has
     * failed to rebase, and the client can ask for the rest of the list, stop as soon as there is
     * any row. */
    if (fetch->rest.empty || fetch->bytes >= enough ||
        (call->losses > 0 && enough != SIZE_MAX && fetch->rows.n > 0) ||
        (fetch->rows.n >= fetch->keep && fetch->n_pages > 0)) {
        return rows_end(call);
    }
    size_t n = call->losses > 0 ? FETCH_PAGE_KEYS_MAX : FETCH_PAGE_KEYS;
    const size_t bytes = call->losses > 0 ? FETCH_PAGE_BYTES_MAX : FETCH_PAGE_BYTES;
    if (fetch->separator.n > 0 && fetch->separator.n <= TIERS_LONG_KEY_BYTES_MAX &&
        fetch->keep > 0 && !fetch->is_page_cut) {
        if ((fetch->at != 0 || fetch->n_pages > 0) && fetch->revision != kv_applied(call)) {
            n = FETCH_FOLDED_KEYS_MAX; /* Read a small page, because much of it may be discarded */
        }
        return names_ask(call, number_min(n, fetch->keep - fetch->rows.n),
                         number_min(bytes, enough - fetch->bytes));
    }
    if (fetch->separator.n > 0) {
        n = call->losses > 0 ? n : FETCH_FOLDED_KEYS_MAX;
    } else if (fetch->keep - fetch->rows.n < n) {
        n = number_min(n, fetch->keep - fetch->rows.n + slack_choose(fetch));
    }
    return fetch_page_ask(call, n, number_min(bytes, enough - fetch->bytes), fetch->values,
                          page_taken);
}

/* ---- Handling a page that was read ---- */

/* Continues reading after the current page. Skips the remaining keys of the last row's folder, and
 * the keys outside fetch->view. */
static enum kv_step page_end(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const struct kv_row *last = fetch->rows.n > 0 ? &fetch->rows.rows[fetch->rows.n - 1] : NULL;
    struct kv_bytes from = fetch->rest.empty ? fetch->rest.to : fetch->rest.from;
    struct kv_span folded;

    if (from.n > 0 && fetch->separator.n > 0 && last != NULL && last->mod_revision == 0) {
        if (!span_of_prefix(&call->work, last->key, &folded)) {
            return kv_fail_memory(call);
        }
        from = span_contains(&folded, from) ? folded.to : from;
    }
    fetch->rest.empty = from.n == 0;
    if (from.n > 0) {
        rest_seek(fetch, from);
    }
    return rows_continue(call);
}

static enum kv_step page_rebased(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (call->rebase.is_lost) {
        return fetch_end(call, true);
    }
    fetch_rest_resume(call);
    for (size_t i = 0; i < fetch->page.n; i++) {
        if (!fetch_row_add(call, fetch->page.rows[i])) {
            return kv_fail_memory(call);
        }
    }
    fetch->page = (struct kv_rows){0};
    arena_clear(&call->scratch);
    if (call->rebase.way == REBASE_FORWARD && !fetch->ignores_changes) {
        fetch->revision = fetch->present;
    }
    return page_end(call);
}

/* Returns whether this page is small and is already the complete result, so that its rows need
 * no rebase and no filter. */
static bool page_is_whole_result(const struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;
    size_t bytes = 0;

    for (size_t i = 0; i < fetch->n_read; i++) {
        const struct tiers_row *row = &call->range.rows[i];
        bytes += ROW_OVERHEAD_BYTES + row->key_len + (fetch->values ? row->value_len : 0);
    }
    return bytes <= WHOLE_BYTES_MAX && fetch->n_pages == 1 && fetch->revision == fetch->present &&
           fetch->view == NULL && fetch->search == NULL && fetch->separator.n == 0 &&
           (fetch->rest.empty || (fetch->n_read >= fetch->keep && !fetch->counts));
}

/* Makes the page the result. Copies its keys and values, unless the fetch may borrow them. */
static enum kv_step page_take_whole(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    struct arena *arena = fetch->span.single ? &call->work : &call->read; /* See fetch_row_add */
    struct kv_row *rows = arena_take(&call->work, fetch->n_read * sizeof(*rows));

    if (rows == NULL) {
        return kv_fail_memory(call);
    }
    for (size_t i = 0; i < fetch->n_read; i++) {
        /* Prefetch the key: another thread filled the page, so it is probably not in this CPU's
         * cache. */
        __builtin_prefetch(call->range.rows[i].key);
        rows[i] = row_of_page(&call->range.rows[i]);
        rows[i].value.at = rows[i].value.n > 0 ? rows[i].value.at : "";
        fetch->bytes += rows[i].key.n + rows[i].value.n;
    }
    for (size_t i = 0; i < fetch->n_read && !fetch->borrows_page; i++) {
        if (!row_keep(arena, &rows[i])) {
            return kv_fail_memory(call);
        }
    }
    fetch->rows = (struct kv_rows){rows, fetch->n_read, fetch->n_read};
    return page_end(call);
}

/* Handles a page from the engine. Either uses its rows in place, or rebases the page back, or
 * appends it and rebases the earlier rows forward. */
static enum kv_step page_taken(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    struct kv_span page;
    const enum kv_step step = fetch_page_advance(call, &page);

    if (step != KV_STEP_AGAIN) {
        return step;
    }
    const bool goes_back = (fetch->at != 0 || fetch->separator.n > 0) && !fetch->ignores_changes &&
                           fetch->revision != fetch->present;
    if (page_is_whole_result(call)) {
        return page_take_whole(call);
    }
    fetch->borrows_page = false;
    if (goes_back) {
        if (!fetch_page_keep(call)) {
            return kv_fail_memory(call);
        }
        fetch_rebase_set(call, REBASE_BACK, &page, page_rebased);
        return rebase_begin(call);
    }
    for (size_t i = 0; i < fetch->n_read; i++) {
        if (!fetch_row_add(call, row_of_page(&call->range.rows[i]))) {
            return kv_fail_memory(call);
        }
    }
    const struct kv_span earlier = {.from = fetch->span.from, .to = page.from};
    fetch_rebase_set(call, REBASE_FORWARD, &earlier, page_rebased);
    return rebase_begin(call);
}

/* ---- Single keys, and the entry point ---- */

/* Turns the result of a single-key lookup into a row. An absent key may have been deleted after
 * fetch->present was noted. With `wants_absence` it is then read again as a page, because a page
 * has an exact revision. */
static enum kv_step key_found(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const struct tiers_record *record = call->record;

    if (record == NULL) {
        if (fetch->wants_absence && fetch->at == 0 && !fetch->is_unreadable &&
            tiers_revision_deleted(call->tiers) > fetch->present) {
            return rows_continue(call);
        }
        return fetch_end(call, fetch->is_lost);
    }
    struct kv_row row = row_of_record(record);
    fetch->rest.empty = true;
    if (fetch->borrows) {
        row.value.n = fetch->values ? row.value.n : 0;
        fetch->bytes = row.key.n + row.value.n;
        fetch->rows = (struct kv_rows){
            .rows = arena_copy(&call->arena, &row, sizeof(row)), .n = 1, .capacity = 1};
        if (fetch->rows.rows == NULL) {
            return kv_fail_memory(call);
        }
        return rows_continue(call);
    }
    const bool has_room = fetch_row_add(call, row);
    kv_record_drop(call);
    if (!has_room) {
        return kv_fail_memory(call);
    }
    return rows_continue(call);
}

enum kv_step fetch_begin(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    /* A compaction limits only the revisions that clients may name. */
    if (fetch->at != 0 && !fetch->is_at_own && fetch->at < kv_floor(call)) {
        return fetch_end(call, true);
    }
    call->revision = fetch->present = kv_applied(call);
    fetch->revision = fetch->at != 0 ? fetch->at : fetch->present;
    rest_seek(fetch, fetch->span.from);
    if (fetch->span.empty || fetch->rest.empty) {
        if (fetch->at > fetch->present) {
            return kv_fail(call, KV_FUTURE_REVISION);
        }
        return fetch_end(call, false);
    }
    if (fetch->search != NULL && fetch->search->limit > 0) {
        assert(!fetch->span.single && fetch->view == NULL && fetch->separator.n == 0);
        return fetch_search(call);
    }
    /* Look up a single key directly, unless the client has named the current or a later revision.
     * That revision may belong to the log entry that is being applied. A page read waits for the
     * end of that entry, and needs no history for the current revision. */
    if (fetch->span.single && !fetch->avoids_value &&
        (fetch->at == 0 || fetch->at < fetch->present)) {
        return fetch_key(call, key_found);
    }
    return rows_continue(call);
}
