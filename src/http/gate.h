/* What every request passes before it is routed: the gate finds the caller, and checks the right that the
 * route needs. A path without a row in its API's table reaches no endpoint, whoever asks. Runs on the
 * loop's thread.
 *
 * Credentials count in this order: the API's own place for a token; the field Authorization, with Basic,
 * Bearer or a bare token; the certificate of the connection. */
#ifndef TIERKV_HTTP_GATE_H
#define TIERKV_HTTP_GATE_H

#include "front/caller.h"

#define RIGHTS_PUBLIC 0 /* Anybody may ask, and credentials are not looked at */
/* Of a body or a message to such a route. The longest name and password fit, however they are escaped */
#define PUBLIC_BODY_BYTES_MAX 8192

struct route_right {
    const char *path; /* A * at the end stands for the rest, which may be empty */
    size_t path_length;
    const char *methods; /* Such as "GET, HEAD"; NULL: all */
    /* The caller needs one of these rights. On keys or services, it needs one somewhere: the endpoint checks
     * the names */
    unsigned rights;
    enum grant_space space;
};
#define ROUTE_RIGHT(methods, path, rights, space)                                                  \
    {                                                                                              \
        path, sizeof(path) - 1, methods, rights, space                                             \
    }

/* Of one API. The first row that fits counts. */
struct route_rights {
    const struct route_right *rows;
    size_t n;
    /* How many bytes at the start of a path the rows leave out. NULL: none */
    size_t (*prefix_length)(const char *path, size_t length);
    /* A token in a place of the API's own; no bytes: there is none. May be NULL */
    h2o_iovec_t (*token_find)(h2o_req_t *req);
    /* Answers a request without a row. */
    void (*unknown)(h2o_req_t *req, struct loop *loop);
};

/* Whether the method is in a list such as "GET, HEAD". */
bool gate_method_is_in(h2o_iovec_t method, const char *methods);
/* NULL: there is none. */
const struct route_right *gate_row(const struct route_rights *rights, h2o_iovec_t method,
                                   const char *path, size_t length);
/* Checks the right of a row, as caller_check() does. Requests that need RIGHT_ADMIN or RIGHT_JOIN go to the
 * audit trail as `what`. For gRPC, too. */
enum verdict gate_check(struct loop *loop, const struct caller *caller,
                        const struct route_right *row, h2o_iovec_t method, h2o_iovec_t what);
/* A node that was removed never learns of rights that end. So it only lets itself be monitored. */
bool gate_is_shut(struct loop *loop, const struct route_right *row);

/* Hands the request to its API, now or later, or refuses it. */
void gate_pass(h2o_req_t *req, struct loop *loop);

/* Splits the value of the field Authorization into a user and a password, which lie in the pool. False:
 * it is not of the scheme Basic. If it is, but malformed, the name is empty. */
bool gate_basic_read(h2o_mem_pool_t *pool, h2o_iovec_t value, h2o_iovec_t *ret_name,
                     h2o_iovec_t *ret_password);
/* The token in such a value. */
h2o_iovec_t gate_bearer_read(h2o_iovec_t value);

#endif
