/* Each API has one table of routes. A route, or row, has a path, methods, required rights and a
 * handler. The route of a request is looked up once. A path without a row reaches no endpoint,
 * whoever the caller is. The tables are constant, so any thread may read them. */
#ifndef TIERKV_FRONT_HTTP_ROUTE_H
#define TIERKV_FRONT_HTTP_ROUTE_H

#include "front/http/caller.h"

#define ROUTE_RIGHTS_PUBLIC 0 /* Anybody may use the route. Credentials are ignored */
/* Size limit of a request body or gRPC message on a public route. The longest user name and
 * password fit, however they are escaped. So does an ID token with the 200 groups that Entra ID
 * sends at most. */
#define ROUTE_PUBLIC_BODY_BYTES_MAX 16384

struct parameter_list;
struct report;
struct write_request;

/* Flags for the request headers that a route of the native API accepts. */
enum route_header {
    ROUTE_HEADER_IF_MATCH = 1, /* If-Match, only with the value "*" */
    ROUTE_HEADER_IF_NONE_MATCH = 2,
    ROUTE_HEADER_ETAGS = 7,  /* If-Match and If-None-Match, with "*" or an ETag */
    ROUTE_HEADER_ORIGIN = 8, /* tierkv-by and tierkv-note: who made a write, and a comment on it */
};

/* A query parameter that names a revision, and may have a time instead (api/native/when.h). */
struct route_time {
    const char *name;
    enum {
        ROUTE_TIME_STATE,  /* The revision at that time, which must not be 0 */
        ROUTE_TIME_AFTER,  /* The same, but it may be 0 */
        ROUTE_TIME_RESUME, /* Like ROUTE_TIME_AFTER. The header Last-Event-ID overrides it */
        ROUTE_TIME_BEFORE, /* The first revision after that time */
    } meaning;
};

struct route {
    const char *path;
    size_t path_length;
    bool has_rest; /* `path` is a prefix: any bytes, or none, may follow it */
    /* If not NULL, the bytes after `path` must match this pattern, with an optional final slash. A
     * star matches all bytes up to the next slash. */
    const char *pattern;
    /* The allowed methods, such as "GET, HEAD". Any other method gets 405, after the right is
     * checked. If NULL, the handler checks the method. */
    const char *methods;
    /* For a method that is not in `methods`, try the later rows instead of responding with 405. */
    bool passes_on;
    /* The query parameters of a `write` handler, which are parsed into a struct write_query. Any
     * other parameter gets 400. NULL means that none is accepted. */
    const struct parameter_list *parameters;
    /* In the native API: a handler or report of this row parses the query itself. Otherwise every
     * parameter gets 400, except `node` for a report. */
    bool reads_query;
    /* In the native API: the parameters that take a time, up to one without a name; or NULL. */
    const struct route_time *times;
    /* The accepted headers, as flags of enum route_header. A request with a conditional header,
     * such as If-Match, that these flags do not allow gets 501. */
    unsigned headers;
    /* The caller needs at least one of these rights. For this first check, it is enough to have the
     * right on any key or service. The handler must then check the right on the particular keys or
     * services that the request names. */
    unsigned rights;
    enum grant_space space;
    bool rescues; /* The operator of a shut node needs this route: see route_is_shut() */
    /* A row sets one of these four handlers. `rest` is the part of the request's path after `path`,
     * as the client sent it, without the query. */
    void (*handler)(h2o_req_t *req, struct loop *loop);
    void (*rest_handler)(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
    /* Writes a JSON response that describes this node, perhaps at the request of another member
     * (report.h). */
    void (*report)(struct report *report);
    /* Handles a write of the native API, after its query and headers have been parsed (write.h). */
    void (*write)(const struct write_request *write);
    const void *own; /* Private data for the table's `dispatch` callback. */
};

/* Initializers for the path of a row. ROUTE_AT matches exactly this path, ROUTE_BELOW every path
 * with this prefix, and ROUTE_LIKE the prefix followed by the pattern. */
#define ROUTE_AT(path_)             .path = (path_), .path_length = sizeof(path_) - 1
#define ROUTE_BELOW(path_)          ROUTE_AT(path_), .has_rest = true
#define ROUTE_LIKE(path_, pattern_) ROUTE_BELOW(path_), .pattern = (pattern_)

/* The routes of one API. The first row that matches a request is used. */
struct route_table {
    const struct route *rows;
    size_t n;
    /* A path has a separate row for each method. If no row has the request's method, the path's
     * last row is used, and gives 405. */
    bool by_method;
    /* Returns how many bytes to skip at the start of a path before matching it with the rows. If
     * NULL, none are skipped. */
    size_t (*prefix_length)(const char *path, size_t length);
    /* Returns the token from a place in the request that is specific to this API, or an empty
     * result if there is none. May be NULL. */
    h2o_iovec_t (*token_find)(h2o_req_t *req);
    /* Handles a request whose caller has the right that the row needs. `path` is the whole path,
     * without the query. */
    void (*dispatch)(h2o_req_t *req, struct loop *loop, const struct route *route,
                     h2o_iovec_t path);
    /* Responds to a request that matches no row. */
    void (*unknown)(h2o_req_t *req, struct loop *loop);
};

/* Whether the method is in a list such as "GET, HEAD". */
bool route_method_is_in(h2o_iovec_t method, const char *methods);
/* Returns the row for this method and path, or NULL if there is none. */
const struct route *route_find(const struct route_table *table, h2o_iovec_t method,
                               const char *path, size_t length);

/* Checks that the caller has a right that the row needs, as caller_check() does. An allowed request
 * that needs GRANTS_RIGHT_ADMIN, GRANTS_RIGHT_JOIN or GRANTS_RIGHT_SCHEMA is written to the audit
 * trail, with `method` and `what` as its description. gRPC calls use this function too. */
enum grants_verdict route_check(struct loop *loop, const struct caller *caller,
                                const struct route *row, h2o_iovec_t method, h2o_iovec_t what);
/* Whether the route is closed because this node serves nobody (loop_is_shut). Public and monitoring
 * routes stay open. So do the routes that rescue, except on a removed node with users: it does not
 * learn of revoked rights. */
bool route_is_shut(struct loop *loop, const struct route *row);

/* Whether the route allows the method. If not, the response must be 405. `route` must be the result
 * of route_find() for the same method. */
static inline bool route_takes(const struct route *route, h2o_iovec_t method)
{
    return route->methods == NULL || route->passes_on || route_method_is_in(method, route->methods);
}

/* Calls the route's `handler` or `rest_handler`. Use it only for tables without `prefix_length`. */
static inline void route_call(h2o_req_t *req, struct loop *loop, const struct route *route,
                              h2o_iovec_t path)
{
    if (route->handler != NULL) {
        route->handler(req, loop);
    } else {
        route->rest_handler(req, loop, path.base + route->path_length,
                            path.len - route->path_length);
    }
}

#endif
