/* The steps that the endpoints of all APIs have in common. Memory comes from the request's pool. A
 * function that sends a response may free the h2o_req_t. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_ENDPOINT_H
#define TIERKV_FRONT_HTTP_ENDPOINT_H

#include "front/http/parameters.h"
#include "front/http/parts.h"
#include "front/loop/runner.h"

#define ENDPOINT_JSON "application/json"

/* ---- Reading the request ---- */

static inline bool endpoint_method_is(const h2o_req_t *req, const char *name)
{
    return h2o_memis(req->method.base, req->method.len, name, strlen(name));
}

/* Percent-decodes a part of the path, and appends a NUL. `base` is NULL for a malformed escape. */
h2o_iovec_t endpoint_path_decode(h2o_req_t *req, const char *path, size_t length);
/* Parses the query, as parameters_parse_texts() does. If it is invalid, sends 400 and returns
 * false. */
bool endpoint_query_read(h2o_req_t *req, struct loop *loop, const struct parameter_list *list,
                         void *ret_struct, size_t struct_bytes, uint64_t *ret_given);

/* ---- State that lasts as long as the request ---- */

/* Creates a struct request for `req`, and returns a zeroed struct of `bytes` bytes that begins with
 * its runner. On failure, sends an error response and returns NULL. */
void *endpoint_runner_new(h2o_req_t *req, struct loop *loop, size_t bytes, runner_done *done);
/* Returns an empty text, whose bytes are freed with the request. */
struct text *endpoint_text_new(h2o_req_t *req);
/* Takes over the reference to the record, and releases it with the request. */
void endpoint_record_keep(h2o_req_t *req, const struct tiers_record *record);

/* ---- Responding ---- */

/* Like respond_begin(), and adds the Content-Type, which is not copied. */
void endpoint_begin(h2o_req_t *req, struct loop *loop, int status, const char *type);
/* Sends a whole response. The body is not copied, and must live as long as the request's pool. */
void endpoint_send(h2o_req_t *req, struct loop *loop, int status, const char *type,
                   const char *body, size_t n);
/* Sends 200 with a JSON body, as gzip_respond() does. */
void endpoint_send_blob(h2o_req_t *req, struct loop *loop, h2o_iovec_t before, struct blob *blob,
                        h2o_iovec_t after);
/* Sends a JSON text of less than 512 bytes. The arguments are not escaped. */
void endpoint_print(h2o_req_t *req, struct loop *loop, int status, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Sends an error with the outcome "not applied". Always returns false. */
bool endpoint_refuse(h2o_req_t *req, struct loop *loop, int status, const char *code,
                     const char *format, ...) __attribute__((format(printf, 5, 6)));

#endif
