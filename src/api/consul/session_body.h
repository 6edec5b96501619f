/* Parses the body of PUT /v1/session/create, and encodes the properties that are stored with the
 * session's lease. Does no I/O, and is safe on any thread. */
#ifndef TIERKV_API_CONSUL_SESSION_BODY_H
#define TIERKV_API_CONSUL_SESSION_BODY_H

#include <stddef.h>
#include <stdint.h>

struct session_body {
    uint64_t ttl_ms; /* 0: the session lasts until it is destroyed */
    uint64_t delay_ms;
    bool deletes; /* The keys that the session has locked are deleted when it ends */
    /* The fields of the session's JSON object that follow "ID", with a leading comma and without
     * braces: ,"Name":"x",… The caller frees this string. */
    char *text;
};

/* Parses the body into *ret_body. `node` is this node's name, the default for the field "Node".
 * Returns 0, or an HTTP status code with a message in `error_text`. */
int session_body_read(const char *bytes, size_t n, const char *node,

                      struct session_body *ret_body, char error_text[static 160]);

#endif
