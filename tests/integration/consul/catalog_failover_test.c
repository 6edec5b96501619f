/* Services, their checks, timers and sessions outlast what happens to a cluster. The cases are one story. */
#include "lib/catalog.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3
#define KEPT  "/v1/health/service/kept"

static char *kept; /* The answer that must never change */
static int target; /* Of its TCP check. It accepts nothing, but its queue is long enough */

/* On a busy machine a leader may fall at any time. */
static void put_until_done(const char *path, const char *body)
{
    const struct http_request request = {
        .method = "PUT", .address = consul_address(), .path = path, .body = body};
    WAIT_UNTIL(http_status(request) == 200);
}

static void doomed_register(void)
{
    put_until_done("/v1/agent/service/register",
                   "{\"Name\":\"doomed\",\"Check\":{\"TTL\":\"500ms\",\"Status\":\"passing\","
                   "\"DeregisterCriticalServiceAfter\":\"100ms\"}}");
}

static void only_the_kept_one_stays(void)
{
    put_until_done("/v1/agent/check/pass/service:kept", "");
    WAIT_UNTIL(strcmp(catalog_pick("/v1/agent/services", "*.ID"), "kept") == 0);
    WAIT_UNTIL(strcmp(catalog_pick(KEPT "?stale", ""), kept) == 0);
}

static void the_leader_runs_the_check(void)
{
    static const char passes[] = "tierkv_check_runs_total{result=\"passing\"}";
    WAIT_UNTIL(http_metric(cluster_address(consul_cluster, cluster_wait_leader(consul_cluster)),
                           passes) > 0);
}

static void kept_register(void)
{
    char body[256];
    const uint16_t port = port_free();
    const struct sockaddr_in name = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    target = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(target, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(bind(target, (const struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(target, 4096), 0);
    snprintf(body, sizeof(body),
             "{\"Name\":\"kept\",\"Checks\":[{\"CheckID\":\"service:kept\",\"TTL\":\"1h\","
             "\"Status\":\"passing\"},{\"TCP\":\"127.0.0.1:%u\",\"Interval\":\"1s\","
             "\"Timeout\":\"2m\"}]}",
             port);
    put_until_done("/v1/agent/service/register", body);
}

static void member_is(size_t node, const char *health)
{
    char path[32];
    snprintf(path, sizeof(path), "/v1/health/node/n%zu", node);
    WAIT_UNTIL(strcmp(catalog_pick(path, "Status"), health) == 0);
}

static int start(void **state)
{
    static const char *const flags[] = {"--log-cache-bytes=1MiB", "--log-retained-bytes=0",
                                        "--flush-interval=50ms", "--election-timeout=500ms", NULL};
    consul_cluster = cluster_start(NODES, flags);
    kept_register();
    put_until_done("/v1/session/create", "{\"Name\":\"bound\",\"Checks\":[\"service:kept\"]}");
    const char *answer;
    WAIT_UNTIL(strstr(answer = catalog_pick(KEPT, ""), "Success") != NULL);
    kept = strdup(answer);
    return temp_folder_set_up(state);
}

static int stop(void **state)
{
    free(kept);
    close(target);
    cluster_teardown(state);
    return temp_folder_tear_down(state);
}

TEST_GROUP(start, stop)

TEST(a_new_leader_goes_on_with_the_timers)
{
    const size_t leader = cluster_wait_leader(consul_cluster);
    consul_node = (leader + 1) % NODES;
    doomed_register();
    cluster_node_kill(consul_cluster, leader);
    the_leader_runs_the_check();
    only_the_kept_one_stays();
}

TEST(the_member_that_is_down_shows_as_down)
{
    member_is((consul_node + NODES - 1) % NODES, "critical");
    WAIT_UNTIL(strlen(catalog_pick("/v1/health/service/consul?passing", "Node.Node")) == 5);
    WAIT_UNTIL(strchr(catalog_pick("/v1/agent/members", "Status"), '4') != NULL);
}

TEST(a_state_transfer_brings_the_catalog)
{
    static char value[512 << 10];
    const size_t away = (consul_node + NODES - 1) % NODES;
    random_text(1, value, sizeof(value));
    for (int i = 0; i < 32; i++) {
        value[0] = (char)('A' + i);
        put_until_done("/v1/kv/filler", value);
    }
    cluster_node_start(consul_cluster, away);
    cluster_wait_logged(consul_cluster, away, "it continues the state that was received", 1);
    consul_node = away;
    member_is(away, "passing");
    only_the_kept_one_stays();
}

TEST(all_nodes_are_killed)
{
    doomed_register();
    cluster_kill(consul_cluster);
    cluster_restart(consul_cluster);
    the_leader_runs_the_check();
    only_the_kept_one_stays();
    cluster_expect_agreement(consul_cluster);
}

TEST(a_backup_has_the_catalog)
{
    char flag[TEMP_FOLDER_PATH_BYTES + 32];
    struct process_result result;
    snprintf(flag, sizeof(flag), "--restore=%s/backup", temp_folder);
    doomed_register();
    process_run((const char *const[]){TIERKV_PATH, "-t", "60s", "-e",
                                      cluster_endpoints(consul_cluster), "backup",
                                      strchr(flag, '=') + 1, NULL},
                NULL, 0, WAIT_MS_MAX, &result);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    struct cluster *before = consul_cluster;
    consul_cluster = cluster_new(1, (const char *const[]){flag, NULL});
    consul_node = 0;
    cluster_node_run(consul_cluster, 0);
    the_leader_runs_the_check();
    only_the_kept_one_stays();
    WAIT_UNTIL(strcmp(catalog_pick("/v1/catalog/service/consul", "Node"), "n0") == 0);
    assert_string_equal(catalog_pick("/v1/session/list", "Name"), "");
    catalog_put("/v1/agent/check/fail/service:kept", "");

    static struct consul_poll poll; /* A node that stops answers those who wait */
    consul_poll_start(&poll, KEPT, catalog_index_of(KEPT));
    cluster_stop(consul_cluster);
    consul_poll_end(&poll, 200, "critical");
    consul_cluster = before;
}

TEST(without_a_leader_waiting_ends_but_stale_reads_go_on)
{
    static struct consul_poll poll;
    consul_poll_start(&poll, KEPT "?stale", catalog_index_of(KEPT "?stale"));
    cluster_node_kill(consul_cluster, 1);
    cluster_node_kill(consul_cluster, 2);
    consul_poll_end(&poll, 500, "No cluster leader");
    EXPECT_PICK(KEPT "?stale", "", kept);
    cluster_stop(consul_cluster);
}
