/* Consul keeps data apart by namespaces, partitions and peers. This server has only the default of
 * each, so a request for another one would read or change the default's data. These functions find
 * such requests. They do no I/O. */
#ifndef TIERKV_API_CONSUL_SCOPE_H
#define TIERKV_API_CONSUL_SCOPE_H

#include "front/loop/loop.h"

/* Returns the error message if a query parameter or header chooses such a scope, or else NULL. */
const char *scope_request_refusal(h2o_req_t *req);
/* Returns the error message if this field of a JSON body chooses such a scope, or else NULL. */
const char *scope_field_refusal(h2o_iovec_t name, h2o_iovec_t value);

#endif
