/* Clients that follow no redirects use any node, while leaders are killed. */
#include "lib/expect.h"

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

static const char *const flags[] = {CLUSTER_STEADY, "--heartbeat=50ms", NULL};

static struct http_request observer; /* Of cluster_that_forwards() */

static struct cluster *cluster_observed(size_t n_voters)
{
    struct cluster *cluster = cluster_new(VOTERS + 1, flags);

    cluster_node_flag(cluster, OBSERVER, "--observer=true");
    for (size_t i = 0; i < n_voters; i++) {
        cluster_node_run(cluster, i);
    }
    cluster_node_run(cluster, OBSERVER);
    return cluster;
}

/* The node itself has to answer. */
#define FORWARDER(cluster, node) NODE(cluster, node, .headers = {"tierkv-forward: true"})

TEST_WITH(any_node_answers_without_a_redirect, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_observed(VOTERS);

    /* Until the cluster knows that all nodes have this version, they redirect. */
    for (size_t i = 0; i <= VOTERS; i++) {
        eventually(FORWARDER(cluster, i), "PUT /key/a 0", 200, "");
    }
    for (size_t i = 0; i <= VOTERS; i++) {
        char value[8];
        snprintf(value, sizeof(value), "%zu", i);
        expect(FORWARDER(cluster, i), "PUT /key/a %s", 200, "", value);
        expect(NODE(cluster, i), "GET /key/a?raw&level=stale", 200, textf("~%s", value));
        for (size_t k = 0; k <= VOTERS; k++) {
            expect(FORWARDER(cluster, k), "GET /key/a?raw", 200, textf("=%s", value));
        }
    }
    expect(FORWARDER(cluster, OBSERVER), "DELETE /key/a", 200, "");
    expect(FORWARDER(cluster, 1), "GET /key/a", 404, "");
    cluster_stop(cluster);
}

/* ---- Every route that needs the leader ---- */

/* Through an observer, since that never leads. With one voter there is no election. */
static struct cluster *cluster_that_forwards(size_t n_voters)
{
    struct cluster *cluster = cluster_observed(n_voters);

    observer = FORWARDER(cluster, OBSERVER);
    eventually(observer, "PUT /key/a 0", 200, "");
    return cluster;
}

static double seconds_left(void)
{
    expect(observer, "GET /lease/7", 200, "");
    return json_number_value(answered_json("left"));
}

TEST_WITH(leases_are_made_renewed_read_and_ended_through_any_node, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(1);

    expect(observer, "POST /lease {'ttl':'10m','lease':'7'}", 200, "~'lease':'7'");
    expect(observer, "POST /lease {'ttl':'10m','lease':'7'}", 409, "~lease_exists");
    expect(observer, "PUT /key/b%%FF?lease=7 x", 200, "~revision");
    expect(observer, "PUT /key/c?lease=7 x", 200, "~revision");
    expect(observer, "GET /lease/7", 200, "~{'key_base64':'Yv8='}");
    expect(observer, "GET /lease/7", 200, "~{'key':'c'}");
    WAIT_UNTIL(seconds_left() < 599);
    const uint64_t began_ms = clock_now_ms();
    expect(observer, "POST /lease/7", 200, "~{'lease':'7','ttl':600}");
    const double left_s = seconds_left();
    assert_true(left_s + (double)(clock_now_ms() - began_ms) / 1000 > 599.9);
    expect(observer, "DELETE /lease/7", 200, "~revision");
    expect(observer, "GET /key/c", 404, "~not_found");
    expect(observer, "POST /lease/7", 404, "~no_such_lease");
    expect(observer, "GET /lease/7", 404, "~no_such_lease");
    cluster_stop(cluster);
}

TEST_WITH(locks_are_taken_and_released_through_any_node, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(1);

    expect(observer, "POST /lock/job {'ttl':'10m','value':'me'}", 200, "");
    char lease[32];
    snprintf(lease, sizeof(lease), "%s", answered_text("lease"));
    expect(observer, "POST /lock/job {'wait':'100ms'}", 409, "~'value':'me'");
    expect(observer, "POST /lock/a {}", 409, "~no_lock");
    expect(observer, "DELETE /lock/job?lease=%s", 200, "~revision", lease);
    expect(observer, "DELETE /lock/job?lease=%s", 409, "~lock_lost", lease);
    eventually(observer, "GET /lease/%s", 404, "", lease); /* Made for the lock alone */
    expect(observer, "POST /lock/job {}", 200, "~token");
    cluster_stop(cluster);
}

TEST_WITH(who_leaves_any_node_does_not_get_the_lock, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(1);

    expect(observer, "POST /lease {'ttl':'10m','lease':'7'}", 200, "~lease");
    expect(observer, "POST /lock/job {'lease':'7'}", 200, "~token");
    expect(NODE(cluster, OBSERVER, .headers = {"tierkv-forward: true"}, .timeout_ms = 500),
           "POST /lock/job {'ttl':'1h','wait':'10m'}", 0, "");
    WAIT_UNTIL(http_metric(cluster_address(cluster, OBSERVER),
                           "tierkv_http_requests_vanished_total") == 1);
    expect(observer, "DELETE /lock/job?lease=7", 200, "~revision");
    expect(observer, "POST /lock/job {'wait':'1m'}", 200, "~token");
    cluster_stop(cluster);
}

TEST_WITH(transactions_go_through_any_node, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(1);

    expect(observer,
           "POST /txn {'if':[{'key':'b','exists':false}],'then':[{'put':'b','value':'1'}]}", 200,
           "~'succeeded':true");
    /* These are worked out by the node that is asked. */
    expect(observer,
           "POST /txn {'if':[{'key':'b','value':'1'}],'then':[{'put':'b','value':'2'},"
           "{'get':'a'}]}",
           200, "~'value':'0'");
    expect(observer,
           "POST /txn {'if':[{'key':'b','value':'1'}],'then':[{'delete':'b'}],"
           "'else':[{'get':'b'}]}",
           200, "~'succeeded':false,'results':[{'key':'b','value':'2'");
    expect(observer, "POST /txn {'then':[{'delete':'b','prefix':true}]}", 200, "~'deleted':1");
    cluster_stop(cluster);
}

TEST_WITH(lists_and_earlier_versions_come_from_any_node, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(1);

    expect(observer, "POST /key {'l/1':'x','l/2':'y'}", 200, "~revision");
    expect(observer, "POST /key?rows {'keys':[{'key':'l/3','value':'z'}]}", 200, "~revision");
    expect(observer, "GET /key?prefix=l/", 200, "~'value':'z'");
    expect(observer, "GET /key?prefix=l/&level=consistent", 200, "~'value':'z'");
    expect(observer, "DELETE /key?prefix=l/", 200, "~'deleted':3");
    expect(observer, "GET /key?prefix=l/", 200, "~'keys':[]");
    expect(observer, "GET /history/l/3", 200, "~'deleted':true");
    expect(observer, "PUT /key/a 1", 200, "~revision");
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

    expect(observer, "GET %s", 200, "~new", waiting->path);
    return NULL;
}

TEST_WITH(who_waits_for_a_key_at_any_node_gets_the_change, NULL, cluster_teardown)
{
    struct waiting waiting = {.cluster = cluster_that_forwards(1)};
    ask(observer, "GET /key/a");
    const char *etag = http_header(&answer, "ETag");

    snprintf(waiting.path, sizeof(waiting.path), "/key/a?wait=60s&after=%ld",
             strtol(etag + 1, NULL, 10));
    assert_int_equal(pthread_create(&waiting.thread, NULL, change_wait, &waiting), 0);
    test_sleep_ms(200); /* It comes while the request waits, or else it tests less */
    expect(observer, "PUT /key/a new", 200, "~revision");
    pthread_join(waiting.thread, NULL);
    cluster_stop(waiting.cluster);
}

TEST_WITH(who_waits_in_vain_at_any_node_hears_that_nothing_is_new, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(1);
    ask(observer, "GET /key/a");

    expect(observer, "GET /key/a?wait=200ms&after=%ld", 304, "",
           strtol(http_header(&answer, "ETag") + 1, NULL, 10));
    expect(observer, "GET /key/none?after=0&wait=200ms", 304, "");
    expect(observer, "GET /key/a?wait=10s&after=0&meta", 200, "~'version':");
    /* No node has that revision. */
    expect(observer, "GET /watch?key=a&after=99999", 410, "~compacted");
    expect(observer, "GET /key/a?wait=10s&after=99999", 200, "~'a':'0'");
    cluster_stop(cluster);
}

TEST_WITH(any_node_refuses_a_revision_that_the_store_has_not_reached, NULL, cluster_teardown)
{
    static const char *const paths[] = {
        "/key/a?revision=99999", "/key/a?revision=99999&level=stale",
        "/key?prefix=a&revision=99999", "/key?prefix=a&revision=99999&level=stale"};
    struct cluster *cluster = cluster_that_forwards(1);

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        expect(observer, "GET %s", 400, "~future_revision", paths[i]);
    }
    expect(observer, "PUT /key/a?from=99999", 400, "~future_revision");
    cluster_stop(cluster);
}

/* ---- Writes while leaders are killed ---- */

struct writer {
    struct cluster *cluster;
    _Atomic bool stopping;
    _Atomic size_t n;
    _Atomic size_t
        n_max; /* Rises before each kill, so that a slow restart cannot use up the writes */
    bool acknowledged[WRITES_MAX];
};

/* The numbers from 0 on are the values of the key. */
static void *values_write(void *argument)
{
    struct writer *writer = argument;

    while (!writer->stopping) {
        if (writer->n == writer->n_max) {
            test_sleep_ms(5);
            continue;
        }
        char value[16];
        snprintf(value, sizeof(value), "%zu", writer->n);
        long status = ask(observer, "PUT /key/count %s", value);
        writer->acknowledged[writer->n] = status == 200;
        if (status == 200) {
            expect(NODE(writer->cluster, OBSERVER), "GET /key/count?raw&level=stale", 200,
                   textf("~%s", value));
        }
        writer->n++;
        test_sleep_ms(5);
    }
    return NULL;
}

static void expect_each_once(struct cluster *cluster, const struct writer *writer)
{
    unsigned written[WRITES_MAX] = {0};
    ask(FORWARDER(cluster, cluster_wait_leader(cluster)), "GET /history/count?limit=1000");
    const json_t *versions = answered_json("versions"), *version;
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
}

TEST_WITH(a_write_is_done_once_although_the_leader_is_killed, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_that_forwards(VOTERS);
    struct writer writer = {.cluster = cluster};
    pthread_t thread;

    assert_int_equal(pthread_create(&thread, NULL, values_write, &writer), 0);
    for (int i = 0; i < KILLS; i++) {
        size_t leader = cluster_wait_leader(cluster), n = writer.n;
        writer.n_max += WRITES_MAX / KILLS;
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
