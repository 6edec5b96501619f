/* Consul's usual layout: each machine has a member, and its programs ask localhost. */
#include "lib/catalog.h"
#include "lib/hosts.h"
#include "lib/wait.h"

#include <stdio.h>
#include <string.h>

/* The hosts are the test's own, so the port is free. */
static const char *const flags[] = {"--consul-listen=0.0.0.0:8500", NULL};

static void local_put(size_t host, const char *path, const char *body)
{
    hosts_enter(host);
    const long status = http_status((struct http_request){
        .method = "PUT", .address = "127.0.0.1:8500", .path = path, .body = body});
    hosts_leave();
    assert_int_equal(status, 200);
}

static bool passes_on(const char *addresses)
{
    return strcmp(catalog_pick("/v1/health/service/web?passing", "Node.Address"), addresses) == 0;
}

TEST_WITH(each_machine_is_a_node_of_its_own, NULL, cluster_teardown)
{
    char both[64];
    if (hosts_count() == 0) {
        skip();
    }
    consul_cluster = cluster_start(2, flags);
    consul_wait_open();
    for (size_t host = 0; host < 2; host++) {
        local_put(host, "/v1/agent/service/register",
                  "{\"Name\":\"web\",\"Check\":{\"TCP\":\"localhost:8500\",\"Interval\":\"1s\"}}");
    }
    snprintf(both, sizeof(both), "%s %s", hosts_address(0), hosts_address(1));
    WAIT_UNTIL(passes_on(both));
    assert_non_null(strstr(catalog_pick("/v1/health/checks/web", "Output"), hosts_address(1)));
    local_put(1, "/v1/agent/maintenance?enable=true", NULL);
    assert_true(passes_on(hosts_address(0)));
    local_put(1, "/v1/agent/maintenance?enable=false", NULL);
    local_put(0, "/v1/agent/service/deregister/web", NULL);
    assert_true(passes_on(hosts_address(1)));
    cluster_stop(consul_cluster);
}

/* A member whose peer address is loopback names the node as release 0.2 did. */
TEST_WITH(a_node_with_the_loopback_address_serves_until_it_is_empty, NULL, cluster_teardown)
{
    if (hosts_count() == 0) {
        skip();
    }
    consul_cluster = cluster_new(1, flags);
    cluster_node_flag(consul_cluster, 0, "--raft-address=127.0.0.1:8089");
    cluster_node_run(consul_cluster, 0);
    consul_wait_open();
    local_put(0, "/v1/agent/service/register", "{\"Name\":\"web\"}");
    cluster_node_stop(consul_cluster, 0);
    cluster_node_drop_flags(consul_cluster, 0, "--raft-address");
    cluster_node_run(consul_cluster, 0);
    local_put(0, "/v1/agent/service/register", "{\"Name\":\"web\"}");
    assert_true(passes_on("127.0.0.1"));
    local_put(0, "/v1/agent/service/deregister/web", NULL);
    local_put(0, "/v1/agent/service/register", "{\"Name\":\"web\"}");
    assert_true(passes_on(hosts_address(0)));
    cluster_stop(consul_cluster);
}

int main(void)
{
    hosts_open(2);
    return test_run();
}
