/* Parses the query parameters and headers of a write of the native API. Parameters and conditions
 * that the route does not list are refused rather than ignored, because the client may rely on
 * them. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_WRITE_H
#define TIERKV_FRONT_HTTP_WRITE_H

#include "core/kv/write.h"
#include "front/http/parameters.h"
#include "front/http/preferences.h"
#include "front/http/route.h"

/* The query parameters of a write. The fields of absent parameters are zero. */
struct write_query {
    uint64_t ttl_ms, lease, flags, from, token;
    struct parameter_text locked, prefix;
    bool dry_run, assume_write, keep, force, rows, all;
    struct uri_query read; /* For a transaction that only reads: level, max_stale and peek */
    uint64_t given;        /* Bit i is set if the route's i-th parameter was given */
};

struct write_condition {
    bool is_given;
    struct http_etag etag;
};

/* A parsed write, as its handler gets it. The struct is valid only while the handler runs, and
 * points into the request's pool. The handler need not deal with Idempotency-Key: each struct
 * request that is created for `req` automatically gets an id derived from that header. */
struct write_request {
    h2o_req_t *req;
    struct loop *loop;
    h2o_iovec_t rest; /* The request's path after the route's path, as the client sent it */
    struct write_query query;
    struct write_condition match, none_match;
    struct kv_origin origin;
};

/* Parses the request and calls route->write, or responds with an error. `path` is the whole path,
 * without the query. */
void write_dispatch(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path);
/* Whether this node handles the write, as the leader or by forwarding it. If not, redirects the
 * client and returns false. */
bool write_is_taken_here(h2o_req_t *req, struct loop *loop);

#endif
