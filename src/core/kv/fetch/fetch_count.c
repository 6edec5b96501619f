/* Counts the keys of a span that a fetch has not read. fetch.c explains the terms.
 *
 * Without help, the keys are counted page by page. At a named revision, their rows are rebased back.
 * Otherwise only their number is corrected.
 *
 * The result goes into the count cache, and so does the count of the next page's range. A later
 * fetch builds on such a "mark" in two steps:
 *
 * - If the mark has another revision, correct its count by the changes in between.
 * - If the mark's range is larger, count and subtract the "gap" between the two ranges. A gap arises
 *   if other nodes have served the pages in between.
 *
 * If these changes are no longer in memory, or the gap is large, the fetch counts without help.
 */
#include "core/kv/fetch/fetch_count.h"

#include "base/number.h"
#include "core/kv/count_cache.h"
#include "core/kv/fetch/fetch_page.h"
#include "core/kv/select.h"

#include <assert.h>

/* A range with fewer keys is counted faster than its mark is corrected. */
#define MARKED_KEYS_MIN 64
/* A gap is large if it has this many times the keys that the fetch has read for its result. */
#define GAP_PAGES_MAX 32

struct fetch_marked {
    struct count_mark mark;
    uint64_t gap_left; /* The keys that may still be counted in the gap */
    /* fetch->rest and fetch->count as they were, for counting without the mark. */
    struct kv_span rest;
    uint64_t count;
};

/* ---- Ending the count ---- */

/* Caches the count of the span, and of the range that the next page in key order will ask for.
 * Returns false if out of memory. */
static bool marks_set(struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;
    const struct kv_range *search = fetch->search;
    const struct kv_rows *rows = &fetch->rows;
    struct count_mark mark = {fetch->span, fetch->revision, fetch->count};

    count_cache_set(call->count_cache, &mark);
    if (rows->n == 0 ||
        (search != NULL && (search->sort_target != KV_SORT_KEY || select_is_filtered(search)))) {
        return true;
    }
    mark.count -= rows->n;
    if (search != NULL) {
        mark.span.to = rows->rows[0].key;
    } else if (!span_behind(&call->work, rows->rows[rows->n - 1].key, &mark.span.from)) {
        return false;
    }
    count_cache_set(call->count_cache, &mark);
    return true;
}

static enum kv_step count_end(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (fetch->search == NULL) {
        fetch->is_cut = fetch->rows.n != fetch->count;
    }
    if (call->count_cache != NULL && fetch->count >= fetch->rows.n + MARKED_KEYS_MIN &&
        !fetch->is_inexact && !marks_set(call)) {
        return kv_fail_memory(call);
    }
    return fetch_end(call, false);
}

/* ---- Counting page by page ---- */

static enum kv_step count_taken(struct kv_call *call);

static void mark_abandon(struct fetch *fetch)
{
    fetch->rest = fetch->marked->rest;
    fetch->count = fetch->marked->count;
    fetch->marked = NULL;
}

static enum kv_step count_continue(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (fetch->rest.empty) {
        return count_end(call);
    }
    if (fetch->marked != NULL && fetch->marked->gap_left == 0) {
        mark_abandon(fetch);
    }
    const uint64_t wanted = fetch->marked != NULL ? fetch->marked->gap_left : UINT64_MAX;
    return fetch_page_ask(call, number_min(wanted, FETCH_PAGE_KEYS_MAX), FETCH_PAGE_BYTES, false,
                          count_taken);
}

/* Accounts for a page that had `n` keys at the result's revision. */
static void count_add(struct fetch *fetch, int64_t n)
{
    if (fetch->marked == NULL) {
        fetch->count += (uint64_t)n;
        return;
    }
    fetch->count -= (uint64_t)n;
    fetch->marked->gap_left -= number_min(fetch->marked->gap_left, fetch->n_read);
}

static enum kv_step count_rebased(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    /* An inexact gap would let keys outside the span change its count. */
    if (call->rebase.is_lost && fetch->marked != NULL) {
        mark_abandon(fetch);
        return count_continue(call);
    }
    count_add(fetch, (int64_t)fetch->n_read - (call->rebase.is_lost ? 0 : call->rebase.grown));
    fetch->is_inexact |= call->rebase.is_lost;
    return count_continue(call);
}

static enum kv_step rows_counted(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (call->rebase.is_lost) {
        return fetch_end(call, true);
    }
    fetch_rest_resume(call);
    count_add(fetch, (int64_t)fetch->page.n);
    fetch->page = (struct kv_rows){0};
    arena_clear(&call->scratch);
    return count_continue(call);
}

static enum kv_step count_taken(struct kv_call *call)
{
    struct kv_span page;
    const enum kv_step step = fetch_page_advance(call, &page);

    if (step != KV_STEP_AGAIN) {
        return step;
    }
    if (call->fetch.at == 0 || call->fetch.at == call->fetch.present) {
        fetch_rebase_set(call, REBASE_COUNT, &page, count_rebased);
        return rebase_begin(call);
    }
    if (!fetch_page_keep(call)) {
        return kv_fail_memory(call);
    }
    fetch_rebase_set(call, REBASE_BACK, &page, rows_counted);
    call->rebase.keep = 0;
    call->rebase.values = false;
    return rebase_begin(call);
}

/* ---- Building on a mark ---- */

/* Takes the mark's count at the result's revision, and goes on to count the gap. */
static enum kv_step mark_rebased(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const struct count_mark *mark = &fetch->marked->mark;
    const int64_t grown = call->rebase.grown;

    if (call->rebase.is_lost) {
        mark_abandon(fetch);
        return count_continue(call);
    }
    fetch->count = mark->count + (uint64_t)(mark->revision < fetch->revision ? grown : -grown);
    if (kv_bytes_compare(mark->span.from, fetch->span.from) != 0) {
        fetch->rest = (struct kv_span){.from = mark->span.from, .to = fetch->span.from};
    } else {
        fetch->rest =
            (struct kv_span){.from = fetch->span.to,
                             .to = mark->span.to,
                             .empty = kv_bytes_compare(mark->span.to, fetch->span.to) == 0};
    }
    return count_continue(call);
}

enum kv_step fetch_count(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    struct fetch_marked marked = {.gap_left = GAP_PAGES_MAX * (fetch->count + MARKED_KEYS_MIN),
                                  .rest = fetch->rest,
                                  .count = fetch->count};

    assert(fetch->view == NULL && fetch->separator.n == 0);
    if (fetch->rest.empty || call->count_cache == NULL ||
        !count_cache_find(call->count_cache, &fetch->span, fetch->revision, &call->work,
                          &marked.mark)) {
        return count_continue(call);
    }
    fetch->marked = arena_copy(&call->work, &marked, sizeof(marked));
    if (fetch->marked == NULL) {
        return kv_fail_memory(call);
    }
    const bool is_older = marked.mark.revision < fetch->revision;
    call->rebase = (struct rebase){.way = REBASE_COUNT,
                                   .span = marked.mark.span,
                                   .after = is_older ? marked.mark.revision : fetch->revision,
                                   .upto = is_older ? fetch->revision : marked.mark.revision,
                                   .is_optional = true,
                                   .then = mark_rebased};
    return rebase_begin(call);
}
