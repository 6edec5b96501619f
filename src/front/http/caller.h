/* Attaches a caller (the client's identity and address) to an HTTP request, checks the caller's
 * rights, and sends the responses that refuse a caller. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_CALLER_H
#define TIERKV_FRONT_HTTP_CALLER_H

#include "front/http/connection.h"
#include "front/loop/caller.h"

struct password_answer;

struct http_caller {
    struct caller caller;
    /* The id that the client gave the request so that its writes happen only once; or NULL. */
    const unsigned char *request_id;
};

/* Allocates the request's caller, which caller_of() returns from then on. h2o_req_t has no field
 * for user data, so the pointer is stored in req->env.entries. This server does not use that list
 * of environment variables. */
static inline struct caller *caller_new(h2o_req_t *req)
{
    struct http_caller *caller = h2o_mem_alloc_pool(&req->pool, sizeof(*caller));
    caller->request_id = NULL;
    req->env.entries = (void *)&caller->caller;
    return &caller->caller;
}

/* Returns NULL before caller_new(). */
static inline const struct caller *caller_of(const h2o_req_t *req)
{
    return (const void *)req->env.entries;
}

/* Returns the whole struct that caller_new() has allocated. */
static inline struct http_caller *http_caller_of(const h2o_req_t *req)
{
    return container_of((struct caller *)(void *)req->env.entries, struct http_caller, caller);
}

/* Checks that the request's caller has the rights on `scope`, as caller_check() does. If not,
 * responds with 401 "unauthenticated" or 403 "forbidden" in the format of the request's API, and
 * returns false. */
bool caller_may(h2o_req_t *req, struct loop *loop, unsigned rights, struct grants_scope scope);
/* Like caller_may(), but checks the right to join the cluster as the node `name`. A node's
 * certificate is valid for each node name that it contains. */
bool caller_may_join(h2o_req_t *req, struct loop *loop, const char *name);
/* Refuses the request: with 401 for GRANTS_VERDICT_UNKNOWN, else with 403 for lacking `rights`. A
 * new node that does not yet know the cluster's users normally responds with 503 instead. */
void caller_refuse(h2o_req_t *req, struct loop *loop, enum grants_verdict verdict, unsigned rights);
/* Refuses a request whose password was wrong or could not be checked (any result but LOGIN_DONE).
 * The status is 401, 429 "too_many_logins" or 503. */
void caller_password_refuse(h2o_req_t *req, struct loop *loop,
                            const struct password_answer *answer);

#endif
