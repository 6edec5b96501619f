/* Requests that travel between members: node=, and forwarded changes of the membership. Also /watchers, which is
 * mostly asked that way. The cases of a group share a cluster that checks rights. */
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/rights.h"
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

#define TESTER(node) NODE(cluster, node, .headers = {"user-agent: tester"}, .token = token)

/* Whether the node has waited the 2 s of node= in vain, as it may on a busy machine. Its clock lags a little. */
static bool question_ran_out(uint64_t asked_ms)
{
    return answered("~node_unreachable") && clock_now_ms() - asked_ms >= 1000;
}

/* As expect(), but asks again if the question ran out. */
#define expect_served(node, request, code, wanted, ...)                                            \
    do {                                                                                           \
        uint64_t asked_ms;                                                                         \
        WAIT_UNTIL((asked_ms = clock_now_ms(), ask(TESTER(node), request, ##__VA_ARGS__)) !=       \
                       503 ||                                                                      \
                   !question_ran_out(asked_ms));                                                   \
        if (answer.status != (code) || !answered(wanted)) {                                        \
            fail_msg("%s: %ld %s", request, answer.status, answer.body);                           \
        }                                                                                          \
    } while (0)

static size_t leader_find(void)
{
    size_t node = 0;
    WAIT_UNTIL(ask(TESTER(++node % N_NODES), "GET /leader") == 200);
    return node % N_NODES;
}

/* Waits until all that run follow the leader, and returns it. */
static size_t leader_settle(void)
{
    const size_t leader = leader_find();
    char named[64];

    expect(TESTER(leader), "GET /status", 200, "");
    snprintf(named, sizeof(named), "{'leader':'%s'}", answered_text("leader"));
    for (size_t node = 0; node < N_NODES; node++) {
        if (cluster_node_running(cluster, node)) {
            eventually(TESTER(node), "GET /status", 200, named);
            cluster_node_wait_ready(cluster, node);
        }
    }
    return leader;
}

/* Returns the revision. */
static long put(size_t node, const char *value)
{
    expect_served(node, "PUT /key/a/k %s", 200, "", value);
    return (long)answered_number("revision");
}

static int nodes_start(void **state)
{
    cluster = cluster_new(N_NODES, NULL);
    snprintf(etcd_address, sizeof(etcd_address), "127.0.0.1:%u", port_free());
    cluster_node_flag(cluster, 2, textf("--etcd-listen=%s", etcd_address));
    cluster_restart(cluster);
    rights_open(&rights, cluster_address(cluster, cluster_wait_leader(cluster)));
    token = rights.root;
    leader_settle();
    put(2, "one");
    return 0;
}

static int close_cluster(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(nodes_start, close_cluster)

TEST(every_member_answers_through_every_other)
{
    for (size_t i = 0; i < N_NODES * N_NODES; i++) {
        expect_served(i / N_NODES, "GET /status?node=n%zu", 200, "", i % N_NODES);
        assert_true(answered(textf("~'id': 'n%zu'", i % N_NODES)));
    }
    expect_served(1, "GET /members?node=n2", 200, "~'members'");
    expect_served(1, "GET /status/series?after=0&node=n2", 200, "~'steps'");
    expect_served(1, "GET /tiers/top?node=n2&by=prefix", 200, "~'top'");
    expect_served(1, "GET /tiers/usage?prefix=a/&node=n2", 200, "~'keys':1");
    expect_served(1, "GET /tiers/top?node=n2&by=luck", 400, "~key or prefix");
    expect_served(1, "GET /status?node=%s", 404, "~no_such_member", cluster_address(cluster, 2));
    expect_served(1, "GET /status?node=", 400, "~invalid_query");
    expect_served(1, "GET /status?node=n1%%00", 400, "~invalid_query");
    expect_served(1, "GET /status?node=n0&node=n2", 400, "~invalid_query");
}

TEST(the_asked_member_checks_the_range)
{
    token = rights_user(&rights, "ann", "{'grants':[{'prefix':'a/','allow':['read','write']}]}");
    eventually(TESTER(1), "GET /watchers?prefix=a/&node=n2", 200, "");
    expect_served(1, "GET /watchers?prefix=&node=n2", 403, "~ann lacks the right write");
    expect_served(1, "GET /tiers/usage?prefix=a/&node=n2", 200, "~'keys':1");
    expect_served(1, "GET /tiers/usage?prefix=&node=n2", 403, "~ann lacks the right read");
    expect_served(1, "GET /status?node=n2", 403, "~monitor");
    token = rights.root;
}

TEST(events_can_come_without_values)
{
    expect_served(2, "GET /watch?key=a/k&after=0&values=false", 200, "~'key':'a/k','revision'");
    expect_served(2, "GET /watch?key=a/k&initial&values=false", 200, "~'key':'a/k','revision'");
    expect_served(2, "GET /watch?key=a/k&initial", 200, "~'value':'one'");
    ask(NODE(cluster, 2, .headers = {"accept: text/event-stream"}, .token = token),
        "GET /watch?prefix=a/&initial&values=false&wait=1ms");
    assert_true(answered("~data: {'key':'a/k','revision'"));
}

static bool watchers_say(const char *part)
{
    return ask(TESTER(1), "GET /watchers?key=a/k&node=n2") == 200 && answered(textf("~%s", part));
}

/* A poll that has been answered goes on with its idle time. */
static bool is_listed(const char *client, const char *api, const char *kind, long revision)
{
    char start[256];

    snprintf(start, sizeof(start),
             "{\"client\":\"%s\",\"user\":\"root\",\"from\":\"127.0.0.1\","
             "\"api\":\"%s\",\"kind\":\"%s\",\"revision\":%ld",
             client, api, kind, revision);
    return watchers_say(textf("%s}", start)) || answered(textf("~%s,\"idle_ms\"", start));
}

static void watcher_await(const char *client, const char *api, const char *kind, long revision)
{
    WAIT_UNTIL(is_listed(client, api, kind, revision));
}

static int watch_open(const char *path, const char *header)
{
    const int fd = wire_connect(cluster_address(cluster, 2));
    const char *head = textf("GET %s HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer %s\r\n"
                             "user-agent: library\r\n%s\r\n\r\n",
                             path, token, header);

    assert_true(wire_write(fd, head, strlen(head)));
    return fd;
}

TEST(watchers_of_all_apis_show_what_they_were_sent)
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
    expect_served(2, "GET /key/a/k?after=0", 200, "~one");
    const long second = put(2, "two");
    watcher_await("library", "native", "stream", second);
    watcher_await("template", "consul", "poll", second);
    watcher_await("gateway", "etcd", "stream", second);

    watcher_await("tester", "native", "poll", first); /* Until it comes again */
    expect_served(2, "GET /watch?key=a/k&after=%ld", 200, "~two", first);
    watcher_await("tester", "native", "poll", second);
    assert_true(answered("~'total':4"));
    expect_served(2, "GET /watchers?key=a/other", 200, "~'total':2");
    expect_served(1, "GET /watchers?prefix=", 200, "~'total':0");
    expect_served(1, "GET /watchers", 400, "~either a key or a prefix");

    close(stream);
    close(poll);
    grpc_client_close(client);
    WAIT_UNTIL(watchers_say("total") && !answered("~stream"));
}

TEST(a_follower_passes_changes_of_its_role_on)
{
    expect(TESTER(2), "POST /members/n2/demote", 200, "");
    expect(TESTER(2), "POST /members/n2/promote", 200, "");
    cluster_node_wait_ready(cluster, 2);
}

TEST(a_follower_passes_a_transfer_on)
{
    /* To the node that is asked, away from it, and between the others. */
    for (size_t to = 1; to <= N_NODES; to++) {
        expect(TESTER(1), "POST /transfer {'id':'n%zu'}", 200,
               textf("~{'leader':'n%zu'}", to % N_NODES), to % N_NODES);
        leader_settle();
    }
    expect_served(1, "POST /transfer {'id':'nobody'}", 404, "");
    assert_true(answered("~nobody is not a voter"));
}

TEST(a_follower_removes_the_leader_and_then_itself)
{
    for (size_t i = 0; i < N_NODES; i++) {
        put(i, "it follows the leader");
    }
    const size_t first = leader_find();
    expect_served((first + 1) % N_NODES, "DELETE /members/n%zu", 200, "", first);
    cluster_node_stop(cluster, first);

    const size_t second = leader_settle(), follower = N_NODES - first - second;
    put(follower, "it follows the leader");
    expect(TESTER(follower), "DELETE /members/n%zu", 200, "", follower);
    expect_served(second, "GET /status?node=n%zu", 404, "~no_such_member", follower);
}

TEST_GROUP(nodes_start, close_cluster)

TEST(members_answer_without_a_leader)
{
    eventually(TESTER(2), "POST /members/n2/demote", 200, "");
    cluster_node_stop(cluster, 0);
    WAIT_UNTIL(ask(TESTER(2), "GET /status?node=n1") == 200 && answered("~'leader': ''"));
    expect_served(1, "GET /tiers/usage?prefix=a/&node=n2", 200, "~'keys':1");
    expect(TESTER(1), "GET /status?node=n0", 503, "");
    assert_true(answered("~node_unreachable"));
    cluster_node_run(cluster, 0);
    eventually(TESTER(2), "POST /members/n2/promote", 200, "");
}

/* The next leader would answer 200. */
TEST(a_transfer_without_a_reply_is_not_repeated)
{
    const size_t leader = leader_settle(), follower = (leader + 1) % N_NODES;

    cluster_node_signal(cluster, leader, SIGSTOP);
    ask(TESTER(follower), "POST /transfer");
    cluster_node_signal(cluster, leader, SIGCONT);
    assert_true(answered("~'outcome':'unknown'"));
}

TEST(a_silent_member_leaves_room_for_questions_to_others)
{
    const size_t leader = leader_find(), silent = (leader + 1) % N_NODES;
    int clients[300];

    cluster_node_signal(cluster, silent, SIGSTOP);
    const char *request =
        textf("GET /status?node=n%zu HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer %s\r\n\r\n",
              silent, token);
    for (size_t i = 0; i < sizeof(clients) / sizeof(*clients); i++) {
        clients[i] = wire_connect(cluster_address(cluster, leader));
        assert_true(wire_write(clients[i], request, strlen(request)));
    }
    ask(TESTER(leader), "GET /status?node=n%zu", (leader + 2) % N_NODES);
    cluster_node_signal(cluster, silent, SIGCONT);
    for (size_t i = 0; i < sizeof(clients) / sizeof(*clients); i++) {
        close(clients[i]);
    }
    assert_false(answered("~'busy'"));
}

int main(void)
{
    int failed = test_run();
    cluster_teardown(NULL);
    return failed;
}
