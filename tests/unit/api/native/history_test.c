/* GET /history/K over a history that the test makes up. */
#include "unit/front/server_fixture.h"

#include "lib/wait.h"

#define TIME_MS 1798016523004 /* 2026-12-23T09:02:03.004Z */
#define OLDEST  4

/* What the last query asked for. */
static struct replica_history asked;

static void version_add(struct history_versions *found, struct history_version version,
                        const char *value, size_t value_len)
{
    found->versions = realloc(found->versions, (found->n + 1) * sizeof(version));
    assert_non_null(found->versions);
    version.value_len = value_len;
    version.value = malloc(value_len + 1);
    assert_non_null(version.value);
    memcpy(version.value, value, value_len);
    found->versions[found->n++] = version;
}

static void find_nothing(struct replica_history *history)
{
    asked = *history;
    history->versions.oldest = OLDEST;
}

static void find_three(struct replica_history *history)
{
    struct history_versions *found = &history->versions;

    find_nothing(history);
    version_add(found, (struct history_version){.revision = 120, .time_ms = TIME_MS}, "a\n\"b\"",
                5);
    version_add(found,
                (struct history_version){.revision = 98, .time_ms = TIME_MS, .deleted = true}, "",
                0);
    version_add(found,
                (struct history_version){
                    .revision = 7,
                    .time_ms = TIME_MS + 1000,
                    .created = 3,
                    .version = 2,
                    .flags = 5,
                    .expires_ms = 6,
                    .claims = {.lease = 8, .holder = 9, .lock_index = 1, .lock_token = 7}},
                "\xff\0", 2);
}

static struct fixture *start_with(void **state, void (*find)(struct replica_history *history))
{
    struct fixture *f = start(state);

    fake_replica_history(f->replica, find);
    return f;
}

static void expect_text(struct fixture *f, const char *path, const char *wanted)
{
    expect_body(f, path, wanted, strlen(wanted));
}

SERVER_TEST(versions_come_newest_first_with_what_is_known_of_them)
{
    struct fixture *f = start_with(test_state, find_three);

    expect_text(
        f, "/history/app/a",
        "{\"key\":\"app/a\",\"versions\":["
        "{\"revision\":120,\"time\":\"2026-12-23T09:02:03.004Z\",\"value\":\"a\\n\\\"b\\\"\"},"
        "{\"revision\":98,\"time\":\"2026-12-23T09:02:03.004Z\",\"deleted\":true},"
        "{\"revision\":7,\"time\":\"2026-12-23T09:02:04.004Z\",\"created\":3,\"version\":2,"
        "\"flags\":5,\"expires_ms\":6,\"lease\":\"8\",\"lock\":{\"lease\":\"9\",\"token\":7},"
        "\"value_base64\":\"/wA=\"}],\"oldest\":4}\n");
    assert_int_equal(asked.key_len, 5);
    assert_memory_equal(asked.key, "app/a", 5);
    assert_int_equal(asked.n_max, 100);
    assert_true(asked.before == UINT64_MAX);
    assert_int_equal(asked.bytes_max, 4 << 20);
}

SERVER_TEST(a_key_that_is_no_text_is_answered_in_base64)
{
    struct fixture *f = start_with(test_state, find_three);
    struct http_answer answer = run(f, HTTP_2, "GET", "/history/%ff%00", NULL);

    assert_non_null(strstr(answer.body, "{\"key_base64\":\"/wA=\",\"versions\":[{"));
    http_free(&answer);
}

static void find_more(struct replica_history *history)
{
    find_three(history);
    history->versions.more = true;
}

SERVER_TEST(the_next_page_begins_where_this_one_ends)
{
    struct fixture *f = start_with(test_state, find_more);
    struct http_answer answer = run(f, HTTP_1_1, "GET", "/history/a?limit=3&before=121", NULL);

    assert_non_null(strstr(answer.body, "],\"next\":7,\"oldest\":4}\n"));
    assert_int_equal(asked.n_max, 3);
    assert_int_equal(asked.before, 121);
    http_free(&answer);
}

/* The key is there, but its last change is older than the history. */
SERVER_TEST(the_engine_has_the_version_from_before_the_history)
{
    struct fixture *f = start_with(test_state, find_nothing);

    expect_status(f, "PUT", "/key/a", "old", 200); /* Sends it twice */
    struct http_answer head = run(f, HTTP_1_1, "HEAD", "/key/a", NULL);
    unsigned long revision = strtoul(http_header(&head, "etag") + 1, NULL, 10);
    char wanted[200], path[64];
    snprintf(wanted, sizeof(wanted),
             "{\"key\":\"a\",\"versions\":[{\"revision\":%lu,\"created\":%lu,\"version\":2,"
             "\"value\":\"old\"}],\"oldest\":4}\n",
             revision, revision - 1);
    expect_text(f, "/history/a", wanted);
    snprintf(path, sizeof(path), "/history/a?before=%lu", revision + 1);
    expect_text(f, path, wanted);
    snprintf(path, sizeof(path), "/history/a?before=%lu", revision);
    expect_text(f, path, "{\"key\":\"a\",\"versions\":[],\"oldest\":4}\n");
    http_free(&head);
}

/* The first answer is from before the key's last two changes. */
static void find_late(struct replica_history *history)
{
    const bool is_first = asked.n_max == 0;

    asked = *history;
    history->versions.oldest = 1;
    for (uint64_t revision = 2; revision > 0 && !is_first; revision--) {
        version_add(&history->versions, (struct history_version){.revision = revision}, "v", 1);
    }
}

SERVER_TEST(changes_during_the_request_are_all_listed)
{
    struct fixture *f = start_with(test_state, find_late);

    asked.n_max = 0;
    expect_status(f, "PUT", "/key/a", "v", 200); /* Sends it twice */
    expect_text(f, "/history/a",
                "{\"key\":\"a\",\"versions\":[{\"revision\":2,\"value\":\"v\"},"
                "{\"revision\":1,\"value\":\"v\"}],\"oldest\":1}\n");
    asked.n_max = 0; /* The engine's answer for a key that was just deleted */
    expect_status(f, "GET", "/history/b", NULL, 200);
}

SERVER_TEST(an_unknown_key_is_not_found_since_the_history_began)
{
    struct fixture *f = start_with(test_state, find_nothing);
    struct http_answer answer = run(f, HTTP_2, "GET", "/history/a", NULL);

    expect_error_answer(&answer, 404, "not_found", NULL);
    assert_non_null(strstr(answer.body, "\"oldest\":4"));
    expect_text(f, "/history/a?before=9", "{\"key\":\"a\",\"versions\":[],\"oldest\":4}\n");
    http_free(&answer);
}

SERVER_TEST(head_tells_the_length_alone)
{
    struct fixture *f = start_with(test_state, find_three);

    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_answer get =
            run(f, (enum http_version)version, "GET", "/history/a?values=false", NULL);
        struct http_answer head =
            run(f, (enum http_version)version, "HEAD", "/history/a?values=false", NULL);
        char length[24];
        snprintf(length, sizeof(length), "%zu", get.body_len);
        assert_int_equal(head.status, 200);
        assert_int_equal(head.body_len, 0);
        assert_string_equal(http_header(&head, "content-length"), length);
        http_free(&get);
        http_free(&head);
    }
}

SERVER_TEST(wrong_requests_are_refused_as_elsewhere)
{
    static const char *const queries[] = {
        "limit=0",  "limit=1001", "limit=-1",  "limit=",
        "limit=1x", "before=0",   "before=a",  "raw",
        "force=1",  "levl=stale", "level=new", "before=18446744073709551616"};
    struct fixture *f = start_with(test_state, find_three);
    char path[8 + 2049 + 16] = "/history/", *end = path + 9;

    for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
        snprintf(path, sizeof(path), "/history/a?%s", queries[i]);
        expect_error(f, "GET", path, NULL, 400, "invalid_query", NULL);
    }
    expect_error(f, "GET", "/key/a?limit=1", NULL, 400, "invalid_query", NULL);
    expect_error(f, "GET", "/history/", NULL, 400, "invalid_key", NULL);
    expect_error(f, "GET", "/history/%f", NULL, 400, "invalid_key", NULL);
    expect_error(f, "GET", "/history", NULL, 400, "invalid_query", NULL);
    expect_error(f, "POST", "/history/a", "b", 405, "method_not_allowed", NULL);
    expect_error(f, "PUT", "/history/a", "b", 405, "method_not_allowed", NULL);
    memset(end, 'k', 2049);
    end[2049] = '\0';
    expect_error(f, "GET", path, NULL, 400, "invalid_key", NULL);
    end[2048] = '\0';
    expect_status(f, "GET", path, NULL, 200);
}

SERVER_TEST(only_stale_answers_come_from_a_follower)
{
    struct fixture *f = start_with(test_state, find_three);

    fake_replica_become(f->replica, REPLICA_FOLLOWER, "127.0.0.1:1");
    expect_status(f, "GET", "/history/a", NULL, 307);
    expect_status(f, "GET", "/history/a?level=consistent", NULL, 307);
    expect_status(f, "GET", "/history/a?level=stale&max_stale=1ms", NULL, 307);
    struct http_answer answer = run(f, HTTP_2, "GET", "/history/a?level=stale&max_stale=1h", NULL);
    assert_int_equal(answer.status, 200);
    assert_non_null(http_header(&answer, "tierkv-last-contact-ms"));
    assert_non_null(http_header(&answer, "tierkv-applied-index"));
    http_free(&answer);
}

/* It may have a successor, although it counts as the leader. */
SERVER_TEST(a_leader_asks_the_majority_if_its_state_is_older_than_max_stale)
{
    struct fixture *f = start(test_state);

    expect_status(f, "PUT", "/key/a", "1", 200);
    fake_replica_age(f->replica, 500);
    test_sleep_ms(10); /* A loop remembers the age for a moment */
    fake_replica_answer(f->replica, 0, REPLICA_NO_LEADER);
    expect_status(f, "GET", "/key/a?level=stale&max_stale=1h", NULL, 200);
    expect_status(f, "GET", "/key/a?level=stale&max_stale=400ms", NULL, 503);
    expect_status(f, "GET", "/key?prefix=a&level=stale&max_stale=400ms", NULL, 503);
    expect_status(f, "GET", "/key?prefix=a&revision=99", NULL, 503);
    fake_replica_answer(f->replica, 0, 0);
    expect_status(f, "GET", "/key/a?level=stale&max_stale=400ms", NULL, 200);
}

SERVER_TEST(a_consistent_answer_waits_for_the_majority)
{
    struct fixture *f = start_with(test_state, find_three);

    expect_status(f, "GET", "/history/a?level=consistent", NULL, 200);
    asked = (struct replica_history){0};
    fake_replica_answer(f->replica, 0, REPLICA_NOT_LEADER);
    fake_replica_become(f->replica, REPLICA_LEADER, "127.0.0.1:1");
    expect_error(f, "GET", "/history/a?level=consistent", NULL, 503, "no_leader", NULL);
    assert_int_equal(asked.key_len, 0);
}

SERVER_TEST(a_node_without_history_says_so)
{
    struct fixture *f = start_with(test_state, find_three);

    fake_replica_answer(f->replica, 0, REPLICA_NO_HISTORY);
    expect_error(f, "GET", "/history/a", NULL, 501, "no_history", NULL);
    struct http_answer answer = run(f, HTTP_1_1, "GET", "/history/a", NULL);
    assert_non_null(strstr(answer.body, "history_bytes"));
    http_free(&answer);
    fake_replica_answer(f->replica, 0, REPLICA_HISTORY_FAILED);
    expect_error(f, "GET", "/history/a", NULL, 503, "history_failed", NULL);
}

SERVER_TEST(a_query_that_takes_too_long_ends_and_its_result_is_dropped)
{
    struct fixture *f = *test_state;

    f->options.request_timeout_ms = 100;
    start_with(test_state, find_three);
    fake_replica_hold(f->replica);
    expect_error(f, "GET", "/history/a", NULL, 503, "timeout", NULL);
    fake_replica_release(f->replica);
    /* This query has the short timeout, too. */
    WAIT_UNTIL(http_get_status(f->address, "/history/a") == 200);
}

SERVER_TEST(a_client_that_leaves_harms_nobody)
{
    struct fixture *f = start_with(test_state, find_three);
    struct http_answer answer;

    fake_replica_hold(f->replica);
    http_run(&(struct http_request){.address = f->address, .path = "/history/a", .timeout_ms = 300},
             &answer);
    assert_int_equal(answer.status, 0);
    fake_replica_wait_held(f->replica, 1);
    http_free(&answer);
    fake_replica_release(f->replica);
    expect_status(f, "GET", "/history/a", NULL, 200);
}

#define LONG_BYTES  100000
#define LONG_VALUES 40

static void find_long_ones(struct replica_history *history)
{
    static char value[LONG_BYTES];

    find_nothing(history);
    for (size_t i = 0; i < LONG_VALUES; i++) {
        memset(value, i % 2 == 0 ? '\n' : '\xff', sizeof(value));
        version_add(&history->versions,
                    (struct history_version){.revision = LONG_VALUES - i, .time_ms = TIME_MS},
                    value, sizeof(value));
    }
}

SERVER_TEST(long_values_come_whole)
{
    struct fixture *f = start_with(test_state, find_long_ones);

    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_answer answer = run(f, (enum http_version)version, "GET", "/history/a", NULL);
        json_t *object = json_loadb(answer.body, answer.body_len, 0, NULL);
        const json_t *versions = json_object_get(object, "versions");
        assert_int_equal(json_array_size(versions), LONG_VALUES);
        for (size_t i = 0; i < LONG_VALUES; i++) {
            const json_t *one = json_array_get(versions, i);
            const json_t *value = json_object_get(one, i % 2 == 0 ? "value" : "value_base64");
            assert_int_equal(json_integer_value(json_object_get(one, "revision")), LONG_VALUES - i);
            assert_int_equal(json_string_length(value),
                             i % 2 == 0 ? LONG_BYTES : (LONG_BYTES + 2) / 3 * 4);
        }
        json_decref(object);
        http_free(&answer);
    }
}

/* A client writes, and reads that revision from a follower that has not applied it. */
SERVER_TEST(a_follower_leaves_a_revision_that_it_lacks_to_the_leader)
{
    static const char *const paths[] = {"/key/a?revision=99&level=stale",
                                        "/key?prefix=a&revision=99&level=stale"};
    struct fixture *f = start(test_state);

    expect_status(f, "PUT", "/key/a", "1", 200);
    for (size_t i = 0; i < 2; i++) {
        fake_replica_become(f->replica, REPLICA_LEADER, "");
        expect_status(f, "GET", paths[i], NULL, 400);
        fake_replica_become(f->replica, REPLICA_FOLLOWER, "leader:1");
        expect_status(f, "GET", paths[i], NULL, 307);
        fake_replica_become(f->replica, REPLICA_FOLLOWER, "");
        expect_status(f, "GET", paths[i], NULL, 503);
    }
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "leader:1");
    expect_status(f, "GET", "/key/a?revision=2&level=stale", NULL, 200);
    expect_status(f, "GET", "/key?prefix=a&revision=2&level=stale", NULL, 200);
}

/* Only the leader knows whether there is such a revision. */
SERVER_TEST(a_watch_after_a_revision_that_a_follower_lacks_is_sent_to_the_leader)
{
    struct fixture *f = start(test_state);
    struct http_answer answer;

    expect_status(f, "PUT", "/key/a", "1", 200);
    fake_replica_become(f->replica, REPLICA_FOLLOWER, "leader:1");
    answer = run(f, HTTP_1_1, "GET", "/watch?key=a&after=99", NULL);
    assert_int_equal(answer.status, 307);
    assert_string_equal(http_header(&answer, "location"), "http://leader:1/watch?key=a&after=99");
    http_free(&answer);
    http_run(&(struct http_request){.address = f->address,
                                    .path = "/watch?key=a&after=99",
                                    .headers = {"Accept: text/event-stream"}},
             &answer);
    assert_non_null(strstr(answer.body, "event: error\ndata: {\"error\":{\"code\":\"not_leader\""));
    http_free(&answer);
}

SERVER_TEST(an_answer_without_a_body_asks_the_history_for_no_value)
{
    struct fixture *f = start_with(test_state, find_three);

    asked.bytes_max = SIZE_MAX;
    struct http_answer head = run(f, HTTP_1_1, "HEAD", "/history/a", NULL);
    assert_int_equal(head.status, 200);
    assert_null(http_header(&head, "content-length"));
    assert_int_equal(asked.bytes_max, 0);
    http_free(&head);

    expect_status(f, "PUT", "/key/a", "new", 200);
    asked.bytes_max = SIZE_MAX;
    head = run(f, HTTP_1_1, "HEAD", "/key/a?raw&revision=1", NULL);
    assert_string_equal(http_header(&head, "content-length"), "5");
    assert_int_equal(asked.bytes_max, 0);
    http_free(&head);
}
