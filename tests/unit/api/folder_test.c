/* Which reads of the three APIs count as accesses to their keys. */
#include "unit/front/cold_fixture.h"

#include "core/kv/list_sizes.h"
#include "front/loop/loop.h"
#include "tiers/fit.h"

/* "app/" to "app0", "all/" to "all0" */
#define APP "\"key\":\"YXBwLw==\",\"range_end\":\"YXBwMA==\""
#define ALL "\"key\":\"YWxsLw==\",\"range_end\":\"YWxsMA==\""

static uint64_t hits_of(struct fixture *f)
{
    const struct tiers_stats stats = stats_of(f);

    return stats.hits_hot + stats.hits_warm + stats.hits_cold;
}

/* An access may be counted after its answer, if a page of the index was not in memory. */
static void hits_expect(struct fixture *f, uint64_t hits)
{
    WAIT_UNTIL(hits_of(f) >= hits);
    assert_int_equal(hits_of(f), hits);
}

/* Asks over both versions of HTTP. The second request gets the answer of the first one, if that is
 * shared. */
static void expect_counted(struct fixture *f, const char *method, const char *path,
                           const char *body, uint64_t n)
{
    const uint64_t before = hits_of(f);

    print_message("%s %s %s\n", method, path, body != NULL ? body : "");
    expect_status(f, method, path, body, 200);
    hits_expect(f, before + 2 * n);
}

/* Follows the cursors. Returns the number of pages. */
static unsigned pages_list(struct fixture *f, const char *first)
{
    char path[1024];
    unsigned n = 0;

    snprintf(path, sizeof(path), "%s", first);
    for (bool more = true; more; n++) {
        struct http_answer answer = run(f, HTTP_1_1, "GET", path, NULL);
        const char *next = strstr(answer.body, "\"next\":\"");
        assert_true(answer.status == 200 && n < 100);
        if ((more = next != NULL)) {
            next += strlen("\"next\":\"");
            snprintf(path, sizeof(path), "/key?next=%.*s", (int)strcspn(next, "\""), next);
        }
        http_free(&answer);
    }
    return n;
}

/* Waits for that key of the initial state. */
static void stream_read(struct fixture *f, const char *path, const char *last)
{
    const int fd = get_send(f, path, "Accept: text/event-stream\r\n");

    free(raw_read_until(fd, last));
    close(fd);
}

static struct fixture *start_with_folders(void **state)
{
    keys_write(*state, "app/", 20, 10);
    keys_write(*state, "all/", 1001, 10);
    return start(state);
}

COLD_TEST(a_complete_list_is_a_read_of_each_key)
{
    struct fixture *f = start_with_folders(test_state);

    expect_counted(f, "GET", "/key?prefix=app/", NULL, 20);
    expect_counted(f, "GET", "/key?prefix=all/0", NULL, 1000);
    expect_counted(f, "GET", "/key?prefix=app/&delimiter=1", NULL, 9);
    expect_counted(f, "GET", "/watch?prefix=app/&initial", NULL, 20);
    expect_counted(f, "GET", "/v1/kv/app/?recurse", NULL, 20);
    expect_counted(f, "PUT", "/v1/txn", "[{\"KV\":{\"Verb\":\"get-tree\",\"Key\":\"app/\"}}]", 20);
    expect_counted(f, "POST", "/v3/kv/range", "{" APP "}", 20);
    expect_counted(f, "POST", "/v3/kv/range", "{" APP ",\"limit\":500,\"revision\":2}", 20);
    expect_counted(f, "POST", "/v3/kv/txn", "{\"success\":[{\"request_range\":{" APP "}}]}", 20);
}

COLD_TEST(every_shared_answer_counts)
{
    struct fixture *f = start_with_folders(test_state);

    for (int i = 0; i < 40; i++) {
        expect_status(f, "GET", "/key?prefix=app/", NULL, 200);
    }
    hits_expect(f, 80 * 20);
}

COLD_TEST(long_and_paged_lists_count)
{
    struct fixture *f = start_with_folders(test_state);

    assert_int_equal(pages_list(f, "/key?prefix=all/"), 2);
    assert_int_equal(pages_list(f, "/key?prefix=all/&limit=400"), 3);
    stream_read(f, "/watch?prefix=all/&initial", "all/1000");
    hits_expect(f, 3 * 1001);
    expect_counted(f, "GET", "/key?prefix=all/&limit=2000", NULL, 1001);
    expect_counted(f, "GET", "/v1/kv/all/?recurse", NULL, 1001);
    expect_counted(f, "POST", "/v3/kv/range", "{" ALL ",\"limit\":500}", 500);
    expect_counted(f, "POST", "/v3/kv/txn", "{\"success\":[{\"request_range\":{" ALL "}}]}", 1001);
    /* The last page: behind "all/0990", and from it on at a revision. */
    expect_counted(f, "POST", "/v3/kv/range",
                   "{\"key\":\"YWxsLzA5OTAA\",\"range_end\":\"YWxsMA==\"}", 10);
    expect_counted(f, "POST", "/v3/kv/range",
                   "{\"key\":\"YWxsLzA5OTA=\",\"range_end\":\"YWxsMA==\",\"revision\":2}", 11);
}

COLD_TEST(lists_without_values_count_for_nothing)
{
    struct fixture *f = start_with_folders(test_state);

    expect_counted(f, "GET", "/key?prefix=app/&values=false", NULL, 0);
    expect_counted(f, "GET", "/v1/kv/app/?keys", NULL, 0);
    expect_counted(f, "POST", "/v3/kv/range", "{" APP ",\"keys_only\":true}", 0);
    expect_counted(f, "POST", "/v3/kv/range", "{" APP ",\"count_only\":true}", 0);
    /* "app/0001" alone */
    expect_counted(f, "POST", "/v3/kv/range", "{\"key\":\"YXBwLzAwMDE=\",\"count_only\":true}", 0);
}

/* "app/0001" and "app/0002" */
#define ONE "\"key\":\"YXBwLzAwMDE=\""
#define TWO "\"key\":\"YXBwLzAwMDI=\""
#define PUT_ONE_IF(key, result)                                                                    \
    "{\"compare\":[{" key ",\"target\":\"MOD\",\"result\":\"" result "\",\"mod_revision\":0}],"    \
    "\"success\":[{\"request_put\":{" ONE "}}],\"failure\":[{\"request_range\":{" ONE "}}]}"
#define VERB(verb) "{\"KV\":{\"Verb\":\"" verb "\",\"Key\":\"app/0001\"}}"

COLD_TEST(the_look_up_of_a_write_counts_for_nothing)
{
    struct fixture *f = start_with_folders(test_state);

    struct http_answer rollback = run(f, HTTP_1_1, "PUT", "/key/app/0003?from=2", "");
    assert_int_equal(rollback.status, 200);
    http_free(&rollback);
    assert_int_equal(hits_of(f), 0);
    expect_counted(f, "PUT", "/v1/kv/app/0001", "{}", 0);
    expect_counted(f, "PUT", "/v1/kv/app/0001?cas=1", "{}", 0);
    expect_counted(f, "PATCH", "/key/app/0001", "{\"a\":1}", 0);
    expect_counted(f, "PUT", "/v1/txn", "[" VERB("set") "]", 0);
    expect_counted(f, "PUT", "/v1/txn", "[" VERB("check-session") "," VERB("set") "]", 0);
    expect_counted(f, "POST", "/v3/kv/put", "{" ONE ",\"prev_kv\":true}", 0);
    expect_counted(f, "POST", "/v3/kv/put", "{" ONE ",\"ignore_value\":true}", 0);
    expect_counted(f, "POST", "/v3/kv/txn", PUT_ONE_IF(ONE, "GREATER"), 0);
    expect_counted(f, "POST", "/v3/kv/deleterange", "{" TWO ",\"prev_kv\":true}", 0);
    expect_counted(f, "PUT", "/v1/txn", "[" VERB("delete") "]", 0);
}

COLD_TEST(the_reads_beside_a_write_count)
{
    struct fixture *f = start_with_folders(test_state);

    expect_counted(f, "POST", "/v3/kv/txn", PUT_ONE_IF(TWO, "GREATER"), 1);
    expect_counted(f, "POST", "/v3/kv/txn", PUT_ONE_IF(ONE, "EQUAL"), 1);
    expect_counted(f, "PUT", "/v1/txn", "[" VERB("check-session") "]", 1);
    expect_counted(f, "PUT", "/v1/txn", "[" VERB("get") "," VERB("delete") "," VERB("set") "]", 1);
}

COLD_TEST(repeated_scans_show_in_the_hits_and_move_nothing)
{
    struct fixture *f = *test_state;

    cold_keys_write(f, "cold/", 302);
    (void)start(test_state);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(pages_list(f, "/key?prefix=cold/&limit=50"), 7);
        assert_int_equal(http_get_status(f->address, "/v1/kv/?recurse"), 200);
    }
    hits_expect(f, 6 * 302);
    assert_true(stats_of(f).hits_cold > 0);
    assert_int_equal(stats_of(f).promoted_hot_keys + stats_of(f).promoted_warm_keys, 0);
}

COLD_TEST(head_and_peek_move_nothing)
{
    static const char *const paths[] = {
        "/key?prefix=cold/00", "/key/cold/0001?raw", "/key/cold/0002?level=consistent&raw",
        "/key/cold/0003?revision=1&raw", "/key/cold/0004?after=0&raw"};
    struct fixture *f = *test_state;
    char path[64];

    cold_keys_write(f, "cold/", 600);
    (void)start(test_state);
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        snprintf(path, sizeof(path), "%s&peek", paths[i]);
        expect_counted(f, "GET", path, NULL, 0);
        expect_counted(f, "HEAD", paths[i], NULL, 0);
    }
    assert_true(cold_disk.reads > 0);
    assert_int_equal(stats_of(f).promoted_hot_keys + stats_of(f).promoted_warm_keys, 0);
    expect_counted(f, "GET", "/key/cold/0001?raw", NULL, 1);
}

COLD_TEST(a_folder_counts_whole_if_its_bytes_need_several_answers)
{
    struct fixture *f = *test_state;

    cold_keys_write(f, "wide/", 1001);
    (void)start(test_state);
    assert_int_equal(pages_list(f, "/key?prefix=wide/0&peek"), 2);
    assert_int_equal(hits_of(f), 0);
    assert_int_equal(pages_list(f, "/key?prefix=wide/0&limit=2000"), 2);
    hits_expect(f, 1000);
    stream_read(f, "/watch?prefix=wide/00&initial", "wide/0099");
    hits_expect(f, 1100);
}

/* The limit makes it a question of its own, which no shared answer serves. */
static bool needs_the_disk(struct fixture *f, unsigned folder)
{
    static unsigned limit = 100;
    const unsigned before = cold_disk.reads;
    char path[64];

    snprintf(path, sizeof(path), "/key?prefix=cold/%03u&peek&limit=%u", folder,
             100 + limit++ % 9000);
    assert_int_equal(http_get_status(f->address, path), 200);
    return cold_disk.reads != before;
}

COLD_TEST(a_folder_leaves_the_cold_disk_by_shared_answers_alone)
{
    struct fixture *f = *test_state;
    unsigned folder = 0;
    char path[64];

    cold_keys_write(f, "cold/", 600);
    (void)start(test_state);
    while (!needs_the_disk(f, folder)) {
        assert_true(++folder < 60);
    }
    snprintf(path, sizeof(path), "/key?prefix=cold/%03u&peek", folder);
    assert_int_equal(http_get_status(f->address, path), 200);
    *strchr(path, '&') = '\0';
    WAIT_UNTIL(http_get_status(f->address, path) == 200 && !needs_the_disk(f, folder));
}

COLD_TEST(a_folder_that_is_read_in_pages_leaves_the_cold_disk)
{
    struct fixture *f = *test_state;
    unsigned folder = 0;
    char path[64];

    cold_keys_write(f, "cold/", 600);
    (void)start(test_state);
    while (!needs_the_disk(f, folder)) {
        assert_true(++folder < 60);
    }
    snprintf(path, sizeof(path), "/key?prefix=cold/%03u&limit=4", folder);
    WAIT_UNTIL(pages_list(f, path) == 3 && !needs_the_disk(f, folder));
}

static unsigned heat_of(struct fixture *f, const char *path)
{
    struct http_answer answer = run(f, HTTP_1_1, "GET", path, NULL);
    const char *heat = strstr(answer.body, "\"heat\":");

    assert_non_null(heat);
    const unsigned n = (unsigned)strtoul(strchr(heat, ':') + 1, NULL, 10);
    http_free(&answer);
    return n;
}

COLD_TEST(lists_beyond_the_rate_limit_of_lookups_add_hits_and_heat)
{
    struct fixture *f = start_with_folders(test_state);
    char path[64];

    for (unsigned i = 0; i < 60; i++) {
        snprintf(path, sizeof(path), "/key?prefix=all/0&limit=%u", 2000 + i);
        assert_int_equal(http_get_status(f->address, path), 200);
    }
    hits_expect(f, 60 * 1000);
    WAIT_UNTIL(http_get_status(f->address, "/key?prefix=app/") == 200 &&
               heat_of(f, "/key?prefix=app/&details") > 1);
}

static bool is_listed_after_many_others(struct fixture *f, const char *path)
{
    for (uint64_t name = 1; name <= 10000; name++) {
        (void)list_sizes_note(f->server->list_sizes,
                              &(struct list_part){.name = name, .more = true},
                              (struct list_limits){0});
    }
    return http_get_status(f->address, path) == 200;
}

COLD_TEST(a_cached_page_adds_heat_among_thousands_of_other_lists)
{
    struct fixture *f = start_with_folders(test_state);

    WAIT_UNTIL(is_listed_after_many_others(f, "/key?prefix=app/&limit=5") &&
               heat_of(f, "/key?prefix=app/&details") > 1);
}

static unsigned folder_heat(struct fixture *f, const char *folder)
{
    static const char field[] = "\"heat\":";
    char path[64];
    unsigned sum = 0;

    snprintf(path, sizeof(path), "%s&details&peek", folder);
    struct http_answer answer = run(f, HTTP_1_1, "GET", path, NULL);
    for (const char *at = answer.body; (at = strstr(at, field)) != NULL; at++) {
        sum += (unsigned)strtoul(at + strlen(field), NULL, 10);
    }
    http_free(&answer);
    return sum;
}

/* Returns the heat that eight uses of the folder's cached response add to its keys. */
static unsigned heat_of_cached_uses(struct fixture *f, const char *folder)
{
    assert_int_equal(http_get_status(f->address, folder), 200);
    const unsigned before = folder_heat(f, folder);
    for (int i = 0; i < 8; i++) {
        assert_int_equal(http_get_status(f->address, folder), 200);
    }
    return folder_heat(f, folder) - before;
}

SERVER_TEST(a_cached_folder_adds_less_heat_until_a_tier_is_half_full)
{
    struct fixture *f = *test_state;
    struct tiers_fit fit;

    keys_write(f, "app/", 1000, 10);
    keys_write(f, "all/", 1000, 10);
    (void)start(test_state);
    front_server_tiers_measure(f->server);
    const unsigned while_roomy = heat_of_cached_uses(f, "/key?prefix=app/");

    keys_write(f, "more/", 600, COLD_VALUE_BYTES);
    tiers_fit_measure(f->tiers, &fit);
    assert_int_equal(fit.tier, TIERS_TIER_HOT);
    front_server_tiers_measure(f->server);
    const unsigned when_half_full = heat_of_cached_uses(f, "/key?prefix=all/");
    print_message("heat: %u, then %u\n", while_roomy, when_half_full);
    assert_in_range(while_roomy, 1, when_half_full / 3);
}
