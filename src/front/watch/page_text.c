/* Caches the reference-counted encodings of a page of watch events. See page_text.h. */
#include "front/watch/page_text.h"

#include <stdlib.h>

struct page_text *page_text_retain(const struct page_text *text)
{
    struct page_text *own = (struct page_text *)(uintptr_t)text;

    own->references++;
    return own;
}

void page_text_release(struct page_text *text)
{
    if (text != NULL && --text->references == 0) {
        blob_release(text->blob);
        free(text->cuts);
        free(text);
    }
}

static void made_free(void *made)
{
    struct page_text *text = made;

    while (text != NULL) {
        struct page_text *next = text->next;
        page_text_release(text);
        text = next;
    }
}

struct page_text *page_text_find(const struct watch_page *page, const void *format)
{
    struct page_text *text = page->made;

    while (text != NULL && text->format != format) {
        text = text->next;
    }
    if (text == NULL) {
        return NULL;
    }
    return page_text_retain(text);
}

size_t page_text_bytes(const struct watch_page *page, const struct watch_event *previous)
{
    enum { EVENT_BYTES = 120 }; /* Estimate for the field names and numbers of one event */
    size_t bytes = 0;

    for (size_t i = 0; i < page->n; i++) {
        bytes += EVENT_BYTES + page->events[i].key_len + page->events[i].value_len;
        if (previous != NULL) {
            bytes += EVENT_BYTES + previous[i].key_len + previous[i].value_len;
        }
    }
    return bytes + bytes / 3;
}

struct page_text *page_text_new(struct budget *budget, struct watch_page *page, const void *format,
                                struct text *text)
{
    struct budget_account account = {.budget = budget, .forces = true};
    struct page_text *made = malloc(sizeof(*made));
    struct blob *blob = NULL;

    if (made != NULL) {
        blob = blob_new(&account);
    }
    const bool is_whole = blob != NULL && blob_add(blob, text);
    if (is_whole) {
        blob_complete(blob);
    } else {
        free(text->bytes);
        blob_release(blob);
        free(made);
    }
    budget_account_settle(&account);
    if (!is_whole) {
        return NULL;
    }
    *made = (struct page_text){.references = 1,
                               .n = blob->bytes,
                               .bytes = blob->n_parts > 0 ? blob->parts[0].bytes : NULL,
                               .blob = blob,
                               .format = format};
    if (page != NULL) {
        made->references++;
        made->next = page->made;
        page->made = made;
        page->made_free = made_free;
    }
    return made;
}
