/* How the HTTP server hands requests to the endpoints. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_API_H
#define TIERKV_FRONT_HTTP_API_H

#include "front/http/route.h"
#include "runtime/metrics.h"

struct http_api {
    /* The table of the API that the path belongs to. `path` is as the client sent it, without the query. */
    const struct route_table *(*table_of)(const char *path, size_t length);
    /* Asked before the caller is checked. False: it has answered the request. May be NULL */
    bool (*admit)(h2o_req_t *req, struct loop *loop, h2o_iovec_t path);
    /* Answers an error in the words of the API that the path belongs to. false: it is one whose errors
     * are JSON, and nothing was sent. May be NULL */
    bool (*answer_error)(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message);
    /* Writes a page of metrics_listen, on the thread of that port, and returns its status. */
    int (*open_page)(struct http_server *server, const char *path, const char *query,
                     struct text *body);
};

#endif
