/* See list_page.h.
 *
 * The happy path: the engine reads the page, and each row becomes JSON at once. If the store is still
 * at the list's revision, that is the page.
 *
 * Otherwise the history tells which keys of the page have changed since then. Their rows are dropped,
 * and their versions at the list's revision take the places.
 *
 * Failures: 410 if the history does not reach back so far, or if too many keys have changed. */
#include "api/native/list_page.h"

#include "api/native/value_answer.h"
#include "http/respond.h"
#include "watch/ranges.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* More changed keys than that are not looked up. */
#define CHANGED_MAX       10000
#define CHANGES_BYTES_MAX (4u << 20)

void list_page_close(struct list_page *page)
{
    if (page->reading) {
        tiers_reader_range_cancel(page->loop->reader, &page->range);
        page->reading = false;
    }
    if (page->alive != NULL) {
        *page->alive = false;
    }
    free(page->keys.bytes);
    free(page->texts.bytes);
    free(page->rows);
    free(page->changed);
}

/* ---- Rows ---- */

/* Makes room for one more. NULL: out of memory. */
static struct list_row *row_new(struct list_row **rows, size_t *n, size_t *n_max)
{
    if (*n == *n_max) {
        size_t wanted = *n_max == 0 ? 64 : 2 * *n_max;
        struct list_row *grown = realloc(*rows, wanted * sizeof(*grown));
        if (grown == NULL) {
            return NULL;
        }
        *rows = grown;
        *n_max = wanted;
    }
    return &(*rows)[(*n)++];
}

static void row_add(struct list_page *page, const struct row *row)
{
    struct list_row *added = row_new(&page->rows, &page->n, &page->n_max);

    if (added == NULL) {
        page->texts.failed = true;
        return;
    }
    added->key = page->keys.n;
    added->key_len = row->key_len;
    text_add(&page->keys, row->key, row->key_len);
    added->text = page->texts.n;
    text_add(&page->texts, "{", 1);
    row_write(&page->texts, row);
    text_add(&page->texts, "}", 1);
    added->text_len = page->texts.n - added->text;
}

static int keys_compare(const char *a, size_t a_len, const char *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);

    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

/* Places are numbers, since the bytes may move; `keys` is where they are now. */
static int rows_compare(const void *left, const void *right, void *keys)
{
    const struct list_row *a = left, *b = right;

    return keys_compare((const char *)keys + a->key, a->key_len, (const char *)keys + b->key,
                        b->key_len);
}

static void rows_sort(const struct list_page *page, struct list_row *rows, size_t n)
{
    if (n > 1) {
        qsort_r(rows, n, sizeof(*rows), rows_compare, page->keys.bytes);
    }
}

static void page_finish(struct list_page *page)
{
    if (page->keys.failed || page->texts.failed) {
        respond_replica_error(page->request, REPLICA_NO_MEMORY, false);
        return;
    }
    page->done(page);
}

/* ---- What the keys were ---- */

/* *alive becomes false when the page's memory is freed. NULL: nobody asks. */
static void life_watch(struct list_page *page, bool *alive)
{
    page->alive = alive;
}

/* Looks up one changed key after the other. Many are answered at once, and must not call each
 * other. */
static void changed_continue(struct list_page *page)
{
    struct request *request = page->request;
    bool alive = true;

    life_watch(page, &alive);
    page->looping = true;
    while (page->next < page->n_changed) {
        const struct list_row *changed = &page->changed[page->next];
        memcpy(page->key, page->keys.bytes + changed->key, changed->key_len);
        request->key = page->key;
        request->key_len = changed->key_len;
        page->answered = false;
        past_read(request, &page->past);
        if (!alive) {
            return;
        }
        if (!page->answered) { /* Later, or the request was answered */
            break;
        }
    }
    page->looping = false;
    life_watch(page, NULL);
    if (page->next == page->n_changed) {
        rows_sort(page, page->rows, page->n);
        page_finish(page);
    }
}

static void past_found(struct request *request, int status, const struct tiers_record *record)
{
    struct list_page *page = request->own;

    if (status == 0) {
        struct row row = value_answer_row(record);
        row.value = page->values ? row.value : NULL;
        row_add(page, &row);
        tiers_record_release(record);
    }
    page->next++;
    page->answered = true;
    if (!page->looping) {
        changed_continue(page);
    }
}

/* Drops the rows of changed keys, and begins to look up what they were. */
static void changed_replace(struct list_page *page)
{
    struct list_row *changed = page->changed;
    size_t n = 0, kept = 0, at = 0;

    rows_sort(page, changed, page->n_changed);
    for (size_t i = 0; i < page->n_changed; i++) {
        if (n == 0 || rows_compare(&changed[n - 1], &changed[i], page->keys.bytes) != 0) {
            changed[n++] = changed[i];
        }
    }
    page->n_changed = n;
    for (size_t i = 0; i < page->n; i++) {
        while (at < n && rows_compare(&changed[at], &page->rows[i], page->keys.bytes) < 0) {
            at++;
        }
        if (at == n || rows_compare(&changed[at], &page->rows[i], page->keys.bytes) != 0) {
            page->rows[kept++] = page->rows[i];
        }
    }
    page->n = kept;
    page->next = 0;
    page->past = (struct past){.revision = page->revision, .found = past_found};
    changed_continue(page);
}

/* ---- Which keys have changed ---- */

static void changes_ask(struct list_page *page, uint64_t after);

static bool changed_add(struct list_page *page, const struct history_changes *changes)
{
    for (size_t i = 0; i < changes->n; i++) {
        const struct history_change *change = &changes->changes[i];
        struct list_row *changed = row_new(&page->changed, &page->n_changed, &page->n_changed_max);
        if (changed == NULL) {
            return false;
        }
        *changed = (struct list_row){.key = page->keys.n, .key_len = change->key_len};
        text_add(&page->keys, change->key, change->key_len);
    }
    return !page->keys.failed;
}

static void changes_replied(struct request *request, const struct replica_operation *operation)
{
    struct list_page *page = request->own;
    const struct history_changes *changes = operation->changes;

    bool added = operation->status != 0 || changed_add(page, changes);

    if (operation->status == REPLICA_NO_HISTORY || changes->oldest > changes->after + 1 ||
        page->n_changed > CHANGED_MAX) {
        value_answer_compacted(request_take(request), page->loop,
                               changes->oldest != 0 ? changes->oldest : page->applied,
                               "the keys as of revision %" PRIu64 " are gone: list them anew",
                               page->revision);
    } else if (operation->status != 0 || !added) {
        respond_replica_error(request, added ? operation->status : REPLICA_NO_MEMORY, false);
    } else if (changes->upto >= page->applied) {
        changed_replace(page);
    } else if (changes->upto == changes->after) {
        respond_replica_error(request, REPLICA_BUSY, false);
    } else {
        changes_ask(page, changes->upto);
    }
}

static void changes_ask(struct list_page *page, uint64_t after)
{
    page->request->own = page;
    request_submit(page->request,
                   replica_changes_new(page->part.from, page->part.from_len, page->end,
                                       page->end_len, after, CHANGES_BYTES_MAX),
                   changes_replied);
}

/* ---- The page as it is ---- */

static void rows_take(struct list_page *page, const struct tiers_range *range)
{
    page->n = 0;
    page->n_changed = 0;
    page->keys.n = 0;
    page->texts.n = 0;
    for (size_t i = 0; i < range->n; i++) {
        const struct tiers_row *found = &range->rows[i];
        const struct row row = {.key = found->key,
                                .key_len = found->key_len,
                                .value = found->value,
                                .value_len = found->value_len,
                                .revision = found->meta.mod_revision,
                                .created = found->meta.create_revision,
                                .version = found->meta.version,
                                .flags = found->meta.flags,
                                .expires_ms = found->meta.expires_ms,
                                .claims = &found->claims};
        row_add(page, &row);
    }
}

/* Remembers where the page ends. */
static void end_set(struct list_page *page, const struct tiers_range *range)
{
    const struct tiers_row *last = range->n > 0 ? &range->rows[range->n - 1] : NULL;

    page->applied = range->position.revision;
    if (!range->more || last == NULL) {
        memcpy(page->end, page->part.to, page->part.to_len);
        page->end_len = page->part.to_len;
        return;
    }
    page->end_len = range_key_end(last->key, last->key_len, TIERS_KEY_BYTES_MAX, page->end);
}

static void page_again(struct request *request)
{
    list_page_read(request->own);
}

static void range_read(struct tiers_range *range, int status)
{
    struct list_page *page = range->owner;
    struct request *request = page->request;
    struct loop *loop = request->loop;

    page->reading = false;
    if (request->req == NULL) {
        return; /* Its time was over */
    }
    if (status != 0) {
        value_answer_error(request_take(request), loop, status);
        return;
    }
    if (range->position.revision < page->revision) {
        past_is_ahead(request, range->position.revision, page_again);
        return;
    }
    rows_take(page, range);
    end_set(page, range);
    if (page->revision == 0) {
        page->revision = page->applied;
    }
    if (page->applied == page->revision) {
        page_finish(page);
    } else {
        changes_ask(page, page->revision);
    }
}

void list_page_read(struct list_page *page)
{
    struct loop *loop = page->request->loop;
    int status;

    page->range = (struct tiers_range){.space = TIERS_SPACE_USER,
                                       .from = page->part.from,
                                       .from_len = page->part.from_len,
                                       .to = page->part.to,
                                       .to_len = page->part.to_len,
                                       .keys_max = page->keys_max,
                                       .bytes_max = page->bytes_max,
                                       .values = page->values,
                                       .done = range_read,
                                       .owner = page};
    status = tiers_reader_range(loop->reader, &page->range);
    page->reading = status == 0;
    if (status != 0) {
        value_answer_error(request_take(page->request), loop, status);
    }
}
