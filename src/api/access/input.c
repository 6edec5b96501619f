/* Parses and validates the paths and JSON bodies of requests about users, roles and rules. Error
 * messages never quote a value of the body, because the value may be a password. */
#include "api/access/input.h"

#include "base/utf8.h"
#include "document/json/tree.h"
#include "front/http/endpoint.h"

#include <stdio.h>

#define BODY_BYTES_MAX (1u << 20)

bool input_path_read(h2o_req_t *req, struct loop *loop, const char *path, size_t length,
                     struct input_path *ret_path)
{
    ret_path->n = 0;
    for (size_t at = 0; at < length;) {
        const char *next = memchr(path + at, '/', length - at);
        const size_t n = (next != NULL ? (size_t)(next - path) : length) - at;
        const h2o_iovec_t part = endpoint_path_decode(req, path + at, n);
        if (ret_path->n == INPUT_PARTS_MAX || part.base == NULL ||
            !grants_name_valid(part.base, part.len)) {
            return endpoint_refuse(
                req, loop, 400, "invalid_name", "%s",
                "a name has 1 to 128 bytes of UTF-8 without control characters; write a / "
                "in it as %2F");
        }
        ret_path->parts[ret_path->n++] = part.base;
        at += n + 1;
    }
    return true;
}

static void json_dispose(void *pointer)
{
    json_decref(*(json_t **)pointer);
}

json_t *input_keep(h2o_req_t *req, json_t *json)
{
    json_t **kept = h2o_mem_alloc_shared(&req->pool, sizeof(*kept), json_dispose);
    *kept = json;
    return json;
}

char *input_text(h2o_req_t *req, struct loop *loop, char *text)
{
    endpoint_text_new(req)->bytes = text; /* The request frees it */
    if (text == NULL) {
        endpoint_refuse(req, loop, 503, "out_of_memory", "out of memory");
    }
    return text;
}

struct fields_body *input_body(h2o_req_t *req, struct loop *loop, const struct body_field *fields,
                               void *ret_struct)
{
    if (req->entity.len > BODY_BYTES_MAX) {
        respond_error(req, loop, 413, "body_too_large", "the body may have 1 MiB",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    return fields_read(req, loop, fields, NULL, ret_struct);
}

json_t *input_tree(h2o_req_t *req, struct loop *loop, struct body_slice text, input_loader *load)
{
    const size_t mark = utf8_mark_bytes(text.at, text.n);
    if (!json_tree_fits(text.at + mark, text.n - mark)) {
        respond_error(req, loop, 413, "body_too_large", JSON_TREE_REFUSAL,
                      RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    json_error_t error = {0};
    json_t *tree = load(text.at + mark, text.n - mark,
                        JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL | JSON_DECODE_ANY, &error);
    if (tree == NULL) {
        const char *near = strstr(error.text, " near ");
        input_refuse(req, loop, "the body is not valid JSON: %.*s",
                     near != NULL ? (int)(near - error.text) : JSON_ERROR_TEXT_LENGTH, error.text);
    }
    /* cppcheck-suppress returnDanglingLifetime ; the tree does not point to `error` */
    return input_keep(req, tree);
}
