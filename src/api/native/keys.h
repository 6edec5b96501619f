/* The endpoints for keys. POST /key sets keys. PUT, GET, HEAD and DELETE work on /key/K. Other
 * endpoints share how a key is read from a path, and which node answers reads. */
#ifndef TIERKV_API_NATIVE_KEYS_H
#define TIERKV_API_NATIVE_KEYS_H

#include "front/request.h"
#include "http/uri.h"

/* For /key itself. */
void keys_endpoint(h2o_req_t *req, struct loop *loop);
/* `path` is the part after "/key/" as the client sent it, without the query. */
void key_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

/* Reads a key from a path. It lives in the request's pool. Returns false if it is no key: the request
 * is then answered. */
bool key_decode(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len,
                const char **ret_key, size_t *ret_key_len);
/* Whether a POST /txn can be taken here: its query, and the type and size of its body. If not, the
 * request was answered, perhaps with a redirect. */
bool txn_is_taken(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
bool method_is(const h2o_req_t *req, const char *name);
/* Refuses If-Match and its like where they are not checked, because the client relies on them. True: the
 * request was answered. */
bool conditions_are_refused(h2o_req_t *req, struct loop *loop);
/* Whether this node may answer a read of that level. If not, the request is redirected. Or the level
 * becomes `consistent`, if the node is to ask the leader for the client. */
bool key_is_answered_here(h2o_req_t *req, struct loop *loop, struct uri_query *query);

#endif
