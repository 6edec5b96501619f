/* Looking around on a real node with data in all tiers: details, searches, usage, leases and locks. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/rights.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LARGE_N     300
#define LARGE_BYTES 60000
#define MANY_N      101000
#define BATCH_N     1000

static struct cluster *cluster;
static struct rights rights;
static const char *token; /* Of the next requests */
static json_t *last;

/* The answer is valid until the next call. */
__attribute__((format(printf, 2, 3))) static const json_t *get(long status, const char *format, ...)
{
    char path[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(path, sizeof(path), format, arguments);
    va_end(arguments);
    expect(AT(rights.address, .token = token), "GET %s", status, "", path);
    json_decref(last);
    last = json_loads(answer.body, 0, NULL);
    assert_non_null(last);
    return last;
}

/* A part of the last answer by its path, such as "keys.0.size". NULL: it is absent. */
static const json_t *part(const char *path)
{
    const json_t *json = last;

    while (*path != '\0') {
        const size_t n = strcspn(path, ".");
        json = json_is_array(json) ? json_array_get(json, strtoul(path, NULL, 10))
                                   : json_object_getn(json, path, n);
        path += n + (path[n] == '.');
    }
    return json;
}

static size_t number(const char *path)
{
    assert_true(json_is_number(part(path)));
    return (size_t)json_number_value(part(path));
}

static const char *text(const char *path)
{
    return part(path) != NULL ? json_string_value(part(path)) : "";
}

/* Follows `next` to the end. Returns the sum of a number, or of the lengths of an array, none above `most`. */
static size_t sum(const char *target, const char *path, size_t most)
{
    size_t all = 0;

    get(200, "%s", target);
    for (size_t pages = 0; pages < 1000; pages++) {
        const size_t n = json_is_array(part(path)) ? json_array_size(part(path)) : number(path);
        assert_in_range(n, 0, most);
        all += n;
        if (part("next") == NULL) {
            return all;
        }
        get(200, "%s&next=%s", target, text("next"));
    }
    return SIZE_MAX;
}

/* Keys STEM/FOLDER/NUMBER. `more` are further members of each put. */
static void keys_put(const char *stem, size_t n, const char *more)
{
    static char body[BATCH_N * 64];

    for (size_t folder = 0; folder < n / BATCH_N; folder++) {
        char *end = stpcpy(body, "{'then':[");
        for (size_t i = 0; i < BATCH_N; i++) {
            end += sprintf(end, "{'put':'%s/%03zu/%03zu','value':''%s},", stem, folder, i, more);
        }
        memcpy(end - 1, "]}", 3);
        rights_do(&rights, "POST", "/txn", body);
    }
}

static void printed_expect(const char *wanted, const char *verb, const char *first,
                           const char *second)
{
    struct process_result result =
        process_run_list(HTTP_TIMEOUT_MS, TIERKV_PATH, "-t", "60s", "-e", rights.address, "--token",
                         token, verb, first, second, NULL);

    if (result.status != 0 || strstr(result.output, wanted) == NULL) {
        fail_msg("status %d: %s%s", result.status, result.output, result.errors);
    }
    process_result_free(&result);
}

static int node_start(void **state)
{
    static char value[LARGE_BYTES + 1];
    unsigned seed = 1;

    cluster = cluster_start(1, (const char *[]){"--hot-bytes=4MiB", "--warm-bytes=1MiB",
                                                "--flush-interval=50ms", "--keep-warm=app/", NULL});
    cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, 0));
    token = rights.root;
    rights_do(&rights, "POST", "/key",
              "{'app/db/Host':'x','app/motd':'Hello','other/host':'hello'}");
    for (size_t i = 0; i < LARGE_N; i++) {
        char path[32];
        for (size_t k = 0; k < LARGE_BYTES; k++) {
            value[k] = (char)('0' + rand_r(&seed) % 10);
        }
        memcpy(value + 4000 + i, "NeeDle",
               6); /* Also across the pieces in which the engine searches */
        snprintf(path, sizeof(path), "/key/large/%03zu", i);
        rights_do(&rights, "PUT", path, value);
    }
    WAIT_UNTIL(get(200, "/tiers") != NULL && number("cold.keys") > LARGE_N * 3 / 4);
    return 0;
}

static int node_stop(void **state)
{
    json_decref(last);
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(node_start, node_stop)

TEST(details_follow_the_key_without_a_new_revision)
{
    get(200, "/key?prefix=app/&delimiter=/&details&limit=1&values=false");
    assert_string_equal(text("prefixes.0"), "app/db/");
    get(200, "/key?next=%s", text("next"));
    assert_int_equal(number("keys.0.size"), 5);
    assert_null(part("keys.0.value"));

    get(200, "/key?prefix=app/motd&details");
    const size_t heat = number("keys.0.heat");
    REPEAT_UNTIL(get(200, "/key/app/motd") != NULL &&
                 get(200, "/key?prefix=app/motd&details") != NULL && number("keys.0.heat") > heat &&
                 strcmp(text("keys.0.tier"), "hot") == 0);
    printed_expect("        5  ", "list", "--long", "app/m");
}

TEST(a_key_that_was_deleted_since_lies_in_no_tier)
{
    rights_do(&rights, "PUT", "/key/gone", "123");
    get(200, "/key?prefix=gone&details");
    rights_do(&rights, "DELETE", "/key/gone", NULL);
    get(200, "/key?prefix=gone&details&values=false&revision=%zu", number("revision"));
    assert_int_equal(number("keys.0.size"), 3);
    assert_null(part("keys.0.tier"));
}

TEST(a_search_ignores_case_and_includes_cold_values)
{
    assert_int_equal(sum("/key?prefix=&contains=hOST&limit=1", "keys", 1), 2);
    get(200, "/key?prefix=app/&contains=hell&in=values");
    assert_string_equal(text("keys.0.excerpt"), "Hello");

    get(200, "/tiers/usage?prefix=large/");
    assert_true(number("cold.keys") > 0);
    get(400, "/key?prefix=large/&contains=needle&in=values&cold");
    assert_int_equal(sum("/key?prefix=large/&contains=needle&in=values&limit=1000", "keys",
                         (16 << 20) / LARGE_BYTES),
                     LARGE_N);
    assert_non_null(strstr(text("keys.0.excerpt"), "NeeDle"));
}

TEST(a_search_ignores_the_case_of_letters_beyond_ascii)
{
    rights_do(&rights, "PUT", "/key/words/%C3%9Cbung", "ΟΔΌΣ Привет VIỆT");
    assert_int_equal(sum("/key?prefix=words/&contains=%C3%BCbung", "keys", 1), 1);
    assert_int_equal(sum("/key?prefix=words/&contains=%C3%B6bung", "keys", 1), 0);
    /* A part of a letter matches byte for byte. */
    assert_int_equal(sum("/key?prefix=words/&contains=%9CBUNG", "keys", 1), 1);
    /* The text is "ός пР". */
    get(200, "/key?prefix=words/&in=values&contains=%s", "%CF%8C%CF%82%20%D0%BF%D0%A0");
    assert_string_equal(text("keys.0.excerpt"), "ΟΔΌΣ Привет VIỆT");
    assert_int_equal(sum("/key?prefix=words/&in=values&contains=vi%E1%BB%87t", "keys", 1), 1);
}

static size_t reads_count(void)
{
    get(200, "/tiers");
    return number("reads.total.hot") + number("reads.total.warm") + number("reads.total.cold");
}

TEST(looking_counts_as_no_access_and_moves_nothing)
{
    size_t cold = 0;

    while (get(200, "/key?prefix=large/%03zu&details", cold) != NULL &&
           strcmp(text("keys.0.tier"), "cold") != 0) {
        assert_true(++cold < LARGE_N);
    }
    const size_t heat = number("keys.0.heat");
    rights_do(&rights, "POST", "/lock/quiet", "{'ttl':3600}");
    const size_t reads = reads_count();
    for (size_t i = 0; i < 20; i++) {
        get(200, "/lock");
        get(200, "/lease");
        get(200, "/key?prefix=large/%03zu&contains=needle&in=values", cold);
        get(200, "/tiers/usage?prefix=large/%03zu", cold);
        assert_int_equal(number("cold.bytes"), strlen("large/000") + LARGE_BYTES);
        get(200, "/key?prefix=large/%03zu&details", cold);
        assert_true(number("keys.0.heat") <= heat);
    }
    assert_int_equal(reads_count(), reads);
}

TEST(scans_end_early_and_go_on)
{
    keys_put("many", MANY_N, "");
    assert_int_equal(sum("/key?prefix=many/&contains=nowhere", "examined", 100000), MANY_N);
    get(200, "/key?prefix=many/&delimiter=/&details&limit=100");
    assert_string_equal(text("prefixes.99"), "many/099/");
    get(200, "/key?next=%s", text("next"));
    assert_string_equal(text("prefixes.0"), "many/100/");

    struct process_result result =
        process_run_list(HTTP_TIMEOUT_MS, TIERKV_PATH, "-t", "60s", "-e", rights.address, "--token",
                         token, "--json", "tiers", "many/", NULL);
    json_decref(last);
    last = json_loads(result.output, 0, NULL);
    process_result_free(&result);
    assert_int_equal(number("hot.keys") + number("warm.keys") + number("cold.keys"), MANY_N);
}

static void *search_run(void *refused)
{
    const struct http_request request = {
        .token = token, .address = rights.address, .path = "/key?prefix=&contains=nowhere"};

    atomic_fetch_add((atomic_int *)refused, http_status(request) == 503);
    return NULL;
}

static int refused_among(size_t n)
{
    pthread_t threads[3];
    atomic_int refused = 0;

    for (size_t i = 0; i < n; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, search_run, &refused), 0);
    }
    for (size_t i = 0; i < n; i++) {
        pthread_join(threads[i], NULL);
    }
    return refused;
}

TEST(a_third_scan_at_a_time_is_refused)
{
    REPEAT_UNTIL(refused_among(3) == 1);
    assert_int_equal(refused_among(2), 0);
}

TEST(locks_are_found_among_few_and_many_leased_keys)
{
    rights_do(&rights, "POST", "/lease", "{'ttl':3600,'lease':7}");
    rights_do(&rights, "POST", "/lock/app/lock", "{'lease':7,'value':'me'}");
    rights_do(&rights, "POST", "/lock/other/lock", "{'lease':7}");
    for (size_t leased = 1000; leased <= 5000; leased += 4000) {
        keys_put("leased", leased, ",'lease':'7'");
        assert_int_equal(sum("/lock?limit=1", "locks", 1), 3);
        rights_do(&rights, "PUT", "/key/app/lock-less", "plain");
        get(200, "/lock?prefix=app/l&limit=1");
        assert_null(part("next"));
        rights_do(&rights, "DELETE", "/key/app/lock-less", NULL);
        get(200, "/lock?prefix=app/");
        assert_string_equal(text("locks.0.value"), "me");
        assert_string_equal(text("locks.0.lease"), "7");
        assert_in_range(number("locks.0.left"), 1, 3600);
        get(200, "/lease");
        assert_int_equal(number("leases.0.keys"), leased + 2);
        assert_int_equal(number("leases.1.keys"), 1);
        assert_string_equal(text("leases.0.owner"), "root");
    }
    assert_int_equal(sum("/lease?limit=1&level=stale", "leases", 1), 2);
    assert_null(part("leases.0.left"));
}

TEST(wrong_queries_name_their_cause)
{
    static const char *const cases[][2] = {
        {"/key?prefix=&in=values", "contains=TEXT"},
        {"/key?contains=a", "name a prefix"},
        {"/key?prefix=&contains=a&in=all", "keys or values"},
        {"/key?prefix=&contains=a&delimiter=/", "delimiter"},
        {"/key?prefix=b&contains=a&next=YQ", "next must be"},
        {"/tiers/usage?prefix=b&next=YQ", "next must be"},
        {"/lock?next=!", "next must be"},
        {"/lease?limit=0", "limit must be"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        get(400, "%s", cases[i][0]);
        assert_non_null(strstr(text("error.message"), cases[i][1]));
    }
}

TEST(the_command_line_shows_tiers_top_and_notes)
{
    expect(AT(rights.address, .headers = {"tierkv-note: ticket%2042"}, .token = token),
           "PUT /key/noted 1", 200, "");
    printed_expect("ticket 42  1\n", "history", "noted", NULL);
    printed_expect("4.0 MiB", "tiers", NULL, NULL);
    REPEAT_UNTIL(get(200, "/key/app/motd") != NULL && get(200, "/tiers/top?by=key") != NULL &&
                 strcmp(text("top.0.key"), "app/motd") == 0);
    printed_expect("  app/motd\n", "top", "--keys", NULL);
}

TEST(hidden_keys_are_not_even_counted)
{
    token = rights_user(
        &rights, "app",
        "{'grants':[{'prefix':'app/','allow':['read']},{'key':'quiet','allow':['lock']}]}");
    assert_int_equal(sum("/key?prefix=&contains=host", "examined", 3), 3);
    assert_int_equal(sum("/lock?limit=1", "locks", 1), 2);
    get(403, "/key?prefix=other/&contains=host");
    get(403, "/lock?prefix=other/");
    get(403, "/tiers/usage?prefix=");
    get(200, "/tiers/usage?prefix=app/");
    get(403, "/lease");
}
