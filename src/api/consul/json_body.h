/* Parses the JSON body of a session or a registration. Does no I/O. */
#ifndef TIERKV_API_CONSUL_JSON_BODY_H
#define TIERKV_API_CONSUL_JSON_BODY_H

#include "front/loop/loop.h"

#include <jansson.h>

/* Returns the parsed body, which the caller frees. Returns NULL, with the cause in ret_error->text,
 * if the body is no JSON, has a field twice, or chooses a scope that this server lacks (scope.h).
 */
json_t *json_body_load(h2o_iovec_t body, json_error_t *ret_error);

#endif
