/* Requests that travel between members: node=, and forwarded changes of the membership. Also /watchers, which is
 * mostly asked that way. The cases share a cluster that checks rights, and the last ones take it apart. */
#include "lib/cluster.h"
#include "lib/port.h"
#include "lib/rights.h"
#include "lib/wait.h"
#include "lib/watch_stream.h"
#include "lib/wire.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define N_NODES 3

static struct cluster *cluster;
static struct rights rights;
static const char *token;
static char etcd_address[32];
static struct http_answer answer;

/* Valid until the next call. */
__attribute__((format(printf, 1, 2))) static const char *text(const char *format, ...)
{
    static char room[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(room, sizeof(room), format, arguments);
    va_end(arguments);
    return room;
}

/* The token makes the node forward. */
static long call(size_t node, const char *method, const char *path, const char *body)
{
    http_free(&answer);
    rights_http(token,
                (struct http_request){.address = cluster_address(cluster, node),
                                      .method = method,
                                      .path = path,
                                      .body = body,
                                      .headers = {"user-agent: tester"}},
                &answer);
    return answer.status;
}

/* A loaded machine may miss the 2 s of node=, or hold an election. */
static long ask(size_t node, const char *method, const char *path, const char *body)
{
    WAIT_UNTIL(call(node, method, path, body) != 503);
    return answer.status;
}

static bool says(const char *part)
{
    return answer.body != NULL && strstr(answer.body, part) != NULL;
}

static void expect(size_t node, const char *path, long status, const char *part)
{
    if (ask(node, "GET", path, NULL) != status || !says(part)) {
        fail_msg("%s: %ld %s", path, answer.status, answer.body);
    }
}

static size_t leader_find(void)
{
    size_t node = 0;

    WAIT_UNTIL(call(++node % N_NODES, "GET", "/leader", NULL) == 200);
    return node % N_NODES;
}

/* Returns the revision. */
static long put(size_t node, const char *value)
{
    assert_int_equal(ask(node, "PUT", "/key/a/k", value), 200);
    return strtol(answer.body + strlen("{\"revision\":"), NULL, 10);
}

static int open_cluster(void **state)
{
    cluster = cluster_new(N_NODES, NULL);
    snprintf(etcd_address, sizeof(etcd_address), "127.0.0.1:%u", port_free());
    cluster_node_flag(cluster, 2, text("--etcd-listen=%s", etcd_address));
    cluster_restart(cluster);
    rights_open(&rights, cluster_address(cluster, cluster_wait_leader(cluster)));
    token = rights.root;
    put(2, "one");
    return 0;
}

static int close_cluster(void **state)
{
    http_free(&answer);
    cluster_stop(cluster);
    return 0;
}

static void a_silent_member_leaves_room_for_questions_to_others(void **state)
{
    const size_t leader = leader_find(), silent = (leader + 1) % N_NODES;
    int clients[300];

    cluster_node_signal(cluster, silent, SIGSTOP);
    const char *request =
        text("GET /status?node=n%zu HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer %s\r\n\r\n",
             silent, token);
    for (size_t i = 0; i < sizeof(clients) / sizeof(*clients); i++) {
        clients[i] = wire_connect(cluster_address(cluster, leader));
        assert_true(wire_write(clients[i], request, strlen(request)));
    }
    call(leader, "GET", text("/status?node=n%zu", (leader + 2) % N_NODES), NULL);
    cluster_node_signal(cluster, silent, SIGCONT);
    for (size_t i = 0; i < sizeof(clients) / sizeof(*clients); i++) {
        close(clients[i]);
    }
    assert_false(says("\"busy\""));
}

static void every_member_answers_through_every_other(void **state)
{
    for (size_t i = 0; i < N_NODES * N_NODES; i++) {
        expect(i / N_NODES, text("/status?node=n%zu", i % N_NODES), 200, "");
        assert_true(says(text("\"id\": \"n%zu\"", i % N_NODES)));
    }
    expect(1, "/members?node=n2", 200, "\"members\"");
    expect(1, "/status/series?after=0&node=n2", 200, "\"steps\"");
    expect(1, "/tiers/top?node=n2&by=prefix", 200, "\"top\"");
    expect(1, "/tiers/usage?prefix=a/&node=n2", 200, "\"keys\":1");
    expect(1, "/tiers/top?node=n2&by=luck", 400, "key or prefix");
    expect(1, text("/status?node=%s", cluster_address(cluster, 2)), 404, "no_such_member");
    expect(1, "/status?node=", 400, "invalid_query");
    expect(1, "/status?node=n1%00", 400, "invalid_query");
    expect(1, "/status?node=n0&node=n2", 400, "invalid_query");
}

static void the_asked_member_checks_the_range(void **state)
{
    token = rights_user(&rights, "ann", "{'grants':[{'prefix':'a/','allow':['read','write']}]}");
    WAIT_UNTIL(call(1, "GET", "/watchers?prefix=a/&node=n2", NULL) == 200);
    expect(1, "/watchers?prefix=&node=n2", 403, "ann lacks the right write");
    expect(1, "/tiers/usage?prefix=a/&node=n2", 200, "\"keys\":1");
    expect(1, "/tiers/usage?prefix=&node=n2", 403, "ann lacks the right read");
    expect(1, "/status?node=n2", 403, "monitor");
    token = rights.root;
}

static void events_can_come_without_values(void **state)
{
    expect(2, "/watch?key=a/k&after=0&values=false", 200, "\"key\":\"a/k\",\"revision\"");
    expect(2, "/watch?key=a/k&initial&values=false", 200, "\"key\":\"a/k\",\"revision\"");
    expect(2, "/watch?key=a/k&initial", 200, "\"value\":\"one\"");
    http_free(&answer);
    rights_http(token,
                (struct http_request){.address = cluster_address(cluster, 2),
                                      .path = "/watch?prefix=a/&initial&values=false&wait=1ms",
                                      .headers = {"accept: text/event-stream"}},
                &answer);
    assert_true(says("data: {\"key\":\"a/k\",\"revision\""));
}

static bool watchers_say(const char *part)
{
    return call(1, "GET", "/watchers?key=a/k&node=n2", NULL) == 200 && says(part);
}

static void watcher_await(const char *client, const char *api, const char *kind, long revision)
{
    WAIT_UNTIL(watchers_say(text("{\"client\":\"%s\",\"user\":\"root\",\"from\":\"127.0.0.1\","
                                 "\"api\":\"%s\",\"kind\":\"%s\",\"revision\":%ld}",
                                 client, api, kind, revision)));
}

static int watch_open(const char *path, const char *header)
{
    const int fd = wire_connect(cluster_address(cluster, 2));
    const char *head = text("GET %s HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer %s\r\n"
                            "user-agent: library\r\n%s\r\n\r\n",
                            path, token, header);

    assert_true(wire_write(fd, head, strlen(head)));
    return fd;
}

static void watchers_of_all_apis_show_what_they_were_sent(void **state)
{
    const long first = put(2, "one");
    char path[64];
    snprintf(path, sizeof(path), "/v1/kv/a/?recurse&index=%ld", first);
    const int stream = watch_open("/watch?prefix=a/", "accept: text/event-stream");
    const int poll = watch_open(path, "tierkv-client: template");
    struct grpc_client *client = grpc_client_open(etcd_address);
    const char *const fields[] = {"tierkv-client", "gateway", "user-agent", "go",
                                  "token",         token,     NULL};
    struct watch_stream etcd = {.call = grpc_client_begin(client, WATCH_PATH, fields)};

    watch_stream_create(&etcd, (struct watch_wish){.key = "a/k"});
    assert_string_equal(watch_stream_next(&etcd), "0: created");
    watcher_await("library", "native", "stream", first);
    watcher_await("template", "consul", "poll", first);
    expect(2, "/key/a/k?after=0", 200, "one");
    const long second = put(2, "two");
    watcher_await("library", "native", "stream", second);
    watcher_await("template", "consul", "poll", second);
    watcher_await("gateway", "etcd", "stream", second);

    watcher_await("tester", "native", "poll", first); /* Until it comes again */
    expect(2, text("/watch?key=a/k&after=%ld", first), 200, "two");
    watcher_await("tester", "native", "poll", second);
    assert_true(says("\"total\":4"));
    expect(2, "/watchers?key=a/other", 200, "\"total\":2");
    expect(1, "/watchers?prefix=", 200, "\"total\":0");
    expect(1, "/watchers", 400, "either a key or a prefix");

    close(stream);
    close(poll);
    grpc_client_close(client);
    WAIT_UNTIL(watchers_say("total") && !says("stream"));
}

static void members_answer_without_a_leader(void **state)
{
    assert_int_equal(ask(2, "POST", "/members/n2/demote", NULL), 200);
    cluster_node_stop(cluster, 0);
    WAIT_UNTIL(call(2, "GET", "/status?node=n1", NULL) == 200 && says("\"leader\": \"\""));
    expect(1, "/tiers/usage?prefix=a/&node=n2", 200, "\"keys\":1");
    assert_int_equal(call(1, "GET", "/status?node=n0", NULL), 503);
    assert_true(says("node_unreachable"));
    cluster_node_run(cluster, 0);
    assert_int_equal(ask(2, "POST", "/members/n2/promote", NULL), 200);
}

static void a_follower_passes_a_transfer_on(void **state)
{
    /* To the node that is asked, away from it, and between the others. */
    for (size_t to = 1; to <= N_NODES; to++) {
        WAIT_UNTIL(ask(1, "POST", "/transfer", text("{\"id\":\"n%zu\"}", to % N_NODES)) != 200 ||
                   says(text("{\"leader\":\"n%zu\"}", to % N_NODES)));
        assert_int_equal(answer.status, 200);
    }
    assert_int_equal(ask(1, "POST", "/transfer", "{\"id\":\"nobody\"}"), 404);
    assert_true(says("nobody is not a voter"));
}

/* The next leader would answer 200. So it does if the election is over before the request comes. */
static void a_transfer_without_a_reply_is_not_repeated(void **state)
{
    for (int i = 0; i < 5 && !says("\"outcome\":\"unknown\""); i++) {
        const size_t leader = leader_find(), follower = (leader + 1) % N_NODES;
        cluster_node_wait_ready(cluster, follower);
        cluster_node_signal(cluster, leader, SIGSTOP);
        call(follower, "POST", "/transfer", NULL);
        cluster_node_signal(cluster, leader, SIGCONT);
    }
    assert_true(says("\"outcome\":\"unknown\""));
}

static void a_follower_removes_the_leader_and_then_itself(void **state)
{
    for (size_t i = 0; i < N_NODES; i++) {
        put(i, "it follows the leader");
    }
    const size_t first = leader_find();
    assert_int_equal(ask((first + 1) % N_NODES, "DELETE", text("/members/n%zu", first), NULL), 200);
    cluster_node_stop(cluster, first);

    const size_t second = leader_find(), follower = N_NODES - first - second;
    put(follower, "it follows the leader");
    assert_int_equal(call(follower, "DELETE", text("/members/n%zu", follower), NULL), 200);
    expect(second, text("/status?node=n%zu", follower), 404, "no_such_member");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_member_leaves_room_for_questions_to_others),
        cmocka_unit_test(every_member_answers_through_every_other),
        cmocka_unit_test(the_asked_member_checks_the_range),
        cmocka_unit_test(events_can_come_without_values),
        cmocka_unit_test(watchers_of_all_apis_show_what_they_were_sent),
        cmocka_unit_test(members_answer_without_a_leader),
        cmocka_unit_test(a_follower_passes_a_transfer_on),
        cmocka_unit_test(a_transfer_without_a_reply_is_not_repeated),
        cmocka_unit_test(a_follower_removes_the_leader_and_then_itself),
    };
    int failed = cmocka_run_group_tests(tests, open_cluster, close_cluster);
    cluster_teardown(NULL);
    return failed;
}
