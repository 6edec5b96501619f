/* Calls of gRPC as clients see them, over real sockets. */
#include "unit/front/grpc_fixture.h"

#include "lib/wire.h"
#include "unit/front/frames.h"

#include <nghttp2/nghttp2.h>
#include <zlib.h>

static void expect_result(const struct grpc_result *result, int code, const char *message)
{
    if (result->code != code || strcmp(result->message, message) != 0) {
        fail_msg("status %d, HTTP %d: %s", result->code, result->http_status, result->message);
    }
}

static void expect_echo(struct grpc_client *client, const char *bytes, size_t n)
{
    struct grpc_result result = grpc_client_unary(client, "/test.Test/Echo", bytes, n);

    expect_result(&result, 0, "");
    assert_int_equal(result.http_status, 200);
    assert_int_equal(result.n, n);
    assert_memory_equal(result.bytes, bytes, n);
    free(result.bytes);
}

SERVER_TEST(a_call_is_answered)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);

    expect_echo(client, "hello", 5);
    expect_echo(client, "", 0);
    expect_echo(client, "again", 5);
    WAIT_UNTIL(calls_open == 0);
    grpc_client_close(client);
}

SERVER_TEST(a_blob_stands_inside_its_message)
{
    static const size_t sizes[] = {2, 3, 7003, 16379, 16380, 16381, 300000};
    static char bytes[300000];
    struct fixture *f = *test_state;

    f->options.max_body_bytes = sizeof(bytes);
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (char)(i % 251);
    }
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct grpc_result result = grpc_client_unary(client, "/test.Test/Blob", bytes, sizes[i]);
        expect_result(&result, 0, "");
        assert_int_equal(result.n, sizes[i]);
        assert_memory_equal(result.bytes, bytes, sizes[i]);
        free(result.bytes);
    }
    grpc_client_close(client);
    WAIT_UNTIL(budget_used(f->server->budget) == 0);
}

SERVER_TEST(a_port_serves_http_1_too)
{
    struct fixture *f = grpc_start(test_state);
    struct http_answer answer = run(f, HTTP_1_1, "GET", "/version", NULL);

    assert_int_equal(answer.status, 200);
    http_free(&answer);
    answer = run(f, HTTP_1_1, "PUT", "/key/a", "1");
    assert_int_equal(answer.status, 200);
    http_free(&answer);
}

SERVER_TEST(errors_have_a_code_and_a_text)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);
    struct grpc_result result = grpc_client_unary(client, "/test.Test/Refuse", "", 0);

    expect_result(&result, GRPC_INVALID_ARGUMENT, "no: 100%25 wrong%0A");
    result = grpc_client_unary(client, "/test.Test/None", "", 0);
    expect_result(&result, GRPC_UNIMPLEMENTED, "unknown method None for service test.Test");
    result = grpc_client_unary(client, "/", "", 0);
    expect_result(&result, GRPC_UNIMPLEMENTED, "malformed method name: \"/\"");
    grpc_client_close(client);
}

SERVER_TEST(streams_go_both_ways)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);
    struct grpc_client_call *call = grpc_client_begin(client, "/test.Test/EchoAll", NULL);
    struct grpc_result result;
    const char *bytes;
    size_t n;

    for (int i = 0; i < 10; i++) {
        char text[16];
        const size_t length = (size_t)snprintf(text, sizeof(text), "message %d", i);
        grpc_client_send(call, text, length, false);
        assert_true(grpc_client_next(call, &bytes, &n));
        assert_int_equal(n, length);
        assert_memory_equal(bytes, text, n);
    }
    expect_echo(client, "between", 7);
    grpc_client_send(call, "last", 4, true);
    assert_true(grpc_client_next(call, &bytes, &n));
    assert_memory_equal(bytes, "last", 4);
    result = grpc_client_wait(call);
    expect_result(&result, 0, "");
    grpc_client_close(client);
}

/* ---- Messages ---- */

static struct grpc_client_call *begin_with(struct grpc_client *client, const char *path,
                                           const char *name, const char *value)
{
    return grpc_client_begin(client, path, (const char *const[]){name, value, NULL});
}

static void expect_message(struct grpc_client_call *call, const char *wanted)
{
    const char *bytes;
    size_t n;

    assert_true(grpc_client_next(call, &bytes, &n));
    assert_int_equal(n, strlen(wanted));
    assert_memory_equal(bytes, wanted, n);
}

SERVER_TEST(messages_may_be_cut_anywhere)
{
    static const char bytes[] = "\0\0\0\0\2ab\0\0\0\0\0\0\0\0\0\1c";
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    struct grpc_client_call *call = grpc_client_begin(client, "/test.Test/EchoAll", NULL);

    for (size_t cut = 0; cut < sizeof(bytes); cut++) {
        grpc_client_send_raw(call, bytes, cut, false);
        grpc_client_send_raw(call, bytes + cut, sizeof(bytes) - 1 - cut, false);
        expect_message(call, "ab");
        expect_message(call, "");
        expect_message(call, "c");
    }
    grpc_client_close(client);
}

SERVER_TEST(a_wrong_call_is_refused_and_the_connection_goes_on)
{
    static const struct {
        const char *name, *value;
        char bytes[10];
        size_t n;
        int code;
        const char *words;
    } cases[] = {
        {":method", "PUT", "", 5, GRPC_INTERNAL, "POST"},
        {"content-type", "application/json", "", 5, GRPC_INVALID_ARGUMENT, "content-type"},
        {"grpc-timeout", "1x", "", 5, GRPC_INTERNAL, "grpc-timeout"},
        {"grpc-encoding", "snappy", "", 5, GRPC_UNIMPLEMENTED, "snappy"},
        {"grpc-encoding", "gzip", "\1\0\0\0\2no", 7, GRPC_INTERNAL, "decompress"},
        {NULL, NULL, "\1", 5, GRPC_INTERNAL, "compressed flag"},
        {NULL, NULL, "", 0, GRPC_INTERNAL, "without a complete"},
        {NULL, NULL, "\0\0\0\0\2a", 6, GRPC_INTERNAL, "without a complete"},
        {NULL, NULL, "", 10, GRPC_INTERNAL, "more than one"},
        {NULL, NULL, "\0\1", 5, GRPC_RESOURCE_EXHAUSTED, "larger than max"},
    };
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct grpc_client_call *call =
            begin_with(client, "/test.Test/Echo", cases[i].name, cases[i].value);
        grpc_client_send_raw(call, cases[i].bytes, cases[i].n, true);
        const struct grpc_result result = grpc_client_wait(call);
        assert_int_equal(result.code, cases[i].code);
        assert_non_null(strstr(result.message, cases[i].words));
        expect_echo(client, "next", 4);
    }
    grpc_client_close(client);
}

SERVER_TEST(a_call_has_one_token)
{
    static const char rest[] = "\0\14content-type\20application/grpc\0\5token\1a\0\5token\1b";
    unsigned char fields[WIRE_REQUEST_BYTES_MAX + sizeof(rest)];
    const size_t n = fields_write(fields, "POST", "/test.Test/Echo", 0);
    struct frames frames = {0};
    nghttp2_hd_inflater *inflater;
    int fd = raw_connect(grpc_start(test_state)->address), flags = 0;
    bool is_refused = false;
    size_t left;

    memcpy(fields + n, rest, sizeof(rest) - 1);
    raw_http2_begin(fd);
    frames_add(&frames, WIRE_HEADERS, WIRE_END_HEADERS, 1, fields, n + sizeof(rest) - 1);
    frames_add(&frames, WIRE_DATA, WIRE_END_STREAM, 1, "\0\0\0\0", 5);
    frames_send(&frames, fd);
    unsigned char *answer = frame_read(fd, WIRE_HEADERS, &left);
    assert_int_equal(nghttp2_hd_inflate_new(&inflater), 0);
    for (const unsigned char *at = answer; left > 0;) {
        nghttp2_nv field;
        const ssize_t used = nghttp2_hd_inflate_hd2(inflater, &field, &flags, at, left, 1);
        assert_true(used > 0 && (flags & NGHTTP2_HD_INFLATE_EMIT) != 0);
        is_refused |= memmem(field.value, field.valuelen, "given twice", 11) != NULL;
        at += used;
        left -= (size_t)used;
    }
    assert_true(is_refused);
    nghttp2_hd_inflate_del(inflater);
    free(answer);
    close(fd);
}

SERVER_TEST(any_authority_is_accepted)
{
    static const char *const authorities[] = {"http://127.0.0.1:2379", "#initially=[a:1;b:2]", ""};
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);

    for (size_t i = 0; i < sizeof(authorities) / sizeof(authorities[0]); i++) {
        struct grpc_client_call *call =
            begin_with(client, "/test.Test/Echo", ":authority", authorities[i]);
        grpc_client_send(call, "a", 1, true);
        expect_message(call, "a");
    }
    grpc_client_close(client);
}

static void send_gzip(struct grpc_client_call *call, char *text)
{
    uint8_t message[256] = {1};
    z_stream zlib = {.next_in = (Bytef *)text,
                     .avail_in = (uInt)strlen(text),
                     .next_out = message + 5,
                     .avail_out = sizeof(message) - 5};

    assert_int_equal(deflateInit2(&zlib, 9, Z_DEFLATED, MAX_WBITS + 16, 8, 0), Z_OK);
    assert_int_equal(deflate(&zlib, Z_FINISH), Z_STREAM_END);
    message[4] = (uint8_t)zlib.total_out;
    grpc_client_send_raw(call, message, 5 + zlib.total_out, false);
    deflateEnd(&zlib);
}

SERVER_TEST(compressed_messages_have_the_limit_of_plain_ones)
{
    static char text[BODY_BYTES_MAX + 2];
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    struct grpc_client_call *call =
        begin_with(client, "/test.Test/EchoAll", "grpc-encoding", "gzip");

    memset(text, 't', BODY_BYTES_MAX + 1);
    send_gzip(call, text + 1);
    expect_message(call, text + 1);
    grpc_client_send(call, "plain", 5, false);
    expect_message(call, "plain");
    send_gzip(call, text);
    assert_int_equal(grpc_client_wait(call).code, GRPC_RESOURCE_EXHAUSTED);
    grpc_client_close(client);
}

SERVER_TEST(a_stream_waits_for_its_reader)
{
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    struct grpc_client_call *call = grpc_client_begin(client, "/test.Test/Fill", NULL);
    const char *bytes;
    size_t n, taken = 0;

    grpc_client_send(call, "5000000", 7, true);
    for (; grpc_client_next(call, &bytes, &n); taken += n) {
        assert_true(bytes_made < taken + 600000);
    }
    assert_int_equal(taken, 5000000);
    grpc_client_close(client);
}

/* ---- Ends ---- */

SERVER_TEST(a_deadline_ends_a_call_without_half_an_answer)
{
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    struct grpc_client_call *call = begin_with(client, "/test.Test/Begin", "grpc-timeout", "50m");
    const char *bytes;
    size_t n;

    grpc_client_send(call, "", 0, true);
    assert_false(grpc_client_next(call, &bytes, &n));
    assert_int_equal(grpc_client_wait(call).code, GRPC_DEADLINE_EXCEEDED);
    grpc_client_close(client);
}

SERVER_TEST(endpoints_hear_of_clients_that_give_up)
{
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);

    grpc_client_send(grpc_client_begin(client, "/test.Test/HoldAll", NULL), "", 0, false);
    for (int i = 0; i < 2000; i++) { /* As when all calls of a busy client run out of time */
        struct grpc_client_call *call = grpc_client_begin(client, "/test.Test/Hold", NULL);
        grpc_client_send(call, "", 0, true);
        grpc_client_cancel(call);
    }
    expect_echo(client, "still", 5);
    WAIT_UNTIL(calls_open == 1);
    grpc_client_close(client);
    WAIT_UNTIL(calls_open == 0);
}

SERVER_TEST(a_call_may_need_a_leader)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);

    fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
    fake_replica_age(f->replica, 20000); /* An election timeout */
    const struct grpc_result result =
        grpc_client_wait(begin_with(client, "/test.Test/HoldAll", "hasleader", "true"));
    expect_result(&result, GRPC_UNAVAILABLE, "etcdserver: no leader");
    expect_echo(client, "others", 6);
    grpc_client_close(client);
}

SERVER_TEST(an_unfit_node_turns_calls_away_and_closes_their_connections)
{
    static const char repeat_elsewhere[] = "there is no connection available";
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *early = grpc_client_open(f->address), *late = grpc_client_open(f->address);
    struct grpc_client_call *open = begin_with(early, "/test.Test/HoldAll", "hasleader", "true");

    expect_echo(early, "fit", 3);
    expect_echo(late, "fit", 3);
    fake_replica_leave(f->replica, true);
    struct grpc_result result = grpc_client_wait(open);
    expect_result(&result, GRPC_UNAVAILABLE, repeat_elsewhere);
    assert_true(grpc_client_is_sent_away(early));
    result = grpc_client_wait(begin_with(late, "/test.Test/Hold", "hasleader", "false"));
    expect_result(&result, GRPC_UNAVAILABLE, repeat_elsewhere);
    assert_true(grpc_client_is_sent_away(late));
    grpc_client_close(early);
    grpc_client_close(late);
}

/* Returns whether a client that waits for the server's preface gets it. */
static bool gets_preface(const struct fixture *f)
{
    const int fd = wire_connect(f->address);
    char byte;

    assert_true(wire_http2_begin(fd, 65535));
    const bool has_come = recv(fd, &byte, 1, 0) == 1;
    assert_int_equal(close(fd), 0);
    return has_come;
}

SERVER_TEST(an_unfit_node_answers_probes_but_lets_no_grpc_client_connect)
{
    struct fixture *f = grpc_start(test_state);

    fake_replica_leave(f->replica, true);
    assert_false(gets_preface(f));
    struct http_answer answer = run(f, HTTP_2, "GET", "/health", NULL);
    assert_int_equal(answer.status, 503);
    http_free(&answer);
    fake_replica_leave(f->replica, false);
    assert_true(gets_preface(f));
}

SERVER_TEST(a_leader_that_was_just_lost_still_counts)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);

    fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
    struct grpc_client_call *call = begin_with(client, "/test.Test/Echo", "hasleader", "true");
    grpc_client_send(call, "a", 1, true);
    struct grpc_result result = grpc_client_wait(call);
    expect_result(&result, 0, "");
    free(result.bytes);
    grpc_client_close(client);
}

SERVER_TEST(pings_are_answered_however_often_they_come)
{
    enum { PING = 6 };
    const int fd = wire_connect(grpc_start(test_state)->address);
    unsigned char frame[WIRE_FRAME_HEAD_BYTES + 8];

    assert_true(wire_http2_begin(fd, 65535));
    for (int i = 0; i < 20; i++) {
        assert_true(wire_write(fd, frame, wire_frame(frame, PING, 0, 0, "anybody?", 8)));
        free(raw_read_until(fd, "anybody?"));
    }
    close(fd);
}

SERVER_TEST(clients_are_told_the_limit_of_headers)
{
    enum { SETTINGS = 4 };
    static const unsigned char header_list_of_64_kib[] = {0, 6, 0, 1, 0, 0};
    const int fd = raw_connect(grpc_start(test_state)->address);
    size_t n;

    raw_http2_begin(fd);
    unsigned char *settings = frame_read(fd, SETTINGS, &n);
    assert_non_null(memmem(settings, n, header_list_of_64_kib, sizeof(header_list_of_64_kib)));
    free(settings);
    close(fd);
}

SERVER_TEST(clients_that_say_nothing_are_closed)
{
    struct fixture *f = *test_state;

    f->options.idle_timeout_ms = 100;
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    const int undecided = wire_connect(f->address);
    (void)wire_write(undecided, "PRI", 3);
    grpc_client_send(grpc_client_begin(client, "/test.Test/HoldAll", NULL), "", 0, false);
    assert_true(wire_wait_closed(grpc_client_fd(client), WAIT_MS_MAX)); /* It answers no PING */
    assert_true(wire_wait_closed(undecided, WAIT_MS_MAX));
    close(undecided);
    grpc_client_close(client);
}

SERVER_TEST(connections_between_requests_get_a_grace_in_each_protocol)
{
    static const char get[] = "GET /livez HTTP/1.1\r\nhost: x\r\n\r\n";
    struct fixture *f = *test_state;
    char address[32];

    f->options.idle_timeout_ms = 500;
    f->options.idle_grace_ms = 3600000;
    struct grpc_client *client = grpc_client_open(grpc_start(test_state)->address);
    snprintf(address, sizeof(address), "127.0.0.1:%u", f->server->port);
    const int http1 = raw_connect(address), http2 = raw_connect(address);
    raw_http2_begin(http2);
    for (uint32_t stream = 1; stream <= 5; stream += 2) {
        expect_echo(client, "a", 1);
        raw_send(http1, get, strlen(get));
        free(raw_read_until(http1, "ok\n"));
        raw_http2_request(http2, stream, "GET", "/livez");
        free(raw_read_until(http2, "ok\n"));
        /* A stalled request gets no grace. Its end shows that the idle timeout has passed. */
        const int stalled = raw_connect(address);
        raw_send(stalled, "GET", 3);
        assert_true(wire_wait_closed(stalled, WAIT_MS_MAX));
        close(stalled);
    }
    assert_false(grpc_client_is_sent_away(client));
    close(http1);
    close(http2);
    grpc_client_close(client);
}

SERVER_TEST(a_stop_ends_streams_and_lets_calls_finish)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);
    struct grpc_client_call *call = grpc_client_begin(client, "/test.Test/Echo", NULL);
    struct grpc_client_call *stream = grpc_client_begin(client, "/test.Test/HoldAll", NULL);

    expect_echo(client, "begun", 5);
    stop_begin(f, WAIT_MS_MAX);
    assert_int_equal(grpc_client_wait(stream).code, GRPC_UNAVAILABLE);
    assert_true(grpc_client_is_sent_away(client));
    assert_true(grpc_client_run(client, 200));
    grpc_client_send(call, "late", 4, true);
    expect_message(call, "late");
    assert_int_equal(grpc_client_wait(call).code, 0);
    stop_end(f);
    grpc_client_close(client);
}

/* ---- Streams that are no calls ---- */

static struct grpc_client_call *http_begin(struct grpc_client *client, const char *method,
                                           const char *path, const char *name, const char *value)
{
    return grpc_client_begin(
        client, path,
        (const char *const[]){":method", method, "content-type", "text/plain", name, value, NULL});
}

SERVER_TEST(http_2_carries_large_bodies_both_ways)
{
    enum { LARGE_BYTES = 900000 };
    static char value[2 * LARGE_BYTES];
    struct fixture *f = *test_state;

    f->options.max_value_bytes = LARGE_BYTES;
    grpc_start(test_state);
    for (size_t i = 0; i < sizeof(value) - 1; i++) {
        value[i] = (char)('a' + i % 23);
    }
    struct http_answer answer = run(f, HTTP_2, "PUT", "/key/a", value);
    assert_int_equal(answer.status, 413);
    http_free(&answer);
    value[LARGE_BYTES] = '\0';
    answer = run(f, HTTP_2, "PUT", "/key/a", value);
    assert_int_equal(answer.status, 200);
    http_free(&answer);
    answer = run(f, HTTP_2, "GET", "/key/a?raw", NULL);
    assert_string_equal(answer.body, value);
    http_free(&answer);
    answer = run(f, HTTP_2, "HEAD", "/key/a?raw", NULL);
    assert_int_equal(strtoul(http_header(&answer, "content-length"), NULL, 10), LARGE_BYTES);
    http_free(&answer);
    WAIT_UNTIL(atomic_load(&f->server->connections) == 0);
}

SERVER_TEST(calls_and_plain_requests_share_a_connection)
{
    static const struct {
        const char *method, *path, *name, *value;
        int status;
    } cases[] = {
        {"PUT", "/key/a", NULL, NULL, 200},
        {"PUT", "/key/a", "content-length", "4", 200},
        {"PUT", "/key/a", "host", "TEST", 200}, /* The client's :authority is "test" */
        {"PUT", "/nothing", NULL, NULL, 404},
        {"PUT", "/key/b", "host", "other", 400},
        {"PUT", "/key/b", "content-length", "3", 400},
        {"PUT", "/key/b", "content-length", "5", 400},
        {"PUT", "/key/b", "content-length", "four", 400},
        {"PUT", "/key/b", "note", "two\r\nlines: 2", 400},
        {"PUT", "/key/b c", NULL, NULL, 400},
        {"P T", "/key/b", NULL, NULL, 400},
    };
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct grpc_client_call *call =
            http_begin(client, cases[i].method, cases[i].path, cases[i].name, cases[i].value);
        grpc_client_send_raw(call, "text", 4, true);
        assert_int_equal(grpc_client_wait(call).http_status, cases[i].status);
        expect_echo(client, "next", 4);
    }
    assert_true(http_says(f->address, "/key/a?raw", 200, "text"));
    assert_int_equal(http_get_status(f->address, "/key/b"), 404);
    grpc_client_close(client);
}

SERVER_TEST(a_cancelled_request_stops_waiting)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);
    struct grpc_client_call *call =
        http_begin(client, "GET", "/watch?prefix=a&wait=10m", NULL, NULL);

    grpc_client_send_raw(call, "", 0, true);
    expect_echo(client, "sent", 4);
    WAIT_UNTIL(atomic_load(&f->server->waiters) == 1);
    grpc_client_cancel(call);
    expect_echo(client, "next", 4);
    WAIT_UNTIL(atomic_load(&f->server->waiters) == 0 && atomic_load(&f->server->connections) == 1);
    grpc_client_close(client);
}

SERVER_TEST(a_stop_lets_a_plain_request_finish)
{
    struct fixture *f = grpc_start(test_state);
    struct grpc_client *client = grpc_client_open(f->address);
    struct grpc_client_call *call = http_begin(client, "PUT", "/key/a", NULL, NULL);
    struct grpc_client_call *stream = grpc_client_begin(client, "/test.Test/HoldAll", NULL);

    expect_echo(client, "begun", 5);
    stop_begin(f, WAIT_MS_MAX);
    assert_int_equal(grpc_client_wait(stream).code, GRPC_UNAVAILABLE);
    grpc_client_send_raw(call, "late", 4, true);
    assert_int_equal(grpc_client_wait(call).http_status, 200);
    stop_end(f);
    grpc_client_close(client);
}
