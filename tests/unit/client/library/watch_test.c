/* Lists, watches, transactions, leases and locks against a scripted server: what the client sends, and
 * what it makes of the answers. */
#include "unit/client/library/story.h"

#include "lib/wait.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

static struct stub *stub;
static struct tierkv_client *client;

static void open_story(struct story *story)
{
    stub = stub_start(tell, story);
    client = open_client(stub_endpoint(stub), ENOUGH_MS);
}

static void close_story(void)
{
    tierkv_client_close(client);
    stub_stop(stub);
}

TEST(a_list_has_rows_of_any_bytes_and_numbers)
{
    struct story story = {
        .answers =
            {{.status = 200,
              .body = "{\"revision\":9,\"keys\":[{\"key\":\"a\",\"value\":\"18446744073709551615\","
                      "\"revision\":7,\"created\":5,\"version\":2,\"flags\":16212215234567890123},"
                      "{\"key_base64\":\"/wA=\",\"value_base64\":\"/g==\",\"revision\":8,"
                      "\"lease\":\"18446744073709551615\",\"lock\":{\"lease\":\"3\",\"token\":4}}],"
                      "\"prefixes\":[\"a/b/\"],\"next\":\"x+y\"}"}},
        .n_answers = 1};
    struct tierkv_rows *rows = NULL;
    const struct tierkv_list_options options = {.prefix = "a&",
                                                .prefix_len = 2,
                                                .limit = 5,
                                                .keys_only = 1,
                                                .delimiter = "/",
                                                .revision = 9};
    open_story(&story);
    assert_int_equal(tierkv_list(client, &options, &rows), 0);
    assert_string_equal(story.last.path, "/key?prefix=a%26&level=default&values=false&limit=5"
                                         "&revision=9&delimiter=/");
    assert_int_equal(rows->n, 2);
    assert_int_equal(rows->revision, 9);
    assert_string_equal(rows->rows[0].value, "18446744073709551615");
    assert_true(rows->rows[0].flags == 16212215234567890123u);
    assert_int_equal(rows->rows[0].version, 2);
    assert_int_equal(rows->rows[1].key_len, 2);
    assert_memory_equal(rows->rows[1].key, "\xff\0", 3);
    assert_memory_equal(rows->rows[1].value, "\xfe", 2);
    assert_true(rows->rows[1].lease == UINT64_MAX);
    assert_int_equal(rows->rows[1].holder, 3);
    assert_int_equal(rows->rows[1].token, 4);
    assert_int_equal(rows->n_prefixes, 1);
    assert_string_equal(rows->prefixes[0], "a/b/");
    assert_string_equal(rows->next, "x+y");
    tierkv_rows_free(rows);
    close_story();
}

struct seen {
    unsigned calls, events;
    uint64_t revision;
    atomic_int ended;
};

static int changed(void *context, const struct tierkv_row *rows, size_t n, uint64_t revision)
{
    struct seen *seen = context;
    seen->calls++;
    seen->events += (unsigned)n;
    seen->revision = revision;
    if (n == 2) {
        assert_string_equal(rows[0].value, "1");
        assert_int_equal(rows[0].revision, 7);
        assert_false(rows[0].deleted);
        assert_true(rows[1].deleted);
        assert_null(rows[1].value);
    }
    return revision == 8 ? 55 : 0;
}

TEST(a_watch_asks_for_what_follows_the_last_answer_and_survives_failures)
{
    struct story story = {
        .answers = {{.status = 200, .body = "{\"revision\":5,\"events\":[]}"},
                    {.status = 503,
                     .body = "{\"error\":{\"code\":\"no_leader\",\"message\":\"\"}}"},
                    {.status = 200,
                     .body = "{\"revision\":7,\"events\":[{\"type\":\"put\",\"key\":\"a\","
                             "\"value\":\"1\",\"revision\":7},"
                             "{\"type\":\"delete\",\"key\":\"ab\",\"revision\":7}]}"},
                    {.status = 200, .body = "{\"revision\":8,\"events\":[]}"}},
        .n_answers = 4};
    struct seen seen = {0};
    open_story(&story);
    assert_int_equal(
        tierkv_watch(client,
                     &(struct tierkv_watch_options){.key = "a", .key_len = 1, .is_prefix = 1},
                     changed, &seen),
        55);
    assert_string_equal(story.last.path, "/watch?prefix=a&wait=2000ms&after=8");
    assert_int_equal(seen.calls, 3);
    assert_int_equal(seen.events, 2);
    close_story();
}

static void ended(void *context, int result, const char *text)
{
    struct seen *seen = context;
    assert_non_null(strstr(text, "too old"));
    seen->ended = result;
}

TEST(a_watch_on_its_own_thread_says_when_changes_are_gone)
{
    struct story story = {
        .answers = {{.status = 410,
                     .body = "{\"error\":{\"code\":\"compacted\",\"message\":\"too old\"}}"}},
        .n_answers = 1};
    struct seen seen = {0};
    struct tierkv_watcher *watcher = NULL;
    open_story(&story);
    assert_int_equal(
        tierkv_watch_start(&(struct tierkv_client_options){.endpoints = stub_endpoint(stub)},
                           &(struct tierkv_watch_options){.key = "a", .key_len = 1, .after = 3},
                           changed, ended, &seen, &watcher),
        0);
    WAIT_UNTIL(seen.ended != 0);
    assert_int_equal(seen.ended, TIERKV_GONE);
    assert_string_equal(story.last.path, "/watch?key=a&wait=2000ms&after=3");
    tierkv_watch_stop(watcher);
    close_story();
}

TEST(a_transaction_is_sent_with_conditions_and_any_bytes)
{
    struct story story = {
        .answers = {{.status = 200, .body = "{\"revision\":9,\"succeeded\":true,\"results\":[]}"},
                    {.status = 200, .body = "{\"revision\":9,\"succeeded\":false,\"results\":[]}"}},
        .n_answers = 2};
    const struct tierkv_condition condition = {
        .key = "a", .key_len = 1, .field = TIERKV_FIELD_REVISION, .number = 7, .differs = 1};
    const struct tierkv_operation operations[] = {
        {.key = "a",
         .key_len = 1,
         .value = "\xff",
         .value_len = 1,
         .ttl_ms = 5,
         .flags = UINT64_MAX},
        {.change = TIERKV_CHANGE_DELETE_PREFIX, .key = "\xfe", .key_len = 1}};
    uint64_t revision = 0;
    open_story(&story);
    assert_int_equal(tierkv_txn(client, &condition, 1, operations, 2, &revision), 0);
    assert_int_equal(revision, 9);
    assert_string_equal(story.last.path, "/txn");
    assert_int_equal(tierkv_txn(client, &condition, 1, operations, 2, &revision), TIERKV_CHANGED);
    close_story();
}

TEST(a_lock_that_another_client_holds_has_a_code_of_its_own)
{
    struct story story = {
        .answers = {{.status = 409, .body = "{\"error\":{\"code\":\"locked\",\"message\":\"x\"}}"},
                    {.status = 200, .body = "{\"token\":118,\"lease\":\"8800\"}"}},
        .n_answers = 2};
    struct tierkv_holding lock = {0};
    const struct tierkv_lock_options options = {.ttl_ms = 1000, .value = "me", .value_len = 2};
    open_story(&story);
    assert_int_equal(tierkv_lock(client, "a", 1, &options, &lock), TIERKV_LOCKED);
    assert_int_equal(tierkv_lock(client, "a", 1, &options, &lock), 0);
    assert_string_equal(story.last.path, "/lock/a");
    assert_int_equal(lock.token, 118);
    assert_int_equal(lock.lease, 8800);
    close_story();
}

TEST(a_wait_for_a_lock_goes_on_and_tells_its_age)
{
    struct story story = {
        .answers = {{.status = 409, .body = "{\"error\":{\"code\":\"locked\"}}"},
                    {.status = 404, .body = "{\"error\":{\"code\":\"no_such_lease\"}}"},
                    {.status = 200, .body = "{\"token\":118,\"lease\":\"8800\"}"}},
        .n_answers = 3};
    struct tierkv_holding lock = {0};
    open_story(&story);
    assert_int_equal(
        tierkv_lock(client, "a", 1, &(struct tierkv_lock_options){.wait_ms = UINT64_MAX}, &lock),
        0);
    assert_int_equal(lock.token, 118);
    assert_non_null(strstr(story.body, "\"wait\":\"600000ms\""));
    assert_true(atoi(story.last.waited) >= 500);
    close_story();
}
