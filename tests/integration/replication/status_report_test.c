/* Members that are not heard, lag, or have a wrong clock or state. Only n0 votes, so that it always leads. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/tap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* More than the entries between two marks of replica/health/status_report.h */
#define ENTRIES_PAST_MARK 130

#define ELECTION_MS 200
static const char *const flags[] = {"--election-timeout=200ms", "--heartbeat=50ms", NULL};
static struct cluster *cluster;

/* With a defect of tests/lib/broken, or "". */
static void node_start(size_t node, const char *defect)
{
    assert_int_equal(setenv("BROKEN", defect, 1), 0);
    if (node > 0) {
        cluster_node_drop_flags(cluster, node, "--observer");
        cluster_node_flag(cluster, node, "--observer");
    }
    cluster_node_start(cluster, node);
}

static void node_run(size_t node, const char *defect)
{
    node_start(node, defect);
    cluster_node_wait_ready(cluster, node);
}

static void put(const char *path)
{
    expect(NODE(cluster, 0), "PUT %s ab", 200, "", path);
}

static void put_past_mark(void)
{
    for (int i = 0; i < ENTRIES_PAST_MARK; i++) {
        put("/key/other");
    }
}

static bool health_says(int status, const char *text)
{
    struct process_result result = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e",
                                                    cluster_endpoints(cluster), "health", NULL);
    const bool does = result.status == status && strstr(result.output, text) != NULL;
    process_result_free(&result);
    return does;
}

/* n0 gets the messages of its peers through the tap. */
static struct tap *tapped_run(const char *defect_of_follower)
{
    char flag[64];
    cluster = cluster_new(2, flags);
    struct tap *tap = tap_open(cluster_raft_address(cluster, 0), "x");
    snprintf(flag, sizeof(flag), "--raft-address=%s", tap_address(tap));
    cluster_node_flag(cluster, 0, flag);
    node_run(0, "");
    node_run(1, defect_of_follower);
    return tap;
}

TEST_WITH(a_node_that_hears_its_leader_but_cannot_serve_is_not_ready, NULL, cluster_teardown)
{
    struct tap *tap = tapped_run("misreads a key, and stalls");

    tap_allow(tap, 0);
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~unheard: ");
    eventually(NODE(cluster, 1), "GET /readyz?verbose", 503,
               "~\n[+]no_leader ok\n[+]no_voter ok\n[-]unheard ");
    WAIT_UNTIL(health_says(1, "n1: it runs, but has no contact with the leader"));
    cluster_wait_logged(cluster, 1, "the leader does not hear this node", 1);
    tap_allow(tap, SIZE_MAX);
    cluster_node_wait_ready(cluster, 1);

    put_past_mark();
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~lagging: ");
    cluster_kill(cluster);
    cluster_stop(cluster);
    tap_close(tap);
}

static bool is_unheard_and_never_ready(size_t node)
{
    expect(NODE(cluster, node), "GET /readyz", 503, "");
    return says(NODE(cluster, node), "GET /readyz", 503, "~unheard: ");
}

TEST_WITH(a_node_that_finds_a_leader_is_not_ready_until_that_hears_it, NULL, cluster_teardown)
{
    struct tap *tap = tapped_run("");

    cluster_node_kill(cluster, 0);
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~no_leader: ");
    tap_allow(tap, 0);
    node_start(0, "");
    WAIT_UNTIL(is_unheard_and_never_ready(1));
    tap_allow(tap, SIZE_MAX);
    cluster_node_wait_ready(cluster, 1);
    cluster_stop(cluster);
    tap_close(tap);
}

#define ANN "authorization: Basic YW5uOnBhc3N3b3JkMQ=="
#define BOB "authorization: Basic Ym9iOnBhc3N3b3JkMQ=="

struct call {
    const char *method, *path, *body, *user;
};

/* False: a busy machine has kept the leader silent, so that an observer has forgotten it. That takes more than an
 * election timeout since the last answer, and never happens to the only voter. */
static bool is_answered(size_t node, struct call call, long status, const char *text)
{
    static uint64_t served_ms; /* When the observer's last answered call was sent */
    const uint64_t sent_ms = clock_now_ms();

    ask(NODE(cluster, node, .headers = {"tierkv-forward: true", call.user}, .body = call.body),
        "%s %s", call.method, call.path);
    if (answer.status == status && strstr(answer.body, text) != NULL) {
        served_ms = node > 0 ? sent_ms : served_ms;
        return true;
    }
    if (node == 0 || clock_now_ms() - served_ms < ELECTION_MS ||
        !(answered("~no_leader") || answered("~no leader") || answered("~No cluster leader"))) {
        fail_msg("%s: %ld %s", call.path, answer.status, answer.body);
    }
    return false;
}

static void call_expect(size_t node, struct call call, long status, const char *text)
{
    WAIT_UNTIL(is_answered(node, call, status, text));
}

static void session_create(char ret_renewal[static 64])
{
    char id[37];
    expect(NODE(cluster, 0), "PUT /v1/session/create {'TTL':'1000s'}", 200, "");
    assert_int_equal(sscanf(answer.body, "{\"ID\":\"%36s", id), 1);
    snprintf(ret_renewal, 64, "/v1/session/renew/%s", id);
}

TEST_WITH(a_node_that_lags_renews_leases_even_if_it_does_not_have_them, NULL, cluster_teardown)
{
    char known[64], unknown[64];
    cluster = cluster_new(2, flags);
    node_run(0, "");
    node_run(1, "misreads a key, and stalls");
    session_create(known);
    put_past_mark();
    session_create(unknown);
    call_expect(0, (struct call){"POST", "/lease", "{\"ttl\":\"1000s\",\"lease\":\"5\"}", NULL},
                200, "");
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~lagging: ");

    /* The answer needs the session's row. */
    call_expect(1, (struct call){"PUT", unknown, NULL, NULL}, 500,
                "this node lags behind the leader");
    call_expect(1, (struct call){"PUT", known, NULL, NULL}, 200, "\"TTL\":\"1000s\"");
    call_expect(1, (struct call){"POST", "/lease/5", NULL, NULL}, 200, "\"ttl\":1000");
    call_expect(1, (struct call){"POST", "/v3/lease/keepalive", "{\"ID\":5}", NULL}, 200,
                "\"TTL\":\"1000\"");
    cluster_kill(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_node_that_lags_permits_renewals_by_the_keys_that_the_leader_knows, NULL,
          cluster_teardown)
{
    static const struct call setup[] = {
        {"PUT", "/roles/all", "{\"grants\":[{\"prefix\":\"\",\"allow\":[\"write\"]}]}", NULL},
        {"PUT", "/roles/a", "{\"grants\":[{\"prefix\":\"a\",\"allow\":[\"write\"]}]}", NULL},
        {"PUT", "/users/ann", "{\"password\":\"password1\",\"roles\":[\"a\"]}", NULL},
        {"PUT", "/users/bob", "{\"password\":\"password1\",\"roles\":[\"all\"]}", NULL}};
    const struct call renewal = {"POST", "/lease/5", NULL, ANN};
    cluster = cluster_new(2, flags);
    node_run(0, "");
    for (size_t i = 0; i < sizeof(setup) / sizeof(setup[0]); i++) {
        call_expect(0, setup[i], 200, "");
    }
    node_run(1, "misreads a key, and stalls");
    assert_int_equal(
        ask(NODE(cluster, 0), "PUT /users/root {'password':'password1','roles':['root']}") / 100,
        2);
    eventually(NODE(cluster, 1), "GET /key/other?level=stale", 401, "");
    for (int i = 0; i < ENTRIES_PAST_MARK; i++) {
        call_expect(0, (struct call){"PUT", "/key/other", "v", BOB}, 200, "");
    }

    call_expect(0, (struct call){"POST", "/lease", "{\"ttl\":\"1000s\",\"lease\":\"5\"}", BOB}, 200,
                "");
    call_expect(1, renewal, 403, "");
    call_expect(0, (struct call){"PUT", "/key/a?lease=5", "v", BOB}, 200, "");
    call_expect(1, renewal, 200, "");
    call_expect(0, (struct call){"PUT", "/key/b?lease=5", "v", BOB}, 200, "");
    call_expect(1, renewal, 403, "");
    cluster_kill(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_wrong_clock_is_named_even_if_it_is_the_leaders, NULL, cluster_teardown)
{
    cluster = cluster_new(3, flags);
    node_run(0, "clock steps at a key");
    node_run(1, "");
    node_run(2, "");

    put("/key/ahead");
    WAIT_UNTIL(health_says(1, "n0: its clock is 2.0 days ahead of the cluster's"));
    eventually(NODE(cluster, 0), "GET /metrics", 200, "~\ntierkv_clock_skew_seconds 17");
    cluster_wait_logged(cluster, 0, "a member's clock differs from most others\" member=n0", 1);
    for (size_t node = 1; node < 3; node++) {
        eventually(NODE(cluster, node), "GET /status", 200, "~'clock_skew_ms': 0,");
    }

    put("/key/right");
    cluster_wait_logged(cluster, 0, "a member's clock is right again\" member=n0", 1);
    eventually(NODE(cluster, 0), "GET /status", 200, "~'clock_skew_ms': 0,");
    cluster_stop(cluster);
}

/* n2 never reaches the index of the others, as in a busy cluster. */
TEST_WITH(a_state_that_differs_is_found_although_the_indexes_differ, NULL, cluster_teardown)
{
    cluster = cluster_new(3, flags);
    node_run(0, "");
    node_run(1, "");
    node_run(2, "");
    cluster_node_stop(cluster, 2);
    put("/key/misread");
    put_past_mark();

    node_start(2, "misreads a key, and stalls");
    assert_int_equal(cluster_node_wait_exit(cluster, 2, WAIT_MS_MAX), 1);
    node_start(2, "");
    WAIT_UNTIL(health_says(3, "n2: its state hash differs from that of most members"));
    for (size_t node = 0; node < 3; node++) {
        WAIT_UNTIL(http_metric(cluster_address(cluster, node), "tierkv_state_differs") ==
                   (node == 2));
    }
    cluster_wait_logged(cluster, 0, "state hash differs from most others\" member=n2", 1);
    cluster_wait_logged(cluster, 2, "state hash differs from most others\" member=n2", 1);
    cluster_kill(cluster);
    cluster_stop(cluster);
}

int main(void)
{
    cluster_use_program(BROKEN_PATH);
    return test_run();
}
