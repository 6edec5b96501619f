/* Parses and validates the paths and JSON bodies of requests about users, roles and rules. A
 * function that returns false or NULL has already sent an error response. Results are allocated in
 * the request's pool. Runs on the event loop's thread. */
#ifndef TIERKV_API_ACCESS_FORM_H
#define TIERKV_API_ACCESS_FORM_H

#include "front/http/authenticate.h"
#include "front/http/respond.h"

#define FORM_PARTS_MAX 3

/* The percent-decoded segments of a path such as /NAME/roles/ROLE. */
struct form_path {
    size_t n;
    const char *parts[FORM_PARTS_MAX];
};
bool form_path_read(h2o_req_t *req, struct loop *loop, const char *path, size_t length,
                    struct form_path *ret_path);

/* Parses the body as a JSON object. `members` lists the allowed fields, such as "user, password".
 * An empty body counts as an empty object. */
json_t *form_body(h2o_req_t *req, struct loop *loop, const char *members);
/* form_body_by() works like form_body(), but parses with `load` instead of json_loadb(). */
typedef json_t *form_loader(const char *text, size_t n, size_t flags, json_error_t *ret_error);
json_t *form_body_by(h2o_req_t *req, struct loop *loop, const char *members, form_loader *load);
/* Checks that `object` is a JSON object that has only fields listed in `members`. `place` names the
 * object in the error message. */
bool form_members_check(h2o_req_t *req, struct loop *loop, const json_t *object, const char *place,
                        const char *members);
/* Reads the field "password" of the body, and checks that its length is valid for a new password.
 */
bool form_password(h2o_req_t *req, struct loop *loop, const json_t *body,
                   h2o_iovec_t *ret_password);
/* Answers 400 "invalid_body", and returns false. */
bool form_refuse(h2o_req_t *req, struct loop *loop, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Releases `json` when the request ends, and returns it. */
json_t *form_keep(h2o_req_t *req, json_t *json);

/* Returns the text of a JSON string, or NULL if it is none, is empty, or contains a NUL. */
static inline const char *form_string(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL && *text != '\0' && strlen(text) == json_string_length(value) ? text : NULL;
}

static inline h2o_iovec_t form_text(const json_t *text)
{
    return h2o_iovec_init(json_string_value(text), json_string_length(text));
}

#endif
