/* Clients that follow no redirects use any node, while leaders are killed. */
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

#define VOTERS     3
#define OBSERVER   VOTERS /* Takes all requests, and never leads */
#define KILLS      4
#define WRITES_MAX 900 /* As one page of the history has */

static const char *const flags[] = {"--election-timeout=500ms", "--heartbeat=50ms", NULL};

static struct cluster *cluster_observed(void)
{
    struct cluster *cluster = cluster_new(VOTERS + 1, flags);

    cluster_node_flag(cluster, OBSERVER, "--observer=true");
    for (size_t i = 0; i <= VOTERS; i++) {
        cluster_node_run(cluster, i);
    }
    return cluster;
}

/* Sends a request that the node itself has to answer. */
static struct http_answer ask(struct cluster *cluster, size_t node, const char *method,
                              const char *path, const char *body)
{
    struct http_answer answer;

    http_run(&(struct http_request){.method = method,
                                    .address = cluster_address(cluster, node),
                                    .path = path,
                                    .body = body,
                                    .headers = {"tierkv-forward: true"}},
             &answer);
    return answer;
}

static long status_of(struct cluster *cluster, size_t node, const char *method, const char *path,
                      const char *body)
{
    struct http_answer answer = ask(cluster, node, method, path, body);
    long status = answer.status;

    http_free(&answer);
    return status;
}

static void any_node_answers_without_a_redirect(void **state)
{
    struct cluster *cluster = cluster_observed();

    /* Until the cluster knows that all nodes have this version, they redirect. */
    for (size_t i = 0; i <= VOTERS; i++) {
        WAIT_UNTIL(status_of(cluster, i, "PUT", "/key/a", "0") == 200);
    }
    for (size_t i = 0; i <= VOTERS; i++) {
        char value[8];
        snprintf(value, sizeof(value), "%zu", i);
        assert_int_equal(status_of(cluster, i, "PUT", "/key/a", value), 200);
        assert_true(http_says(cluster_address(cluster, i), "/key/a?raw&level=stale", 200, value));
        for (size_t k = 0; k <= VOTERS; k++) {
            struct http_answer answer = ask(cluster, k, "GET", "/key/a?raw", NULL);
            assert_int_equal(answer.status, 200);
            assert_string_equal(answer.body, value);
            http_free(&answer);
        }
    }
    assert_int_equal(status_of(cluster, OBSERVER, "DELETE", "/key/a", NULL), 200);
    assert_int_equal(status_of(cluster, 1, "GET", "/key/a", NULL), 404);
    cluster_stop(cluster);
}

/* ---- Every route that needs the leader ---- */

/* The answer must have this status and contain this text. */
static void expect(struct cluster *cluster, const char *method, const char *path, const char *body,
                   long status, const char *text)
{
    struct http_answer answer = ask(cluster, OBSERVER, method, path, body);

    if (answer.status != status || strstr(answer.body, text) == NULL) {
        fail_msg("%s %s: %ld %s instead of %ld %s", method, path, answer.status, answer.body,
                 status, text);
    }
    http_free(&answer);
}

/* Through an observer, since that never leads. */
static struct cluster *cluster_that_forwards(void)
{
    struct cluster *cluster = cluster_observed();

    WAIT_UNTIL(status_of(cluster, OBSERVER, "PUT", "/key/a", "0") == 200);
    return cluster;
}

static double seconds_left(struct cluster *cluster, const char *path)
{
    struct http_answer answer = ask(cluster, OBSERVER, "GET", path, NULL);
    json_t *lease = json_loads(answer.body, 0, NULL);
    double left = json_number_value(json_object_get(lease, "left"));

    assert_int_equal(answer.status, 200);
    json_decref(lease);
    http_free(&answer);
    return left;
}

static void leases_are_made_renewed_read_and_ended_through_any_node(void **state)
{
    struct cluster *cluster = cluster_that_forwards();

    (void)state;
    expect(cluster, "POST", "/lease", "{\"ttl\":\"10m\",\"lease\":\"7\"}", 200, "\"lease\":\"7\"");
    expect(cluster, "POST", "/lease", "{\"ttl\":\"10m\",\"lease\":\"7\"}", 409, "lease_exists");
    expect(cluster, "PUT", "/key/b%FF?lease=7", "x", 200, "revision");
    expect(cluster, "PUT", "/key/c?lease=7", "x", 200, "revision");
    expect(cluster, "GET", "/lease/7", NULL, 200, "{\"key_base64\":\"Yv8=\"}");
    expect(cluster, "GET", "/lease/7", NULL, 200, "{\"key\":\"c\"}");
    WAIT_UNTIL(seconds_left(cluster, "/lease/7") < 599);
    expect(cluster, "POST", "/lease/7", NULL, 200, "{\"lease\":\"7\",\"ttl\":600}");
    assert_true(seconds_left(cluster, "/lease/7") > 599);
    expect(cluster, "DELETE", "/lease/7", NULL, 200, "revision");
    expect(cluster, "GET", "/key/c", NULL, 404, "not_found");
    expect(cluster, "POST", "/lease/7", NULL, 404, "no_such_lease");
    expect(cluster, "GET", "/lease/7", NULL, 404, "no_such_lease");
    cluster_stop(cluster);
}

static void locks_are_taken_and_released_through_any_node(void **state)
{
    struct cluster *cluster = cluster_that_forwards();
    struct http_answer answer;
    char path[64];

    (void)state;
    answer = ask(cluster, OBSERVER, "POST", "/lock/job", "{\"ttl\":\"10m\",\"value\":\"me\"}");
    assert_int_equal(answer.status, 200);
    json_t *lock = json_loads(answer.body, 0, NULL);
    const char *lease = json_string_value(json_object_get(lock, "lease"));
    expect(cluster, "POST", "/lock/job", "{\"wait\":\"100ms\"}", 409, "\"value\":\"me\"");
    expect(cluster, "POST", "/lock/a", "{}", 409, "no_lock");
    snprintf(path, sizeof(path), "/lock/job?lease=%s", lease);
    expect(cluster, "DELETE", path, NULL, 200, "revision");
    expect(cluster, "DELETE", path, NULL, 409, "lock_lost");
    snprintf(path, sizeof(path), "/lease/%s", lease);
    WAIT_UNTIL(status_of(cluster, OBSERVER, "GET", path, NULL) ==
               404); /* Made for the lock alone */
    expect(cluster, "POST", "/lock/job", "{}", 200, "token");
    json_decref(lock);
    http_free(&answer);
    cluster_stop(cluster);
}

static void who_leaves_any_node_does_not_get_the_lock(void **state)
{
    struct cluster *cluster = cluster_that_forwards();
    struct http_answer answer;

    (void)state;
    expect(cluster, "POST", "/lease", "{\"ttl\":\"10m\",\"lease\":\"7\"}", 200, "lease");
    expect(cluster, "POST", "/lock/job", "{\"lease\":\"7\"}", 200, "token");
    http_run(&(struct http_request){.method = "POST",
                                    .address = cluster_address(cluster, OBSERVER),
                                    .path = "/lock/job",
                                    .body = "{\"ttl\":\"1h\",\"wait\":\"10m\"}",
                                    .headers = {"tierkv-forward: true"},
                                    .timeout_ms = 500},
             &answer);
    assert_int_equal(answer.status, 0);
    http_free(&answer);
    WAIT_UNTIL(http_metric(cluster_address(cluster, OBSERVER),
                           "tierkv_http_requests_vanished_total") == 1);
    expect(cluster, "DELETE", "/lock/job?lease=7", NULL, 200, "revision");
    expect(cluster, "POST", "/lock/job", "{\"wait\":\"1m\"}", 200, "token");
    cluster_stop(cluster);
}

static void transactions_go_through_any_node(void **state)
{
    struct cluster *cluster = cluster_that_forwards();

    (void)state;
    expect(cluster, "POST", "/txn",
           "{\"if\":[{\"key\":\"b\",\"exists\":false}],\"then\":[{\"put\":\"b\",\"value\":\"1\"}]}",
           200, "\"succeeded\":true");
    /* These are worked out by the node that is asked. */
    expect(cluster, "POST", "/txn",
           "{\"if\":[{\"key\":\"b\",\"value\":\"1\"}],\"then\":[{\"put\":\"b\",\"value\":\"2\"},{"
           "\"get\":\"a\"}]}",
           200, "\"value\":\"0\"");
    expect(cluster, "POST", "/txn",
           "{\"if\":[{\"key\":\"b\",\"value\":\"1\"}],\"then\":[{\"delete\":\"b\"}],\"else\":[{"
           "\"get\":\"b\"}]}",
           200, "\"succeeded\":false,\"results\":[{\"key\":\"b\",\"value\":\"2\"");
    expect(cluster, "POST", "/txn", "{\"then\":[{\"delete\":\"b\",\"prefix\":true}]}", 200,
           "\"deleted\":1");
    cluster_stop(cluster);
}

static void lists_and_earlier_versions_come_from_any_node(void **state)
{
    struct cluster *cluster = cluster_that_forwards();

    (void)state;
    expect(cluster, "POST", "/key", "{\"l/1\":\"x\",\"l/2\":\"y\"}", 200, "revision");
    expect(cluster, "POST", "/key?rows", "{\"keys\":[{\"key\":\"l/3\",\"value\":\"z\"}]}", 200,
           "revision");
    expect(cluster, "GET", "/key?prefix=l/", NULL, 200, "\"value\":\"z\"");
    expect(cluster, "GET", "/key?prefix=l/&level=consistent", NULL, 200, "\"value\":\"z\"");
    expect(cluster, "DELETE", "/key?prefix=l/", NULL, 200, "\"deleted\":3");
    expect(cluster, "GET", "/key?prefix=l/", NULL, 200, "\"keys\":[]");
    expect(cluster, "GET", "/history/l/3", NULL, 200, "\"deleted\":true");
    expect(cluster, "PUT", "/key/a", "1", 200, "revision");
    cluster_stop(cluster);
}

struct waiting {
    struct cluster *cluster;
    char path[64];
    pthread_t thread;
};

static void *change_wait(void *argument)
{
    struct waiting *waiting = argument;

    expect(waiting->cluster, "GET", waiting->path, NULL, 200, "new");
    return NULL;
}

static void who_waits_for_a_key_at_any_node_gets_the_change(void **state)
{
    struct waiting waiting = {.cluster = cluster_that_forwards()};
    struct http_answer answer = ask(waiting.cluster, OBSERVER, "GET", "/key/a", NULL);
    const char *etag = http_header(&answer, "ETag");

    (void)state;
    snprintf(waiting.path, sizeof(waiting.path), "/key/a?wait=60s&after=%ld",
             strtol(etag + 1, NULL, 10));
    http_free(&answer);
    assert_int_equal(pthread_create(&waiting.thread, NULL, change_wait, &waiting), 0);
    test_sleep_ms(200); /* It comes while the request waits, or else it tests less */
    expect(waiting.cluster, "PUT", "/key/a", "new", 200, "revision");
    pthread_join(waiting.thread, NULL);
    cluster_stop(waiting.cluster);
}

static void who_waits_in_vain_at_any_node_hears_that_nothing_is_new(void **state)
{
    struct cluster *cluster = cluster_that_forwards();
    struct http_answer answer = ask(cluster, OBSERVER, "GET", "/key/a", NULL);
    char path[64];

    (void)state;
    snprintf(path, sizeof(path), "/key/a?wait=200ms&after=%ld",
             strtol(http_header(&answer, "ETag") + 1, NULL, 10));
    expect(cluster, "GET", path, NULL, 304, "");
    expect(cluster, "GET", "/key/none?wait=200ms", NULL, 304, "");
    expect(cluster, "GET", "/key/a?wait=10s&after=0&meta", NULL, 200, "\"version\":");
    /* No node has that revision. */
    expect(cluster, "GET", "/watch?key=a&after=99999", NULL, 410, "compacted");
    expect(cluster, "GET", "/key/a?wait=10s&after=99999", NULL, 200, "\"a\":\"0\"");
    http_free(&answer);
    cluster_stop(cluster);
}

static void any_node_refuses_a_revision_that_the_store_has_not_reached(void **state)
{
    static const char *const paths[] = {
        "/key/a?revision=99999", "/key/a?revision=99999&level=stale",
        "/key?prefix=a&revision=99999", "/key?prefix=a&revision=99999&level=stale"};
    struct cluster *cluster = cluster_that_forwards();

    (void)state;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        expect(cluster, "GET", paths[i], NULL, 400, "future_revision");
    }
    expect(cluster, "PUT", "/key/a?from=99999", NULL, 400, "future_revision");
    cluster_stop(cluster);
}

/* ---- Writes while leaders are killed ---- */

struct writer {
    struct cluster *cluster;
    _Atomic bool stopping;
    _Atomic size_t n;
    bool acknowledged[WRITES_MAX];
};

/* The numbers from 0 on are the values of the key. */
static void *values_write(void *argument)
{
    struct writer *writer = argument;

    while (!writer->stopping && writer->n < WRITES_MAX) {
        char value[16];
        snprintf(value, sizeof(value), "%zu", writer->n);
        long status = status_of(writer->cluster, OBSERVER, "PUT", "/key/count", value);
        writer->acknowledged[writer->n] = status == 200;
        if (status == 200) {
            assert_true(http_says(cluster_address(writer->cluster, OBSERVER),
                                  "/key/count?raw&level=stale", 200, value));
        }
        writer->n++;
        test_sleep_ms(5);
    }
    return NULL;
}

static void expect_each_once(struct cluster *cluster, const struct writer *writer)
{
    unsigned written[WRITES_MAX] = {0};
    struct http_answer answer =
        ask(cluster, cluster_wait_leader(cluster), "GET", "/history/count?limit=1000", NULL);
    json_t *history = json_loads(answer.body, 0, NULL);
    const json_t *versions = json_object_get(history, "versions"), *version;
    size_t i, n = 0;

    json_array_foreach(versions, i, version)
    {
        written[atoi(json_string_value(json_object_get(version, "value")))]++;
    }
    for (i = 0; i < writer->n; i++) {
        assert_in_range(written[i], writer->acknowledged[i] ? 1 : 0, 1);
        n += writer->acknowledged[i];
    }
    print_message("%zu of %zu writes acknowledged\n", n, (size_t)writer->n);
    assert_true(n > 0);
    json_decref(history);
    http_free(&answer);
}

static void a_write_is_done_once_although_the_leader_is_killed(void **state)
{
    struct cluster *cluster = cluster_observed();
    struct writer writer = {.cluster = cluster};
    pthread_t thread;

    WAIT_UNTIL(status_of(cluster, OBSERVER, "PUT", "/key/a", "0") == 200);
    assert_int_equal(pthread_create(&thread, NULL, values_write, &writer), 0);
    for (int i = 0; i < KILLS; i++) {
        size_t leader = cluster_wait_leader(cluster), n = writer.n;
        WAIT_UNTIL(writer.n > n + 10);
        cluster_node_kill(cluster, leader);
        cluster_wait_leader(cluster);
        cluster_node_run(cluster, leader);
    }
    writer.stopping = true;
    pthread_join(thread, NULL);
    cluster_expect_agreement(cluster);
    expect_each_once(cluster, &writer);
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(any_node_answers_without_a_redirect, cluster_teardown),
        cmocka_unit_test_teardown(leases_are_made_renewed_read_and_ended_through_any_node,
                                  cluster_teardown),
        cmocka_unit_test_teardown(locks_are_taken_and_released_through_any_node, cluster_teardown),
        cmocka_unit_test_teardown(who_leaves_any_node_does_not_get_the_lock, cluster_teardown),
        cmocka_unit_test_teardown(transactions_go_through_any_node, cluster_teardown),
        cmocka_unit_test_teardown(lists_and_earlier_versions_come_from_any_node, cluster_teardown),
        cmocka_unit_test_teardown(who_waits_for_a_key_at_any_node_gets_the_change,
                                  cluster_teardown),
        cmocka_unit_test_teardown(who_waits_in_vain_at_any_node_hears_that_nothing_is_new,
                                  cluster_teardown),
        cmocka_unit_test_teardown(any_node_refuses_a_revision_that_the_store_has_not_reached,
                                  cluster_teardown),
        cmocka_unit_test_teardown(a_write_is_done_once_although_the_leader_is_killed,
                                  cluster_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
