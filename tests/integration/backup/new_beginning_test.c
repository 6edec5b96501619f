/* A cluster that begins with the data of another one honours none of its locks, leases and session tokens. */
#include "integration/backup/backup_fixture.h"

#include "lib/expect.h"

#define SESSION_ID_BYTES 37
/* etcd's lock "e" of the lease 26, and its key e/1a. */
#define ETCD_LOCK "{'name':'ZQ==','lease':'26'}"

struct held {
    uint64_t token;
    char session[SESSION_ID_BYTES];
    char authorization[300];
};

static void login(const struct cluster *cluster, struct held *held)
{
    expect(NODE(cluster, 0), "POST /login {'user':'ann','password':'a-long-password'}", 200, "");
    snprintf(held->authorization, sizeof(held->authorization), "Authorization: Bearer %s",
             answered_text("token"));
    expect(NODE(cluster, 0, .headers = {held->authorization}), "GET /whoami", 200,
           "{'user':'ann'}");
}

/* Takes a lock of each kind, on leases that are too long to end for their TTL alone. */
static void everything_take(const struct cluster *cluster, struct held *held)
{
    const struct http_request node = NODE(cluster, 0);
    expect(node, "POST /lock/native {'ttl':'1h'}", 200, "");
    held->token = answered_number("token");
    expect(node, "POST /lease {'ttl':'1h','lease':'26'}", 200, "");
    expect(node, "POST /v3/lock/lock " ETCD_LOCK, 200, "{'key':'ZS8xYQ=='}");
    expect(node, "PUT /v1/session/create {'LockDelay':'0s'}", 200, "");
    snprintf(held->session, sizeof(held->session), "%s", answered_text("ID"));
    expect(node, "PUT /v1/kv/consul?acquire=%s value", 200, "^true", held->session);

    expect(node, "POST /lease {'ttl':'10m','lease':'1'}", 200, "");
    expect(node, "PUT /key/alive?lease=1 x", 200, "");
    expect(node, "POST /lease {'ttl':'1h','lease':'2'}", 200, "");
    expect(node, "POST /lease {'ttl':'1h','lease':'3'}", 200, "");
    expect(node, "PUT /key/retained?lease=3 x", 200, "");
    expect(node, "PUT /key/expiring?ttl=5m x", 200, "");
    expect(node, "PUT /v1/agent/check/register {'Name':'beat','TTL':'5m','Status':'passing'}", 200,
           "");
    expect(node, "PUT /users/ann {'password':'a-long-password'}", 200, "");
    login(cluster, held);
}

static void everything_check(const struct cluster *cluster, size_t index, const struct held *held)
{
    const struct http_request node = NODE(cluster, index, .follow = true);
    expect(node, "PUT /key/late?locked=native&token=%" PRIu64 " x", 412, "", held->token);
    expect(node, "GET /lock", 200, "{'locks':[]}");
    expect(node, "GET /key/e/1a", 404, "");
    expect(node, "GET /v1/session/list", 200, "[]");
    eventually(node, "GET /v1/kv/consul", 200, "[{'Value':'dmFsdWU='}]");
    expect(node, "GET /key/alive", 404, "");
    /* A lease without keys may have got a lock after the backup. */
    expect(node, "POST /lease/2", 404, "");
    expect(node, "GET /key/retained", 200, "");
    expect(node, "POST /lease/3", 200, "");
    expect(node, "GET /key/expiring", 200, "");
    expect(node, "GET /v1/health/state/passing", 200, "~beat");
    expect(NODE(cluster, index, .headers = {held->authorization}), "GET /whoami", 200,
           "{'by':'none'}");
}

BACKUP_TEST(a_restore_ends_locks_and_sessions_and_keeps_data)
{
    struct held held;
    struct cluster *cluster = cluster_start(1, NULL);
    everything_take(cluster, &held);
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);

    cluster = cluster_restore(2);
    everything_check(cluster, 1, &held);
    /* A new session is valid on each node, also after a crash. */
    struct held later = held;
    login(cluster, &later);
    cluster_kill(cluster);
    cluster_restart(cluster);
    cluster_expect_agreement(cluster);
    expect(NODE(cluster, 1, .headers = {later.authorization}), "GET /whoami", 200,
           "{'user':'ann'}");
    everything_check(cluster, 0, &held);
    cluster_stop(cluster);

    /* It is not valid in a second cluster from the same backup. */
    cluster = cluster_restore(1);
    everything_check(cluster, 0, &later);
    cluster_stop(cluster);
}

BACKUP_TEST(a_forced_cluster_ends_them_too)
{
    struct held held;
    struct cluster *cluster = cluster_start(1, NULL);
    everything_take(cluster, &held);
    cluster_node_kill(cluster, 0);
    cluster_node_flag(cluster, 0, "--force-new-cluster");
    cluster_node_run(cluster, 0);
    everything_check(cluster, 0, &held);
    expect(NODE(cluster, 0), "GET /history/native", 200, "~delete");
    cluster_stop(cluster);
}
