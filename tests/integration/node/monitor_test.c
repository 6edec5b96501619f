/* What a cluster of two tells of its load and its past: /tiers/top, /status/series, /status/events, and the
 * measured parts of /tiers and /status. The cases build on each other. */
#include "lib/expect.h"
#include "lib/rights.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The chance that none of so many reads is sampled is 10^-9. */
#define N_READS       1300
#define N_FOLDER_KEYS 100
#define N_KEYS        (N_FOLDER_KEYS + 5)

static struct cluster *cluster;
static const char *address, *token;
static json_t *page;

/* Valid until the next call. */
static json_t *get(const char *path)
{
    expect(AT(address, .token = token), "GET %s", 200, "", path);
    json_decref(page);
    page = json_loads(answer.body, 0, NULL);
    return page;
}

/* By a path such as "moves.2.writes". NULL: it is absent. */
static json_t *at(json_t *value, const char *path)
{
    while (*path != '\0') {
        const size_t n = strcspn(path, ".");
        value = json_is_array(value) ? json_array_get(value, strtoul(path, NULL, 10))
                                     : json_object_getn(value, path, n);
        path += n + (path[n] == '.');
    }
    return value;
}

static double number(json_t *value, const char *path)
{
    assert_true(json_is_number(at(value, path)));
    return json_number_value(at(value, path));
}

static size_t discard(const char *bytes, size_t size, size_t n, void *unused)
{
    return size * n;
}

/* On one connection. */
static void read_often(const char *path, const char *body)
{
    CURL *curl = curl_easy_init();
    char url[200];

    snprintf(url, sizeof(url), "http://%s%s", address, path);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard);
    if (body != NULL) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    }
    for (int i = 0; i < N_READS; i++) {
        assert_int_equal(curl_easy_perform(curl), CURLE_OK);
    }
    curl_easy_cleanup(curl);
}

/* The hot reads of a name in the whole window; 0 if it is not listed. */
static double top_reads(const char *path, const char *field, const char *name)
{
    json_t *rows = at(get(path), "top");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const char *listed = json_string_value(at(row, field));
        if (listed != NULL && strcmp(listed, name) == 0) {
            return number(row, "hot") * number(page, "seconds");
        }
    }
    return 0;
}

static void change(const char *method, const char *path, const char *body)
{
    expect(AT(address, .body = body), "%s %s", 200, "", method, path);
}

static bool has_event(const char *message)
{
    return says(AT(address), "GET /status/events", 200, textf("~%s", message));
}

/* The second node is an observer, so that the first one always leads. */
static int open_cluster(void **state)
{
    static const char *const flags[] = {"--hot-bytes=1MiB", "--flush-interval=50ms", NULL};
    static const char *const keys[] = {"/key/native/k", "/key/consul/k", "/key/etcd/k",
                                       "/key/peeked", "/key/%FF"};

    cluster = cluster_new(2, flags);
    cluster_node_flag(cluster, 1, "--observer=true");
    cluster_node_run(cluster, 0);
    address = cluster_address(cluster, 0);
    for (int i = 0; i < N_KEYS; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/key/folder/%d", i);
        change("PUT", i < N_FOLDER_KEYS ? path : keys[i - N_FOLDER_KEYS], "value");
    }
    WAIT_UNTIL(has_event("n0 leads in term"));
    cluster_node_run(cluster, 1);
    return 0;
}

static int close_cluster(void **state)
{
    json_decref(page);
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(open_cluster, close_cluster)

TEST(the_tiers_count_user_keys_and_moves)
{
    WAIT_UNTIL(number(get("/tiers"), "warm.keys") == N_KEYS &&
               number(page, "moves.2.flushed_bytes") > 0);
    assert_true(number(page, "hot.keys") == N_KEYS);
    WAIT_UNTIL(at(get("/tiers"), "cold.disk_bytes") != NULL);
    /* Changes of the members take revisions, too. */
    assert_in_range(number(page, "moves.2.writes"), N_KEYS, N_KEYS + 10);
    assert_true(number(get("/status"), "tiers.warm_keys") > N_KEYS);
    assert_true(json_is_true(at(page, "ready")));
    assert_true(number(page, "disks.data.free_bytes") <= number(page, "disks.data.size_bytes"));
    assert_null(at(page, "certificate_expires_ms"));
}

TEST(a_peek_is_neither_listed_nor_timed)
{
    read_often("/key/peeked?peek", NULL);
    assert_null(at(get("/tiers/top"), "top.0"));
    assert_null(at(get("/tiers"), "reads.total.read_us.hot"));
}

TEST(reads_of_all_apis_count)
{
    read_often("/key/%FF?raw", NULL);
    assert_in_range(top_reads("/tiers/top", "key_base64", "/w=="), 1, 3 * N_READS);
    read_often("/v1/kv/consul/k", NULL);
    assert_in_range(top_reads("/tiers/top?by=key", "key", "consul/k"), 1, 3 * N_READS);
    read_often("/v3/kv/range", "{\"key\":\"ZXRjZC9r\"}");
    assert_in_range(top_reads("/tiers/top?by=prefix", "key", "etcd/"), 1, 3 * N_READS);
    assert_non_null(at(get("/tiers"), "reads.recent.2.read_us.hot"));
}

/* Only a few of these lists reach the engine. */
TEST(a_shared_list_counts_for_each_key)
{
    read_often("/v1/kv/folder/?recurse", NULL);
    assert_in_range(top_reads("/tiers/top?by=prefix", "key", "folder/"),
                    N_READS * N_FOLDER_KEYS / 16, N_READS * N_FOLDER_KEYS * 3);
    assert_int_equal(json_array_size(at(get("/tiers/top"), "top")), 50);
}

TEST(the_cost_of_another_split_is_predicted)
{
    REPEAT_UNTIL(ask(AT(address), "GET /key?prefix=folder/") == 200 &&
                 ask(AT(address), "GET /tiers/cost") == 200);
    assert_null(at(get("/tiers/cost"), "asked"));
    get("/tiers/cost?policy=lru");
    assert_true(number(page, "asked.cost") == number(page, "now.cost"));
    /* Like memory, the SSD costs by its size, however little it holds. */
    get("/tiers/cost?memory=0&ssd=1&hdd=0&warm_bytes=500000000000");
    assert_true(number(page, "asked.warm_bytes") == 500e9);
    assert_true(number(page, "asked.cost") == 500);
    assert_float_equal(number(page, "now.cost"), number(page, "now.warm_bytes") / 1e9, 1e-3);
    get("/tiers/cost?hot_bytes=0&warm_bytes=0&policy=arc");
    assert_true(number(page, "asked.share_cold") == 1);
    assert_true(number(page, "asked.cost") < number(page, "now.cost"));
    expect(AT(address), "GET /tiers/cost?policy=best", 400, "~policy");
    expect(AT(address), "GET /tiers/cost?hot_bytes=99999999999999999999", 400, "~hot_bytes");
    expect(AT(address), "GET /tiers/top?by=user", 400, "~key or prefix");
    expect(AT(address), "GET /status/series?after=noon", 400, "~after");
}

/* Keeps reading and writing, and asks only for new steps. */
static bool a_step_shows_the_load(double *after_ms)
{
    char path[64];

    change("PUT", "/key/peeked", "again");
    change("GET", "/key/peeked", NULL);
    usleep(100000);
    snprintf(path, sizeof(path), "/status/series?after=%.0f", *after_ms);
    json_t *step = at(get(path), "steps.0");
    if (step == NULL) {
        return false;
    }
    assert_true(number(step, "time_ms") > *after_ms);
    *after_ms = number(step, "time_ms");
    return json_number_value(at(step, "lag.n1")) > 1 && number(step, "writes") > 0 &&
           number(step, "hot") > 0 && json_number_value(at(step, "write_p99_us")) > 0;
}

TEST(the_series_shows_a_member_that_falls_behind)
{
    double after_ms = 0;

    cluster_node_stop(cluster, 1);
    REPEAT_UNTIL(a_step_shows_the_load(&after_ms));
}

TEST(events_tell_of_members_and_backups)
{
    assert_true(has_event("started at revision"));
    change("DELETE", "/members/n1", NULL);
    WAIT_UNTIL(has_event("n1 was removed"));
    change("GET", "/backup", NULL);
    WAIT_UNTIL(has_event("A backup of revision"));
    assert_string_equal(json_string_value(at(get("/status/events"), "events.0.type")), "backup");
}

TEST(a_user_sees_only_names_that_they_may_read)
{
    static struct rights rights;

    read_often("/key/native/k", NULL);
    rights_open(&rights, address);
    token = rights_user(&rights, "u",
                        "{'allow':['monitor'],'grants':[{'key':'native/k','allow':['read']},"
                        "{'key':'native/','allow':['read']}]}");
    assert_true(top_reads("/tiers/top", "key", "native/k") > 0);
    assert_null(at(page, "top.1"));
    assert_null(at(get("/tiers/top?by=prefix"), "top.0"));
    rights_user(&rights, "u",
                "{'allow':['monitor'],'grants':[{'prefix':'native/','allow':['read']}]}");
    assert_true(top_reads("/tiers/top?by=prefix", "key", "native/") > 0);
    assert_null(at(page, "top.1"));
}

int main(void)
{
    int failed = test_run();
    cluster_teardown(NULL);
    return failed;
}
