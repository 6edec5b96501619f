/* Parses and validates the paths and JSON bodies of requests about users, roles and rules. A
 * function that returns false or NULL has already sent an error response. Results are allocated in
 * the request's pool. Runs on the event loop's thread. */
#ifndef TIERKV_API_ACCESS_INPUT_H
#define TIERKV_API_ACCESS_INPUT_H

#include "front/http/authenticate.h"
#include "front/http/endpoint.h"
#include "front/http/fields.h"
#include "front/http/respond.h"
#include "security/password.h"

#define INPUT_PARTS_MAX 3

/* The percent-decoded segments of a path such as /NAME/roles/ROLE. */
struct input_path {
    size_t n;
    const char *parts[INPUT_PARTS_MAX];
};
bool input_path_read(h2o_req_t *req, struct loop *loop, const char *path, size_t length,
                     struct input_path *ret_path);

/* Like fields_read(), for a body of at most 1 MiB that may have a secret. */
struct fields_body *input_body(h2o_req_t *req, struct loop *loop, const struct body_field *fields,
                               void *ret_struct);

/* The field "password" with a new password. */
#define INPUT_PASSWORD_FIELD(STRUCT)                                                               \
    BODY_FIELD("password", BODY_AS_TEXT, STRUCT, password), .min = 1, .max = PASSWORD_BYTES_MAX,   \
                                                            .allowed = "a text of 1 to 1024 bytes"
static_assert(PASSWORD_BYTES_MAX == 1024, "the message names the limit");

/* Parses a body that input_body() has accepted, or a part of it, into a tree. `load` is json_loadb()
 * or json_exact_load(). */
typedef json_t *input_loader(const char *text, size_t n, size_t flags, json_error_t *ret_error);
json_t *input_tree(h2o_req_t *req, struct loop *loop, struct body_slice text, input_loader *load);
/* Answers 400 "invalid_body", and returns false. */
#define input_refuse(req, loop, ...) endpoint_refuse(req, loop, 400, "invalid_body", __VA_ARGS__)

/* Releases `json` when the request ends, and returns it. */
json_t *input_keep(h2o_req_t *req, json_t *json);
/* Frees `text` when the request ends, and returns it. NULL means that memory has run out. */
char *input_text(h2o_req_t *req, struct loop *loop, char *text);

/* Returns the text of a JSON string, or NULL if it is none, is empty, or contains a NUL. */
static inline const char *input_string(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL && *text != '\0' && strlen(text) == json_string_length(value) ? text : NULL;
}

/* Whether the body has the member `name`, even as null. */
static inline bool input_has(const struct fields_body *body, const char *name)
{
    return body_object_find(&body->object, name) != NULL;
}

#endif
