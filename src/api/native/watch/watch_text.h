/* Encodes a page (a batch) of watch events: as the response to a long poll, or as a chunk of a
 * stream of server-sent events. Not thread-safe. No I/O. */
#ifndef TIERKV_API_NATIVE_WATCH_WATCH_TEXT_H
#define TIERKV_API_NATIVE_WATCH_WATCH_TEXT_H

#include "core/kv/rows.h"
#include "front/watch/page_text.h"

enum watch_form {
    WATCH_POLL,
    WATCH_STREAM,
    /* Server-sent events without ids. Used where a client could not resume the stream after a
     * disconnect. */
    WATCH_PART,
    WATCH_STATE, /* Like WATCH_PART, but the last event has the page's revision as its id */
    WATCH_FORMS
};

/* Callbacks for kv_list.encode that write an existing key as a put event of a long poll.
 * watch_text_listed_key() omits the value. */
void watch_text_listed(struct text *text, const struct kv_row *row, bool is_first);
void watch_text_listed_key(struct text *text, const struct kv_row *row, bool is_first);

/* Returns the page's text in this format, which is encoded once and cached in the page. The caller
 * must release the text. Returns NULL if out of memory. */
struct page_text *watch_text_of(struct budget *budget, struct watch_page *page,
                                enum watch_form form, bool values);

#endif
