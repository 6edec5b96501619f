/* See page_text.h. */
#include "front/page_text.h"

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
        free(text->bytes);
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

struct page_text *page_text_find(const struct watch_page *page, const void *form)
{
    struct page_text *text = page->made;

    while (text != NULL && text->form != form) {
        text = text->next;
    }
    return text != NULL ? page_text_retain(text) : NULL;
}

struct page_text *page_text_new(struct watch_page *page, const void *form, struct text *text)
{
    struct page_text *made = text->failed ? NULL : malloc(sizeof(*made));

    if (made == NULL) {
        free(text->bytes);
        return NULL;
    }
    *made = (struct page_text){.references = 1, .n = text->n, .bytes = text->bytes, .form = form};
    if (page != NULL) {
        made->references++;
        made->next = page->made;
        page->made = made;
        page->made_free = made_free;
    }
    return made;
}
