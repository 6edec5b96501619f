/* Sends answers: common headers, errors as JSON, redirects to the leader. The h2o_req_t may be gone
 * after any of these calls. */
#ifndef TIERKV_FRONT_HTTP_RESPOND_H
#define TIERKV_FRONT_HTTP_RESPOND_H

#include "front/http/request.h"
#include "front/http/uri.h"
#include "runtime/blob.h"

#include <jansson.h>

/* The outcome of a write, as a 503 reports it. */
enum outcome { OUTCOME_NONE, OUTCOME_NOT_APPLIED, OUTCOME_UNKNOWN };

/* The text of a status, as in the answer's first line. */
const char *respond_reason(int status);

/* As h2o_add_header(), but without a call. Keeps `name` and `value`, which must live until the head of the
 * answer is written. */
static inline void respond_header(h2o_req_t *req, h2o_iovec_t *name, const char *value, size_t n)
{
    h2o_headers_t *headers = &req->res.headers;

    h2o_vector_reserve(&req->pool, headers, headers->size + 1);
    headers->entries[headers->size++] =
        (h2o_header_t){.name = name, .value = {(char *)(uintptr_t)value, n}};
}

/* Sets the status, and the headers of every answer. */
void respond_begin(h2o_req_t *req, struct loop *loop, int status);
/* Sends a JSON text, which is copied. */
void respond_json(h2o_req_t *req, struct loop *loop, int status, const char *text, size_t n);
/* Sends 200 with the object, written with these flags of json_dumps, and releases it. NULL stands
 * for a lack of memory. */
void respond_object(h2o_req_t *req, struct loop *loop, json_t *object, size_t flags);
/* The same for a write that waits for all members. Unless `lagging` is NULL, the status is 202, and the object gets
 * these names, which have commas between them. */
void respond_confirmed(h2o_req_t *req, struct loop *loop, json_t *object, const char *lagging);
void respond_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                   const char *message, enum outcome outcome);
/* With further fields for programs: at most 128 bytes, which are not escaped. */
#define RESPOND_FIELD(name, text) ",\"" name "\":\"" text "\""
void respond_error_with(h2o_req_t *req, struct loop *loop, int status, const char *code,
                        const char *message, enum outcome outcome, const char *fields);
void respond_unavailable(h2o_req_t *req, struct loop *loop, const char *code, const char *message,
                         enum outcome outcome);
/* The request has waited for memory in vain. */
void respond_no_room(h2o_req_t *req, struct loop *loop);
void respond_no_such_path(h2o_req_t *req, struct loop *loop);
void respond_not_allowed(h2o_req_t *req, struct loop *loop, const char *allow);
/* Sends a 307 to the same path and query on the leader, or a 503 if no leader is known. */
void respond_redirect(h2o_req_t *req, struct loop *loop);
/* The same for a request that may have begun here: the 503 then says that the outcome is
 * unknown. */
void respond_redirect_begun(h2o_req_t *req, struct loop *loop);
/* Answers with a REPLICA_ code. */
void respond_replica_status(h2o_req_t *req, struct loop *loop, int error, bool write);
/* The same for a request that waits. */
void respond_replica_error(struct request *request, int error, bool write);
/* Starts a body of unknown length, and tells proxies to pass each piece on at once. */
void respond_stream(h2o_req_t *req, h2o_generator_t *generator);
/* Sends a body that lives as long as the request's pool; NULL if there is none (HEAD). */
void respond_body(h2o_req_t *req, const char *body, size_t n, bool head);
/* Sends `before`, the blob and `after` as one body. The two short texts are copied. The blob is not: the
 * response keeps a reference until its bytes have left or the client is gone. */
void respond_blob(h2o_req_t *req, struct loop *loop, h2o_iovec_t before, struct blob *blob,
                  h2o_iovec_t after, bool head);

/* Why a read of the engine has failed with this TIERS_ code, if a disk is the cause. Else NULL. The text
 * is in the request's pool. */
const char *respond_disk_cause(h2o_req_t *req, struct loop *loop, int error);

#endif
