/* See fetch.h.
 *
 * The engine gives pages, each as of the revision of its moment. If the client has named a revision, each page
 * is shifted back to it (shift.h). Otherwise the rows read so far are shifted forward to each new page. Once
 * there are enough rows, further pages are only counted, and their numbers are shifted back.
 *
 * Failure: the history may lack what a shift needs. The answer is then lost. Only the count of a read of the
 * present does without: it is off by the changes made during the read. */
#include "api/etcd/fetch.h"

#include "api/etcd/call.h"
#include "api/etcd/kvs.h"
#include "api/etcd/marks.h"

#define PAGE_KEYS_MAX  10000
#define PAGE_BYTES_MAX (4u << 20)
/* Reading so many more keys costs less than a second page for their count. */
#define SLACK_FIRST 8
/* A read with a limit stops at this size, and the client asks for the rest. */
#define KEPT_BYTES_MAX (16u << 20)

static enum step fetch_end(struct call *call, bool lost)
{
    struct fetch *fetch = &call->fetch;

    fetch->lost = lost;
    fetch->present = fetch->at != 0 ? fetch->present : fetch->revision;
    call->resume = fetch->then;
    return STEP_AGAIN;
}

/* Leaves out a version that is newer than the named revision. False: out of memory. */
static bool row_add(struct call *call, struct etcd_kv kv, const struct tiers_meta *meta)
{
    struct fetch *fetch = &call->fetch;

    kv.value.n = fetch->values ? kv.value.n : 0;
    kv.create_revision = meta->create_revision;
    kv.mod_revision = meta->mod_revision;
    kv.version = meta->version;
    return (fetch->at != 0 && kv.mod_revision > fetch->at) ||
           kvs_add_copy(&call->work, &fetch->kvs, kv);
}

/* Between the revision of the answer and that of the last page. */
static enum step span_shift(struct call *call, enum shift_way way, const struct span *span,
                            enum step (*then)(struct call *call))
{
    struct fetch *fetch = &call->fetch;

    call->shift = (struct shift){.way = way,
                                 .span = *span,
                                 .after = fetch->revision,
                                 .upto = fetch->present,
                                 .kvs = &fetch->kvs,
                                 .values = fetch->values,
                                 .keep = fetch->keep,
                                 .then = then};
    return shift_begin(call);
}

/* ---- Pages ---- */

static enum step page_ask(struct call *call, size_t n, bool values,
                          enum step (*taken)(struct call *call))
{
    const struct span *rest = &call->fetch.rest;

    call->range = (struct tiers_range){.space = TIERS_SPACE_USER,
                                       .from = rest->from.at,
                                       .from_len = rest->from.n,
                                       .to = rest->to.at,
                                       .to_len = rest->to.n,
                                       .keys_max = n,
                                       .bytes_max = PAGE_BYTES_MAX,
                                       .values = values};
    call->resume = taken;
    return STEP_READ;
}

/* Cuts the span of the page off the rest, and notes its revision. */
static enum etcd_error page_pass(struct call *call, struct span *ret_page)
{
    struct fetch *fetch = &call->fetch;
    const struct tiers_range *range = &call->range;

    if (call->status != 0) {
        return etcd_call_error_of_tiers(call->status);
    }
    fetch->present = range->position.revision;
    fetch->revision = fetch->revision != 0 ? fetch->revision : fetch->present;
    *ret_page = fetch->rest;
    fetch->rest.empty = !range->more;
    if (range->more) {
        const struct tiers_row *last = &range->rows[range->n - 1];
        if (!span_behind(&call->work, (struct etcd_bytes){last->key, last->key_len},
                         &ret_page->to)) {
            return ETCD_ANSWER_TOO_LARGE;
        }
        fetch->rest.from = ret_page->to;
    }
    return fetch->at > fetch->present ? ETCD_FUTURE_REVISION : ETCD_OK;
}

/* ---- The count ---- */

static enum step count_taken(struct call *call);

static enum step count_continue(struct call *call)
{
    struct fetch *fetch = &call->fetch;
    struct etcd_kvs *kvs = &fetch->kvs;
    struct span next = fetch->span;

    if (!fetch->rest.empty) {
        return page_ask(call, PAGE_KEYS_MAX, false, count_taken);
    }
    kvs->n = kvs->n < fetch->keep ? kvs->n : fetch->keep;
    if (kvs->n > 0 && fetch->count > 2 * kvs->n && !fetch->inexact &&
        span_behind(&call->work, kvs->kvs[kvs->n - 1].key, &next.from)) {
        marks_set(fetch->revision, &next, fetch->count - kvs->n);
    }
    return fetch_end(call, false);
}

static void count_add(struct fetch *fetch, int64_t n)
{
    fetch->count += (uint64_t)(fetch->subtracts ? -n : n);
}

static enum step count_shifted(struct call *call)
{
    struct fetch *fetch = &call->fetch;

    if (!call->shift.lost) {
        count_add(fetch, -call->shift.grown);
    } else if (fetch->at == 0) {
        fetch->inexact = true;
    } else {
        return fetch_end(call, true);
    }
    return count_continue(call);
}

static enum step count_taken(struct call *call)
{
    struct span page;
    enum etcd_error error = page_pass(call, &page);

    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    count_add(&call->fetch, (int64_t)call->range.n);
    return span_shift(call, SHIFT_COUNT, &page, count_shifted);
}

/* The mark lies before the span if other nodes have answered the pages between. */
static enum step count_begin(struct call *call)
{
    struct fetch *fetch = &call->fetch;
    struct etcd_bytes mark;

    fetch->count = fetch->kvs.n;
    if (!fetch->rest.empty && marks_find(fetch->revision, &fetch->span, &mark, &fetch->count)) {
        fetch->subtracts = true;
        fetch->rest = (struct span){.from = {arena_copy(&call->work, mark.at, mark.n), mark.n},
                                    .to = fetch->span.from,
                                    .empty = bytes_compare(mark, fetch->span.from) == 0};
        if (fetch->rest.from.at == NULL) {
            return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
        }
    }
    return count_continue(call);
}

/* ---- The rows ---- */

static enum step rows_taken(struct call *call);

static enum step rows_continue(struct call *call)
{
    struct fetch *fetch = &call->fetch;
    bool full = fetch->keep != SIZE_MAX && fetch->kvs.n > 0 && call->work.bytes >= KEPT_BYTES_MAX;

    if (fetch->rest.empty || fetch->kvs.n >= fetch->keep || full) {
        return count_begin(call);
    }
    /* The slack grows, since the pages may be full of keys that are too new. */
    size_t need = fetch->keep - fetch->kvs.n;
    size_t n = need < PAGE_KEYS_MAX - fetch->slack ? need + fetch->slack : PAGE_KEYS_MAX;
    fetch->slack *= 4 * fetch->slack < PAGE_KEYS_MAX ? 4 : 1;
    return page_ask(call, n, fetch->values, rows_taken);
}

static enum step rows_shifted(struct call *call)
{
    struct fetch *fetch = &call->fetch;

    fetch->revision = fetch->at != 0 ? fetch->at : fetch->present;
    return call->shift.lost ? fetch_end(call, true) : rows_continue(call);
}

static enum step rows_taken(struct call *call)
{
    const struct fetch *fetch = &call->fetch;
    struct span page;
    enum etcd_error error = page_pass(call, &page);

    for (size_t i = 0; error == ETCD_OK && i < call->range.n; i++) {
        const struct tiers_row *row = &call->range.rows[i];
        const struct etcd_kv kv = {.key = {row->key, row->key_len},
                                   .value = {row->value, row->value_len},
                                   .lease = row->claims.lease};
        error = row_add(call, kv, &row->meta) ? ETCD_OK : ETCD_ANSWER_TOO_LARGE;
    }
    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    if (fetch->at != 0) {
        return span_shift(call, SHIFT_BACK, &page, rows_shifted);
    }
    const struct span earlier = {.from = fetch->span.from, .to = page.from};
    return span_shift(call, SHIFT_FORWARD, &earlier, rows_shifted);
}

/* ---- One key ---- */

/* A look-up sees an entry while it is being applied. A key that is newer than `present` tells so by its own
 * revision. An absent key does not: only a page has an exact revision for it. */
static enum step key_taken(struct call *call)
{
    struct fetch *fetch = &call->fetch;

    if (call->status == TIERS_NOT_FOUND) {
        if (fetch->at != 0 || fetch->exact) {
            return rows_continue(call);
        }
        fetch->revision = fetch->present;
        return fetch_end(call, false);
    }
    if (call->status != 0) {
        return etcd_call_fail(call, etcd_call_error_of_tiers(call->status));
    }
    const struct tiers_record *record = call->record;
    const struct tiers_meta *meta = tiers_record_meta(record);
    const struct tiers_claims *claims = tiers_record_claims(record);
    const struct etcd_kv kv = {.key = {tiers_record_key(record), record->key_len},
                               .value = {tiers_record_value(record), record->value_len},
                               .lease = claims != NULL ? claims->lease : 0};
    if (!row_add(call, kv, meta)) {
        return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
    }
    fetch->present = meta->mod_revision > fetch->present ? meta->mod_revision : fetch->present;
    fetch->revision = fetch->at != 0 ? fetch->at : fetch->present;
    fetch->rest.empty = true;
    if (fetch->kvs.n > 0) {
        return count_begin(call);
    }
    return span_shift(call, meta->create_revision <= fetch->at ? SHIFT_KEY : SHIFT_BACK,
                      &fetch->span, rows_shifted);
}

enum step fetch_begin(struct call *call)
{
    struct fetch *fetch = &call->fetch;

    if (fetch->at != 0 && fetch->at < etcd_call_floor()) {
        return fetch_end(call, true);
    }
    fetch->present = etcd_call_applied(call);
    fetch->revision = fetch->at;
    fetch->rest = fetch->span;
    fetch->slack = SLACK_FIRST;
    if (fetch->span.empty) {
        fetch->revision = fetch->present;
        return fetch->at > fetch->present ? etcd_call_fail(call, ETCD_FUTURE_REVISION)
                                          : fetch_end(call, false);
    }
    /* The named revision may be of the entry that is being applied. A page waits for its end. */
    if (!fetch->span.single || fetch->at > fetch->present) {
        return rows_continue(call);
    }
    call->key = fetch->span.from;
    call->resume = key_taken;
    return STEP_GET;
}
