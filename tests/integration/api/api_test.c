/* The HTTP API of one node as clients see it: HTTP/1.1, HTTP/2 by prior knowledge and by upgrade,
 * and the very curl lines of the README. */
#include "lib/expect.h"
#include "lib/process.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_PATH_BYTES (5 + 3 * 2048 + 8)
#define FORM           "Content-Type: application/x-www-form-urlencoded"

static struct cluster *cluster;
static const char *address;

static int start(void **state)
{
    static const char *const flags[] = {"--max-value-bytes=64KiB", "--max-body-bytes=256KiB", NULL};
    cluster = cluster_start(1, flags);
    address = cluster_address(cluster, 0);
    return 0;
}

static int stop(void **state)
{
    if (cluster != NULL) {
        cluster_stop(cluster);
    }
    return 0;
}

/* A request must get this status, and an error with a code and a message. */
#define expect_error(node, request, status, ...)                                                   \
    do {                                                                                           \
        expect(node, request, status, "", ##__VA_ARGS__);                                          \
        assert_true(*answered_text("error.code") != '\0' &&                                        \
                    *answered_text("error.message") != '\0');                                      \
    } while (0)

static uint64_t revision_answered(void)
{
    assert_true(answered_number("revision") > 0);
    return answered_number("revision");
}

static uint64_t put(const char *path, const void *value, size_t length)
{
    expect(AT(address, .body = value, .body_len = length),
           "PUT %s\nContent-Type: application/octet-stream", 200, "", path);
    return revision_answered();
}

TEST_GROUP(start, stop)

TEST(a_posted_key_is_read_and_deleted_in_every_http_version)
{
    /* Upgrades are answered by HTTP/1.1 */
    for (enum http_version version = HTTP_1_1; version <= HTTP_2_UPGRADE; version++) {
        expect(AT(address, .headers = {FORM}, .version = version), "POST /key {'foo':'bar'}", 200,
               "");
        assert_int_equal(answer.version, version == HTTP_2 ? 2 : 1);
        revision_answered();
        expect(AT(address, .version = version), "GET /key/foo", 200, "");
        assert_true(answered("{'foo':'bar'}") && json_object_size(answered_json("")) == 1);
        assert_int_equal(answer.version, version == HTTP_2 ? 2 : 1);
        expect(AT(address, .version = version), "DELETE /key/foo", 200, "");
        expect_error(AT(address, .version = version), "GET /key/foo", 404);
    }
}

TEST(the_curl_lines_of_the_readme_work_as_they_stand)
{
    char script[2048];
    struct process_result result;

    snprintf(
        script, sizeof(script),
        "set -e\n"
        "curl -sS -L -XPOST %1$s/key -d '{\"user1\": \"batman\", \"user2\": \"robin\"}'; echo\n"
        "curl -sS -L -XGET %1$s/key/user1; echo\n"
        "curl -sS -L -XGET '%1$s/key/user2?level=consistent'; echo\n"
        "curl -sS -L -XDELETE %1$s/key/user1; echo\n"
        "curl -sS -L -o /dev/null -w '%%{http_code}\\n' %1$s/key/user1\n",
        address);
    const char *const arguments[] = {"/bin/sh", "-c", script, NULL};
    process_run(arguments, NULL, 0, 20000, &result);
    assert_string_equal(result.errors, "");
    assert_int_equal(result.status, 0);
    assert_non_null(strstr(result.output, "{\"user1\":\"batman\"}"));
    assert_non_null(strstr(result.output, "{\"user2\":\"robin\"}"));
    assert_non_null(strstr(result.output, "\n404\n"));
    process_result_free(&result);
}

TEST(raw_bytes_come_back_as_they_went_in)
{
    unsigned char value[1024];
    char etag[32];

    for (size_t i = 0; i < sizeof(value); i++) {
        value[i] = (unsigned char)(i * 7);
    }
    uint64_t revision = put("/key/raw", value, sizeof(value));
    snprintf(etag, sizeof(etag), "\"%llu\"", (unsigned long long)revision);
    expect(AT(address), "GET /key/raw?raw", 200, "");
    assert_int_equal(answer.body_len, sizeof(value));
    assert_memory_equal(answer.body, value, sizeof(value));
    assert_string_equal(http_header(&answer, "ETag"), etag);
    expect(AT(address, .headers = {"Accept: application/octet-stream"}), "GET /key/raw", 200, "");
    assert_int_equal(answer.body_len, sizeof(value));
}

TEST(an_empty_value_is_not_an_absent_one)
{
    put("/key/empty", "", 0);
    expect(AT(address), "GET /key/empty?raw", 200, "");
    assert_int_equal(answer.body_len, 0);
    expect(AT(address), "GET /key/empty", 200, "~{'empty':''}");
}

/* Percent-encodes all bytes of a key. */
static void key_path(const unsigned char *key, size_t length, const char *query,
                     char ret_path[KEY_PATH_BYTES])
{
    size_t n = (size_t)snprintf(ret_path, KEY_PATH_BYTES, "/key/");
    for (size_t i = 0; i < length; i++) {
        n += (size_t)snprintf(ret_path + n, KEY_PATH_BYTES - n, "%%%02X", key[i]);
    }
    snprintf(ret_path + n, KEY_PATH_BYTES - n, "%s", query);
}

TEST(keys_may_have_any_bytes)
{
    unsigned char key[2048];
    char path[KEY_PATH_BYTES];

    for (unsigned byte = 0; byte < 256; byte++) {
        key[0] = (unsigned char)byte;
        key_path(key, 1, "", path);
        put(path, &key[0], 1);
    }
    for (unsigned byte = 0; byte < 256; byte++) {
        key[0] = (unsigned char)byte;
        key_path(key, 1, "?raw", path);
        expect(AT(address), "GET %s", 200, "", path);
        assert_int_equal(answer.body_len, 1);
        assert_int_equal((unsigned char)answer.body[0], byte);
    }
    memset(key, 0xff, sizeof(key));
    key_path(key, sizeof(key), "", path);
    put(path, "long", 4);
    expect(AT(address), "GET %s?raw", 200, "=long", path);
    key_path(key, sizeof(key), "x", path);
    expect_error(AT(address), "PUT %s v", 400, path);
}

TEST(slashes_and_dots_are_part_of_the_key)
{
    static const char *const paths[] = {"/key/a/b", "/key/a//b", "/key/a/../b", "/key/..",
                                        "/key/./",  "/key//",    "/key/a/b/"};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        put(paths[i], paths[i], strlen(paths[i]));
    }
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        expect(AT(address), "GET %s?raw", 200, textf("=%s", paths[i]), paths[i]);
    }
}

TEST(a_post_of_several_keys_is_one_write)
{
    expect(AT(address), "POST /key {'m1':'1','m2':'2','m3':'3'}", 200, "");
    uint64_t revision = revision_answered();
    for (int i = 1; i <= 3; i++) {
        char etag[32];
        snprintf(etag, sizeof(etag), "\"%llu\"", (unsigned long long)revision);
        expect(AT(address), "GET /key/m%d?raw", 200, "", i);
        assert_string_equal(http_header(&answer, "ETag"), etag);
    }
}

TEST(revisions_grow_with_every_write)
{
    uint64_t first = put("/key/rev", "1", 1);
    uint64_t second = put("/key/rev", "1", 1);
    expect(AT(address), "DELETE /key/rev", 200, "");
    uint64_t third = revision_answered();
    assert_true(first < second && second < third);
    expect(AT(address), "DELETE /key/rev", 200, "");
}

TEST(what_is_too_large_is_refused_and_the_node_lives_on)
{
    size_t length = (size_t)32 << 20;
    char *large = malloc(length);

    assert_non_null(large);
    memset(large, 'x', length);
    put("/key/just", large, 65536);
    for (enum http_version version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_request node =
            AT(address, .body = large, .body_len = 65537, .version = version);
        expect_error(node, "PUT /key/large", 413);
        node.body_len = 262145;
        expect_error(node, "POST /key", 413);
        /* By HTTP/1 so long a body is not waited for: the answer may be lost. */
        node.body_len = length;
        ask(node, "POST /key");
        assert_true(answer.status == 413 || (version == HTTP_1_1 && answer.failure != 0));
    }
    expect_error(AT(address), "GET /key/large", 404);
    free(large);
}

TEST(wrong_requests_get_errors_that_say_why)
{
    expect_error(AT(address), "POST /key {", 400);
    expect_error(AT(address), "POST /key [1]", 400);
    expect_error(AT(address), "POST /key {'a':null}", 400);
    expect_error(AT(address), "POST /key {'':'a'}", 400);
    expect_error(AT(address), "GET /key/a?level=wrong", 400);
    expect_error(AT(address), "GET /key/%%zz", 400);
    expect_error(AT(address), "GET /key/%%4", 400);
    expect_error(AT(address), "GET /key/", 400);
    expect_error(AT(address), "GET /nothing", 404);
    expect_error(AT(address), "GET /", 404);
    expect_error(AT(address), "GET /keys", 404);
    expect(AT(address), "POST /key/a x", 405, "");
    assert_non_null(http_header(&answer, "Allow"));
    assert_non_null(strstr(http_header(&answer, "Allow"), "PUT"));
    expect(AT(address), "DELETE /status", 405, "");
    assert_non_null(strstr(http_header(&answer, "Allow"), "GET"));
    expect_error(AT(address), "POST /join {}", 400);
}

TEST(a_condition_that_cannot_be_looked_at_is_refused)
{
    static const char date[] = "If-Unmodified-Since: Mon, 01 Jan 2024 00:00:00 GMT";
    static const char *const conditions[] = {"If-Match: \"1\"", "If-None-Match: *", date};
    expect(AT(address), "PUT /key/cond old", 200, "");
    for (size_t i = 0; i < sizeof(conditions) / sizeof(conditions[0]); i++) {
        expect_error(AT(address, .headers = {conditions[i]}), "POST /key {'cond':'new'}", 501);
    }
    expect_error(AT(address, .headers = {date}), "PUT /key/cond new", 501);
    expect_error(AT(address, .headers = {date}), "DELETE /key/cond", 501);
    expect(AT(address), "GET /key/cond?raw", 200, "=old");
}

/* How a key was, over changes and a deletion; and back. */
TEST(an_earlier_value_is_read_and_written_again)
{
    char path[64];
    uint64_t revisions[3];
    static const char *const values[] = {"one", "two"};
    for (size_t i = 0; i < 3; i++) {
        expect(AT(address, .body = i < 2 ? values[i] : NULL), "%s /key/past", 200, "",
               i < 2 ? "PUT" : "DELETE");
        revisions[i] = revision_answered();
    }
    for (size_t i = 0; i < 2; i++) {
        expect(AT(address), "GET /key/past?raw&revision=%llu", 200, textf("=%s", values[i]),
               (unsigned long long)revisions[i]);
    }
    expect_error(AT(address), "GET /key/past?revision=%llu", 404, (unsigned long long)revisions[2]);
    expect_error(AT(address), "GET /key/past?revision=%llu", 404,
                 (unsigned long long)revisions[0] - 1);
    expect_error(AT(address), "GET /key/past?revision=1000000000", 400);
    snprintf(path, sizeof(path), "/key/past?from=%llu", (unsigned long long)revisions[0]);
    expect_error(AT(address), "PUT %s x", 400, path);
    expect(AT(address), "PUT %s", 200, "", path);
    expect(AT(address), "GET /key/past?raw", 200, "=one");
}

TEST(every_level_reads_what_was_written)
{
    static const char *const paths[] = {"/key/level?raw", "/key/level?raw&level=default",
                                        "/key/level?level=consistent&raw",
                                        "/key/level?raw&level=stale"};
    char value[16];

    for (int i = 0; i < 20; i++) {
        snprintf(value, sizeof(value), "%d", i);
        put("/key/level", value, strlen(value));
        for (size_t j = 0; j < sizeof(paths) / sizeof(paths[0]); j++) {
            expect(AT(address), "GET %s", 200, textf("=%s", value), paths[j]);
        }
    }
}

TEST(operators_see_health_metrics_members_and_status)
{
    expect(AT(address), "GET /livez", 200, "");
    expect(AT(address), "GET /readyz", 200, "");
    put("/key/seen", "x", 1);
    expect(AT(address), "GET /metrics", 200, "~# TYPE tierkv_http_requests_total counter");
    assert_true(answered("~tierkv_http_requests_total{method='PUT'}"));
    assert_true(answered("~tierkv_write_latency_seconds_bucket{le='+Inf'}"));
    expect(AT(address), "GET /members", 200, textf("~%s", address));
    json_t *status = cluster_status(cluster, 0);
    assert_true(json_is_object(status));
    json_decref(status);
    assert_int_equal(cluster_wait_leader(cluster), 0);
    cluster_status_number(cluster, 0, "tiers.hits_hot");
}

int main(void)
{
    int failures = test_run();
    cluster_teardown(NULL);
    return failures;
}
