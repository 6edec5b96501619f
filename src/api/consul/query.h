/* Parses query parameters as Consul does: a flag is set if it is present, whatever its value, and
 * unknown parameters are ignored. Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_QUERY_H
#define TIERKV_API_CONSUL_QUERY_H

#include "front/http/uri.h"
#include "front/loop/loop.h"

bool query_has(const h2o_req_t *req, const char *name);
/* Returns the value of the first parameter with this name, decoded and NUL-terminated, in the
 * request's pool. `base` is NULL if there is no such parameter. */
h2o_iovec_t query_value(h2o_req_t *req, const char *name);
/* Like query_value(), for a parameter that may have several values: each call returns the next one.
 * *place is 0 before the first call. */
h2o_iovec_t query_next(h2o_req_t *req, const char *name, size_t *place);
/* Parses a parameter as an unsigned 64-bit number. Leaves *ret_number unchanged if the parameter is
 * absent. If it is not a number, sends 400 and returns false. */
bool query_number(h2o_req_t *req, struct loop *loop, const char *name, uint64_t *ret_number);

/* The query parameters that all reads accept. */
struct query_read {
    enum uri_level level;
    uint64_t stale_ms_max; /* The maximum age of the state for a stale read; 0: no limit */
    uint64_t index;        /* Wait for a change after this revision; 0: do not wait */
    /* The timeout of the wait, with random jitter so that the waits of many clients do not end
     * together. */
    uint64_t wait_ms;
};

/* Checks that ?dc or ?datacenter, if present, names this data centre. Returns false if it has sent
 * an error response. */
bool query_check(h2o_req_t *req, struct loop *loop);
/* Calls query_check(), and parses the parameters of a read. Returns false if it has sent an error
 * response. */
bool query_read_options(h2o_req_t *req, struct loop *loop, struct query_read *ret_options);

#endif
