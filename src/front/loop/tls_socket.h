/* TLS under a socket of libh2o. The library reads and writes plain bytes, as on any other connection.
 *
 * libh2o 2.2.5 has TLS of its own, which this program does not use. It sends no alert when a handshake fails. It
 * collects without limit what follows a close_notify. It encrypts a whole answer at once, and reports a failed
 * write as done. It closes a socket later than asked, or never.
 *
 * So the program's h2o_socket_read_start(), h2o_socket_write() and h2o_socket_close() come here (guard.h). A
 * TLS socket decrypts all that it reads at once, and encrypts only as fast as the kernel takes it.
 * Everything runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_TLS_SOCKET_H
#define TIERKV_FRONT_LOOP_TLS_SOCKET_H

#include "front/loop/loop.h"

#include <openssl/ssl.h>

/* What the TLS sockets of one loop use in turn. NULL: out of memory. */
struct tls_socket_room *tls_socket_room_new(void);
void tls_socket_room_free(struct tls_socket_room *room);

/* The server's end. The socket must be set to h2o_socket_dont_read(). NULL: out of memory. */
struct tls_socket *tls_socket_new(struct tls_socket_room *room, h2o_socket_t *socket,
                                  SSL_CTX *context);
/* Says goodbye if the kernel takes it at once. Call this before the socket is closed. */
void tls_socket_free(struct tls_socket *tls);
SSL *tls_socket_ssl(const struct tls_socket *tls);
/* Encrypted bytes that the kernel has not taken yet. */
size_t tls_socket_unsent_bytes(const struct tls_socket *tls);

enum tls_socket_step {
    TLS_SOCKET_DONE, /* The socket's input may hold the first plain bytes */
    TLS_SOCKET_WANTS_READ,
    TLS_SOCKET_WANTS_WRITE,
    TLS_SOCKET_ABANDONED, /* The client has gone */
    TLS_SOCKET_FAILED,
};
/* Goes on with the handshake. After TLS_SOCKET_FAILED *ret_cause is a constant text. */
enum tls_socket_step tls_socket_shake(struct tls_socket *tls, const char **ret_cause);

/* NULL for any socket but that of a connection whose handshake is done. */
static inline struct tls_socket *tls_socket_of(const h2o_socket_t *socket)
{
    const struct connection *connection = socket->on_close.data;
    return connection != NULL ? connection->tls : NULL;
}

/* Why no more input comes; NULL: more may come. */
const char *tls_socket_input_error(const struct tls_socket *tls);
/* Reads at most so many bytes, and decrypts them into the socket's input. */
void tls_socket_read(struct tls_socket *tls, size_t bytes_max);
/* As h2o_socket_write(): the bytes must live until the callback. If the write is already over, returns a
 * callback that libh2o must be made to call, by a write of nothing. Else returns NULL. */
h2o_socket_cb tls_socket_write(struct tls_socket *tls, const h2o_iovec_t *pieces, size_t n_pieces,
                               h2o_socket_cb on_written);
/* For a connection that never calls tls_socket_write(). As send() without blocking: returns the number of bytes
 * taken, or -1 if the connection is broken. The next call must begin with the bytes that were not taken. */
ssize_t tls_socket_send(struct tls_socket *tls, const void *bytes, size_t n);

#endif
