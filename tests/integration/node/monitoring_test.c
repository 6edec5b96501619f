/* Real processes: what an operator sees on the port of metrics_listen, and in the leader's log. */
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/wire.h"
#include "tierkv/version.h"

#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>

#define NODES 3
#define CROWD 200

static char ports[NODES][32];

static struct cluster *monitored_new(size_t n, const char *const flags[])
{
    struct cluster *cluster = cluster_new(n, flags);

    for (size_t i = 0; i < n; i++) {
        char flag[128];
        snprintf(ports[i], sizeof(ports[i]), "127.0.0.1:%u", port_free());
        snprintf(flag, sizeof(flag), "--metrics-listen=%s", ports[i]);
        cluster_node_flag(cluster, i, flag);
    }
    return cluster;
}

/* The whole response of the first node's port. Valid until the next call. */
static const char *response_to(const char *request)
{
    static char response[128 * 1024];
    const int fd = wire_connect(ports[0]);

    assert_true(wire_write(fd, request, 1) && wire_write(fd, request + 1, strlen(request) - 1));
    shutdown(fd, SHUT_WR);
    const ssize_t n = recv(fd, response, sizeof(response) - 1, MSG_WAITALL);
    assert_in_range(n, 1, sizeof(response) - 2);
    response[n] = '\0';
    close(fd);
    return response;
}

static void response_expect(const char *request, const char *text)
{
    const char *response = response_to(request);

    if (strstr(response, text) == NULL) {
        fail_msg("no \"%s\" in: %s", text, response);
    }
}

static void put(struct cluster *cluster, size_t node, const char *path, const char *body)
{
    assert_in_range(ask(NODE(cluster, node, .as = "root", .body = body), "PUT %s", path), 200, 201);
}

TEST_WITH(the_port_is_open_to_all_and_gives_nothing_else_away, NULL, cluster_teardown)
{
    struct cluster *cluster =
        monitored_new(1, (const char *[]){"--http-loops=16", "--connections-max=16", NULL});
    char endless[20000] = "";
    int crowd[CROWD];

    cluster_use_tls(cluster);
    cluster_node_run(cluster, 0);
    eventually(AT(ports[0], .plain = true), "GET /livez", 200, "");
    for (size_t i = 0; i < CROWD; i++) {
        crowd[i] = wire_connect(ports[0]);
    }
    assert_true(wire_wait_closed(crowd[CROWD / 2], wait_bound_ms(5000)));
    put(cluster, 0, "/users/root", "{\"roles\":[\"root\"]}");
    put(cluster, 0, "/users/hidden-user", "{}");
    put(cluster, 0, "/auth", "{\"enabled\":true}");
    put(cluster, 0, "/key/hidden-key", "hidden-value");
    expect(NODE(cluster, 0, .as = ""), "GET /metrics", 401, "");

    response_expect("GET /metrics HTTP/1.1\r\n\r\n",
                    "tierkv_http_refused_total{reason=\"connections\"} 0");
    assert_null(strstr(response_to("GET /metrics HTTP/1.1\r\n\r\n"), "hidden"));
    assert_string_equal(strstr(response_to("HEAD /metrics HTTP/1.1\r\n\r\n"), "\r\n\r\n"),
                        "\r\n\r\n");
    response_expect("GET /livez HTTP/1.0\n\n", "\r\n\r\nok\n");
    response_expect("GET /readyz?exclude=no_space HTTP/1.1\r\n\r\n", " 200 ");
    response_expect("GET /readyz?verbose HTTP/1.1\r\n\r\n", " ok\nreadyz check passed\n");
    response_expect("GET /readyz?exclude=typo HTTP/1.1\r\n\r\n", " 400 ");
    response_expect("GET /health HTTP/1.1\r\n\r\n", "{\"health\":\"true\"}");
    response_expect("OPTIONS / HTTP/1.0\r\n\r\n", "{\"health\":\"true\"}");
    response_expect("GET /metrics?format=prometheus HTTP/1.1\r\n\r\n", " 200 ");
    response_expect("GET /key/hidden-key HTTP/1.1\r\n\r\n", " 404 ");
    response_expect("GET /status HTTP/1.1\r\n\r\n", " 404 ");
    response_expect("PUT /metrics HTTP/1.1\r\nContent-Length: 999999999\r\n\r\n", " 405 ");
    response_expect("GET\r\n\r\n", " 400 ");
    response_expect("\x16\x03\x01", "without TLS");
    response_expect(memset(endless, 'G', sizeof(endless) - 1), " 431 ");
    cluster_stop(cluster);
    for (size_t i = 0; i < CROWD; i++) {
        close(crowd[i]);
    }
}

TEST_WITH(a_stop_delivers_the_page_that_is_under_way, NULL, cluster_teardown)
{
    static const char request[] = "GET /metrics HTTP/1.1\r\n\r\n";
    static char response[128 * 1024];
    const int little = 1024, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct cluster *cluster = monitored_new(1, (const char *const[]){"--drain-timeout=1m", NULL});
    const struct sockaddr_in port = {.sin_family = AF_INET,
                                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
                                     .sin_port = htons((uint16_t)atoi(strchr(ports[0], ':') + 1))};

    cluster_node_run(cluster, 0);
    eventually(AT(ports[0]), "GET /livez", 200, "");
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &little, sizeof(little)), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&port, sizeof(port)), 0);
    assert_true(wire_write(fd, request, sizeof(request) - 1));
    assert_int_equal(recv(fd, response, 1, MSG_PEEK), 1);
    const int idle = wire_connect(ports[0]);
    cluster_node_signal(cluster, 0, SIGTERM);
    assert_true(recv(idle, response, 1, 0) <= 0);
    assert_true(recv(fd, response, sizeof(response) - 1, MSG_WAITALL) > 0);
    assert_int_equal(strlen(strstr(response, "\r\n\r\n") + 4),
                     atoi(strstr(response, "Length: ") + strlen("Length: ")));
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 0);
    close(idle);
    close(fd);
    cluster_stop(cluster);
}

TEST_WITH(the_port_cannot_be_that_of_the_clients, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_new(1, NULL);
    char flag[64];

    snprintf(flag, sizeof(flag), "--metrics-listen=%s", cluster_address(cluster, 0));
    cluster_node_flag(cluster, 0, flag);
    cluster_node_start(cluster, 0);
    assert_int_not_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 0);
    assert_true(cluster_logged(cluster, 0, "metrics_listen") > 0);
    cluster_stop(cluster);
}

TEST_WITH(a_node_reports_its_version_process_and_disks, NULL, cluster_teardown)
{
    const uint64_t before_s = clock_wall_ms() / 1000;
    struct cluster *cluster = monitored_new(1, NULL);
    const char *port = ports[0];
    struct statvfs fs;

    cluster_node_run(cluster, 0);
    eventually(AT(port), "GET /readyz", 200, "");
    assert_int_equal(http_metric(port, "tierkv_build_info{version=\"" TIERKV_VERSION "\"}"), 1);
    assert_in_range(http_metric(port, "process_start_time_seconds"), before_s,
                    clock_wall_ms() / 1000);
    assert_in_range(http_metric(port, "process_open_fds"), 10,
                    http_metric(port, "process_max_fds"));
    assert_in_range(http_metric(port, "process_resident_memory_bytes"), 1 << 20,
                    http_metric(port, "process_virtual_memory_bytes"));

    assert_int_equal(statvfs(cluster_directory(cluster, 0), &fs), 0);
    const uint64_t size_bytes = fs.f_blocks * fs.f_frsize;
    WAIT_UNTIL(http_metric(port, "tierkv_disk_size_bytes{disk=\"data\"}") == size_bytes);
    assert_in_range(http_metric(port, "tierkv_disk_free_bytes{disk=\"data\"}"), 1, size_bytes - 1);
    assert_in_range(http_metric(port, "tierkv_disk_free_bytes{disk=\"cold\"}"), 1, size_bytes - 1);

    const uint64_t syncs = http_metric(port, "tierkv_raft_fsync_seconds_count");
    put(cluster, 0, "/key/k", "1");
    assert_true(http_metric(port, "tierkv_raft_fsync_seconds_count") > syncs);
    cluster_stop(cluster);
}

TEST_WITH(the_leader_reports_a_lost_peer_and_its_return, NULL, cluster_teardown)
{
    struct cluster *cluster = monitored_new(NODES, (const char *[]){"--heartbeat=50ms", NULL});
    char lost[64], back[64], up[80], lag[80];

    for (size_t i = 0; i < NODES; i++) {
        cluster_node_run(cluster, i);
    }
    const size_t leader = cluster_wait_leader(cluster), peer = (leader + 1) % NODES;
    const char *port = ports[leader];
    snprintf(lost, sizeof(lost), "\"a peer does not answer\" member=n%zu", peer);
    snprintf(back, sizeof(back), "\"a peer answers again\" member=n%zu", peer);
    snprintf(up, sizeof(up), "tierkv_peer_up{member=\"n%zu\",role=\"voter\"}", peer);
    snprintf(lag, sizeof(lag), "tierkv_peer_lag_entries{member=\"n%zu\",role=\"voter\"}", peer);
    WAIT_UNTIL(http_metric(port, "tierkv_raft_voters_answering") == NODES);
    assert_false(says(AT(ports[peer]), "GET /metrics", 200, "~tierkv_peer_up"));

    cluster_node_kill(cluster, peer);
    put(cluster, leader, "/key/k", "1");
    cluster_wait_logged(cluster, leader, lost, 1);
    assert_int_equal(http_metric(port, "tierkv_raft_voters_answering"), NODES - 1);
    assert_int_equal(http_metric(port, up), 0);
    assert_true(http_metric(port, lag) > 0);

    cluster_node_run(cluster, peer);
    cluster_wait_logged(cluster, leader, back, 1);
    WAIT_UNTIL(http_metric(port, up) == 1 && http_metric(port, lag) == 0);
    assert_int_equal(cluster_logged(cluster, leader, lost), 1);

    cluster_node_kill(cluster, peer);
    cluster_node_kill(cluster, (peer + 1) % NODES);
    eventually(AT(port), "GET /readyz", 503, "~no_leader");
    expect(AT(port), "GET /livez", 200, "");
    cluster_kill(cluster);
    cluster_stop(cluster);
}
