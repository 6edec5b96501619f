/* What an operator does to the tiers of real nodes while they serve: reload their sizes, follow a warning,
 * and defragment. Each key begins with its number, in four digits. */
#include "integration/backup/backup_fixture.h"

#include "lib/expect.h"
#include "lib/grpc.h"
#include "lib/port.h"
#include "lib/whole_file.h"
#include "lib/wire.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define MIB        ((uint64_t)1 << 20)
#define KEYS       6000
#define BATCH_KEYS 200
#define SMALL      "--hot-bytes=2MiB", "--warm-bytes=2MiB", "--flush-interval=50ms"

static uint64_t figure(const struct cluster *cluster, size_t node, const char *name)
{
    char path[64];
    snprintf(path, sizeof(path), "tiers.%s", name);
    return cluster_status_number(cluster, node, path);
}

static void keys_put(const struct cluster *cluster, size_t name_bytes, size_t value_bytes)
{
    static char body[BATCH_KEYS * 1600], name[400], value[1100];
    for (unsigned first = 0; first < KEYS; first += BATCH_KEYS) {
        char *end = body;
        for (unsigned i = first; i < first + BATCH_KEYS; i++) {
            random_text(KEYS + i, name, name_bytes);
            random_text(i, value, value_bytes);
            end += sprintf(end, "%c\"%04u/%s\":\"%s\"", i == first ? '{' : ',', i, name, value);
        }
        memcpy(end, "}", 2);
        eventually(NODE(cluster, 0, .follow = true, .body = body), "POST /key", 200, "");
    }
}

/* ---- Reloads ---- */

static struct cluster *node_with(const char *settings)
{
    char flag[sizeof(file) + 16];
    snprintf(flag, sizeof(flag), "--config=%s", file);
    whole_file_write_text(file, settings);
    return cluster_start(1, (const char *const[]){flag, "--flush-interval=50ms", NULL});
}

static void reload(struct cluster *cluster, const char *settings, const char *logged)
{
    const size_t before = cluster_logged(cluster, 0, logged);
    whole_file_write_text(file, settings);
    cluster_node_signal(cluster, 0, SIGHUP);
    cluster_wait_logged(cluster, 0, logged, before + 1);
}

#define MEMORY "memory_bytes: 256MiB\nhttp_loops: 1\n"

BACKUP_TEST(a_size_beyond_half_of_the_map_gets_a_warning)
{
    const char *const warning = "warm_bytes exceeds half of warm_map_bytes";
    struct cluster *cluster = node_with(MEMORY "warm_map_bytes: 64MiB\nwarm_bytes: 33MiB\n");
    cluster_wait_logged(cluster, 0, "usable_bytes=33554432", 1);
    reload(cluster, MEMORY "warm_map_bytes: 64MiB\nwarm_bytes: 32MiB\n", "taken=warm_bytes ");
    assert_int_equal(cluster_logged(cluster, 0, warning), 1);
    reload(cluster, MEMORY "warm_map_bytes: 64MiB\nwarm_bytes: 64MiB\n", "taken=warm_bytes ");
    cluster_wait_logged(cluster, 0, warning, 2);
    cluster_stop(cluster);
}

BACKUP_TEST(a_reload_resizes_the_tiers)
{
    struct cluster *cluster = node_with(MEMORY "hot_bytes: 32MiB\nwarm_bytes: 64MiB\n");
    keys_put(cluster, 8, 1000);
    WAIT_UNTIL(figure(cluster, 0, "dirty_bytes") == 0);
    assert_true(figure(cluster, 0, "hot_bytes") > 4 * MIB);
    assert_int_equal(figure(cluster, 0, "cold_keys"), 0);

    reload(cluster, MEMORY "hot_bytes: 2MiB\nwarm_bytes: 2MiB\n", "taken=hot_bytes,warm_bytes ");
    assert_true(figure(cluster, 0, "hot_bytes") <= 2 * MIB);
    WAIT_UNTIL(figure(cluster, 0, "cold_keys") > KEYS / 3);

    reload(cluster,
           MEMORY "hot_bytes: 64MiB\nwarm_bytes: 2MiB\nkeep_warm: ['0', '1', '2', '3', '4', '5']\n",
           "taken=hot_bytes,keep_warm ");
    expect(NODE(cluster, 0), "GET /tiers", 200, "~'budget_bytes': 67108864");
    WAIT_UNTIL(figure(cluster, 0, "cold_keys") == 0);
    cluster_stop(cluster);
}

BACKUP_TEST(a_refused_reload_changes_nothing)
{
    static const char *const refusals[][2] = {
        {MEMORY "hot_bytes: 200MiB\nwarm_bytes: 5MiB\n", "hot_bytes does not fit"},
        {"memory_bytes: 1GiB\nhot_bytes: 200MiB\nwarm_bytes: 5MiB\n", "and has 256 MiB"},
        {MEMORY "hot_bytes: 4MiB\nwarm_bytes: 5MibB\n", "5MibB"},
        {MEMORY "hot_bytes: 4MiB\nwarm_bytes: 2GiB\nwarm_map_bytes: 4GiB\n", "until a restart"}};
    struct cluster *cluster =
        node_with(MEMORY "hot_bytes: 2MiB\nwarm_bytes: 3MiB\nwarm_map_bytes: 1GiB\n");
    for (size_t i = 0; i < sizeof(refusals) / sizeof(*refusals); i++) {
        reload(cluster, refusals[i][0], refusals[i][1]);
        expect(NODE(cluster, 0), "GET /tiers", 200, "~'budget_bytes': 2097152");
        assert_int_equal(figure(cluster, 0, "warm_budget_bytes"), 3 * MIB);
    }
    reload(cluster, MEMORY "hot_bytes: 2MiB\nwarm_bytes: 5MiB\n", "taken=warm_bytes ");
    cluster_stop(cluster);
}

BACKUP_TEST(a_large_index_is_reported_until_the_advice_is_followed)
{
    struct cluster *cluster = node_with("warm_bytes: 1MiB\n");
    char settings[64], size[24];
    assert_false(says(NODE(cluster, 0), "GET /tiers", 200, "~'warning'"));
    keys_put(cluster, 400, 4);
    WAIT_UNTIL(figure(cluster, 0, "dirty_bytes") == 0);
    TIERKV(0, "warning: the index takes", cluster, "tiers");
    TIERKV(1, "over three quarters of warm-bytes (1.0 MiB)", cluster, "health");
    assert_int_equal(
        http_metric(cluster_address(cluster, 0), "tierkv_tiers_warm_index_over_budget"), 1);

    ask(NODE(cluster, 0), "GET /tiers");
    const char *advice = strstr(answer.body, "set warm-bytes to ");
    assert_non_null(advice);
    assert_int_equal(sscanf(advice, "set warm-bytes to %20s", size), 1);
    snprintf(settings, sizeof(settings), "warm_bytes: %s\n", size);
    reload(cluster, settings, "taken=warm_bytes ");
    assert_false(says(NODE(cluster, 0), "GET /tiers", 200, "~'warning'"));
    cluster_stop(cluster);
}

BACKUP_TEST(the_command_line_advises_on_sizes_once_it_has_seen_enough_reads)
{
    struct cluster *cluster = node_with(MEMORY "hot_bytes: 16MiB\nwarm_bytes: 32MiB\n");
    TIERKV(0, "\nThe node has seen too few reads to know", cluster, "tiers");

    expect(NODE(cluster, 0), "PUT /key/only 1", 200, "");
    REPEAT_UNTIL(says(NODE(cluster, 0), "GET /key/only", 200, "") &&
                 says(NODE(cluster, 0), "GET /tiers/curve", 200, "~'enough_reads': true"));
    TIERKV(0, "\nNeither more memory nor a larger SSD would help", cluster, "tiers");
    TIERKV(0, "\nThe hard disk saves next to nothing", cluster, "tiers");
    expect(NODE(cluster, 0), "GET /status", 200, "");
    TIERKV(0, "\nNeither", cluster, "tiers", "--node", answered_text("id"));
    cluster_stop(cluster);
}

BACKUP_TEST(the_command_line_says_while_nothing_has_to_move)
{
    struct cluster *cluster = node_with(MEMORY "hot_bytes: 16MiB\nwarm_bytes: 32MiB\n");
    keys_put(cluster, 8, 400);
    WAIT_UNTIL(figure(cluster, 0, "dirty_bytes") == 0);
    TIERKV(0,
           "\n\nPlacement policy: density\nAll data fits into memory, so nothing has to move.\n"
           "Values begin to leave memory at about 13.",
           cluster, "tiers");

    reload(cluster, MEMORY "hot_bytes: 2MiB\nwarm_bytes: 32MiB\n", "taken=hot_bytes ");
    TIERKV(0,
           "All data fits on the SSD, so nothing has to move to the hard disk.\n"
           "Values begin to leave the SSD at about 32.0 MiB; data and overhead take ",
           cluster, "tiers");

    reload(cluster, MEMORY "hot_bytes: 2MiB\nwarm_bytes: 1MiB\n", "taken=warm_bytes ");
    expect(NODE(cluster, 0), "GET /tiers", 200, "~'fits': {}");
    cluster_stop(cluster);
}

/* ---- Defragmentation ---- */

static void values_make_cold(struct cluster *cluster, size_t nodes)
{
    keys_put(cluster, 8, 1000);
    cluster_expect_agreement(cluster);
    for (size_t node = 0; node < nodes; node++) {
        WAIT_UNTIL(figure(cluster, node, "dirty_bytes") == 0 &&
                   figure(cluster, node, "warm_used_bytes") <= 2 * MIB &&
                   says(NODE(cluster, node), "GET /tiers", 200, "~'demoting': false"));
    }
}

/* A quarter, spread evenly: too few for the engine to compact by itself. */
static void keys_delete(struct cluster *cluster)
{
    static char body[BATCH_KEYS * 64], name[8];
    for (unsigned first = 0; first < KEYS; first += 2 * BATCH_KEYS) {
        char *end = stpcpy(body, "{\"then\":");
        for (unsigned i = first; i < first + 2 * BATCH_KEYS; i += 4) {
            random_text(KEYS + i, name, sizeof(name));
            end += sprintf(end, "%c{\"delete\":\"%04u/%s\"}", i == first ? '[' : ',', i, name);
        }
        memcpy(end, "]}", 3);
        eventually(NODE(cluster, 0, .follow = true, .body = body), "POST /txn", 200, "");
    }
    cluster_expect_agreement(cluster);
}

BACKUP_TEST(each_node_has_given_space_back_when_it_answers)
{
    struct cluster *cluster = cluster_start(3, (const char *const[]){SMALL, NULL});
    uint64_t before[3];
    values_make_cold(cluster, 3);
    for (size_t node = 0; node < 3; node++) {
        before[node] = figure(cluster, node, "cold_bytes");
    }
    keys_delete(cluster);

    expect(NODE(cluster, 0, .follow = true), "POST /v3/maintenance/defragment {}", 200, "");
    assert_true(figure(cluster, 0, "cold_bytes") < before[0] / 10 * 9);
    TIERKV(0, "s  n1\n", cluster, "defragment", "--node", "n1");
    assert_true(figure(cluster, 1, "cold_bytes") < before[1] / 10 * 9);
    TIERKV(1, "no such member", cluster, "defragment", "--node", "n7");
    TIERKV(0, "s  n0\n", cluster, "defragment");

    /* One that is down does not keep the others from their turn. */
    cluster_node_stop(cluster, 1);
    TIERKV(3, "{\"id\":\"n2\",\"before\":{\"bytes\":", cluster, "-o", "json", "defragment",
           "--cluster");
    assert_true(figure(cluster, 2, "cold_bytes") < before[2] / 10 * 9);
    cluster_kill(cluster);
    cluster_stop(cluster);
}

static int call_begin(const struct cluster *cluster)
{
    static const char request[] =
        "POST /defragment HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\n\r\n";
    const int fd = wire_connect(cluster_address(cluster, 0));
    assert_true(wire_write(fd, request, strlen(request)));
    return fd;
}

BACKUP_TEST(callers_wait_without_a_timeout_until_they_leave_or_the_node_stops)
{
    char etcd[32], flag[64], reply[1024] = "";
    snprintf(etcd, sizeof(etcd), "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--etcd-listen=%s", etcd);
    struct cluster *cluster = cluster_start(
        1, (const char *const[]){SMALL, flag, "--request-timeout=1s", "--drain-timeout=10m",
                                 "--compact-bytes-per-second-max=1", "--cold-segment-bytes=1MiB",
                                 NULL});
    values_make_cold(cluster, 1);
    keys_delete(cluster);

    struct pollfd waiting = {.fd = call_begin(cluster), .events = POLLIN};
    const int leaving = call_begin(cluster);
    struct grpc_client *client = grpc_client_open(etcd);
    struct grpc_client_call *call =
        grpc_client_begin(client, "/etcdserverpb.Maintenance/Defragment", NULL);
    grpc_client_send(call, "", 0, true);
    assert_true(grpc_client_run(client, 1500));
    assert_int_equal(poll(&waiting, 1, 0), 0);
    assert_int_equal(shutdown(leaving, SHUT_WR), 0);
    assert_true(wire_wait_closed(leaving, WAIT_MS_MAX));
    close(leaving);
    eventually(NODE(cluster, 0, .follow = true), "POST /key {'a':'b'}", 200, "");

    cluster_node_signal(cluster, 0, SIGTERM);
    assert_non_null(strstr(grpc_client_wait(call).message, "stopped"));
    grpc_client_close(client);
    assert_int_equal(poll(&waiting, 1, WAIT_MS_MAX), 1);
    assert_true(read(waiting.fd, reply, sizeof(reply) - 1) > 0);
    assert_non_null(strstr(reply, "HTTP/1.1 503"));
    close(waiting.fd);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 0);
    cluster_stop(cluster);
}
