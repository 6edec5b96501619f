/* See folder.h. The keys of a shared answer lie in one part of a blob, each behind its length as a uint16_t. */
#include "core/kv/folder.h"

#include "core/kv/call.h"
#include "core/watch/ranges.h"
#include "tiers/observer.h"

#include <string.h>

/* The sample of a shared answer: its first uses, then one in so many, and one after each pause. */
#define SAMPLE_FIRST    8
#define SAMPLE_STRIDE   64
#define SAMPLE_PAUSE_MS 250

/* Accesses on their way to the engine. */
struct batch {
    struct tiers_reader *reader;
    size_t n;
    struct tiers_access accesses[128];
};

static void batch_send(struct batch *batch)
{
    tiers_reader_touch(batch->reader, TIERS_SPACE_USER, batch->accesses, batch->n);
    batch->n = 0;
}

static void batch_add(struct batch *batch, struct tiers_access access)
{
    batch->accesses[batch->n++] = access;
    if (batch->n == sizeof(batch->accesses) / sizeof(*batch->accesses)) {
        batch_send(batch);
    }
}

static bool is_prefix(const struct kv_span *span)
{
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    const size_t n = range_prefix_end(span->from.at, span->from.n, end);

    return bytes_compare(span->to, (struct kv_bytes){(const char *)end, n}) == 0;
}

/* etcd has no cursor. Its clients begin a later page at the last key and a zero byte, or at least name the
 * revision of the first page. */
static bool is_later_page(const struct kv_range *range, const struct kv_span *span)
{
    const struct kv_bytes key = range->key;

    if (range->is_prefix || key.n == 0 || (key.n == 1 && key.at[0] == '\0')) {
        return false;
    }
    return (key.at[key.n - 1] == '\0' || range->revision > 0) && !is_prefix(span);
}

/* The read of a single key counts by itself. */
bool folder_is_asked(const struct kv_range *range, const struct kv_span *span)
{
    return !span->single && !span->empty && !range->keys_only && !range->count_only &&
           !is_later_page(range, span);
}

static bool is_counted(const struct kv_call *call)
{
    return call->reader != NULL && !call->peeks;
}

/* Keys that a separator folds are not read. */
static bool is_key(const struct kv_row *row)
{
    return row->mod_revision != 0;
}

void folder_count(struct kv_call *call, const struct kv_rows *rows)
{
    if (!is_counted(call)) {
        return;
    }
    struct batch batch = {.reader = call->reader};
    for (size_t i = 0; i < rows->n; i++) {
        const struct kv_row *row = &rows->rows[i];
        if (is_key(row)) {
            batch_add(&batch,
                      (struct tiers_access){row->key.at, row->key.n,
                                            row->value.n > 0 ? row->value.at : "", row->value.n});
        }
    }
    batch_send(&batch);
}

bool folder_keys_note(struct kv_call *call)
{
    struct kv_page *page = &call->page;
    struct text text = {0};

    if ((page->keys = blob_new(&call->account)) == NULL) {
        return false;
    }
    for (size_t i = 0; i < page->rows.n; i++) {
        const struct kv_row *row = &page->rows.rows[i];
        const uint16_t n = (uint16_t)row->key.n;
        if (is_key(row)) {
            text_add(&text, (const char *)&n, sizeof(n));
            text_add(&text, row->key.at, n);
            page->n_keys++;
        }
    }
    if (!blob_add(page->keys, &text)) {
        return false;
    }
    blob_complete(page->keys);
    return true;
}

static void keys_touch(struct tiers_reader *reader, const struct blob_part *keys)
{
    struct batch batch = {.reader = reader};

    for (const char *at = keys->bytes; at < keys->bytes + keys->n;) {
        uint16_t n;
        memcpy(&n, at, sizeof(n));
        batch_add(&batch, (struct tiers_access){.key = at + sizeof(n), .key_len = n});
        at += sizeof(n) + n;
    }
    batch_send(&batch);
}

/* Shows the observer at most TIERS_OBSERVED_SHARE keys, which stand for their neighbours. */
static void keys_observe(struct tiers_reader *reader, const struct kv_page *page, uint64_t turn)
{
    const uint32_t stride = 1 + (uint32_t)(page->n_keys / TIERS_OBSERVED_SHARE);
    const char *at = page->keys->parts->bytes;

    for (size_t i = 0; i < page->n_keys; i++) {
        uint16_t n;
        memcpy(&n, at, sizeof(n));
        if ((turn + i) % stride == 0) {
            tiers_reader_observer_tell(
                reader, &(struct tiers_observed){at + sizeof(n), n, TIERS_TIER_HOT, stride});
        }
        at += sizeof(n) + n;
    }
}

void folder_count_shared(struct kv_call *call, const struct kv_page *page,
                         struct folder_sample *sample, uint64_t now_ms)
{
    if (page->n_keys == 0 || !is_counted(call)) {
        return;
    }
    if (++sample->n_answers > SAMPLE_FIRST && sample->n_answers % SAMPLE_STRIDE != 0 &&
        now_ms - sample->touched_ms < SAMPLE_PAUSE_MS) {
        tiers_reader_hits_add(call->reader, page->n_keys);
        if (tiers_reader_observer_draw(call->reader)) {
            keys_observe(call->reader, page, sample->n_answers);
        }
        return;
    }
    sample->touched_ms = now_ms;
    keys_touch(call->reader, page->keys->parts);
}
