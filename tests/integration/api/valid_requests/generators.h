/* The requests of each API, as patterns: see pattern.h. A new route or option gets its line in native.c, etcd.c or
 * consul.c. */
#ifndef TIERKV_TESTS_VALID_REQUESTS_GENERATORS_H
#define TIERKV_TESTS_VALID_REQUESTS_GENERATORS_H

#include "pattern.h"

/* Tokens. The generators take away those of others, and give them back. */
#define ROOT_TOKEN "root-0123456789abcdef0123456789abcdef"
#define USER_TOKEN "user-0123456789abcdef0123456789abcdef"

enum {
    WAITS = 1,  /* The response may take any time */
    STREAM = 2, /* By WebSocket or gRPC. Each message is made from the body */
};

struct generator {
    unsigned weight;  /* How often it is chosen; 0 ends a list */
    const char *line; /* Method, blank, target */
    /* Of etcd: the name of each member begins with its number in protobuf, and then ':'. With '=' its string is
     * not in base64 */
    const char *body;
    unsigned flags;
    const char *headers; /* Each ends with \n */
    const char *rpc;     /* The path in gRPC. NULL: only by HTTP */
};

/* The native words serve all APIs. The test adds $spare: an address at which nobody listens. */
extern const struct word native_words[], etcd_words[], consul_words[];
extern const struct generator native_generators[], etcd_generators[], consul_generators[];

/* Drops the numbers from the names in a body of etcd. */
void etcd_body_to_json(char *body);
/* The body as a message of gRPC, with its head. The caller frees it. */
char *etcd_body_to_grpc(const char *body, size_t *ret_n);

#endif
