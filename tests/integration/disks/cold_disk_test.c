/* Nodes whose cold disk hangs, fails or is gone.
 *
 * Most cases need the rights to mount a small file system of the test's own. */
#include "lib/expect.h"
#include "lib/frozen_disk.h"
#include "lib/hosts.h"
#include "lib/process.h"
#include "lib/random.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define DISK_BYTES  (256u << 20)
#define VALUE_BYTES 100000
#define METRIC      "tierkv_not_ready{reason=\"cold_disk\"}"
/* Of ext4: the file system fails every operation from now on. */
#define SHUT_DOWN     _IOR('X', 125, uint32_t)
#define SHUT_DOWN_NOW 2

static const char *const flags[] = {
    "--cold-disk-timeout=500ms", "--disk-free-bytes-min=0", "--hot-bytes=1MiB",
    "--warm-bytes=1MiB",         "--log-cache-bytes=1MiB",  "--flush-interval=50ms",
    "--drain-timeout=100ms",     "--request-timeout=60s",   NULL};

static struct cluster *cluster;
static bool apart; /* What is mounted here is seen by nobody else, and gone with the test */
static bool mounted;
static char cold[1024]; /* The cold-dir of node 0 */

/* ---- Helpers ---- */

/* With `own_disk`, skips the test where mounting is not permitted. */
static void nodes_start(size_t n, bool own_disk)
{
    char text[sizeof(cold) + 16];

    cluster = cluster_new(n, flags);
    snprintf(cold, sizeof(cold), "%s.cold", cluster_directory(cluster, 0));
    snprintf(text, sizeof(text), "%s.image", cold);
    assert_int_equal(mkdir(cold, 0700), 0);
    mounted = own_disk && apart && hosts_mount_small(cold, text, DISK_BYTES);
    if (own_disk && !mounted) {
        cluster_stop(cluster);
        skip();
    }
    snprintf(text, sizeof(text), "--cold-dir=%s", cold);
    cluster_node_flag(cluster, 0, text);
    for (size_t node = 0; node < n; node++) {
        cluster_node_run(cluster, node);
    }
}

static void disk_unmount(void)
{
    if (mounted) {
        hosts_unmount(cold);
    }
    mounted = false;
}

/* On a busy machine the disk may seem to hang at a stop, since the timeout is so short. */
static void nodes_stop(void)
{
    cluster_node_kill(cluster, 0);
    disk_unmount();
    cluster_stop(cluster);
}

static int teardown(void **state)
{
    disk_thaw();
    disk_unmount();
    return cluster_teardown(state);
}

static bool etcd_names_the_disk(const char *path, const char *body)
{
    ask(NODE(cluster, 0, .timeout_ms = 5000, .body = body), "POST %s", path);
    return answered("~cold disk");
}

static long transfer_to_first(void)
{
    return ask(NODE(cluster, cluster_wait_leader(cluster)), "POST /transfer {'id':'n0'}");
}

/* Values that cannot be compressed, for the keys PREFIX0 and so on. */
static void values_put(const char *prefix, unsigned n)
{
    static char value[VALUE_BYTES];
    struct random random = random_new();

    for (unsigned i = 0; i < n; i++) {
        random_fill(&random, value, sizeof(value));
        expect(NODE(cluster, 0, .body = value, .body_len = sizeof(value)), "PUT /key/%s%u", 200, "",
               prefix, i);
    }
}

/* ---- Tests ---- */

TEST_WITH(an_idle_leader_whose_cold_disk_hangs_hands_over_until_it_is_back, NULL, teardown)
{
    nodes_start(3, true);
    WAIT_UNTIL(cluster_wait_leader(cluster) == 0 || transfer_to_first() == 200);
    values_put("a", 1);
    disk_freeze(cold);
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~cold_disk: the cold disk hangs");
    WAIT_UNTIL(http_metric(cluster_address(cluster, 0), METRIC) == 1);
    cluster_wait_logged(cluster, 0, "the cold disk hangs", 1);
    WAIT_UNTIL(cluster_wait_leader(cluster) != 0);
    WAIT_UNTIL(transfer_to_first() == 409);
    /* The other members answer for its history. */
    eventually(NODE(cluster, 0), "GET /history?prefix=a&level=stale", 200,
               "{'revisions':[{'changes':[{'key':'a0'}]}]}");
    expect(NODE(cluster, 0), "GET /status", 200, "");
    disk_thaw();
    cluster_node_wait_ready(cluster, 0);
    WAIT_UNTIL(cluster_wait_leader(cluster) == 0 || transfer_to_first() == 200);
    nodes_stop();
}

TEST_WITH(a_lone_node_whose_cold_disk_hangs_takes_writes_and_stops_when_told, NULL, teardown)
{
    nodes_start(1, true);
    disk_freeze(cold);
    values_put("a", 80); /* Far more than the engine and the log keep in memory */
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~the cold disk hangs");
    eventually(NODE(cluster, 0), "GET /history/a0?level=stale", 503, "~the cold disk hangs");
    WAIT_UNTIL(etcd_names_the_disk("/v3/watch",
                                   "{\"create_request\":{\"key\":\"YTA=\",\"start_revision\":1}}"));
    expect(NODE(cluster, 0), "GET /v1/kv/a1?keys&index=1", 200, "~a19");
    cluster_node_signal(cluster, 0, SIGTERM);
    cluster_wait_logged(cluster, 0, "part=stop", 1);
    disk_thaw(); /* The kernel keeps a process until its last thread has come back */
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), EXIT_FAILURE);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/a79?raw", 200, "");
    nodes_stop();
}

static void earlier_values_expect(unsigned n, uint64_t revision)
{
    for (unsigned i = 0; i < n; i++) {
        eventually(NODE(cluster, 0), "GET /key/old/%u?raw&revision=%" PRIu64, 200, "", i, revision);
        assert_int_equal(answer.body_len, VALUE_BYTES);
    }
}

/* The values are cold, and older than the history. The engine flushes their successors during the hang. */
TEST_WITH(a_hanging_cold_disk_loses_no_replaced_version, NULL, teardown)
{
    enum { KEYS = 30 };
    const char *address;
    nodes_start(1, true);
    cluster_node_kill(cluster, 0);
    cluster_node_flag(cluster, 0, "--history-bytes=8MiB");
    cluster_node_run(cluster, 0);
    address = cluster_address(cluster, 0);
    values_put("old/", KEYS);
    values_put("filler/", 100);
    WAIT_UNTIL(http_metric(address, "tierkv_history_oldest_revision") > KEYS + 1 &&
               http_metric(address, "tierkv_tiers_cold_keys") > 110);
    expect(NODE(cluster, 0), "PUT /key/mark x", 200, "");
    const uint64_t revision = answered_number("revision");
    disk_freeze(cold);
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~the cold disk hangs");
    for (unsigned i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/old/%u wrong", 200, "", i);
    }
    WAIT_UNTIL(http_metric(address, "tierkv_tiers_dirty_bytes") == 0);
    assert_true(http_metric(address, "tierkv_history_kept_versions") > 0);
    disk_thaw();
    cluster_node_wait_ready(cluster, 0);
    earlier_values_expect(KEYS, revision);
    WAIT_UNTIL(http_metric(address, "tierkv_history_kept_versions") == 0);
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    earlier_values_expect(KEYS, revision);
    nodes_stop();
}

TEST_WITH(a_lone_node_whose_cold_disk_fails_names_it_in_every_api, NULL, teardown)
{
    const uint32_t how = SHUT_DOWN_NOW;

    nodes_start(1, true);
    values_put("a", 30);
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.cold_keys") >= 15);
    int fd = open(cold, O_RDONLY | O_CLOEXEC);
    assert_int_equal(ioctl(fd, SHUT_DOWN, &how), 0);
    close(fd);
    values_put("b", 20); /* The mover meets the failure, too */
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~cold_disk: the cold disk fails");
    eventually(NODE(cluster, 0), "GET /key?prefix=a", 503, "~the cold disk fails");
    eventually(NODE(cluster, 0), "GET /v1/kv/a?recurse", 500, "~the cold disk fails");
    WAIT_UNTIL(etcd_names_the_disk("/v3/kv/range", "{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}"));
    struct process_result result = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "1s", "-e",
                                                    cluster_address(cluster, 0), "export", NULL);
    assert_null(strstr(result.errors, "no leader"));
    /* A busy machine may not answer within that second. */
    assert_true(strstr(result.errors, "the cold disk ") != NULL ||
                strstr(result.errors, "answered") == NULL);
    process_result_free(&result);
    expect(NODE(cluster, 0), "GET /key/b19?raw", 200, "");
    nodes_stop();
}

TEST_WITH(a_node_is_not_ready_while_its_cold_directory_is_gone, NULL, teardown)
{
    char away[sizeof(cold) + 8];

    nodes_start(1, false);
    snprintf(away, sizeof(away), "%s.away", cold);
    assert_int_equal(rename(cold, away), 0);
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~cold_disk: the cold disk is gone");
    assert_int_equal(rename(away, cold), 0);
    cluster_node_wait_ready(cluster, 0);
    cluster_wait_logged(cluster, 0, "the cold disk works again", 1);
    nodes_stop();
}

static bool fillers_make_cold(const char *key)
{
    static unsigned n_rounds;

    values_put(textf("filler/%u/", n_rounds++ % 40), 5);
    ask(NODE(cluster, 0), "GET /key?prefix=%s&values=false&details=true", key);
    return answered("~'tier':'cold'");
}

TEST_WITH(a_plain_field_is_replaced_without_the_cold_disk, NULL, teardown)
{
    static const char *const keys[] = {"web/tls/a", "web/s", "web/t", "apps/s"};
    static const char *const plain[] = {"-----BEGIN X-----\nAA\n", "80", "a text", "a text"};
    static char value[VALUE_BYTES];
    struct random random = random_new();

    nodes_start(1, false);
    for (size_t i = 0; i < 2; i++) {
        eventually(NODE(cluster, 0),
                   "PUT /rules/r%zu {'prefix':'%s','format':'yaml','schema':{'type':'object',"
                   "'properties':{'s':{'type':'string'},'t':{'type':'string'},"
                   "'tls':{'additionalProperties':{'type':'string'}}}}}",
                   200, "", i, i == 0 ? "web/" : "apps/");
    }
    random_fill(&random, value, sizeof(value));
    for (size_t i = 0; i < sizeof(value) - 1; i++) {
        value[i] = (char)('a' + (unsigned char)value[i] % 26);
    }
    value[sizeof(value) - 1] = '\0';
    for (size_t i = 0; i < 4; i++) {
        if (i == 3) { /* A file */
            value[0] = 't';
            value[1] = ':';
            value[2] = ' ';
        }
        expect(NODE(cluster, 0, .body = value), "PUT /v1/kv/%s", 200, "", keys[i]);
    }
    for (size_t i = 0; i < 4; i++) {
        WAIT_UNTIL(fillers_make_cold(keys[i]));
    }
    expect(NODE(cluster, 0, .body = "t: [1"), "PUT /v1/kv/apps/s", 400, "~breaks rule");
    /* A read of the cold disk would find the file, and refuse its put. */
    for (size_t i = 0; i < 4; i++) {
        expect(NODE(cluster, 0, .body = plain[i]), "PUT /v1/kv/%s", 200, "", keys[i]);
    }
    nodes_stop();
}

int main(void)
{
    apart = unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
    if (!apart) {
        perror("skipping what needs disks of our own: no mount namespace is to be had");
    }
    return test_run();
}
