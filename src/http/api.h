/* How the HTTP server hands requests to the endpoints. Runs on the loop's thread. */
#ifndef TIERKV_HTTP_API_H
#define TIERKV_HTTP_API_H

#include "front/loop.h"
#include "http/uri.h"

struct route_rights;

struct http_api {
    /* The table of the API that the path belongs to: see gate.h. */
    const struct route_rights *(*rights)(const char *path, size_t length);
    /* Answers the request, now or later. `path` is as the client sent it, without the query. */
    void (*answer)(h2o_req_t *req, struct loop *loop, const char *path, size_t length);
    /* Answers a read (request_get(), request_read()) with the result of the engine. Takes over the
     * reference to the record. `key` lives in the request's pool. */
    void (*answer_read)(h2o_req_t *req, struct loop *loop, const struct uri_query *query, bool head,
                        const char *key, size_t key_len, int status,
                        const struct tiers_record *record);
    /* Answers an error in the words of the API that the path belongs to. false: it is one whose errors
     * are JSON, and nothing was sent. May be NULL */
    bool (*answer_error)(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message);
};

#endif
