/* GET and DELETE /key?prefix=P: order, pages, delimiters and refusals. */
#include "unit/front/server_fixture.h"

/* Gets a list and compares a member of the answer: its compact JSON text. */
static json_t *list_get(struct fixture *f, const char *path)
{
    struct http_answer answer = run(f, HTTP_2, "GET", path, NULL);
    json_t *object = json_loads(answer.body, 0, NULL);

    if (answer.status != 200 || object == NULL) {
        fail_msg("%s: %ld %s", path, answer.status, answer.body);
    }
    http_free(&answer);
    return object;
}

static void add_text(char *out, const char *text)
{
    strcat(out, text != NULL ? text : "?");
    strcat(out, " ");
}

/* The keys and the prefixes of an answer, in one line. */
static void names_of(const json_t *object, char out[1024])
{
    const json_t *row;
    size_t i;

    out[0] = '\0';
    json_array_foreach(json_object_get(object, "keys"), i, row)
    {
        add_text(out, json_string_value(json_object_get(row, "key")));
    }
    strcat(out, "| ");
    json_array_foreach(json_object_get(object, "prefixes"), i, row)
    {
        add_text(out, json_string_value(row));
    }
}

static void expect_names(struct fixture *f, const char *path, const char *names)
{
    char found[1024];
    json_t *object = list_get(f, path);

    names_of(object, found);
    assert_string_equal(found, names);
    assert_null(json_object_get(object, "next"));
    json_decref(object);
}

static struct fixture *start_with_keys(void **state)
{
    struct fixture *f = start(state);

    expect_status(f, "PUT", "/key/app%2Fa", "1", 200);
    expect_status(f, "POST", "/key",
                  "{\"app/b\":\"2\",\"app/x/1\":\"3\",\"app/x/2\":\"4\",\"app/x/3/y\":\"5\","
                  "\"app/y\":\"6\",\"apq\":\"7\",\"zoo/1\":\"8\"}",
                  200);
    return f;
}

SERVER_TEST(a_list_has_the_keys_of_a_prefix_in_order)
{
    struct fixture *f = start_with_keys(test_state);

    expect_names(f, "/key?prefix=app/x", "app/x/1 app/x/2 app/x/3/y | ");
    expect_names(f, "/key?prefix=", "app/a app/b app/x/1 app/x/2 app/x/3/y app/y apq zoo/1 | ");
    expect_names(f, "/key?prefix=app/x/1&level=consistent", "app/x/1 | ");
    expect_names(f, "/key?prefix=no&level=stale", "| ");
}

SERVER_TEST(rows_say_what_is_known_of_a_key)
{
    struct fixture *f = start_with_keys(test_state);
    struct http_answer answer = run(f, HTTP_1_1, "GET", "/key?prefix=app/a", NULL);

    assert_string_equal(http_header(&answer, "content-type"), "application/json");
    /* Each PUT came over both versions of HTTP. */
    assert_string_equal(answer.body, "{\"revision\":4,\"keys\":[{\"key\":\"app/a\",\"value\":\"1\","
                                     "\"revision\":2,\"created\":1,\"version\":2}]}\n");
    http_free(&answer);
    answer = run(f, HTTP_2, "GET", "/key?prefix=app/a&values=false", NULL);
    assert_string_equal(answer.body, "{\"revision\":4,\"keys\":[{\"key\":\"app/a\","
                                     "\"revision\":2,\"created\":1,\"version\":2}]}\n");
    http_free(&answer);
}

SERVER_TEST(a_delimiter_joins_the_keys_behind_it)
{
    struct fixture *f = start_with_keys(test_state);

    expect_names(f, "/key?prefix=app/&delimiter=/", "app/a app/b app/y | app/x/ ");
    expect_names(f, "/key?prefix=&delimiter=/", "apq | app/ zoo/ ");
    expect_names(f, "/key?prefix=app/x/&delimiter=/&values=false", "app/x/1 app/x/2 | app/x/3/ ");
}

/* Reads the whole list with this limit. */
static void expect_pages(struct fixture *f, const char *query, unsigned limit, const char *names)
{
    char path[1200], found[1024], all[1024] = "", prefixes[1024] = "";

    snprintf(path, sizeof(path), "/key?%s&limit=%u", query, limit);
    for (unsigned pages = 0; path[0] != '\0'; pages++) {
        json_t *object = list_get(f, path);
        const char *next = json_string_value(json_object_get(object, "next"));
        assert_true(pages < 20);
        assert_true(json_array_size(json_object_get(object, "keys")) +
                        json_array_size(json_object_get(object, "prefixes")) <=
                    limit);
        names_of(object, found);
        char *bar = strchr(found, '|');
        strcat(prefixes, bar + 2);
        *bar = '\0';
        strcat(all, found);
        path[0] = '\0';
        if (next != NULL) {
            snprintf(path, sizeof(path), "/key?next=%s", next);
        }
        json_decref(object);
    }
    strcat(all, "| ");
    strcat(all, prefixes);
    assert_string_equal(all, names);
}

SERVER_TEST(pages_together_are_the_whole_list)
{
    struct fixture *f = start_with_keys(test_state);

    for (unsigned limit = 1; limit < 10; limit++) {
        expect_pages(f, "prefix=app/", limit, "app/a app/b app/x/1 app/x/2 app/x/3/y app/y | ");
        expect_pages(f, "prefix=app/&delimiter=/", limit, "app/a app/b app/y | app/x/ ");
        expect_pages(f, "prefix=&delimiter=/&values=false", limit, "apq | app/ zoo/ ");
    }
}

SERVER_TEST(large_lists_come_in_several_answers)
{
    struct fixture *f = *test_state;
    static char body[1100000];
    size_t n = 0, keys = 0;

    f->options.max_value_bytes = f->options.max_body_bytes = 2 << 20;
    start(test_state);
    memset(body, 'x', sizeof(body) - 1);
    for (; n < 6; n++) {
        char path[32];
        snprintf(path, sizeof(path), "/key/large%zu", n);
        expect_status(f, "PUT", path, body, 200);
    }
    char path[1200] = "/key?prefix=large";
    for (n = 0; path[0] != '\0'; n++) {
        json_t *object = list_get(f, path);
        const char *next = json_string_value(json_object_get(object, "next"));
        keys += json_array_size(json_object_get(object, "keys"));
        path[0] = '\0';
        if (next != NULL) {
            snprintf(path, sizeof(path), "/key?next=%s", next);
        }
        json_decref(object);
    }
    assert_int_equal(keys, 6);
    assert_int_equal(n, 2);
}

SERVER_TEST(bytes_that_are_no_text_come_in_base64)
{
    struct fixture *f = start(test_state);
    struct http_answer answer;

    expect_status(f, "PUT", "/key/%FF%FE", "1", 200);
    expect_status(f, "PUT", "/key/%FF%2Fa", "1", 200);
    answer = run(f, HTTP_2, "GET", "/key?prefix=%FF%FE&values=false", NULL);
    assert_non_null(strstr(answer.body, "{\"key_base64\":\"//4=\""));
    http_free(&answer);
    answer = run(f, HTTP_2, "GET", "/key?prefix=%FF&delimiter=/", NULL);
    assert_non_null(strstr(answer.body, "\"prefixes\":[{\"key_base64\":\"/y8=\"}]"));
    http_free(&answer);
}

SERVER_TEST(head_tells_the_length)
{
    struct fixture *f = start_with_keys(test_state);
    struct http_answer get = run(f, HTTP_1_1, "GET", "/key?prefix=app&values=false", NULL);
    struct http_answer head = run(f, HTTP_1_1, "HEAD", "/key?prefix=app&values=false", NULL);

    assert_int_equal(head.status, 200);
    assert_int_equal(head.body_len, 0);
    assert_int_equal(strtoul(http_header(&head, "content-length"), NULL, 10), get.body_len);
    http_free(&get);
    http_free(&head);
}

static void expect_message(struct fixture *f, const char *method, const char *path,
                           const char *message)
{
    struct http_answer answer = run(f, HTTP_1_1, method, path, NULL);

    if (answer.status != 400 || strstr(answer.body, message) == NULL) {
        fail_msg("%s %s: %ld %s", method, path, answer.status, answer.body);
    }
    http_free(&answer);
}

/* Each method names its own parameters. */
SERVER_TEST(what_is_not_allowed_is_refused)
{
    struct fixture *f = start_with_keys(test_state);

    expect_message(f, "GET", "/key", "name a prefix");
    expect_message(f, "DELETE", "/key", "name a prefix");
    expect_message(f, "GET", "/key?prefix=a&next=b", "without prefix");
    expect_message(f, "GET", "/key?prefix=a&all=true", "known are prefix, start, next");
    expect_message(f, "DELETE", "/key?prefix=a&dry_run", "known are prefix and all");
    expect_error(f, "GET", "/key?limit=5", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/key?prefix=a&next=b", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/key?prefix=a&limit=10001", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/key?prefix=a&sort=down", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/key?next=AAAA", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/key?next=***", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/key?prefix=a&revision=99", NULL, 400, "future_revision", NULL);
    expect_error(f, "DELETE", "/key?prefix=", NULL, 400, "invalid_query", "not applied");
    expect_error(f, "DELETE", "/key?prefix=a&limit=1", NULL, 400, "invalid_query", "not applied");
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "127.0.0.1:9");
    expect_status(f, "GET", "/key?prefix=a", NULL, 307);
    expect_status(f, "GET", "/key?prefix=a&level=stale", NULL, 200);
}
