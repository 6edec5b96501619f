/* Watches of keys that do not change for a long time. The cases share a node whose history has moved on. */
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/random.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"
#include "lib/wire.h"

#include <linux/filter.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define COMPACTED "0: canceled compacted"

static struct cluster *cluster;
static char etcd_address[32];
static uint64_t began; /* The last revision before the watches */

static uint64_t change(const char *request)
{
    expect(NODE(cluster, 0), "%s", 200, "", request);
    return answered_number("revision");
}

/* Joins an item for each of so many keys that a search reads their values as one page. */
static const char *many_of(const char *before_name, const char *after_name)
{
    static char text[1024];
    size_t n = 0;
    for (int name = 'a'; name <= 't'; name++) {
        n += (size_t)sprintf(text + n, "%s%c%s", before_name, name, after_name);
    }
    return text;
}

/* More than the summary of deletes can name. */
static void waiters_come_and_go(void)
{
    static char body[1 << 17];
    size_t n = 0;
    for (int i = 0; i < 900; i++) {
        n += (size_t)sprintf(body + n, "%c\"lock/%03d%0100d\":\"\"", i == 0 ? '{' : ',', i, 0);
    }
    body[n] = '}';
    expect(NODE(cluster, 0, .body = body), "POST /key", 200, "");
    for (int i = 0; i < 90; i++) {
        change(textf("DELETE /key?prefix=lock/%02d", i));
    }
}

static int start(void **state)
{
    static char value[1 << 16];
    snprintf(etcd_address, sizeof(etcd_address), "127.0.0.1:%u", port_free());
    cluster = cluster_start(1, (const char *[]){"--history-bytes=2MiB", "--flush-interval=50ms",
                                                textf("--etcd-listen=%s", etcd_address), NULL});
    expect(NODE(cluster, 0),
           "POST /key {'a/1':'','b/1':'','c/1':'','e/1':'','e/2':'','f/1':'','lock/1x':''}", 200,
           "");
    expect(NODE(cluster, 0),
           "POST /txn {'then':[{'delete':'e/1'},{'put':'e/2','value':'last'},{'delete':'f/1'}%s]}",
           200, "", many_of(",{\"put\":\"h/", "\",\"value\":\"1\"}"));
    began = answered_number("revision");
    expect(NODE(cluster, 0), "POST /key {'other':''}", 200, "");
    expect(NODE(cluster, 0),
           "POST /key {'b/1':'missed','d/1':'missed','f/1':'missed','lock/1y':'missed'}", 200, "");
    expect(NODE(cluster, 0),
           "POST /txn "
           "{'then':[{'delete':'c/1'},{'delete':'d/1'},{'delete':'f/1'},{'delete':'lock/1y'}]}",
           200, "");
    waiters_come_and_go();
    const uint64_t last = answered_number("revision");
    for (uint64_t i = 0; i < 60; i++) {
        random_text(i, value, sizeof(value) - 1);
        expect(NODE(cluster, 0, .body = value), "PUT /key/other", 200, "");
    }
    WAIT_UNTIL(http_metric(cluster_address(cluster, 0), "tierkv_history_oldest_revision") >
               last + 1);
    expect(NODE(cluster, 0), "POST /key {'a/1':'new','b/1':'new','e/2':'new','g/1':'new'}", 200,
           "");
    change("DELETE /key/lock/1x");
    change("DELETE /key?prefix=h/");
    change("PUT /key/h/b again");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    return 0;
}

static void expect_first(const char *key, const char *end, uint64_t revision, const char *wanted)
{
    struct watch_stream stream = {
        .fd = websocket_client_open(cluster_address(cluster, 0), "/v3/watch", "")};
    watch_stream_create(&stream, (struct watch_wish){.key = key, .end = end, .start = revision});
    assert_string_equal(watch_stream_next(&stream), "0: created");
    assert_string_equal(watch_stream_next(&stream), wanted);
    close(stream.fd);
}

TEST_GROUP(start, cluster_teardown)

TEST(a_watch_that_has_missed_nothing_goes_on)
{
    expect_first("a/1", NULL, began + 1, "0: a/1=new");
    expect_first("a/", "a0", began + 1, "0: a/1=new");
    expect_first("e/", "e0", began + 1, "0: e/2=new");
    expect_first("g/1", NULL, began + 1, "0: g/1=new");
    expect_first("lock/1x", NULL, began + 1, "0: -lock/1x");
}

TEST(a_watch_gets_the_changes_of_its_first_revision)
{
    expect_first("e/1", NULL, began, "0: -e/1");
    expect_first("e/2", NULL, began, "0: e/2=last");
    expect_first("e/", "e0", began, "0: -e/1 e/2=last");
}

TEST(a_put_of_the_first_revision_stays_a_put_if_its_key_was_deleted_later)
{
    expect_first("h/", "h0", began, textf("0:%s", many_of(" h/", "=1")));
}

TEST(a_watch_that_has_missed_a_change_is_canceled)
{
    static const char *const keys[] = {"b/1", "c/1", "d/1", "f/1", "lock/1y"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        expect_first(keys[i], NULL, began, COMPACTED);
        expect_first(keys[i], textf("%sz", keys[i]), began, COMPACTED);
    }
}

static uint64_t n_waiting(void)
{
    return http_metric(cluster_address(cluster, 0), "tierkv_watch_waiting");
}

static int request_send(const char *line, const char *body)
{
    const int fd = wire_connect(cluster_address(cluster, 0));
    assert_true(dprintf(fd, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s", line,
                        strlen(body), body) > 0);
    return fd;
}

/* A filter drops all packets to the clients, as if their machine had no power. */
TEST(watchers_whose_machine_vanishes_go)
{
    const struct sock_fprog deaf = {1, &(struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0)};
    cluster_node_stop(cluster, 0);
    cluster_node_flag(cluster, 0, "--idle-timeout=3s");
    cluster_node_run(cluster, 0);
    const unsigned long long revision = change("DELETE /key/a/1");
    struct grpc_client *client = grpc_client_open(etcd_address);
    struct watch_stream stream = {.call = grpc_client_begin(client, WATCH_PATH, NULL)};
    watch_stream_create(&stream, (struct watch_wish){.key = "a"});
    assert_string_equal(watch_stream_next(&stream), "0: created");
    const int fds[] = {dup(grpc_client_fd(client)),
                       request_send("POST /v3/watch", "{\"create_request\":{\"key\":\"YQ==\"}}"),
                       request_send("GET /watch?key=a&wait=5m", ""),
                       request_send(textf("GET /v1/kv/b/1?wait=5m&index=%llu", revision), "")};
    WAIT_UNTIL(n_waiting() == 4);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(setsockopt(fds[i], SOL_SOCKET, SO_ATTACH_FILTER, &deaf, sizeof(deaf)), 0);
    }
    WAIT_UNTIL(n_waiting() == 0);
    for (size_t i = 0; i < 4; i++) {
        close(fds[i]);
    }
    grpc_client_close(client);
    cluster_stop(cluster);
}
