/* Lists, rollbacks and authors of quiet keys, after a busy neighbour has pushed their changes out of the history. */
#include "lib/expect.h"
#include "lib/folder_copy.h"
#include "lib/process.h"
#include "lib/random.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NOISE_BYTES (64u << 10)
/* Of one write. The history tells about 250 such keys apart. */
#define LOCKS 100

static const char *const flags[] = {"--history-bytes=2MiB", "--flush-interval=50ms", NULL};

static struct cluster *cluster;

static uint64_t post(const char *path, const char *body)
{
    expect(NODE(cluster, 0), "POST %s %s", 200, "", path, body);
    return answered_number("revision");
}

static uint64_t present(void)
{
    return cluster_status_number(cluster, 0, "revision");
}

static void noise_write(void)
{
    static char value[NOISE_BYTES];
    static uint64_t seed;
    random_text(++seed, value, sizeof(value));
    expect(NODE(cluster, 0, .body = value), "PUT /key/busy", 200, "");
}

static bool has_forgotten(uint64_t revision)
{
    expect(NODE(cluster, 0), "GET /history/busy?limit=1", 200, "");
    return answered_number("oldest") > revision + 1;
}

/* Until no change so far is left. */
static void push_out(void)
{
    const uint64_t last = present();
    for (size_t i = 0; i < 48; i++) {
        noise_write();
    }
    WAIT_UNTIL(has_forgotten(last));
}

/* Makes keys that never come again, and deletes them. Returns the revision that has them. */
static uint64_t locks_churn(const char *prefix, size_t n)
{
    static uint64_t number;
    char body[LOCKS * 160] = "";
    for (size_t i = 0, at = 0; i < n; i++) {
        at += (size_t)snprintf(body + at, sizeof(body) - at, "%c\"%s%016" PRIx64 "%0100d\":\"\"%s",
                               i == 0 ? '{' : ',', prefix, random_hash(++number), 0,
                               i + 1 == n ? "}" : "");
    }
    const uint64_t revision = post("/key", body);
    expect(NODE(cluster, 0), "DELETE /key?prefix=%s", 200, "", prefix);
    return revision;
}

static int rollback(const char *prefix, uint64_t revision)
{
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_address(cluster, 0), "rollback",
                         "--prefix", prefix, textf("%" PRIu64, revision), NULL);
    const int status = result.status;
    process_result_free(&result);
    return status;
}

/* Each of its keys is written less often than the one to roll back. */
static void wide_neighbour_write(const char *prefix)
{
    enum { KEYS = 1500, EACH = 100, VALUE_BYTES = 600 };
    static char body[EACH * (VALUE_BYTES + 64)];
    static uint64_t seed;
    for (size_t first = 0; first < (size_t)2 * KEYS; first += EACH) {
        char *at = body;
        for (size_t i = 0; i < EACH; i++) {
            at += sprintf(at, "%c\"%s%zu\":\"", i == 0 ? '{' : ',', prefix, (first + i) % KEYS);
            for (size_t k = 0; k < VALUE_BYTES / 16; k++) {
                at += sprintf(at, "%016" PRIx64, random_hash(++seed));
            }
            at += sprintf(at, "\"%s", i + 1 == EACH ? "}" : "");
        }
        expect(NODE(cluster, 0, .body = body), "POST /key", 200, "");
    }
}

TEST_WITH(a_neighbour_with_many_quiet_keys_does_not_push_a_prefix_out, NULL, cluster_teardown)
{
    uint64_t good = 0;
    cluster = cluster_start(1, flags);
    wide_neighbour_write("app/jobs/");
    post("/key", "{\"web/brief\":\"good\"}");
    for (int i = 0; i < 6; i++) {
        good = post("/key", "{\"web/edited\":\"good\",\"app/web/edited\":\"good\"}");
    }
    post("/key", "{\"web/edited\":\"bad\",\"app/web/edited\":\"bad\"}");
    expect(NODE(cluster, 0), "DELETE /key/web/brief", 200, "");
    wide_neighbour_write("app/tasks/");
    push_out();
    assert_int_equal(rollback("web/", good), 0);
    assert_int_equal(rollback("app/web/", good), 0);
    expect(NODE(cluster, 0), "GET /key/app/web/edited", 200, "~good");
    cluster_stop(cluster);
}

TEST_WITH(a_prefix_is_rolled_back_after_a_busy_neighbour, NULL, cluster_teardown)
{
    static const char good_keys[] = "{'keys':[{'key':'web/changed','value':'good'},"
                                    "{'key':'web/deleted','value':'good'},"
                                    "{'key':'web/remade','value':'good'},"
                                    "{'key':'web/same','value':'good'}]}";
    cluster = cluster_start(1, flags);
    const uint64_t good = post("/key", "{\"web/changed\":\"good\",\"web/deleted\":\"good\","
                                       "\"web/remade\":\"good\",\"web/same\":\"good\"}");
    const uint64_t locked = locks_churn("locks/", LOCKS);
    for (size_t i = 0; i < 3; i++) {
        locks_churn("locks/", LOCKS);
        locks_churn("zones/", LOCKS);
    }
    push_out();
    expect(
        NODE(cluster, 0),
        "POST /txn {'then':[{'put':'web/added','value':'bad'},{'put':'web/changed','value':'bad'},"
        "{'delete':'web/deleted'},{'delete':'web/remade'},{'put':'web/remade','value':'bad'}]}",
        200, "");
    for (int round = 0; round < 2; round++) {
        expect(NODE(cluster, 0), "GET /key?prefix=web/&revision=%" PRIu64, 200, good_keys, good);
        expect(NODE(cluster, 0),
               "POST /v3/kv/range "
               "{'key':'d2ViLw==','range_end':'d2ViMA==','limit':1,'revision':%" PRIu64 "}",
               200, "{'count':'4','more':true,'kvs':[{'value':'Z29vZA=='}]}", good);
        if (round == 0) {
            push_out();
            cluster_node_kill(cluster, 0);
            cluster_node_run(cluster, 0);
        }
    }
    const uint64_t before = present();
    expect(NODE(cluster, 0), "GET /key?prefix=locks/&revision=%" PRIu64, 410, "~'oldest':", locked);
    assert_int_not_equal(rollback("locks/", locked), 0);
    assert_int_equal(present(), before);
    assert_int_equal(rollback("web/", good), 0);
    assert_int_equal(present(), before + 1);
    expect(NODE(cluster, 0), "GET /key?prefix=web/", 200, good_keys);
    cluster_stop(cluster);
}

static bool is_past(uint64_t revision)
{
    expect(NODE(cluster, 0), "GET /revision?at=5ms", 200, "");
    return answered_number("revision") == revision;
}

/* Returns the time of the transaction, which no later one shares. */
static const char *txn_by(const char *author, const char *changes, char ret_time[static 64])
{
    expect(NODE(cluster, 0), "POST /txn\ntierkv-by: %s\n\n{\"then\":[%s]}", 200, "", author,
           changes);
    const uint64_t revision = answered_number("revision");
    WAIT_UNTIL(is_past(revision));
    expect(NODE(cluster, 0), "GET /history?prefix=web/&limit=1", 200, "");
    snprintf(ret_time, 64, "%s", answered_text("revisions.0.time"));
    return ret_time;
}

#define PUT(key, value) "{\"put\":\"web/" key "\",\"value\":\"" value "\"}"
#define DELETE(key)     "{\"delete\":\"web/" key "\"}"

TEST_WITH(an_author_is_reverted_since_a_time_beside_a_busy_key, NULL, cluster_teardown)
{
    char good[64], bad[64], later[64];
    cluster = cluster_start(1, flags);
    txn_by("ann",
           PUT("changed", "good") "," PUT("deleted", "good") "," PUT("remade", "good") "," PUT(
               "fixed", "good") "," PUT("twice", "good") "," PUT("late", "good"),
           good);
    const uint64_t revision = present();
    txn_by("job",
           PUT("added", "bad") "," PUT("changed", "bad") "," DELETE("deleted") "," DELETE(
               "remade") "," PUT("remade", "bad") "," PUT("fixed", "bad") "," PUT("twice", "bad"),
           bad);
    txn_by("bob", PUT("fixed", "bob") "," PUT("own", "bob"), later);
    push_out();
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    txn_by("job", PUT("twice", "worse") "," DELETE("late"), later);

    expect(NODE(cluster, 0), "GET /revision?at=%s", 200,
           textf("{'revision':%" PRIu64 "}", revision), good);
    expect(NODE(cluster, 0), "GET /revision?at=%s", 200,
           textf("{'revision':%" PRIu64 "}", revision + 1), bad);
    expect(NODE(cluster, 0), "POST /undo?prefix=web/&since=%s&dry_run", 200, "{'changed':8}", good);
    expect(NODE(cluster, 0), "POST /undo?prefix=web/&to=%s&dry_run", 200, "{'changed':8}", good);
    /* The busy key's own earlier versions are gone, and only an undo that needs them is refused. */
    expect(NODE(cluster, 0), "POST /undo?prefix=&since=%" PRIu64 "&dry_run", 410, "~busy",
           revision + 3);
    expect(NODE(cluster, 0), "POST /undo?prefix=&changed_by=job&since=%s", 200,
           "{'changed':6,'keys':[{'key':'busy','reason':'unknown'},{'key':'web/fixed'}]}", good);
    expect(NODE(cluster, 0), "GET /key?prefix=web/", 200,
           "{'keys':[{'key':'web/changed','value':'good'},{'key':'web/deleted','value':'good'},"
           "{'key':'web/fixed','value':'bob'},{'key':'web/late','value':'good'},"
           "{'key':'web/own','value':'bob'},{'key':'web/remade','value':'good'},"
           "{'key':'web/twice','value':'good'}]}");
    cluster_stop(cluster);
}

/* The history keeps no author for each key of such a load. */
TEST_WITH(a_bulk_load_is_reverted_in_pages_after_a_busy_neighbour, NULL, cluster_teardown)
{
    enum { KEYS = 3000 };
    static char body[KEYS * 16];
    char good[64];
    cluster = cluster_start(1, flags);
    txn_by("ann", PUT("same", "good"), good);
    char *at = body;
    for (size_t i = 0; i < KEYS; i++) {
        at += sprintf(at, "%c\"web/%zu\":1", i == 0 ? '{' : ',', i);
    }
    expect(NODE(cluster, 0), "POST /key %s}", 200, "", body);
    push_out();
    expect(NODE(cluster, 0), "POST /undo?prefix=web/&changed_by=job&since=%s", 410, "", good);
    expect(NODE(cluster, 0), "POST /undo?prefix=web/&since=%s", 200, "{'changed':3000}", good);
    expect(NODE(cluster, 0), "GET /key?prefix=web/", 200, "{'keys':[{'key':'web/same'}]}");
    cluster_stop(cluster);
}

/* More keys than a page has, so that the rest is only counted. */
TEST_WITH(a_count_of_the_past_has_the_keys_that_were_deleted_since, NULL, cluster_teardown)
{
    char body[64];
    cluster = cluster_start(1, flags);
    for (size_t i = 0; i < 60; i++) {
        snprintf(body, sizeof(body), "{\"web/%02zu\":\"\"}", i);
        post("/key", body);
    }
    const uint64_t revision = present();
    push_out();
    expect(NODE(cluster, 0), "DELETE /key?prefix=web/5", 200, "");
    post("/key", "{\"web/new\":\"\",\"web/49\":\"changed\"}");
    expect(NODE(cluster, 0),
           "POST /v3/kv/range "
           "{'key':'d2ViLw==','range_end':'d2ViMA==','count_only':true,'revision':%" PRIu64 "}",
           200, "{'count':'60'}", revision);
    cluster_stop(cluster);
}

TEST_WITH(a_version_keeps_its_origin_while_it_is_in_force_and_afterwards, NULL, cluster_teardown)
{
    static const char first[] = "{\"value\":\"1\",\"by\":\"ann\",\"note\":\"why\"}";
    cluster = cluster_start(1, flags);
    expect(NODE(cluster, 0), "PUT /key/named\ntierkv-by: ann\ntierkv-note: why\n\n1", 200, "");
    expect(NODE(cluster, 0), "PUT /key/nameless 1", 200, "");
    expect(NODE(cluster, 0), "GET /history/nameless", 200, "~'time'");
    char time[64];
    snprintf(time, sizeof(time), "%s", answered_text("versions.0.time"));
    push_out();
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /history/named", 200, textf("{'versions':[%s]}", first));
    expect(NODE(cluster, 0), "GET /history/nameless", 200,
           textf("{'versions':[{'time':'%s'}]}", time));
    expect(NODE(cluster, 0), "PUT /key/named\ntierkv-by: bob\n\n2", 200, "");
    push_out();
    expect(NODE(cluster, 0), "GET /history/named", 200,
           textf("{'versions':[{'by':'bob'},%s]}", first));
    cluster_stop(cluster);
}

/* The node gets an earlier copy of its history back, which its log does not reach. */
TEST_WITH(a_delete_in_a_gap_is_admitted_and_allows_no_list, NULL, cluster_teardown)
{
    char history[512], saved[520], lost[520];
    cluster = cluster_new(1, flags);
    cluster_node_flag(cluster, 0, "--log-retained-bytes=0");
    cluster_node_flag(cluster, 0, "--log-cache-bytes=1MiB");
    cluster_node_run(cluster, 0);
    post("/key", "{\"web/stays\":\"1\"}");
    push_out();
    const uint64_t revision = post("/key", "{\"web/ended\":\"1\"}");
    expect(NODE(cluster, 0), "GET /history/web/ended", 200, "");
    snprintf(history, sizeof(history), "%s/cold/history", cluster_directory(cluster, 0));
    snprintf(saved, sizeof(saved), "%s.saved", history);
    snprintf(lost, sizeof(lost), "%s.lost", history);
    cluster_node_stop(cluster, 0);
    folder_copy(history, saved);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "DELETE /key/web/ended", 200, "");
    push_out();
    push_out();
    cluster_node_stop(cluster, 0);
    assert_int_equal(rename(history, lost), 0);
    assert_int_equal(rename(saved, history), 0);
    cluster_node_run(cluster, 0);
    cluster_wait_logged(cluster, 0, "the history has a gap", 1);
    expect(NODE(cluster, 0), "GET /history/web/ended", 200,
           "{'versions':[{'value':'1'}],'deleted':true}");
    struct process_result result = process_run_list(
        WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_address(cluster, 0), "history", "web/ended", NULL);
    assert_non_null(strstr(result.errors, "the key was deleted"));
    process_result_free(&result);
    expect(NODE(cluster, 0), "GET /key?prefix=web/&revision=%" PRIu64, 410, "", revision - 1);
    expect(NODE(cluster, 0), "GET /key?prefix=web/&revision=%" PRIu64, 410, "", revision);
    cluster_stop(cluster);
}

/* ---- Beside a model ---- */

enum { CALM, WILD, CHURNED, PREFIXES };
enum { ROUNDS = 3, STEPS = 40, CALM_KEYS = 12, CALM_WRITES_MAX = 4 };

static const char *const prefixes[PREFIXES] = {"calm/", "wild/", "locks/"};

/* The lists that the node gave when the revision was the present one. */
static struct moment {
    uint64_t revision;
    json_t *keys[PREFIXES];
} moments[ROUNDS * STEPS];
static size_t n_moments;

static void moment_note(void)
{
    struct moment *moment = &moments[n_moments++];
    for (size_t i = 0; i < PREFIXES; i++) {
        expect(NODE(cluster, 0), "GET /key?prefix=%s", 200, "", prefixes[i]);
        moment->keys[i] = json_incref(answered_json("keys"));
    }
    moment->revision = answered_number("revision");
}

/* Puts a key, deletes it, or both. */
static void key_change(struct random *random, const char *prefix, uint64_t number)
{
    char delete[64], put[96];
    const uint64_t kind = random_below(random, 4);
    snprintf(delete, sizeof(delete), "{\"delete\":\"%s%" PRIu64 "\"}", prefix, number);
    snprintf(put, sizeof(put), "{\"put\":\"%s%" PRIu64 "\",\"value\":\"%zu\"}", prefix, number,
             n_moments);
    post("/txn", kind == 0 ? textf("{\"then\":[%s,%s]}", delete, put)
                           : textf("{\"then\":[%s]}", kind == 1 ? delete : put));
}

/* Returns how many lists were refused. */
static size_t moment_check(const struct moment *moment)
{
    size_t n_refused = 0;
    for (size_t i = 0; i < PREFIXES; i++) {
        const long status = ask(NODE(cluster, 0), "GET /key?prefix=%s&revision=%" PRIu64,
                                prefixes[i], moment->revision);
        if (status == 410 && i != CALM) {
            n_refused++;
        } else if (status != 200 || !json_equal(answered_json("keys"), moment->keys[i])) {
            fail_msg("%s at revision %" PRIu64 ": %s", prefixes[i], moment->revision, answer.body);
        }
    }
    return n_refused;
}

TEST_WITH(each_list_of_the_past_is_right_or_refused, NULL, cluster_teardown)
{
    struct random random = random_new();
    unsigned writes[CALM_KEYS] = {0};
    size_t n_refused = 0;
    cluster = cluster_start(1, flags);
    for (size_t round = 0; round < ROUNDS; round++) {
        const uint64_t first = present();
        for (size_t step = 0; step < STEPS; step++) {
            const uint64_t calm = random_below(&random, 3 * (uint64_t)CALM_KEYS);
            if (calm < CALM_KEYS && writes[calm]++ < CALM_WRITES_MAX) {
                key_change(&random, prefixes[CALM], calm);
            }
            key_change(&random, prefixes[WILD], random_below(&random, 3));
            if (step % 4 == 0) {
                locks_churn(prefixes[CHURNED], 12);
            }
            noise_write();
            moment_note();
            moment_check(&moments[random_below(&random, n_moments)]);
        }
        WAIT_UNTIL(has_forgotten(first));
        cluster_node_kill(cluster, 0);
        cluster_node_run(cluster, 0);
    }
    push_out();
    for (size_t i = 0; i < n_moments; i++) {
        n_refused += moment_check(&moments[i]);
        for (size_t k = 0; k < PREFIXES; k++) {
            json_decref(moments[i].keys[k]);
        }
    }
    assert_true(n_refused > 0);
    cluster_stop(cluster);
}

/* Runs a blocking query of Consul, and returns the index of its response. */
static uint64_t polled_index(const char *path, int status, uint64_t index)
{
    expect(NODE(cluster, 0), "GET /v1/%swait=300ms&index=%" PRIu64, status, "", path, index);
    return strtoull(http_header(&answer, "x-consul-index"), NULL, 10);
}

TEST_WITH(what_has_not_changed_keeps_its_consul_index, NULL, cluster_teardown)
{
    cluster = cluster_start(1, flags);
    post("/key", "{\"same/a\":1,\"edited/a\":1,\"thinned/a\":1,\"thinned/b\":1}");
    expect(NODE(cluster, 0), "PUT /v1/agent/service/register {'Name':'web'}", 200, "");
    const uint64_t index = post("/key", "{\"other\":1}");
    noise_write();
    post("/key", "{\"edited/a\":2}");
    expect(NODE(cluster, 0), "DELETE /key/thinned/b", 200, "");
    push_out();

    assert_int_equal(polled_index("kv/same/?recurse&", 200, index), index);
    assert_int_equal(polled_index("kv/same/?keys&", 200, index), index);
    assert_int_equal(polled_index("kv/same/a?", 200, index), index);
    assert_int_equal(polled_index("kv/same/missing?", 404, index), index);
    assert_int_equal(polled_index("health/service/web?", 200, index), index);
    assert_true(polled_index("kv/edited/?recurse&", 200, index) > index);
    assert_true(polled_index("kv/thinned/?recurse&", 200, index) > index);
    assert_true(polled_index("kv/thinned/b?", 404, index) > index);
    cluster_stop(cluster);
}
