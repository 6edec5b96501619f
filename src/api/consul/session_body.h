/* Parses the body of PUT /v1/session/create, and encodes the properties that are stored with the
 * session's lease. Does no I/O, and is safe on any thread. */
#ifndef TIERKV_API_CONSUL_SESSION_BODY_H
#define TIERKV_API_CONSUL_SESSION_BODY_H

#include "api/consul/catalog/builder.h"

struct session_body {
    uint64_t ttl_ms; /* 0: the session lasts until it is destroyed */
    uint64_t delay_ms;
    bool deletes; /* The keys that the session has locked are deleted when it ends */
    /* The fields of the session's JSON object that follow "ID", with a leading comma and without
     * braces: ,"Name":"x",… */
    const char *text;
};

/* Parses the body into *ret_body, or sets the builder's error. `node` is this node's name, the
 * default for the field "Node". ret_body->text lives in the builder's pool. */
void session_body_read(struct builder *builder, h2o_iovec_t text, const char *node,
                       struct session_body *ret_body);

#endif
