/* The server of grpc_fixture.h with TLS. Its folder has the certificates ca, n0 and ann. */
#ifndef TIERKV_TESTS_HTTP_TLS_FIXTURE_H
#define TIERKV_TESTS_HTTP_TLS_FIXTURE_H

#include "grpc_fixture.h"
#include "raw_client.h"

#include "lib/certificates.h"
#include "lib/tls_client.h"
#include "runtime/metrics.h"
#include "security/tls/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <sys/socket.h>

#define LIVEZ "GET /livez HTTP/1.1\r\nhost: a\r\n\r\n"

#define CLIENT_NEW(...)  tls_client_new((struct tls_client_options){__VA_ARGS__})
#define CLIENT_OPEN(...) tls_client_open((struct tls_client_options){__VA_ARGS__})

static char grpc_address[32];

/* f->address is the port of HTTP. */
static struct fixture *tls_start(void **state, enum tls_mode mode)
{
    struct fixture *f = *state;
    const struct certificate_files authority = certificates_authority(f->folder, "ca");
    const struct certificate_files own = certificates_node(f->folder, "n0");
    const struct tls_side_options sides[TLS_SIDES] = {
        {mode, own.certificate, own.key, authority.certificate, NULL}};
    char error[256];
    certificates_client(f->folder, "ann");
    assert_int_equal(tls_open(sides, &f->options.tls, error, sizeof(error)), 0);
    http_use_tls(f->folder, NULL);
    grpc_start(state);
    memcpy(grpc_address, f->address, sizeof(grpc_address));
    snprintf(f->address, sizeof(f->address), "127.0.0.1:%u", f->server->port);
    return f;
}

static int tls_tear_down(void **state)
{
    struct tls *tls = ((struct fixture *)*state)->options.tls;
    tear_down(state);
    tls_close(tls);
    return 0;
}

/* A counter of this process, which costs no handshake. */
static uint64_t counted(const char *name)
{
    struct text text = {0};
    char start[128];
    const size_t n = (size_t)snprintf(start, sizeof(start), "\n%s ", name);
    metrics_render(&text);
    const char *at = memmem(text.bytes, text.n, start, n);
    assert_non_null(at);
    const uint64_t value = strtoull(at + n, NULL, 10);
    free(text.bytes);
    return value;
}

static void assert_served(SSL *client)
{
    tls_client_send(client, LIVEZ);
    assert_true(tls_client_hears(client, "\r\n\r\nok\n"));
}

/* Reads to the end of the connection, which must come before the socket's timeout. */
static void assert_ends(int fd)
{
    char bytes[4096];
    ssize_t n;
    while ((n = recv(fd, bytes, sizeof(bytes), 0)) > 0 || (n < 0 && errno == EINTR)) {
    }
    assert_true(n == 0 || errno == ECONNRESET);
}

#define TLS_TEST(name) TEST_WITH(name, set_up, tls_tear_down)

#endif
