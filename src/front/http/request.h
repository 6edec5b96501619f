/* Lets a libh2o request wait for Raft, a disk or memory: see front/loop/request.h. libh2o may free
 * an h2o_req_t at any time, for example when its connection closes. A callback in the request's
 * pool then ends the wait. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_REQUEST_H
#define TIERKV_FRONT_HTTP_REQUEST_H

#include "front/http/caller.h"
#include "front/loop/request.h"

/* Creates the struct request with which `req` can wait for a result. If too many requests wait, or
 * memory runs out, responds with 503 and returns NULL. */
struct request *request_new(h2o_req_t *req, struct loop *loop);

/* Like request_new(), for a read that must wait for storage: request_get() has just returned
 * TIERS_PENDING. */
struct request *request_new_reading(h2o_req_t *req, struct loop *loop);

/* Allocates `bytes` zeroed bytes in the pool of request->req, and opens a struct runner at their
 * start. A runner executes a call of the key-value core. It is closed when the pool is freed. */
void *request_runner_new(struct request *request, size_t bytes, void (*done)(struct runner *));

/* Like request_runner_new(), but the key-value call may continue after its client has disconnected.
 * It does so if it is waiting for a lock, and has no clean-up write for that case (kv_call.farewell
 * or kv_call.abandoned). While it waits, the call must use no memory of the request's pool. `done`
 * must first call request_runner_is_orphan(), to learn whether the client is gone.
 *
 * If memory runs out, responds with an error and returns NULL.
 */
void *request_runner_new_lasting(struct request *request, size_t bytes,
                                 void (*done)(struct runner *));
/* Lets the call of a runner from request_runner_new_lasting() wait on without its client, and sends
 * its clean-up writes. Returns the HTTP request, to which the caller must respond. */
h2o_req_t *request_runner_make_orphan(struct runner *runner);
/* Checks whether the client of a runner from request_runner_new_lasting() has gone. If so, closes
 * the runner and returns true. */
bool request_runner_is_orphan(struct runner *runner);

/* request_reserve() reserves `bytes` in the memory budget for a request, waits if necessary, and
 * then calls `go_on`. `reservation` is NULL if none was granted. It is released with
 * the request's pool, or earlier by reservation_leave(). */
typedef void request_reserved(void *own, h2o_req_t *req, struct loop *loop,
                              struct reservation *reservation);
void request_reserve(h2o_req_t *req, struct loop *loop, size_t bytes, request_reserved *go_on,
                     void *own);

/* Whether the client of an HTTP/1 request has closed or half-closed the connection. Asks the
 * kernel, because libh2o does not read the connection while a request waits. */
bool request_client_is_gone(const h2o_req_t *req);

#endif
