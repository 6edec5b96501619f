/* Reads the parameters and headers of a native write, as its route lists them. A client may rely on a parameter or a
 * condition, so all others are refused. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_WRITE_H
#define TIERKV_FRONT_HTTP_WRITE_H

#include "core/kv/write.h"
#include "front/http/parameters.h"
#include "front/http/preferences.h"
#include "front/http/route.h"

/* Texts that are not given have no bytes. */
struct write_query {
    uint64_t ttl_ms, lease, flags, from, token;
    struct parameter_text locked, prefix;
    bool dry_run, keep, force, rows, all;
    uint64_t given; /* As of parameters_parse() */
    struct {        /* Those of reads, which have no effect */
        bool raw;
        enum uri_level level;
        uint64_t stale_ms_max;
    } idle;
};

struct write_condition {
    bool is_given;
    struct etag etag;
};

/* Lasts while the handler runs, and points into the request's pool. Idempotency-Key needs nothing of the handler:
 * each struct request of the h2o_req_t has the id. */
struct write_request {
    h2o_req_t *req;
    struct loop *loop;
    h2o_iovec_t rest; /* What follows the row's path, as the client sent it */
    struct write_query query;
    struct write_condition match, none_match;
    struct kv_origin origin;
};

/* The cluster version from which on all writes can have an id. Before, only those of HEADER_ORIGIN have one. */
#define WRITE_VERSION_OF_ALL_IDS 3

/* Calls route->write, or refuses the request. `path` is whole, without the query. */
void write_dispatch(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path);
/* Whether this node leads, or asks the leader for the client. If not, the request was redirected. */
bool write_is_taken_here(h2o_req_t *req, struct loop *loop);

#endif
