/* The steps that the endpoints of all APIs have in common. See endpoint.h. */
#include "front/http/endpoint.h"

#include "front/http/gzip.h"
#include "front/http/request.h"
#include "front/http/respond.h"

#include <assert.h>
#include <stdarg.h>

#define PRINTED_BYTES 512

/* ---- Reading the request ---- */

h2o_iovec_t endpoint_path_decode(h2o_req_t *req, const char *path, size_t length)
{
    char *bytes = h2o_mem_alloc_pool(&req->pool, length + 1);
    const long n = uri_decode(path, length, bytes);
    if (n < 0) {
        return h2o_iovec_init(NULL, 0);
    }
    bytes[n] = '\0';
    return h2o_iovec_init(bytes, (size_t)n);
}

bool endpoint_query_read(h2o_req_t *req, struct loop *loop, const struct parameter_list *list,
                         void *ret_struct, size_t struct_bytes, uint64_t *ret_given)
{
    const h2o_iovec_t query = parts_query(req);
    char error_text[URI_ERROR_BYTES];

    if (!parameters_parse_texts(list, query.base, query.len,
                                h2o_mem_alloc_pool(&req->pool, query.len + 1), ret_struct,
                                struct_bytes, ret_given, error_text)) {
        return endpoint_refuse(req, loop, 400, "invalid_query", "%s", error_text);
    }
    return true;
}

/* ---- State that lasts as long as the request ---- */

void *endpoint_runner_new(h2o_req_t *req, struct loop *loop, size_t bytes, runner_done *done)
{
    struct request *request = request_new(req, loop);
    if (request == NULL) {
        return NULL;
    }
    return request_runner_new(request, bytes, done);
}

static void text_disposed(void *text)
{
    free(((struct text *)text)->bytes);
}

struct text *endpoint_text_new(h2o_req_t *req)
{
    struct text *text = h2o_mem_alloc_shared(&req->pool, sizeof(*text), text_disposed);
    *text = (struct text){0};
    return text;
}

static void record_disposed(void *kept)
{
    tiers_record_release(*(const struct tiers_record **)kept);
}

void endpoint_record_keep(h2o_req_t *req, const struct tiers_record *record)
{
    const struct tiers_record **kept =
        h2o_mem_alloc_shared(&req->pool, sizeof(*kept), record_disposed);
    *kept = record;
}

/* ---- Responding ---- */

void endpoint_begin(h2o_req_t *req, struct loop *loop, int status, const char *type)
{
    respond_begin(req, loop, status);
    respond_header(req, &H2O_TOKEN_CONTENT_TYPE->buf, type, strlen(type));
}

void endpoint_send(h2o_req_t *req, struct loop *loop, int status, const char *type,
                   const char *body, size_t n)
{
    endpoint_begin(req, loop, status, type);
    respond_body(req, body, n, endpoint_method_is(req, "HEAD"));
}

void endpoint_send_blob(h2o_req_t *req, struct loop *loop, h2o_iovec_t before, struct blob *blob,
                        h2o_iovec_t after)
{
    endpoint_begin(req, loop, 200, ENDPOINT_JSON);
    gzip_respond(req, loop, before, blob, after, endpoint_method_is(req, "HEAD"));
}

void endpoint_print(h2o_req_t *req, struct loop *loop, int status, const char *format, ...)
{
    char text[PRINTED_BYTES];
    va_list arguments;

    va_start(arguments, format);
    const size_t n = (size_t)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    assert(n < sizeof(text));
    respond_json(req, loop, status, text, n);
}

bool endpoint_refuse(h2o_req_t *req, struct loop *loop, int status, const char *code,
                     const char *format, ...)
{
    char message[PRINTED_BYTES];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    respond_error(req, loop, status, code, message, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}
