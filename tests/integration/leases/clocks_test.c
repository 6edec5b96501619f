/* Times to live while wall clocks are wrong, are set, and are corrected. Each node is a machine of its own. */
#include "lib/expect.h"
#include "lib/leader.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HOUR_S  INT64_C(3600)
#define MONTH_S (720 * HOUR_S)
/* Of the key "long". */
#define LONG_MS 1800000
/* How far a key's expires_ms may be from the truth. */
#define OFF_MS 5000

static struct cluster *cluster;
static unsigned boots[CLUSTER_NODES_MAX];
static uint64_t long_from_ms, long_to_ms; /* When that key was written, by the right clock */

static void clock_set(size_t node, int64_t ahead_s)
{
    char path[512];

    snprintf(path, sizeof(path), "%s/clock%zu", cluster_folder(cluster), node);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, &ahead_s, sizeof(ahead_s), 0), sizeof(ahead_s));
    assert_int_equal(close(fd), 0);
    assert_int_equal(setenv("CLOCK_FILE", path, 1), 0);
}

static void node_start(size_t node, int64_t ahead_s, bool reboots)
{
    static unsigned n_boots;
    char number[16];

    boots[node] = reboots ? ++n_boots : boots[node];
    snprintf(number, sizeof(number), "%u", boots[node]);
    assert_int_equal(setenv("CLOCK_BOOT", number, 1), 0);
    clock_set(node, ahead_s);
    cluster_node_start(cluster, node);
}

static void nodes_start(size_t n, const int64_t *ahead_s)
{
    cluster_use_program(CLOCKS_PATH);
    cluster = cluster_new(n, NULL);
    for (size_t i = 0; i < n; i++) {
        node_start(i, ahead_s[i], true);
        cluster_node_wait_ready(cluster, i);
    }
}

#define LEADER NODE(cluster, cluster_wait_leader(cluster), .follow = true)

static void long_put(void)
{
    long_from_ms = clock_wall_ms();
    eventually(LEADER, "PUT /key/long?ttl=30m x", 200, "");
    long_to_ms = clock_wall_ms();
}

/* Fails the test if the key is gone. */
static bool long_ends_by(const char *path, int64_t ahead_s)
{
    ask(LEADER, "GET %s", path);

    assert_int_not_equal(answer.status, 404);
    const char *found = answer.status == 200 ? strstr(answer.body, "\"expires_ms\":") : NULL;
    const uint64_t written_ms = found != NULL ? strtoull(strchr(found, ':') + 1, NULL, 10) -
                                                    LONG_MS - (uint64_t)(ahead_s * 1000)
                                              : 0;
    return written_ms + OFF_MS >= long_from_ms && written_ms <= long_to_ms + OFF_MS;
}

/* A list is cached. */
static bool long_ends_at(int64_t ahead_s)
{
    return long_ends_by("/key?prefix=long", ahead_s) && long_ends_by("/key/long?meta", ahead_s);
}

/* Returns the time before the key was written. */
static uint64_t short_put(void)
{
    const uint64_t began_ms = clock_now_ms();

    eventually(LEADER, "PUT /key/short?ttl=1s x", 200, "");
    return began_ms;
}

/* The leader ends keys in their order. So it has then judged the long one, too. */
static void expect_only_short_ends(uint64_t began_ms, int64_t ahead_s)
{
    eventually(LEADER, "GET /key/short", 404, "");
    assert_true(clock_now_ms() - began_ms >= 900);
    WAIT_UNTIL(long_ends_at(ahead_s));
}

TEST_WITH(a_leader_with_a_wrong_clock_goes_on_with_the_cluster_s, NULL, cluster_teardown)
{
    nodes_start(3, (const int64_t[]){0, -MONTH_S, MONTH_S});
    long_put();
    eventually(LEADER, "PUT /key/short first", 200, "");
    for (size_t node = 1; node <= 2; node++) {
        const uint64_t began_ms = short_put();
        leader_make(cluster, node);
        expect_only_short_ends(began_ms, 0);
    }

    /* Nobody has kept running, and the last leader's clock is the one that is ahead. */
    const uint64_t began_ms = short_put();
    cluster_kill(cluster);
    node_start(2, MONTH_S, true);
    node_start(0, 0, true);
    leader_make(cluster, 2);
    expect_only_short_ends(began_ms, 0);
    eventually(NODE(cluster, 2), "GET /history/short?level=stale", 200, "~'first'");
    cluster_stop(cluster);
}

TEST_WITH(an_age_across_a_step_of_the_clock_is_refused, NULL, cluster_teardown)
{
    nodes_start(1, (const int64_t[]){0});
    eventually(LEADER, "PUT /key/a old", 200, "");
    expect(LEADER, "GET /revision?at=30m", 200, "{'revision':0}");
    for (int64_t ahead_s = HOUR_S, i = 0; i < 2; ahead_s -= 2 * HOUR_S, i++) {
        const size_t n_steps = (size_t)i + 1;
        clock_set(0, ahead_s);
        cluster_wait_logged(cluster, 0, "step_ms=", n_steps);
        eventually(LEADER, "PUT /key/a new", 200, "");
        const uint64_t revision = answered_number("revision");
        expect(LEADER, "GET /revision?at=30m", 409, "~name a shorter age");
        eventually(LEADER, "GET /key/a?revision=100ms", 200, "~new");
        eventually(LEADER, "GET /revision?at=100ms", 200, textf("{'revision':%d}", (int)revision));
    }
    cluster_node_stop(cluster, 0);
    node_start(0, -HOUR_S, false);
    eventually(LEADER, "GET /revision?at=30m", 409, "~name a shorter age");
    cluster_stop(cluster);
}

static bool history_file_has(const char *text)
{
    static char bytes[1 << 16];
    char path[512];

    snprintf(path, sizeof(path), "%s/n0/cold/history/%016d.history", cluster_folder(cluster), 1);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd >= 0 ? read(fd, bytes, sizeof(bytes)) : 0;
    assert_true(n >= 0 && (fd < 0 || close(fd) == 0));
    return memmem(bytes, (size_t)n, text, strlen(text)) != NULL;
}

/* The history is durable before the state, which has the note of the cluster's time. */
TEST_WITH(a_wrong_clock_ages_no_history_before_the_log_is_replayed, NULL, cluster_teardown)
{
    cluster_use_program(CLOCKS_PATH);
    cluster = cluster_new(1, (const char *const[]){"--flush-interval=10m", NULL});
    node_start(0, 0, true);
    cluster_node_wait_ready(cluster, 0);
    eventually(LEADER, "PUT /key/k first", 200, "");
    eventually(LEADER, "PUT /key/k second", 200, "");
    WAIT_UNTIL(history_file_has("second"));
    cluster_node_kill(cluster, 0);
    node_start(0, MONTH_S, false);
    eventually(NODE(cluster, 0), "GET /history/k", 200, "~'first'");
    cluster_stop(cluster);
}

TEST_WITH(clocks_that_are_corrected_move_no_end, NULL, cluster_teardown)
{
    nodes_start(2, (const int64_t[]){-HOUR_S, -HOUR_S});
    long_put();
    WAIT_UNTIL(long_ends_at(-HOUR_S));
    clock_set(0, 0);
    clock_set(1, 0);
    WAIT_UNTIL(long_ends_at(0));
    long_put();
    const uint64_t began_ms = short_put();
    leader_make(cluster, 1);
    expect_only_short_ends(began_ms, 0);
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_restart_counts_the_time_that_has_really_passed, NULL, cluster_teardown)
{
    nodes_start(1, (const int64_t[]){0});
    long_put();
    const uint64_t began_ms = short_put();
    cluster_node_kill(cluster, 0);
    node_start(0, MONTH_S, false);
    expect_only_short_ends(began_ms, MONTH_S);

    /* After a reboot only the wall clock tells how long the node was down. */
    cluster_node_stop(cluster, 0);
    node_start(0, MONTH_S + HOUR_S, true);
    eventually(LEADER, "GET /key/long", 404, "");
    cluster_stop(cluster);
}

static bool is_acquired(const char *session)
{
    expect(LEADER, "PUT /v1/kv/lock?acquire=%s x", 200, "", session);
    return answered("~true");
}

static void session_create(char ret_id[static 37])
{
    expect(LEADER, "PUT /v1/session/create {'LockDelay':'60s'}", 200, "");
    assert_int_equal(sscanf(answer.body, "{\"ID\":\"%36s", ret_id), 1);
}

TEST_WITH(a_lock_delay_outlasts_a_step_of_the_clock, NULL, cluster_teardown)
{
    char first[37], second[37];

    nodes_start(1, (const int64_t[]){0});
    long_put();
    session_create(first);
    session_create(second);
    assert_true(is_acquired(first));
    expect(LEADER, "PUT /v1/session/destroy/%s", 200, "", first);
    clock_set(0, HOUR_S);
    assert_false(is_acquired(second));
    WAIT_UNTIL(long_ends_at(HOUR_S));
    assert_false(is_acquired(second));
    cluster_stop(cluster);
}

TEST_WITH(a_thread_that_is_held_up_sees_no_step_of_the_clock, NULL, cluster_teardown)
{
    assert_int_equal(setenv("CLOCK_STALL", "", 1), 0);
    nodes_start(1, (const int64_t[]){0});
    assert_int_equal(unsetenv("CLOCK_STALL"), 0);
    cluster_wait_logged(cluster, 0, "stalled", 8);
    assert_int_equal(cluster_logged(cluster, 0, "clocks differ"), 0);
    cluster_stop(cluster);
}
