/* Keeps the rows of a range in the cache of lists, unencoded. See cached_rows.h.
 *
 * The cache holds them as a page whose blob has one part. Each row is a series of varints, and then
 * its key and value. Most of the numbers are small, so a row of a small key takes less than half the
 * memory of its struct kv_row with the key and the value.
 */
#include "core/kv/cached_rows.h"

#include "base/bytes.h"
#include "core/kv/call.h"
#include "core/kv/list_accesses.h"

#include <assert.h>
#include <string.h>

/* The fields of struct kv_row that are stored as varints, in their order. */
#define ROW_NUMBERS(X)                                                                             \
    X(key.n)                                                                                       \
    X(value.n)                                                                                     \
    X(create_revision)                                                                             \
    X(mod_revision)                                                                                \
    X(version)                                                                                     \
    X(flags)                                                                                       \
    X(expires_ms)                                                                                  \
    X(claims.lease)                                                                                \
    X(claims.holder)                                                                               \
    X(claims.lock_index)                                                                           \
    X(claims.lock_token)                                                                           \
    X(value_bytes)                                                                                 \
    X(tier)

/* ---- Packing and unpacking rows ---- */

static size_t rows_packed_bytes(const struct fetch *fetch)
{
    size_t bytes = 0;

    for (size_t i = 0; i < fetch->rows.n; i++) {
        const struct kv_row *row = &fetch->rows.rows[i];
#define X(field) bytes += bytes_varint_size(row->field);
        ROW_NUMBERS(X)
#undef X
        bytes += row->key.n + row->value.n;
    }
    return bytes;
}

/* Returns the end of its output. */
static char *row_pack(char *out, const struct kv_row *row)
{
#define X(field) out = bytes_varint_put(out, row->field);
    ROW_NUMBERS(X)
#undef X
    out = mempcpy(out, row->key.at, row->key.n);
    return row->value.n > 0 ? mempcpy(out, row->value.at, row->value.n) : out;
}

/* Reads the next row. Its key and value point into the reader's bytes. */
static void row_unpack(struct bytes_reader *reader, struct kv_row *row)
{
#define X(field) row->field = (typeof(row->field))bytes_get_varint(reader);
    ROW_NUMBERS(X)
#undef X
    row->key.at = bytes_take(reader, row->key.n);
    row->value.at = bytes_take(reader, row->value.n);
    row->heat = 0;
    row->is_gone = false;
}

/* Sets the output of call->fetch from call->page. Returns false if out of memory. */
static bool rows_unpack(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const struct kv_page *page = &call->page;

    fetch->is_cached = true;
    fetch->count = page->n;
    fetch->bytes = 0;
    call->revision = fetch->revision = fetch->present = page->revision;
    if (page->n == 0) {
        return true;
    }
    struct kv_row *rows = arena_take(&call->work, page->n * sizeof(*rows));
    const char *packed = arena_copy(&call->read, page->blob->parts->bytes, page->blob->bytes);
    if (rows == NULL || packed == NULL) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(packed, page->blob->bytes);
    for (struct kv_row *row = rows; row < rows + page->n; row++) {
        row_unpack(&reader, row);
        fetch->bytes += row->key.n + row->value.n;
    }
    assert(!reader.failed && bytes_left(&reader) == 0);
    fetch->rows = (struct kv_rows){rows, page->n, page->n};
    return true;
}

/* Builds call->page from the output of call->fetch. Returns false if out of memory. */
static bool rows_pack(struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;
    const struct kv_rows *rows = &fetch->rows;
    const struct list_accesses_answer answer = {
        .span = &fetch->span, .rows = rows, .count = fetch->count};
    struct text text = {0};

    call->page = (struct kv_page){.blob = blob_new(&call->account),
                                  .n = rows->n,
                                  .next.at = "",
                                  .revision = fetch->revision,
                                  .is_exact = true};
    if (call->page.blob == NULL) {
        return false;
    }
    if (rows->n > 0) {
        char *out = text_room(&text, rows_packed_bytes(fetch));
        if (out == NULL) {
            return false;
        }
        for (size_t i = 0; i < rows->n; i++) {
            out = row_pack(out, &rows->rows[i]);
        }
        text.n = (size_t)(out - text.bytes);
    }
    if (!blob_add(call->page.blob, &text)) {
        return false;
    }
    blob_complete(call->page.blob);
    return list_accesses_keys_note(call, &answer);
}

/* ---- Asking the cache, and filling it ---- */

static enum kv_step page_drop(struct kv_call *call)
{
    blob_release(call->page.blob);
    blob_release(call->page.keys);
    call->page = (struct kv_page){0};
    return kv_go(call, call->fetch.then, KV_STEP_AGAIN);
}

/* Offers the fetched rows to the cache. For rows that are lost or large, it offers an empty page
 * that is not exact, which the cache drops. */
static enum kv_step rows_fetched(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;
    const bool fits = !fetch->is_lost && !fetch->is_inexact &&
                      fetch->rows.n * sizeof(struct kv_row) + fetch->bytes <= BLOB_PART_BYTES;

    fetch->then = fetch->then_cached;
    if (fits && !rows_pack(call)) {
        return kv_fail_memory(call);
    }
    return kv_go(call, page_drop, KV_STEP_PUBLISH);
}

static enum kv_step cache_asked(struct kv_call *call)
{
    struct fetch *fetch = &call->fetch;

    if (call->page.blob == NULL) {
        fetch->then_cached = fetch->then;
        fetch->then = rows_fetched;
        return fetch_begin(call);
    }
    if (!rows_unpack(call)) {
        return kv_fail_memory(call);
    }
    if (fetch->bytes + fetch->rows.n * ROW_OVERHEAD_BYTES > fetch->bytes_max) {
        return kv_fail(call, KV_ANSWER_TOO_LARGE);
    }
    return page_drop(call);
}

/* Builds call->question, the cache key. That of a list begins with the address of its encoder, so
 * the two never collide. Returns false if out of memory. */
static bool question_make(struct kv_call *call, const struct kv_span *span)
{
    const uint64_t numbers[] = {0, span->from.n};
    const size_t n = sizeof(numbers) + span->from.n + span->to.n;
    char *question = arena_take(&call->work, n);

    if (question == NULL) {
        return false;
    }
    (void)span_copy(span, mempcpy(question, numbers, sizeof(numbers)));
    call->question = (struct kv_bytes){question, n};
    return true;
}

enum kv_step cached_rows_fetch(struct kv_call *call)
{
    const struct fetch *fetch = &call->fetch;
    const bool is_whole = !fetch->span.single && !fetch->span.empty && fetch->values &&
                          fetch->keep == SIZE_MAX && fetch->view == NULL && fetch->search == NULL;

    /* A call that has waited for memory bypasses the cache, whose steps would give that memory
     * back. */
    if (!is_whole || fetch->at != 0 || call->account.ticket != 0) {
        return fetch_begin(call);
    }
    if (!question_make(call, &fetch->span)) {
        return kv_fail_memory(call);
    }
    call->span = fetch->span;
    call->page = (struct kv_page){.present = kv_applied(call)};
    return kv_go(call, cache_asked, KV_STEP_SHARE);
}
