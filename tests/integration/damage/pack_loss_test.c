/* Half of the packs are damaged on each of three nodes. Exactly those values are lost whose packs are damaged on all
 * three, although each node packs other keys together. */
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/healing.h"
#include "lib/packs.h"
#include "lib/whole_file.h"
#include "tierkv/client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES_N     3
#define KEYS_N      2400
#define BATCH_N     100
#define VALUE_BYTES 900
#define MARK        "record="

static struct cluster *cluster;
/* For each key, the number of nodes on which it is in a damaged pack */
static unsigned damages[KEYS_N];

struct record {
    char key[16], value[VALUE_BYTES + 1];
};

/* The value begins with its number, and compresses badly, so that most values leave the SSD. */
static void record_make(size_t number, struct record *ret)
{
    snprintf(ret->key, sizeof(ret->key), "pack/%04zu", number);
    random_mix_fill(number, ret->value, VALUE_BYTES);
    snprintf(ret->value, VALUE_BYTES, MARK "%zu", number);
}

/* Puts the keys that are damaged on this many nodes. */
static void records_put(unsigned n_damages)
{
    static struct record records[BATCH_N];
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                                  .timeout_ms = WAIT_MS_MAX};
    struct tierkv_operation puts[BATCH_N];
    struct tierkv_client *client;
    uint64_t revision;
    size_t n = 0;

    assert_int_equal(tierkv_client_open(&options, &client), 0);
    for (size_t i = 0; i < KEYS_N; i++) {
        if (damages[i] == n_damages) {
            record_make(i, &records[n]);
            puts[n] = (struct tierkv_operation){.key = records[n].key,
                                                .key_len = strlen(records[n].key),
                                                .value = records[n].value,
                                                .value_len = VALUE_BYTES};
            n++;
        }
        if (n == BATCH_N || (n > 0 && i == KEYS_N - 1)) {
            assert_int_equal(tierkv_txn(client, NULL, 0, puts, n, &revision), 0);
            n = 0;
        }
    }
    tierkv_client_close(client);
    cluster_expect_agreement(cluster);
}

/* Adds `step` to the damages of each key that a pack of this file has. */
static void members_count(const char *path, int step)
{
    size_t size, n;
    char *bytes = whole_file_read(path, &size);
    char *values = (char *)packs_unfold(bytes, size, &n);

    for (size_t at = 0; at + VALUE_BYTES <= n; at += VALUE_BYTES) {
        assert_memory_equal(values + at, MARK, strlen(MARK));
        damages[strtoul(values + at + strlen(MARK), NULL, 10)] += (unsigned)step;
    }
    free(values);
    free(bytes);
}

/* The flipped bit is in the first byte, so that packs_unfold() misses the pack too. */
static void packs_damage(size_t node, struct random *random)
{
    glob_t files = damage_files(damage_node_of(cluster, node), DAMAGE_SEGMENTS);

    for (size_t i = 0; i < files.gl_pathc; i++) {
        size_t size, pack_bytes;
        char *bytes = whole_file_read(files.gl_pathv[i], &size);
        members_count(files.gl_pathv[i], 1);
        for (size_t at = 0; (pack_bytes = packs_find(bytes, size, &at)) > 0; at += pack_bytes) {
            if (random_below(random, 2) == 0) {
                assert_int_equal(damage_place(files.gl_pathv[i], at, DAMAGE_FLIP), 1);
            }
        }
        members_count(files.gl_pathv[i], -1);
        free(bytes);
    }
    globfree(&files);
}

static const char *metrics_of(size_t node)
{
    WAIT_UNTIL(ask(NODE(cluster, node), "GET /metrics") == 200);
    return answer.body;
}

static bool lacks_only(size_t node, size_t n_lost)
{
    const char *metrics = metrics_of(node);
    return healing_metric(metrics, "tierkv_tiers_lost_values") == n_lost &&
           healing_metric(metrics, "tierkv_tiers_damaged_values") == n_lost;
}

static void expect_healed(void)
{
    for (size_t node = 0; node < NODES_N; node++) {
        struct healing healing = {0};
        WAIT_UNTIL(healing_is_done(&healing, metrics_of(node)));
    }
}

static void reads_expect(size_t node)
{
    for (size_t i = 0; i < KEYS_N; i++) {
        struct record record;
        record_make(i, &record);
        assert_int_equal(ask(NODE(cluster, node), "GET /key/%s?raw&level=stale", record.key),
                         damages[i] == NODES_N ? 500 : 200);
        if (damages[i] < NODES_N) {
            assert_int_equal(answer.body_len, VALUE_BYTES);
            assert_memory_equal(answer.body, record.value, VALUE_BYTES);
        }
    }
}

TEST_WITH(a_value_is_lost_only_if_its_pack_is_damaged_on_every_node, NULL, cluster_teardown)
{
    struct random random = random_new();
    size_t n_keys[NODES_N + 1] = {0};

    cluster = cluster_start(
        NODES_N, (const char *const[]){CLUSTER_HASTY, "--hot-bytes=1MiB", "--warm-bytes=1MiB",
                                       "--flush-interval=100ms", "--scrub-interval=700ms",
                                       "--scrub-bytes-per-second-max=0", NULL});
    records_put(0);
    for (size_t node = 0; node < NODES_N; node++) {
        WAIT_UNTIL(cluster_status_number(cluster, node, "tiers.cold_keys") >= KEYS_N / 2);
    }
    expect_healed(); /* The last demotion ends meanwhile */
    for (size_t node = 0; node < NODES_N; node++) {
        cluster_node_stop(cluster, node);
        packs_damage(node, &random);
    }
    for (size_t i = 0; i < KEYS_N; i++) {
        assert_in_range(damages[i], 0, NODES_N);
        n_keys[damages[i]]++;
    }
    print_message("damaged on one node: %zu, on two: %zu, on all: %zu\n", n_keys[1], n_keys[2],
                  n_keys[NODES_N]);
    assert_true(n_keys[2] > 0 && n_keys[NODES_N] > 0);

    cluster_restart(cluster);
    for (size_t node = 0; node < NODES_N; node++) {
        WAIT_UNTIL(lacks_only(node, n_keys[NODES_N]));
        reads_expect(node);
    }

    records_put(NODES_N);
    expect_healed();
    cluster_stop(cluster);
}
