/* See tls_client.h. */
#include "lib/tls_client.h"

#include "lib/certificates.h"
#include "lib/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS 20

static struct sockaddr_in name_of(const char *host, int port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = inet_addr(host)};
}

static int socket_bound(const char *host)
{
    const struct sockaddr_in own = name_of(host != NULL ? host : "127.0.0.1", 0);
    const struct timeval limit = {.tv_sec = 60};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&own, sizeof(own)), 0);
    return fd;
}

/* A read with a timeout is interrupted when a ring of io_uring ends that this thread has used. */
static long read_again(BIO *socket, int step, const char *bytes, size_t n, int number, long other,
                       int result, size_t *ret_n)
{
    (void)number;
    (void)other;
    const bool is_interrupted =
        step == (BIO_CB_READ | BIO_CB_RETURN) && result < 0 && errno == EINTR;
    return is_interrupted ? BIO_read_ex(socket, (void *)(uintptr_t)bytes, n, ret_n) : result;
}

SSL *tls_client_new(struct tls_client_options options)
{
    signal(SIGPIPE, SIG_IGN);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_max_proto_version(context, options.version);
    if (options.as != NULL) {
        const struct certificate_files files = certificates_files(options.folder, options.as);
        assert_true(SSL_CTX_use_certificate_chain_file(context, files.certificate));
        assert_true(SSL_CTX_use_PrivateKey_file(context, files.key, SSL_FILETYPE_PEM));
    }
    if (options.protocols != NULL) {
        SSL_CTX_set_alpn_protos(context, (const unsigned char *)options.protocols,
                                (unsigned)strlen(options.protocols));
    }
    SSL *client = SSL_new(context);
    SSL_CTX_free(context);
    const struct sockaddr_in server = name_of("127.0.0.1", atoi(strchr(options.address, ':') + 1));
    const int fd = socket_bound(options.from);
    if (options.receive_bytes > 0) {
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &options.receive_bytes, sizeof(int));
    }
    assert_int_equal(connect(fd, (const struct sockaddr *)&server, sizeof(server)), 0);
    SSL_set_fd(client, fd);
    BIO_set_callback_ex(SSL_get_rbio(client), read_again);
    return client;
}

SSL *tls_client_open(struct tls_client_options options)
{
    SSL *client = tls_client_new(options);
    assert_int_equal(SSL_connect(client), 1);
    return client;
}

void tls_client_close(SSL *client)
{
    close(SSL_get_fd(client));
    SSL_free(client);
    ERR_clear_error();
}

void tls_client_send(SSL *client, const char *text)
{
    assert_int_equal(SSL_write(client, text, (int)strlen(text)), strlen(text));
}

bool tls_client_hears(SSL *client, const char *text)
{
    char last[256] = {0};
    const size_t n = strlen(text);
    assert_in_range(n, 1, sizeof(last));
    while (memcmp(last, text, n) != 0) {
        memmove(last, last + 1, n - 1);
        if (SSL_read(client, last + n - 1, 1) != 1) {
            return false;
        }
    }
    return true;
}

/* ---- Tunnels ---- */

struct tls_tunnel {
    SSL *far;
    int listener;
    pthread_t thread;
    _Atomic bool stopping;
    char address[32];
};

/* Returns false at the end of either side. */
static bool bytes_pass(SSL *far, int near)
{
    struct pollfd ends[] = {{.fd = near, .events = POLLIN},
                            {.fd = SSL_get_fd(far), .events = POLLIN}};
    char bytes[16384];
    poll(ends, 2, POLL_MS);
    if (ends[0].revents != 0) {
        const int n = (int)read(near, bytes, sizeof(bytes));
        if (n <= 0 || SSL_write(far, bytes, n) != n) {
            return false;
        }
    }
    if (ends[1].revents != 0) {
        const int n = SSL_read(far, bytes, sizeof(bytes));
        return n > 0 ? write(near, bytes, (size_t)n) == n
                     : SSL_get_error(far, n) == SSL_ERROR_WANT_READ;
    }
    return true;
}

static void *tunnel_run(void *argument)
{
    struct tls_tunnel *tunnel = argument;
    const int near = accept4(tunnel->listener, NULL, NULL, SOCK_CLOEXEC);
    if (near >= 0) {
        while (!tunnel->stopping && bytes_pass(tunnel->far, near)) {
        }
        close(near);
    }
    shutdown(SSL_get_fd(tunnel->far), SHUT_RDWR);
    return NULL;
}

struct tls_tunnel *tls_tunnel_open(struct tls_client_options options)
{
    struct tls_tunnel *tunnel = calloc(1, sizeof(*tunnel));
    struct sockaddr_in name = {0};
    socklen_t size = sizeof(name);
    assert_non_null(tunnel);
    tunnel->far = tls_client_open(options);
    SSL_clear_mode(tunnel->far, SSL_MODE_AUTO_RETRY); /* A ticket is followed by no data */
    tunnel->listener = socket_bound(NULL);
    assert_int_equal(listen(tunnel->listener, 1), 0);
    assert_int_equal(getsockname(tunnel->listener, (struct sockaddr *)&name, &size), 0);
    snprintf(tunnel->address, sizeof(tunnel->address), "127.0.0.1:%u", ntohs(name.sin_port));
    assert_int_equal(pthread_create(&tunnel->thread, NULL, tunnel_run, tunnel), 0);
    return tunnel;
}

const char *tls_tunnel_address(const struct tls_tunnel *tunnel)
{
    return tunnel->address;
}

void tls_tunnel_close(struct tls_tunnel *tunnel)
{
    tunnel->stopping = true;
    shutdown(tunnel->listener, SHUT_RDWR);
    pthread_join(tunnel->thread, NULL);
    close(tunnel->listener);
    tls_client_close(tunnel->far);
    free(tunnel);
}
