/* /tiers, /tiers/curve and /tiers/cost of a node under a small load. */
#include "lib/expect.h"
#include "tierkv/client.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_KEYS      2000
#define N_OFTEN     50
#define N_READS     3000
#define READS_KNOWN 200 /* The first ones are of keys that were written first, and in memory */
#define VALUE_BYTES 2000

/* 4 MB of values and a hot tier for about a quarter of them. */
static const char *const flags[] = {"--hot-bytes=1MiB", "--flush-interval=50ms",
                                    "--tier-prices=3,0.2,0.05", "--policy=auto", NULL};

static struct cluster *cluster;
static struct tierkv_client *client;
static unsigned n_reads;

/* Every second read falls on few keys, the others go round all. */
static void keys_read(unsigned n)
{
    for (; n > 0; n--, n_reads++) {
        char key[16];
        void *read = NULL;
        size_t read_len = 0;
        int key_len = snprintf(key, sizeof(key), "key%05u",
                               n_reads % 2 ? n_reads % N_OFTEN : n_reads * 7 % N_KEYS);
        assert_int_equal(
            tierkv_get(client, key, (size_t)key_len, TIERKV_LEVEL_DEFAULT, &read, &read_len, NULL),
            0);
        free(read);
    }
}

static int open_cluster(void **state)
{
    static char value[VALUE_BYTES];
    char key[16];

    cluster = cluster_start(1, flags);
    struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                            .timeout_ms = 60000};
    if (tierkv_client_open(&options, &client) != 0) {
        return -1;
    }
    for (unsigned i = 0; i < N_KEYS; i++) {
        int key_len = snprintf(key, sizeof(key), "key%05u", i);
        assert_int_equal(tierkv_put(client, key, (size_t)key_len, value, sizeof(value), NULL), 0);
    }
    keys_read(N_READS);
    return 0;
}

static int close_cluster(void **state)
{
    tierkv_client_close(client);
    if (cluster != NULL) {
        cluster_stop(cluster);
    }
    return 0;
}

static json_t *get_json(long status, const char *path)
{
    expect(NODE(cluster, 0), "GET %s", status, "{}", path);
    return json_incref(answered_json(""));
}

/* A number by its path, as "reads.total.hot". */
static double number(const json_t *object, const char *path)
{
    char name[64];

    while (*path != '\0') {
        size_t length = strcspn(path, ".");
        snprintf(name, sizeof(name), "%.*s", (int)length, path);
        object = json_object_get(object, name);
        if (object == NULL) {
            fail_msg("%s is missing", name);
        }
        path += length + (path[length] == '.');
    }
    assert_true(json_is_number(object));
    return json_number_value(object);
}

/* Waits until the curve knows of so many reads that they are like all of them. The load goes on: the profiler
 * has the lowest priority, and its samples are dropped or fade if it comes late. Reads whose samples still wait for it
 * count as hits, so it must have seen misses. */
static json_t *wait_for_curve(void)
{
    uint64_t until_ms = clock_now_ms() + WAIT_MS_MAX;

    for (;;) {
        json_t *curve = get_json(200, "/tiers/curve");
        const json_t *now = json_array_get(json_object_get(curve, "points"), 3);
        const json_t *least = json_array_get(json_object_get(curve, "points"), 0);
        assert_non_null(now);
        if (number(now, "reads_in_view") >= READS_KNOWN && number(curve, "samples") > N_KEYS &&
            number(least, "hit_rate.lru") < 0.9) {
            return curve;
        }
        json_decref(curve);
        assert_true(clock_now_ms() < until_ms);
        keys_read(READS_KNOWN);
    }
}

TEST_GROUP(open_cluster, close_cluster)

TEST(the_placement_tells_bytes_hits_and_the_policy)
{
    json_t *tiers = get_json(200, "/tiers");

    assert_true(number(tiers, "hot.budget_bytes") == 1 << 20);
    assert_true(number(tiers, "hot.bytes") > 0);
    assert_true(number(tiers, "hot.bytes") <= 1.2 * (1 << 20));
    assert_true(number(tiers, "warm.keys") + number(tiers, "hot.keys") >= N_KEYS);
    double reads = number(tiers, "reads.total.hot") + number(tiers, "reads.total.warm") +
                   number(tiers, "reads.total.cold");
    assert_true(reads >= N_READS);
    assert_true(number(tiers, "reads.total.share_hot") > 0.3);
    assert_true(number(tiers, "reads.total.share_warm") > 0);
    const json_t *recent = json_object_get(json_object_get(tiers, "reads"), "recent");
    assert_int_equal(json_array_size(recent), 3);
    for (size_t i = 0; i < 3; i++) {
        assert_true(number(json_array_get(recent, i), "seconds") <= 301);
    }
    const json_t *policy = json_object_get(tiers, "policy");
    assert_string_equal(json_string_value(json_object_get(policy, "name")), "lru");
    assert_true(json_is_true(json_object_get(policy, "auto")));
    assert_true(json_string_length(json_object_get(policy, "reason")) > 0);
    assert_true(number(tiers, "controller.promote_heat_min") >= 1);
    assert_true(number(tiers, "controller.demote_heat_max") >= 0);
    const json_t *controller = json_object_get(tiers, "controller");
    assert_true(json_string_length(json_object_get(controller, "reason")) > 0);
    assert_true(json_string_length(json_object_get(controller, "admit_reason")) > 0);
    const json_t *placement = json_object_get(tiers, "placement");
    assert_string_equal(json_string_value(json_object_get(placement, "rule")), "density");
    assert_true(json_string_length(json_object_get(placement, "reason")) > 0);
    assert_int_equal(json_object_size(placement), 2);
    json_decref(tiers);
}

TEST(the_curve_rises_with_memory_for_every_policy)
{
    json_t *curve = wait_for_curve();
    const json_t *points = json_object_get(curve, "points");

    assert_true(number(curve, "hot_bytes_now") == 1 << 20);
    assert_int_equal(json_array_size(points), 8);
    const json_t *least = json_object_get(json_array_get(points, 0), "hit_rate");
    const json_t *most = json_object_get(json_array_get(points, 7), "hit_rate");
    assert_true(json_object_size(least) >= 8);
    const char *name;
    json_t *rate;
    json_object_foreach((json_t *)(uintptr_t)least, name, rate)
    {
        assert_in_range(json_number_value(rate) * 1000, 0, 1000);
        assert_true(json_number_value(json_object_get(most, name)) > json_number_value(rate));
    }
    assert_true(number(curve, "keys_tracked") > 0);
    json_decref(curve);
}

/* Of the cheapest split for a latency that the HDD alone meets. */
static double patient_share(const char *path)
{
    json_t *cost = get_json(200, "/tiers/cost?latency_us=9000");
    const double share = number(cost, path);

    json_decref(cost);
    return share;
}

TEST(the_cost_names_the_cheapest_split_beside_all_in_memory)
{
    json_decref(wait_for_curve());
    json_t *cost = get_json(200, "/tiers/cost?latency_us=50&memory=4&hdd_us=5000");

    assert_true(number(cost, "prices.memory") == 4);
    assert_true(number(cost, "prices.ssd") == 0.2);
    assert_true(number(cost, "latencies_us.hdd") == 5000);
    assert_true(json_is_true(json_object_get(json_object_get(cost, "cheapest"), "meets_target")));
    assert_true(number(cost, "cheapest.latency_us") <= 50.01);
    assert_true(number(cost, "cheapest.cost") < number(cost, "all_in_memory_cost"));
    assert_true(number(cost, "now.hot_bytes") == 1 << 20);
    assert_true(number(cost, "now.memory_bytes") > 64 << 20);
    assert_true(number(cost, "now.total_cost") > number(cost, "now.cost") + 4 * 0.064);
    json_decref(cost);
    /* The curve may not have all reads yet. */
    WAIT_UNTIL(patient_share("cheapest.share_cold") > 0);
    assert_true(patient_share("cheapest.share_warm") == 0);
}

TEST(metrics_count_samples_and_switches)
{
    json_decref(wait_for_curve());
    expect(NODE(cluster, 0), "GET /metrics", 200, "~\ntierkv_tiers_policy_switches_total 0\n");
    const char *samples = strstr(answer.body, "\ntierkv_tiers_samples_total ");
    assert_non_null(samples);
    assert_true(strtod(strchr(samples, ' '), NULL) > N_KEYS);
    static const char *const tiers[] = {"hot", "warm"};
    for (size_t i = 0; i < 2; i++) {
        char name[80];
        snprintf(name, sizeof(name), "\ntierkv_read_latency_seconds_count{tier=\"%s\"} ", tiers[i]);
        const char *latencies = strstr(answer.body, name);
        assert_non_null(latencies);
        /* One in 17 is measured and counts in full; half or so were answered by each. */
        assert_in_range(strtod(latencies + strlen(name), NULL), N_READS / 20, n_reads);
    }
    /* The controller's decisions, by their reasons. */
    assert_true(answered("~\ntierkv_tiers_windows_cold_share_high_total "));
    assert_true(answered("~\ntierkv_tiers_admission_tightened_total "));
    assert_true(answered("~\ntierkv_tiers_promotion_eased_total "));
}

TEST(a_query_that_is_not_understood_is_refused)
{
    static const char *const bad[] = {
        "/tiers/cost?memroy=4",   "/tiers/cost?memory=",      "/tiers/cost?memory=-1",
        "/tiers/cost?ssd_us=9e9", "/tiers/cost?ssd_us=99999", "/tiers/cost?quantile=1",
        "/tiers/cost?=",          "/tiers/cost?memory"};

    json_decref(wait_for_curve());
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        json_t *reply = get_json(400, bad[i]);
        assert_non_null(json_object_get(reply, "error"));
        json_decref(reply);
    }
}

int main(void)
{
    int failed = test_run();
    cluster_teardown(NULL);
    return failed;
}
