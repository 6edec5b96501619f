/* See form_store.h. A damaged value says nothing, so that a put can replace it. */
#include "front/loop/form_store.h"

#include "base/clock.h"

#include <poll.h>

#define PAGE_KEYS  32
#define PAGE_BYTES 65536
#define WAIT_MS    2000 /* The checks of other rules wait meanwhile */

struct question {
    const struct form_rule *rule;
    const char *start;
    size_t n;
    bool is_own, lacks_value;
    enum form_kind kind;
    int status;
};

static void page_done(struct tiers_range *page, int status)
{
    struct question *question = page->owner;

    question->status = status;
    for (size_t i = 0; status == 0 && i < page->n && question->kind != FORM_SETTING; i++) {
        const struct tiers_row *row = &page->rows[i];
        if (row->key_len < question->n || memcmp(row->key, question->start, question->n) != 0 ||
            (question->is_own && row->key_len != question->n)) {
            break;
        }
        const struct form_key key = {.key = row->key,
                                     .key_len = row->key_len,
                                     .value = row->value_len > 0 ? row->value : "",
                                     .value_len = row->value_len,
                                     .flags = row->meta.flags,
                                     .lease = row->claims.lease,
                                     .holder = row->claims.holder};
        const enum form_kind kind =
            (question->is_own ? form_rule_own_kind : form_rule_shown_kind)(question->rule, &key);
        question->lacks_value |= kind == FORM_UNKNOWN && key.value == NULL;
        question->kind = kind > question->kind ? kind : question->kind;
    }
}

static void page_read(struct form_store *store, struct question *question, bool skips_cold)
{
    const uint64_t until_ms = clock_now_ms() + WAIT_MS;
    struct tiers_range page = {.space = TIERS_SPACE_USER,
                               .from = question->start,
                               .from_len = question->n,
                               .keys_max = question->is_own ? 1 : PAGE_KEYS,
                               .bytes_max = PAGE_BYTES,
                               .values = true,
                               .done = page_done,
                               .owner = question,
                               .options = {.skips_cold = skips_cold}};

    if (store->has_failed ||
        (store->reader == NULL && tiers_reader_open(store->tiers, &store->reader) != 0) ||
        tiers_reader_range_with_options(store->reader, &page) != 0) {
        store->has_failed = true;
        return;
    }
    question->status = TIERS_PENDING;
    for (uint64_t now_ms;
         question->status == TIERS_PENDING && (now_ms = clock_now_ms()) < until_ms;) {
        (void)poll(&(struct pollfd){.fd = tiers_reader_fd(store->reader), .events = POLLIN}, 1,
                   (int)(until_ms - now_ms));
        tiers_reader_complete(store->reader);
    }
    if (question->status == TIERS_PENDING) {
        tiers_reader_range_cancel(store->reader, &page);
    }
    store->has_failed = question->status == TIERS_PENDING || question->status == TIERS_BUSY ||
                        question->status == TIERS_NO_MEMORY;
}

static enum form_kind ask(struct form_store *store, struct question question)
{
    page_read(store, &question, true);
    if (question.lacks_value && question.kind != FORM_SETTING) {
        page_read(store, &question, false);
    }
    return question.kind;
}

enum form_kind form_store_own_kind(struct form_store *store, const struct form_rule *rule,
                                   const struct form_key *key)
{
    return ask(store, (struct question){
                          .rule = rule, .start = key->key, .n = key->key_len, .is_own = true});
}

enum form_kind form_store_folder_kind(struct form_store *store, const struct form_rule *rule,
                                      const char *folder, size_t n)
{
    return ask(store, (struct question){.rule = rule, .start = folder, .n = n});
}

void form_store_close(struct form_store *store)
{
    if (store->reader != NULL) {
        tiers_reader_close(store->reader);
    }
}
