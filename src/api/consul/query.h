/* Reads the query of a request as Consul does: a parameter counts by its presence, and unknown ones are
 * ignored. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_QUERY_H
#define TIERKV_API_CONSUL_QUERY_H

#include "front/http/uri.h"
#include "front/loop/loop.h"

bool query_has(const h2o_req_t *req, const char *name);
/* The first value, decoded, with a NUL behind it. `base` is NULL if there is no such parameter. Lives in the
 * request's pool. */
h2o_iovec_t query_value(h2o_req_t *req, const char *name);
/* Reads a number of 64 bits. An absent one leaves *ret_number as it is. Returns false if it is no
 * number. The request is then answered. */
bool query_number(h2o_req_t *req, struct loop *loop, const char *name, uint64_t *ret_number);

/* What all reads have in common. */
struct query_read {
    enum uri_level level;
    uint64_t stale_ms_max; /* For URI_LEVEL_STALE; 0: no limit */
    uint64_t index;        /* Wait for something newer; 0: do not wait */
    uint64_t wait_ms;      /* With the random part that spreads clients */
};

/* Checks the data centre, which requests of all kinds may name. Returns false if the request was answered. */
bool query_check(h2o_req_t *req, struct loop *loop);
/* The same, and reads what belongs to a read. */
bool query_read_options(h2o_req_t *req, struct loop *loop, struct query_read *ret_options);

#endif
