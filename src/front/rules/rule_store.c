/* Reads stored keys to find out whether they are files (whole documents) or fields (single values
 * of a document). A damaged value gives DOCUMENT_UNKNOWN and no error, so that a put can replace it. */
#include "front/rules/rule_store.h"

#include "base/clock.h"
#include "tiers/replaced.h"

#include <poll.h>

#define PAGE_KEYS  32
#define PAGE_BYTES 65536
/* The timeout of one read. While the read waits, its thread (rule_checker.c) can validate no other
 * write. */
#define WAIT_MS 2000

struct question {
    const struct document_rule *rule;
    const char *start;
    size_t n;
    bool lacks_value;
    enum document_kind kind;
    int status;
};

static bool reader_is_ready(struct rule_store *store)
{
    if (store->reader == NULL && tiers_reader_open(store->tiers, &store->reader) != 0) {
        store->has_failed = true;
    }
    return !store->has_failed;
}

/* Waits up to WAIT_MS for a read to complete, and updates store->has_failed. Returns false if the
 * read is still in progress; the caller must then cancel it. */
static bool answer_await(struct rule_store *store, const struct question *question)
{
    const uint64_t until_ms = clock_now_ms() + WAIT_MS;

    for (uint64_t now_ms;
         question->status == TIERS_PENDING && (now_ms = clock_now_ms()) < until_ms;) {
        (void)poll(&(struct pollfd){.fd = tiers_reader_fd(store->reader), .events = POLLIN}, 1,
                   (int)(until_ms - now_ms));
        tiers_reader_complete(store->reader);
    }
    store->has_failed = question->status == TIERS_PENDING || question->status == TIERS_BUSY ||
                        question->status == TIERS_NO_MEMORY;
    return question->status != TIERS_PENDING;
}

/* Completion callback of a range read: combines the kinds of the folder's keys in question->kind.
 */
static void page_done(struct tiers_range *page, int status)
{
    struct question *question = page->owner;

    question->status = status;
    for (size_t i = 0; status == 0 && i < page->n && question->kind != DOCUMENT_SETTING; i++) {
        const struct tiers_row *row = &page->rows[i];
        if (row->key_len < question->n || memcmp(row->key, question->start, question->n) != 0) {
            break;
        }
        const struct document_key key = {.key = row->key,
                                         .key_len = row->key_len,
                                         .value = row->value_len > 0 ? row->value : "",
                                         .value_len = row->value_len,
                                         .flags = row->meta.flags,
                                         .lease = row->claims.lease,
                                         .holder = row->claims.holder};
        const enum document_kind kind = document_rule_shown_kind(question->rule, &key);
        question->lacks_value |= kind == DOCUMENT_UNKNOWN && key.value == NULL;
        question->kind = kind > question->kind ? kind : question->kind;
    }
}

static void page_read(struct rule_store *store, struct question *question, bool skips_cold)
{
    struct tiers_range page = {.space = TIERS_SPACE_USER,
                               .from = question->start,
                               .from_len = question->n,
                               .keys_max = PAGE_KEYS,
                               .bytes_max = PAGE_BYTES,
                               .values = true,
                               .done = page_done,
                               .owner = question,
                               .options = {.skips_cold = skips_cold}};

    if (!reader_is_ready(store) || tiers_reader_range(store->reader, &page) != 0) {
        store->has_failed = true;
        return;
    }
    question->status = TIERS_PENDING;
    if (!answer_await(store, question)) {
        tiers_reader_range_cancel(store->reader, &page);
    }
}

enum document_kind rule_store_folder_kind(struct rule_store *store,
                                          const struct document_rule *rule, const char *folder,
                                          size_t n)
{
    struct question question = {.rule = rule, .start = folder, .n = n};

    page_read(store, &question, true);
    if (!question.lacks_value || question.kind == DOCUMENT_SETTING) {
        return question.kind;
    }
    if (store->reads_cold) {
        page_read(store, &question, false);
    } else {
        store->has_skipped = true;
    }
    return question.kind;
}

static void record_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct question *question = read->owner;

    question->status = status;
    if (status != 0) {
        return;
    }
    const struct tiers_claims *claims = tiers_record_claims(record);
    const struct document_key key = {.key = question->start,
                                     .key_len = question->n,
                                     .value = tiers_record_value(record),
                                     .value_len = record->value_len,
                                     .flags = tiers_record_meta(record)->flags,
                                     .lease = claims != NULL ? claims->lease : 0,
                                     .holder = claims != NULL ? claims->holder : 0};
    question->kind = document_rule_own_kind(question->rule, &key);
    tiers_record_release(record);
}

/* Reads the stored version of the key, and returns its kind. Most puts of a field get here, so this
 * uses a single-key read. Unlike a range read, it needs no other thread if the key is in memory. */
enum document_kind rule_store_own_kind(struct rule_store *store, const struct document_rule *rule,
                                       const struct document_key *key)
{
    struct question question = {.rule = rule, .start = key->key, .n = key->key_len};
    struct tiers_read read = {.done = record_done, .owner = &question};
    const struct tiers_record *record = NULL;
    struct tiers_meta meta;

    if (!reader_is_ready(store)) {
        return DOCUMENT_UNKNOWN;
    }
    /* If the key's flags mark it as a field, its value need not be read from the cold disk. */
    if (tiers_reader_peek_meta(store->reader, TIERS_SPACE_USER, key->key, key->key_len, &meta) ==
            0 &&
        document_key_has_hint(&(struct document_key){.flags = meta.flags})) {
        return DOCUMENT_SETTING;
    }
    int status =
        tiers_reader_peek_warm(store->reader, TIERS_SPACE_USER, key->key, key->key_len, &record);
    if (status == TIERS_PENDING && !store->reads_cold) {
        store->has_skipped = true;
        return DOCUMENT_UNKNOWN;
    }
    if (status == TIERS_PENDING) {
        status = tiers_reader_peek(store->reader, TIERS_SPACE_USER, key->key, key->key_len, &read,
                                   &record);
    }
    record_done(&read, status, record);
    if (!answer_await(store, &question)) {
        tiers_reader_cancel(store->reader, &read);
    }
    return question.kind;
}

void rule_store_close(struct rule_store *store)
{
    if (store->reader != NULL) {
        tiers_reader_close(store->reader);
    }
}
