/* libtierkv with real nodes, of which one falls silent: its process stops, or its packets are dropped.
 * The clients' timeout is longer than the test may take, so a call that stays with that node fails it.
 *
 * Each node has a host, and the clients have another. Cases that drop packets are skipped where
 * namespaces are not to be had. */
#include "client/library/call.h"
#include "lib/certificates.h"
#include "lib/expect.h"
#include "lib/hosts.h"
#include "lib/leader.h"
#include "lib/process.h"
#include "lib/wire.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES       3
#define CLIENT_HOST NODES
#define NEVER_MS    3600000
/* Followers wait for up to two election timeouts. */
#define FAILOVER_MS 1000

static const char *const flags[] = {"--election-timeout=400ms", "--heartbeat=50ms",
                                    "--request-timeout=2s", NULL};

static struct cluster *cluster;
static struct tierkv_security security = {.size = sizeof(security)};

/* Returns all endpoints, beginning with this node's. Valid until the next call. */
static const char *endpoints_from(size_t node)
{
    static char text[200];
    snprintf(text, sizeof(text), "%s,%s,%s", cluster_address(cluster, node),
             cluster_address(cluster, (node + 1) % NODES),
             cluster_address(cluster, (node + 2) % NODES));
    return text;
}

static struct tierkv_client *client_open(size_t first)
{
    struct tierkv_client *client;
    const struct tierkv_client_options options = {.endpoints = endpoints_from(first),
                                                  .timeout_ms = NEVER_MS};
    assert_int_equal(tierkv_client_open_secure(&options, &security, &client), 0);
    return client;
}

static void clients_host_enter(void)
{
    if (hosts_count() > 0) {
        hosts_enter(CLIENT_HOST);
    }
}

static void clients_host_leave(void)
{
    if (hosts_count() > 0) {
        hosts_leave();
    }
}

static int on_change(void *n_seen, const struct tierkv_row *rows, size_t n, uint64_t revision)
{
    *(atomic_size_t *)n_seen += n;
    return 0;
}

static void process_stop(size_t node)
{
    cluster_node_signal(cluster, node, SIGSTOP);
}

static void packets_drop(size_t node)
{
    hosts_isolate(node, HOSTS_SENDS | HOSTS_HEARS);
}

/* The clients still reach the node. */
static void peers_part(size_t node)
{
    hosts_part(node, (node + 1) % NODES);
    hosts_part(node, (node + 2) % NODES);
}

/* Loses the leader while a client has a connection to it, and a watch waits there. `noticed_ms` bounds
 * the pause of a write. */
static void leader_lose(void (*lose)(size_t node), uint64_t noticed_ms)
{
    const size_t leader = cluster_wait_leader(cluster);
    uint64_t lease, first, second;
    atomic_size_t n_seen = 0;
    struct tierkv_watcher *watcher;
    clients_host_enter();
    struct tierkv_client *client = client_open(leader), *holder = client_open(leader);
    assert_int_equal(tierkv_lease_grant(holder, NEVER_MS, &lease), 0);
    assert_int_equal(tierkv_put(client, "k", 1, "1", 1, &first), 0);
    const struct tierkv_client_options options = {.endpoints = endpoints_from(leader),
                                                  .timeout_ms = NEVER_MS};
    const struct tierkv_watch_options watch = {.key = "k", .key_len = 1, .after = first};
    assert_int_equal(
        tierkv_watch_start_secure(&options, &security, &watch, on_change, NULL, &n_seen, &watcher),
        0);
    assert_int_equal(tierkv_put(client, "k", 1, "2", 1, &first), 0);
    WAIT_UNTIL(atomic_load(&n_seen) == 1);
    clients_host_leave();

    lose(leader);
    const uint64_t lost_ms = clock_now_ms();
    clients_host_enter();
    assert_int_equal(tierkv_put(client, "k", 1, "3", 1, &second), 0);
    assert_in_range(clock_now_ms() - lost_ms, 0, wait_bound_ms(noticed_ms));
    assert_int_equal(second, first + 1);
    assert_int_equal(tierkv_lease_renew(holder, lease), 0);
    WAIT_UNTIL(atomic_load(&n_seen) == 2);
    assert_in_range(clock_now_ms() - lost_ms, 0, wait_bound_ms(3000));
    tierkv_watch_stop(watcher);
    tierkv_client_close(holder);
    tierkv_client_close(client);

    const uint64_t later_ms = clock_now_ms();
    client = client_open(leader);
    assert_int_equal(tierkv_delete(client, "k", 1, NULL), 0);
    assert_in_range(clock_now_ms() - later_ms, 0, wait_bound_ms(300));
    tierkv_client_close(client);
    clients_host_leave();

    cluster_node_signal(cluster, leader, SIGCONT);
    if (hosts_count() > 0) {
        hosts_heal();
    }
    cluster_stop(cluster);
}

TEST_WITH(calls_leave_a_stopped_leader, NULL, cluster_teardown)
{
    cluster = cluster_start(NODES, flags);
    leader_lose(process_stop, FAILOVER_MS);
}

TEST_WITH(calls_leave_a_leader_whose_packets_are_dropped, NULL, cluster_teardown)
{
    if (hosts_count() == 0) {
        skip();
    }
    cluster = cluster_start(NODES, flags);
    leader_lose(packets_drop, FAILOVER_MS);
}

TEST_WITH(calls_leave_a_leader_that_is_cut_off_from_its_peers, NULL, cluster_teardown)
{
    if (hosts_count() == 0) {
        skip();
    }
    cluster = cluster_start(NODES, flags);
    leader_lose(peers_part, 2 * FAILOVER_MS);
}

static uint64_t version_read(struct tierkv_client *client)
{
    struct tierkv_row *row;
    assert_int_equal(tierkv_get_row(client, "k", 1, TIERKV_LEVEL_CONSISTENT, 0, &row), 0);
    const uint64_t version = row->version;
    tierkv_row_free(row);
    return version;
}

static void *copy_put(void *client)
{
    return tierkv_put(client, "k", 1, "copied", 6, NULL) == 0 ? client : NULL;
}

/* A node drops a request whose client has closed the connection. So the network must hide that, and
 * until then the client must have nobody else to ask. When the stopped leader continues, it forwards
 * the first copy to its successor. */
TEST_WITH(a_write_that_waits_in_a_stopped_leader_is_applied_once, NULL, cluster_teardown)
{
    if (hosts_count() == 0) {
        skip();
    }
    cluster =
        cluster_start(NODES, (const char *const[]){CLUSTER_HASTY, "--request-timeout=1m", NULL});
    const size_t leader = cluster_wait_leader(cluster);
    struct tierkv_client *client = client_open(leader);
    client->forwards = true;
    hosts_enter(CLIENT_HOST);
    assert_int_equal(tierkv_put(client, "k", 1, "old", 3, NULL), 0);
    hosts_leave();
    hosts_part(CLIENT_HOST, (leader + 1) % NODES);
    hosts_part(CLIENT_HOST, (leader + 2) % NODES);
    process_stop(leader);
    pthread_t thread;
    hosts_enter(CLIENT_HOST);
    assert_int_equal(pthread_create(&thread, NULL, copy_put, client), 0);
    hosts_leave();
    leader_wait_successor(cluster, leader, NODES);
    hosts_heal();
    hosts_part(CLIENT_HOST, leader);
    void *result;
    pthread_join(thread, &result);
    assert_non_null(result);

    hosts_enter(CLIENT_HOST);
    assert_int_equal(tierkv_put(client, "k", 1, "new", 3, NULL), 0);
    hosts_leave();
    cluster_node_signal(cluster, leader, SIGCONT);
    eventually(NODE(cluster, leader), "PUT /key/behind\ntierkv-forward: true\n\n1", 200, "");
    hosts_enter(CLIENT_HOST);
    assert_int_equal(version_read(client), 3);
    hosts_leave();
    tierkv_client_close(client);
    hosts_heal();
    cluster_stop(cluster);
}

/* After a pause of minutes the cluster would have forgotten the write's id. */
TEST_WITH(a_node_does_not_forward_a_write_that_has_lain_in_its_socket, NULL, cluster_teardown)
{
    static const char request[] =
        "PUT /key/late HTTP/1.1\r\nHost: localhost\r\ntierkv-forward: true\r\n"
        "Idempotency-Key: late\r\nContent-Length: 1\r\n\r\n1";
    cluster = cluster_start(NODES, (const char *const[]){"--request-timeout=2s", NULL});
    const size_t follower = (cluster_wait_leader(cluster) + 1) % NODES;
    process_stop(follower);
    WAIT_UNTIL(ask(NODE(cluster, follower, .timeout_ms = 100), "GET /livez") == 0);
    const int fd = wire_connect(cluster_address(cluster, follower));
    assert_true(wire_write(fd, request, strlen(request)));
    usleep(2200000); /* The pause is the subject */
    cluster_node_signal(cluster, follower, SIGCONT);
    char response[sizeof("HTTP/1.1 200")] = "";
    assert_int_equal(read(fd, response, sizeof(response) - 1), sizeof(response) - 1);
    close(fd);
    assert_string_not_equal(response, "HTTP/1.1 200");
    eventually(NODE(cluster, follower, .follow = true), "GET /key/late?level=consistent", 404, "");
    cluster_stop(cluster);
}

TEST_WITH(calls_with_tls_leave_a_stopped_leader, NULL, cluster_teardown)
{
    cluster = cluster_new(NODES, flags);
    cluster_use_tls(cluster);
    cluster_restart(cluster);
    static struct certificate_files authority, root;
    authority = certificates_files(cluster_folder(cluster), "ca");
    root = certificates_files(cluster_folder(cluster), "root");
    security.authority = authority.certificate;
    security.certificate = root.certificate;
    security.key = root.key;
    leader_lose(process_stop, FAILOVER_MS);
    security = (struct tierkv_security){.size = sizeof(security)};
}

/* Limits what the clients send to one node to 400 kbit/s, behind a queue of three seconds. Returns false if
 * the kernel cannot do that. */
static bool link_narrow(size_t node)
{
    static const char script[] =
        "device=$(ip -o route get $0 | sed 's/.* dev \\([^ ]*\\).*/\\1/') &&"
        "tc qdisc add dev $device root handle 1: htb &&"
        "tc class add dev $device parent 1: classid 1:1 htb rate 400kbit &&"
        "tc qdisc add dev $device parent 1:1 bfifo limit 150000 &&"
        "tc filter add dev $device parent 1: protocol ip u32 match ip dst $0 flowid 1:1";
    hosts_enter(CLIENT_HOST);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, "/bin/sh", "-c", script, hosts_address(node), NULL);
    hosts_leave();
    const bool is_done = result.status == 0;
    process_result_free(&result);
    return is_done;
}

/* The checks of the node queue behind the upload, while the other nodes answer at once. The link stays
 * narrow, so this case is the last one. */
TEST_WITH(a_slow_upload_is_not_cut_off, NULL, cluster_teardown)
{
    static const char value[400000];
    if (hosts_count() == 0 || !link_narrow(0)) {
        skip();
    }
    cluster = cluster_start(NODES, (const char *const[]){"--request-timeout=2m", NULL});
    leader_make(cluster, 0);
    hosts_enter(CLIENT_HOST);
    struct tierkv_client *client = client_open(0);
    assert_int_equal(tierkv_put(client, "k", 1, "1", 1, NULL), 0);
    assert_int_equal(tierkv_put(client, "k", 1, value, sizeof(value), NULL), 0);
    assert_int_equal(client->cursor, 0);
    tierkv_client_close(client);
    hosts_leave();
    cluster_stop(cluster);
}

int main(void)
{
    hosts_open(NODES + 1);
    return test_run();
}
