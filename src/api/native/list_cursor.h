/* The pagination cursor with which a client asks for the next page of a list. It contains the whole
 * state of the list, so that no node has to remember anything between pages. */
#ifndef TIERKV_API_NATIVE_LIST_CURSOR_H
#define TIERKV_API_NATIVE_LIST_CURSOR_H

#include "front/http/parameters.h"
#include "tiers/tiers.h"

#define LIST_DELIMITER_BYTES_MAX 16

struct list_cursor {
    uint64_t revision; /* The revision that the list shows; 0: the current one */
    uint64_t limit;
    bool values, details;
    /* True if the list does not count as a read of its keys, so that it moves no value between
     * storage tiers. The query parameter ?peek asks for this. */
    bool peeks;
    size_t prefix_len; /* The listed prefix is the first `prefix_len` bytes of `from` */
    size_t from_len;
    size_t delimiter_len; /* 0: the list has no delimiter */
    const char *from;     /* The page starts at this key, which need not exist. Borrowed */
    char delimiter[LIST_DELIMITER_BYTES_MAX];
};

#define LIST_CURSOR_TEXT_BYTES 2900

/* Encodes the cursor as text, and returns the length. The text needs no escaping in a query or in
 * JSON. */
size_t list_cursor_write(const struct list_cursor *cursor, char ret_text[LIST_CURSOR_TEXT_BYTES]);
/* Decodes a cursor. `buffer` has text->n bytes, into which ret_cursor->from will point.
 * Returns false if the text is not a valid cursor. */
bool list_cursor_read(const struct parameter_text *text, unsigned char *buffer,
                      struct list_cursor *ret_cursor);

#endif
