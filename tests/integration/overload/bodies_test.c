/* Bodies whose parsing would take much memory are refused, in every API. */
#include "lib/expect.h"
#include "lib/grpc.h"
#include "lib/port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPEATS_MAX 4096 /* Of the operations in a transaction */

static struct cluster *cluster;
static char grpc_address[32], body[2 << 20];

/* Appends the part n times, with commas between. Returns the end. */
static char *list_write(char *end, const char *before, const char *part, size_t n,
                        const char *after)
{
    end = stpcpy(end, before);
    for (size_t i = 0; i < n; i++) {
        end = stpcpy(stpcpy(end, i > 0 ? "," : ""), part);
    }
    return stpcpy(end, after);
}

#define WITH_BODY NODE(cluster, 0, .body = body, .headers = {"Expect:"})

static int set_up(void **state)
{
    static char flag[64];
    static const char *const flags[] = {flag, NULL};
    snprintf(grpc_address, sizeof(grpc_address), "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--etcd-listen=%s", grpc_address);
    cluster = cluster_start(1, flags);
    return 0;
}

TEST_GROUP(set_up, cluster_teardown)

TEST(a_body_with_very_many_values_is_refused)
{
    list_write(body, "{\"unknown\":[", "{}", 40000, "]}");
    expect(WITH_BODY, "POST /v3/kv/range", 400, "~too large");
    expect(WITH_BODY, "POST /v3/maintenance/hashkv", 400, "~too large");
    expect(WITH_BODY, "PUT /v1/session/create", 413, "~32768 objects");
    expect(WITH_BODY, "PUT /v1/agent/service/register", 413, "~32768 objects");
    expect(WITH_BODY, "POST /v3/watch", 400, "~too large");
    /* The native API reads its fields in place, and builds a tree only of a schema. */
    expect(WITH_BODY, "PUT /roles/one", 400, "~unknown member");
    list_write(body, "{\"prefix\":\"a/\",\"format\":\"json\",\"schema\":{\"enum\":[", "{}", 40000,
               "]}}");
    expect(WITH_BODY, "PUT /rules/one", 413, "~32768 objects");
}

TEST(the_largest_transaction_of_etcd_is_taken)
{
    const char *compare = "{\"key\":\"YQ==\",\"target\":\"MOD\",\"result\":0,\"mod_revision\":0}";
    const char *get = "{\"request_range\":{\"key\":\"YQ==\",\"limit\":1,\"keys_only\":true}}";
    char *end = list_write(body, "{\"compare\":[", compare, REPEATS_MAX, "]");
    end = list_write(end, ",\"success\":[", get, REPEATS_MAX, "]");
    list_write(end, ",\"failure\":[", get, REPEATS_MAX, "]}");
    expect(WITH_BODY, "POST /v3/kv/txn", 200, "~succeeded");
}

TEST(routes_without_an_identity_take_small_bodies)
{
    static const char *const methods[] = {
        "/etcdserverpb.Auth/Authenticate", "/etcdserverpb.Cluster/MemberList",
        "/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch"};
    list_write(body, "{\"password\":\"", "a", 10000, "\"}");
    expect(WITH_BODY, "POST /login", 413, "~16 KiB");
    expect(WITH_BODY, "POST /v3/auth/authenticate", 400, "~16 KiB");
    expect(WITH_BODY, "POST /v3/cluster/member/list", 400, "~16 KiB");
    struct grpc_client *client = grpc_client_open(grpc_address);
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        struct grpc_result result = grpc_client_unary(client, methods[i], body, strlen(body));
        free(result.bytes);
        assert_int_equal(result.code, 8);
    }
    grpc_client_close(client);
}
