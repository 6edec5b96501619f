/* The front end as clients see it: keys, values, operators' pages, redirects and errors. */
#include "unit/front/server_fixture.h"

#include "unit/front/raw_client.h"

#include <unistd.h>

/* ---- Keys and values ---- */

SERVER_TEST(what_is_put_is_got_until_it_is_deleted)
{
    struct fixture *f = start(test_state);

    expect_status(f, "PUT", "/key/foo", "bar", 200);
    expect_body(f, "/key/foo", "{\"foo\":\"bar\"}\n", 14);
    expect_body(f, "/key/foo?raw", "bar", 3);
    expect_body(f, "/key/foo?level=consistent&raw", "bar", 3);
    struct http_answer answer = run(f, HTTP_2, "HEAD", "/key/foo", NULL);
    assert_int_equal(answer.status, 200);
    assert_string_equal(http_header(&answer, "content-length"), "14");
    assert_string_equal(http_header(&answer, "etag"), "\"2\"");
    assert_string_equal(http_header(&answer, "tierkv-leader"), "127.0.0.1:1");
    assert_string_equal(http_header(&answer, "tierkv-term"), "7");
    assert_int_equal(answer.body_len, 0);
    http_free(&answer);
    answer = run(f, HTTP_1_1, "DELETE", "/key/foo", NULL);
    assert_string_equal(answer.body, "{\"revision\":3}\n");
    http_free(&answer);
    expect_error(f, "GET", "/key/foo", NULL, 404, "not_found", NULL);
    expect_status(f, "DELETE", "/key/foo", NULL, 200);
}

SERVER_TEST(a_post_sets_all_its_keys_in_one_revision)
{
    struct fixture *f = start(test_state);
    struct http_answer one, other;

    expect_status(f, "POST", "/key", "{\"a\":\"1\",\"b/c\":\"2\"}", 200);
    one = run(f, HTTP_1_1, "GET", "/key/a", NULL);
    other = run(f, HTTP_2, "GET", "/key/b/c", NULL);
    assert_string_equal(one.body, "{\"a\":\"1\"}\n");
    assert_string_equal(other.body, "{\"b/c\":\"2\"}\n");
    assert_string_equal(http_header(&one, "etag"), "\"2\"");
    assert_string_equal(http_header(&other, "etag"), "\"2\"");
    http_free(&one);
    http_free(&other);
    expect_error(f, "POST", "/key", "[1]", 400, "invalid_body", "not applied");
    expect_error(f, "POST", "/key", "{\"a\":\"2\",\"b\":null}", 400, "invalid_value",
                 "not applied");
    expect_body(f, "/key/a?raw", "1", 1);
}

SERVER_TEST(a_post_of_another_type_is_refused)
{
    static const struct {
        const char *header;
        long status;
    } cases[] = {{"Content-Type: text/plain", 200},
                 {"Content-Type: application/jsonx", 415},
                 {"Content-Type: application/JSON; charset=utf-8", 200},
                 {"Content-Type:", 200}};
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_answer answer;
        http_run(&(struct http_request){.method = "POST",
                                        .address = f->address,
                                        .path = "/key",
                                        .body = "{\"a\":\"1\"}",
                                        .headers = {cases[i].header}},
                 &answer);
        assert_int_equal(answer.status, cases[i].status);
        http_free(&answer);
    }
}

SERVER_TEST(keys_may_be_any_bytes)
{
    struct fixture *f = start(test_state);
    char path[8 + 3 * 512 + 1] = "/key/", *end = path + 5;

    for (int byte = 0; byte < 256; byte++) {
        end += sprintf(end, "%%%02X", (unsigned)byte);
    }
    expect_status(f, "PUT", path, "all", 200);
    sprintf(end, "?raw");
    expect_body(f, path, "all", 3);
    expect_status(f, "PUT", "/key/a%00b", "nul", 200);
    expect_status(f, "PUT", "/key/a%2Fb", "slash", 200);
    expect_status(f, "PUT", "/key/x/../y//", "dots", 200);
    expect_body(f, "/key/a%00b", "{\"a\\u0000b\":\"nul\"}\n", 19);
    expect_body(f, "/key/a/b?raw", "slash", 5);
    expect_body(f, "/key/x/%2E%2e/y//?raw", "dots", 4);
    expect_status(f, "GET", "/key/y", NULL, 404);
    expect_status(f, "PUT", "/key/%FF%20", "\xff\xfe", 200);
    expect_body(f, "/key/%ff%20?raw", "\xff\xfe", 2);
}

SERVER_TEST(keys_have_1_to_2048_bytes)
{
    struct fixture *f = start(test_state);
    char path[8 + 3 * 2049 + 1] = "/key/", *end = path + 5;

    for (int i = 0; i < 2048; i++) {
        end += sprintf(end, "%%6B");
    }
    expect_status(f, "PUT", path, "long", 200);
    expect_status(f, "GET", path, NULL, 200);
    sprintf(end, "k");
    expect_error(f, "PUT", path, "longer", 400, "invalid_key", "not applied");
    expect_error(f, "GET", path, NULL, 400, "invalid_key", NULL);
    expect_error(f, "PUT", "/key/", "none", 400, "invalid_key", "not applied");
    expect_error(f, "GET", "/key/%4", NULL, 400, "invalid_key", NULL);
    expect_error(f, "GET", "/key/a?level=strong", NULL, 400, "invalid_query", NULL);
}

SERVER_TEST(values_may_be_empty_and_are_limited)
{
    struct fixture *f = start(test_state);
    static char value[BODY_BYTES_MAX + 2], body[4 * BODY_BYTES_MAX];

    expect_status(f, "PUT", "/key/empty", "", 200);
    expect_body(f, "/key/empty", "{\"empty\":\"\"}\n", 13);
    memset(value, 'v', VALUE_BYTES_MAX);
    expect_status(f, "PUT", "/key/big", value, 200);
    value[VALUE_BYTES_MAX] = 'v';
    expect_error(f, "PUT", "/key/big", value, 413, "value_too_large", "not applied");
    snprintf(body, sizeof(body), "{\"k\":\"%s\"}", value);
    expect_error(f, "POST", "/key", body, 413, "value_too_large", "not applied");
    memset(value, ' ', BODY_BYTES_MAX + 1);
    expect_error(f, "POST", "/key", value, 413, "body_too_large", "not applied");
}

SERVER_TEST(what_is_too_large_is_told_the_limit_and_its_setting)
{
    static const struct {
        const char *method, *path, *message;
    } cases[] = {
        {"PUT", "/key/a", "the value has 16385 bytes; max_value_bytes allows at most 4096"},
        {"POST", "/key", "the body has 16385 bytes; max_body_bytes allows at most 16384"},
    };
    struct fixture *f = start(test_state);
    static char body[BODY_BYTES_MAX + 2];

    memset(body, ' ', BODY_BYTES_MAX + 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_answer answer = run(f, HTTP_2, cases[i].method, cases[i].path, body);
        assert_int_equal(answer.status, 413);
        assert_non_null(strstr(answer.body, cases[i].message));
        http_free(&answer);
    }
}

/* ---- Paths and methods ---- */

SERVER_TEST(paths_and_methods_that_do_not_fit_say_what_does)
{
    static const struct {
        const char *method, *path, *allow;
    } cases[] = {
        {"GET", "/", NULL},
        {"GET", "/keys", NULL},
        {"GET", "/status/x", NULL},
        {"GET", "/Status", NULL},
        {"PUT", "/key", "GET, HEAD, POST, DELETE"},
        {"TRACE", "/key/a", "GET, HEAD, PUT, PATCH, DELETE"},
        {"POST", "/key/a", "GET, HEAD, PUT, PATCH, DELETE"},
        {"get", "/key/a", "GET, HEAD, PUT, PATCH, DELETE"},
        {"GET", "/join", "POST"},
        {"POST", "/status", "GET, HEAD"},
        {"PUT", "/members", "GET, HEAD"},
    };
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_answer answer = run(f, HTTP_1_1, cases[i].method, cases[i].path, NULL);
        if (cases[i].allow == NULL) {
            expect_error_answer(&answer, 404, "no_such_path", NULL);
        } else {
            expect_error_answer(&answer, 405, "method_not_allowed", NULL);
            assert_string_equal(http_header(&answer, "allow"), cases[i].allow);
        }
        http_free(&answer);
    }
}

SERVER_TEST(operators_pages_can_be_read)
{
    static const char *const objects[] = {"/status", "/members"};
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < 2; i++) {
        struct http_answer answer = run(f, HTTP_2, "GET", objects[i], NULL);
        json_t *object = json_loads(answer.body, 0, NULL);
        assert_int_equal(answer.status, 200);
        assert_true(json_is_object(object));
        json_decref(object);
        http_free(&answer);
    }
    expect_status(f, "GET", "/metrics", NULL, 200);
    expect_body(f, "/livez", "ok\n", 3);
    expect_body(f, "/readyz", "ok\n", 3);
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
    expect_body(f, "/livez", "ok\n", 3);
    expect_error(f, "GET", "/readyz", NULL, 503, "not_ready", NULL);
    struct http_answer answer = run(f, HTTP_2, "GET", "/readyz", NULL);
    assert_non_null(strstr(answer.body, "\"no_leader: "));
    http_free(&answer);
    expect_error(f, "GET", "/readyz?exclude=no_space", NULL, 503, "not_ready", NULL);
    expect_body(f, "/readyz?exclude=no_space&exclude=no_leader", "ok\n", 3);
    expect_error(f, "GET", "/readyz?exclude=no_lead", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/readyz?no_leader", NULL, 400, "invalid_query", NULL);

    static const struct {
        const char *path;
        long status;
        const char *line, *end;
    } verbose[] = {{"/livez?verbose", 200, "[+]ping ok\n", "livez check passed\n"},
                   {"/readyz?verbose", 503, "\n[-]no_leader failed: no leader is known\n",
                    "readyz check failed\n"},
                   {"/readyz?exclude=no_leader&verbose=1", 200,
                    "\n[+]no_space ok\n[+]no_leader excluded: ok\n", "readyz check passed\n"}};
    for (size_t i = 0; i < sizeof(verbose) / sizeof(verbose[0]); i++) {
        answer = run(f, HTTP_2, "GET", verbose[i].path, NULL);
        assert_int_equal(answer.status, verbose[i].status);
        assert_non_null(strstr(answer.body, verbose[i].line));
        assert_string_equal(answer.body + answer.body_len - strlen(verbose[i].end), verbose[i].end);
        http_free(&answer);
    }
}

SERVER_TEST(the_probes_of_etcd_tell_a_lost_quorum_from_a_dead_node)
{
    static const struct {
        const char *path;
        long without_leader;
    } probes[] = {{"/livez/serializable_read", 200},
                  {"/livez?exclude=serializable_read", 200},
                  {"/readyz/data_corruption", 200},
                  {"/readyz/serializable_read", 200},
                  {"/readyz/linearizable_read", 503},
                  {"/readyz/linearizable_read?verbose", 503},
                  {"/readyz/non_learner", 200},
                  {"/readyz?exclude=linearizable_read", 200},
                  {"/readyz?exclude=data_corruption&exclude=non_learner", 503},
                  {"/health?exclude=NOSPACE&serializable=true", 200},
                  {"/health?serializable=false", 503},
                  {"/health", 503}};
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(probes) / sizeof(probes[0]); i++) {
        expect_status(f, "GET", probes[i].path, NULL, 200);
        expect_status(f, "OPTIONS", probes[i].path, NULL, 200);
    }
    expect_status(f, "OPTIONS", "/", NULL, 200);
    expect_status(f, "OPTIONS", "/leader", NULL, 200);
    expect_status(f, "OPTIONS", "/key/a", NULL, 405);
    expect_status(f, "GET", "/metrics?format=prometheus", NULL, 200);
    expect_status(f, "GET", "/metrics?format=json", NULL, 400);
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
    expect_status(f, "OPTIONS", "/", NULL, 503);
    for (size_t i = 0; i < sizeof(probes) / sizeof(probes[0]); i++) {
        expect_status(f, "GET", probes[i].path, NULL, probes[i].without_leader);
        expect_status(f, "OPTIONS", probes[i].path, NULL, probes[i].without_leader);
    }
    expect_status(f, "GET", "/readyz/linearisable_read", NULL, 404);
    fake_replica_become(f->replica, REPLICA_OBSERVER, "127.0.0.1:1");
    expect_status(f, "GET", "/readyz/non_learner", NULL, 503);
    expect_status(f, "GET", "/readyz/linearizable_read", NULL, 200);
}

/* A load balancer that asks each node finds the one that takes every request. */
SERVER_TEST(only_the_leader_calls_itself_so_and_others_name_it)
{
    static const struct {
        const char *leader, *message;
    } cases[] = {{"127.0.0.1:2", "the leader is 127.0.0.1:2"}, {"", "no leader is known"}};
    struct fixture *f = start(test_state);

    expect_body(f, "/leader", "ok\n", 3);
    expect_status(f, "HEAD", "/leader", NULL, 200);
    for (size_t i = 0; i < 2; i++) {
        struct http_answer answer;
        fake_replica_become(f->replica, REPLICA_FOLLOWER, cases[i].leader);
        expect_status(f, "HEAD", "/leader", NULL, 503);
        answer = run(f, HTTP_1_1, "GET", "/leader", NULL);
        expect_error_answer(&answer, 503, "not_leader", NULL);
        assert_non_null(strstr(answer.body, cases[i].message));
        http_free(&answer);
    }
}

/* ---- Roles and results ---- */

SERVER_TEST(a_follower_sends_on_to_the_leader_with_path_and_query_as_sent)
{
    struct fixture *f = start(test_state);
    static const char *const methods[] = {"GET", "PUT", "DELETE"};

    fake_replica_become(f->replica, REPLICA_FOLLOWER, "[2001:db8::1]:8091");
    for (size_t i = 0; i < 3; i++) {
        const char *target = i == 0 ? "/key/a%2fB/../c%00?level=default&raw=%31"
                                    : "/key/a%2fB/../c%00?_=1&dry_run=%30";
        char location[80];
        snprintf(location, sizeof(location), "http://[2001:db8::1]:8091%s", target);
        struct http_answer answer =
            run(f, i == 1 ? HTTP_2 : HTTP_1_1, methods[i], target, i == 1 ? "value" : NULL);
        assert_int_equal(answer.status, 307);
        assert_string_equal(http_header(&answer, "location"), location);
        http_free(&answer);
    }
    expect_status(f, "POST", "/key", "{\"a\":\"1\"}", 307);
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
    expect_error(f, "PUT", "/key/a", "1", 503, "no_leader", "not applied");
    expect_error(f, "GET", "/key/a", NULL, 503, "no_leader", NULL);
}

SERVER_TEST(a_follower_reads_stale_and_says_how_old_that_is)
{
    struct fixture *f = start(test_state);

    expect_status(f, "PUT", "/key/a", "1", 200);
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "127.0.0.1:1");
    test_sleep_ms(10);
    for (int i = 0; i < 2; i++) {
        struct http_answer answer =
            run(f, HTTP_2, "GET", i == 0 ? "/key/a?level=stale" : "/key/no?level=stale", NULL);
        assert_int_equal(answer.status, i == 0 ? 200 : 404);
        assert_string_equal(http_header(&answer, "tierkv-applied-index"), "3");
        assert_true(atoi(http_header(&answer, "tierkv-last-contact-ms")) >= 40);
        http_free(&answer);
    }
}

/* So that it never claims more than the value shows: what is applied while the answer's fields are
 * gathered is found by the read, and not yet counted. The write passes no loop: one with a waiting
 * request looks at the replica by itself. */
SERVER_TEST(a_stale_read_begins_after_its_age_was_taken)
{
    struct replica_operation *put = replica_put_new(&(struct replica_put){"a", 1, "new", 3}, 1);
    struct fixture *f = *test_state;

    f->options.loops = 1;
    start(test_state);
    expect_status(f, "PUT", "/key/a", "old", 200);
    fake_replica_hold(f->replica);
    put->reply = inbox_new();
    replica_send(f->replica, put, put);
    fake_replica_release_when_viewed(f->replica);
    struct http_answer answer = run(f, HTTP_1_1, "GET", "/key/a?level=stale&raw", NULL);
    assert_string_equal(http_header(&answer, "tierkv-applied-index"), "3");
    assert_string_equal(answer.body, "new");
    http_free(&answer);
    fake_replica_release(f->replica);
    assert_ptr_equal(inbox_take(put->reply), &put->item);
    inbox_free(put->reply);
    replica_operation_free(put);
}

SERVER_TEST(a_change_that_a_follower_refuses_was_not_applied)
{
    static const char join[] =
        "{\"id\":\"n1\",\"httpAddr\":\"127.0.0.1:2\",\"raftAddr\":\"127.0.0.1:3\"}";
    struct fixture *f = start(test_state);

    fake_replica_become(f->replica, REPLICA_FOLLOWER, "127.0.0.1:1");
    expect_error(f, "POST", "/transfer", NULL, 307, "not_leader", "not applied");
    expect_error(f, "POST", "/join", join, 307, "not_leader", "not applied");
    expect_error(f, "DELETE", "/members/n1", NULL, 307, "not_leader", "not applied");
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
    fake_replica_answer(f->replica, 0, REPLICA_NO_LEADER);
    expect_error(f, "POST", "/transfer", NULL, 503, "no_leader", "not applied");
    /* The replica knows the leader already, but not yet its address. What it gives back late may
     * have been begun, but for a transfer. */
    fake_replica_answer(f->replica, 0, REPLICA_NOT_LEADER);
    expect_error(f, "POST", "/transfer", NULL, 503, "no_leader", "not applied");
    expect_error(f, "POST", "/join", join, 503, "no_leader", "unknown");
}

SERVER_TEST(each_result_of_the_replica_has_its_status)
{
    static const struct {
        int error;
        long status;
        const char *code, *outcome;
    } cases[] = {
        {REPLICA_NO_LEADER, 503, "no_leader", "not applied"},
        {REPLICA_BUSY, 503, "busy", "not applied"},
        {REPLICA_UNKNOWN, 503, "leadership_lost", "unknown"},
        {REPLICA_TOO_LARGE, 413, "too_large", "not applied"},
        {REPLICA_NO_SPACE, 507, "no_space", "not applied"},
        {REPLICA_SHUTDOWN, 503, "shutting_down", "not applied"},
        {REPLICA_STOPPED, 503, "stopped", "unknown"},
        {REPLICA_NO_MEMORY, 503, "unavailable", "not applied"},
    };
    struct fixture *f = start(test_state);

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        fake_replica_answer(f->replica, 0, cases[i].error);
        expect_error(f, "PUT", "/key/a", "1", cases[i].status, cases[i].code, cases[i].outcome);
        expect_error(f, "GET", "/key/a?level=consistent", NULL, cases[i].status, cases[i].code,
                     NULL);
        fake_replica_answer(f->replica, cases[i].error, 0);
        expect_error(f, "DELETE", "/key/a", NULL, cases[i].status, cases[i].code, cases[i].outcome);
        expect_error(f, "GET", "/key/a?level=consistent", NULL, cases[i].status, cases[i].code,
                     NULL);
    }
    fake_replica_answer(f->replica, 0, 0);
    expect_error(f, "GET", "/key/a?level=consistent", NULL, 404, "not_found", NULL);
}

SERVER_TEST(a_join_is_answered_when_the_replica_is_done)
{
    static const char body[] =
        "{\"id\":\"n1\",\"httpAddr\":\"127.0.0.1:2\",\"raftAddr\":\"127.0.0.1:3\"}";
    static char large[70000];
    struct fixture *f = start(test_state);

    expect_body(f, "/livez", "ok\n", 3);
    expect_status(f, "POST", "/join", body, 200);
    expect_error(f, "POST", "/join", "{}", 400, "invalid_body", NULL);
    expect_error(f, "POST", "/join", "{\"id\":\"a b\",\"httpAddr\":\"h:2\",\"raftAddr\":\"h:3\"}",
                 400, "invalid_body", NULL);
    memset(large, ' ', sizeof(large) - 1);
    expect_error(f, "POST", "/join", large, 413, "body_too_large", NULL);
    fake_replica_answer(f->replica, 0, REPLICA_CONFLICT);
    expect_error(f, "POST", "/join", body, 409, "conflict", NULL);
    fake_replica_answer(f->replica, 0, REPLICA_UNREACHABLE);
    expect_error(f, "POST", "/join", body, 503, "unavailable", "unknown");
}

/* ---- Waiting ---- */

SERVER_TEST(a_request_that_waits_too_long_is_answered_without_a_result)
{
    struct fixture *f = *test_state;

    f->options.request_timeout_ms = 100;
    start(test_state);
    fake_replica_hold(f->replica);
    expect_error(f, "PUT", "/key/a", "1", 503, "timeout", "unknown");
    expect_error(f, "GET", "/key/a?level=consistent", NULL, 503, "timeout", NULL);
    fake_replica_wait_held(f->replica, 4);
    fake_replica_release(f->replica);
    expect_body(f, "/key/a?raw", "1", 1);
}

SERVER_TEST(a_join_may_take_longer_than_other_requests)
{
    static const char join[] =
        "POST /join HTTP/1.1\r\nhost: x\r\ncontent-length: 62\r\n\r\n"
        "{\"id\":\"n1\",\"httpAddr\":\"127.0.0.1:2\",\"raftAddr\":\"127.0.0.1:3\"} ";
    struct fixture *f = *test_state;

    f->options.request_timeout_ms = 50;
    start(test_state);
    fake_replica_hold(f->replica);
    int fd = raw_connect(f->address);
    raw_send(fd, join, sizeof(join) - 1);
    fake_replica_wait_held(f->replica, 1);
    expect_error(f, "PUT", "/key/a", "1", 503, "timeout", "unknown");
    fake_replica_release(f->replica);
    char *answer = raw_read_until(fd, "\"joined\":true}\n");
    assert_non_null(strstr(answer, "HTTP/1.1 200 OK"));
    free(answer);
    close(fd);
}

SERVER_TEST(beyond_the_bound_requests_are_refused_but_not_those_that_memory_answers)
{
    static const char put[] = "PUT /key/a HTTP/1.1\r\nhost: x\r\ncontent-length: 1\r\n\r\n1";
    struct fixture *f = *test_state;
    char *answers[2];
    int fds[2];

    f->options.requests_in_flight_max = 2;
    f->options.loops = 1;
    start(test_state);
    expect_status(f, "PUT", "/key/hot", "1", 200);
    fake_replica_hold(f->replica);
    for (size_t i = 0; i < 2; i++) {
        fds[i] = raw_connect(f->address);
        raw_send(fds[i], put, sizeof(put) - 1);
    }
    fake_replica_wait_held(f->replica, 2);
    expect_error(f, "PUT", "/key/b", "1", 503, "busy", "not applied");
    expect_error(f, "GET", "/key/hot?level=consistent", NULL, 503, "busy", NULL);
    expect_body(f, "/key/hot?raw", "1", 1);
    fake_replica_release(f->replica);
    for (size_t i = 0; i < 2; i++) {
        answers[i] = raw_read_until(fds[i], "{\"revision\":");
        assert_non_null(strstr(answers[i], "200 OK"));
        free(answers[i]);
        close(fds[i]);
    }
    expect_status(f, "PUT", "/key/b", "1", 200);
}

SERVER_TEST(an_address_that_cannot_be_bound_is_named)
{
    static const char *const addresses[] = {"nothing", "192.0.2.1:0", "127.0.0.1:99999"};
    struct fixture *f = *test_state;

    for (size_t i = 0; i < 3; i++) {
        char error[256] = "";
        f->options.listen = addresses[i];
        assert_int_not_equal(front_server_start(&f->options, &f->server, error, sizeof(error)), 0);
        assert_non_null(strstr(error, addresses[i]));
    }
}
