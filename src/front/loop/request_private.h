/* What request.c offers to request_submit.c, request_read.c and request_expire.c. */
#ifndef TIERKV_FRONT_LOOP_REQUEST_PRIVATE_H
#define TIERKV_FRONT_LOOP_REQUEST_PRIVATE_H

#include "front/loop/request.h"

/* Returns whether the loop has reached its limit of operations and reads in flight. */
bool request_limit_is_reached(const struct loop *loop);
/* Returns a request in the state REQUEST_IDLE, or NULL if memory runs out. */
struct request *request_allocate(struct loop *loop);
/* Makes an idle request wait, and gives the caller the owner's reference. */
void request_begin(struct request *request);
/* Like request_give_up(), with a message for request->cause, which may be NULL. */
void request_fail(struct request *request, int status, const char *cause);

#endif
