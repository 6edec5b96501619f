/* Who may talk to a peer with TLS, and when a node does without. */
#include "unit/cluster/peer/wires_fixture.h"

#include <openssl/ssl.h>

/* A certificate that is not ann's, and what a node says that is shown it in her name. */
struct impostor {
    struct certificate_options options;
    const char *refusal, *told; /* In the log of the node that refuses, and in the impostor's */
};

static const struct impostor impostors[] = {
    {{.kind = CERTIFICATE_NODE, .name = "eve"},
     "its certificate is another node's: it names eve",
     "it expects another node"},
    {{.kind = CERTIFICATE_CLIENT, .name = "ann", .usages = "serverAuth,clientAuth"},
     "its certificate is not a node's",
     "it is not a node's"},
    {{.kind = CERTIFICATE_CLIENT,
      .name = "root",
      .alternatives = "DNS:ann,DNS:localhost,IP:127.0.0.1",
      .usages = "serverAuth,clientAuth"},
     "its certificate is not a node's",
     "it is not a node's"},
    {{.kind = CERTIFICATE_NODE, .name = "ann", .until_s = -60},
     "its certificate is not valid: certificate has expired",
     "it has expired"},
    {{.kind = CERTIFICATE_NODE, .name = "ann", .file = "revoked"},
     "its certificate is not valid: certificate revoked",
     "it is revoked"},
    {{.kind = CERTIFICATE_NODE, .name = "ann", .authority = "foreign"},
     "its certificate is not valid: unable to get local issuer",
     "its authority is not known there"},
};

/* A node does not start with most of these certificates, so they go past its checks. */
static void certificate_plant(const struct end *end, const struct certificate_files *files)
{
    const enum tls_use uses[] = {TLS_CALL_PEERS, TLS_SERVE_PEERS};
    for (size_t i = 0; i < 2; i++) {
        SSL_CTX *context = tls_context(end->tls, uses[i]);
        assert_int_equal(SSL_CTX_use_certificate_chain_file(context, files->certificate), 1);
        assert_int_equal(SSL_CTX_use_PrivateKey_file(context, files->key, SSL_FILETYPE_PEM), 1);
        SSL_CTX_free(context);
    }
}

static void wait_for_line(const char *event, const char *prefix, const char *reason)
{
    char line[256];
    snprintf(line, sizeof(line), "event=\"%s\" reason=\"%s%s", event, prefix, reason);
    RUN_UNTIL(logged(line) > 0);
}

static void expect_refusals(const struct impostor *impostor, enum tls_mode mode)
{
    const char *told = "it refuses this node's certificate: ";
    struct certificate_options options = impostor->options;
    options.file = options.file != NULL ? options.file : "impostor";
    const struct certificate_files files = certificates_make(temp_folder, options);
    if (strcmp(options.file, "revoked") == 0) {
        certificates_revoke(temp_folder, "ca", "revoked");
    }
    log_forget();
    end_open(&ann, mode);
    end_open(&bob, mode);
    certificate_plant(&ann, &files);
    send_term(&ann, &bob, 1);
    send_term(&bob, &ann, 1);
    wait_for_line("peer connection refused", "", impostor->refusal);
    wait_for_line("peer cannot be called", told, impostor->told);
    wait_for_line("peer cannot be called", "", impostor->refusal);
    wait_for_line("peer connection refused", told, impostor->told);
    assert_int_equal(logged("peer=127.0.0.1"), logged("event=\"peer"));
    if (impostor == impostors) {
        /* Several attempts later, the messages are given up. */
        RUN_UNTIL(ann.n_done == 1 && bob.n_done == 1);
        assert_in_range(logged(impostor->refusal), 2, 2 * (1 + WAIT_MS_MAX / 10000));
    }
    assert_int_equal(ann.n_asked + bob.n_asked + ann.n_received + bob.n_received, 0);
    assert_int_equal(logged("without TLS"), 0);
    end_close(&ann);
    end_close(&bob);
}

/* ---- Tests ---- */

WIRES_TEST(nodes_with_their_certificates_talk)
{
    /* Any of its names will do, and no address is needed. */
    certificates_make(temp_folder, (struct certificate_options){
                                       .kind = CERTIFICATE_NODE,
                                       .name = "host",
                                       .file = "bob",
                                       .alternatives = "DNS:eve.node.tierkv,DNS:bob.node.tierkv",
                                       .key_type = "RSA"});
    end_open(&ann, TLS_REQUIRED);
    end_open(&bob, TLS_REQUIRED);
    expect_delivery(&ann, &bob);
    expect_delivery(&bob, &ann);
    assert_int_equal(logged("event=\"peer"), 0);
}

/* With optional, where a refusal might lead to a plain call. */
WIRES_TEST(wrong_certificates_get_nothing_through_and_both_sides_log_why)
{
    certificates_authority(temp_folder, "foreign");
    for (size_t i = 0; i < sizeof(impostors) / sizeof(impostors[0]); i++) {
        expect_refusals(&impostors[i], TLS_OPTIONAL);
    }
    expect_refusals(&impostors[1], TLS_REQUIRED);
}

WIRES_TEST(a_caller_without_a_certificate_is_refused)
{
    end_open(&bob, TLS_REQUIRED);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    const int fd = socket_to(&bob, 2);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    SSL_set_fd(ssl, fd);
    RUN_UNTIL(SSL_connect(ssl) == 1);
    RUN_UNTIL(logged("did not return a certificate\" peer=127.0.0.2") == 1);
    assert_int_equal(bob.n_asked, 0);
    SSL_free(ssl);
    SSL_CTX_free(context);
    close(fd);
}

WIRES_TEST(optional_talks_to_all_and_is_plain_only_where_it_must)
{
    const enum tls_mode modes[] = {TLS_OFF, TLS_OPTIONAL, TLS_REQUIRED, TLS_OFF};
    end_open(&ann, TLS_OPTIONAL);
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        log_forget();
        end_open(&bob, modes[i]);
        expect_delivery(&bob, &ann);
        expect_delivery(&ann, &bob);
        if (modes[i] == TLS_OFF) {
            assert_true(logged("it calls by TLS, which is off here") > 0);
        } else {
            assert_int_equal(logged("event=\"peer"), 0);
        }
        end_close(&bob);
    }
}

WIRES_TEST(required_neither_takes_nor_sends_plain)
{
    end_open(&ann, TLS_REQUIRED);
    end_open(&bob, TLS_OFF);
    send_term(&ann, &bob, 1);
    send_term(&bob, &ann, 1);
    wait_for_line("peer connection refused", "", "it calls without TLS, and tls-peers is required");
    wait_for_line("peer cannot be called", "", "it does not speak TLS");
    RUN_UNTIL(ann.n_done == 1);
    assert_int_equal(ann.n_asked + bob.n_asked + ann.n_received + bob.n_received, 0);
}

/* Takes a connection, reads its first bytes, and never answers. */
static int silent_accept(int listener, unsigned char ret_bytes[PREAMBLE_BYTES])
{
    RUN_UNTIL(is_readable(listener));
    const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    RUN_UNTIL(is_readable(fd));
    assert_true(recv(fd, ret_bytes, PREAMBLE_BYTES, MSG_DONTWAIT) > 0);
    return fd;
}

static int silent_listen(void)
{
    const struct sockaddr_in name = {.sin_family = AF_INET,
                                     .sin_port = htons(bob.port),
                                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int yes = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

/* Both limits are waited for at once. */
WIRES_TEST(a_silent_handshake_ends_on_both_sides_and_leads_to_no_plain_call)
{
    unsigned char hello[PREAMBLE_BYTES];
    const int listener = silent_listen();
    end_open(&ann, TLS_OPTIONAL);
    send_term(&ann, &bob, 1);
    const int called = silent_accept(listener, hello), calling = socket_to(&ann, 2);
    assert_int_equal(send(calling, hello, 100, 0), 100);
    wait_for_line("peer cannot be called", "", "it has not finished the handshake in time");
    wait_for_line("peer connection refused", "", "it has not finished the handshake in time");
    assert_int_equal(ann.n_done, 1);
    send_term(&ann, &bob, 2);
    close(silent_accept(listener, hello));
    assert_int_equal(hello[0], 0x16);
    close(called);
    close(calling);
    close(listener);
}

#define REVOKED "its certificate is not valid: certificate revoked"

/* Waits until `end` has another context than `before`, and releases that one. */
static void reload_await(const struct end *end, SSL_CTX *before)
{
    SSL_CTX *now = NULL;
    RUN_UNTIL((SSL_CTX_free(now), (now = tls_context(end->tls, TLS_CALL_PEERS)) != before));
    SSL_CTX_free(now);
    SSL_CTX_free(before);
}

/* Sends one message after the other, until the log has `line`. */
static void call_until_refused(struct end *from, struct end *to, const char *line)
{
    for (int i = 0; i < 100 && logged(line) == 0; i++) {
        const size_t n_done = from->n_done;
        send_term(from, to, 1);
        RUN_UNTIL(from->n_done > n_done || logged(line) > 0);
    }
    assert_true(logged(line) > 0);
}

WIRES_TEST(a_reload_ends_only_the_connections_of_a_revoked_node)
{
    end_open(&ann, TLS_REQUIRED);
    end_open(&bob, TLS_REQUIRED);
    expect_delivery(&ann, &bob);
    SSL_CTX *before = tls_context(bob.tls, TLS_CALL_PEERS);
    certificates_node(temp_folder, "bob");
    reload_await(&bob, before);
    expect_delivery(&ann, &bob);
    expect_delivery(&bob, &ann);
    assert_int_equal(bob.n_asked, 1);

    before = tls_context(bob.tls, TLS_CALL_PEERS);
    certificates_revoke(temp_folder, "ca", "ann");
    reload_await(&bob, before);
    const size_t n_to_ann = ann.n_received, n_to_bob = bob.n_received;
    call_until_refused(&bob, &ann, "event=\"peer cannot be called\" reason=\"" REVOKED);
    call_until_refused(&ann, &bob, "event=\"peer connection refused\" reason=\"" REVOKED);
    assert_int_equal(ann.n_received, n_to_ann);
    assert_int_equal(bob.n_received, n_to_bob);

    certificates_node(temp_folder, "ann");
    expect_delivery(&bob, &ann);
    expect_delivery(&ann, &bob);
}
