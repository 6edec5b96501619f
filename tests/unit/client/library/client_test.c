/* libtierkv against scripted servers: what each call sends, and what it makes of the answer. */
#include "client/library/endpoint.h"
#include "unit/client/library/story.h"

#include <jansson.h>
#include <stdlib.h>

TEST(get_returns_the_bytes_and_the_revision)
{
    struct story story = {.answers = {{.status = 200,
                                       .body = "a\0b\xff",
                                       .body_len = 4,
                                       .header = "etag",
                                       .header_value = "\"18446744073709551615\""}},
                          .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    void *value;
    size_t length;
    uint64_t revision;

    assert_int_equal(
        tierkv_get(client, "k", 1, TIERKV_LEVEL_CONSISTENT, &value, &length, &revision), 0);
    assert_int_equal(length, 4);
    assert_memory_equal(value, "a\0b\xff", 4);
    assert_true(revision == UINT64_MAX);
    free(value);
    assert_string_equal(story.last.method, "GET");
    assert_string_equal(story.last.path, "/key/k?raw&level=consistent");
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(an_empty_value_is_a_value)
{
    struct story story = {.answers = {{.status = 200, .header = "etag", .header_value = "\"7\""}},
                          .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    void *value = NULL;
    size_t length = 9;

    assert_int_equal(tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &length, NULL), 0);
    assert_non_null(value);
    assert_int_equal(length, 0);
    free(value);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(keys_of_any_bytes_are_sent_encoded_and_otherwise_untouched)
{
    struct story story = {.answers = {done}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    static const char key[] = "a/../b//%2F?#\0\xff\xc3\xa4 +";
    uint64_t revision = 0;

    assert_int_equal(tierkv_put(client, key, sizeof(key) - 1, "v", 1, &revision), 0);
    assert_true(revision == 42);
    assert_string_equal(story.last.path, "/key/a%2F%2E%2E%2Fb%2F%2F%252F%3F%23%00%FF%C3%A4%20%2B");
    assert_int_equal(tierkv_delete(client, ".", 1, NULL), 0);
    assert_string_equal(story.last.path, "/key/%2E");
    assert_string_equal(story.last.method, "DELETE");
    tierkv_client_close(client);
    stub_stop(stub);
}

/* Ignores the first try of each write, and wants its id again. */
static void second_try_take(void *context, const struct stub_request *request,
                            struct stub_answer *answer)
{
    struct stub_request *first = context;
    const bool is_same = request->once[0] != '\0' && strcmp(request->once, first->once) == 0;

    *answer = request->number % 2 == 1 && !is_same ? unknown
              : is_same                            ? done
                                                   : (struct stub_answer){.status = 409};
    *first = *request;
}

TEST(all_tries_of_a_write_carry_one_id)
{
    struct stub_request first = {0};
    struct stub *stub = stub_start(second_try_take, &first);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    assert_int_equal(tierkv_delete(client, "k", 1, NULL), 0);
    assert_int_equal(stub_requests(stub), 4);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(a_write_whose_id_is_of_no_use_is_not_repeated)
{
    const struct stub_answer full = {.status = 503,
                                     .body = "{\"error\":{\"code\":\"too_many_ids\"}}"};
    const struct stub_answer forgotten = {
        .status = 503,
        .body = "{\"error\":{\"code\":\"result_forgotten\",\"outcome\":\"unknown\"}}"};
    struct story story = {.answers = {full, done, full, unknown, unknown, full, forgotten, done},
                          .n_answers = 8};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);

    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), 0);
    assert_string_equal(story.last.once, "");
    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(stub_requests(stub), 4);
    assert_int_equal(tierkv_put(client, "k", 1, "v", 1, NULL), TIERKV_OUTCOME_UNKNOWN);
    assert_int_equal(stub_requests(stub), 7);
    assert_string_not_equal(story.last.once, "");
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(keys_out_of_range_are_refused_before_anything_is_sent)
{
    struct story story = {.answers = {done}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    char key[TIERKV_LONG_KEY_BYTES_MAX + 1];

    memset(key, 'k', sizeof(key));
    assert_int_equal(tierkv_put(client, key, 0, "", 0, NULL), TIERKV_INVALID);
    assert_int_equal(tierkv_put(client, key, sizeof(key), "", 0, NULL), TIERKV_INVALID);
    assert_int_equal(stub_requests(stub), 0);
    assert_int_equal(tierkv_put(client, key, sizeof(key) - 1, "", 0, NULL), 0);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(refusals_are_told_apart_and_not_retried)
{
    static const struct {
        int status, error;
    } cases[] = {{400, TIERKV_REFUSED}, {404, TIERKV_NOT_FOUND},   {409, TIERKV_REFUSED},
                 {413, TIERKV_REFUSED}, {507, TIERKV_UNAVAILABLE}, {500, TIERKV_UNAVAILABLE},
                 {302, TIERKV_PROTOCOL}};
    struct story story = {
        .answers = {{.body = "{\"error\":{\"code\":\"c\",\"message\":\"the reason\"}}"}},
        .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    void *value;
    size_t length;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        story.answers[0].status = cases[i].status;
        assert_int_equal(tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &length, NULL),
                         cases[i].error);
        assert_int_equal(stub_requests(stub), i + 1);
        assert_int_equal(tierkv_client_status(client), cases[i].status);
        assert_non_null(strstr(tierkv_client_error_text(client), "the reason"));
    }
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(an_answer_without_a_revision_is_not_understood)
{
    struct story story = {.answers = {{.status = 200, .body = "hello"}}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    void *value;
    size_t length;

    assert_int_equal(tierkv_get(client, "k", 1, TIERKV_LEVEL_DEFAULT, &value, &length, NULL),
                     TIERKV_PROTOCOL);
    assert_int_equal(tierkv_put(client, "k", 1, "", 0, NULL), TIERKV_PROTOCOL);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(join_sends_the_addresses_as_json)
{
    struct story story = {.answers = {{.status = 200, .body = "{}"}}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    const char *id, *http, *raft, *incarnation;

    assert_int_equal(tierkv_join(client, &(struct tierkv_node){.name = "n\"2",
                                                               .http_address = "h:1",
                                                               .raft_address = "r:2",
                                                               .incarnation = 0xabcdef0123456789}),
                     0);
    assert_string_equal(story.last.method, "POST");
    assert_string_equal(story.last.path, "/join");
    json_t *root = json_loads(story.last.body, 0, NULL);
    assert_int_equal(json_unpack(root, "{s:s,s:s,s:s,s:s}", "id", &id, "httpAddr", &http,
                                 "raftAddr", &raft, "incarnation", &incarnation),
                     0);
    assert_string_equal(id, "n\"2");
    assert_string_equal(http, "h:1");
    assert_string_equal(raft, "r:2");
    assert_string_equal(incarnation, "abcdef0123456789");
    json_decref(root);
    assert_string_equal(tierkv_client_change(client), "{}");
    assert_int_equal(tierkv_member_remove(client, "no name", 0), TIERKV_INVALID);
    assert_string_equal(tierkv_client_change(client), "");
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(status_and_members_come_as_the_server_wrote_them)
{
    struct story story = {.answers = {{.status = 200, .body = "{\"x\": 1}\n"}}, .n_answers = 1};
    struct stub *stub = stub_start(tell, &story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    char *text;

    assert_int_equal(tierkv_status(client, &text), 0);
    assert_string_equal(text, "{\"x\": 1}\n");
    assert_string_equal(story.last.path, "/status");
    free(text);
    assert_int_equal(tierkv_members(client, &text), 0);
    assert_string_equal(story.last.path, "/members");
    free(text);
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(only_paths_that_a_proxy_might_clean_hide_their_slashes)
{
    static const char *const cases[][3] = {
        {"/key/", "/app/db", "/key/%2Fapp%2Fdb"},
        {"/key/", "a//b", "/key/a%2F%2Fb"},
        {"/lock/", "a/", "/lock/a%2F"},
        {"/key/", "a/./b", "/key/a%2F%2E%2Fb"},
        {"/key/", "a/..", "/key/a%2F%2E%2E"},
        {"/key/", ".a/.../b.c", "/key/.a/.../b.c"},
        {"/key?prefix=", "/a//", "/key?prefix=/a//"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *target = endpoint_key_target(cases[i][0], cases[i][1], strlen(cases[i][1]), "");
        assert_string_equal(target, cases[i][2]);
        free(target);
    }
}

TEST(endpoint_lists_are_checked)
{
    static const char *const bad[] = {"",      ",",     "a:1,",  "a:99999", "ftp://a:1",
                                      "a:1/x", "u@a:1", "a:1?x", "a b:1",   "[::1:1"};
    struct endpoints endpoints;

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(endpoints_parse(bad[i], ENDPOINT_DEFAULT_PLAIN, ENDPOINT_PORT, &endpoints),
                         TIERKV_INVALID);
    }
    assert_int_equal(endpoints_parse("a:1, http://b/ ,[::1]:3", ENDPOINT_DEFAULT_PLAIN,
                                     ENDPOINT_PORT, &endpoints),
                     0);
    assert_int_equal(endpoints.n, 3);
    assert_string_equal(endpoints.texts[0], "a:1");
    assert_string_equal(endpoints.texts[1], "b:8091");
    assert_string_equal(endpoints.texts[2], "[::1]:3");
    endpoints_free(&endpoints);
    assert_int_equal(endpoints_parse("a:1,http://b:2,https://c", ENDPOINT_DEFAULT_TLS,
                                     ENDPOINT_PORT, &endpoints),
                     0);
    assert_string_equal(endpoints.texts[0], "https://a:1");
    assert_string_equal(endpoints.texts[1], "b:2");
    assert_string_equal(endpoints.texts[2], "https://c:8091");
    endpoints_free(&endpoints);
}
