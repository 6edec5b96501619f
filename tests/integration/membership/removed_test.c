/* Nodes that were removed: while they were away, or while they run. */
#include "client/library/join.h"
#include "lib/expect.h"
#include "lib/temp_folder.h"
#include "node/joining/remote_status.h"
#include "unit/front/dns/ask.h"
#include "unit/node/joining/joiner_fixture.h"

#include <netinet/in.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool has_member(const struct cluster *cluster, size_t asked, const char *id)
{
    return says(NODE(cluster, asked), "GET /members", 200, textf("~'id':'%s'", id));
}

static bool is_removed(const struct cluster *cluster, size_t node)
{
    return says(NODE(cluster, node), "GET /readyz", 503, "~it was removed or replaced");
}

/* Whether a write that the node passes on is answered so. */
static bool write_says(const struct cluster *cluster, size_t node, const char *text)
{
    ask(NODE(cluster, node), "PUT /key/a\ntierkv-forward: true\n\n1");
    return strstr(answer.body, text) != NULL;
}

/* Asks the node by DNS for the cluster's members. The node has chosen the port. */
static const char *dns_says(const struct cluster *cluster, size_t node)
{
    static const char served[] = " dns=127.0.0.1:";
    cluster_wait_logged(cluster, node, served, 1);
    char *log = cluster_log(cluster, node);
    const struct sockaddr_in name = {
        .sin_family = AF_INET,
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
        .sin_port = htons((uint16_t)atoi(strstr(log, served) + strlen(served)))};
    free(log);
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    const char *text = ask_udp(fd, "consul.service.consul", ns_t_a);
    close(fd);
    return text;
}

static const char *const flags[] = {"--heartbeat=50ms", "--flush-interval=50ms",
                                    "--dns-listen=127.0.0.1:0", NULL};

/* Node 0 was never told to join anybody. */
TEST_WITH(a_removed_node_stays_out_until_it_begins_anew, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);
    char flag[128];

    cluster_expect_agreement(cluster);
    cluster_node_kill(cluster, 0);
    size_t leader = cluster_wait_leader(cluster);
    expect(NODE(cluster, leader, .follow = true, .timeout_ms = WAIT_MS_MAX), "DELETE /members/n0",
           200, "");
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, "no longer a member", 1);
    WAIT_UNTIL(is_removed(cluster, 0));
    assert_false(has_member(cluster, leader, "n0"));
    /* It knows that from the first moment of its next start. */
    WAIT_UNTIL(access(textf("%s/node.standing", cluster_directory(cluster, 0)), F_OK) == 0);
    cluster_node_kill(cluster, 0);
    cluster_node_start(cluster, 0);
    WAIT_UNTIL(ask(NODE(cluster, 0), "GET /key/a?level=stale") != 0);
    assert_true(answered("~it was removed or replaced"));
    cluster_node_kill(cluster, 0);
    snprintf(flag, sizeof(flag), "--join=%s", cluster_address(cluster, leader));
    cluster_node_flag(cluster, 0, flag);
    temp_folder_remove(cluster_directory(cluster, 0));
    cluster_node_run(cluster, 0);
    assert_true(has_member(cluster, leader, "n0"));
    cluster_stop(cluster);
}

TEST_WITH(a_node_that_is_removed_while_it_runs_says_so_until_it_is_added_again, NULL,
          cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);

    cluster_expect_agreement(cluster);
    expect(NODE(cluster, 0, .follow = true, .timeout_ms = WAIT_MS_MAX), "DELETE /members/n2", 200,
           "");
    cluster_wait_logged(cluster, 2, "no longer a member", 1);
    WAIT_UNTIL(is_removed(cluster, 2));
    assert_false(has_member(cluster, cluster_wait_leader(cluster), "n2"));
    expect(NODE(cluster, 2), "GET /key/a?level=stale", 503, "~it was removed or replaced");
    expect(NODE(cluster, 2), "GET /v1/kv/a?stale", 500, "~No cluster leader");
    expect(NODE(cluster, 2), "POST /v3/kv/range {'key':'YQ==','serializable':true}", 503, "");
    assert_non_null(strstr(dns_says(cluster, 2), "SERVFAIL"));
    /* It does not look for a leader in the client's place. */
    WAIT_UNTIL(write_says(cluster, 2, "\"no_leader\""));
    expect(NODE(cluster, 0, .follow = true, .timeout_ms = WAIT_MS_MAX),
           "POST /join {'id':'n2','httpAddr':'%s','raftAddr':'%s'}", 200, "",
           cluster_address(cluster, 2), cluster_raft_address(cluster, 2));
    cluster_node_wait_ready(cluster, 2);
    WAIT_UNTIL(write_says(cluster, 2, "\"revision\""));
    assert_non_null(strstr(dns_says(cluster, 2), "127.0.0.1"));
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}

static struct remote_status moved;
static atomic_bool is_held, goes_on;

static void moved_status_fill(void *context, struct replica_status *status)
{
    status->cluster_id = moved.cluster_id;
}

typeof(client_join) client_join_real __asm__("__real_client_join");

/* The request comes after the look at the leader's list. */
WRAPPED(int, client_join, struct tierkv_client *client, const struct tierkv_node *node,
        struct client_join join)
{
    is_held = true;
    WAIT_UNTIL(goes_on);
    return client_join_real(client, node, join);
}

TEST_WITH(a_removal_that_overtakes_the_report_of_a_new_address_stands, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(3, flags);
    struct joiner *joiner;
    char body[256];

    assert_int_equal(remote_status_ask(NULL, cluster_address(cluster, 2), WAIT_MS_MAX, &moved),
                     NODE_CLIENT_ANSWERED);
    char none[1] = "", endpoints[256];
    snprintf(endpoints, sizeof(endpoints), "%s", cluster_endpoints(cluster));
    const struct config config = {.initial_cluster = none, .join = endpoints};
    struct replica replica = {.status_fill = moved_status_fill,
                              .name = moved.name,
                              .incarnation = moved.incarnation,
                              .was_member = true};
    struct joining joining = {.node_client.token_file = "",
                              .config = &config,
                              .replica = &replica,
                              .http_address = cluster_address(cluster, 2),
                              .raft_address = moved.raft_address,
                              .etcd_address = ""};
    snprintf(joining.endpoints, sizeof(joining.endpoints), "%s", endpoints);
    assert_int_equal(joiner_start(&joining, &joiner), 0);
    WAIT_UNTIL(is_held);
    expect(NODE(cluster, 0, .follow = true, .timeout_ms = WAIT_MS_MAX), "DELETE /members/n2", 200,
           "");
    goes_on = true;
    cluster_node_kill(cluster, 2);
    const size_t leader = cluster_wait_leader(cluster);
    WAIT_UNTIL(replica.removals > 0 || has_member(cluster, leader, "n2"));
    joiner_stop(joiner);
    assert_false(has_member(cluster, leader, "n2"));

    snprintf(body, sizeof(body),
             "{\"id\":\"n2\",\"httpAddr\":\"%s\",\"raftAddr\":\"%s\",\"ifMember\":true}",
             cluster_address(cluster, 2), cluster_raft_address(cluster, 2));
    eventually(NODE(cluster, 1 - leader), "POST /observers\ntierkv-forward: true\n\n%s", 404, "",
               body);
    cluster_stop(cluster);
}
