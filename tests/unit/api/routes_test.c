/* What holds for all routes: none ignores a parameter that its client relies on. */
#include "unit/front/server_fixture.h"

#include "api/consul/consul.h"
#include "api/routes.h"
#include "front/http/route.h"

static const char *const methods[] = {"PUT", "POST", "PATCH", "DELETE"};

/* The status. A 400 counts only if it names the parameter: otherwise the result is 0. */
static long status_with(struct fixture *f, const char *method, const char *path, const char *rest,
                        const char *parameter)
{
    struct http_answer answer;
    char target[160];

    snprintf(target, sizeof(target), "%s%s?%s&_=1", path, rest, parameter);
    http_run(&(struct http_request){.method = method,
                                    .address = f->address,
                                    .path = target,
                                    .body = strcmp(method, "GET") != 0 ? "{}" : NULL,
                                    .version = HTTP_2},
             &answer);
    const long status =
        answer.status != 400 || strstr(answer.body, parameter) != NULL ? answer.status : 0;
    http_free(&answer);
    return status;
}

#define REST_BYTES 32

/* Writes what must follow the row's `path` in a request. */
static void rest_make(const struct route *row, char rest[REST_BYTES])
{
    snprintf(rest, REST_BYTES, "%s",
             row->pattern != NULL ? row->pattern
             : row->has_rest      ? "*"
                                  : "");
    for (char *star; (star = strchr(rest, '*')) != NULL;) {
        *star = '7';
    }
}

SERVER_TEST(no_native_read_ignores_a_parameter_but_livez_and_the_console)
{
    struct fixture *f = start(test_state);
    size_t n_refused = 0;

    for (const struct route *row = api_native_routes.rows;
         row < api_native_routes.rows + api_native_routes.n; row++) {
        if (strstr(row->methods, "GET") == NULL || row->passes_on) {
            continue;
        }
        char rest[REST_BYTES];
        rest_make(row, rest);
        const long status = status_with(f, "GET", row->path, rest, "rehearsal");
        if (status != (strcmp(row->path, "/livez") == 0 ? 200 : 400)) {
            fail_msg("GET %s%s: %ld", row->path, rest, status);
        }
        n_refused += status == 400;
    }
    assert_true(n_refused >= 35);
}

SERVER_TEST(the_parameters_of_other_routes_are_refused)
{
    static const char *const requests[][3] = {
        {"PUT", "/key/a", "level"},      {"PUT", "/key/a", "max_stale"},
        {"PUT", "/key/a", "raw"},        {"PUT", "/key/a", "force"},
        {"GET", "/key/a", "force"},      {"PATCH", "/key/a", "force"},
        {"DELETE", "/key/a", "force"},   {"POST", "/key", "raw"},
        {"POST", "/txn", "force"},       {"POST", "/join", "force"},
        {"POST", "/observers", "force"}, {"POST", "/leave", "force"},
        {"POST", "/transfer", "force"},  {"POST", "/members/a/promote", "force"},
        {"DELETE", "/members/a", "raw"}, {"GET", "/metrics", "node"},
        {"GET", "/lease/7", "level"},
    };
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        const char *const *request = requests[i];
        if (status_with(f, request[0], request[1], "", request[2]) != 400) {
            fail_msg("%s %s?%s", request[0], request[1], request[2]);
        }
    }
}

/* Expects 400, with `cause` in the body. */
static void expect_refused(struct fixture *f, const char *method, const char *path,
                           const char *body, const char *cause)
{
    struct http_answer answer = run(f, HTTP_2, method, path, body);

    if (answer.status != 400 || strstr(answer.body, cause) == NULL) {
        fail_msg("%s %s %s: %ld %s", method, path, body != NULL ? body : "", answer.status,
                 answer.body);
    }
    http_free(&answer);
}

SERVER_TEST(a_parameter_that_the_others_leave_without_effect_is_refused)
{
    static const char *const requests[][3] = {
        {"PUT", "/key/a?from=2&flags=5", "leave flags out"},
        {"PUT", "/key/a?from=2&force&ttl=1h", "force"},
        {"GET", "/key/a?wait=1s", "wait needs after"},
        {"GET", "/key/a?raw&meta", "only one"},
        {"GET", "/key/a?after=0&raw&meta", "only one"},
        {"GET", "/key/a?pointer=/b&raw", "only one"},
        {"GET", "/key/a?pointer=/b&after=0", "cannot be combined"},
        {"GET", "/key/a?revision=2&after=0", "cannot be combined"},
        {"GET", "/key/a?level=consistent&max_stale=1s", "needs level=stale"},
        {"GET", "/key/a?after=0&max_stale=1s", "needs level=stale"},
        {"GET", "/key?prefix=&max_stale=1s", "needs level=stale"},
        {"GET", "/history/a?max_stale=1s", "needs level=stale"},
        {"GET", "/history?prefix=&max_stale=1s", "needs level=stale"},
    };
    struct fixture *f = start(test_state);

    expect_status(f, "PUT", "/key/a", "1", 200);
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        expect_refused(f, requests[i][0], requests[i][1], NULL, requests[i][2]);
    }
    expect_status(f, "GET", "/key/a?raw=false&meta", NULL, 200);
    expect_status(f, "GET", "/key/a?after=0&wait=1s", NULL, 200);
}

SERVER_TEST(a_later_page_takes_no_other_delimiter_or_revision)
{
    struct fixture *f = start(test_state);
    char next[64], path[160];

    expect_status(f, "POST", "/key", "{\"a\":1,\"b\":2}", 200);
    struct http_answer page = run(f, HTTP_2, "GET", "/key?prefix=&delimiter=/&limit=1", NULL);
    assert_int_equal(sscanf(strstr(page.body, "\"next\""), "\"next\":\"%63[^\"]", next), 1);
    http_free(&page);
    snprintf(path, sizeof(path), "/key?next=%s&delimiter=/", next);
    expect_status(f, "GET", path, NULL, 200);
    snprintf(path, sizeof(path), "/key?next=%s&delimiter=:", next);
    expect_refused(f, "GET", path, NULL, "first page");
    snprintf(path, sizeof(path), "/key?next=%s&revision=1", next);
    expect_refused(f, "GET", path, NULL, "first page");
}

SERVER_TEST(no_native_read_takes_two_values_of_a_parameter)
{
    static const char *const paths[] = {"/watch?key=a&key=b",
                                        "/key?prefix=a&pre%66ix=b",
                                        "/key/a?level=consistent&level=stale",
                                        "/history/a?limit=1&limit=2",
                                        "/watchers?key=a&key=b",
                                        "/tiers/cost?ssd=1&ssd=2",
                                        "/backup?skip-damaged=0&skip-damaged"};
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        expect_refused(f, "GET", paths[i], NULL, "given twice");
    }
}

static long status_by(struct fixture *f, const char *path, const char *header, const char *second)
{
    return http_status((struct http_request){.method = "PUT",
                                             .address = f->address,
                                             .path = path,
                                             .body = "1",
                                             .headers = {header, second}});
}

SERVER_TEST(no_api_takes_two_values_of_a_header_that_has_one)
{
    static const char *const headers[][2] = {{"Authorization: Bearer a", "authorization: Bearer b"},
                                             {"Idempotency-Key: a", "Idempotency-Key: b"},
                                             {"X-Consul-Token: a", "X-Consul-Token: b"},
                                             {"Grpc-Metadata-Token: a", "Grpc-Metadata-Token: b"},
                                             {"tierkv-by: a", "tierkv-by: b"}};
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++) {
        assert_int_equal(status_by(f, "/key/a", headers[i][0], headers[i][1]), 400);
        assert_int_equal(status_by(f, "/v1/kv/a", headers[i][0], headers[i][1]), 400);
        assert_int_equal(status_by(f, "/v3/kv/put", headers[i][0], headers[i][1]), 400);
    }
    assert_int_equal(status_by(f, "/key/a", "tierkv-by: a", "tierkv-by: a"), 200);
    assert_int_equal(status_by(f, "/key/a", "Via: a", "Via: b"), 200);
}

SERVER_TEST(the_other_apis_take_one_value_of_a_parameter_or_field)
{
    static const char *const requests[][4] = {
        {"PUT", "/v1/kv/a?cas=0&c%61s=7", "1", "given twice"},
        {"GET", "/v1/kv/a?dc=dc1&dc=dc2", NULL, "given twice"},
        {"PUT", "/v1/kv/a?release=%zz", "1", "send % as %25"},
        {"PUT", "/v1/session/create", "{\"TTL\":\"1h\",\"TTL\":\"2h\"}", "duplicate"},
        {"PUT", "/v1/session/create", "{\"TTL\":\"1h\",\"ttl\":\"2h\"}", "given twice"},
        {"PUT", "/v1/txn", "[{\"KV\":{\"Verb\":\"get\",\"Key\":\"a\",\"key\":\"b\"}}]",
         "given twice"},
        {"PUT", "/v1/txn", "[{\"KV\":{\"Verb\":\"get\",\"Key\":\"a\"},\"Node\":{}}]", "Only"},
        {"POST", "/v3/kv/range?a=1&a=2", "{\"key\":\"YQ==\"}", "given twice"},
        {"POST", "/v3/kv/range", "{\"key\":\"YQ==\",\"key\":\"Yg==\"}", "duplicate"},
        {"POST", "/v3/kv/range", "{\"key\":\"YQ==\",\"range_end\":\"\",\"rangeEnd\":\"AA==\"}",
         "given twice"},
        {"POST", "/v3/kv/txn",
         "{\"success\":[{\"request_range\":{\"key\":\"YQ==\"},\"request_put\":{\"key\":\"YQ==\"}}]"
         "}",
         "exclude each other"},
    };
    struct fixture *f = *test_state;

    f->options.datacenter = "dc1";
    start(test_state);
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        expect_refused(f, requests[i][0], requests[i][1], requests[i][2], requests[i][3]);
    }
    expect_status(f, "GET", "/health?exclude=NOSPACE&exclude=CORRUPT", NULL, 200);
    expect_status(f, "PUT", "/v1/kv/a?dc=dc1&dc=dc1&tag=a&tag=b", "1", 200);
    expect_status(f, "PUT", "/v1/session/create", "{\"TTL\":\"1h\",\"ttl\":\"1h\"}", 200);
    expect_status(f, "PUT", "/v1/txn", "[{\"KV\":{\"Verb\":\"get\",\"Key\":\"a\"},\"Node\":null}]",
                  200);
}

SERVER_TEST(no_route_of_consul_serves_another_namespace_partition_or_peer)
{
    static const char *const queries[] = {"ns=test", "%6Es=*", "partition=test", "peer=other",
                                          "sameness-group=all"};
    struct fixture *f = *test_state;
    char path[160];

    f->options.datacenter = "dc1";
    start(test_state);
    for (const struct route *row = consul_routes.rows; row < consul_routes.rows + consul_routes.n;
         row++) {
        for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
            const bool gets = row->methods == NULL || strstr(row->methods, "GET") != NULL;
            snprintf(path, sizeof(path), "%s%s?%s", row->path, row->has_rest ? "a" : "",
                     queries[i]);
            expect_refused(f, gets ? "GET" : "PUT", path, NULL, "are not supported");
        }
    }
    assert_int_equal(status_by(f, "/v1/kv/a", "X-Consul-Namespace: test", NULL), 400);
    assert_int_equal(status_by(f, "/v1/kv/a", "X-Consul-Partition: test", NULL), 400);
    expect_refused(f, "PUT", "/v1/txn",
                   "[{\"KV\":{\"Verb\":\"set\",\"Key\":\"a\",\"Namespace\":\"test\"}}]",
                   "Namespaces");
    expect_refused(f, "PUT", "/v1/session/create",
                   "{\"ServiceChecks\":[{\"ID\":\"a\",\"namespace\":\"test\"}]}", "Namespaces");
    expect_status(f, "PUT", "/v1/kv/a?datacenter=dc2", "1", 500);
    expect_status(f, "GET", "/v1/status/leader?dc=dc2", NULL, 500);
    expect_status(f, "GET", "/key/a", NULL, 404);

    assert_int_equal(
        status_by(f, "/v1/kv/a?ns=default&partition=&peer=", "X-Consul-Namespace: default", NULL),
        200);
    expect_status(f, "PUT", "/v1/txn",
                  "[{\"KV\":{\"Verb\":\"get\",\"Key\":\"a\",\"Namespace\":\"\"}}]", 200);
}

SERVER_TEST(a_plus_is_a_blank_in_a_query_and_a_plus_in_a_path)
{
    struct fixture *f = start(test_state);

    expect_status(f, "POST", "/key", "{\"a b\":1,\"a+b\":2}", 200);
    expect_status(f, "DELETE", "/key?prefix=a+", NULL, 200);
    expect_status(f, "GET", "/key/a%20b", NULL, 404);
    expect_status(f, "GET", "/key/a+b", NULL, 200);
    expect_status(f, "DELETE", "/key?prefix=a%2B", NULL, 200);
    expect_status(f, "GET", "/key/a+b", NULL, 404);
}

SERVER_TEST(no_native_write_ignores_a_parameter)
{
    struct fixture *f = start(test_state);
    size_t n_refused = 0;

    for (const struct route *row = api_native_routes.rows;
         row < api_native_routes.rows + api_native_routes.n; row++) {
        char rest[REST_BYTES];
        rest_make(row, rest);
        for (size_t k = 0; k < sizeof(methods) / sizeof(methods[0]) && !row->passes_on; k++) {
            const long status = status_with(f, methods[k], row->path, rest, "rehearsal");
            const bool is_own = strcmp(row->methods, methods[k]) == 0;
            if (status != 400 && (status != 405 || is_own)) {
                fail_msg("%s %s%s: %ld", methods[k], row->path, rest, status);
            }
            /* POST /watch only reads. */
            assert_true(!is_own || row->write != NULL || strcmp(row->path, "/watch") == 0);
            n_refused += status == 400;
        }
    }
    assert_true(n_refused >= 50);
}

SERVER_TEST(consistent_reads_of_all_apis_have_their_latency_recorded)
{
    static const char metric[] = "tierkv_consistent_read_latency_seconds_count";
    static const struct {
        const char *path, *body;
    } reads[] = {{"/key/a?level=consistent", NULL},
                 {"/key?prefix=a&level=consistent", NULL},
                 {"/v1/kv/a?consistent", NULL},
                 {"/v3/kv/range", "{\"key\":\"YQ==\"}"}};
    struct fixture *f = start(test_state);

    assert_int_equal(status_with(f, "PUT", "/key/", "a", ""), 200);
    for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
        const uint64_t before = http_metric(f->address, metric);
        assert_int_equal(
            http_status((struct http_request){.method = reads[i].body != NULL ? "POST" : "GET",
                                              .address = f->address,
                                              .path = reads[i].path,
                                              .body = reads[i].body}),
            200);
        assert_int_equal(http_metric(f->address, metric), before + 1);
    }
}

SERVER_TEST(no_native_write_takes_two_values_of_a_parameter)
{
    struct fixture *f = start(test_state);

    /* 0: a 400 that does not quote the whole query */
    assert_int_equal(status_with(f, "PUT", "/key/", "a", "dry_run&&dry%5frun=false"), 0);
    assert_int_equal(status_with(f, "DELETE", "/key", "", "prefix=zz&prefix=k"), 0);
    assert_int_equal(status_with(f, "PUT", "/key/", "a", "flags=1&_=2&flags=1"), 200);
}

SERVER_TEST(a_dry_run_revokes_no_lease)
{
    struct fixture *f = start(test_state);
    struct http_answer answer;

    http_run(&(struct http_request){.method = "POST",
                                    .address = f->address,
                                    .path = "/lease",
                                    .body = "{\"ttl\":\"10m\",\"lease\":\"7\"}"},
             &answer);
    assert_int_equal(answer.status, 200);
    http_free(&answer);
    assert_int_equal(status_with(f, "DELETE", "/lease/", "7", "dry_run"), 400);
    assert_int_equal(status_with(f, "DELETE", "/lease/", "7", ""), 200);
}

SERVER_TEST(the_other_apis_refuse_a_dry_run)
{
    struct fixture *f = start(test_state);
    size_t n_refused = 0;

    for (const struct route *row = consul_routes.rows; row < consul_routes.rows + consul_routes.n;
         row++) {
        if (row->methods != NULL && strstr(row->methods, "PUT") != NULL) {
            assert_int_equal(status_with(f, "PUT", row->path, row->has_rest ? "a" : "", "dry_run"),
                             400);
            n_refused++;
        }
    }
    assert_true(n_refused >= 16);
    assert_int_equal(status_with(f, "GET", "/v1/agent/service/deregister/", "a", "dry_run"), 400);
    assert_int_equal(status_with(f, "DELETE", "/v1/kv/", "a", "dry_run"), 400);
    assert_int_equal(status_with(f, "POST", "/v3/kv/txn", "", "dry_run"), 400);
    assert_int_equal(status_with(f, "PUT", "/v1/kv/", "a", "rehearsal"), 200); /* As in Consul */
}
