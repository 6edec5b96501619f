/* What applications of etcd and Consul expect of a node with default settings. The tests share three
 * nodes. These have the least memory, and the second one reports another version and serves DNS. */
#include "lib/expect.h"

#include "lib/etcd_ask.h"
#include "lib/port.h"
#include "lib/random.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES       3
#define VALUE_BYTES (1536 << 10)

static struct cluster *cluster;
static char addresses[NODES][32], dns_address[32];
static char value[VALUE_BYTES + 1], body[2 * VALUE_BYTES];

/* Returns gRPC's code. */
static int put_by_grpc(size_t node, size_t n)
{
    const char head[] = {0x0a,           1, 'g', 0x12, (char)(n | 0x80), (char)(n >> 7 | 0x80),
                         (char)(n >> 14)};
    struct grpc_client *client = grpc_client_open(addresses[node]);

    memcpy(body, head, sizeof(head));
    memcpy(body + sizeof(head), value, n);
    const struct grpc_result result =
        grpc_client_unary(client, RPC "KV/Put", body, sizeof(head) + n);
    free(result.bytes);
    grpc_client_close(client);
    return result.code;
}

static long send_to(size_t node, const char *method, const char *path, const char *bytes, size_t n)
{
    return ask(NODE(cluster, node, .body = bytes, .body_len = n, .follow = true), "%s %s", method,
               path);
}

static bool is_stored(size_t node, const char *path)
{
    ask(NODE(cluster, node), "GET %s", path);
    return answer.body_len == VALUE_BYTES && memcmp(answer.body, value, VALUE_BYTES) == 0;
}

static int nodes_start(void **state)
{
    char flag[160];

    cluster = cluster_new(NODES, (const char *const[]){"--memory-bytes=128MiB", NULL});
    snprintf(dns_address, sizeof(dns_address), "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--dns-listen=%s", dns_address);
    cluster_node_flag(cluster, 1, flag);
    cluster_node_flag(cluster, 1, "--etcd-version=3.10.1");
    for (size_t i = 0; i < NODES; i++) {
        snprintf(addresses[i], sizeof(addresses[i]), "127.0.0.1:%u", port_free());
        snprintf(flag, sizeof(flag), "--etcd-listen=%s", addresses[i]);
        cluster_node_flag(cluster, i, flag);
        cluster_node_run(cluster, i);
    }
    return 0;
}

TEST_GROUP(nodes_start, cluster_teardown)

TEST(each_api_takes_a_value_as_large_as_etcd_does)
{
    const size_t follower = (cluster_wait_leader(cluster) + 1) % NODES;

    random_text(1, value, sizeof(value));
    assert_int_equal(put_by_grpc(follower, VALUE_BYTES + 1), 3);
    assert_int_equal(send_to(follower, "PUT", "/v1/kv/c", value, VALUE_BYTES + 1), 413);
    WAIT_UNTIL(put_by_grpc(follower, VALUE_BYTES) != 14);
    WAIT_UNTIL(is_stored(follower, "/v1/kv/g?raw"));
    WAIT_UNTIL(send_to(follower, "PUT", "/v1/kv/c", value, VALUE_BYTES) == 200);
    WAIT_UNTIL(is_stored(follower, "/v1/kv/c?raw"));
    WAIT_UNTIL(send_to(follower, "PUT", "/key/n", value, VALUE_BYTES) == 200);
    WAIT_UNTIL(is_stored(follower, "/v1/kv/n?raw"));

    /* In base64, zeros are the letter A. */
    char *end = stpcpy(body, "{\"key\":\"ag==\",\"value\":\"");
    memset(end, 'A', (size_t)VALUE_BYTES / 3 * 4);
    end = stpcpy(end + (size_t)VALUE_BYTES / 3 * 4, "\"}");
    memset(value, 0, sizeof(value));
    WAIT_UNTIL(send_to(follower, "POST", "/v3/kv/put", body, (size_t)(end - body)) == 200);
    WAIT_UNTIL(is_stored(follower, "/v1/kv/j?raw"));
}

static void expect_version(size_t node, const char *server, const char *whole)
{
    char text[80];
    const struct etcd_reply reply = etcd_ask(addresses[node], NULL, RPC "Maintenance/Status", "{}");
    const struct field told =
        protobuf_field((struct field){.bytes = reply.bytes, .n = reply.n}, 2, 0);

    assert_int_equal(told.n, strlen(server));
    assert_memory_equal(told.bytes, server, told.n);
    snprintf(text, sizeof(text), "{\"etcdserver\":\"%s\",\"etcdcluster\":\"%s\"}", server, whole);
    assert_string_equal(etcd_ask(addresses[node], NULL, "/version", "{}").bytes, text);
}

/* kubeadm 1.34 needs 3.5.24, and clientv3 3.7 with RejectOldCluster needs 3.6.0. */
TEST(the_version_of_etcd_is_recent_and_a_setting)
{
    expect_version(0, "3.7.1", "3.7.0");
    expect_version(1, "3.10.1", "3.10.0");
}

TEST(the_agent_describes_itself_as_nomad_reads_it)
{
    expect(NODE(cluster, 0), "GET /v1/agent/self", 200, "~'build':'1.21.0:tierkv'");
    expect(NODE(cluster, 0), "GET /v1/agent/self", 200, "~'segment':''");
    expect(NODE(cluster, 0), "GET /v1/agent/self", 200,
           "~'DebugConfig':{'ConnectEnabled':false,'GRPCPort':-1,'GRPCTLSPort':-1,"
           "'DNSPort':-1,'DNSAddrs':[]}");
    expect(NODE(cluster, 1), "GET /v1/agent/self", 200,
           textf("~'DNSPort':%s,'DNSAddrs':['tcp://%s','udp://%s']", strchr(dns_address, ':') + 1,
                 dns_address, dns_address));
}

/* A number of pages would be less, and the size of the address space more. */
TEST(the_metrics_have_the_resident_memory)
{
    assert_in_range(http_metric(addresses[0], "process_resident_memory_bytes"), 2 << 20,
                    16ull << 30);
}
