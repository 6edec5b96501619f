/* An OpenSSL transport for the HTTP/2 client of the benchmarks. Single-threaded. */
#include "suite/compare/tls_transport.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>

/* Turns the result of SSL_read() or SSL_write() into that of recv() or send(). */
static ssize_t result_of(const SSL *tls, int n)
{
    if (n > 0) {
        return n;
    }
    const int error = SSL_get_error(tls, n);
    ERR_clear_error();
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
    return -1;
}

/* Receives like recv(). Also drains the TLS records that OpenSSL has read ahead, since poll() does
 * not see them. */
static ssize_t tls_receive(void *tls, void *bytes, size_t n)
{
    size_t used = 0;

    do {
        const ssize_t part = result_of(tls, SSL_read(tls, (char *)bytes + used, (int)(n - used)));
        if (part < 0) {
            return used > 0 ? (ssize_t)used : part;
        }
        used += (size_t)part;
    } while (used < n && SSL_has_pending(tls));
    return (ssize_t)used;
}

static ssize_t tls_send(void *tls, const void *bytes, size_t n)
{
    return result_of(tls, SSL_write(tls, bytes, (int)n));
}

static void tls_close(void *tls)
{
    SSL_free(tls);
}

SSL *tls_transport_begin(struct h2_client *client)
{
    static const struct h2_transport transport = {tls_receive, tls_send, tls_close};
    static char groups[] = "X25519:P-256:P-384";
    static SSL_CTX *context;

    if (context == NULL) {
        context = SSL_CTX_new(TLS_client_method());
    }
    if (context == NULL) {
        return NULL;
    }
    SSL *tls = SSL_new(context);
    if (tls == NULL) {
        return NULL;
    }
    h2_client_use(client, &transport, tls);
    SSL_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_read_ahead(tls, 1);
    /* Prefer X25519. The machine's default may be P-384, with which a thousand handshakes take many
     * seconds. */
    if (SSL_set1_groups_list(tls, groups) != 1 || SSL_set_fd(tls, h2_client_fd(client)) != 1 ||
        SSL_set_alpn_protos(tls, (const unsigned char *)"\2h2", 3) != 0) {
        return NULL;
    }
    return tls;
}

int tls_transport_handshake(SSL *tls)
{
    if (result_of(tls, SSL_connect(tls)) > 0) {
        return 0;
    }
    if (errno != EAGAIN) {
        return -1;
    }
    return SSL_want_write(tls) ? POLLOUT : POLLIN;
}

bool tls_transport_add(struct h2_client *client, unsigned timeout_ms)
{
    SSL *tls = tls_transport_begin(client);
    int awaited;

    if (tls == NULL) {
        return false;
    }
    while ((awaited = tls_transport_handshake(tls)) > 0) {
        struct pollfd polled = {.fd = h2_client_fd(client), .events = (short)awaited};
        if (poll(&polled, 1, (int)timeout_ms) <= 0) {
            return false;
        }
    }
    return awaited == 0;
}
