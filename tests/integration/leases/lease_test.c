/* Leases and locks over HTTP, while leaders are killed: a lease that is renewed stays, another one
 * ends with all its keys, and a lock has one holder at a time. */
#include "lib/expect.h"

#include <inttypes.h>
#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES       3
#define ELECTION_MS 3000
#define TTL_MS      4000
#define KILLS       3
/* An end takes a turn of the leader and a commit. Machines under test are slow. */
#define SLACK_MS 10000

static const char *const flags[] = {CLUSTER_STEADY, "--heartbeat=50ms", NULL};

/* Some nodes ask the leader for their clients, others redirect them. */
static struct http_request node_at(struct cluster *cluster, size_t node)
{
    return NODE(cluster, node, .follow = true,
                .headers = {node % 2 == 0 ? "tierkv-forward: true" : "tierkv-forward: false"});
}

/* The revision of the key's end, by the history of the node. */
static uint64_t end_of(struct cluster *cluster, const char *path)
{
    eventually(node_at(cluster, cluster_wait_leader(cluster)), "GET %s", 200, "{}", path);
    assert_true(json_is_true(answered_json("versions.0.deleted")));
    return answered_number("versions.0.revision");
}

/* ---- Renewals ---- */

struct keeper {
    struct cluster *cluster;
    pthread_t thread;
    atomic_bool stops;
    _Atomic uint64_t renewed_ms; /* When the last successful renewal was sent */
    atomic_bool lost;
};

static void *keep(void *argument)
{
    struct keeper *keeper = argument;
    for (size_t node = 0; !atomic_load(&keeper->stops); node++) {
        uint64_t sent_ms = clock_now_ms();
        struct http_request at = node_at(keeper->cluster, node % NODES);
        at.timeout_ms = 500;
        ask(at, "POST /lease/1000");
        if (answer.status == 200) {
            atomic_store(&keeper->renewed_ms, sent_ms);
        }
        atomic_store(&keeper->lost, atomic_load(&keeper->lost) || answer.status == 404);
        test_sleep_ms(answer.status == 200 ? TTL_MS / 8 : 20);
    }
    return NULL;
}

TEST_WITH(a_renewed_lease_outlasts_leaders_and_then_ends_with_its_locks, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(NODES, flags);
    struct keeper keeper = {.cluster = cluster};
    eventually(node_at(cluster, 0), "POST /lease {'lease':'1000','ttl':'4s'}", 200, "{}");
    expect(node_at(cluster, 1), "POST /lock/a {'lease':'1000'}", 200, "{}");
    expect(node_at(cluster, 2), "POST /lock/b {'lease':'1000'}", 200, "{}");
    assert_int_equal(pthread_create(&keeper.thread, NULL, keep, &keeper), 0);
    for (int i = 0; i < KILLS; i++) {
        test_sleep_ms(TTL_MS / 2);
        size_t leader = cluster_wait_leader(cluster);
        cluster_node_kill(cluster, leader);
        (void)cluster_wait_leader(cluster);
        test_sleep_ms(TTL_MS / 2);
        cluster_node_run(cluster, leader);
    }
    atomic_store(&keeper.stops, true);
    pthread_join(keeper.thread, NULL);
    assert_false(keeper.lost);
    eventually(node_at(cluster, 0), "GET /lease/1000", 200, "{}");
    assert_int_equal(json_array_size(answered_json("keys")), 2);

    /* The next leader gives it its whole time again, and an election timeout. */
    cluster_node_kill(cluster, cluster_wait_leader(cluster));
    eventually(NODE(cluster, cluster_wait_leader(cluster)), "GET /key/a", 404, "");
    assert_in_range(clock_now_ms() - keeper.renewed_ms, TTL_MS,
                    wait_bound_ms(2 * TTL_MS + 3 * ELECTION_MS + SLACK_MS));
    assert_int_equal(end_of(cluster, "/history/a"), end_of(cluster, "/history/b"));
    expect(node_at(cluster, cluster_wait_leader(cluster)), "POST /lease/1000", 404, "{}");
    cluster_restart(cluster);
    cluster_stop(cluster);
}

/* ---- Locks ---- */

#define WORKERS 6
#define ROUNDS  5

struct worker {
    struct cluster *cluster;
    size_t number;
    pthread_t thread;
    unsigned rounds;
};

static _Atomic unsigned holders; /* Who believes to hold the lock */
static _Atomic uint64_t last_token;
static atomic_bool broken; /* Two held it at once, or tokens went back */

/* Holds the lock for a moment, much less than its time. */
static void hold(uint64_t token)
{
    uint64_t before = atomic_exchange(&last_token, token);
    if (atomic_fetch_add(&holders, 1) != 0 || before >= token) {
        atomic_store(&broken, true);
    }
    test_sleep_ms(20);
    atomic_fetch_sub(&holders, 1);
}

static void *work(void *argument)
{
    struct worker *worker = argument;
    char path[64];
    for (size_t node = worker->number; worker->rounds < ROUNDS; node++) {
        if (!says(node_at(worker->cluster, node % NODES),
                  "POST /lock/job {'ttl':'10s','wait':'60s'}", 200, "{}")) {
            test_sleep_ms(20);
            continue;
        }
        hold(answered_number("token"));
        snprintf(path, sizeof(path), "/lock/job?lease=%s", answered_text("lease"));
        /* After a lost answer the lock may be free already. */
        while (!says(node_at(worker->cluster, node % NODES), "DELETE %s", 200, "{}", path) &&
               !says(node_at(worker->cluster, node % NODES), "DELETE %s", 409, "{}", path)) {
            node++;
            test_sleep_ms(20);
        }
        worker->rounds++;
    }
    return NULL;
}

TEST_WITH(a_lock_has_one_holder_though_the_leader_is_killed, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(NODES, flags);
    struct worker workers[WORKERS];
    eventually(node_at(cluster, 0), "POST /lease {'ttl':'1s'}", 200, "{}");
    for (size_t i = 0; i < WORKERS; i++) {
        workers[i] = (struct worker){.cluster = cluster, .number = i};
        assert_int_equal(pthread_create(&workers[i].thread, NULL, work, &workers[i]), 0);
    }
    test_sleep_ms(200);
    size_t leader = cluster_wait_leader(cluster);
    cluster_node_kill(cluster, leader);
    cluster_node_run(cluster, leader);
    for (size_t i = 0; i < WORKERS; i++) {
        pthread_join(workers[i].thread, NULL);
    }
    assert_false(broken);
    cluster_stop(cluster);
}

static const char *const impatient[] = {"--idle-timeout=3s", "--request-timeout=3s", NULL};

/* The server notices that the client is gone, though it waits for a lock. */
TEST_WITH(who_has_gone_away_does_not_hold_up_others, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, impatient);
    char path[64];
    eventually(node_at(cluster, 0), "POST /lock/a {'ttl':'1h'}", 200, "{}");
    snprintf(path, sizeof(path), "/lock/a?lease=%s", answered_text("lease"));
    expect(NODE(cluster, 0, .timeout_ms = 500), "POST /lock/a {'ttl':'1h','wait':'10m'}", 0, "");
    WAIT_UNTIL(http_metric(cluster_address(cluster, 0), "tierkv_http_requests_vanished_total") ==
               1);
    expect(node_at(cluster, 0), "DELETE %s", 200, "{}", path);
    expect(node_at(cluster, 0), "POST /lock/a {'ttl':'6s','wait':'1m'}", 200, "{}");
    /* No timeout of the server ends the waiting. */
    expect(node_at(cluster, 0), "POST /lock/a {'wait':'1m'}", 200, "{}");
    cluster_stop(cluster);
}

/* ---- Requests ---- */

TEST_WITH(requests_that_cannot_be_are_refused_with_a_code, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const struct http_request node = NODE(cluster, 0);
    eventually(node_at(cluster, 0), "POST /lease {'lease':'5','ttl':60}", 200, "{}");
    expect(node, "POST /lease {'lease':'5','ttl':60}", 409, "~lease_exists");
    expect(node, "POST /lease", 400, "~invalid_body");
    expect(node, "POST /lease {'ttl':'1ms'}", 400, "~invalid_body");
    expect(node, "POST /lease?ttl=30s", 400, "~into the body");
    expect(node, "POST /lock/a?ttl=30s", 400, "~into the body");
    expect(node, "POST /lease {'ttl':[1]}", 400, "~invalid_body");
    expect(node, "POST /lease {'ttl':5,'lease':'9223372036854775808'}", 400, "~invalid_lease");
    expect(node, "POST /lease {'time':5}", 400, "~unknown member");
    expect(node, "POST /lease []", 400, "~such as {\\'ttl\\':");
    expect(node, "POST /txn []", 400, "~such as {\\'then\\':");
    expect(node, "DELETE /lease", 405, "~method_not_allowed");
    expect(node, "POST /lease/5 {'ttl':90}", 400, "~unknown member \\'ttl\\'");
    expect(node, "POST /lease/5 {}", 200, "~'ttl':60");
    expect(node, "GET /lease/x", 400, "~invalid_lease");
    expect(node, "GET /lease/6", 404, "~no_such_lease");
    expect(node, "DELETE /lease/6", 404, "~no_such_lease");
    expect(node, "PUT /key/data?lease=6 1", 404, "~no_such_lease");
    expect(node, "PUT /key/data?lease=5 1", 200, "~revision");
    expect(node, "GET /lease/5", 200, "~'keys':[{'key':'data'}]}\n");
    expect(node, "POST /lock/data {}", 409, "~no_lock");
    expect(node, "POST /lock/a {'lease':'6'}", 404, "~no_such_lease");
    expect(node, "POST /lock/a {'lease':'5','ttl':9}", 400, "~invalid_body");
    expect(node, "POST /lock/a {'value':1}", 400, "~invalid_body");
    expect(node, "POST /lock/a {'value_base64':'!'}", 400, "~invalid_body");
    expect(node, "POST /lock/a {'lease':'5','value_base64':'aGkh'}", 200, "~token");
    expect(node, "GET /key/a", 200, "~hi!");
    expect(node, "POST /lock/a {'lease':'5','value':'again'}", 200, "~token");
    expect(node, "POST /lock/a", 409, "~'value':'again'");
    expect(node, "PUT /lock/a", 405, "~method_not_allowed");
    expect(node, "DELETE /lock/a", 400, "~invalid_query");
    expect(node, "DELETE /lock/a?lease=6", 409, "~lock_lost");
    expect(node, "PUT /key/b?locked=a&token=1 1", 412, "~lock_lost");
    expect(node, "DELETE /lease/5", 200, "~revision");
    expect(node, "GET /key/a", 404, "~not_found");
    expect(node, "GET /key/data", 404, "~not_found");
    cluster_stop(cluster);
}

TEST_WITH(a_token_guards_writes_until_the_lock_is_lost, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const struct http_request node = NODE(cluster, 0);
    char path[96];
    char release[64];

    eventually(node_at(cluster, 0), "POST /lock/a {}", 200, "{}");
    const uint64_t token = answered_number("token");
    snprintf(release, sizeof(release), "/lock/a?lease=%s", answered_text("lease"));
    snprintf(path, sizeof(path), "/key/b?locked=a&token=%llu", (unsigned long long)token);
    expect(node, "PUT %s 1", 200, "~revision", path);
    expect(node, "DELETE %s", 200, "~revision", path);
    /* Somebody writes the key of the lock: the holder stays. */
    expect(node, "PUT /key/a other", 200, "~revision");
    expect(node, "PUT %s 1", 200, "~revision", path);

    expect(node, "DELETE %s", 200, "~revision", release);
    expect(node, "PUT %s 1", 412, "~lock_lost", path);
    expect(node_at(cluster, 0), "POST /lock/a {}", 200, "{}");
    assert_true(answered_number("token") > token);
    expect(node, "PUT %s 1", 412, "~lock_lost", path);
    cluster_stop(cluster);
}

TEST_WITH(a_rollback_keeps_a_lease_and_leaves_no_earlier_end, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const struct http_request node = NODE(cluster, 0);
    eventually(node_at(cluster, 0), "POST /lease {'ttl':'1h','lease':'7'}", 200, "{}");
    expect(node_at(cluster, 0), "PUT /key/leased?lease=7 first", 200, "{}");
    const size_t leased = answered_number("revision");
    expect(node_at(cluster, 0), "PUT /key/timed?ttl=1h first", 200, "{}");
    const size_t timed = answered_number("revision");
    expect(node, "PUT /key/leased?lease=7 second", 200, "~revision");
    expect(node, "PUT /key/leased?from=%zu", 200, "~revision", leased);
    expect(node, "PUT /key/timed?from=%zu", 200, "~revision", timed);
    expect(node, "GET /key/timed?meta", 200, "~expires_ms");
    expect(node, "DELETE /key/timed", 200, "~revision");
    expect(node, "PUT /key/timed?from=%zu", 200, "~revision", timed);
    expect(node, "GET /key/timed?meta", 200, "~expires_ms");
    expect(node, "GET /key/leased?raw", 200, "~first");
    expect(node, "DELETE /lease/7", 200, "");
    expect(node, "GET /key/leased", 404, "~not_found");
    expect(node, "PUT /key/leased?from=%zu&keep", 409, "~'ended'", leased);
    expect(node, "PUT /key/leased?from=%zu&keep&force", 200, "~revision", leased);
    expect(node, "DELETE /key/leased", 200, "~revision");
    expect(node, "PUT /key/leased?from=%zu", 200, "~revision", leased);
    expect(node, "GET /key/leased?meta", 200, "~'version':1}");

    const size_t permanent = answered_number("revision");
    expect(node, "PUT /key/leased?ttl=1h trial", 200, "~revision");
    expect(node, "PUT /key/leased?from=%zu&keep", 200, "~revision", permanent);
    expect(node, "GET /key/leased?meta", 200, "~expires_ms");
    expect(node, "PUT /key/leased?from=%zu", 200, "~revision", permanent);
    expect(node, "GET /key/leased?meta", 200, "~'version':4}");

    expect(node, "PUT /key/timed?ttl=30m trial", 200, "~revision");
    expect(node, "GET /key/timed?meta", 200, "~expires_ms");
    const size_t early_ms = answered_number("expires_ms");
    expect(node, "PUT /key/timed?from=%zu", 200, "~revision", timed);
    expect(node, "GET /key/timed?meta", 200, "~expires_ms");
    assert_true(answered_number("expires_ms") > early_ms + 600000);
    cluster_stop(cluster);
}

/* ---- Keys with their own TTL ---- */

#define BACKLOG_WRITES 12
#define BACKLOG_KEYS   4000 /* In each write. The leader deletes about as many in 100 ms */

static void backlog_put(struct http_request node, int number)
{
    static char puts[BACKLOG_KEYS * 48];
    size_t n = 0;
    for (int i = 0; i < BACKLOG_KEYS; i++) {
        n += (size_t)sprintf(puts + n, "%s{\"put\":\"z%d/%d\",\"value\":\"\",\"ttl\":\"2s\"}",
                             i > 0 ? "," : "", number, i);
    }
    expect(node, "POST /txn {'then':[%s]}", 200, "", puts);
}

TEST_WITH(after_an_outage_expired_keys_are_absent_in_spite_of_a_backlog, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, flags);
    const struct http_request node = NODE(cluster, 0);
    for (int i = 0; i < BACKLOG_WRITES; i++) {
        backlog_put(node, i);
    }
    for (int key = 'a'; key <= 'g'; key++) {
        expect(node, "PUT /key/%c?ttl=2s 1", 200, "", key);
    }
    const uint64_t last = answered_number("revision");
    cluster_node_stop(cluster, 0);
    test_sleep_ms(2400); /* Time must pass while the node is down */
    cluster_node_run(cluster, 0);

    expect(node, "PUT /key/g?ttl=1h\nIf-Match: '%" PRIu64 "'\n\n2", 412, "", last);
    expect(node, "PUT /key/f\nIf-None-Match: *\n\n2", 200, "");
    expect(node, "GET /key/a", 404, "");
    expect(node, "GET /key?prefix=b", 200, "{'keys':[]}");
    expect(node, "GET /v1/kv/c", 404, "");
    expect(node, "POST /v3/kv/range {'key':'ZA=='}", 200, "");
    assert_false(answered("~kvs"));
    expect(node, "POST /txn {'if':[{'key':'e','value':'1'}],'then':[{'put':'e','value':'2'}]}", 200,
           "{'succeeded':false}");
    cluster_stop(cluster);
}
