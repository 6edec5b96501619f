/* Implements the reads of kv.h: kv_get(), kv_range(), and blocking reads with kv_wait(). The steps
 * are:
 *
 * - Check the caller's rights, and compute its "view": the parts of the range that it may read.
 * - Wait until this node's state is fresh enough for the read level.
 * - For a blocking read, watch the view until a key changes or the time runs out.
 * - For a range with an encoder, use another call's response if that call has read, or is reading,
 *   the same list.
 * - Otherwise fetch the rows (fetch.h). Encode them in parts, free them along the way, and offer
 *   the response to other calls.
 * - Check the rights again. If the view has changed meanwhile, repeat the read.
 *
 * A blocking read misses no change, because it watches from the client's revision on. The watch hub
 * finds the changes from before the start of the watch in the history. Only if a key's revision
 * equals the client's does the watch start later, at the revision noted before the key was read.
 * Any other client revision might be that of a delete, or of a write that was lost in a restore.
 */
#include "base/clock.h"
#include "base/number.h"
#include "base/prefetch.h"
#include "core/kv/kv.h"
#include "core/kv/list_accesses.h"
#include "core/kv/secret.h"
#include "core/kv/select.h"
#include "runtime/expiry_time.h"
#include "tiers/description.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* If the caller has set the option takes_row, a read of a single key returns the plain row instead
 * of an encoded response, provided that key and value together do not exceed this size. */
#define ROW_BYTES_SMALL 4096
/* Approximate number of bytes that an encoder adds to each row. */
#define ROW_SYNTAX_BYTES 80
/* If the caller has set the option `widens`, a blocking read of a prefix such as "a/b/" that has no
 * keys starts to watch the parent prefix "a/" after this time. */
#define WIDEN_MS 1000

/* The state of one kv_get() or kv_range(), allocated in call->arena. */
struct listing {
    bool is_key;
    kv_needs_value *needs_value; /* NULL if the value of the key is always needed */
    struct kv_range range;
    struct kv_list list;
    struct kv_span span;  /* The requested key range, on which rights are checked */
    struct kv_span rest;  /* The part of `span` to read: from `list.from` on */
    struct kv_view view;  /* The parts of `rest` that the caller may read */
    uint64_t fingerprint; /* Hash of `view` if it omits forbidden keys; otherwise 0 */
    bool has_view;
    bool has_other_view;     /* The last rights_check() has found that the caller sees other keys */
    uint64_t least;          /* Lowest revision that the response may have */
    size_t encoded, counted; /* Numbers of rows encoded, and reported to the tiers, so far */
    /* is_folder: the list counts as an access of each key, which may move values to a faster tier.
     * is_judged: is_folder has been decided. */
    bool is_judged, is_folder;

    bool waits;
    struct kv_wait wait;
    bool answers;        /* The wait has ended; read and respond */
    uint64_t widen_ms;   /* When to start watching the parent of an empty folder; 0 for never */
    struct kv_view wide; /* The readable parts of the parent folder, once it is watched */
};

static enum kv_step read_begin(struct kv_call *call);

/* ---- Checking which keys the client may read ---- */

static bool view_renew(struct kv_call *call)
{
    struct listing *listing = call->listing;
    const struct grants *grants = call->host->grants(call);
    const struct grants_scope all = span_scope(&listing->rest);
    const bool is_whole = !listing->list.skips_hidden || kv_has(call, GRANTS_RIGHT_READ, all);
    const uint64_t fingerprint = is_whole ? 0 : view_fingerprint(grants, call->identity, all) | 1;

    listing->has_other_view = listing->has_view && fingerprint != listing->fingerprint;
    if (listing->has_view && !listing->has_other_view) {
        return true;
    }
    listing->has_view = true;
    listing->fingerprint = fingerprint;
    listing->view = (struct kv_view){&listing->rest, 1};
    return is_whole ||
           view_make(&call->arena, grants, call->identity, &listing->rest, &listing->view);
}

/* Returns true if the caller may not read any key of the requested range. */
static bool may_read_nothing(struct kv_call *call)
{
    const struct listing *listing = call->listing;
    struct grants_scope part = span_scope(&listing->span);

    return listing->view.n == 0 &&
           !authorize_part(call->host->grants(call), call->identity, GRANTS_RIGHT_READ, &part);
}

static bool view_permit(struct kv_call *call)
{
    const struct listing *listing = call->listing;
    const struct kv_view *view = &listing->view;
    const bool may_be_empty = listing->list.allows_blind && !listing->waits &&
                              grants_identity_holds(call->host->grants(call), call->identity);

    if ((!listing->list.skips_hidden || (listing->waits && view->n == 0) ||
         (!may_be_empty && may_read_nothing(call))) &&
        !kv_permit_span(call, GRANTS_RIGHT_READ, &listing->span)) {
        return false;
    }
    for (size_t i = 0; listing->waits && i < view->n; i++) {
        if (!kv_permit_span(call, GRANTS_RIGHT_WATCH, &view->parts[i])) {
            return false;
        }
    }
    return true;
}

/* Updates the view and checks the caller's rights, unless users and roles are unchanged since the
 * last check. listing->has_other_view says whether the set of readable keys has changed. Returns
 * false and sets call->error on failure. */
static bool rights_check(struct kv_call *call)
{
    call->listing->has_other_view = false;
    if (!kv_grants_changed(call)) {
        return true;
    }
    if (!view_renew(call)) {
        (void)kv_fail_memory(call);
        return false;
    }
    return view_permit(call);
}

/* ---- Waiting for a change, in a blocking read ---- */

static enum kv_step read_or_wait(struct kv_call *call);

static enum kv_step watch_begin(struct kv_call *call, uint64_t after);

/* Returns the length of the parent folder's prefix. Returns 0 if the range is not a folder, or is a
 * top-level folder. */
static size_t parent_len(const struct kv_range *range)
{
    const char *key = (const char *)range->key.at;
    const size_t n = range->key.n;
    const char *slash =
        range->is_prefix && n > 0 && key[n - 1] == '/' ? memrchr(key, '/', n - 1) : NULL;

    return slash != NULL ? (size_t)(slash + 1 - key) : 0;
}

static enum kv_step watch_widen(struct kv_call *call)
{
    struct listing *listing = call->listing;
    const struct kv_bytes name = {listing->range.key.at, parent_len(&listing->range)};
    struct kv_span parent;

    listing->widen_ms = 0;
    if (!span_of_prefix(&call->arena, name, &parent) ||
        !view_make(&call->arena, call->host->grants(call), call->identity, &parent,
                   &listing->wide)) {
        return kv_fail_memory(call);
    }
    return watch_begin(call, listing->wait.after);
}

/* Handles the end of a watch: either watches again, or prepares the response of the blocking read.
 */
static enum kv_step watch_ended(struct kv_call *call)
{
    struct listing *listing = call->listing;

    switch (call->watch.end) {
    case KV_WATCH_FAILED:
        return KV_STEP_DONE;
    case KV_WATCH_RIGHTS:
        if (!rights_check(call)) {
            return KV_STEP_DONE;
        }
        if (!listing->has_other_view && listing->wide.n == 0) {
            return watch_begin(call, call->watch.after);
        }
        break;
    case KV_WATCH_AHEAD: /* Ask the leader whether the client's revision exists */
        call->freshness.level = KV_CONFIRMED;
        listing->wait.doubts_future = true;
        return kv_fresh(call, read_or_wait);
    case KV_WATCH_STOPPING: /* Read locally: the leader may also be shutting down */
        call->freshness.level = listing->wait.reads_at_end ? KV_STALE : call->freshness.level;
        call->is_over = true;
        break;
    case KV_WATCH_TIME_OVER:
        if (listing->widen_ms != 0 && clock_now_ms() >= listing->widen_ms) {
            return watch_widen(call);
        }
        call->is_over = true;
        break;
    case KV_WATCH_CHANGED:
        listing->least = call->watch.after;
        break;
    case KV_WATCH_UNKNOWN:
        break;
    }
    listing->answers = true;
    return kv_fresh(call, read_or_wait);
}

static enum kv_step watch_begin(struct kv_call *call, uint64_t after)
{
    const struct listing *listing = call->listing;

    kv_attempt(call, NULL);
    call->watch = (struct kv_watch){
        listing->wide.n > 0 ? &listing->wide : &listing->view, after,
        listing->widen_ms != 0 ? listing->widen_ms : listing->wait.until_ms, KV_WATCH_FAILED};
    return kv_go(call, watch_ended, KV_STEP_WATCH);
}

static enum kv_step first_key_fetched(struct kv_call *call)
{
    struct listing *listing = call->listing;
    const bool is_empty = call->fetch.rows.n == 0;
    const uint64_t soon_ms = clock_now_ms() + WIDEN_MS;

    listing->answers = is_empty && listing->wait.needs_keys;
    listing->widen_ms = is_empty && soon_ms < listing->wait.until_ms ? soon_ms : 0;
    listing->wait.needs_keys = listing->wait.widens = false;
    return read_or_wait(call);
}

static enum kv_step first_key_fetch(struct kv_call *call)
{
    kv_attempt(call, first_key_fetch);
    call->fetch = (struct fetch){.span = call->listing->rest,
                                 .keep = 1,
                                 .bytes_max = SIZE_MAX,
                                 .avoids_value = true,
                                 .ignores_changes = true,
                                 .then = first_key_fetched};
    return fetch_begin(call);
}

/* ---- Reading one key ---- */

static enum kv_step key_fetch(struct kv_call *call, bool values);

/* Ends the call, unless the response needs a value that has not been read yet. */
static enum kv_step key_answer(struct kv_call *call)
{
    const struct tiers_record *record = call->record;

    if (record == NULL || !tiers_record_is_description(record) ||
        !call->listing->needs_value(call, tiers_record_meta(record)->mod_revision)) {
        return KV_STEP_DONE;
    }
    kv_record_drop(call);
    return key_fetch(call, true);
}

/* Finishes the read of one key. A blocking read whose key is not newer than the client's revision
 * starts to watch instead. */
static enum kv_step key_end(struct kv_call *call)
{
    const struct listing *listing = call->listing;
    const uint64_t after = listing->wait.after;
    const uint64_t revision =
        call->record != NULL ? tiers_record_meta(call->record)->mod_revision : 0;

    if (!rights_check(call)) {
        return KV_STEP_DONE;
    }
    if (call->fetch.is_lost) {
        return kv_fail(call, KV_COMPACTED);
    }
    call->is_over = call->is_over && revision <= after;
    if (!listing->waits || listing->answers || revision > after) {
        return key_answer(call);
    }
    return watch_begin(call, revision == after && call->revision > after ? call->revision : after);
}

static enum kv_step absence_checked(struct kv_call *call)
{
    if (call->fetch.rows.n > 0) {
        return read_begin(call);
    }
    return key_end(call);
}

/* Handles the lookup of a single key. An absent key may have been deleted after call->revision. In
 * that case a range read finds a revision at which the key is really absent. */
static enum kv_step key_found(struct kv_call *call)
{
    if (call->record != NULL || call->fetch.at != 0 ||
        tiers_revision_deleted(call->tiers) <= call->revision) {
        return key_end(call);
    }
    call->fetch = (struct fetch){.span = call->listing->span,
                                 .keep = 1,
                                 .bytes_max = SIZE_MAX,
                                 .avoids_value = true,
                                 .then = absence_checked};
    return fetch_begin(call);
}

static enum kv_step key_fetch(struct kv_call *call, bool values)
{
    const struct listing *listing = call->listing;

    call->fetch = (struct fetch){.span = listing->span,
                                 .at = (uint64_t)listing->range.revision,
                                 .values = values,
                                 .is_past = listing->range.revision != 0};
    if (call->fetch.at > call->revision) {
        return kv_fail(call, KV_FUTURE_REVISION);
    }
    return fetch_key(call, key_found);
}

static enum kv_step key_read(struct kv_call *call)
{
    return key_fetch(call, call->listing->needs_value == NULL);
}

/* ---- Reading, encoding and sharing a range of keys ---- */

/* Finishes a list. Checks the rights again, because some rows may have been written after the
 * caller lost its right to read them. Repeats the read if the view has changed. */
static enum kv_step page_finish(struct kv_call *call)
{
    if (!rights_check(call)) {
        return KV_STEP_DONE;
    }
    call->revision = call->page.present;
    call->page.may_hide = call->listing->fingerprint != 0;
    if (call->listing->has_other_view) {
        return read_begin(call);
    }
    return KV_STEP_DONE;
}

/* Reports the rows before index `end` to the tiers as accesses. Each row is reported only once,
 * even if the read restarts after a wait for memory. */
static void rows_count(struct kv_call *call, size_t end)
{
    struct listing *listing = call->listing;

    if (listing->is_judged && listing->counted < end) {
        list_accesses_count(call, &call->page.rows.rows[listing->counted], end - listing->counted,
                            listing->is_folder);
        listing->counted = end;
    }
}

/* Decides whether the list counts as a read of each key (a "folder") or as a scan that moves no
 * values between tiers. Also saves its keys if the response will be shared. Returns false if out of
 * memory. */
static bool rows_judge(struct kv_call *call)
{
    struct listing *listing = call->listing;
    const struct list_accesses_answer answer = {.span = &listing->rest,
                                                .rows = &call->page.rows,
                                                .count = call->page.count,
                                                .filter = listing->fingerprint +
                                                          2 * listing->list.separator.n +
                                                          (call->fetch.search != NULL),
                                                .more = call->page.more};

    if (!listing->is_judged) {
        listing->is_judged = true;
        listing->is_folder = list_accesses_judge(call, &answer);
    }
    return call->question.n == 0 || list_accesses_keys_note(call, &answer);
}

/* Prefetches the next row's value, and the approximate place in `text` where it will be encoded. */
static void row_prefetch(const struct kv_row *row, const struct text *text)
{
    const size_t n = row->value.n / 3 * 4 + ROW_SYNTAX_BYTES;

    prefetch_bytes(row->value.at, row->value.n);
    if (text->n + 2 * n <= text->capacity) {
        prefetch_bytes(text->bytes + text->n + n, n);
    }
}

/* Encodes the next part of the rows into the page's blob. Yields to other requests between parts,
 * and publishes the page after the last part. */
static enum kv_step page_encode(struct kv_call *call)
{
    struct listing *listing = call->listing;
    struct kv_page *page = &call->page;
    struct text text = {0};

    /* Reserve the estimated size at once, because a growing buffer would be copied many times. */
    (void)text_room(&text, 1 + number_min(call->fetch.bytes / 3 * 4 + page->n * ROW_SYNTAX_BYTES,
                                          BLOB_PART_BYTES));
    for (; listing->encoded < page->n && (text.n < BLOB_PART_BYTES || call->fetch.borrows_page) &&
           !text.failed;
         listing->encoded++) {
        const struct kv_row *row = &page->rows.rows[listing->encoded];
        const bool begins_folded =
            listing->list.folds_last && row->mod_revision == 0 && !page->has_folded;
        page->has_folded |= begins_folded;
        if (listing->encoded + 1 < page->n) {
            row_prefetch(row + 1, &text);
        }
        listing->list.encode(&text, row, listing->encoded == 0 || begins_folded);
    }
    rows_count(call, listing->encoded);
    if (listing->encoded < page->n && select_keeps_order(&listing->range) &&
        listing->list.separator.n == 0) {
        arena_trim(&call->read, page->rows.rows[listing->encoded].key.at);
    }
    if (!blob_add(page->blob, &text)) {
        return kv_fail_memory(call);
    }
    if (listing->encoded < page->n) {
        return kv_go(call, page_encode, KV_STEP_YIELD);
    }
    blob_complete(page->blob);
    page->rows = (struct kv_rows){0};
    arena_clear(&call->read);
    return kv_go(call, page_finish, KV_STEP_PUBLISH);
}

static int folded_last_compare(const void *left, const void *right)
{
    const struct kv_row *a = left, *b = right;
    const int order = (a->mod_revision == 0) - (b->mod_revision == 0);

    return order != 0 ? order : kv_bytes_compare(a->key, b->key);
}

static enum kv_step page_fetch(struct kv_call *call);

static enum kv_step page_refetch(struct kv_call *call)
{
    kv_attempt(call, read_begin);
    return page_fetch(call);
}

/* Builds call->page from the fetched rows: applies filters, order and limit, and starts encoding if
 * the request has an encoder. */
static enum kv_step page_make(struct kv_call *call)
{
    struct listing *listing = call->listing;
    const struct fetch *fetch = &call->fetch;
    const bool encodes =
        listing->list.encode != NULL &&
        !(listing->list.takes_row && listing->rest.single && fetch->bytes <= ROW_BYTES_SMALL);
    struct kv_result selected;

    select_keys(&listing->range, fetch->rows, fetch->count, fetch->is_cut, &selected);
    struct kv_bytes next = {"", fetch->next.n};
    if (next.n > 0) {
        next.at = arena_copy(&call->work, fetch->next.at, next.n);
    }
    call->page = (struct kv_page){.rows = selected.kvs,
                                  .n = selected.kvs.n,
                                  .count = selected.count,
                                  .more = listing->list.counts ? selected.more : fetch->next.n > 0,
                                  .next = next,
                                  .revision = fetch->revision,
                                  .present = fetch->present,
                                  .is_exact = !fetch->is_inexact};
    if (call->page.next.at == NULL ||
        (encodes && (call->page.blob = blob_new(&call->account)) == NULL)) {
        return kv_fail_memory(call);
    }
    if (list_accesses_is_list(&listing->range, &listing->span) && !rows_judge(call)) {
        return kv_fail_memory(call);
    }
    if (listing->list.folds_last && listing->list.separator.n > 0 && call->page.n > 1) {
        qsort(call->page.rows.rows, call->page.n, sizeof(struct kv_row), folded_last_compare);
    }
    listing->encoded = 0;
    if (encodes) {
        return page_encode(call);
    }
    rows_count(call, call->page.n);
    return page_finish(call);
}

static enum kv_step page_fetched(struct kv_call *call)
{
    if (call->fetch.is_lost) {
        return fetch_lost(call, page_refetch);
    }
    return page_make(call);
}

static enum kv_step page_fetch(struct kv_call *call)
{
    const struct listing *listing = call->listing;
    const struct kv_list *list = &listing->list;
    const size_t keep = select_keep(&listing->range);
    const bool is_search = select_is_search(&listing->range) && !listing->span.single;

    call->fetch =
        (struct fetch){.span = listing->rest,
                       .view = listing->fingerprint != 0 ? &listing->view : NULL,
                       .at = listing->range.revision > 0 ? (uint64_t)listing->range.revision : 0,
                       .values = select_values(&listing->range),
                       .is_past = listing->range.revision > 0 && select_values(&listing->range),
                       .relists = list->relists,
                       .peeks = listing->range.keys_only || listing->range.count_only,
                       .keep = keep,
                       .search = is_search ? &listing->range : NULL,
                       .separator = list->separator,
                       .prefix_len = listing->span.from.n,
                       .bytes_enough = keep != SIZE_MAX ? list->bytes_enough : 0,
                       .bytes_max = list->bytes_max,
                       .counts = list->counts,
                       .details = list->details,
                       .wants_absence = true,
                       .borrows = list->takes_row,
                       .borrows_page = list->encode != NULL && !listing->rest.single,
                       .ignores_changes = list->accepts_inexact && call->losses > 1,
                       .then = page_fetched};
    return fetch_begin(call);
}

static enum kv_step page_shared(struct kv_call *call)
{
    if (call->error != KV_OK) {
        return KV_STEP_DONE;
    }
    if (call->page.blob != NULL) {
        return page_finish(call);
    }
    return page_fetch(call);
}

static char *bytes_put(char *to, struct kv_bytes bytes)
{
    const uint32_t n = (uint32_t)bytes.n;

    to = mempcpy(to, &n, sizeof(n));
    if (n == 0) {
        return to;
    }
    return mempcpy(to, bytes.at, n);
}

/* Builds call->question, the cache key under which calls share a response. It contains every
 * parameter that affects the response, except the stored data. Returns false if out of memory. */
static bool build_cache_key(struct kv_call *call)
{
    const struct listing *listing = call->listing;
    const struct kv_range *range = &listing->range;
    const struct kv_list *list = &listing->list;
    const uint64_t numbers[] = {
        (uintptr_t)list->encode,
        (uint64_t)expiry_time_unix_ahead(),
        list->bytes_enough,
        list->bytes_max,
        listing->span.from.n,
        (uint64_t)range->limit,
        (uint64_t)range->revision,
        (uint64_t)range->min_mod_revision,
        (uint64_t)range->max_mod_revision,
        (uint64_t)range->min_create_revision,
        (uint64_t)range->max_create_revision,
        range->sort_order | range->sort_target << 4 | (unsigned)range->keys_only << 8 |
            (unsigned)range->count_only << 9 | (unsigned)list->counts << 10 |
            (unsigned)list->accepts_inexact << 11 | (unsigned)list->folds_last << 12};
    size_t n = sizeof(numbers) + sizeof(uint32_t) + list->separator.n;

    for (size_t i = 0; i < listing->view.n; i++) {
        n += 2 * sizeof(uint32_t) + listing->view.parts[i].from.n + listing->view.parts[i].to.n;
    }
    char *to = arena_take(&call->arena, n);
    if (to == NULL) {
        return false;
    }
    call->question = (struct kv_bytes){to, n};
    to = bytes_put(mempcpy(to, numbers, sizeof(numbers)), list->separator);
    for (size_t i = 0; i < listing->view.n; i++) {
        to = bytes_put(bytes_put(to, listing->view.parts[i].from), listing->view.parts[i].to);
    }
    assert(to == call->question.at + n);
    return true;
}

/* Starts one attempt to read. A list whose response can be shared first looks for another call's
 * response. */
static enum kv_step read_begin(struct kv_call *call)
{
    const struct listing *listing = call->listing;
    const uint64_t at = listing->range.revision > 0 ? (uint64_t)listing->range.revision : 0;
    const uint64_t applied = kv_applied(call);

    kv_attempt(call, read_begin);
    call->revision = applied > listing->least ? applied : listing->least;
    if (listing->is_key) {
        return key_read(call);
    }
    if (listing->list.encode == NULL || listing->list.details || listing->rest.single ||
        listing->rest.empty ||
        (at != 0 && (at < kv_floor(call) || secret_hides_some(call, &listing->rest)))) {
        call->question.n = 0;
        return page_fetch(call);
    }
    if (!build_cache_key(call)) {
        return kv_fail_memory(call);
    }
    call->span = listing->rest;
    call->page = (struct kv_page){.revision = at, .present = call->revision};
    return kv_go(call, page_shared, KV_STEP_SHARE);
}

/* ---- Entry points ---- */

/* Decides whether to read now, to wait for a change, or to end the call. Runs whenever this node's
 * state has become fresh enough for the read level. */
static enum kv_step read_or_wait(struct kv_call *call)
{
    struct listing *listing = call->listing;

    if (!rights_check(call)) {
        return KV_STEP_DONE;
    }
    if (call->freshness.confirms_future && listing->range.revision > (int64_t)kv_applied(call) &&
        !call->is_confirmed) {
        call->freshness.level = KV_CONFIRMED;
        return kv_fresh(call, read_or_wait);
    }
    if (!listing->waits) {
        return read_begin(call);
    }
    const bool is_stale = call->stale.index != 0;
    call->revision = kv_applied(call);
    if (listing->wait.after > call->revision && listing->wait.doubts_future) {
        if (is_stale && call->is_over) {
            /* Fail instead of returning a state older than the client has seen. */
            return kv_fail(call, KV_FUTURE_REVISION);
        }
        /* If even the leader lacks the client's revision, it is from another cluster or from before
         * a restore. Respond at once. */
        listing->answers |= !is_stale;
        call->is_over &= is_stale;
    }
    if (call->is_over && !call->is_confirmed && !listing->wait.reads_at_end) {
        return KV_STEP_DONE;
    }
    if (listing->answers || listing->is_key) {
        return read_begin(call);
    }
    if ((listing->wait.needs_keys || listing->wait.widens) && listing->fingerprint == 0) {
        return first_key_fetch(call);
    }
    return watch_begin(call, listing->wait.after);
}

static enum kv_step listing_begin(struct kv_call *call)
{
    struct listing *listing = call->listing;
    const struct kv_range *range = &listing->range;

    if (range->key.n == 0 && !range->is_prefix) {
        return kv_fail(call, KV_EMPTY_KEY);
    }
    bool has_room;
    if (range->is_prefix) {
        has_room = span_of_prefix(&call->arena, range->key, &listing->span);
    } else {
        has_room = span_make(&call->arena, range->key, range->range_end, &listing->span);
    }
    if (!has_room) {
        return kv_fail_memory(call);
    }
    listing->rest = listing->span;
    listing->rest.from = listing->list.from.n > 0 ? listing->list.from : listing->span.from;
    call->grants_version = call->losses = 0;
    call->is_over = false;
    if (!rights_check(call)) {
        return KV_STEP_DONE;
    }
    return kv_fresh(call, read_or_wait);
}

void kv_range(struct kv_call *call, const struct kv_range *range, const struct kv_list *list)
{
    call->listing = arena_copy(&call->arena, &(struct listing){.range = *range, .list = *list},
                               sizeof(struct listing));
    call->resume = call->listing != NULL ? listing_begin : kv_fail_memory;
}

void kv_get(struct kv_call *call, struct kv_bytes key, uint64_t revision)
{
    kv_get_if_needed(call, key, revision, NULL);
}

void kv_get_if_needed(struct kv_call *call, struct kv_bytes key, uint64_t revision,
                      kv_needs_value *needs_value)
{
    kv_range(call,
             &(struct kv_range){.key = key,
                                .revision = revision < INT64_MAX ? (int64_t)revision : INT64_MAX},
             &(struct kv_list){0});
    if (call->listing != NULL) {
        call->listing->is_key = true;
        call->listing->needs_value = needs_value;
    }
}

void kv_wait(struct kv_call *call, const struct kv_wait *wait)
{
    if (call->listing != NULL) {
        assert(call->listing->range.revision == 0);
        call->listing->waits = true;
        call->listing->wait = *wait;
        call->listing->wait.widens &= parent_len(&call->listing->range) > 0;
    }
}
