/* A failed check counts only if no other voter reaches its service. Three voters and the service each have a host
 * of the test's own, and a firewall drops what a blind voter sends to the service. */
#include "lib/catalog.h"
#include "lib/hosts.h"
#include "lib/wait.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define SERVICE_HOST 3
#define OVERRULED    "tierkv_check_overruled_total"
#define ASKED        "tierkv_check_confirmation_runs_total"
#define PASSES       "tierkv_check_runs_total{result=\"passing\"}"
#define LOGGED       "another voter reaches its service"

/* The hosts are the test's own, so port 8080 is free. The second server is on the host of a follower. */
static struct server {
    size_t host;
    int listener;
    pthread_t thread;
    _Atomic int status;
} servers[] = {{.host = SERVICE_HOST, .status = 200}, {.host = 1, .status = 200}};

static void *server_run(void *context)
{
    const struct server *server = context;
    for (int fd; (fd = accept4(server->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(fd)) {
        char text[1024];
        if (recv(fd, text, sizeof(text), 0) > 0) {
            const int n = snprintf(text, sizeof(text), "HTTP/1.0 %d X\r\n\r\n", server->status);
            send(fd, text, (size_t)n, MSG_NOSIGNAL);
        }
    }
    return NULL;
}

static int start(void **state)
{
    const struct sockaddr_in name = {.sin_family = AF_INET, .sin_port = htons(8080)};
    for (size_t i = 0; i < 2; i++) {
        hosts_enter(servers[i].host);
        const int fd = servers[i].listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        hosts_leave();
        assert_int_equal(bind(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
        assert_int_equal(listen(fd, 1024), 0);
        assert_int_equal(pthread_create(&servers[i].thread, NULL, server_run, &servers[i]), 0);
    }
    /* Node 0 stays the leader on a busy machine, too. */
    consul_cluster = cluster_start(
        3, (const char *const[]){"--check-networks=0.0.0.0/0", "--election-timeout=10s", NULL});
    consul_wait_open();
    return 0;
}

static int stop(void **state)
{
    cluster_kill(consul_cluster);
    cluster_stop(consul_cluster);
    for (size_t i = 0; i < 2; i++) {
        shutdown(servers[i].listener, SHUT_RDWR);
        pthread_join(servers[i].thread, NULL);
        close(servers[i].listener);
    }
    return 0;
}

static int clear(void **state)
{
    catalog_put("/v1/agent/service/deregister/web", "");
    hosts_heal();
    servers[0].status = 200;
    return 0;
}

static void web_register(const char *host, const char *more)
{
    char body[256];
    snprintf(body, sizeof(body),
             "{'Name':'web','Check':{'HTTP':'http://%s:8080/','Interval':'1s',%s}}", host, more);
    catalog_register(body);
}

static bool shows(const char *member, const char *text)
{
    return strstr(catalog_pick("/v1/health/checks/web", member), text) != NULL;
}

static uint64_t metric(size_t node, const char *name)
{
    return http_metric(cluster_address(consul_cluster, node), name);
}

TEST_GROUP(start, stop)

TEST_WITH(a_healthy_check_costs_the_other_voters_nothing, NULL, clear)
{
    web_register(hosts_address(SERVICE_HOST), "'Timeout':'2m'");
    WAIT_UNTIL(metric(0, PASSES) >= 3);
    /* One run may be overdue on a busy machine. */
    assert_in_range(metric(1, ASKED), 0, 1);
}

/* Nobody waits for the timeout, which is longer than the test waits. */
TEST_WITH(a_blind_leader_keeps_a_service_until_it_fails, NULL, clear)
{
    hosts_cut(0, SERVICE_HOST);
    web_register(hosts_address(SERVICE_HOST), "'Timeout':'5m'");
    WAIT_UNTIL(shows("Status", "passing"));
    assert_true(shows("Output", "not by the leader"));
    const uint64_t index = catalog_index_of("/v1/health/checks/web");
    const uint64_t overruled = metric(0, OVERRULED);
    WAIT_UNTIL(metric(0, OVERRULED) >= overruled + 2);
    assert_int_equal(catalog_index_of("/v1/health/checks/web"), index);
    cluster_wait_logged(consul_cluster, 0, LOGGED, 1);
    assert_in_range(cluster_logged(consul_cluster, 0, LOGGED), 1, 2);

    servers[0].status = 503;
    WAIT_UNTIL(shows("Status", "critical"));
    assert_true(shows("Output", ": 503"));
    servers[0].status = 429;
    WAIT_UNTIL(shows("Status", "warning"));
}

TEST_WITH(one_voter_that_sees_is_enough, NULL, clear)
{
    hosts_cut(0, SERVICE_HOST);
    hosts_cut(1, SERVICE_HOST);
    web_register(hosts_address(SERVICE_HOST), "'Timeout':'500ms'");
    WAIT_UNTIL(shows("Status", "passing"));
}

TEST_WITH(a_blind_follower_does_not_keep_a_failing_service, NULL, clear)
{
    hosts_cut(1, SERVICE_HOST);
    servers[0].status = 500;
    web_register(hosts_address(SERVICE_HOST), "'Timeout':'5m','Status':'passing'");
    WAIT_UNTIL(shows("Status", "critical"));
}

TEST_WITH(localhost_of_another_machine_is_another_service, NULL, clear)
{
    web_register("localhost", "'Timeout':'2m'");
    WAIT_UNTIL(shows("Output", "HTTP GET"));
    assert_true(shows("Status", "critical"));
}

/* Last, since it ends a node. Raft takes ten seconds to notice that. */
TEST_WITH(a_voter_that_is_down_does_not_keep_a_failing_service, NULL, clear)
{
    cluster_node_kill(consul_cluster, 2);
    hosts_cut(1, SERVICE_HOST);
    servers[0].status = 500;
    web_register(hosts_address(SERVICE_HOST), "'Timeout':'1s','Status':'passing'");
    WAIT_UNTIL(shows("Status", "critical"));
}

int main(void)
{
    /* Without hosts all are skipped, and hosts_open() says why. */
    return hosts_open(SERVICE_HOST + 1) ? test_run() : 0;
}
