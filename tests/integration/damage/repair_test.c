/* Damaged values on real nodes: other members repair them, and without a good copy only those keys fail.
 *
 * The scrubbers are off, so that it is the test's read that meets the damage. */
#include "base/base64.h"
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/rights.h"
#include "lib/whole_file.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VALUE_BYTES 800
#define ALONE_BYTES 2100 /* Too long for a pack, whose members are damaged together */
#define LARGE_BYTES (3u << 20)
#define N_WARM      400  /* Keys w/N, which stay on the SSD */
#define N_KEYS      4400 /* The others are c/N. They push these out of memory */
#define KEYS_A_TXN  400

static const char *const flags[] = {"--hot-bytes=1MiB",      "--warm-bytes=1MiB",
                                    "--keep-warm=w/",        "--flush-interval=100ms",
                                    "--scrub-interval=0",    "--max-value-bytes=4MiB",
                                    "--max-body-bytes=8MiB", NULL};

static struct cluster *cluster;
static uint64_t seed;
static bool is_used[N_KEYS];
static size_t cold_value_bytes = VALUE_BYTES;

struct victim {
    char key[16], key_base64[32];
    unsigned char value[ALONE_BYTES];
    char value_base64[BASE64_BYTES(ALONE_BYTES) + 1];
    enum damage_kind kind;
};

static struct victim victim_of(unsigned i)
{
    struct victim victim = {.kind = i < N_WARM ? DAMAGE_WARM : DAMAGE_SEGMENTS};
    struct random random;
    random_init(&random, seed + i);
    const size_t value_bytes = i < N_WARM ? VALUE_BYTES : cold_value_bytes;
    random_fill(&random, victim.value, value_bytes);
    /* Each cold key has its own folder. Otherwise a node could read it ahead, before its damage. */
    snprintf(victim.key, sizeof(victim.key), i < N_WARM ? "w/%05u" : "c/%05u/v", i);
    base64_encode(victim.key_base64, victim.key, strlen(victim.key));
    base64_encode(victim.value_base64, victim.value, value_bytes);
    return victim;
}

static uint64_t number(size_t node, const char *path)
{
    return cluster_status_number(cluster, node, path);
}

/* Waits until no value moves between the tiers of that node any more. */
static void node_settle(size_t node)
{
    WAIT_UNTIL(number(node, "durable_index") == number(node, "applied_index") &&
               number(node, "tiers.cold_keys") >= N_KEYS - N_WARM - 1000);
}

static void keys_write(size_t n_nodes)
{
    const size_t leader = cluster_wait_leader(cluster);
    seed = random_seed();
    memset(is_used, 0, sizeof(is_used));
    for (unsigned i = 0; i < N_KEYS;) {
        json_t *puts = json_array();
        for (unsigned k = 0; k < KEYS_A_TXN; k++) {
            const struct victim victim = victim_of(i++);
            json_array_append_new(
                puts, json_pack("{ss ss}", "put", victim.key, "value_base64", victim.value_base64));
        }
        json_t *txn = json_pack("{so}", "then", puts);
        char *body = json_dumps(txn, JSON_COMPACT);
        /* On a busy machine the leader may change. */
        WAIT_UNTIL(http_status(NODE(cluster, leader, .method = "POST", .path = "/txn", .body = body,
                                    .follow = true)) == 200);
        free(body);
        json_decref(txn);
    }
    cluster_expect_agreement(cluster);
    for (size_t node = 0; node < n_nodes; node++) {
        node_settle(node);
    }
}

static bool is_in(size_t node, const struct victim *victim)
{
    expect(NODE(cluster, node), "GET /key?prefix=%s&details&values=false&level=stale", 200, "",
           victim->key);
    return strcmp(answered_text("keys.0.tier"), victim->kind == DAMAGE_WARM ? "warm" : "cold") == 0;
}

/* A key that no test has read, and that the first `n_nodes` nodes have in that tier. */
static struct victim victim_choose(size_t n_nodes, enum damage_kind kind)
{
    for (unsigned i = 0; i < N_KEYS; i++) {
        const struct victim victim = victim_of(i);
        size_t node = 0;
        while (!is_used[i] && victim.kind == kind && node < n_nodes && is_in(node, &victim)) {
            node++;
        }
        if (node == n_nodes) {
            is_used[i] = true;
            return victim;
        }
    }
    fail_msg("no key is in that tier");
    abort();
}

static void damage(size_t node, const struct victim *victim)
{
    assert_true(damage_value(damage_node_of(cluster, node), victim->kind, DAMAGE_FLIP,
                             victim->value, VALUE_BYTES) > 0);
}

enum way {
    NATIVE_KEY,
    NATIVE_LIST,
    NATIVE_TXN,
    ETCD_KEY,
    ETCD_LIST,
    ETCD_TXN,
    CONSUL_KEY,
    CONSUL_LIST,
    CONSUL_TXN,
    WAYS
};

/* Returns the status. In each way the node reads its own copy. */
static long read_by(enum way way, size_t node, const struct victim *victim)
{
    const struct http_request at = NODE(cluster, node, .headers = {"tierkv-forward: true"});
    char end[32] = "";
    base64_encode(end, textf("%s~", victim->key), strlen(victim->key) + 1);
    switch (way) {
    case NATIVE_KEY:
        return ask(at, "GET /key/%s?meta&level=stale", victim->key);
    case NATIVE_LIST:
        return ask(at, "GET /key?prefix=%s&level=stale", victim->key);
    case NATIVE_TXN:
        return ask(at, "POST /txn {'then':[{'get':'%s'}]}", victim->key);
    case ETCD_KEY:
        return ask(at, "POST /v3/kv/range {'key':'%s'}", victim->key_base64);
    case ETCD_LIST:
        return ask(at, "POST /v3/kv/range {'key':'%s','range_end':'%s'}", victim->key_base64, end);
    case ETCD_TXN:
        return ask(at, "POST /v3/kv/txn {'success':[{'request_range':{'key':'%s'}}]}",
                   victim->key_base64);
    case CONSUL_KEY:
        return ask(at, "GET /v1/kv/%s?stale", victim->key);
    case CONSUL_LIST:
        return ask(at, "GET /v1/kv/%s?recurse&stale", victim->key);
    default:
        return ask(at, "PUT /v1/txn [{'KV':{'Verb':'get','Key':'%s'}}]", victim->key);
    }
}

static void expect_good(enum way way, size_t node, const struct victim *victim)
{
    const long status = read_by(way, node, victim);
    if (status != 200 || strstr(answer.body, victim->value_base64) == NULL) {
        fail_msg("way %d, node %zu, %s: %ld %s", way, node, victim->key, status, answer.body);
    }
}

static bool tierkv_says(int status, const char *text, const char *endpoints, const char *command,
                        const char *argument)
{
    struct process_result result = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e",
                                                    endpoints, command, argument, NULL);
    const bool does = result.status == status &&
                      (strstr(result.output, text) != NULL || strstr(result.errors, text) != NULL);
    process_result_free(&result);
    return does;
}

static bool health_says(int status, const char *text)
{
    return tierkv_says(status, text, cluster_endpoints(cluster), "health", NULL);
}

static void every_way_of_reading_gets_the_value(void)
{
    const size_t leader = cluster_wait_leader(cluster);
    for (unsigned i = 0; i < 4 * WAYS; i++) {
        const size_t node = (leader + i % 2) % 3;
        const struct victim victim = victim_choose(3, i / 2 % 2 ? DAMAGE_WARM : DAMAGE_SEGMENTS);
        const uint64_t repaired = number(node, "damage.repaired_values");
        damage(node, &victim);
        expect_good(i / 4, node, &victim);
        /* A reader with a snapshot from before the repair meets the damage again, and repeats the repair. */
        WAIT_UNTIL(number(node, "damage.repaired_values") > repaired &&
                   number(node, "damage.segments") == 0);
    }
}

static void one_good_copy_is_enough(void)
{
    for (size_t good = 0; good < 3; good++) {
        const struct victim victim = victim_choose(3, DAMAGE_WARM);
        damage((good + 1) % 3, &victim);
        damage((good + 2) % 3, &victim);
        expect_good(NATIVE_KEY, (good + 1) % 3, &victim);
        expect_good(NATIVE_KEY, (good + 2) % 3, &victim);
    }
}

/* Whichever member the node prefers, it is silent in one of the rounds. */
static void a_silent_member_is_passed_over(void)
{
    for (size_t turn = 1; turn < 3; turn++) {
        const struct victim victim = victim_choose(3, DAMAGE_WARM);
        const size_t node = cluster_wait_leader(cluster), silent = (node + turn) % 3;
        damage(node, &victim);
        cluster_node_signal(cluster, silent, SIGSTOP);
        expect_good(NATIVE_KEY, node, &victim);
        cluster_node_signal(cluster, silent, SIGCONT);
    }
}

static bool hash_is_common(char hash[static 32])
{
    bool is_common = true;
    for (size_t node = 0; node < 3; node++) {
        expect(NODE(cluster, node), "GET /status", 200, "");
        is_common &= node == 0 || strcmp(hash, answered_text("state_hash")) == 0;
        snprintf(hash, 32, "%s", answered_text("state_hash"));
    }
    return is_common;
}

TEST_WITH(members_repair_each_other_without_a_trace_in_the_state, NULL, cluster_teardown)
{
    cluster = cluster_start(3, flags);
    keys_write(3);
    expect(NODE(cluster, 0), "GET /status", 200, "");
    const uint64_t revision = answered_number("revision"), term = answered_number("term");
    char hash[32];
    snprintf(hash, sizeof(hash), "%s", answered_text("state_hash"));

    every_way_of_reading_gets_the_value();
    one_good_copy_is_enough();
    a_silent_member_is_passed_over();

    /* A node stands still while it is damaged, and a new leader writes a row of its own. The members have repaired
     * different keys, so their agreement then shows the same. */
    char later[32];
    WAIT_UNTIL(hash_is_common(later));
    assert_true(strcmp(later, hash) == 0 || number(0, "term") != term);
    for (size_t node = 0; node < 3; node++) {
        eventually(NODE(cluster, node), "GET /status", 200,
                   textf("{'revision':%" PRIu64 ",'damage':{'values':0}}", revision));
        assert_int_equal(cluster_logged(cluster, node, "values_lost"), 0);
        /* The Raft loop publishes this counter at its next tick. */
        WAIT_UNTIL(
            http_metric(cluster_address(cluster, node), "tierkv_repair_received_values_total") > 0);
    }
    WAIT_UNTIL(health_says(0, "values repaired: "));
    cluster_stop(cluster);
}

TEST_WITH(a_large_value_comes_in_parts, NULL, cluster_teardown)
{
    unsigned char *value = malloc(LARGE_BYTES);
    struct random random;
    random_init(&random, random_seed());
    random_fill(&random, value, LARGE_BYTES);
    cluster = cluster_start(2, flags);
    WAIT_UNTIL(http_status(NODE(cluster, 0, .method = "PUT", .path = "/key/w/large", .body = value,
                                .body_len = LARGE_BYTES, .follow = true)) == 200);
    keys_write(2);
    assert_true(damage_value(damage_node_of(cluster, 1), DAMAGE_WARM, DAMAGE_FLIP,
                             value + LARGE_BYTES / 2, 64) > 0);
    expect(NODE(cluster, 1), "GET /key/w/large?raw&level=stale", 200, "");
    assert_int_equal(answer.body_len, LARGE_BYTES);
    assert_memory_equal(answer.body, value, LARGE_BYTES);
    WAIT_UNTIL(number(1, "damage.repaired_values") > 0);
    free(value);
    cluster_stop(cluster);
}

/* Node 0 is the only voter. While it is down, node 1 learns of the later write from nobody. */
TEST_WITH(a_node_that_lags_calls_no_overwritten_value_lost, NULL, cluster_teardown)
{
    cluster = cluster_new(3, flags);
    cluster_node_flag(cluster, 1, "--observer=true");
    cluster_node_flag(cluster, 2, "--observer=true");
    cluster_restart(cluster);
    keys_write(3);
    const struct victim overwritten = victim_choose(3, DAMAGE_WARM),
                        only_on_leader = victim_choose(3, DAMAGE_WARM),
                        on_observer = victim_choose(3, DAMAGE_WARM);
    cluster_node_stop(cluster, 1);
    expect(NODE(cluster, 0), "PUT /key/%s later", 200, "", overwritten.key);
    eventually(NODE(cluster, 2), "GET /key/%s?raw&level=stale", 200, "=later", overwritten.key);
    cluster_node_stop(cluster, 0);
    damage(1, &overwritten);
    damage(1, &only_on_leader);
    damage(2, &only_on_leader);
    damage(1, &on_observer);
    cluster_node_start(cluster, 1);
    eventually(NODE(cluster, 1), "GET /status", 200, "");

    expect_good(NATIVE_KEY, 1, &on_observer);
    assert_int_equal(
        ask(NODE(cluster, 1, .timeout_ms = 300), "GET /key/%s?level=stale", overwritten.key), 0);
    WAIT_UNTIL(number(1, "tiers.damages_found") >= 2);
    /* This attempt begins later, and waits as long for the silent leader. */
    expect(NODE(cluster, 1), "GET /key/%s?level=stale", 503, "~try again", only_on_leader.key);
    eventually(NODE(cluster, 1), "GET /status", 200,
               "{'damage':{'values':2,'waiting_values':1,'lost_values':0}}");

    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 1), "GET /status", 200, "{'damage':{'values':0,'lost_values':0}}");
    expect(NODE(cluster, 1), "GET /key/%s?raw&level=stale", 200, "=later", overwritten.key);
    expect_good(NATIVE_KEY, 1, &only_on_leader);
    cluster_stop(cluster);
}

TEST_WITH(on_a_single_node_only_those_keys_fail, NULL, cluster_teardown)
{
    static struct rights rights;
    cluster = cluster_start(1, flags);
    cold_value_bytes = ALONE_BYTES;
    keys_write(1);
    const struct victim lost[] = {victim_choose(1, DAMAGE_WARM), victim_choose(1, DAMAGE_SEGMENTS)},
                        sound[] = {victim_choose(1, DAMAGE_WARM),
                                   victim_choose(1, DAMAGE_SEGMENTS)};
    cold_value_bytes = VALUE_BYTES;
    for (size_t i = 0; i < 2; i++) {
        damage(0, &lost[i]);
        for (enum way way = 0; way < WAYS; way++) {
            if (read_by(way, 0, &lost[i]) < 500 || !answered("~write or delete the key") ||
                answered("~another member")) {
                fail_msg("way %d, %s: %ld %s", way, lost[i].key, answer.status, answer.body);
            }
        }
        expect(NODE(cluster, 0), "GET /key/%s", 500, "{'error':{'code':'corrupt'}}", lost[i].key);
        expect_good(NATIVE_KEY, 0, &sound[i]);
    }
    expect(NODE(cluster, 0), "GET /readyz", 200, "");
    assert_int_equal(http_metric(cluster_address(cluster, 0), "tierkv_tiers_lost_values"), 2);
    assert_true(
        health_says(1, textf("2 damaged values: \"%s\", \"%s\"\n", lost[0].key, lost[1].key)));

    assert_true(health_says(1, "Write these keys again"));

    rights_open(&rights, cluster_address(cluster, 0));
    const char *token = rights_user(
        &rights, "u", "{'allow':['monitor'],'grants':[{'prefix':'c/','allow':['read']}]}");
    const struct http_request user = NODE(cluster, 0, .token = token),
                              root = NODE(cluster, 0, .token = rights.root);
    expect(user, "GET /status", 200,
           textf("{'damage':{'lost_values':2,'lost_keys':[{'key':'%s'}]}}", lost[1].key));

    expect(root, "PUT /key/%s again", 200, "", lost[0].key);
    expect(root, "DELETE /key/%s", 200, "", lost[1].key);
    expect(root, "GET /key/%s?raw", 200, "=again", lost[0].key);
    expect(root, "GET /key/%s", 404, "", lost[1].key);
    eventually(root, "GET /status", 200, "{'damage':{'values':0,'lost_keys':[],'segments':0}}");
    setenv("TIERKV_TOKEN", token, 1);
    WAIT_UNTIL(health_says(0, "healthy"));
    unsetenv("TIERKV_TOKEN");
    cluster_stop(cluster);
}

static void command_expect(int status, const char *text, const char *const words[5])
{
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster),
                         words[0], words[1], words[2], words[3], words[4], NULL);
    if (result.status != status ||
        (strstr(result.output, text) == NULL && strstr(result.errors, text) == NULL)) {
        fail_msg("%s: %d %s%s", words[0], result.status, result.output, result.errors);
    }
    process_result_free(&result);
}

#define COMMAND_EXPECT(status, text, ...)                                                          \
    command_expect(status, text, (const char *[5]){__VA_ARGS__})

TEST_WITH(a_lost_value_stops_nothing_that_does_not_need_it, NULL, cluster_teardown)
{
    char first[24];
    cluster = cluster_start(1, flags);
    const struct http_request node = NODE(cluster, 0);
    expect(node, "PUT /key/w/00000 old", 200, "");
    expect(node, "PUT /key/w/00001 old", 200, "");
    snprintf(first, sizeof(first), "%" PRIu64, answered_number("revision"));
    seed = random_seed();
    const struct victim lock = victim_of(N_KEYS + 1);
    expect(node, "POST /lock/w/lock {'ttl':'1h','value_base64':'%s'}", 200, "", lock.value_base64);
    keys_write(1);
    const struct victim lost[] = {victim_of(0), victim_of(1), victim_of(2)};
    WAIT_UNTIL(is_in(0, &lost[0]) && is_in(0, &lost[1]) && is_in(0, &lost[2]));
    cluster_node_stop(cluster, 0);
    for (size_t i = 0; i < 3; i++) {
        damage(0, &lost[i]);
    }
    assert_true(damage_value(damage_node_of(cluster, 0), DAMAGE_WARM, DAMAGE_FLIP, lock.value,
                             VALUE_BYTES) > 0);
    cluster_node_run(cluster, 0);
    cluster_wait_leader(cluster);
    for (size_t i = 0; i < 3; i++) {
        expect(node, "GET /key/%s", 500, "~no good copy", lost[i].key);
    }
    expect(node, "GET /key/w/lock", 500, "~no good copy");

    expect(node, "POST /lock/w/lock {}", 409, "{'error':{'code':'locked'}}");
    assert_false(answered("~\"value\""));
    COMMAND_EXPECT(4, "is no lock", "lock", lost[2].key, "true");
    COMMAND_EXPECT(3, "list --keys", "list", "w/");
    COMMAND_EXPECT(3, "list --keys", "export", "w/");
    COMMAND_EXPECT(0, "", "backup", "--skip-damaged", "--revision", first, "-");
    expect(node, "GET /key/%s?revision=%s", 404, "", lost[2].key, first);

    COMMAND_EXPECT(0, "", "rollback", lost[0].key, first);
    expect(node, "PUT /key/%s?from=%s", 200, "", lost[1].key, first);
    /* The history also has the very version that is lost. */
    expect(node, "PUT /key/%s?from=%" PRIu64, 200, "", lost[2].key, answered_number("revision"));
    expect(node, "GET /key/%s?raw", 200, "=old", lost[0].key);
    expect(node, "GET /key/%s?raw", 200, "=old", lost[1].key);
    expect_good(NATIVE_KEY, 0, &lost[2]);
    cluster_stop(cluster);
}

TEST_WITH(an_import_writes_and_deletes_lost_values, NULL, cluster_teardown)
{
    char path[1024];
    cluster = cluster_start(1, flags);
    const struct http_request node = NODE(cluster, 0);
    seed = random_seed();
    const struct victim lost[] = {victim_of(0), victim_of(1)};
    for (size_t i = 0; i < 2; i++) {
        expect(node, "POST /txn {'then':[{'put':'%s','value_base64':'%s'}]}", 200, "", lost[i].key,
               lost[i].value_base64);
    }
    expect(node, "PUT /key/w/same 1", 200, "");
    cluster_node_stop(cluster, 0);
    damage(0, &lost[0]);
    damage(0, &lost[1]);
    cluster_node_run(cluster, 0);
    cluster_wait_leader(cluster);
    snprintf(path, sizeof(path), "%s.properties", cluster_directory(cluster, 0));
    whole_file_write_text(path, "00000=\nsame=1\n");
    COMMAND_EXPECT(1, "+ w/00000\t(lost)", "diff", path, "--into=w/");
    COMMAND_EXPECT(0, "- w/00001\t(lost)", "import", path, "--into=w/", "--delete", "--dry-run");
    COMMAND_EXPECT(0, "", "import", path, "--into=w/", "--delete");
    COMMAND_EXPECT(0, "", "diff", path, "--into=w/");
    expect(node, "GET /key/w/00001", 404, "");
    cluster_stop(cluster);
}

/* Node 0 is the only voter, and node 1 has the only good copies. */
TEST_WITH(a_value_is_lost_only_when_no_member_is_left_to_answer, NULL, cluster_teardown)
{
    cluster = cluster_new(2, flags);
    cluster_node_flag(cluster, 1, "--observer=true");
    cluster_restart(cluster);
    keys_write(2);
    const struct http_request node = NODE(cluster, 0);
    const struct victim late = victim_choose(2, DAMAGE_WARM), lost = victim_choose(2, DAMAGE_WARM);
    const char *waits = "1 damaged value waits for an answer from n1";

    damage(0, &late);
    cluster_node_signal(cluster, 1, SIGSTOP);
    eventually(node, "GET /backup?skip-damaged", 503, textf("~%s", waits));
    expect(node, "GET /key/%s", 503, "~try again", late.key);
    expect(node, "POST /v3/kv/range {'key':'%s'}", 503, "~try again", late.key_base64);
    cluster_node_signal(cluster, 1, SIGCONT);
    eventually(node, "GET /key/%s?raw", 200, "", late.key);
    assert_int_equal(cluster_logged(cluster, 0, "values_lost"), 0);

    cluster_node_stop(cluster, 1);
    damage(0, &lost);
    eventually(node, "GET /key/%s", 503, "~try again", lost.key);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", node.address, "health", NULL);
    assert_non_null(strstr(result.output, waits));
    process_result_free(&result);
    eventually(node, "DELETE /members/n1", 200, "");
    eventually(node, "GET /key/%s", 500, "~no good copy", lost.key);
    assert_true(tierkv_says(3, "--skip-damaged backs up", node.address, "backup", "-"));
    cluster_stop(cluster);
}

/* Two clusters of one node stand for members that cannot reach each other. */
TEST_WITH(the_command_line_asks_the_other_endpoints, NULL, cluster_teardown)
{
    cluster = cluster_start(1, flags);
    struct cluster *other = cluster_start(1, NULL);
    keys_write(1);
    const struct victim victim = victim_choose(1, DAMAGE_WARM);
    expect(NODE(other, 0), "PUT /key/%s good", 200, "", victim.key);
    damage(0, &victim);
    assert_true(tierkv_says(3, "no good copy", cluster_address(cluster, 0), "get", victim.key));
    assert_true(tierkv_says(0, "good",
                            textf("%s,%s", cluster_address(cluster, 0), cluster_address(other, 0)),
                            "get", victim.key));
    cluster_stop(other);
    cluster_stop(cluster);
}
