/* The history belongs to the cluster: nodes answer from each other's, and copy what they lack.
 *
 * The log is short, so a node that is new or was away gets the state, and no earlier versions with it. */
#include "lib/expect.h"
#include "lib/load.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NODES 3

static const char *const flags[] = {"--heartbeat=50ms", "--log-cache-bytes=1MiB",
                                    "--log-retained-bytes=0", "--flush-interval=50ms", NULL};
static struct cluster *cluster;
static struct process_result last;
static char large[400000]; /* Takes many messages, but the log keeps it for the history */

#define TIERKV(...)                                                                                \
    (process_result_free(&last),                                                                   \
     last = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e",                          \
                             cluster_endpoints(cluster), __VA_ARGS__, NULL),                       \
     last.status)

/* Without a value it deletes the key. Returns the revision. */
static uint64_t put(const char *key, const char *value)
{
    static unsigned n;
    n++;
    eventually(NODE(cluster, cluster_wait_leader(cluster), .follow = true, .body = value),
               "%s /key/%s\nIdempotency-Key: %u", 200, "", value != NULL ? "PUT" : "DELETE", key,
               n);
    return answered_number("revision");
}

/* So that no history has a gap because the machine is slow. */
static void histories_await(void)
{
    for (size_t i = 0; i < NODES; i++) {
        if (cluster_node_running(cluster, i)) {
            eventually(NODE(cluster, i), "GET /history/ballast?level=stale&limit=1", 200, "");
        }
    }
}

/* Writes until no log has what was written so far. */
static void logs_push_out(void)
{
    static char value[65536];
    const uint64_t index =
        cluster_status_number(cluster, cluster_wait_leader(cluster), "applied_index");
    random_text(2, value, sizeof(value));
    for (size_t i = 0; i < NODES; i++) {
        REPEAT_UNTIL(!cluster_node_running(cluster, i) ||
                     (put("ballast", value), histories_await(),
                      cluster_status_number(cluster, i, "raft.first_log_index") > index + 40));
    }
}

static void disk_lose(size_t node)
{
    const char *join = textf("--join=%s,%s", cluster_address(cluster, (node + 1) % NODES),
                             cluster_address(cluster, (node + 2) % NODES));
    cluster_node_kill(cluster, node);
    temp_folder_remove(cluster_directory(cluster, node));
    cluster_node_drop_flags(cluster, node, "--join");
    cluster_node_flag(cluster, node, join);
}

/* app/db is good, app/large is large and app/old exists. Then comes the accident. Returns the revision before. */
static uint64_t accident_make(void)
{
    random_text(1, large, sizeof(large));
    put("app/large", large);
    put("app/old", "old");
    const uint64_t good = put("app/db", "good");
    put("app/db", "accident");
    put("app/large", "small");
    put("app/old", NULL);
    put("app/new", "new");
    return good;
}

static void expect_past(size_t node, uint64_t good)
{
    eventually(NODE(cluster, node), "GET /key/app/db?raw&level=stale&revision=%" PRIu64, 200,
               "=good", good);
    eventually(NODE(cluster, node), "GET /key/app/large?raw&level=stale&revision=%" PRIu64, 200, "",
               good);
    assert_true(strcmp(answer.body, large) == 0);
    eventually(NODE(cluster, node), "GET /key/app/new?level=stale&revision=%" PRIu64, 404, "",
               good);
    eventually(NODE(cluster, node), "GET /key?prefix=app/&level=stale&revision=%" PRIu64, 200,
               "{'keys':[{'value':'good'},{'key':'app/large'},{'value':'old'}]}", good);
    eventually(NODE(cluster, node), "GET /history/app/db?level=stale", 200,
               "{'versions':[{'value':'accident'},{'value':'good'}],'oldest':1}");
    assert_non_null(answered_json("versions.1.time"));
    eventually(NODE(cluster, node), "GET /history?prefix=app/o&level=stale", 200,
               "{'revisions':[{'changes':[{'type':'delete'}]},{'changes':[{'type':'put'}]}]}");
    eventually(NODE(cluster, node), "GET /watch?key=app/db&after=%" PRIu64, 200,
               "{'events':[{'value':'accident'}]}", good);
    eventually(NODE(cluster, node),
               "POST /v3/kv/range {'key':'YXBwL2Ri','serializable':true,'revision':%" PRIu64 "}",
               200, "{'kvs':[{'value':'Z29vZA=='}]}", good);
}

static void expect_rollback(uint64_t good)
{
    char revision[24];
    snprintf(revision, sizeof(revision), "%" PRIu64, good);
    WAIT_UNTIL(TIERKV("rollback", "--prefix", "app/", revision) == 0);
    eventually(NODE(cluster, 0, .follow = true), "GET /key?prefix=app/&level=consistent", 200,
               "{'keys':[{'value':'good'},{'key':'app/large'},{'value':'old'}]}");
    assert_true(strcmp(answered_text("keys.1.value"), large) == 0);
}

/* Says why an attempt has failed. */
static bool is_replaced(const char *name)
{
    if (TIERKV("members", "replace", name) == 0 && *last.errors == '\0') {
        return true;
    }
    print_error("ERROR of members replace %s, status %d: %s\n", name, last.status, last.errors);
    return false;
}

static int teardown(void **state)
{
    process_result_free(&last);
    last = (struct process_result){0};
    return cluster_teardown(state);
}

TEST_WITH(the_past_outlasts_the_replacement_of_all_nodes, NULL, teardown)
{
    cluster = cluster_start(NODES, flags);
    const uint64_t good = accident_make();
    logs_push_out();
    struct load *load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                                          .n_threads = 1,
                                                          .n_keys = 20,
                                                          .value_bytes = 100,
                                                          .timeout_ms = 20000,
                                                          .seed = random_seed()});
    for (size_t node = NODES; node-- > 0;) {
        const char name[] = {'n', (char)('0' + node), '\0'};
        load_wait(load, 20, WAIT_MS_MAX);
        disk_lose(node);
        cluster_node_start(cluster, node);
        eventually(NODE(cluster, node), "GET /status", 200, "");
        WAIT_UNTIL(is_replaced(name));
        eventually(NODE(cluster, node), "GET /status", 200, "{'history':{'copying':false}}");
        assert_true(answered_number("history.copied_bytes") > sizeof(large) / 2);
        cluster_wait_logged(cluster, node, "event=\"history copied\"", 1);
    }
    load_free(load);
    for (size_t node = 0; node < NODES; node++) {
        expect_past(node, good);
    }
    expect_rollback(good);
    cluster_stop(cluster);
}

TEST_WITH(replace_waits_for_the_copy_on_a_node_that_the_client_cannot_reach, NULL, teardown)
{
    char address[32], incarnation[32];
    json_t *status;
    snprintf(address, sizeof(address), "127.0.0.1:%u", port_free());
    cluster = cluster_start(NODES, flags);
    accident_make();
    logs_push_out();
    disk_lose(2);
    cluster_node_flag(cluster, 2, textf("--http-address=%s", address));
    cluster_node_flag(cluster, 2, "--transfer-bytes-per-second-max=1");
    cluster_node_start(cluster, 2);
    WAIT_UNTIL((status = cluster_status(cluster, 2)) != NULL);
    snprintf(incarnation, sizeof(incarnation), "%s",
             json_string_value(json_object_get(status, "incarnation")));
    json_decref(status);

    WAIT_UNTIL(TIERKV("members", "replace", "n2", "n2", address, cluster_raft_address(cluster, 2),
                      incarnation, "-t", "2s") <= 1);
    assert_non_null(strstr(last.errors, "n2 is a member, but still copies the history"));
    cluster_stop(cluster);
}

/* Empties the node, and lets it return with a copy of the history that does not end. */
static void endless_copy_begin(size_t node)
{
    disk_lose(node);
    cluster_node_flag(cluster, node, "--rejoin=true");
    cluster_node_flag(cluster, node, "--transfer-bytes-per-second-max=1");
    cluster_node_run(cluster, node);
    cluster_wait_logged(cluster, node, "event=\"history is being copied\"", 1);
}

TEST_WITH(the_only_member_with_the_history_stays_until_another_has_copied_it, NULL, teardown)
{
    static const char refusal[] = "~tierkv members remove --force";
    cluster = cluster_start(NODES, flags);
    const uint64_t good = accident_make();
    logs_push_out();
    endless_copy_begin(1);
    endless_copy_begin(2);
    eventually(NODE(cluster, 1, .follow = true), "DELETE /members/n0", 409, refusal);
    expect(NODE(cluster, 0), "POST /v3/cluster/member/list {}", 200, "");
    char id[24] = "";
    for (size_t i = 0; i < NODES; i++) {
        if (strcmp(answered_text(textf("members.%zu.name", i)), "n0") == 0) {
            snprintf(id, sizeof(id), "%s", answered_text(textf("members.%zu.ID", i)));
        }
    }
    eventually(NODE(cluster, 1), "POST /v3/cluster/member/remove {'ID':'%s'}", 400, refusal, id);

    /* Its silence does not prove that its history is gone. */
    cluster_node_stop(cluster, 0);
    eventually(NODE(cluster, 1, .follow = true), "DELETE /members/n0", 409, refusal);
    cluster_node_run(cluster, 0);

    cluster_node_stop(cluster, 1);
    cluster_node_drop_flags(cluster, 1, "--transfer-bytes-per-second-max");
    cluster_node_run(cluster, 1);
    eventually(NODE(cluster, 1, .follow = true), "DELETE /members/n0", 200, "");
    cluster_node_stop(cluster, 0);
    expect_past(1, good);

    eventually(NODE(cluster, 2, .follow = true), "DELETE /members/n1", 409, refusal);
    eventually(NODE(cluster, 2, .follow = true), "DELETE /members/n1?force=true", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(a_replaced_leader_answers_before_its_copy_has_ended, NULL, teardown)
{
    cluster = cluster_start(NODES, flags);
    const uint64_t good = accident_make();
    logs_push_out();
    endless_copy_begin(2);
    WAIT_UNTIL(TIERKV("members", "transfer", "n2") == 0);
    expect_past(2, good);
    expect(NODE(cluster, 2), "POST /undo?prefix=app/&dry_run&since=%" PRIu64, 503, "", good);
    WAIT_UNTIL(http_metric(cluster_address(cluster, 2), "tierkv_history_received_bytes_total") >
               sizeof(large));

    WAIT_UNTIL(TIERKV("health") >= 0 &&
               strstr(last.output, "n2: it still copies the history") != NULL);
    assert_non_null(strstr(last.output, ", still copying\n"));
    WAIT_UNTIL(TIERKV("health") >= 0 &&
               strstr(last.output, "history of n0: from revision 1") != NULL);
    WAIT_UNTIL(TIERKV("health", "--json") >= 0 && strstr(last.output, "\"copying\":true") != NULL);
    WAIT_UNTIL(TIERKV("members", "replace", "n2", "-t", "2s") == 1 &&
               strstr(last.errors, "n2 is a member, but still copies the history") != NULL);

    cluster_node_kill(cluster, 0);
    expect_past(2, good);
    cluster_node_run(cluster, 0);
    expect_rollback(good);

    cluster_expect_agreement(cluster);
    cluster_node_kill(cluster, 1);
    cluster_node_kill(cluster, 0);
    eventually(NODE(cluster, 2), "GET /key/app/db?level=stale&revision=%" PRIu64, 410, "", good);
    assert_true(answered_number("oldest") > good);

    /* A member that resyncs will have the answer. */
    glob_t index;
    assert_int_equal(
        glob(textf("%s/state/*/warm/data.mdb", cluster_directory(cluster, 1)), 0, NULL, &index), 0);
    for (size_t i = 0; i < index.gl_pathc; i++) {
        assert_int_equal(unlink(index.gl_pathv[i]), 0);
    }
    globfree(&index);
    cluster_node_start(cluster, 1);
    eventually(NODE(cluster, 2), "GET /key/app/db?level=stale&revision=%" PRIu64, 503, "", good);
    cluster_stop(cluster);
}

/* The only member that has the missed changes is away at first. */
TEST_WITH(a_node_that_got_the_state_fills_its_gap, NULL, teardown)
{
    cluster = cluster_new(NODES, flags);
    cluster_node_flag(cluster, 1, "--history-bytes=0");
    cluster_restart(cluster);
    put("before", "1");
    cluster_expect_agreement(cluster);
    cluster_node_stop(cluster, 2);
    const uint64_t good = accident_make();
    logs_push_out();
    expect_past(1, good); /* It has no history of its own */
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 2);
    eventually(NODE(cluster, 2), "GET /key/app/db?level=stale&revision=%" PRIu64, 410, "", good);
    expect(NODE(cluster, 2), "GET /status", 200, "{'history':{'copying':true}}");

    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 2), "GET /status", 200, "{'history':{'oldest':1,'copying':false}}");
    cluster_kill(cluster);
    cluster_node_start(cluster, 1);
    cluster_node_run(cluster, 2);
    expect_past(2, good);
    cluster_stop(cluster);
}

/* ---- Damage ---- */

#define MARK_BYTES 32

/* Random bytes, which no compression hides. Returns the revision. */
static uint64_t mark_put(const char *key, unsigned seed, unsigned char ret_mark[MARK_BYTES])
{
    unsigned char value[6000];
    random_mix_fill(random_hash(seed + 1), value, sizeof(value));
    memcpy(ret_mark, value, MARK_BYTES);
    eventually(NODE(cluster, cluster_wait_leader(cluster), .follow = true, .body = value,
                    .body_len = sizeof(value)),
               "PUT /key/%s\nIdempotency-Key: mark-%u", 200, "", key, seed);
    return answered_number("revision");
}

/* Flips a bit of it in the first volume below that folder of the history that has it. */
static bool mark_flip(size_t node, const char *folder, const unsigned char mark[MARK_BYTES])
{
    glob_t names = {0};
    bool is_found = false;
    (void)glob(textf("%s/cold/history/%s0*.history", cluster_directory(cluster, node), folder), 0,
               NULL, &names);
    for (size_t i = 0; i < names.gl_pathc && !is_found; i++) {
        size_t n;
        char *bytes = whole_file_read(names.gl_pathv[i], &n);
        const char *at = memmem(bytes, n, mark, MARK_BYTES);
        if ((is_found = at != NULL)) {
            const int fd = open(names.gl_pathv[i], O_WRONLY | O_CLOEXEC);
            assert_int_equal(pwrite(fd, &(char){(char)(*at ^ 4)}, 1, at - bytes), 1);
            close(fd);
        }
        free(bytes);
    }
    globfree(&names);
    return is_found;
}

static void expect_mark(size_t node, const char *key, uint64_t revision,
                        const unsigned char mark[MARK_BYTES])
{
    eventually(NODE(cluster, node), "GET /key/%s?raw&level=stale&revision=%" PRIu64, 200, "", key,
               revision);
    assert_memory_equal(answer.body, mark, MARK_BYTES);
}

static void healed_await(size_t node)
{
    WAIT_UNTIL(cluster_status_number(cluster, node, "damage.history_damages") > 0);
    eventually(NODE(cluster, node), "GET /status", 200,
               "{'damage':{'history_files':0},'history':{'oldest':1,'copying':false}}");
}

TEST_WITH(members_that_are_all_damaged_mend_each_other, NULL, teardown)
{
    unsigned char marks[NODES][MARK_BYTES];
    uint64_t revisions[NODES];
    cluster = cluster_new(NODES, flags);
    for (size_t i = 0; i < NODES; i++) { /* On the first one, a client finds it */
        cluster_node_flag(cluster, i, i == 0 ? "--scrub-interval=0s" : "--scrub-interval=1s");
    }
    cluster_restart(cluster);
    for (unsigned i = 0; i < NODES; i++) {
        revisions[i] = mark_put("key", i, marks[i]);
    }
    logs_push_out();
    put("key", "new");
    for (size_t i = 0; i < NODES; i++) {
        WAIT_UNTIL(mark_flip(i, "", marks[i]));
    }
    expect_mark(0, "key", revisions[0], marks[0]);
    for (size_t i = 0; i < NODES; i++) {
        healed_await(i);
        cluster_wait_logged(cluster, i, "a file of the history is damaged", 1);
    }
    cluster_kill(cluster);
    for (size_t i = 0; i < NODES; i++) { /* Alone */
        cluster_node_start(cluster, i);
        expect_mark(i, "key", revisions[i], marks[i]);
        cluster_node_kill(cluster, i);
    }
    cluster_restart(cluster);
    cluster_stop(cluster);
}

TEST_WITH(a_single_node_reports_what_it_cannot_mend, NULL, teardown)
{
    unsigned char marks[3][MARK_BYTES];
    uint64_t revisions[3];
    cluster = cluster_start(1, (const char *const[]){"--scrub-interval=1s", NULL});
    for (unsigned i = 0; i < 3; i++) {
        revisions[i] = mark_put("key", i, marks[i]);
    }
    put("key", NULL);
    WAIT_UNTIL(mark_flip(0, "", marks[1]));
    eventually(
        NODE(cluster, 0), "GET /status", 200,
        textf("{'damage':{'history_files':1},'history':{'oldest':%" PRIu64 "}}", revisions[1] + 1));
    assert_int_not_equal(TIERKV("health"), 0);
    assert_int_equal(TIERKV("erase", "--wait", "other"), 1);
    expect(NODE(cluster, 0), "GET /key/key?revision=%" PRIu64, 503, "", revisions[1]);
    expect_mark(0, "key", revisions[0], marks[0]);
    expect_mark(0, "key", revisions[2], marks[2]);
    cluster_stop(cluster);
}

/* The second copy is made beside a stream of erasures. */
TEST_WITH(a_damaged_shelf_is_healed_by_a_copy_beside_erasures, NULL, teardown)
{
    unsigned char mark[MARK_BYTES];
    cluster = cluster_start(NODES, flags);
    const uint64_t revision = mark_put("key", 0, mark);
    logs_push_out();
    disk_lose(2);
    cluster_node_flag(cluster, 2, "--rejoin=true");
    cluster_node_flag(cluster, 2, "--scrub-interval=1s");
    cluster_node_flag(cluster, 2, "--transfer-bytes-per-second-max=16MiB");
    cluster_node_run(cluster, 2);
    cluster_wait_logged(cluster, 2, "event=\"history copied\"", 1);
    put("key", "new");
    WAIT_UNTIL(mark_flip(2, "replaced/", mark));
    WAIT_UNTIL((ask(NODE(cluster, 0), "DELETE /history/other"),
                cluster_logged(cluster, 2, "event=\"history copied\"") == 2));
    healed_await(2);
    eventually(NODE(cluster, 2), "GET /status", 200, "{'erasures_pending':0}");
    cluster_node_kill(cluster, 0);
    cluster_node_kill(cluster, 1);
    expect_mark(2, "key", revision, mark);
    cluster_stop(cluster);
}

/* The only volume of the journal, and then the first one of the era that the copy has made. */
TEST_WITH(missing_files_are_reported_and_copied_again, NULL, teardown)
{
    unsigned char mark[MARK_BYTES];
    cluster = cluster_start(NODES, flags);
    const uint64_t revision = mark_put("key", 0, mark);
    put("key", "new");
    logs_push_out();
    for (size_t i = 0; i < 2; i++) {
        glob_t names;
        cluster_node_kill(cluster, 2);
        assert_int_equal(glob(textf("%s/cold/history/%s0*.history", cluster_directory(cluster, 2),
                                    i == 0 ? "" : "0*.era/"),
                              0, NULL, &names),
                         0);
        assert_int_equal(unlink(names.gl_pathv[0]), 0);
        globfree(&names);
        cluster_node_run(cluster, 2);
        cluster_wait_logged(cluster, 2, "a file of the history is missing", i + 1);
        cluster_wait_logged(cluster, 2, "event=\"history copied\"", i + 1);
        healed_await(2);
    }
    cluster_node_kill(cluster, 0);
    cluster_node_kill(cluster, 1);
    expect_mark(2, "key", revision, mark);
    cluster_stop(cluster);
}
