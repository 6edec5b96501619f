/* Clients that wait for changes, on real clusters: each sees every revision of its keys exactly once
 * and in order, whatever happens to the nodes; and those that leave are gone.
 *
 * TIERKV_ROUNDS sets the number of disturbances, TIERKV_SEED repeats their choice. */
#include "lib/expect.h"
#include "lib/follower.h"
#include "lib/load.h"
#include "lib/random.h"
#include "lib/wire.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define NODES     3
#define FOLLOWERS 6

static uint64_t revision_of(struct cluster *cluster, size_t node)
{
    return cluster_status_number(cluster, node, "revision");
}

static uint64_t put(struct cluster *cluster, const char *path, const char *value)
{
    expect(NODE(cluster, 0, .follow = true, .body = value), "%s %s", 200, "",
           path[4] == '\0' ? "POST" : "PUT", path);
    return answered_number("revision");
}

static uint64_t waiting(const char *address)
{
    return http_metric(address, "tierkv_watch_waiting");
}

/* ---- Every revision once ---- */

static bool is_same(const struct follower_change *a, const struct follower_change *b)
{
    return a->revision == b->revision && a->deleted == b->deleted && a->value == b->value &&
           strcmp(a->key, b->key) == 0;
}

/* Both have followed the same keys. `all` may have begun earlier and ended later. */
static void expect_part(const struct follower_change *all, size_t n_all,
                        const struct follower_change *part, size_t n, uint64_t after, uint64_t upto)
{
    size_t at = 0, i = 0;
    while (at < n_all && all[at].revision <= after) {
        at++;
    }
    for (; at < n_all && all[at].revision <= upto; at++, i++) {
        if (i >= n || !is_same(&all[at], &part[i])) {
            fail_msg("missing: revision %" PRIu64 " of %s; there is %" PRIu64 " of %s",
                     all[at].revision, all[at].key, i < n ? part[i].revision : 0,
                     i < n ? part[i].key : "nothing");
        }
    }
    if (i < n && part[i].revision <= upto) {
        fail_msg("too much: revision %" PRIu64 " of %s", part[i].revision, part[i].key);
    }
}

static void disturb(struct cluster *cluster, struct random *random)
{
    size_t leader = cluster_wait_leader(cluster);
    size_t node = random_below(random, 2) == 0 ? random_below(random, NODES) : leader;

    switch (random_below(random, 5)) {
    case 0:
        cluster_node_kill(cluster, node);
        cluster_node_run(cluster, node);
        break;
    case 1:
        cluster_node_signal(cluster, node, SIGSTOP);
        test_sleep_ms(300 + random_below(random, 1200)); /* The length of the pause */
        cluster_node_signal(cluster, node, SIGCONT);
        break;
    case 2:
        ask(NODE(cluster, leader, .follow = true), "POST /transfer");
        break;
    case 3:
        cluster_node_stop(cluster, node);
        cluster_node_run(cluster, node);
        break;
    default:
        cluster_kill(cluster);
        cluster_restart(cluster);
    }
}

TEST_WITH(every_change_comes_once_and_in_order_whatever_happens, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--election-timeout=500ms", "--heartbeat=50ms",
                                        "--request-timeout=2s", NULL};
    struct cluster *cluster = cluster_start(NODES, flags);
    struct random random = random_new();
    uint64_t rounds = environment_number("TIERKV_ROUNDS", 8);
    uint64_t begin = revision_of(cluster, 0);
    struct load *load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                                          .n_threads = 4,
                                                          .n_keys = 20,
                                                          .value_bytes = 200,
                                                          .timeout_ms = 20000,
                                                          .seed = random_next(&random)});
    struct follower *followers[FOLLOWERS];
    for (size_t i = 0; i < FOLLOWERS; i++) {
        followers[i] = follower_start(cluster, NODES, i % NODES, "load/",
                                      i % 2 == 0 ? FOLLOWER_STREAM : FOLLOWER_POLL, begin);
    }
    for (uint64_t i = 0; i < rounds; i++) {
        load_wait(load, 300, 120000);
        disturb(cluster, &random);
    }
    load_wait(load, 300, 120000);
    load_pause(load);
    cluster_expect_agreement(cluster);
    uint64_t end = put(cluster, "/key/load/end", "1");

    /* This one reads all of it from the history. */
    struct follower *late = follower_start(cluster, NODES, 0, "load/", FOLLOWER_POLL, begin);
    follower_wait(late, end);
    size_t n_all, n;
    const struct follower_change *all = follower_stop(late, &n_all);
    assert_true(n_all > rounds * 300);
    for (size_t i = 0; i < FOLLOWERS; i++) {
        follower_wait(followers[i], end);
        uint64_t failures = follower_failures(followers[i]);
        const struct follower_change *changes = follower_stop(followers[i], &n);
        print_message("%s: %zu changes, %" PRIu64 " connections lost\n",
                      i % 2 == 0 ? "stream" : "poll", n, failures);
        expect_part(all, n_all, changes, n, begin, end);
        follower_free(followers[i]);
    }
    follower_free(late);
    load_free(load);
    cluster_stop(cluster);
}

TEST_WITH(who_was_away_for_long_gets_all_of_it, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, NULL);
    uint64_t begin = revision_of(cluster, 0), end = 0;
    size_t n;
    static char body[200000];
    for (unsigned i = 0; i < 60; i++) {
        size_t length = 1;
        body[0] = '{';
        for (unsigned k = 0; k < 500; k++) {
            length += (size_t)snprintf(body + length, sizeof(body) - length,
                                       "%s\"away/%u\":\"%u %0200u\"", k > 0 ? "," : "", k, i, k);
        }
        snprintf(body + length, sizeof(body) - length, "}");
        end = put(cluster, "/key", body);
        if (i == 30) {
            cluster_node_kill(cluster, 0);
            cluster_node_run(cluster, 0);
        }
    }
    for (int form = FOLLOWER_POLL; form <= FOLLOWER_STREAM; form++) {
        struct follower *follower =
            follower_start(cluster, 1, 0, "away/", (enum follower_form)form, begin);
        follower_wait(follower, end);
        const struct follower_change *changes = follower_stop(follower, &n);
        assert_int_equal(n, 60 * 500);
        for (size_t i = 1; i < n; i++) {
            assert_true(changes[i].revision == changes[i - 1].revision + (i % 500 == 0));
        }
        follower_free(follower);
    }
    cluster_stop(cluster);
}

/* Reads what there is in many pages, while others write. */
static void expect_whole_state(struct cluster *cluster, struct load *load, uint64_t begin)
{
    struct follower *initial =
        follower_start(cluster, 1, 0, "load/", FOLLOWER_STREAM, FOLLOWER_INITIAL);
    struct follower *all = follower_start(cluster, 1, 0, "load/", FOLLOWER_STREAM, begin);
    size_t n, n_all, i = 0, n_missing = 0;

    follower_wait(initial, begin + 1); /* A page after `end` would skip the versions up to there */
    load_wait(load, 300, 120000);
    uint64_t end = put(cluster, "/key/load/end", "1");
    follower_wait(initial, end);
    follower_wait(all, end);
    const struct follower_change *changes = follower_stop(initial, &n);
    const struct follower_change *all_changes = follower_stop(all, &n_all);
    /* First the pages, by key. Then changes that no page had: none comes twice, and none is older
     * than what was there. */
    while (i + 1 < n && strcmp(changes[i].key, changes[i + 1].key) < 0) {
        i++;
    }
    assert_true(i > 2000);
    for (size_t k = i + 1; k < n; k++) {
        size_t at = k;
        while (at > 0 && strcmp(changes[at - 1].key, changes[k].key) != 0) {
            at--;
        }
        assert_true(at == 0 || changes[at - 1].revision < changes[k].revision);
    }
    /* Each key ends with its last change. The others go on writing. */
    while (n_all > 0 && all_changes[n_all - 1].revision > end) {
        n_all--;
    }
    for (size_t k = 0; k < n_all; k++) {
        bool is_last = true, found = all_changes[k].deleted;
        for (size_t later = k + 1; later < n_all && is_last; later++) {
            is_last = strcmp(all_changes[k].key, all_changes[later].key) != 0;
        }
        for (size_t at = n; at > 0 && is_last && !found; at--) {
            found = is_same(&all_changes[k], &changes[at - 1]);
        }
        n_missing += is_last && !found;
    }
    assert_int_equal(n_missing, 0);
    follower_free(initial);
    follower_free(all);
}

TEST_WITH(a_watch_can_begin_with_what_there_is, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, NULL);
    uint64_t begin = revision_of(cluster, 0);
    struct load *load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                                          .n_threads = 8,
                                                          .n_keys = 400,
                                                          .value_bytes = 100,
                                                          .timeout_ms = 20000,
                                                          .seed = random_seed()});
    load_wait(load, 12000, 120000);
    for (int i = 0; i < 3; i++) {
        expect_whole_state(cluster, load, begin);
    }
    load_free(load);
    cluster_stop(cluster);
}

TEST_WITH(a_node_that_gets_the_whole_state_tells_what_it_has_missed, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--heartbeat=50ms", "--log-cache-bytes=1MiB",
                                        "--log-retained-bytes=0", "--flush-interval=50ms", NULL};
    static char value[16384];
    struct cluster *cluster = cluster_start(3, flags);
    uint64_t begin = revision_of(cluster, 0), end = 0;
    size_t n;

    random_text(1, value, sizeof(value));
    end = put(cluster, "/key/away/first", "1");
    cluster_node_kill(cluster, 2);
    for (unsigned i = 0; i < 1000; i++) {
        char path[40];
        snprintf(path, sizeof(path), "/key/away/%u", i % 10);
        end = put(cluster, path, value);
    }
    cluster_node_flag(cluster, 2, "--transfer-bytes-per-second-max=1"); /* It copies no history */
    cluster_node_start(cluster, 2);
    cluster_wait_logged(cluster, 2,
                        "event=\"log replaced: it continues the state that was received\"", 1);
    cluster_node_wait_ready(cluster, 2);
    for (int form = FOLLOWER_POLL; form <= FOLLOWER_STREAM; form++) {
        struct follower *follower =
            follower_start(cluster, 3, 2, "away/", (enum follower_form)form, begin);
        follower_wait(follower, end);
        assert_int_equal(follower_compacted(follower), 0);
        (void)follower_stop(follower, &n);
        assert_int_equal(n, 1001);
        follower_free(follower);
    }
    /* From then on it tells what happens. */
    struct follower *follower = follower_start(cluster, 1, 2, "away/", FOLLOWER_STREAM, end);
    end = put(cluster, "/key/away/last", "1");
    follower_wait(follower, end);
    (void)follower_stop(follower, &n);
    assert_int_equal(n, 1);
    follower_free(follower);
    cluster_stop(cluster);
}

/* ---- Answers ---- */

struct asker {
    pthread_t thread;
    struct http_request request;
    struct http_answer answer;
    uint64_t took_ms;
};

static void *asker_run(void *argument)
{
    struct asker *asker = argument;
    uint64_t began = clock_now_ms();
    http_run(&asker->request, &asker->answer);
    asker->took_ms = clock_now_ms() - began;
    return NULL;
}

TEST_WITH(answers_have_their_form, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, NULL);
    const char *address = cluster_address(cluster, 0);
    const char *json = "Accept: application/json", *stream = "Accept: text/event-stream";
    char text[400];
    uint64_t r = put(cluster, "/key/t/%FF", "\xfe\n\ndata: x") - 1;

    /* Users' text cannot look like a part of the stream. */
    put(cluster, "/key/t/text", "a\n\nevent: put\ndata: \"x\"");
    expect(
        AT(address), "GET /watch?prefix=t/&after=%" PRIu64 "&wait=1s\n%s", 200,
        textf("=event: progress\nid: %" PRIu64 "\ndata: {'revision':%" PRIu64
              "}\n\nevent: put\nid: %" PRIu64
              "\ndata: {'key_base64':'dC//','value_base64':'/goKZGF0YTogeA==','revision':%" PRIu64
              ",'created':%" PRIu64 ",'version':1}\n\nevent: put\nid: %" PRIu64
              "\ndata: {'key':'t/text','value':'a\\n\\nevent: put\\ndata: "
              "\\'x\\'','revision':%" PRIu64 ",'created':%" PRIu64 ",'version':1}\n\n",
              r, r, r + 1, r + 1, r + 1, r + 2, r + 2, r + 2),
        r, stream);
    ask(AT(address), "GET /watch?prefix=t/&initial");
    snprintf(text, sizeof(text),
             "{\"revision\":%" PRIu64 ",\"events\":[{\"type\":\"put\",\"key\":\"t/text\",", r + 2);
    assert_int_equal(strncmp(answer.body, text, strlen(text)), 0);
    expect(AT(address), "GET /watch?key=t/none&after=%" PRIu64 "&wait=0s\n%s", 200,
           textf("={'revision':%" PRIu64 ",'events':[]}\n", r + 2), r, json);

    static const char *const refused[] = {
        "/watch",           "/watch?key=",       "/watch?key=a&prefix=b", "/watch?key=a&after=x",
        "/watch?key=a&w=1", "/watch?key=a&wait", "/watch?key=%zz",        "/watch?key=a&wait=11m"};
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        expect(AT(address), "GET %s", 400, "~'invalid_query'", refused[i]);
    }
    expect(AT(address), "PUT /watch?key=a", 405, "");
    /* The revision of another cluster */
    put(cluster, "/key/a", "1");
    expect(AT(address), "GET /key/a?after=1000000\n%s", 200, "={'a':'1'}\n", json);
    expect(AT(address), "GET /watch?key=a&after=1000000", 410, "~'compacted'");
    expect(AT(address), "GET /watch?key=a&after=1000000&wait=1s", 410, "~'compacted'");
    cluster_stop(cluster);
}

/* A read that waits for a newer version, while `write` makes one. */
static void expect_read(struct cluster *cluster, const char *path, const char *write, long status,
                        const char *body)
{
    const char *address = cluster_address(cluster, 0);
    struct asker asker = {.request = {.address = address, .path = path}};
    assert_int_equal(pthread_create(&asker.thread, NULL, asker_run, &asker), 0);
    WAIT_UNTIL(waiting(address) == 1);
    put(cluster, "/key/other", "1");
    if (write != NULL) {
        put(cluster, "/key/k", write);
    } else {
        expect(AT(address), "DELETE /key/k", 200, "");
    }
    pthread_join(asker.thread, NULL);
    if (asker.answer.status != status || strcmp(asker.answer.body, body) != 0) {
        fail_msg("%s: %ld %s", path, asker.answer.status, asker.answer.body);
    }
    http_free(&asker.answer);
}

TEST_WITH(a_read_waits_until_the_key_is_newer, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, NULL);
    const char *address = cluster_address(cluster, 0);
    char path[100];

    expect_read(cluster, "/key/k?after=0&wait=5m", "1", 200, "{\"k\":\"1\"}\n");
    expect(AT(address), "GET /key/k?after=0\nAccept: */*", 200, "={'k':'1'}\n");
    uint64_t r = put(cluster, "/key/k", "2");
    expect(AT(address), "GET /key/k?after=%" PRIu64 "&wait=5m\nAccept: */*", 200, "={'k':'2'}\n",
           r - 1);
    expect(AT(address), "GET /key/k?after=%" PRIu64 "&wait=10ms\nAccept: */*", 304, "=", r);
    snprintf(path, sizeof(path), "/key/k?after=%" PRIu64 "&wait=5m&raw&level=consistent", r);
    expect_read(cluster, path, "3", 200, "3");
    r = revision_of(cluster, 0);
    snprintf(path, sizeof(path), "/key/k?after=%" PRIu64 "&wait=5m&level=stale", r);
    expect_read(cluster, path, NULL, 404,
                "{\"error\":{\"code\":\"not_found\",\"message\":\"no such key\"}}\n");
    expect(AT(address), "GET %s\nAccept: */*", 404,
           "={'error':{'code':'not_found','message':'no such key'}}\n", path);
    snprintf(path, sizeof(path), "/key/k?after=%" PRIu64 "&wait=5m", r + 2);
    expect_read(cluster, path, "4", 200, "{\"k\":\"4\"}\n");
    cluster_stop(cluster);
}

/* ---- Ends ---- */

/* A poll and a stream, each over HTTP/1.1 and HTTP/2. */
static void askers_start(struct asker askers[4], const char *address, const char *poll,
                         const char *stream)
{
    for (size_t i = 0; i < 4; i++) {
        askers[i] = (struct asker){.request = {.address = address,
                                               .path = i < 2 ? poll : stream,
                                               .headers = {i < 2 ? "Accept: application/json"
                                                                 : "Accept: text/event-stream"},
                                               .version = i % 2 == 0 ? HTTP_1_1 : HTTP_2}};
        assert_int_equal(pthread_create(&askers[i].thread, NULL, asker_run, &askers[i]), 0);
    }
    WAIT_UNTIL(waiting(address) == 4);
}

static void askers_join(struct asker askers[4], long poll_status, const char *poll_text,
                        const char *stream_text)
{
    for (size_t i = 0; i < 4; i++) {
        pthread_join(askers[i].thread, NULL);
        const struct http_answer *own = &askers[i].answer;
        if (own->failure != 0 || own->status != (i < 2 ? poll_status : 200) ||
            strstr(own->body, i < 2 ? poll_text : stream_text) == NULL) {
            fail_msg("%zu: %d %ld %s", i, own->failure, own->status, own->body);
        }
        http_free(&askers[i].answer);
    }
}

TEST_WITH(quiet_clients_are_not_cut, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--idle-timeout=500ms", "--request-timeout=300ms", NULL};
    struct cluster *cluster = cluster_start(1, flags);
    struct asker askers[4];
    askers_start(askers, cluster_address(cluster, 0), "/watch?key=quiet&wait=3s",
                 "/watch?key=quiet&wait=3s");
    askers_join(askers, 200, "\"events\":[]", "event: progress");
    for (size_t i = 0; i < 4; i++) {
        assert_in_range(askers[i].took_ms, 2900, 60000);
    }
    cluster_stop(cluster);
}

TEST_WITH(a_stop_answers_at_once, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--drain-timeout=10m", NULL});
    struct asker askers[4];
    askers_start(askers, cluster_address(cluster, 0), "/watch?key=a&wait=5m", "/watch?key=a");
    uint64_t began = clock_now_ms();
    cluster_node_stop(cluster, 0);
    assert_true(clock_now_ms() - began < wait_bound_ms(5000));
    askers_join(askers, 200, "\"events\":[]", "event: progress");
    cluster_stop(cluster);
}

TEST_WITH(without_a_leader_for_long_the_waiting_ends_with_an_error, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, (const char *const[]){CLUSTER_HASTY, NULL});
    struct asker askers[4];
    askers_start(askers, cluster_address(cluster, 2), "/watch?key=a&wait=5m", "/watch?key=a");
    cluster_node_kill(cluster, 0);
    cluster_node_kill(cluster, 1);
    askers_join(askers, 503, "\"no_leader\"", "event: error");
    cluster_restart(cluster);
    cluster_stop(cluster);
}

/* ---- Many ---- */

TEST_WITH(clients_that_vanish_are_noticed, NULL, cluster_teardown)
{
    static const char request[] = "GET /watch?key=never&wait=10m HTTP/1.1\r\nHost: x\r\n\r\n";
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    size_t n = limit.rlim_cur > 10200 ? 10000 : limit.rlim_cur - 200;
    static const char *const flags[] = {"--connections-max=10100", NULL};
    struct cluster *cluster = cluster_start(1, flags);
    const char *address = cluster_address(cluster, 0);
    int *clients = calloc(n, sizeof(*clients));
    assert_non_null(clients);
    for (size_t i = 0; i < n; i++) {
        clients[i] = wire_connect(address);
        assert_true(wire_write(clients[i], request, sizeof(request) - 1));
    }
    WAIT_UNTIL(waiting(address) == n);
    for (size_t i = 0; i < n; i++) {
        close(clients[i]);
    }
    uint64_t left = clock_now_ms();
    WAIT_UNTIL(waiting(address) == 0);
    print_message("%zu clients were gone after %" PRIu64 " ms\n", n, clock_now_ms() - left);
    free(clients);
    cluster_stop(cluster);
}

TEST_WITH(more_than_the_limit_are_refused, NULL, cluster_teardown)
{
    static const char *const flags[] = {"--watches-max=4", NULL};
    struct cluster *cluster = cluster_start(1, flags);
    const char *address = cluster_address(cluster, 0);
    struct asker askers[4];
    askers_start(askers, address, "/watch?key=a&wait=3s", "/watch?key=a&wait=3s");
    expect(AT(address), "GET /watch?key=a", 429, "~'too_many_watches'");
    askers_join(askers, 200, "\"events\":[]", "event: progress");
    expect(AT(address), "GET /watch?key=a&wait=0s", 200, "~'events':[]");
    cluster_stop(cluster);
}
