/* What a real node does with the headers of browsers, caches and proxies, and what it tells them. The tests share
 * one node. */
#include "lib/consul.h"
#include "lib/expect.h"
#include "lib/rights.h"
#include "lib/wire.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char etag[32]; /* Of the key k */

static int start(void **state)
{
    consul_cluster = cluster_start(1, NULL);
    consul_wait_open();
    expect(AT_CONSUL, "PUT /v1/kv/k value", 200, "=true");
    ask(AT_CONSUL, "GET /key/k");
    snprintf(etag, sizeof(etag), "%s", http_header(&answer, "ETag"));
    return 0;
}

static int stop(void **state)
{
    cluster_stop(consul_cluster);
    return 0;
}

TEST_GROUP(start, stop)

TEST(a_read_keeps_to_if_match)
{
    static const char *const paths[] = {"/key/k", "/key/k?raw", "/key/k?meta&level=consistent",
                                        "/key/k?after=0"};

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        expect(AT_CONSUL, "GET %s\nIf-Match: '999'", 412, "^{'error':{'code':'changed'", paths[i]);
        expect(AT_CONSUL, "GET %s\nIf-Match: W/%s", 412, "", paths[i], etag);
        expect(AT_CONSUL, "GET %s\nIf-Match: 'a,b', %s", 200, "", paths[i], etag);
        expect(AT_CONSUL, "GET %s\nIf-Match: *", 200, "", paths[i]);
    }
    expect(AT_CONSUL, "GET /key/absent\nIf-Match: %s", 404, "", etag);
    expect(AT_CONSUL, "GET /key?prefix=\nIf-Match: %s", 412, "", etag);
    expect(AT_CONSUL, "GET /history/k\nIf-Match: *", 200, "");
}

/* A proxy that compresses makes ETags weak. */
TEST(a_wait_begins_after_any_form_of_an_etag)
{
    static const char *const forms[] = {"W/", "\"0\", "};

    for (size_t i = 0; i < 2; i++) {
        expect(AT_CONSUL, "GET /key/k\nIf-None-Match: %s%s", 304, "", forms[i], etag);
        const uint64_t began_ms = clock_now_ms();
        expect(AT_CONSUL, "GET /key/k?wait=100ms\nIf-None-Match: %s%s", 304, "", forms[i], etag);
        assert_true(clock_now_ms() - began_ms >= 90);
    }
}

TEST(no_write_ignores_a_condition)
{
    expect(AT_CONSUL, "POST /lock/l\nIf-Match: '1'", 501, "");
    expect(AT_CONSUL, "DELETE /lease/1\nIf-None-Match: *", 501, "");
    expect(AT_CONSUL, "PUT /roles/r\nIf-Match: *", 501, "");
    expect(AT_CONSUL, "PUT /users/u\nIf-Unmodified-Since: Sat, 29 Oct 1994 19:43:31 GMT", 501, "");
    expect(AT_CONSUL, "PUT /users/u/roles/root\nIf-None-Match: *", 501, "");
    expect(AT_CONSUL, "PUT /users/u\nIf-Match: *", 404, "");
}

TEST(the_weights_in_accept_choose_the_form)
{
    static const char *const raw[] = {"Accept: Application/Octet-Stream",
                                      "Accept: application/json, application/octet-stream",
                                      "Accept: */*;q=.2, application/octet-stream ; q=0.25",
                                      "Accept: application/json;q=0, application/*"};
    static const char *const json[] = {
        "Accept: application/octet-stream;q=0",
        "Accept: application/octet-stream;x=\"a,b\";Q=0.000, */*",
        "Accept: application/octet-stream;q=0.9, application/json;q=1.0",
        "Accept: application/octet-stream-2, text/html"};

    for (size_t i = 0; i < 8; i++) {
        const char *path = i % 2 ? "/key/k" : "/key/k?after=0";
        expect(AT_CONSUL, "GET %s\n%s", 200, "^value", path, raw[i / 2]);
        expect(AT_CONSUL, "GET %s\n%s", 200, "^{'k':", path, json[i / 2]);
    }
    expect(AT_CONSUL, "GET /watch?key=k&wait=1ms\nAccept: text/event-stream;q=0", 200, "^{");
}

TEST(the_api_of_consul_refuses_native_parameters)
{
    expect(AT_CONSUL, "PUT /v1/kv/new?ttl=1s", 400, "^Consul`s API has no parameter ttl");
    expect(AT_CONSUL, "PUT /v1/kv/new?lease=1", 400, "");
    expect(AT_CONSUL, "DELETE /v1/kv/k?dry_run", 400, "");
    expect(AT_CONSUL, "GET /v1/kv/k?revision=1", 400, "");
    expect(AT_CONSUL, "GET /v1/kv/k?raw&unknown=1", 200, "^value");
    expect(AT_CONSUL, "GET /key/new", 404, "");
}

/* By HTTP/1.0, as nginx asks. */
TEST(streams_tell_proxies_not_to_buffer_them)
{
    static const char *const streams[][2] = {
        {"GET /watch?key=k", ""},
        {"GET /backup", ""},
        {"POST /v3/watch", "{\"create_request\":{\"key\":\"aw==\"}}"},
        {"POST /v3/lease/keepalive", "{\"ID\":1}"}};

    for (size_t i = 0; i < sizeof(streams) / sizeof(streams[0]); i++) {
        char request[256];
        const int n =
            snprintf(request, sizeof(request),
                     "%s HTTP/1.0\r\nAccept: text/event-stream\r\nContent-Length: %zu\r\n\r\n%s",
                     streams[i][0], strlen(streams[i][1]), streams[i][1]);
        const int fd = wire_connect(consul_address());
        assert_true(wire_write(fd, request, (size_t)n));
        char head[1024] = "";
        for (size_t at = 0; at + 1 < sizeof(head) && strstr(head, "\r\n\r\n") == NULL; at++) {
            assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, HTTP_TIMEOUT_MS),
                             1);
            assert_int_equal(read(fd, head + at, 1), 1);
        }
        assert_non_null(strstr(head, "x-accel-buffering: no\r\n"));
        assert_non_null(strstr(head, "x-content-type-options: nosniff\r\n"));
        close(fd);
    }
}

static long browser_status(const struct cluster *cluster, const char *token, const char *host)
{
    return ask(NODE(cluster, 0, .headers = {host, "Accept-Language: de"}, .token = token),
               "GET /whoami");
}

/* The last test: it adds users. */
TEST(with_users_hosts_are_checked_for_anonymous_or_if_some_are_named)
{
    static struct rights rights, named_rights;
    struct cluster *named =
        cluster_start(1, (const char *const[]){"--http-allowed-hosts=kv.example", NULL});

    assert_int_equal(browser_status(consul_cluster, NULL, "Host: kv.example"), 421);
    rights_open(&rights, consul_address());
    assert_int_equal(browser_status(consul_cluster, rights.root, "Host: kv.example"), 200);
    assert_int_equal(browser_status(consul_cluster, NULL, "Host: kv.example"), 401);
    rights_do(&rights, "PUT", "/users/anonymous", "{}");
    assert_int_equal(browser_status(consul_cluster, NULL, "Host: kv.example"), 421);
    assert_int_equal(browser_status(consul_cluster, NULL, "Host: localhost"), 401);
    assert_int_equal(browser_status(consul_cluster, rights.root, "Host: kv.example"), 200);
    /* A page can send a header that looks like credentials, and is none. */
    expect(NODE(consul_cluster, 0,
                .headers = {"Host: kv.example", "Accept-Language: de", "X-Consul-Token;"}),
           "GET /v1/kv/a", 421, "");
    cluster_wait_leader(named);
    rights_open(&named_rights, cluster_address(named, 0));
    assert_int_equal(browser_status(named, named_rights.root, "Host: kv.example"), 200);
    assert_int_equal(browser_status(named, named_rights.root, "Host: other.example"), 421);
    cluster_stop(named);
}
