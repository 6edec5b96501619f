/* A small client of gRPC over libnghttp2, for one thread. It reads and writes only inside its functions, so that a
 * test can be a client that does nothing. Whatever takes too long fails the test. */
#ifndef TIERKV_TESTS_GRPC_H
#define TIERKV_TESTS_GRPC_H

#include <openssl/types.h>
#include <stddef.h>
#include <stdint.h>

struct grpc_client;
struct grpc_client_call;

/* How a call has ended. */
struct grpc_result {
    int code;          /* gRPC's; -1: none came, and the connection or the stream was reset */
    int http_status;   /* 0: no answer came */
    char message[512]; /* As sent: percent-encoded */
    /* Of grpc_client_unary(): the only message of the answer, followed by a NUL. NULL: there is none. free() it */
    char *bytes;
    size_t n;
};

/* Connects to "127.0.0.1:port". */
struct grpc_client *grpc_client_open(const char *address);
/* Takes over a connected socket, and its TLS after the handshake. `tls` may be NULL. */
struct grpc_client *grpc_client_take(int fd, SSL *tls);
/* Ends calls that are not closed, too. NULL is allowed. */
void grpc_client_close(struct grpc_client *client);
/* For raw bytes and to see whether the connection is closed; it belongs to the client. */
int grpc_client_fd(const struct grpc_client *client);

/* One message, one answer. */
struct grpc_result grpc_client_unary(struct grpc_client *client, const char *path,
                                     const void *bytes, size_t n);

/* Begins a call. `fields`: names and values of more header fields, with NULL at the end; or NULL. */
struct grpc_client_call *grpc_client_begin(struct grpc_client *client, const char *path,
                                           const char *const *fields);
/* Sends a message, and after the last one the end of the request. */
void grpc_client_send(struct grpc_client_call *call, const void *bytes, size_t n, bool last);
/* Sends bytes as they are, without the head of a message. */
void grpc_client_send_raw(struct grpc_client_call *call, const void *bytes, size_t n, bool last);
/* Waits for the next message, which is valid until the next call of this function. false: the call has ended. */
bool grpc_client_next(struct grpc_client_call *call, const char **ret_bytes, size_t *ret_n);
/* The same, but false if none comes in this time. */
bool grpc_client_next_within(struct grpc_client_call *call, uint64_t timeout_ms,
                             const char **ret_bytes, size_t *ret_n);
/* Waits for the end, and discards messages that still come. Forgets the call. */
struct grpc_result grpc_client_wait(struct grpc_client_call *call);
/* Resets the stream, and forgets the call. */
void grpc_client_cancel(struct grpc_client_call *call);
/* Reads and writes for this time. Returns false if the connection is closed. */
bool grpc_client_run(struct grpc_client *client, uint64_t ms);
/* Whether the server has said GOAWAY. */
bool grpc_client_is_sent_away(const struct grpc_client *client);

#endif
