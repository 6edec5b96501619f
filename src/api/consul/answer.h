/* Answers as Consul gives them: errors are plain texts, and reads tell their index. The h2o_req_t may be
 * gone after any of these calls. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_ANSWER_H
#define TIERKV_API_CONSUL_ANSWER_H

#include "base/text.h"
#include "front/loop/request.h"

#include <jansson.h>

#define PRETTY_BYTES_MAX (1u << 20) /* Nobody reads longer answers by eye */

/* Sends an error; the text is copied. "" sends no body. */
void answer_text(h2o_req_t *req, struct loop *loop, int status, const char *text);
void answer_not_allowed(h2o_req_t *req, struct loop *loop, const char *allow);
/* Answers an error of the engine, or of the replica. */
void answer_tiers_error(h2o_req_t *req, struct loop *loop, int error);
void answer_replica_error(struct request *request, int error);
/* Sends true or false. */
void answer_bool(h2o_req_t *req, struct loop *loop, bool value);

/* Adds the header fields that every read has. Index 0 becomes 1: clients take 0 for an error. */
void answer_add_index(h2o_req_t *req, struct loop *loop, uint64_t index);
/* Says that the caller's rights may hide a part. It must not depend on whether there is such a part. */
void answer_add_filtered(h2o_req_t *req);
/* Sends 200 with a JSON text. Takes over its bytes. */
void answer_json(h2o_req_t *req, struct loop *loop, struct text *json);
void answer_json_status(h2o_req_t *req, struct loop *loop, int status, struct text *json);
/* The same with a value of jansson, which is released. NULL stands for a lack of memory. */
void answer_value(h2o_req_t *req, struct loop *loop, json_t *value);
/* Whether there is room for another large answer. */
bool answer_has_room(struct loop *loop, size_t bytes);
void answer_too_large(h2o_req_t *req, struct loop *loop);

#endif
