/* Snapshots of data_dir and cold_dir that were taken apart bring the keys back, by
 * --force-new-cluster. A value is that of the data snapshot or damaged, and no file loses bytes. */
#include "base/file.h"
#include "lib/expect.h"
#include "lib/folder_copy.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "node/directory/datadir.h"
#include "node/directory/set_aside.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#define KEYS        160
#define VALUE_BYTES (32 << 10)
#define SECRET      "a-password-that-was-erased"

enum order { DATA_FIRST, COLD_FIRST };

/* The seed of each key's value; 0 if the key is absent. */
struct model {
    uint64_t seeds[KEYS];
};

/* The node's data directory with a suffix. Valid for the next three calls. */
static const char *path_of(const struct cluster *cluster, size_t node, const char *suffix)
{
    static char paths[4][512];
    static unsigned next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof(paths[0]), "%s%s", cluster_directory(cluster, node), suffix);
    return path;
}

/* Runs a shell script, whose $0 is the node's data directory. It must succeed. */
static void shell(const struct cluster *cluster, size_t node, const char *script)
{
    struct process_result result =
        process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", script, path_of(cluster, node, ""), NULL);
    if (result.status != 0) {
        fail_msg("%s: %s%s", script, result.output, result.errors);
    }
    process_result_free(&result);
}

static struct cluster *start(size_t n)
{
    struct cluster *cluster = cluster_new(
        n, (const char *[]){"--heartbeat=50ms", CLUSTER_HASTY, "--memory-bytes=256MiB",
                            "--hot-bytes=1MiB", "--warm-bytes=1MiB", "--cold-segment-bytes=1MiB",
                            "--flush-interval=10ms", "--history-bytes=16MiB", NULL});
    for (size_t i = 0; i < n; i++) {
        cluster_node_flag(cluster, i, textf("--cold-dir=%s", path_of(cluster, i, ".cold")));
    }
    cluster_restart(cluster);
    return cluster;
}

static void put(const struct cluster *cluster, struct model *model, unsigned key, uint64_t seed)
{
    char value[VALUE_BYTES];
    random_text(seed, value, sizeof(value));
    eventually(NODE(cluster, 0, .follow = true, .body = value), "PUT /key/k/%u", 200, "", key);
    model->seeds[key] = seed;
}

static void fill(const struct cluster *cluster, struct model *model, struct random *random)
{
    for (unsigned key = 0; key < KEYS; key++) {
        put(cluster, model, key, random_next(random) | 1);
    }
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.cold_segments") >= 2);
}

/* Writes, deletes and reads, so that values are demoted and promoted, and segments compacted. */
static void load(const struct cluster *cluster, struct model *model, struct random *random,
                 uint64_t n)
{
    for (uint64_t i = 0; i < n; i++) {
        const unsigned key = (unsigned)random_below(random, KEYS);
        if (random_below(random, 10) > 0 || model->seeds[key] == 0) {
            put(cluster, model, key, random_next(random) | 1);
        } else {
            expect(NODE(cluster, 0), "DELETE /key/k/%u", 200, "", key);
            model->seeds[key] = 0;
        }
        (void)ask(NODE(cluster, 0), "GET /key/k/%u", (unsigned)random_below(random, KEYS / 8));
    }
}

/* Copies a directory of the running node as it is at one moment. `suffix` is "" or ".cold". */
static void snapshot(struct cluster *cluster, size_t node, const char *suffix)
{
    cluster_node_signal(cluster, node, SIGSTOP);
    assert_true(waitpid(cluster_node_pid(cluster, node), NULL, WUNTRACED) > 0);
    folder_copy(path_of(cluster, node, suffix), path_of(cluster, node, textf("%s.saved", suffix)));
    cluster_node_signal(cluster, node, SIGCONT);
}

static void snapshots_restore(const struct cluster *cluster, size_t node)
{
    shell(cluster, node, "for d in $0 $0.cold; do rm -rf $d; cp -a $d.saved $d; done");
}

static void snapshots_remove(const struct cluster *cluster)
{
    shell(cluster, 0, "rm -r $0.saved $0.cold.saved");
}

static void expect_refusal(struct cluster *cluster, size_t node, const char *text)
{
    const size_t before = cluster_logged(cluster, node, text);
    cluster_node_start(cluster, node);
    assert_int_equal(cluster_node_wait_exit(cluster, node, WAIT_MS_MAX), 1);
    assert_true(cluster_logged(cluster, node, text) > before);
}

static void force(struct cluster *cluster)
{
    cluster_node_flag(cluster, 0, "--force-new-cluster");
    cluster_node_run(cluster, 0);
    cluster_node_drop_flags(cluster, 0, "--force-new-cluster");
}

/* Checks each key against the model, and returns the number of damaged ones. */
static unsigned keys_check(const struct cluster *cluster, size_t node, const struct model *model)
{
    char value[VALUE_BYTES];
    unsigned n_damaged = 0;
    for (unsigned key = 0; key < KEYS; key++) {
        WAIT_UNTIL(ask(NODE(cluster, node, .follow = true), "GET /key/k/%u?raw", key) != 503);
        random_text(model->seeds[key], value, sizeof(value));
        if (model->seeds[key] == 0) {
            assert_int_equal(answer.status, 404);
        } else if (answer.status == 200) {
            assert_true(strcmp(answer.body, value) == 0);
        } else {
            if (answer.status != 500 || !answered("~corrupt")) {
                fail_msg("k/%u: %ld %s", key, answer.status, answer.body);
            }
            n_damaged++;
        }
    }
    return n_damaged;
}

/* Returns the lost bytes that the node has logged after `offset`, or 0. */
static uint64_t loss_logged(const struct cluster *cluster, size_t offset)
{
    char *log = cluster_log(cluster, 0);
    const char *line = strstr(log + offset, "cold_dir lacks values");
    const uint64_t bytes =
        line == NULL ? 0
                     : strtoull(strstr(line, "about_bytes=") + strlen("about_bytes="), NULL, 10);
    free(log);
    return bytes;
}

static size_t log_bytes(const struct cluster *cluster)
{
    char *log = cluster_log(cluster, 0);
    const size_t n = strlen(log);
    free(log);
    return n;
}

/* ---- Setting aside in this process, where no engine compacts the files afterwards ---- */

struct interruption {
    uint64_t operations_left;
    bool is_crash; /* Otherwise the disk is full from then on */
};

static int interrupt(void *context, const struct file_op *op)
{
    struct interruption *interruption = context;
    const bool writes = op->kind != FILE_READ && op->kind != FILE_UNLINK &&
                        (op->kind != FILE_OPEN || (op->flags & O_CREAT) != 0);
    if (!writes) {
        return 0;
    }
    if (interruption->operations_left > 0) {
        interruption->operations_left--;
        return 0;
    }
    if (interruption->is_crash) {
        _exit(1);
    }
    return ENOSPC;
}

/* Does the node's work in a child process. Returns whether it came to its end. */
static bool set_aside_try(const struct cluster *cluster, struct interruption interruption)
{
    const pid_t pid = fork();
    if (pid == 0) {
        char text[2048];
        struct datadir datadir;
        const struct file_faults faults = {.context = &interruption, .before = interrupt};
        dup2(open("/dev/null", O_WRONLY), STDERR_FILENO);
        file_faults_set(&faults);
        _exit(datadir_open_forced(path_of(cluster, 0, ""), path_of(cluster, 0, ".cold"), &datadir,
                                  text, sizeof(text)) != 0 ||
              set_aside_segments(&datadir, 256u << 20, text, sizeof(text)) != TIERS_FOUND_NOTHING);
    }
    const int status = process_wait(pid, WAIT_MS_MAX);
    assert_in_range(status, 0, 1);
    return status == 0;
}

/* Each segment and volume of the cold snapshot must be set aside, or stay with all its bytes. The
 * ends of a segment are put back at the offsets in their names. */
static void expect_no_byte_deleted(const struct cluster *cluster)
{
    shell(cluster, 0,
          "cd $0.cold.saved\n"
          "for file in $(find . -name '*.seg' -o -name '*.history' | grep -v set-aside); do\n"
          "    name=${file##*/}; is_found=false\n"
          "    for copy in $0.cold/set-aside.*/$file $0.cold/set-aside.*/$name; do\n"
          "        if cmp -s $file $copy; then is_found=true; fi\n"
          "    done\n"
          "    if $is_found; then continue; fi\n"
          "    cp $0.cold/$file $0.joined\n"
          "    for end in $0.cold/set-aside.*/$name.from-*; do\n"
          "        [ ! -e $end ] || dd if=$end of=$0.joined bs=64k seek=${end##*-} \\\n"
          "            oflag=seek_bytes conv=notrunc status=none\n"
          "    done\n"
          "    cmp -n $(stat -c %s $file) $file $0.joined\n"
          "done");
}

static void set_aside_with_interruptions(const struct cluster *cluster, struct random *random)
{
    struct interruption interruption = {0};
    do {
        assert_true(interruption.operations_left < 1000);
        interruption.operations_left += 1 + random_below(random, 3);
        interruption.is_crash = random_below(random, 2) == 0;
    } while (!set_aside_try(cluster, interruption));
    expect_no_byte_deleted(cluster);
}

/* ---- The tests ---- */

/* One cluster goes through all rounds, so it is also recovered again and again. */
TEST_WITH(keys_are_those_of_the_data_snapshot_or_damaged, NULL, cluster_teardown)
{
    static const uint64_t distances_max[] = {1, 400, 30};
    struct random random = random_new();
    struct cluster *cluster = start(1);
    struct model model, saved;
    for (uint64_t round = 0; round < environment_number("TIERKV_ROUNDS", 6); round++) {
        const enum order order = round % 2;
        const uint64_t distance_max = distances_max[round / 2 % 3];
        const uint64_t distance = distance_max - random_below(&random, distance_max / 2 + 1);
        fill(cluster, &model, &random);
        load(cluster, &model, &random, random_below(&random, 60));
        snapshot(cluster, 0, order == DATA_FIRST ? "" : ".cold");
        saved = model;
        const bool crashes = random_below(&random, 4) == 0;
        if (crashes) {
            cluster_node_kill(cluster, 0);
            cluster_node_run(cluster, 0);
        }
        load(cluster, &model, &random, distance);
        snapshot(cluster, 0, order == DATA_FIRST ? ".cold" : "");
        if (order == DATA_FIRST) {
            model = saved;
        }
        cluster_node_kill(cluster, 0);

        snapshots_restore(cluster, 0);
        set_aside_with_interruptions(cluster, &random);
        const bool is_prepared = random_below(&random, 3) == 0;
        if (!is_prepared) {
            snapshots_restore(cluster, 0);
        }
        const size_t offset = log_bytes(cluster);
        force(cluster);
        const unsigned n_damaged = keys_check(cluster, 0, &model);
        print_message("%s first, %u writes apart: %u keys are damaged\n",
                      order == DATA_FIRST ? "data" : "cold", (unsigned)distance, n_damaged);
        cluster_node_stop(cluster, 0);
        /* The log must own up to the damage. A stored value has at least half its size, and one may
         * lie across the end of a file. After a crash, a segment's id may have been used twice. */
        assert_true(is_prepared || crashes ||
                    n_damaged * (VALUE_BYTES / 2) <=
                        loss_logged(cluster, offset) + VALUE_BYTES / 2);

        cluster_node_run(cluster, 0);
        assert_true(keys_check(cluster, 0, &model) <= n_damaged);
        snapshots_remove(cluster);
    }
    fill(cluster, &model, &random);
    assert_int_equal(keys_check(cluster, 0, &model), 0);
    cluster_stop(cluster);
}

static void erasure_await(const struct cluster *cluster)
{
    eventually(NODE(cluster, 0), "GET /status", 200, "{'erasures_pending':0}");
}

TEST_WITH(an_erased_value_does_not_return_with_an_older_cold_snapshot, NULL, cluster_teardown)
{
    struct random random = random_new();
    struct cluster *cluster = start(1);
    struct model model;
    expect(NODE(cluster, 0), "PUT /key/secret " SECRET, 200, "");
    fill(cluster, &model, &random);
    eventually(NODE(cluster, 0), "GET /history/secret", 200, "~" SECRET);
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    snapshot(cluster, 0, ".cold");
    shell(cluster, 0, "grep -rq " SECRET " $0.cold.saved");
    expect(NODE(cluster, 0), "PUT /key/secret another", 200, "");
    expect(NODE(cluster, 0), "DELETE /history/secret", 200, "");
    cluster_wait_logged(cluster, 0, "erased versions have left the files", 1);
    snapshot(cluster, 0, "");
    cluster_node_kill(cluster, 0);

    snapshots_restore(cluster, 0);
    force(cluster);
    (void)ask(NODE(cluster, 0), "GET /history/secret");
    assert_null(strstr(answer.body, SECRET));
    erasure_await(cluster);
    (void)keys_check(cluster, 0, &model);
    cluster_node_stop(cluster, 0);
    shell(cluster, 0,
          "if grep -r --exclude-dir='set-aside.*' " SECRET " $0 $0.cold; then exit 1; fi");
    cluster_stop(cluster);
}

static void erase_expect(const struct cluster *cluster, int status, const char *text)
{
    struct process_result result = process_run_list(
        WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_endpoints(cluster), "erase", "a", "--wait", NULL);
    if (result.status != status || strstr(result.errors, text) == NULL) {
        fail_msg("status %d: %s", result.status, result.errors);
    }
    process_result_free(&result);
}

TEST_WITH(an_erasure_fails_while_a_member_keeps_old_data, NULL, cluster_teardown)
{
    struct cluster *cluster = start(2);
    eventually(NODE(cluster, 0, .follow = true), "PUT /key/a 1", 200, "");
    cluster_node_stop(cluster, 1);
    shell(cluster, 1,
          "mkdir $0.cold/set-aside.1 $0.cold/kept.17; cd $0/state/*/warm; touch data.mdb.damaged");
    cluster_node_run(cluster, 1);
    erase_expect(cluster, 6, "n1.cold/set-aside.1\n");
    expect(NODE(cluster, 1), "GET /status", 200, "~.cold/kept.17");
    assert_true(answered("~warm/data.mdb.damaged"));
    shell(cluster, 1, "rm -r $0.cold/set-aside.1 $0.cold/kept.17 $0/state/*/warm/*.damaged");
    WAIT_UNTIL(!says(NODE(cluster, 1), "GET /status", 200, "~leftovers"));
    erase_expect(cluster, 0, "");
    cluster_stop(cluster);
}

/* Takes snapshots of all nodes with a restart between, so that no pair passes as one. */
static void snapshots_of_all_take(struct cluster *cluster, size_t n)
{
    cluster_expect_agreement(cluster);
    for (size_t i = 0; i < n; i++) {
        snapshot(cluster, i, "");
    }
    cluster_kill(cluster);
    cluster_restart(cluster);
    eventually(NODE(cluster, 0, .follow = true), "PUT /key/later 1", 200, "");
    for (size_t i = 0; i < n; i++) {
        eventually(NODE(cluster, i), "GET /history/later?level=stale", 200, "");
        snapshot(cluster, i, ".cold");
    }
}

TEST_WITH(the_other_members_rejoin_although_values_are_lost, NULL, cluster_teardown)
{
    struct random random = random_new();
    struct cluster *cluster = start(3);
    struct model model;
    fill(cluster, &model, &random);
    snapshots_of_all_take(cluster, 3);
    cluster_kill(cluster);
    for (size_t i = 0; i < 3; i++) {
        snapshots_restore(cluster, i);
        cluster_node_flag(cluster, i, textf("--join=%s", cluster_endpoints(cluster)));
        cluster_node_flag(cluster, i, "--rejoin");
    }
    /* After a state transfer between the snapshots, the cold folder has another number. */
    shell(cluster, 0,
          "cd $0.cold; old=$(ls -d [0-9]*); mv $old 77; sed -i 3s/.*/77/ 77/tierkv-owner");
    shell(cluster, 2, "rm -r $0 $0.cold");
    force(cluster);
    shell(cluster, 0, "ls $0.cold/set-aside.1/77/*.seg");
    const unsigned n_damaged = keys_check(cluster, 0, &model);
    assert_true(n_damaged > 0);
    cluster_restart(cluster);
    cluster_expect_agreement(cluster);

    struct process_result backup =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_endpoints(cluster), "backup",
                         "--skip-damaged", "--history", path_of(cluster, 0, ".backup"), NULL);
    assert_int_equal(backup.status, 0);
    process_result_free(&backup);
    fill(cluster, &model, &random);
    assert_int_equal(keys_check(cluster, 0, &model), 0);
    eventually(NODE(cluster, 0, .follow = true), "GET /history/k/0", 200, "");
    expect(NODE(cluster, 0, .follow = true), "DELETE /history?prefix=k/", 200, "");
    erasure_await(cluster);
    for (size_t i = 0; i < 3; i++) {
        eventually(NODE(cluster, i), "GET /status", 200, "{'damage':{'values':0,'segments':0}}");
    }
    cluster_stop(cluster);
}

TEST_WITH(a_refused_recovery_does_not_let_the_old_copy_vote, NULL, cluster_teardown)
{
    struct cluster *cluster = start(3);
    snapshots_of_all_take(cluster, 3);
    cluster_node_kill(cluster, 0);
    snapshots_restore(cluster, 0);
    expect_refusal(cluster, 0, "start one node with --force-new-cluster");
    cluster_node_flag(cluster, 0, "--force-new-cluster");
    expect_refusal(cluster, 0, "still answers at");
    cluster_node_drop_flags(cluster, 0, "--force-new-cluster");
    expect_refusal(cluster, 0, "has not formed its new cluster");

    cluster_node_flag(cluster, 0, textf("--join=%s", cluster_endpoints(cluster)));
    cluster_node_flag(cluster, 0, "--rejoin");
    cluster_node_run(cluster, 0);
    cluster_node_drop_flags(cluster, 0, "--rejoin");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    cluster_stop(cluster);
}

TEST_WITH(a_foreign_or_unmounted_cold_directory_is_still_refused, NULL, cluster_teardown)
{
    struct cluster *cluster = start(2);
    eventually(NODE(cluster, 0, .follow = true), "PUT /key/a 1", 200, "");
    cluster_kill(cluster);
    cluster_node_flag(cluster, 0, "--force-new-cluster");
    shell(cluster, 0, "mv $0.cold $0.own; mkdir $0.cold");
    expect_refusal(cluster, 0, "is its disk mounted?");
    shell(cluster, 0, "test $(ls $0.cold) = lock; rm -r $0.cold; cp -a ${0%0}1.cold $0.cold");
    expect_refusal(cluster, 0, "belongs to another data directory");
    shell(cluster, 0, "diff -r ${0%0}1.cold $0.cold; rm -r $0.cold; mv $0.own $0.cold");
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/a", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(snapshots_from_just_after_a_recovery_need_one_start_without_the_setting, NULL,
          cluster_teardown)
{
    struct cluster *cluster = start(1);
    expect(NODE(cluster, 0), "PUT /key/a 1", 200, "");
    cluster_node_stop(cluster, 0);
    force(cluster);
    expect(NODE(cluster, 0), "PUT /key/a 2", 200, "");
    snapshot(cluster, 0, "");
    expect(NODE(cluster, 0), "PUT /key/later 1", 200, "");
    eventually(NODE(cluster, 0), "GET /history/later", 200, "");
    cluster_node_stop(cluster, 0); /* The history reaches its disk at the latest now */
    cluster_node_run(cluster, 0);
    snapshot(cluster, 0, ".cold");
    cluster_node_kill(cluster, 0);
    snapshots_restore(cluster, 0);
    cluster_node_flag(cluster, 0, "--force-new-cluster");
    expect_refusal(cluster, 0, "force_new_cluster is ignored");
    cluster_node_drop_flags(cluster, 0, "--force-new-cluster");
    expect_refusal(cluster, 0, "not from the same time");
    force(cluster);
    expect(NODE(cluster, 0), "GET /key/a?raw", 200, "=2");
    expect(NODE(cluster, 0), "GET /key/later", 404, "");
    shell(cluster, 0, "diff -r $0.cold.saved/history $0.cold/set-aside.1/history");
    cluster_stop(cluster);
}
