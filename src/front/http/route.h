/* Each API has one table of routes: path, methods, rights and handler. The route of a request is found
 * once. A path without a row reaches no endpoint, whoever asks. The tables are constant; any thread. */
#ifndef TIERKV_FRONT_HTTP_ROUTE_H
#define TIERKV_FRONT_HTTP_ROUTE_H

#include "front/http/caller.h"

#define RIGHTS_PUBLIC 0 /* Anybody may ask, and credentials are not looked at */
/* Of a body or a message to such a route. The longest name and password fit, however they are escaped */
#define PUBLIC_BODY_BYTES_MAX 8192

struct parameter_list;
struct report;
struct write_request;

/* The headers that a row of the native API takes. */
enum route_header {
    HEADER_IF_MATCH = 1, /* With a star */
    HEADER_IF_NONE_MATCH = 2,
    HEADER_ETAGS = 7,  /* Both, also with an ETag */
    HEADER_ORIGIN = 8, /* tierkv-by and tierkv-note */
};

struct route {
    const char *path;
    size_t path_length;
    bool has_rest; /* Any bytes may follow the path, or none */
    /* But only these, and perhaps a slash. A star stands for the bytes up to the next slash. May be NULL */
    const char *pattern;
    /* Such as "GET, HEAD". Another method gets 405 once the right is checked. NULL: the handler decides */
    const char *methods;
    bool passes_on; /* Another method gets no 405, but goes on to the later rows */
    /* Of `write`: its parameters, in a struct write_query; NULL: none. Others get 400 */
    const struct parameter_list *parameters;
    unsigned headers; /* Of enum route_header. Other conditions get 501 */
    /* The caller needs one of these rights. On keys or services, it needs one somewhere: the handler checks
     * the names */
    unsigned rights;
    enum grant_space space;
    /* A row has one of the four. `rest` follows the path, as the client sent it, without the query */
    void (*handler)(h2o_req_t *req, struct loop *loop);
    void (*rest_handler)(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
    void (*report)(struct report *report);            /* See report.h */
    void (*write)(const struct write_request *write); /* See write.h */
    const void *own;                                  /* For the table's `dispatch` */
};

/* The first members of a row: for exactly this path, or for all that begin with it, or go on like the pattern. */
#define ROUTE_AT(path_)             .path = (path_), .path_length = sizeof(path_) - 1
#define ROUTE_BELOW(path_)          ROUTE_AT(path_), .has_rest = true
#define ROUTE_LIKE(path_, pattern_) ROUTE_BELOW(path_), .pattern = (pattern_)

/* The first row that fits counts. */
struct route_table {
    const struct route *rows;
    size_t n;
    bool by_method; /* A path has a row for each method. Its last one gives the others their 405 */
    /* How many bytes at the start of a path the rows leave out. NULL: none */
    size_t (*prefix_length)(const char *path, size_t length);
    /* A token in a place of the API's own; no bytes: there is none. May be NULL */
    h2o_iovec_t (*token_find)(h2o_req_t *req);
    /* Takes a request whose caller has the right of the row. `path` is whole, without the query. */
    void (*dispatch)(h2o_req_t *req, struct loop *loop, const struct route *route,
                     h2o_iovec_t path);
    /* Answers a request without a row. */
    void (*unknown)(h2o_req_t *req, struct loop *loop);
};

/* Whether the method is in a list such as "GET, HEAD". */
bool route_method_is_in(h2o_iovec_t method, const char *methods);
/* NULL: there is none. */
const struct route *route_find(const struct route_table *table, h2o_iovec_t method,
                               const char *path, size_t length);

/* Checks the right of a row, as caller_check() does. Requests that need RIGHT_ADMIN or RIGHT_JOIN go to the
 * audit trail as `what`. For gRPC, too. */
enum verdict route_check(struct loop *loop, const struct caller *caller, const struct route *row,
                         h2o_iovec_t method, h2o_iovec_t what);
/* A node that was removed never learns of rights that end. So it only lets itself be monitored. */
bool route_is_shut(struct loop *loop, const struct route *row);

/* For a row that route_find() has given for this method. False: the answer is 405. */
static inline bool route_takes(const struct route *route, h2o_iovec_t method)
{
    return route->methods == NULL || route->passes_on || route_method_is_in(method, route->methods);
}

/* Calls the handler. For tables without `prefix_length`. */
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
