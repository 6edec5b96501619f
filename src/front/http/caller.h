/* The caller of an HTTP request (front/loop/caller.h), and the answers that refuse one. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_CALLER_H
#define TIERKV_FRONT_HTTP_CALLER_H

#include "front/http/connection.h"
#include "front/loop/caller.h"

struct password_answer;

struct http_caller {
    struct caller caller;            /* First */
    const unsigned char *request_id; /* See request.id */
};

/* Makes caller_of() work. A request of libh2o has no member for its owner. Its list of variables stays empty,
 * so that the pointer of that list is free for the caller. */
static inline struct caller *caller_new(h2o_req_t *req)
{
    struct http_caller *caller = h2o_mem_alloc_pool(&req->pool, sizeof(*caller));
    caller->request_id = NULL;
    req->env.entries = (void *)caller;
    return &caller->caller;
}

/* Both are in the request's pool. */
static inline struct http_caller *http_caller_of(const h2o_req_t *req)
{
    return (struct http_caller *)(void *)req->env.entries;
}

static inline const struct caller *caller_of(const h2o_req_t *req)
{
    return (const struct caller *)(const void *)req->env.entries;
}

/* caller_check() for the caller of a request. False: the request was answered, with 401 "unauthenticated" or 403
 * "forbidden" in the words of its API. */
bool caller_may(h2o_req_t *req, struct loop *loop, unsigned rights, struct scope scope);
/* As caller_may(), for joining under this name. A node's certificate holds for each of its names. */
bool caller_may_join(h2o_req_t *req, struct loop *loop, const char *name);
/* Sends that answer. */
void caller_refuse(h2o_req_t *req, struct loop *loop, enum verdict verdict, unsigned rights);
/* Answers a request whose check was not LOGIN_DONE: 401, 429 "too_many_logins" or 503. */
void password_refuse(h2o_req_t *req, struct loop *loop, const struct password_answer *answer);

#endif
