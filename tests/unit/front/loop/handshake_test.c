/* How connections begin on a port with TLS. */
#include "unit/front/tls_fixture.h"

#include <sys/syscall.h>

#define HANDSHAKES(result) counted("tierkv_tls_handshakes_total{result=\"" result "\"}")
#define SLOWED             counted("tierkv_tls_handshakes_slowed_total")

static void assert_redirect(const struct fixture *f, bool plain, const char *location)
{
    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_answer answer;
        http_run(&(struct http_request){.method = "PUT",
                                        .address = f->address,
                                        .path = "/key/a",
                                        .body = "b",
                                        .version = (enum http_version)version,
                                        .plain = plain},
                 &answer);
        assert_int_equal(answer.status, 307);
        assert_string_equal(http_header(&answer, "location"), location);
        http_free(&answer);
    }
}

TLS_TEST(an_optional_port_takes_both_and_redirects_keep_the_scheme)
{
    struct fixture *f = tls_start(test_state, TLS_OPTIONAL);
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "leader:1");
    assert_redirect(f, true, "http://leader:1/key/a");
    assert_redirect(f, false, "https://leader:1/key/a");
    struct grpc_client *client = grpc_client_open(grpc_address);
    struct grpc_result result = grpc_client_unary(client, "/test.Test/Echo", "hello", 5);
    assert_string_equal(result.bytes, "hello");
    free(result.bytes);
    grpc_client_close(client);
}

TLS_TEST(a_required_port_tells_plain_clients_to_use_https)
{
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    static char body[1 << 20];
    const char *const addresses[] = {f->address, grpc_address};
    for (size_t i = 0; i < 2; i++) {
        struct http_answer answer;
        http_run(&(struct http_request){.method = "PUT",
                                        .address = addresses[i],
                                        .path = "/key/a",
                                        .body = body,
                                        .body_len = sizeof(body),
                                        .plain = true},
                 &answer);
        expect_error_answer(&answer, 400, "tls_required", "not applied");
        assert_non_null(strstr(answer.body, "use https://"));
        http_free(&answer);
    }
}

static void assert_chosen(const char *address, const char *offered, const char *chosen)
{
    SSL *client = CLIENT_OPEN(.address = address, .protocols = offered);
    const unsigned char *name;
    unsigned n;
    SSL_get0_alpn_selected(client, &name, &n);
    assert_int_equal(n, strlen(chosen));
    assert_memory_equal(name, chosen, n);
    tls_client_close(client);
}

TLS_TEST(alpn_prefers_h2_on_every_port)
{
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    assert_chosen(f->address, "\10http/1.1\2h2", "h2");
    assert_chosen(f->address, "\10http/1.1", "http/1.1");
    assert_chosen(grpc_address, "\10grpc-exp\2h2", "h2");
    assert_chosen(grpc_address, "\10http/1.1\2h2", "h2");
    assert_chosen(grpc_address, "\10http/1.1", "http/1.1");
}

TLS_TEST(a_request_may_come_with_the_end_of_the_handshake)
{
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    const char *const addresses[] = {f->address, grpc_address};
    for (size_t i = 0; i < 2; i++) {
        SSL *client = CLIENT_NEW(.address = addresses[i]);
        SSL_set0_wbio(client, BIO_new(BIO_s_mem()));
        BIO *socket = SSL_get_rbio(client);
        BIO_up_ref(socket);
        SSL_set0_rbio(client, BIO_new(BIO_s_mem()));
        for (int flight = 0; flight < 2; flight++) {
            char bytes[8192];
            if (SSL_connect(client) == 1) {
                tls_client_send(client, LIVEZ);
            } else {
                SSL_set0_rbio(client, socket);
            }
            const int n = BIO_read(SSL_get_wbio(client), bytes, sizeof(bytes));
            raw_send(SSL_get_fd(client), bytes, (size_t)n);
        }
        assert_true(tls_client_hears(client, "HTTP/1.1 "));
        tls_client_close(client);
    }
}

TLS_TEST(a_bad_certificate_gets_an_alert_that_says_why)
{
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    certificates_make(f->folder, (struct certificate_options){.name = "old", .until_s = -60});
    const uint64_t failed = HANDSHAKES("failed");
    SSL *client = CLIENT_OPEN(.address = f->address, .folder = f->folder, .as = "old");
    WAIT_UNTIL(HANDSHAKES("failed") == failed + 1);
    tls_client_send(client, LIVEZ);
    assert_false(tls_client_hears(client, "HTTP"));
    assert_int_equal(ERR_GET_REASON(ERR_peek_error()), SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED);
    tls_client_close(client);
}

TLS_TEST(sessions_are_resumed)
{
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    const uint64_t ok = HANDSHAKES("ok"), resumed = HANDSHAKES("resumed");
    SSL *first = CLIENT_OPEN(.address = f->address), *second = CLIENT_NEW(.address = f->address);
    assert_served(first);
    SSL_set_session(second, SSL_get_session(first));
    assert_int_equal(SSL_connect(second), 1);
    assert_served(second);
    assert_int_equal(HANDSHAKES("ok"), ok + 1);
    assert_int_equal(HANDSHAKES("resumed"), resumed + 1);
    tls_client_close(first);
    tls_client_close(second);
}

TLS_TEST(a_handshake_that_stalls_is_ended)
{
    ((struct fixture *)*test_state)->options.idle_timeout_ms = 2000;
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    const uint64_t abandoned = HANDSHAKES("abandoned");
    const int silent = raw_connect(f->address), stalled = raw_connect(f->address);
    raw_send(stalled, "\x16\3\1", 3);
    assert_ends(silent);
    assert_ends(stalled);
    WAIT_UNTIL(HANDSHAKES("abandoned") == abandoned + 1);
    close(silent);
    close(stalled);
}

TLS_TEST(a_handshake_has_a_bounded_size)
{
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    /* Records with a hello that says it has 120 KiB */
    static const char record[5 + 16384] = "\x16\3\1\x40\0\1\1\xe0\0";
    const uint64_t failed = HANDSHAKES("failed");
    const int fd = raw_connect(f->address);
    for (int i = 0; i < 5; i++) {
        raw_send(fd, record, sizeof(record));
    }
    assert_ends(fd);
    WAIT_UNTIL(HANDSHAKES("failed") == failed + 1);
    close(fd);
}

static bool is_let_in(const struct fixture *f, const char *from)
{
    SSL *client = CLIENT_NEW(.address = f->address, .from = from);
    const bool is_in = SSL_connect(client) == 1;
    if (is_in) {
        assert_served(client);
    }
    tls_client_close(client);
    return is_in;
}

TLS_TEST(an_address_beyond_its_rate_waits_and_others_do_not)
{
    ((struct fixture *)*test_state)->options.handshakes_per_second_max = 2;
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    const uint64_t slowed = SLOWED, began_ms = clock_now_ms();
    uint64_t n = 0;
    while (SLOWED < slowed + 2) {
        assert_true(++n < 100);
        assert_true(is_let_in(f, "127.0.0.2"));
    }
    assert_true(clock_now_ms() - began_ms >= (n - 2) * 500);
    assert_true(is_let_in(f, "127.0.0.3"));
    assert_int_equal(SLOWED, slowed + 2);
}

/* While this is not 0, the monotonic clock stands at this time. */
static _Atomic uint64_t standing_us;

TLS_TEST(failures_cost_more_and_lead_to_refusal)
{
    ((struct fixture *)*test_state)->options.handshakes_per_second_max = 1;
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    const uint64_t refused = HANDSHAKES("refused");
    standing_us = clock_now_us(); /* So that the debt cannot run out */
    SSL *client = CLIENT_NEW(.address = f->address, .from = "127.0.0.2");
    raw_send(SSL_get_fd(client), "\x16\3\1\0\4none", 9);
    assert_ends(SSL_get_fd(client));
    tls_client_close(client);
    const bool was_refused = !is_let_in(f, "127.0.0.2");
    standing_us = 0;
    assert_true(was_refused);
    assert_int_equal(HANDSHAKES("refused"), refused + 1);
    assert_true(is_let_in(f, "127.0.0.20"));
}

/* While this is set, a minute of processor time passes between two looks at a thread's clock. */
static _Atomic bool work_is_costly;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the system's own are reserved */
int clock_gettime(clockid_t clock, struct timespec *ret_now)
{
    static thread_local time_t added_s;
    const int result = (int)syscall(SYS_clock_gettime, clock, ret_now);
    if (clock == CLOCK_THREAD_CPUTIME_ID) {
        added_s += work_is_costly ? 60 : 0;
        ret_now->tv_sec += added_s;
    }
    const int64_t now_us = (int64_t)standing_us;
    if (clock == CLOCK_MONOTONIC && now_us != 0) {
        *ret_now = (struct timespec){now_us / 1000000, now_us % 1000000 * 1000};
    }
    return result;
}

TLS_TEST(a_costly_handshake_counts_many_times)
{
    ((struct fixture *)*test_state)->options.handshakes_per_second_max = 1000;
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    work_is_costly = true;
    assert_true(is_let_in(f, "127.0.0.2"));
    work_is_costly = false;
    assert_false(is_let_in(f, "127.0.0.2"));
    assert_true(is_let_in(f, "127.0.0.3"));
}

TLS_TEST(few_connections_wait_and_none_holds_up_a_stop)
{
    ((struct fixture *)*test_state)->options.handshakes_per_second_max = 20;
    struct fixture *f = tls_start(test_state, TLS_REQUIRED);
    const uint64_t refused = HANDSHAKES("refused");
    int fds[50];
    for (size_t i = 0; i < 50; i++) {
        fds[i] = raw_connect(f->address);
    }
    for (size_t i = 0; i < 50; i++) {
        raw_send(fds[i], "\x16", 1);
    }
    WAIT_UNTIL(HANDSHAKES("refused") > refused);
    stop_begin(f, 0);
    stop_end(f);
    for (size_t i = 0; i < 50; i++) {
        assert_ends(fds[i]);
        close(fds[i]);
    }
}
