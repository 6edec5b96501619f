/* HTTP/1 that proxies may read otherwise than libh2o 2.2.5 would, against a real server. */
#include "unit/front/server_fixture.h"

#include "unit/front/raw_client.h"

#include "lib/wire.h"

#include <unistd.h>

#define CHUNKED "PUT /key/a HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n"
#define NEXT    "GET /livez HTTP/1.1\r\nhost: x\r\n\r\n"

/* The request is refused, and what follows it is not taken for another. */
static void expect_refused(const struct fixture *f, const char *request, const char *body)
{
    int fd = raw_connect(f->address);

    raw_send(fd, request, strlen(request));
    raw_send(fd, body, strlen(body));
    raw_send(fd, NEXT, sizeof(NEXT) - 1);
    char *answer = raw_read_until(fd, NULL);
    if (strstr(answer, "HTTP/1.1 400 ") == NULL || strstr(answer, "HTTP/1.1 200 ") != NULL) {
        fail_msg("%s%s: %s", request, body, answer);
    }
    free(answer);
    close(fd);
}

SERVER_TEST(a_request_names_one_host)
{
    static const char old[] = "GET /livez HTTP/1.0\r\n\r\n";
    struct fixture *f = start(test_state);

    expect_refused(f, "GET /livez HTTP/1.1\r\n\r\n", "");
    expect_refused(f, "GET /livez HTTP/1.1\r\nHost: a\r\nhost: a\r\n\r\n", "");
    expect_refused(f, "GET /livez HTTP/1.0\r\nHost: a\r\nhost: b\r\n\r\n", "");
    int fd = raw_connect(f->address);
    raw_send(fd, old, strlen(old));
    free(raw_read_until(fd, "ok\n"));
    close(fd);
}

SERVER_TEST(a_connection_stays_open_unless_the_request_says_close)
{
    static const char requests[] =
        "GET /livez HTTP/1.1\r\nhost: x\r\nConnection: Upgrade\r\nUpgrade: TLS/1.2\r\n\r\n"
        "GET /livez HTTP/1.1\r\nhost: x\r\nConnection: TE\r\n\r\n"
        "GET /key/a HTTP/1.1\r\nhost: x\r\nConnection: close\r\nConnection: keep-alive\r\n\r\n"
        "PUT /key/a HTTP/1.1\r\nhost: x\r\n\r\n";
    struct fixture *f = start(test_state);
    int fd = raw_connect(f->address);

    raw_send(fd, requests, strlen(requests));
    char *answers = raw_read_until(fd, NULL);
    assert_non_null(strstr(answers, "no such key"));
    assert_null(strstr(answers, "revision"));
    free(answers);
    close(fd);
}

SERVER_TEST(a_body_in_chunks_may_come_in_pieces_of_any_size)
{
    static const char request[] =
        CHUNKED "3;name=value\r\nabc\r\n00A \r\n0123456789\r\n0\r\ntrailer: x\r\n\r\n" NEXT;
    struct fixture *f = start(test_state);

    for (size_t piece = 1; piece < sizeof(request); piece += piece < 8 ? 1 : 13) {
        int fd = raw_connect(f->address);
        for (size_t at = 0; at < sizeof(request) - 1; at += piece) {
            size_t left = sizeof(request) - 1 - at;
            raw_send(fd, request + at, left < piece ? left : piece);
        }
        free(raw_read_until(fd, "ok\n"));
        close(fd);
        expect_body(f, "/key/a?raw", "abc0123456789", 13);
        expect_status(f, "DELETE", "/key/a", NULL, 200);
    }
}

SERVER_TEST(chunks_that_do_not_end_as_they_must_are_refused)
{
    static const char *const bodies[] = {
        "3\nabc\r\n0\r\n\r\n",      "3\r\nabc\n0\r\n\r\n",
        "3\r\nabc\r\r\n0\r\n\r\n",  "3;x\ny\r\nabc\r\n0\r\n\r\n",
        "3\r\nabc\r\n0\r\n\n",      "3\r\nabc\r\n0\r\nx: y\n\r\n",
        "3x\r\nabc\r\n0\r\n\r\n",   "\r\nabc\r\n0\r\n\r\n",
        "-3\r\nabc\r\n0\r\n\r\n",   "00000000000000003\r\nabc\r\n0\r\n\r\n",
        "3 \rx\r\nabc\r\n0\r\n\r\n"};
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
        expect_refused(f, CHUNKED, bodies[i]);
    }
    expect_error(f, "GET", "/key/a", NULL, 404, "not_found", NULL);
}

SERVER_TEST(what_stands_beside_the_data_of_chunks_is_bounded)
{
    struct fixture *f = start(test_state);
    char extra[20001];

    memset(extra, 'x', sizeof(extra) - 1);
    extra[sizeof(extra) - 1] = '\0';
    expect_refused(f, CHUNKED "1;", extra);
    expect_refused(f, CHUNKED "0\r\n", extra);
}

SERVER_TEST(a_field_over_several_lines_is_refused)
{
    struct fixture *f = start(test_state);

    expect_refused(f, "PUT /key/a HTTP/1.1\r\nhost: x\r\nx: y\r\n content-length: 3\r\n\r\n", "");
}

SERVER_TEST(blanks_after_a_value_are_no_part_of_it)
{
    static const char request[] =
        "PUT /key/a HTTP/1.1\r\nhost: x \r\ncontent-length: 3 \t\r\nconnection: close \r\n\r\nabc";
    struct fixture *f = start(test_state);
    int fd = raw_connect(f->address);

    raw_send(fd, request, sizeof(request) - 1);
    free(raw_read_until(fd, "200 OK"));
    close(fd);
    expect_body(f, "/key/a?raw", "abc", 3);
}
