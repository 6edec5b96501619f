/* Calls of etcd's API, by JSON or by gRPC as the client has chosen.
 *
 * Requests are written as in lib/etcd_ask.h. Fields of responses are named in the same way: "kvs#2". */
#ifndef TIERKV_TESTS_DISTURBANCE_ETCD_MESSAGE_H
#define TIERKV_TESTS_DISTURBANCE_ETCD_MESSAGE_H

#include "chaos/store.h"
#include "lib/protobuf.h"

#define ETCD_BODY_BYTES 1000

struct etcd_method {
    const char *json_path, *grpc_path;
};

/* All zeros: there is none. */
struct etcd_message {
    const json_t *json;
    struct field field;
};

struct etcd_pair {
    char key[KEY_BYTES];
    char *value; /* free() it */
    size_t value_len;
    uint64_t revision;
};

/* Returns whether there is a response. It is valid until the client's next request. */
__attribute__((format(printf, 4, 5))) bool etcd_call(struct client *client,
                                                     const struct etcd_method *method,
                                                     struct etcd_message *ret_response,
                                                     const char *format, ...);
/* Sends the requests on one stream, and drops it after that time. */
void etcd_stream(struct client *client, const struct etcd_method *method,
                 const char (*bodies)[ETCD_BODY_BYTES], size_t n, uint64_t duration_ms,
                 void (*take)(void *context, struct etcd_message response), void *context);

bool etcd_exists(struct etcd_message message);
/* `index` counts in a repeated field. */
struct etcd_message etcd_child(struct etcd_message message, const char *name, size_t index);
/* Also of booleans, and of the type of an event. */
uint64_t etcd_number(struct etcd_message message, const char *name);
/* Of the header. */
uint64_t etcd_revision(struct etcd_message response);
/* Copies a field that holds a key. */
void etcd_key(struct etcd_message message, const char *name, char ret_key[KEY_BYTES]);
struct etcd_pair etcd_pair(struct etcd_message key_value);

/* The fields `key` and `range_end` of a request. */
struct etcd_range {
    char text[2 * KEY_BYTES + 48];
};
struct etcd_range etcd_range(const char *key, bool is_prefix);

/* The watch of both of etcd's APIs, in etcd_watch.c. */
void etcd_watch_keys(struct client *client, struct watch *watch);

#endif
