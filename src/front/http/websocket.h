/* WebSocket on a connection of HTTP/1.1, by libwslay: messages in, messages out. Knows no endpoint. All
 * functions run on the loop's thread.
 *
 * `closed` comes last, and never inside a function of this file. What an endpoint sends after its
 * websocket_end() is dropped. */
#ifndef TIERKV_FRONT_HTTP_WEBSOCKET_H
#define TIERKV_FRONT_HTTP_WEBSOCKET_H

#include "front/loop/loop.h"

/* A larger message of a client ends the connection, with the code 1009. */
#define WEBSOCKET_MESSAGE_BYTES_MAX 65536

struct websocket;

struct websocket_type {
    size_t own_bytes; /* Of the endpoint's struct, which begins as zeros */
    void (*opened)(void *own, struct websocket *socket, struct loop *loop);
    void (*message)(void *own, const char *bytes, size_t n);
    /* websocket_has_room() has said no, and may now say yes. */
    void (*sent)(void *own);
    void (*closed)(void *own);
};

bool websocket_is_wanted(const h2o_req_t *req);
/* Answers such a request. Returns the endpoint's struct, for what it wants to keep of the request. `opened`
 * comes later, unless the client is gone: then the struct is freed without `closed`. NULL: the request was
 * refused. */
void *websocket_accept(h2o_req_t *req, struct loop *loop, const struct websocket_type *type);

/* Whether the client has taken enough of what was sent before. */
bool websocket_has_room(struct websocket *socket);
/* Copies a text message. Without memory the connection ends. */
void websocket_send(struct websocket *socket, const char *bytes, size_t n);
/* The same for one message in several parts. */
void websocket_send_parts(struct websocket *socket, const h2o_iovec_t *parts, size_t n_parts);
/* Closes after what was sent. */
void websocket_end(struct websocket *socket);

/* For server/patrol.c: says what the connection holds, and asks a silent client whether it is there. */
void websocket_look(struct connection *connection, uint64_t now_ms);

#endif
