/* Sends responses in Consul's format: errors are plain text, and reads carry X-Consul-Index. A
 * function that sends a response may free the h2o_req_t. Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_ANSWER_H
#define TIERKV_API_CONSUL_ANSWER_H

#include "base/text.h"
#include "front/http/endpoint.h"

#include <jansson.h>

/* ?pretty is ignored for larger responses, because no human reads them. */
#define CONSUL_PRETTY_BYTES_MAX (1u << 20)

/* Sends an error; the text is copied. "" sends no body. */
void answer_text(h2o_req_t *req, struct loop *loop, int status, const char *text);
/* Like answer_text(), for a text of less than 512 bytes. Always returns false. */
bool answer_refuse(h2o_req_t *req, struct loop *loop, int status, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void answer_not_allowed(h2o_req_t *req, struct loop *loop, const char *allow);
/* Sends the response for a TIERS_* error of the storage engine. */
void answer_tiers_error(h2o_req_t *req, struct loop *loop, int error);
/* Answers the runner's request with 200 and the JSON body true or false. */
void answer_bool(struct runner *runner, bool value);

/* Adds the X-Consul-* headers that the response to every read has. Index 0 is sent as 1, because
 * clients treat 0 as an error. */
void answer_add_index(h2o_req_t *req, struct loop *loop, uint64_t index);
/* Adds the header which says that results may be missing because the client may not read them. Add
 * it whether or not results were in fact omitted, or the header would reveal that they exist. */
void answer_add_filtered(h2o_req_t *req);
/* Whether a JSON body of this size is indented, for ?pretty. */
bool answer_is_pretty(const h2o_req_t *req, size_t bytes);
/* Sends a JSON body. Takes ownership of json->bytes. */
void answer_json(h2o_req_t *req, struct loop *loop, int status, struct text *json);
/* Sends 200 with the JSON body that consists of `before`, the blob and `after`. */
void answer_blob(h2o_req_t *req, struct loop *loop, const char *before, struct blob *blob,
                 const char *after);
/* Sends 200 with `value` as JSON, and releases the value. Sends "out of memory" if it is NULL. */
void answer_value(h2o_req_t *req, struct loop *loop, json_t *value);
void answer_too_large(h2o_req_t *req, struct loop *loop);

#endif
