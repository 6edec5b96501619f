/* A backup or a restore that is killed begins again, and is never half done. */
#include "integration/backup/backup_fixture.h"

#include "lib/http.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "lib/wire.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

/* The kernel kills `tierkv backup` in the middle, at a limit on the size of files. Returns what it has written. */
static off_t backup_interrupt(const struct cluster *cluster)
{
    char partial[sizeof(file) + 16];
    snprintf(partial, sizeof(partial), "%s.partial", file);
    signal(SIGXFSZ, SIG_DFL);
    struct process_result result = process_run_list(
        WAIT_MS_MAX, "/usr/bin/prlimit", "--core=0", "--fsize=6000000", TIERKV_PATH, "-t", "60s",
        "-e", cluster_endpoints(cluster), "backup", file, NULL);
    assert_int_equal(result.status, 128 + SIGXFSZ);
    process_result_free(&result);
    assert_int_equal(size_of(file), 0);
    return size_of(partial);
}

/* Each snapshot has a thread. */
static bool has_snapshot(const struct cluster *cluster)
{
    char pattern[64];
    glob_t names;
    bool has = false;
    snprintf(pattern, sizeof(pattern), "/proc/%d/task/*/comm", cluster_node_pid(cluster, 0));
    assert_int_equal(glob(pattern, 0, NULL, &names), 0);
    for (size_t i = 0; i < names.gl_pathc && !has; i++) {
        char name[32];
        FILE *in = fopen(names.gl_pathv[i], "re");
        if (in != NULL) {
            has = fgets(name, sizeof(name), in) != NULL && strstr(name, "backup") != NULL;
            fclose(in);
        }
    }
    globfree(&names);
    return has;
}

BACKUP_TEST(the_run_after_an_interrupted_one_has_the_writes_since_then)
{
    static const char *const flags[] = {"--warm-bytes=4MiB", NULL}; /* Cold values, too */
    struct cluster *cluster = cluster_start(1, flags);
    fill(cluster);
    uint64_t revision = cluster_status_number(cluster, 0, "revision");
    off_t written = backup_interrupt(cluster);
    assert_true(written < 30 << 20);
    assert_true(has_snapshot(cluster));
    TIERKV(0, "revision", cluster, "put", "later", "x");
    TIERKV(0, "revision", cluster, "backup", file);
    assert_true(revision_of_backup(cluster) > revision);
    struct cluster *restored = cluster_restore(1);
    TIERKV(0, "", restored, "get", "large/29", "-o", "json");
    TIERKV(0, "x", restored, "get", "later");
    cluster_stop(restored);
    cluster_stop(cluster);
}

/* Passes connections on to the node, until they have carried `bytes_max` or `file` is complete. Then
 * breaks them all. */
static void connections_pass(int listener, const struct cluster *cluster, size_t bytes_max)
{
    enum { ENDS_MAX = 32, LOOK_MS = 20 };
    static char bytes[65536];
    /* After the listener come pairs of a client's end and the node's end. */
    struct pollfd ends[1 + ENDS_MAX] = {{.fd = listener, .events = POLLIN}};
    size_t n_ends = 1, total = 0;
    for (unsigned idle_ms = 0; total < bytes_max && size_of(file) == 0;) {
        idle_ms += poll(ends, n_ends, LOOK_MS) == 0 ? LOOK_MS : 0;
        assert_true(idle_ms < WAIT_MS_MAX);
        for (size_t from = 1; from < n_ends; from++) {
            const size_t to = from % 2 == 1 ? from + 1 : from - 1;
            if (ends[from].revents == 0 || ends[from].fd < 0) {
                continue;
            }
            const ssize_t n = read(ends[from].fd, bytes, sizeof(bytes));
            if (n > 0 && wire_write(ends[to].fd, bytes, (size_t)n)) {
                total += (size_t)n;
                continue;
            }
            close(ends[from].fd);
            close(ends[to].fd);
            ends[from].fd = ends[to].fd = -1;
        }
        if (ends[0].revents != 0) {
            assert_true(n_ends < ENDS_MAX);
            ends[n_ends++] = (struct pollfd){.fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC),
                                             .events = POLLIN};
            ends[n_ends++] =
                (struct pollfd){.fd = wire_connect(cluster_address(cluster, 0)), .events = POLLIN};
        }
    }
    for (size_t i = 1; i < n_ends; i++) {
        if (ends[i].fd >= 0) {
            close(ends[i].fd);
        }
    }
}

BACKUP_TEST(a_broken_download_goes_on_or_begins_again_if_its_snapshot_is_gone)
{
    for (int is_gone = 0; is_gone <= 1; is_gone++) {
        const char *const flags[] = {is_gone ? "--backup-keep=0" : "--backup-keep=5m", NULL};
        struct cluster *cluster = cluster_start(1, flags);
        struct sockaddr_in place = {.sin_family = AF_INET,
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        socklen_t size = sizeof(place);
        char address[32], log[sizeof(file) + 16];
        const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(bind(listener, (struct sockaddr *)&place, size), 0);
        assert_int_equal(listen(listener, 1), 0);
        assert_int_equal(getsockname(listener, (struct sockaddr *)&place, &size), 0);
        snprintf(address, sizeof(address), "127.0.0.1:%d", ntohs(place.sin_port));
        snprintf(log, sizeof(log), "%s.log", file);
        fill(cluster);
        const uint64_t revision = cluster_status_number(cluster, 0, "revision");

        const pid_t pid = process_start(
            (const char *const[]){TIERKV_PATH, "-t", "60s", "-e", address, "backup", file, NULL},
            log);
        connections_pass(listener, cluster, 3 << 20);
        TIERKV(0, "revision", cluster, "put", "later", "x");
        WAIT_UNTIL(!is_gone || !has_snapshot(cluster));
        connections_pass(listener, cluster, SIZE_MAX);
        assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
        assert_int_equal(revision_of_backup(cluster), revision + (uint64_t)is_gone);
        assert_int_equal(unlink(file), 0);
        close(listener);
        cluster_stop(cluster);
    }
}

BACKUP_TEST(a_client_that_vanishes_does_not_keep_others_out)
{
    struct cluster *cluster = cluster_start(1, NULL);
    fill(cluster);
    for (int i = 0; i < 4; i++) {
        char partial[sizeof(file) + 16];
        backup_interrupt(cluster);
        snprintf(partial, sizeof(partial), "%s.partial", file);
        assert_int_equal(unlink(partial), 0);
    }
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);
}

static pid_t restore_start(const char *source)
{
    char restore[sizeof(file) + 32], log[sizeof(file) + 16];
    snprintf(restore, sizeof(restore), "--restore=%s", source);
    snprintf(log, sizeof(log), "%s.log", directory);
    return process_start(
        (const char *const[]){TIERKVD_PATH, "--data-dir", directory, "--http-listen=127.0.0.1:0",
                              "--raft-listen=127.0.0.1:0", "--node-id=n0", restore, NULL},
        log);
}

static void restore_kill(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 128 + SIGKILL);
}

/* The node cannot finish first: it reads from a pipe that gets only half of the backup. */
static void restore_kill_halfway(void)
{
    char path[sizeof(file) + 16], output[sizeof(path) + 8], input[sizeof(file) + 8], count[32];
    snprintf(path, sizeof(path), "%s.pipe", file);
    snprintf(input, sizeof(input), "if=%s", file);
    snprintf(output, sizeof(output), "of=%s", path);
    snprintf(count, sizeof(count), "count=%d", (int)(size_of(file) >> 20) / 2);
    assert_int_equal(mkfifo(path, 0600), 0);
    const int held = open(path, O_RDWR | O_CLOEXEC); /* So the node sees no end */
    assert_true(held >= 0);
    const pid_t pid = restore_start(path);
    command_expect(0, "", (const char *const[]){"/bin/dd", input, output, "bs=1M", count, NULL});
    restore_kill(pid);
    close(held);
}

BACKUP_TEST(a_restore_that_is_killed_begins_again_and_is_never_half)
{
    struct cluster *cluster = cluster_start(1, NULL);
    struct random random = random_new();
    char mark[sizeof(directory) + 16], restore[sizeof(file) + 16];
    fill(cluster);
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);
    snprintf(mark, sizeof(mark), "%s/restore", directory);
    snprintf(restore, sizeof(restore), "--restore=%s", file);
    restore_kill_halfway();
    REFUSED("its restore was interrupted", "--heartbeat=100ms");
    for (int i = 0; i < 24; i++) { /* Every moment must be right */
        const pid_t pid = restore_start(file);
        usleep((useconds_t)random_below(&random, i % 2 == 0 ? 150000 : 1000));
        restore_kill(pid);
        size_t n = 0;
        char *text = size_of(mark) > 0 ? whole_file_read(mark, &n) : NULL;
        if (text != NULL && strstr(text, "begun") != NULL) {
            REFUSED("its restore was interrupted", "--heartbeat=100ms");
        }
        free(text);
    }
    struct cluster *restored = cluster_new(1, NULL);
    char flag[sizeof(directory) + 32];
    snprintf(flag, sizeof(flag), "--data-dir=%s", directory);
    cluster_node_flag(restored, 0, flag);
    cluster_node_flag(restored, 0, restore);
    cluster_node_run(restored, 0);
    for (int i = 0; i < 30; i++) {
        char key[32];
        snprintf(key, sizeof(key), "large/%d", i);
        TIERKV(0, "", restored, "get", key, "-o", "json");
    }
    cluster_stop(restored);
}

/* Whether the process takes less than a twentieth of a core for a while. */
static bool rests(pid_t pid)
{
    clockid_t clock;
    struct timespec before, after;
    assert_int_equal(clock_getcpuclockid(pid, &clock), 0);
    assert_int_equal(clock_gettime(clock, &before), 0);
    usleep(400000);
    assert_int_equal(clock_gettime(clock, &after), 0);
    return (after.tv_sec - before.tv_sec) * 1000 + (after.tv_nsec - before.tv_nsec) / 1000000 < 20;
}

BACKUP_TEST(a_node_rests_while_its_client_does_not_read_and_then_goes_on)
{
    static const char request[] =
        "GET /backup HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n";
    static char bytes[65536];
    struct cluster *cluster = cluster_start(1, NULL);
    fill(cluster);
    const int fd = wire_connect(cluster_address(cluster, 0));
    assert_true(wire_write(fd, request, strlen(request)));
    size_t total = 0;
    bool has_paused = false;
    for (ssize_t n; (n = read(fd, bytes, sizeof(bytes))) != 0; total += (size_t)n) {
        assert_true(n > 0);
        if (total > 1 << 20 && !has_paused) {
            WAIT_UNTIL(rests(cluster_node_pid(cluster, 0)));
            has_paused = true;
        }
    }
    assert_in_range(total, 30 << 20, 32 << 20);
    close(fd);
    cluster_stop(cluster);
}
