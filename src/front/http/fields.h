/* Reads the JSON body of a request by a table of fields (document/json/body_fields.h), and responds
 * if the body is invalid. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_FIELDS_H
#define TIERKV_FRONT_HTTP_FIELDS_H

#include "document/json/body_fields.h"
#include "front/loop/loop.h"

/* A parsed body. It lives in the request's pool, as do the strings that were read from it. */
struct fields_body {
    struct body_object object;
    struct body_reader reader;
    struct body_error error;
};

/* Reads the body into `ret_struct`. An empty body counts as an empty object. Returns NULL after
 * sending an error response.
 *
 * `example` is a valid body, for the message about a body that is no object. Pass NULL if the body
 * may have a secret: the message then does not quote the character at a syntax error.
 */
struct fields_body *fields_read(h2o_req_t *req, struct loop *loop, const struct body_field *fields,
                                const char *example, void *ret_struct);
/* Sends the error as the response. Always returns false. */
bool fields_refuse(h2o_req_t *req, struct loop *loop, const struct body_error *error);

#endif
