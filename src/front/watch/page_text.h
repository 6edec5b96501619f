/* The encoded text of a page (a batch) of watch events. A page is encoded once for each output
 * format, however many clients receive it. Not thread-safe. No I/O. */
#ifndef TIERKV_FRONT_WATCH_PAGE_TEXT_H
#define TIERKV_FRONT_WATCH_PAGE_TEXT_H

#include "core/watch/hub.h"
#include "runtime/blob.h"

/* A boundary inside a text: the events of `revision` end at `offset`, and later revisions follow.
 */
struct page_cut {
    size_t offset;
    uint64_t revision;
};

struct page_text {
    unsigned references;
    size_t n;
    char *bytes;
    struct blob *blob; /* Owns `bytes`, and charges them to the memory budget */
    /* The boundaries between revisions in the text, or NULL. The encoder may set this to an array
     * from malloc, which is freed with the text. */
    struct page_cut *cuts;
    size_t n_cuts;

    const void *format;
    struct page_text *next; /* The same page in another format */
};

/* Returns the page's cached text in this format with a new reference, or NULL if there is none yet.
 * `format` is any address that identifies the format. */
struct page_text *page_text_find(const struct watch_page *page, const void *format);
/* Estimates the size of a page's text in any format. `previous` has the key's version before each
 * event, or is NULL. */
size_t page_text_bytes(const struct watch_page *page, const struct watch_event *previous);
/* Creates a page text, takes ownership of the bytes of `text`, and gives the caller a reference.
 * Unless `page` is NULL, the text is also cached in the page. The bytes are charged to the memory
 * budget even if that exceeds its limit, because subscriber.c has already waited for the memory.
 * Returns NULL if out of memory. */
struct page_text *page_text_new(struct budget *budget, struct watch_page *page, const void *format,
                                struct text *text);
struct page_text *page_text_retain(const struct page_text *text);
void page_text_release(struct page_text *text);

#endif
