/* Reads the JSON body of a request into the request's pool. See fields.h. */
#include "front/http/fields.h"

#include "base/plain_text.h"
#include "document/json/body_fault.h"
#include "front/http/respond.h"

static void body_dispose(void *pointer)
{
    body_object_free(&((struct fields_body *)pointer)->object);
}

bool fields_refuse(h2o_req_t *req, struct loop *loop, const struct body_error *error)
{
    respond_error(req, loop, error->status, error->code, error->message,
                  RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

struct fields_body *fields_read(h2o_req_t *req, struct loop *loop, const struct body_field *fields,
                                const char *example, void *ret_struct)
{
    const h2o_iovec_t text = req->entity;
    struct fields_body *body = h2o_mem_alloc_shared(&req->pool, sizeof(*body), body_dispose);

    *body = (struct fields_body){.reader = {.buffer = h2o_mem_alloc_pool(&req->pool, text.len + 1),
                                            .buffer_bytes = text.len,
                                            .error = &body->error}};
    if (text.len > 0 &&
        !body_object_read(text.base, text.len, BODY_FIELDS_MAX, &body->object, &body->error)) {
        if (example != NULL) {
            body_fault_add_example(&body->error, example);
        } else {
            plain_text_character_hide(body->error.message);
        }
    } else if (body_fields_read(&body->reader, fields, &body->object, ret_struct)) {
        return body;
    }
    fields_refuse(req, loop, &body->error);
    return NULL;
}
