/* Walks through the elements of a JSON array that is the value of a body's member (body_object.h). That
 * has checked it and left out white space. No I/O; any thread. */
#ifndef TIERKV_BASE_JSON_BODY_LIST_H
#define TIERKV_BASE_JSON_BODY_LIST_H

#include "base/json/body_object.h"

struct body_list {
    const char *at, *end;
};

/* Returns false if the member is no array. */
bool body_list_open(const struct body_member *member, struct body_list *ret_list);
/* The text of the next element. Returns false at the end. */
bool body_list_next(struct body_list *list, const char **ret_text, size_t *ret_n);

#endif
