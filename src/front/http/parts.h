/* Finds the path, the query and the headers of a libh2o request. The results point into the
 * request. */
#ifndef TIERKV_FRONT_HTTP_PARTS_H
#define TIERKV_FRONT_HTTP_PARTS_H

#include "front/loop/loop.h"

/* Returns the path without the query. */
static inline h2o_iovec_t parts_path(const h2o_req_t *req)
{
    return h2o_iovec_init(req->path.base,
                          req->query_at == SIZE_MAX ? req->path.len : req->query_at);
}

/* Returns the query without its "?". It is empty if there is none. */
static inline h2o_iovec_t parts_query(const h2o_req_t *req)
{
    const size_t at = req->query_at == SIZE_MAX ? req->path.len : req->query_at + 1;

    return h2o_iovec_init(req->path.base + at, req->path.len - at);
}

/* Returns the value of the first header with this name in lower case. It is empty if there is none.
 */
static inline h2o_iovec_t parts_header(const h2o_req_t *req, const char *name)
{
    const ssize_t at = h2o_find_header_by_str(&req->headers, name, strlen(name), -1);

    return at >= 0 ? req->headers.entries[at].value : h2o_iovec_init("", 0);
}

#endif
