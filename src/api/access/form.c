/* Parses and validates the paths and JSON bodies of requests about users, roles and rules. Error
 * messages never quote a value of the body, because the value may be a password. */
#include "api/access/form.h"

#include "base/utf8.h"
#include "document/json/body_fault.h"
#include "document/json/tree.h"
#include "security/password.h"

#include <stdarg.h>
#include <stdio.h>

#define BODY_BYTES_MAX (1u << 20)

bool form_refuse(h2o_req_t *req, struct loop *loop, const char *format, ...)
{
    char message[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    respond_error(req, loop, 400, "invalid_body", message, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

bool form_path_read(h2o_req_t *req, struct loop *loop, const char *path, size_t length,
                    struct form_path *ret_path)
{
    ret_path->n = 0;
    for (size_t at = 0; at < length;) {
        const char *next = memchr(path + at, '/', length - at);
        const size_t n = (next != NULL ? (size_t)(next - path) : length) - at;
        char *part = h2o_mem_alloc_pool(&req->pool, n + 1);
        const long decoded = uri_decode(path + at, n, part);
        if (ret_path->n == FORM_PARTS_MAX || decoded < 0 ||
            !grants_name_valid(part, (size_t)decoded)) {
            respond_error(
                req, loop, 400, "invalid_name",
                "a name has 1 to 128 bytes of UTF-8 without control characters; write a / "
                "in it as %2F",
                RESPOND_OUTCOME_NOT_APPLIED);
            return false;
        }
        part[decoded] = '\0';
        ret_path->parts[ret_path->n++] = part;
        at += n + 1;
    }
    return true;
}

bool form_members_check(h2o_req_t *req, struct loop *loop, const json_t *object, const char *place,
                        const char *members)
{
    if (!json_is_object(object)) {
        return form_refuse(req, loop, "%s must be an object", place);
    }
    json_t *walked = (json_t *)(uintptr_t)object;
    for (void *at = json_object_iter(walked); at != NULL; at = json_object_iter_next(walked, at)) {
        const char *name = json_object_iter_key(at);
        if (!route_method_is_in(h2o_iovec_init(name, strlen(name)), members)) {
            return form_refuse(req, loop, "%s has the member \"%.40s\"; known are: %s", place, name,
                               members);
        }
    }
    return true;
}

static void body_dispose(void *pointer)
{
    json_decref(*(json_t **)pointer);
}

json_t *form_keep(h2o_req_t *req, json_t *json)
{
    json_t **kept = h2o_mem_alloc_shared(&req->pool, sizeof(*kept), body_dispose);
    *kept = json;
    return json;
}

json_t *form_body(h2o_req_t *req, struct loop *loop, const char *members)
{
    return form_body_by(req, loop, members, json_loadb);
}

json_t *form_body_by(h2o_req_t *req, struct loop *loop, const char *members, form_loader *load)
{
    h2o_iovec_t text = req->entity;
    if (text.len > BODY_BYTES_MAX) {
        respond_error(req, loop, 413, "body_too_large", "the body may have 1 MiB",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    const size_t mark = utf8_mark_bytes(text.base, text.len);
    if (mark > 0) {
        text = h2o_iovec_init(text.base + mark, text.len - mark);
    }
    if (!json_tree_fits(text.base, text.len)) {
        respond_error(req, loop, 413, "body_too_large", JSON_TREE_REFUSAL,
                      RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    json_error_t error = {0};
    json_t **body = h2o_mem_alloc_shared(&req->pool, sizeof(*body), body_dispose);
    if (text.len == 0) {
        *body = json_object();
    } else {
        *body = load(text.base, text.len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    }
    struct body_error form;
    if (*body == NULL && !body_fault_check_text(text.base, text.len, &form)) {
        form_refuse(req, loop, "%s", form.message);
        return NULL;
    }
    if (*body == NULL) {
        const char *near = strstr(error.text, " near ");
        form_refuse(req, loop, "the body is no JSON object: %.*s at line %d, column %d",
                    near != NULL ? (int)(near - error.text) : JSON_ERROR_TEXT_LENGTH, error.text,
                    error.line, error.column);
        return NULL;
    }
    return form_members_check(req, loop, *body, "the body", members) ? *body : NULL;
}

bool form_password(h2o_req_t *req, struct loop *loop, const json_t *body, h2o_iovec_t *ret_password)
{
    *ret_password = form_text(json_object_get(body, "password"));
    if (ret_password->len == 0 || ret_password->len > PASSWORD_BYTES_MAX) {
        return form_refuse(req, loop, "password must be a text of 1 to %d bytes",
                           PASSWORD_BYTES_MAX);
    }
    return true;
}
