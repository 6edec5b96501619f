/* Lets a request of libh2o wait: see front/loop/request.h. libh2o may free an h2o_req_t at any time, for example when
 * a connection closes. A hook in its pool then ends the waiting. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_REQUEST_H
#define TIERKV_FRONT_HTTP_REQUEST_H

#include "front/http/caller.h"
#include "front/loop/request.h"

/* Returns NULL if too many requests wait, or if out of memory. The request is then answered. */
struct request *request_new(h2o_req_t *req, struct loop *loop);

/* The same for a read of request_get() that is pending. */
struct request *request_new_reading(h2o_req_t *req, struct loop *loop);

/* An open runner at the start of `bytes` zeros, in the pool of the request's h2o_req_t. The pool closes it. */
void *runner_new(struct request *request, size_t bytes, void (*done)(struct runner *));

/* The same for a call that goes on without its client, once it waits for a lock and has no farewell. So it borrows
 * nothing from the pool by then, and its `done` begins with runner_is_orphan(). NULL: the request was answered. */
void *runner_new_lasting(struct request *request, size_t bytes, void (*done)(struct runner *));
/* True: the client has gone, and the runner is closed. */
bool runner_is_orphan(struct runner *runner);

/* Lets a request wait for room. The room lives in the request's pool; the owner of `go_on` may leave it earlier.
 * `room` is NULL if none was granted. */
typedef void room_go_on(void *own, h2o_req_t *req, struct loop *loop, struct room *room);
void room_await(h2o_req_t *req, struct loop *loop, size_t bytes, room_go_on *go_on, void *own);

/* Whether the client of an HTTP/1 request has ended its side of the connection, or all of it. libh2o does
 * not read the connection while a request waits, so that only the kernel knows. */
bool request_client_is_gone(const h2o_req_t *req);

#endif
