/* Iterates over the elements of a JSON array that is a member of a request body. body_object_read()
 * has already validated the array and removed its white space. No I/O; any thread. */
#ifndef TIERKV_DOCUMENT_JSON_BODY_LIST_H
#define TIERKV_DOCUMENT_JSON_BODY_LIST_H

#include "document/json/body_object.h"

struct body_list {
    const char *at, *end;
};

/* Starts an iteration over the member's value. Returns false if the value is not an array. */
bool body_list_open(const struct body_member *member, struct body_list *ret_list);
/* Gives the JSON text of the next element. Returns false after the last element. */
bool body_list_next(struct body_list *list, const char **ret_text, size_t *ret_n);

#endif
