/* Leases and locks over HTTP, while leaders are killed: a lease that is renewed stays, another one
 * ends with all its keys, and a lock has one holder at a time. */
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES       3
#define ELECTION_MS 1000
#define TTL_MS      4000
#define KILLS       3
/* An end takes a turn of the leader and a commit. Machines under test are slow. */
#define SLACK_MS 10000

static const char *const flags[] = {"--election-timeout=1s", "--heartbeat=50ms", NULL};

/* Some nodes ask the leader for their clients, others redirect them. */
static const char *forward_header(size_t node)
{
    return node % 2 == 0 ? "tierkv-forward: true" : "tierkv-forward: false";
}

/* The JSON answer if the status is that one, else NULL. Asks one node after the other. */
static json_t *ask(struct cluster *cluster, size_t node, const char *method, const char *path,
                   const char *body, long status)
{
    struct http_answer answer;
    http_run(&(struct http_request){.method = method,
                                    .address = cluster_address(cluster, node),
                                    .path = path,
                                    .body = body,
                                    .headers = {forward_header(node)},
                                    .follow = true},
             &answer);
    json_t *object = answer.status == status ? json_loads(answer.body, 0, NULL) : NULL;
    http_free(&answer);
    return object;
}

static uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

static bool is_answered(struct cluster *cluster, size_t node, const char *method, const char *path,
                        const char *body, long status)
{
    json_t *object = ask(cluster, node, method, path, body, status);
    json_decref(object);
    return object != NULL;
}

/* The revision of the key's end, by the history of the node. */
static uint64_t end_of(struct cluster *cluster, const char *path)
{
    json_t *object;
    WAIT_UNTIL((object = ask(cluster, cluster_wait_leader(cluster), "GET", path, NULL, 200)) !=
               NULL);
    const json_t *last = json_array_get(json_object_get(object, "versions"), 0);
    assert_true(json_is_true(json_object_get(last, "deleted")));
    uint64_t revision = number_of(last, "revision");
    json_decref(object);
    return revision;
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
        struct http_answer answer;
        uint64_t sent_ms = clock_now_ms();
        http_run(&(struct http_request){.method = "POST",
                                        .address = cluster_address(keeper->cluster, node % NODES),
                                        .path = "/lease/1000",
                                        .headers = {forward_header(node % NODES)},
                                        .follow = true,
                                        .timeout_ms = 500},
                 &answer);
        if (answer.status == 200) {
            atomic_store(&keeper->renewed_ms, sent_ms);
        }
        atomic_store(&keeper->lost, atomic_load(&keeper->lost) || answer.status == 404);
        test_sleep_ms(answer.status == 200 ? TTL_MS / 8 : 20);
        http_free(&answer);
    }
    return NULL;
}

static void a_renewed_lease_outlasts_leaders_and_then_ends_with_its_locks(void **state)
{
    struct cluster *cluster = cluster_start(NODES, flags);
    struct keeper keeper = {.cluster = cluster};
    (void)state;
    WAIT_UNTIL(
        is_answered(cluster, 0, "POST", "/lease", "{\"lease\":\"1000\",\"ttl\":\"4s\"}", 200));
    assert_true(is_answered(cluster, 1, "POST", "/lock/a", "{\"lease\":\"1000\"}", 200));
    assert_true(is_answered(cluster, 2, "POST", "/lock/b", "{\"lease\":\"1000\"}", 200));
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
    json_t *object;
    WAIT_UNTIL((object = ask(cluster, 0, "GET", "/lease/1000", NULL, 200)) != NULL);
    assert_int_equal(json_array_size(json_object_get(object, "keys")), 2);
    json_decref(object);

    /* The next leader gives it its whole time again, and an election timeout. */
    cluster_node_kill(cluster, cluster_wait_leader(cluster));
    WAIT_UNTIL(http_get_status(cluster_address(cluster, cluster_wait_leader(cluster)), "/key/a") ==
               404);
    assert_in_range(clock_now_ms() - keeper.renewed_ms, TTL_MS,
                    2 * TTL_MS + 3 * ELECTION_MS + SLACK_MS);
    assert_int_equal(end_of(cluster, "/history/a"), end_of(cluster, "/history/b"));
    assert_true(
        is_answered(cluster, cluster_wait_leader(cluster), "POST", "/lease/1000", NULL, 404));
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
        json_t *lock = ask(worker->cluster, node % NODES, "POST", "/lock/job",
                           "{\"ttl\":\"10s\",\"wait\":\"60s\"}", 200);
        if (lock == NULL) {
            test_sleep_ms(20);
            continue;
        }
        hold(number_of(lock, "token"));
        snprintf(path, sizeof(path), "/lock/job?lease=%s",
                 json_string_value(json_object_get(lock, "lease")));
        json_decref(lock);
        /* After a lost answer the lock may be free already. */
        while (!is_answered(worker->cluster, node % NODES, "DELETE", path, NULL, 200) &&
               !is_answered(worker->cluster, node % NODES, "DELETE", path, NULL, 409)) {
            node++;
            test_sleep_ms(20);
        }
        worker->rounds++;
    }
    return NULL;
}

static void a_lock_has_one_holder_though_the_leader_is_killed(void **state)
{
    struct cluster *cluster = cluster_start(NODES, flags);
    struct worker workers[WORKERS];
    (void)state;
    WAIT_UNTIL(is_answered(cluster, 0, "POST", "/lease", "{\"ttl\":\"1s\"}", 200));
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

static const char *const impatient[] = {"--idle-timeout=1s", "--request-timeout=1s", NULL};

/* The server notices that the client is gone, though it waits for a lock. */
static void who_has_gone_away_does_not_hold_up_others(void **state)
{
    struct cluster *cluster = cluster_start(1, impatient);
    char path[64];
    (void)state;
    json_t *lock = NULL;
    WAIT_UNTIL((lock = ask(cluster, 0, "POST", "/lock/a", "{\"ttl\":\"1h\"}", 200)) != NULL);
    struct http_answer answer;
    http_run(&(struct http_request){.method = "POST",
                                    .address = cluster_address(cluster, 0),
                                    .path = "/lock/a",
                                    .body = "{\"ttl\":\"1h\",\"wait\":\"10m\"}",
                                    .timeout_ms = 500},
             &answer);
    assert_int_equal(answer.status, 0);
    http_free(&answer);
    WAIT_UNTIL(http_metric(cluster_address(cluster, 0), "tierkv_http_requests_vanished_total") ==
               1);
    snprintf(path, sizeof(path), "/lock/a?lease=%s",
             json_string_value(json_object_get(lock, "lease")));
    json_decref(lock);
    assert_true(is_answered(cluster, 0, "DELETE", path, NULL, 200));
    assert_true(
        is_answered(cluster, 0, "POST", "/lock/a", "{\"ttl\":\"3s\",\"wait\":\"1m\"}", 200));
    /* No timeout of the server ends the waiting. */
    assert_true(is_answered(cluster, 0, "POST", "/lock/a", "{\"wait\":\"1m\"}", 200));
    cluster_stop(cluster);
}

/* ---- Requests ---- */

static void expect(struct cluster *cluster, const char *method, const char *path, const char *body,
                   long status, const char *code)
{
    struct http_answer answer;
    http_run(
        &(struct http_request){
            .method = method, .address = cluster_address(cluster, 0), .path = path, .body = body},
        &answer);
    if (answer.status != status || strstr(answer.body, code) == NULL) {
        fail_msg("%s %s %s: %ld %s", method, path, body != NULL ? body : "", answer.status,
                 answer.body);
    }
    http_free(&answer);
}

static void requests_that_cannot_be_are_refused_with_a_code(void **state)
{
    struct cluster *cluster = cluster_start(1, flags);
    (void)state;
    WAIT_UNTIL(is_answered(cluster, 0, "POST", "/lease", "{\"lease\":\"5\",\"ttl\":60}", 200));
    expect(cluster, "POST", "/lease", "{\"lease\":\"5\",\"ttl\":60}", 409, "lease_exists");
    expect(cluster, "POST", "/lease", NULL, 400, "invalid_body");
    expect(cluster, "POST", "/lease", "{\"ttl\":\"1ms\"}", 400, "invalid_body");
    expect(cluster, "POST", "/lease?ttl=30s", NULL, 400, "into the body");
    expect(cluster, "POST", "/lock/a?ttl=30s", NULL, 400, "into the body");
    expect(cluster, "POST", "/lease", "{\"ttl\":[1]}", 400, "invalid_body");
    expect(cluster, "POST", "/lease", "{\"ttl\":5,\"lease\":\"9223372036854775808\"}", 400,
           "invalid_lease");
    expect(cluster, "POST", "/lease", "{\"time\":5}", 400, "unknown member");
    expect(cluster, "POST", "/lease", "[]", 400, "such as {\\\"ttl\\\":");
    expect(cluster, "POST", "/txn", "[]", 400, "such as {\\\"then\\\":");
    expect(cluster, "DELETE", "/lease", NULL, 405, "method_not_allowed");
    expect(cluster, "POST", "/lease/5", "{\"ttl\":90}", 400, "unknown member \\\"ttl\\\"");
    expect(cluster, "POST", "/lease/5", "{}", 200, "\"ttl\":60");
    expect(cluster, "GET", "/lease/x", NULL, 400, "invalid_lease");
    expect(cluster, "GET", "/lease/6", NULL, 404, "no_such_lease");
    expect(cluster, "DELETE", "/lease/6", NULL, 404, "no_such_lease");
    expect(cluster, "PUT", "/key/data?lease=6", "1", 404, "no_such_lease");
    expect(cluster, "PUT", "/key/data?lease=5", "1", 200, "revision");
    expect(cluster, "GET", "/lease/5", NULL, 200, "\"keys\":[{\"key\":\"data\"}]}\n");
    expect(cluster, "POST", "/lock/data", "{}", 409, "no_lock");
    expect(cluster, "POST", "/lock/a", "{\"lease\":\"6\"}", 404, "no_such_lease");
    expect(cluster, "POST", "/lock/a", "{\"lease\":\"5\",\"ttl\":9}", 400, "invalid_body");
    expect(cluster, "POST", "/lock/a", "{\"value\":1}", 400, "invalid_body");
    expect(cluster, "POST", "/lock/a", "{\"value_base64\":\"!\"}", 400, "invalid_body");
    expect(cluster, "POST", "/lock/a", "{\"lease\":\"5\",\"value_base64\":\"aGkh\"}", 200, "token");
    expect(cluster, "GET", "/key/a", NULL, 200, "hi!");
    expect(cluster, "POST", "/lock/a", "{\"lease\":\"5\",\"value\":\"again\"}", 200, "token");
    expect(cluster, "POST", "/lock/a", NULL, 409, "\"value\":\"again\"");
    expect(cluster, "PUT", "/lock/a", NULL, 405, "method_not_allowed");
    expect(cluster, "DELETE", "/lock/a", NULL, 400, "invalid_query");
    expect(cluster, "DELETE", "/lock/a?lease=6", NULL, 409, "lock_lost");
    expect(cluster, "PUT", "/key/b?locked=a&token=1", "1", 412, "lock_lost");
    expect(cluster, "DELETE", "/lease/5", NULL, 200, "revision");
    expect(cluster, "GET", "/key/a", NULL, 404, "not_found");
    expect(cluster, "GET", "/key/data", NULL, 404, "not_found");
    cluster_stop(cluster);
}

static void a_token_guards_writes_until_the_lock_is_lost(void **state)
{
    struct cluster *cluster = cluster_start(1, flags);
    char path[96];
    json_t *lock;
    (void)state;
    WAIT_UNTIL((lock = ask(cluster, 0, "POST", "/lock/a", "{}", 200)) != NULL);
    snprintf(path, sizeof(path), "/key/b?locked=a&token=%llu",
             (unsigned long long)number_of(lock, "token"));
    expect(cluster, "PUT", path, "1", 200, "revision");
    expect(cluster, "DELETE", path, NULL, 200, "revision");
    /* Somebody writes the key of the lock: the holder stays. */
    expect(cluster, "PUT", "/key/a", "other", 200, "revision");
    expect(cluster, "PUT", path, "1", 200, "revision");
    char release[64];
    snprintf(release, sizeof(release), "/lock/a?lease=%s",
             json_string_value(json_object_get(lock, "lease")));
    expect(cluster, "DELETE", release, NULL, 200, "revision");
    expect(cluster, "PUT", path, "1", 412, "lock_lost");
    json_t *again = ask(cluster, 0, "POST", "/lock/a", "{}", 200);
    assert_true(number_of(again, "token") > number_of(lock, "token"));
    expect(cluster, "PUT", path, "1", 412, "lock_lost");
    json_decref(again);
    json_decref(lock);
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_renewed_lease_outlasts_leaders_and_then_ends_with_its_locks,
                                  cluster_teardown),
        cmocka_unit_test_teardown(a_lock_has_one_holder_though_the_leader_is_killed,
                                  cluster_teardown),
        cmocka_unit_test_teardown(who_has_gone_away_does_not_hold_up_others, cluster_teardown),
        cmocka_unit_test_teardown(requests_that_cannot_be_are_refused_with_a_code,
                                  cluster_teardown),
        cmocka_unit_test_teardown(a_token_guards_writes_until_the_lock_is_lost, cluster_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
