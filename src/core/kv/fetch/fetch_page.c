/* The steps that all kinds of range reads share: asking the engine for a page, tracking the unread
 * part of the span, and keeping rows. fetch.c explains the terms. */
#include "core/kv/fetch/fetch_page.h"

#include "base/number.h"
#include "core/kv/select.h"

/* Most keys that the engine omits from one page, because they are newer than the wanted revision. */
#define OMITTED_KEYS_MAX 8192

enum kv_step fetch_end(struct kv_call *call, bool is_lost)
{
    struct fetch *fetch = &call->fetch;

    fetch->is_lost = is_lost;
    fetch->present = fetch->at != 0 ? fetch->present : fetch->revision;
    return kv_go(call, fetch->then, KV_STEP_AGAIN);
}

/* Returns how many newer keys the engine may omit from the next page. They are few at first, because
 * the answer may be complete before them. With a separator they stay few, because the rebase may
 * shorten each page to FETCH_FOLDED_KEYS_MAX keys. */
static size_t omitted_max_choose(const struct fetch *fetch, size_t keys_max)
{
    return number_min(keys_max << number_min(3 * fetch->n_pages, 15),
                      fetch->separator.n > 0 ? FETCH_FOLDED_KEYS_MAX : OMITTED_KEYS_MAX);
}

enum kv_step fetch_page_ask(struct kv_call *call, size_t keys_max, size_t bytes_max, bool values,
                            kv_resume *taken)
{
    struct fetch *fetch = &call->fetch;
    const struct kv_span *rest = &fetch->rest;

    call->range = (struct tiers_range){.space = TIERS_SPACE_USER,
                                       .from = rest->from.at,
                                       .from_len = rest->from.n,
                                       .to = rest->to.at,
                                       .to_len = rest->to.n,
                                       .keys_max = keys_max,
                                       .bytes_max = bytes_max,
                                       .values = values,
                                       .options.details = fetch->details};
    if (fetch->at != 0 && !fetch->ignores_changes) {
        call->range.options.created_max = fetch->at;
        call->range.options.omitted_max = omitted_max_choose(fetch, keys_max);
    }
    fetch->n_pages++;
    return kv_go(call, taken, KV_STEP_READ);
}

/* Returns the first separator in `key` after the list's prefix, or NULL. A key with a separator
 * belongs to a folder. */
static const char *separator_find(const struct fetch *fetch, struct kv_bytes key)
{
    return fetch->separator.n == 0 ? NULL
                                   : memmem(key.at + fetch->prefix_len, key.n - fetch->prefix_len,
                                            fetch->separator.at, fetch->separator.n);
}

/* Shortens a page that has only the first key of each folder. The page ends at the first such key
 * that was created after the wanted revision, because that key does not prove that its folder
 * existed. */
static void cut_page_at_new_folder(struct fetch *fetch, const struct tiers_range *range)
{
    for (size_t i = 0; i < fetch->n_read; i++) {
        const struct kv_row row = row_of_page(&range->rows[i]);
        if (row.create_revision > fetch->revision && separator_find(fetch, row.key) != NULL) {
            fetch->n_read = i + 1;
            fetch->is_page_cut = true;
        }
    }
}

enum kv_step fetch_page_advance(struct kv_call *call, struct kv_span *ret_page)
{
    struct fetch *fetch = &call->fetch;
    const struct tiers_range *range = &call->range;

    if (call->status != 0) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    call->revision = fetch->present = range->position.revision;
    fetch->revision = fetch->n_pages == 1 && fetch->at == 0 ? fetch->present : fetch->revision;
    fetch->is_inexact |= fetch->ignores_changes && fetch->revision != fetch->present;
    *ret_page = fetch->rest;
    fetch->n_read = range->n;
    fetch->is_page_cut = false;
    if (range->options.separator.len > 0 && !fetch->ignores_changes) {
        cut_page_at_new_folder(fetch, range);
    }
    fetch->rest.empty = !range->more && !fetch->is_page_cut;
    if (!fetch->rest.empty) {
        const struct tiers_row *last = &range->rows[fetch->n_read - 1];
        if (!span_behind(&call->work, (struct kv_bytes){last->key, last->key_len}, &ret_page->to)) {
            return kv_fail_memory(call);
        }
        fetch->rest.from = ret_page->to;
    }
    if (fetch->at > fetch->present) {
        return kv_fail(call, KV_FUTURE_REVISION);
    }
    return KV_STEP_AGAIN;
}

bool fetch_page_keep(struct kv_call *call)
{
    for (size_t i = 0; i < call->fetch.n_read; i++) {
        struct kv_row row = row_of_page(&call->range.rows[i]);
        if (!row_keep(&call->scratch, &row) ||
            !kv_rows_add(&call->scratch, &call->fetch.page, row)) {
            return false;
        }
    }
    return true;
}

void fetch_rebase_set(struct kv_call *call, enum rebase_way way, const struct kv_span *span,
                      kv_resume *then)
{
    struct fetch *fetch = &call->fetch;
    const bool is_back = way == REBASE_BACK;
    const size_t keys_passed_max = call->range.keys_max + call->range.options.omitted_max;

    call->rebase = (struct rebase){
        .way = way,
        .span = *span,
        .view = fetch->view,
        .after = fetch->revision,
        .upto = fetch->ignores_changes ? fetch->revision : fetch->present,
        .rows = is_back ? &fetch->page : &fetch->rows,
        .arena = is_back ? &call->scratch : &call->work,
        .values = fetch->values,
        .keep = fetch->separator.n > 0 || fetch->keep < fetch->rows.n ? SIZE_MAX
                                                                      : fetch->keep - fetch->rows.n,
        .counts = fetch->counts,
        .keys_enough = fetch->separator.n > 0 ? FETCH_FOLDED_KEYS_MAX : keys_passed_max,
        .bytes_enough = call->range.bytes_max,
        .is_known = fetch->at != 0 && fetch->n_pages > 1,
        .then = then};
}

void fetch_rest_resume(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (call->rebase.is_cut) {
        fetch->rest.from = call->rebase.span.to;
        fetch->rest.empty = false;
        fetch->is_page_cut = true;
    }
}

bool fetch_row_add(struct kv_call *call, struct kv_row row)
{
    struct fetch *fetch = &call->fetch;
    struct kv_rows *rows = &fetch->rows;
    const char *separator = separator_find(fetch, row.key);

    if (separator != NULL) {
        row = (struct kv_row){
            .key = {row.key.at, (size_t)(separator - row.key.at) + fetch->separator.n}};
        if (rows->n > 0 && kv_bytes_compare(rows->rows[rows->n - 1].key, row.key) == 0) {
            return true;
        }
    }
    if (!fetch->values || (fetch->search != NULL && !select_passes(fetch->search, &row))) {
        row.value.n = 0;
    }
    fetch->bytes += row.key.n + row.value.n;
    /* For a read of one key, copy the row into the arena call->work. The arena call->read, which
     * normally holds the rows, then need not allocate a block. */
    return row_keep(fetch->span.single ? &call->work : &call->read, &row) &&
           kv_rows_add(&call->work, rows, row);
}
