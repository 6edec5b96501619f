/* The endpoints for keys. POST /key sets several keys. PUT, PATCH, GET, HEAD and DELETE work on
 * /key/K. This header also has helpers that other endpoints use to validate a request. */
#ifndef TIERKV_API_NATIVE_KEYS_H
#define TIERKV_API_NATIVE_KEYS_H

#include "front/http/write.h"

/* Serves GET and HEAD /key/K. `path` is the part after "/key/" as the client sent it, without the
 * query. */
void key_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);
void key_put_endpoint(const struct write_request *write);
void key_patch_endpoint(const struct write_request *write);
void key_delete_endpoint(const struct write_request *write);
void keys_post_endpoint(const struct write_request *write);

/* Percent-decodes a key from a path, into the request's memory pool. If the key is invalid, sends
 * 400 and returns false. */
bool key_decode(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len,
                const char **ret_key, size_t *ret_key_len);
/* Checks the encoding, type and size of a JSON body. Otherwise sends an error, and returns false. */
bool native_json_fits(h2o_req_t *req, struct loop *loop);

#endif
