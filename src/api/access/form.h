/* Reads what requests about users and roles say. A function that returns false or NULL has answered the
 * request. Results lie in the request's pool. Runs on the loop's thread. */
#ifndef TIERKV_API_ACCESS_FORM_H
#define TIERKV_API_ACCESS_FORM_H

#include "front/http/authenticate.h"
#include "front/http/respond.h"

#define FORM_PARTS_MAX 3

/* The parts of a path such as /NAME/roles/ROLE, decoded. */
struct form_path {
    size_t n;
    const char *parts[FORM_PARTS_MAX];
};
bool form_path_read(h2o_req_t *req, struct loop *loop, const char *path, size_t length,
                    struct form_path *ret_path);

/* For reads, which take no parameters. */
bool form_lacks_query(h2o_req_t *req, struct loop *loop);

/* The body: an object with no other members than those in the list, such as "user, password". An empty
 * body is an empty object. */
json_t *form_body(h2o_req_t *req, struct loop *loop, const char *members);
/* The same with another parser than json_loadb(). */
typedef json_t *form_loader(const char *text, size_t n, size_t flags, json_error_t *ret_error);
json_t *form_body_by(h2o_req_t *req, struct loop *loop, const char *members, form_loader *load);
/* The same check for an object within it, which is at `place`. */
bool form_members_check(h2o_req_t *req, struct loop *loop, const json_t *object, const char *place,
                        const char *members);
/* The member "password" as a new password. */
bool form_password(h2o_req_t *req, struct loop *loop, const json_t *body,
                   h2o_iovec_t *ret_password);
/* Answers 400 "invalid_body", and returns false. */
bool form_refuse(h2o_req_t *req, struct loop *loop, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline h2o_iovec_t form_text(const json_t *text)
{
    return h2o_iovec_init(json_string_value(text), json_string_length(text));
}

#endif
