/* Conditions of PUT and DELETE, and POST /txn. */
#include "unit/front/server_fixture.h"

#include "unit/front/raw_client.h"

#include <unistd.h>

/* Sends a request with up to two header fields. Expects the status, and a part of the body. */
static void expect_with(struct fixture *f, const char *method, const char *path, const char *field,
                        const char *body, long status, const char *part)
{
    struct http_answer answer;

    http_run(&(struct http_request){.method = method,
                                    .address = f->address,
                                    .path = path,
                                    .body = body,
                                    .headers = {field},
                                    .version = HTTP_2},
             &answer);
    if (answer.status != status || strstr(answer.body, part) == NULL) {
        fail_msg("%s %s %s: %ld %s", method, path, field != NULL ? field : "", answer.status,
                 answer.body);
    }
    http_free(&answer);
}

static void txn(struct fixture *f, const char *body, long status, const char *part)
{
    expect_with(f, "POST", "/txn", NULL, body, status, part);
}

TEST_WITH(a_write_happens_only_if_its_condition_holds, set_up, tear_down)
{
    struct fixture *f = start(test_state);

    expect_with(f, "PUT", "/key/a", "If-None-Match: *", "1", 200, "{\"revision\":1}");
    expect_with(f, "PUT", "/key/a", "If-None-Match: *", "2", 412, "the key exists");
    expect_with(f, "PUT", "/key/a", "If-Match: \"9\"", "2", 412, "another revision");
    expect_with(f, "PUT", "/key/a", "If-Match: W/\"1\"", "2", 412, "a weak ETag");
    expect_with(f, "PUT", "/key/a", "If-Match: \"1\"", "2", 200, "{\"revision\":2}");
    expect_with(f, "PUT", "/key/a", "If-Match: 2", "3", 200, "{\"revision\":3}");
    expect_with(f, "PUT", "/key/a", "If-None-Match: \"3\"", "4", 412, "\"changed\"");
    expect_with(f, "PUT", "/key/a", "If-Match: \"3\", \"4\"", "4", 400, "one ETag");
    expect_with(f, "PUT", "/key/no", "If-Match: *", "4", 412, "does not exist");
    expect_with(f, "DELETE", "/key/a", "If-Match: \"2\"", NULL, 412, "\"changed\"");
    expect_with(f, "DELETE", "/key/a?dry_run", "If-Match: \"3\"", NULL, 200, "\"revision\":3");
    expect_with(f, "DELETE", "/key/a", "If-Match: \"3\"", NULL, 200, "{\"revision\":4}");
}

/* If-None-Match holds for every other ETag. So a mistake in it must not let the write through. */
TEST_WITH(a_condition_that_is_not_understood_is_refused, set_up, tear_down)
{
    struct fixture *f = start(test_state);
    static const char *const faulty[] = {"If-None-Match: \"*\"",  "If-None-Match: \"abc\"",
                                         "If-None-Match: \"1x\"", "If-None-Match: -1",
                                         "If-Match: \"*\"",       "If-Match: \"\""};

    expect_with(f, "PUT", "/key/a", NULL, "kept", 200, "{\"revision\":1}");
    for (size_t i = 0; i < sizeof(faulty) / sizeof(faulty[0]); i++) {
        expect_with(f, "PUT", "/key/a", faulty[i], "x", 400, "one ETag");
    }
    /* A proxy that packs answers makes ETags weak. */
    expect_with(f, "PUT", "/key/a", "If-None-Match: W/\"1\"", "x", 412, "\"changed\"");
    static const char twice[] = "PUT /key/a HTTP/1.1\r\nhost: x\r\nif-none-match: 9\r\n"
                                "if-none-match: *\r\ncontent-length: 1\r\n\r\nx";
    int fd = raw_connect(f->address);
    raw_send(fd, twice, sizeof(twice) - 1);
    free(raw_read_until(fd, "one ETag"));
    close(fd);
    expect_with(f, "GET", "/key/a", NULL, NULL, 200, "kept");
    expect_with(f, "DELETE", "/key/a?ttl=5s", NULL, NULL, 400, "belong to a PUT");
}

TEST_WITH(a_refusal_names_the_present_etag, set_up, tear_down)
{
    struct fixture *f = start(test_state);
    struct http_answer answer;

    expect_status(f, "PUT", "/key/a", "1", 200);
    http_run(&(struct http_request){.method = "PUT",
                                    .address = f->address,
                                    .path = "/key/a",
                                    .body = "x",
                                    .headers = {"If-Match: \"7\""}},
             &answer);
    assert_int_equal(answer.status, 412);
    assert_string_equal(http_header(&answer, "etag"), "\"2\"");
    http_free(&answer);
}

TEST_WITH(a_repeated_request_is_carried_out_once, set_up, tear_down)
{
    struct fixture *f = start(test_state);

    for (int i = 0; i < 3; i++) {
        expect_with(f, "PUT", "/key/a", "Idempotency-Key: first", "x", 200, "{\"revision\":1}");
    }
    expect_with(f, "PUT", "/key/a", "Idempotency-Key: second", "y", 200, "{\"revision\":2}");
    for (int i = 0; i < 2; i++) {
        expect_with(f, "POST", "/key", "Idempotency-Key: all", "{\"b\":1,\"c\":2}", 200,
                    "{\"revision\":3}");
    }
    expect_with(f, "PUT", "/key/a", "Idempotency-Key: first", "x", 200, "{\"revision\":1}");
    expect_with(f, "GET", "/key/a", NULL, NULL, 200, "\"y\"");
}

TEST_WITH(a_repetition_gets_its_answer_whatever_its_author_and_note, set_up, tear_down)
{
    static const struct {
        const char *method, *path, *body;
        long status;
        const char *part;
    } writes[] = {
        {"DELETE", "/key?prefix=p/", NULL, 200, "\"deleted\":2"},
        {"POST", "/txn", "{\"then\":[{\"delete\":\"p/1\"},{\"delete\":\"none\"}]}", 200,
         "[{\"existed\":true},{\"existed\":false}]"},
        {"PATCH", "/key/none", "{}", 404, "not_found"},
        {"PUT", "/key/p/1?locked=none&token=1", "1", 412, "lock_lost"},
    };
    struct fixture *f = start(test_state);
    struct http_answer answers[2];

    for (size_t i = 0; i < 2 * sizeof(writes) / sizeof(writes[0]); i++) {
        expect_with(f, "POST", "/key", NULL, "{\"p/1\":1,\"p/2\":2}", 200, "revision");
        for (size_t k = 0; k < 2; k++) {
            const bool has_note = k == i % 2;
            http_run(&(struct http_request){.method = writes[i / 2].method,
                                            .address = f->address,
                                            .path = writes[i / 2].path,
                                            .body = writes[i / 2].body,
                                            .headers = {i % 2 ? "Idempotency-Key: 1"
                                                              : "Idempotency-Key: 0",
                                                        has_note ? "tierkv-by: ann" : NULL,
                                                        has_note ? "tierkv-note: why" : NULL},
                                            .version = HTTP_2},
                     &answers[k]);
            assert_int_equal(answers[k].status, writes[i / 2].status);
        }
        assert_non_null(strstr(answers[0].body, writes[i / 2].part));
        assert_string_equal(answers[1].body, answers[0].body);
        http_free(&answers[0]);
        http_free(&answers[1]);
    }
}

TEST_WITH(one_id_for_different_requests_loses_none, set_up, tear_down)
{
    struct fixture *f = start(test_state);
    static const char id[] = "Idempotency-Key: deployment 7";

    expect_with(f, "PUT", "/key/a?dry_run", id, "1", 200, "{\"revision\":0}");
    expect_with(f, "PUT", "/key/a", id, "1", 200, "{\"revision\":1}");
    expect_with(f, "PUT", "/key/b", id, "1", 200, "{\"revision\":2}");
    expect_with(f, "PUT", "/key/b", id, "2", 200, "{\"revision\":3}");
    expect_with(f, "DELETE", "/key/a", id, NULL, 200, "{\"revision\":4}");
    expect_with(f, "PUT", "/key/a", id, "1", 200, "{\"revision\":1}");
    expect_with(f, "GET", "/key/a", NULL, NULL, 404, "not_found");
}

TEST_WITH(changes_happen_together_or_not_at_all, set_up, tear_down)
{
    struct fixture *f = start(test_state);

    txn(f,
        "{\"if\":[{\"key\":\"a\",\"exists\":false}],"
        "\"then\":[{\"put\":\"a\",\"value\":\"1\"},{\"put\":\"b\",\"value\":{\"x\": 1.10}}]}",
        200, "{\"revision\":1,\"succeeded\":true,\"results\":[{\"revision\":1},{\"revision\":1}]}");
    txn(f, "{\"if\":[{\"key\":\"a\",\"exists\":false}],\"then\":[{\"delete\":\"b\"}]}", 200,
        "{\"revision\":1,\"succeeded\":false,\"results\":[]}");
    txn(f, "{\"if\":[{\"key\":\"a\",\"revision\":1,\"not\":true}],\"then\":[{\"delete\":\"b\"}]}",
        200, "false");
    txn(f,
        "{\"if\":[{\"key\":\"b\",\"version\":1}],\"then\":[{\"delete\":\"b\"},{\"delete\":\"c\"}]}",
        200, "[{\"existed\":true},{\"existed\":false}]");
    expect_status(f, "GET", "/key/b", NULL, 404);
}

TEST_WITH(values_are_compared_and_branches_chosen, set_up, tear_down)
{
    struct fixture *f = start(test_state);
    static const char body[] =
        "{\"if\":[{\"key\":\"mode\",\"value\":\"blue\"}],"
        "\"then\":[{\"put\":\"mode\",\"value\":\"green\"},{\"get\":\"mode\"}],"
        "\"else\":[{\"get\":\"mode\"},{\"put\":\"mode\",\"value_base64\":\"Ymx1ZQ==\"}]}";

    txn(f, body, 200, "{\"revision\":1,\"succeeded\":false,\"results\":[null,{\"revision\":1}]}");
    txn(f, body, 200,
        "{\"revision\":2,\"succeeded\":true,\"results\":[{\"revision\":2},"
        "{\"key\":\"mode\",\"value\":\"green\",\"revision\":2,\"created\":1,\"version\":2}]}");
    txn(f, "{\"then\":[{\"put\":\"x/1\",\"value\":\"\"},{\"put\":\"x/2\",\"value\":\"\"}]}", 200,
        "3");
    txn(f, "{\"then\":[{\"get\":\"x/1\"},{\"delete\":\"x/\",\"prefix\":true},{\"get\":\"x/1\"}]}",
        200,
        "[{\"key\":\"x/1\",\"value\":\"\",\"revision\":3,\"created\":3,\"version\":1},"
        "{\"deleted\":2},null]");
}

TEST_WITH(a_get_shows_the_changes_before_it, set_up, tear_down)
{
    struct fixture *f = start(test_state);

    expect_with(f, "PUT", "/key/a", NULL, "1", 200, "revision");
    txn(f,
        "{\"then\":[{\"get\":\"a\"},{\"put\":\"a\",\"value\":\"2\",\"flags\":7},{\"get\":\"a\"},"
        "{\"delete\":\"a\"},{\"get\":\"a\"},{\"put\":\"a\",\"value\":\"3\",\"ttl\":\"1h\"},"
        "{\"get\":\"a\"}]}",
        200,
        "[{\"key\":\"a\",\"value\":\"1\",\"revision\":1,\"created\":1,\"version\":1},{\"revision\":"
        "2},"
        "{\"key\":\"a\",\"value\":\"2\",\"revision\":2,\"created\":1,\"version\":2,\"flags\":7},"
        "{\"existed\":true},null,{\"revision\":2},"
        "{\"key\":\"a\",\"value\":\"3\",\"revision\":2,\"created\":2,\"version\":1,\"expires_"
        "ms\":");
}

TEST_WITH(a_transaction_sees_4096_keys, set_up, tear_down)
{
    struct fixture *f = *test_state;

    f->options.max_body_bytes = 1 << 20;
    start(test_state);
    for (int more = 0; more < 2; more++) {
        char *body;
        size_t n;
        FILE *stream = open_memstream(&body, &n);
        fputs("{\"if\":[", stream);
        for (int i = 0; i < 4096; i++) {
            fprintf(stream, "%s{\"key\":\"%d\",\"value\":\"1\",\"not\":true}", i > 0 ? "," : "", i);
        }
        fputs("],\"then\":[", stream);
        for (int i = 1; i < 4096; i++) {
            fprintf(stream, "{\"get\":\"%d\"},", i + more);
        }
        fputs("{\"put\":\"a\",\"value\":\"\"}]}", stream);
        fclose(stream);
        txn(f, body, more ? 413 : 200, more ? "4096 different keys" : "\"succeeded\":true");
        free(body);
    }
}

TEST_WITH(a_faulty_transaction_is_refused_with_the_place, set_up, tear_down)
{
    struct fixture *f = start(test_state);

    txn(f, "{}", 400, "nothing to do");
    txn(f, "[]", 400, "error");
    txn(f, "{\"then\":{}}", 400, "then: must be an array");
    txn(f, "{\"then\":[{\"get\":\"a\"},{\"put\":\"a\"}]}", 400, "then[1]: a put needs a value");
    txn(f, "{\"then\":[{\"get\":\"a\"},{\"put\":\"a\"}]}", 400, "\"place\":\"then[1]\"");
    txn(f, "{\"then\":[{\"put\":\"a\",\"put_base64\":\"YQ==\",\"value\":\"1\"}]}", 400, "twice");
    txn(f, "{\"then\":[{\"put\":\"\",\"value\":\"\"}]}", 400, "then[0]: a key has 1 to 2048 bytes");
    txn(f, "{\"then\":[{\"put\":\"a\",\"value\":null}]}", 400, "then[0]: value must not be null");
    txn(f, "{\"then\":[{\"put\":5,\"value\":\"1\"}]}", 400, "then[0]: put must be a text");
    txn(f, "{\"then\":[{\"put\":\"a\",\"vlaue\":\"\"}]}", 400, "unknown member");
    txn(f, "{\"then\":[{\"get\":\"a\",\"prefix\":\"true\",\"limit\":1}]}", 400,
        "then[0]: prefix must be true or false");
    txn(f, "{\"if\":[{\"key\":\"a\",\"prefix\":1,\"unchanged_since\":1}]}", 400,
        "if[0]: prefix must be true or false");
    txn(f, "{\"if\":[{\"key\":\"a\"}]}", 400, "if[0]: a condition has exactly one");
    txn(f, "{\"if\":[{\"key\":\"a\",\"revision\":-1}]}", 400, "if[0]: revision must be");
    txn(f, "{\"if\":[{\"key\":\"a\",\"exists\":1}]}", 400, "if[0]: exists must be true or false");
    txn(f, "{\"then\":[{\"put\":\"a\",\"value\":\"1\",\"ttl\":\"soon\"}]}", 400, "then[0]: ttl");
    txn(f, "{\"then\":[{\"put\":\"a\",\"value\":\"1\",\"ttl\":0}]}", 400, "then[0]: ttl");
    txn(f, "{\"then\":[{\"put\":\"a\",\"value\":\"1\",\"ttl\":60}]}", 200, "succeeded");
    txn(f, "{\"then\":[{\"put\":\"a\",\"value\":\"1\",\"lease\":5}]}", 404, "no_such_lease");
    expect_with(f, "GET", "/txn", NULL, NULL, 405, "use POST");
}

TEST_WITH(a_list_can_be_posted_back, set_up, tear_down)
{
    struct fixture *f = start(test_state);

    expect_with(f, "POST", "/key?rows", NULL,
                "{\"revision\":120,\"keys\":[{\"key\":\"a\",\"value\":\"1\",\"revision\":7,"
                "\"created\":7,\"version\":1,\"flags\":9},{\"key_base64\":\"/"
                "w==\",\"value_base64\":\"/wA=\"}]}",
                200, "{\"revision\":1}");
    expect_with(f, "GET", "/key/a?meta", NULL, NULL, 200,
                "\"value\":\"1\",\"revision\":1,\"created\":1,\"version\":1,\"flags\":9}");
    expect_with(f, "GET", "/key/%ff?meta", NULL, NULL, 200, "\"value_base64\":\"/wA=\"");
    expect_with(f, "POST", "/key?rows", NULL, "{\"keys\":[{\"key\":\"a\"}]}", 400, "keys[0]");
    expect_with(f, "POST", "/key?rows", NULL, "{\"a\":\"1\"}", 400, "no rows");
    /* Without the parameter the body is a set of keys, whatever they are called. */
    expect_with(f, "POST", "/key", NULL, "{\"keys\":[]}", 200, "revision");
    expect_with(f, "GET", "/key/keys", NULL, NULL, 200, "[]");
}

/* The key changes each time between the look at it and the command. */
TEST_WITH(a_transaction_whose_keys_change_is_worked_out_again, set_up, tear_down)
{
    struct fixture *f = start(test_state);
    struct http_answer answer;

    expect_status(f, "PUT", "/key/n", "1", 200);
    fake_replica_hold(f->replica);
    int fd = raw_connect(f->address);
    static const char body[] = "{\"if\":[{\"key\":\"n\",\"value\":\"1\"}],"
                               "\"then\":[{\"put\":\"n\",\"value\":\"3\"}],"
                               "\"else\":[{\"get\":\"n\"}]}";
    char request[512];
    int n = snprintf(request, sizeof(request),
                     "POST /txn HTTP/1.1\r\nhost: x\r\ncontent-length: %zu\r\n\r\n%s", strlen(body),
                     body);
    raw_send(fd, request, (size_t)n);
    fake_replica_wait_held(f->replica, 1);
    /* The newest operation is carried out first */
    static const char put[] = "PUT /key/n HTTP/1.1\r\nhost: x\r\ncontent-length: 1\r\n\r\n2";
    int other = raw_connect(f->address);
    raw_send(other, put, sizeof(put) - 1);
    fake_replica_wait_held(f->replica, 2);
    fake_replica_release(f->replica);
    char *text = raw_read_until(fd, "results");
    assert_non_null(strstr(text, "\"succeeded\":false"));
    free(text);
    close(fd);
    close(other);
    answer = run(f, HTTP_1_1, "GET", "/key/n?raw", NULL);
    assert_string_equal(answer.body, "2");
    http_free(&answer);
}
