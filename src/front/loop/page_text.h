/* Pages of events as text. The text of a page is made once in each form, however many clients get it. One
 * thread. No I/O. */
#ifndef TIERKV_FRONT_LOOP_PAGE_TEXT_H
#define TIERKV_FRONT_LOOP_PAGE_TEXT_H

#include "core/watch/hub.h"
#include "runtime/blob.h"

/* In a text, the events of this revision end at this offset, and others follow. */
struct page_cut {
    size_t offset;
    uint64_t revision;
};

struct page_text {
    unsigned references;
    size_t n;
    char *bytes;
    struct blob *blob;     /* It owns the bytes, and counts them in the budget */
    struct page_cut *cuts; /* Its maker may set them, from malloc */
    size_t n_cuts;

    const void *form;
    struct page_text *next; /* Another form of the same page */
};

/* The text that the page has in this form, with a reference for the caller. A form is known by its address.
 * NULL: there is none yet. */
struct page_text *page_text_find(const struct watch_page *page, const void *form);
/* About the size of a page's text in any form. `previous`: see struct subscriber_type. */
size_t page_text_bytes(const struct watch_page *page, const struct watch_event *previous);
/* Makes one, and takes over the bytes. The page keeps it, too, unless it is NULL. The caller has a reference.
 * It counts even beyond the budget's limit: subscriber.c has seen to the room. NULL: out of memory. */
struct page_text *page_text_new(struct budget *budget, struct watch_page *page, const void *form,
                                struct text *text);
struct page_text *page_text_retain(const struct page_text *text);
void page_text_release(struct page_text *text);

#endif
