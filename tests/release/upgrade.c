/* Upgrades clusters of a former release under load. tests/release/upgrade builds that release, and starts this program
 * with the path of its tierkvd. For the last release but one, it adds that of the previous release. TIERKV_SEED repeats
 * a run.
 *
 * Only the previous release may share a cluster with the present program, so only it is upgraded node by node. Any
 * release is upgraded by stopping all nodes. An older release and the present program refuse each other, and no node
 * loses anything by that. */
#include "base/cluster_version_table.h"
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/load.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "tierkv/version.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREVIOUS_RELEASE "0.9.0"
#define PEER_REFUSAL     "it runs an earlier release"
#define NODES            3
#define START_KILLS      20

/* A small log in memory, so that the logs on disk begin after a snapshot. */
static const char *const flags[] = {"--election-timeout=500ms",  "--heartbeat=50ms",
                                    "--hot-bytes=4MiB",          "--warm-bytes=4MiB",
                                    "--flush-interval=1s",       "--log-cache-bytes=1MiB",
                                    "--cold-segment-bytes=1MiB", NULL};

static const char *former_program, *previous_program;
static char former_release[32];

static bool former_is(const char *release)
{
    return strcmp(former_release, release) == 0;
}

/* ---- A cluster under load ---- */

enum program { FORMER, PREVIOUS, PRESENT };

struct story {
    struct cluster *cluster;
    struct load *load;
    struct random random;
    enum program programs[NODES]; /* Of each node's last start */
};

static void start(struct story *story, size_t node, enum program program)
{
    story->programs[node] = program;
    const char *const paths[] = {
        [FORMER] = former_program, [PREVIOUS] = previous_program, [PRESENT] = NULL};
    cluster_use_program(paths[program]);
    cluster_node_start(story->cluster, node);
}

static void run(struct story *story, size_t node, enum program program)
{
    start(story, node, program);
    cluster_node_wait_ready(story->cluster, node);
}

static void writes_pass(struct story *story)
{
    load_wait(story->load, 50 + random_below(&story->random, 500), WAIT_MS_MAX);
}

/* How often the text is in the leader's list of members. */
static size_t members_with(struct cluster *cluster, const char *text)
{
    const char *leader = cluster_address(cluster, cluster_wait_leader(cluster));
    struct http_answer answer;
    size_t n = 0;

    http_run(&(struct http_request){.address = leader, .path = "/members"}, &answer);
    assert_int_equal(answer.status, 200);
    for (const char *at = answer.body; (at = strstr(at, text)) != NULL; at++) {
        n++;
    }
    http_free(&answer);
    return n;
}

/* Three voters of the former release, to which clients write. */
static struct story story_begin(void)
{
    const uint64_t seed = random_seed();
    struct story story = {.programs = {FORMER, FORMER, FORMER}};

    random_init(&story.random, seed);
    cluster_use_program(former_program);
    story.cluster = cluster_start(NODES, flags);
    WAIT_UNTIL(members_with(story.cluster, "\"voter\"") == NODES);
    story.load = load_start(&(struct load_options){.endpoints = cluster_endpoints(story.cluster),
                                                   .n_threads = 6,
                                                   .n_keys = 200,
                                                   .value_bytes = 4096,
                                                   .timeout_ms = 15000,
                                                   .seed = seed});
    load_wait(story.load, 2000, WAIT_MS_MAX);
    return story;
}

/* Each running node has every acknowledged write, at each read level. */
static void expect_all_writes(struct story *story)
{
    load_pause(story->load);
    cluster_expect_agreement(story->cluster);
    for (size_t i = 0; i < NODES; i++) {
        if (cluster_node_running(story->cluster, i)) {
            const char *address = cluster_address(story->cluster, i);
            load_verify_at(story->load, address, TIERKV_LEVEL_STALE);
            load_verify_at(story->load, address, TIERKV_LEVEL_DEFAULT);
            load_verify_at(story->load, address, TIERKV_LEVEL_CONSISTENT);
        }
    }
    load_resume(story->load);
}

static uint64_t cluster_version(const struct story *story, size_t node)
{
    return cluster_status_number(story->cluster, node, "cluster_version");
}

static void present_version_wait(const struct story *story)
{
    for (size_t i = 0; i < NODES; i++) {
        if (cluster_node_running(story->cluster, i)) {
            WAIT_UNTIL(cluster_version(story, i) == CLUSTER_VERSION_NOW);
        }
    }
}

/* Checks that the cluster takes further writes, and has all. Then stops it. */
static void story_end(struct story *story)
{
    writes_pass(story);
    expect_all_writes(story);
    load_pause(story->load);
    printf("%" PRIu64 " writes acknowledged, %" PRIu64 " failed or unknown\n",
           load_acknowledged(story->load), load_failed(story->load));
    load_free(story->load);
    cluster_stop(story->cluster);
}

static size_t log_length(const struct story *story, size_t node)
{
    char *log = cluster_log(story->cluster, node);
    const size_t length = strlen(log);
    free(log);
    return length;
}

/* The node has ended by itself, with an error that has this text. It has logged that behind `log_offset`. */
static void expect_refusal(const struct story *story, size_t node, int status, size_t log_offset,
                           const char *text)
{
    char *log = cluster_log(story->cluster, node);
    const char *said = log + log_offset;

    if (status == 0 || status > 128 || strstr(said, text) == NULL) {
        fail_msg("node %zu ended with status %d, and should name \"%s\": %s", node, status, text,
                 said);
    }
    printf("node %zu refuses: %s", node, said);
    free(log);
}

/* ---- Node by node ---- */

static bool logged_since(struct story *story, size_t node, size_t log_offset, const char *text)
{
    char *log = cluster_log(story->cluster, node);
    const bool has = strstr(log + log_offset, text) != NULL;

    free(log);
    return has;
}

/* Starts the previous release on data that the present program has had. Returns false if it refuses them. Then it must
 * say that it does not know their format.
 *
 * The last node may have been killed between its join and the entry that raises the cluster version. The previous
 * release then ends at that entry. If the entry has not reached it, its peers refuse it instead. */
static bool former_goes_on(struct story *story, size_t node)
{
    const size_t log_offset = log_length(story, node);
    const size_t peer = (node + 1) % NODES;
    const size_t peer_log_offset = log_length(story, peer);
    const uint64_t deadline_ms = clock_now_ms() + WAIT_MS_MAX;
    int status;

    start(story, node, FORMER);
    while (!cluster_node_ended(story->cluster, node, &status)) {
        if (http_get_status(cluster_address(story->cluster, node), "/readyz") == 200 &&
            members_with(story->cluster, "\"" TIERKV_VERSION "\"") < NODES) {
            return true;
        }
        if (logged_since(story, peer, peer_log_offset, PEER_REFUSAL)) {
            printf("node %zu: its peers refuse the former release\n", node);
            cluster_node_kill(story->cluster, node);
            return false;
        }
        assert_true(clock_now_ms() < deadline_ms);
        test_sleep_ms(10);
    }
    expect_refusal(story, node, status, log_offset, "format");
    return false;
}

static void former_refuses_the_format(struct story *story, size_t node)
{
    const size_t log_offset = log_length(story, node);

    start(story, node, FORMER);
    const int status = cluster_node_wait_exit(story->cluster, node, WAIT_MS_MAX);
    expect_refusal(story, node, status, log_offset, "format");
}

/* Kills the first start of the present program again and again, later each time, until it is ready
 * before its kill. */
static void first_start_kill(struct story *story, size_t node)
{
    uint64_t delay_ms = 0;
    bool ready = false;
    for (unsigned i = 0; i < START_KILLS && !ready; i++) {
        delay_ms += 1 + random_below(&story->random, 10 + delay_ms / 2);
        start(story, node, PRESENT);
        test_sleep_ms(delay_ms);
        ready = http_get_status(cluster_address(story->cluster, node), "/readyz") == 200;
        cluster_node_kill(story->cluster, node);
        printf("node %zu: killed %" PRIu64 " ms after its start%s\n", node, delay_ms,
               ready ? ", ready" : "");
        if (random_below(&story->random, 3) == 0 && former_goes_on(story, node)) {
            printf("node %zu: the former release goes on\n", node);
            writes_pass(story);
            cluster_node_kill(story->cluster, node);
        }
    }
}

/* As if the present program was killed right after it had sent this. */
static void join_pretend(struct story *story, size_t node)
{
    char body[256];
    snprintf(body, sizeof(body),
             "{\"id\":\"n%zu\",\"httpAddr\":\"%s\",\"raftAddr\":\"%s\",\"version\":\"%s\"}", node,
             cluster_address(story->cluster, node), cluster_raft_address(story->cluster, node),
             TIERKV_VERSION);
    WAIT_UNTIL(http_status((struct http_request){
                   .method = "POST",
                   .address = cluster_address(story->cluster, (node + 1) % NODES),
                   .path = "/join",
                   .body = body,
                   .follow = true}) == 200);
}

static void upgrade(struct story *story, size_t node, bool is_last)
{
    const bool kills = random_below(&story->random, 2) == 0;

    printf("node %zu: %s, then upgraded\n", node, kills ? "killed" : "stopped");
    if (kills) {
        cluster_node_kill(story->cluster, node);
    } else {
        cluster_node_stop(story->cluster, node);
    }
    if (is_last) { /* Its row alone does not end the upgrade */
        join_pretend(story, node);
        assert_true(former_goes_on(story, node));
        writes_pass(story);
        cluster_node_kill(story->cluster, node);
    }
    first_start_kill(story, node);
    run(story, node, PRESENT);
}

static void kill_one(struct story *story)
{
    const size_t node = random_below(&story->random, NODES);

    printf("node %zu: killed, of the %s release\n", node,
           story->programs[node] == PRESENT ? "present" : "former");
    cluster_node_kill(story->cluster, node);
    writes_pass(story);
    run(story, node, story->programs[node]);
}

static void an_upgrade_node_by_node_loses_no_acknowledged_write(void **state)
{
    struct story story = story_begin();
    const size_t first = random_below(&story.random, NODES);

    for (size_t i = 0; i < NODES; i++) {
        const bool is_last = i == NODES - 1;
        writes_pass(&story);
        upgrade(&story, (first + i) % NODES, is_last);
        if (!is_last) {
            expect_all_writes(&story);
            assert_int_equal(cluster_version(&story, first), CLUSTER_VERSION_NOW - 1);
        }
        writes_pass(&story);
        kill_one(&story);
    }
    present_version_wait(&story);
    expect_all_writes(&story);
    for (size_t i = 0; i < NODES; i++) {
        cluster_node_stop(story.cluster, i);
        former_refuses_the_format(&story, i);
        run(&story, i, PRESENT);
    }
    story_end(&story);
}

/* ---- All nodes at once ---- */

static void stop_all(struct story *story)
{
    for (size_t i = 0; i < NODES; i++) {
        if (cluster_node_running(story->cluster, i)) {
            cluster_node_stop(story->cluster, i);
        }
    }
}

static void run_all_upgraded(struct story *story)
{
    cluster_use_program(NULL);
    cluster_restart(story->cluster);
}

/* Starts the present program on the two other nodes. */
static void run_upgraded_without(struct story *story, size_t absent)
{
    printf("node %zu: left out\n", absent);
    start(story, (absent + 1) % NODES, PRESENT);
    run(story, (absent + 2) % NODES, PRESENT);
    cluster_node_wait_ready(story->cluster, (absent + 1) % NODES);
}

static void an_upgrade_after_a_stop_of_all_nodes_loses_no_acknowledged_write(void **state)
{
    struct story story = story_begin();

    stop_all(&story);
    run_all_upgraded(&story);
    expect_all_writes(&story);
    present_version_wait(&story);
    story_end(&story);
}

static void an_upgrade_after_a_kill_of_all_nodes_loses_no_acknowledged_write(void **state)
{
    struct story story = story_begin();

    writes_pass(&story);
    cluster_kill(story.cluster);
    run_all_upgraded(&story);
    expect_all_writes(&story);
    present_version_wait(&story);
    story_end(&story);
}

static void the_others_serve_after_their_upgrade_and_remove_a_dead_member(void **state)
{
    struct story story = story_begin();
    const size_t dead = random_below(&story.random, NODES);
    char name[32];

    cluster_node_kill(story.cluster, dead);
    writes_pass(&story);
    stop_all(&story);
    run_upgraded_without(&story, dead);
    writes_pass(&story);
    expect_all_writes(&story);
    /* A member of the previous release could still return, so it holds the version back. */
    assert_int_equal(cluster_version(&story, (dead + 1) % NODES),
                     former_is(PREVIOUS_RELEASE) ? CLUSTER_VERSION_NOW - 1 : CLUSTER_VERSION_NOW);

    snprintf(name, sizeof(name), "n%zu", dead);
    struct process_result removal =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", cluster_endpoints(story.cluster), "-t",
                         "60s", "members", "remove", name, NULL);
    if (removal.status != 0) {
        fail_msg("members remove has failed: %s", removal.errors);
    }
    process_result_free(&removal);
    present_version_wait(&story);
    story_end(&story);
}

/* ---- Refusals ---- */

/* Runs a command of the system on a node's data directory and a copy of it. It must succeed. */
static void on_directory_and_copy(const struct story *story, size_t node, const char *command)
{
    char script[2 * PATH_MAX];
    const char *directory = cluster_directory(story->cluster, node);

    snprintf(script, sizeof(script), "%s '%s' '%s.copy'", command, directory, directory);
    struct process_result result = process_run_list(WAIT_MS_MAX, "/bin/sh", "-c", script, NULL);
    if (result.status != 0) {
        fail_msg("%s: %s%s", script, result.output, result.errors);
    }
    process_result_free(&result);
}

/* Stops the node, and starts the present program on it while the others run. It must refuse, and change no file. */
static void expect_start_refused(struct story *story, size_t node)
{
    cluster_node_stop(story->cluster, node);
    on_directory_and_copy(story, node, "cp -a --sparse=always");
    const size_t log_offset = log_length(story, node);
    start(story, node, PRESENT);
    const int status = cluster_node_wait_exit(story->cluster, node, WAIT_MS_MAX);
    expect_refusal(story, node, status, log_offset, PREVIOUS_RELEASE);
    on_directory_and_copy(story, node, "diff -rq -x lock -x lock.mdb");
}

static void one_node_alone_is_not_upgraded_and_keeps_its_data(void **state)
{
    struct story story = story_begin();
    const size_t node = random_below(&story.random, NODES);

    expect_start_refused(&story, node);
    writes_pass(&story);
    run(&story, node, FORMER);
    story_end(&story);
}

static void one_node_alone_is_not_upgraded_under_tls_either(void **state)
{
    struct story story = {.cluster = cluster_new(NODES, flags)};

    cluster_use_tls(story.cluster);
    for (size_t i = 0; i < NODES; i++) {
        run(&story, i, FORMER);
    }
    WAIT_UNTIL(members_with(story.cluster, "\"voter\"") == NODES);
    expect_start_refused(&story, 1);
    run(&story, 1, FORMER);
    cluster_stop(story.cluster);
}

/* The present program cannot find the members in the data of 0.1.0 before it has taken them over. */
static void one_node_alone_refuses_its_peers_until_they_are_upgraded(void **state)
{
    struct story story = story_begin();
    const size_t node = random_below(&story.random, NODES);

    cluster_node_stop(story.cluster, node);
    start(&story, node, PRESENT);
    cluster_wait_logged(story.cluster, node, PEER_REFUSAL, 1);
    writes_pass(&story);
    assert_int_equal(http_get_status(cluster_address(story.cluster, node), "/readyz"), 503);

    stop_all(&story);
    run_all_upgraded(&story);
    present_version_wait(&story);
    story_end(&story);
}

/* Whether one line of the node's log has both texts. */
static bool has_logged_both(const struct story *story, size_t node, const char *one,
                            const char *other)
{
    char *log = cluster_log(story->cluster, node);
    bool has = false;

    for (char *rest = log; rest != NULL && !has;) {
        const char *line = strsep(&rest, "\n");
        has = strstr(line, one) != NULL && strstr(line, other) != NULL;
    }
    free(log);
    return has;
}

static bool others_have_refused(const struct story *story, size_t node)
{
    const char *address = cluster_raft_address(story->cluster, node);

    return has_logged_both(story, (node + 1) % NODES, PEER_REFUSAL, address) ||
           has_logged_both(story, (node + 2) % NODES, PEER_REFUSAL, address);
}

/* The two other nodes serve with the present program. They send nothing to the late one until it has that too. */
static void late_member_upgrade(struct story *story, size_t late, enum program program)
{
    writes_pass(story);
    const uint64_t missed_index =
        cluster_status_number(story->cluster, cluster_wait_leader(story->cluster), "applied_index");

    start(story, late, program);
    WAIT_UNTIL(others_have_refused(story, late));
    WAIT_UNTIL(http_get_status(cluster_address(story->cluster, late), "/status") == 200);
    load_wait(story->load, 2000, WAIT_MS_MAX);
    assert_true(cluster_status_number(story->cluster, late, "applied_index") < missed_index);

    cluster_node_stop(story->cluster, late);
    run(story, late, PRESENT);
    expect_all_writes(story);
    present_version_wait(story);
}

static void a_member_that_was_left_out_is_refused_and_catches_up_after_its_upgrade(void **state)
{
    struct story story = story_begin();
    const size_t late = random_below(&story.random, NODES);

    stop_all(&story);
    run_upgraded_without(&story, late);
    late_member_upgrade(&story, late, FORMER);
    story_end(&story);
}

/* Two members run the previous release, but the third has kept the cluster's version too low for this one. */
static void a_half_upgraded_cluster_counts_as_an_old_one(void **state)
{
    struct story story = story_begin();

    for (size_t i = 1; i < NODES; i++) {
        cluster_node_stop(story.cluster, i);
        run(&story, i, PREVIOUS);
    }
    expect_start_refused(&story, 0);

    /* The first start takes the directory over, and raises no version. The second must still know of that. */
    stop_all(&story);
    start(&story, 0, PRESENT);
    WAIT_UNTIL(http_get_status(cluster_address(story.cluster, 0), "/status") == 200);
    cluster_node_kill(story.cluster, 0);
    start(&story, 0, PRESENT);
    start(&story, 1, PREVIOUS);
    WAIT_UNTIL(others_have_refused(&story, 1));

    cluster_node_stop(story.cluster, 1);
    run(&story, 1, PRESENT);
    late_member_upgrade(&story, 2, PREVIOUS);
    story_end(&story);
}

static void a_former_program_cannot_join_a_new_cluster_and_is_told_why(void **state)
{
    struct cluster *cluster = cluster_new(2, flags);

    cluster_use_program(NULL);
    cluster_node_run(cluster, 0);
    cluster_use_program(former_program);
    cluster_node_start(cluster, 1);
    cluster_wait_logged(cluster, 1, TIERKV_VERSION " or later", 1);
    cluster_node_kill(cluster, 1);
    assert_int_equal(members_with(cluster, "\"n1\""), 0);
    cluster_stop(cluster);
}

/* ---- The cases of a release ---- */

static void case_add(const char *name, void (*body)(void **state))
{
    static size_t n_cases;
    test_add((struct test_entry){
        .name = name, .body = body, .tear_down = cluster_teardown, .position = n_cases++});
}
#define CASE_ADD(body) case_add(#body, body)

/* False: the program does not tell its release. */
static bool former_release_read(void)
{
    struct process_result result = process_run_list(WAIT_MS_MAX, former_program, "--version", NULL);
    const bool tells = sscanf(result.output, "tierkvd %31s", former_release) == 1;
    process_result_free(&result);
    return tells;
}

int main(int argc, char **argv)
{
    former_program = argv[1];
    previous_program = argc == 3 ? argv[2] : NULL;
    if (argc < 2 || argc > 3 || !former_release_read()) {
        fprintf(stderr, "usage: %s FORMER_TIERKVD [PREVIOUS_TIERKVD] (see tests/release/upgrade)\n",
                argv[0]);
        return 2;
    }
    CASE_ADD(an_upgrade_after_a_stop_of_all_nodes_loses_no_acknowledged_write);
    CASE_ADD(an_upgrade_after_a_kill_of_all_nodes_loses_no_acknowledged_write);
    CASE_ADD(the_others_serve_after_their_upgrade_and_remove_a_dead_member);
    CASE_ADD(a_former_program_cannot_join_a_new_cluster_and_is_told_why);
    if (former_is(PREVIOUS_RELEASE)) {
        CASE_ADD(an_upgrade_node_by_node_loses_no_acknowledged_write);
    } else if (former_is("0.1.0")) {
        CASE_ADD(one_node_alone_refuses_its_peers_until_they_are_upgraded);
        CASE_ADD(a_member_that_was_left_out_is_refused_and_catches_up_after_its_upgrade);
    } else {
        CASE_ADD(one_node_alone_is_not_upgraded_and_keeps_its_data);
        CASE_ADD(one_node_alone_is_not_upgraded_under_tls_either);
        CASE_ADD(a_member_that_was_left_out_is_refused_and_catches_up_after_its_upgrade);
    }
    if (previous_program != NULL) {
        CASE_ADD(a_half_upgraded_cluster_counts_as_an_old_one);
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    return test_run();
}
