/* The endpoints of front_fuzz for gRPC and WebSocket. A message's first byte says how they answer. */
#ifndef TIERKV_TESTS_FUZZ_FRONT_STREAMS_H
#define TIERKV_TESTS_FUZZ_FRONT_STREAMS_H

#include "api/etcd/proto_read.h"
#include "api/etcd/watches.h"
#include "front/grpc/call.h"
#include "front/http/websocket.h"

#define FLOOD_MESSAGES 12

static const char flood_bytes[30000];

struct echo {
    struct websocket *socket;
    unsigned flood; /* Messages that are still to be sent */
};

/* There is no replica to ask: no leader is ever known. */
void view_keep(struct loop *loop) __asm__("__wrap_loop_view_renew");
void view_keep(struct loop *loop)
{
}

static void call_sent(struct grpc_call *call)
{
    for (struct echo *echo = call->own; echo->flood > 0 && grpc_has_room(call); echo->flood--) {
        text_add(grpc_message_begin(call), flood_bytes, sizeof(flood_bytes));
        grpc_message_end(call);
    }
}

static void call_message(struct grpc_call *call, const void *bytes, size_t n)
{
    const char kind = n > 0 ? *(const char *)bytes : 's';
    struct etcd_watch_request request;

    proto_read(&(struct proto_reader){0}, &etcd_watch_request, (struct kv_bytes){bytes, n},
               &request);
    text_add(grpc_message_begin(call), bytes, n);
    if (kind == 'w' && call->method->unary) {
        return; /* The message stays unfinished */
    }
    grpc_message_end(call);
    if (kind == 'l') {
        ((struct echo *)call->own)->flood = FLOOD_MESSAGES;
        call_sent(call);
    } else if (kind == 'e' || call->method->unary) {
        grpc_end(call, (int)(n % 17), "100%\n");
    }
}

static const struct grpc_method *method_find(const char *path, size_t length)
{
    static const struct grpc_method methods[] = {
        {.own_bytes = sizeof(struct echo), .message = call_message, .sent = call_sent},
        {.own_bytes = sizeof(struct echo),
         .message = call_message,
         .sent = call_sent,
         .unary = true},
    };

    return length != 2 || path[1] == 'n' ? NULL : &methods[path[1] & 1];
}

static const struct grpc_api echo_api = {.find = method_find};

static void socket_opened(void *own, struct websocket *socket, struct loop *loop)
{
    ((struct echo *)own)->socket = socket;
}

static void socket_sent(void *own)
{
    for (struct echo *echo = own; echo->flood > 0 && websocket_has_room(echo->socket);
         echo->flood--) {
        websocket_send(echo->socket, flood_bytes, sizeof(flood_bytes));
    }
}

static void socket_message(void *own, const char *bytes, size_t n)
{
    struct echo *echo = own;

    websocket_send(echo->socket, bytes, n);
    if (bytes[0] == 'l') {
        echo->flood = FLOOD_MESSAGES;
        socket_sent(own);
    } else if (bytes[0] == 'e') {
        websocket_end(echo->socket);
    }
}

/* It also tries to send when it is closed. */
static const struct websocket_type echo_socket = {sizeof(struct echo), socket_opened,
                                                  socket_message, socket_sent, socket_sent};

#endif
