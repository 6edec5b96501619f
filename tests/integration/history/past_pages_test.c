/* Lists at a revision beside a model, and rollbacks of many keys. The tests share a node. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/random.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOLDERS     12
#define FOLDER_KEYS 100
#define KEYS        (FOLDERS * FOLDER_KEYS)
#define STEPS       40

static struct cluster *cluster;
static char body[1 << 20];

/* ---- Lists ---- */

/* After each step: which step has written each key. 0: it is absent. */
static unsigned char model[STEPS + 1][KEYS];
static uint64_t revisions[STEPS + 1];

static const char *key_text(size_t key)
{
    return textf("t/%02zu/%02zu", key / FOLDER_KEYS, key % FOLDER_KEYS);
}

/* Deletes or writes some neighbouring keys, often of several folders. */
static void step_do(struct random *random, unsigned step)
{
    const size_t first = random_below(random, KEYS), n = 1 + random_below(random, KEYS / 2);
    const size_t stride = random_below(random, 2) == 0 ? 1 : 1 + random_below(random, 150);
    const bool deletes = random_below(random, 2) == 0;
    char *at = stpcpy(body, "{\"then\":[");
    memcpy(model[step], model[step - 1], KEYS);
    for (size_t key = first; key < first + n && key < KEYS; key += stride) {
        at += deletes ? sprintf(at, "{\"delete\":\"%s\"},", key_text(key))
                      : sprintf(at, "{\"put\":\"%s\",\"value\":\"%u\"},", key_text(key), step);
        model[step][key] = deletes ? 0 : (unsigned char)step;
    }
    stpcpy(at - 1, "]}");
    expect(NODE(cluster, 0, .body = body), "POST /txn", 200, "");
    revisions[step] = cluster_status_number(cluster, 0, "revision");
}

static size_t key_next(unsigned step, size_t key)
{
    while (key < KEYS && model[step][key] == 0) {
        key++;
    }
    return key;
}

static void list_check(unsigned step, uint64_t limit, bool folds)
{
    size_t key = key_next(step, 0);
    expect(NODE(cluster, 0), "GET /key?prefix=t/&revision=%" PRIu64 "&limit=%" PRIu64 "%s", 200, "",
           revisions[step], limit, folds ? "&delimiter=/" : "");
    for (unsigned n = 0;; n++) {
        const json_t *rows = answered_json(folds ? "prefixes" : "keys");
        assert_true(n <= KEYS && json_array_size(rows) <= limit);
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);
            assert_true(key < KEYS);
            if (folds) {
                assert_string_equal(json_string_value(row), textf("t/%02zu/", key / FOLDER_KEYS));
                key += FOLDER_KEYS - 1 - key % FOLDER_KEYS;
            } else {
                assert_string_equal(json_string_value(json_object_get(row, "key")), key_text(key));
                assert_string_equal(json_string_value(json_object_get(row, "value")),
                                    textf("%u", model[step][key]));
            }
            key = key_next(step, key + 1);
        }
        if (answered_json("next") == NULL) {
            break;
        }
        stpcpy(body, answered_text("next"));
        expect(NODE(cluster, 0), "GET /key?next=%s", 200, "", body);
    }
    assert_int_equal(key, KEYS);
}

/* By etcd's API, from "t/" to "t0". */
static void count_check(unsigned step)
{
    size_t n = 0;
    for (size_t key = key_next(step, 0); key < KEYS; key = key_next(step, key + 1)) {
        n++;
    }
    expect(NODE(cluster, 0),
           "POST /v3/kv/range {'key':'dC8=','range_end':'dDA=','limit':3,'revision':%" PRIu64 "}",
           200, "", revisions[step]);
    assert_string_equal(answered_text("count"), n > 0 ? textf("%zu", n) : "");
    assert_int_equal(json_array_size(answered_json("kvs")), n < 3 ? n : 3);
}

static int start(void **state)
{
    cluster = cluster_new(1, (const char *const[]){NULL});
    cluster_node_run(cluster, 0);
    (void)cluster_wait_leader(cluster);
    return 0;
}

static int stop(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(start, stop)

TEST(pages_folders_and_counts_are_those_of_their_revision)
{
    struct random random = random_new();
    expect(NODE(cluster, 0), "PUT /key/other 1", 200, "");
    for (unsigned step = 1; step <= STEPS; step++) {
        step_do(&random, step);
        const unsigned earlier = 1 + (unsigned)random_below(&random, step);
        list_check(earlier, 20 + random_below(&random, 400), false);
        list_check(earlier, 1 + random_below(&random, FOLDERS), true);
        count_check(earlier);
    }
}

/* ---- Rollbacks ---- */

/* Gives each `stride`th of these keys the value. Returns the revision. */
static uint64_t keys_write(const char *prefix, size_t n, size_t stride, const char *value)
{
    char *at = body;
    for (size_t i = 0; i < n; i += stride) {
        at += sprintf(at, "%c\"%s%05zu\":\"%s\"", i == 0 ? '{' : ',', prefix, i, value);
    }
    stpcpy(at, "}");
    expect(NODE(cluster, 0, .body = body), "POST /key", 200, "");
    return answered_number("revision");
}

static uint64_t gets_count(void)
{
    static const char name[] = "tierkv_http_requests_total{method=\"GET\"} ";
    expect(NODE(cluster, 0), "GET /metrics", 200, "");
    const char *line = strstr(answer.body, name);
    assert_non_null(line);
    return strtoull(line + strlen(name), NULL, 10);
}

static void rollback_expect(const char *prefix, uint64_t revision, const char *output,
                            uint64_t gets_max)
{
    const uint64_t gets = gets_count();
    struct process_result result = process_run_list(
        WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_address(cluster, 0), "rollback", "--prefix", prefix,
        textf("%" PRIu64, revision), "--timeout=60s", "--in-steps", NULL);
    assert_int_equal(result.status, 0);
    assert_memory_equal(result.output, output, strlen(output));
    process_result_free(&result);
    assert_in_range(gets_count() - gets, 1, gets_max);
}

TEST(a_count_and_a_rollback_pass_a_large_delete_in_pages)
{
    char prefix[] = "r/0/";
    uint64_t good = 0;
    for (; prefix[2] < '3'; prefix[2]++) {
        good = keys_write(prefix, 4000, 1, "good");
    }
    expect(NODE(cluster, 0), "DELETE /key?prefix=r/", 200, "");
    expect(NODE(cluster, 0),
           "POST /v3/kv/range {'key':'ci8=','range_end':'cjA=','limit':1,'revision':%" PRIu64 "}",
           200, "{'count':'12000','more':true}", good);
    keys_write("r/0/", 1000, 1, "good"); /* As an interrupted rollback leaves them */
    keys_write("r/0/new", 10, 1, "bad");
    rollback_expect("r/", good, "11010 keys", 30);
    expect(NODE(cluster, 0), "GET /key/r/2/03999", 200, "~good");
    rollback_expect("r/", good, "0 keys", 30);
}

TEST(a_rollback_finds_changes_that_lie_far_apart)
{
    const uint64_t good = keys_write("s/", 4000, 1, "good");
    keys_write("s/", 4000, 200, "bad");
    keys_write("s/039", 20, 1, "new");
    rollback_expect("s/", good, "40 keys", 40);
    expect(NODE(cluster, 0), "GET /key/s/03800", 200, "~good");
    expect(NODE(cluster, 0), "GET /key/s/03900019", 404, "");
}
