/* The text by which a client asks for the next page of a list. It says everything about the list, so
 * that no node has to remember it. */
#ifndef TIERKV_API_NATIVE_LIST_CURSOR_H
#define TIERKV_API_NATIVE_LIST_CURSOR_H

#include "front/http/parameters.h"
#include "tiers/tiers.h"

#define LIST_DELIMITER_BYTES_MAX 16

struct list_cursor {
    uint64_t revision; /* 0: the present one */
    uint64_t limit;
    bool values, details;
    bool peeks;        /* An earlier page did */
    size_t prefix_len; /* All keys begin with these bytes of `from` */
    size_t from_len;
    size_t delimiter_len; /* 0: none */
    const char *from;     /* The first key of the page, if it exists. Borrowed */
    char delimiter[LIST_DELIMITER_BYTES_MAX];
};

#define LIST_CURSOR_TEXT_BYTES 2900

/* Returns the length. The text needs no escapes in a query or in JSON. */
size_t list_cursor_write(const struct list_cursor *cursor, char ret_text[LIST_CURSOR_TEXT_BYTES]);
/* `room` has text->n bytes, and keeps the key. False: no node has written this text. */
bool list_cursor_read(const struct parameter_text *text, unsigned char *room,
                      struct list_cursor *ret_cursor);

#endif
