/* The endpoints for keys. POST /key sets keys. PUT, GET, HEAD and DELETE work on /key/K. Other
 * endpoints share how a key is read from a path. */
#ifndef TIERKV_API_NATIVE_KEYS_H
#define TIERKV_API_NATIVE_KEYS_H

#include "front/http/write.h"

/* `path` is the part after "/key/" as the client sent it, without the query. */
void key_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);
void key_put_endpoint(const struct write_request *write);
void key_patch_endpoint(const struct write_request *write);
void key_delete_endpoint(const struct write_request *write);
void keys_post_endpoint(const struct write_request *write);

/* Reads a key from a path. It lives in the request's pool. Returns false if it is no key: the request
 * is then answered. */
bool key_decode(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len,
                const char **ret_key, size_t *ret_key_len);
/* Whether this node takes a JSON body of this type and size. If not, the request was answered, perhaps with a
 * redirect. */
bool json_is_taken(h2o_req_t *req, struct loop *loop);
bool method_is(const h2o_req_t *req, const char *name);

#endif
