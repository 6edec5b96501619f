/* A TLS layer below a socket of libh2o. The library reads and writes plaintext, as on any other
 * connection.
 *
 * libh2o 2.2.5 has its own TLS code, which this program does not use. That code sends no alert when
 * a handshake fails, and buffers unlimited input after a close_notify. It encrypts a whole response
 * at once, and reports a failed write as successful. It closes a socket late, or never.
 *
 * So the program overrides h2o_socket_read_start(), h2o_socket_write() and h2o_socket_close()
 * (guard.h), and the overrides call this layer. A TLS socket decrypts all input immediately, and
 * encrypts only as fast as the kernel accepts the output. Everything runs on the loop's thread.
 */
#ifndef TIERKV_FRONT_LOOP_TLS_SOCKET_H
#define TIERKV_FRONT_LOOP_TLS_SOCKET_H

#include "front/loop/loop.h"

#include <openssl/ssl.h>

/* Allocates the scratch buffers that all TLS sockets of one loop share. Borrows
 * `certificates`. Returns NULL if out of memory. */
struct tls_socket_buffers *tls_socket_buffers_new(struct tls *certificates);
void tls_socket_buffers_free(struct tls_socket_buffers *buffers);

/* Creates the server side of a TLS connection. h2o_socket_dont_read() must be set on the socket.
 * Returns NULL if out of memory. */
struct tls_socket *tls_socket_new(struct tls_socket_buffers *buffers, h2o_socket_t *socket,
                                  SSL_CTX *context);
/* Sends close_notify if that is possible without blocking, and frees the TLS state. Call this
 * before the socket is closed. */
void tls_socket_free(struct tls_socket *tls);
SSL *tls_socket_ssl(const struct tls_socket *tls);
/* Whether the client's certificate, if any, is still valid. If not, all reads and writes fail. */
bool tls_socket_is_trusted(const struct tls_socket *tls);
/* Encrypted bytes that the kernel has not taken yet. */
size_t tls_socket_unsent_bytes(const struct tls_socket *tls);

enum tls_socket_step {
    TLS_SOCKET_DONE, /* The handshake is complete; the socket's input may already hold plaintext */
    TLS_SOCKET_WANTS_READ,
    TLS_SOCKET_WANTS_WRITE,
    TLS_SOCKET_ABANDONED, /* The client has gone */
    TLS_SOCKET_FAILED,
};
/* Continues the handshake. After TLS_SOCKET_FAILED, *ret_cause is a constant string with the
 * reason. */
enum tls_socket_step tls_socket_shake(struct tls_socket *tls, const char **ret_cause);

/* Returns the TLS state of a socket, or NULL unless it is a client connection with a completed
 * handshake. */
static inline struct tls_socket *tls_socket_of(const h2o_socket_t *socket)
{
    const struct loop_connection *connection = socket->on_close.data;
    return connection != NULL ? connection->tls : NULL;
}

/* Returns the error that has ended the input, or NULL if more input may come. */
const char *tls_socket_input_error(const struct tls_socket *tls);
/* Receives at most `bytes_max` bytes, and decrypts them into the socket's input buffer. */
void tls_socket_read(struct tls_socket *tls, size_t bytes_max);
/* Encrypts and sends buffers. As with h2o_socket_write(), the bytes must stay valid until
 * `on_written` is called. Returns NULL if the write continues later. If it has already finished,
 * returns a callback, which the caller must pass to libh2o with an empty write. */
h2o_socket_cb tls_socket_write(struct tls_socket *tls, const h2o_iovec_t *pieces, size_t n_pieces,
                               h2o_socket_cb on_written);
/* Encrypts and sends bytes like a non-blocking send(). Returns the number of bytes accepted, or -1
 * if the connection is broken. The next call must begin with the bytes that were not accepted. Do
 * not mix this with tls_socket_write() on one connection. */
ssize_t tls_socket_send(struct tls_socket *tls, const void *bytes, size_t n);

#endif
