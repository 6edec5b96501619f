/* Pages of events as text: the answer to a long poll, or a part of a stream of server-sent events. One
 * thread. No I/O. */
#ifndef TIERKV_API_NATIVE_WATCH_TEXT_H
#define TIERKV_API_NATIVE_WATCH_TEXT_H

#include "core/kv/rows.h"
#include "front/loop/page_text.h"

enum watch_form {
    WATCH_POLL,
    WATCH_STREAM,
    WATCH_PART,  /* A stream without ids: the client could not go on from there */
    WATCH_STATE, /* The same, but the last event has the page's revision as id */
    WATCH_FORMS
};

/* For kv_list.encode: a key that is there, as an event of a poll. The second one leaves the value out. */
void watch_text_listed(struct text *text, const struct kv_row *row, bool is_first);
void watch_text_listed_key(struct text *text, const struct kv_row *row, bool is_first);

/* With a reference for the caller. NULL: out of memory. */
struct page_text *watch_text_of(struct budget *budget, struct watch_page *page,
                                enum watch_form form, bool values);

#endif
