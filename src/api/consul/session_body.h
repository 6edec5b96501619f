/* Reads the body of PUT /v1/session/create, and makes the text that the session's lease keeps. No I/O; any
 * thread. */
#ifndef TIERKV_API_CONSUL_SESSION_BODY_H
#define TIERKV_API_CONSUL_SESSION_BODY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct session_body {
    uint64_t ttl_ms; /* 0: the session lasts until it is destroyed */
    uint64_t delay_ms;
    bool deletes; /* Its keys end with it */
    /* Members of the session's JSON object behind its id: ,"Name":… without the closing brace. From malloc */
    char *text;
};

/* `node` is this node's name. Returns 0, or the status of an error with its text. */
int session_body_read(const char *bytes, size_t n, const char *node,

                      struct session_body *ret_body, char error_text[static 160]);

#endif
