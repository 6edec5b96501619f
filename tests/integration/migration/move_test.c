/* A real etcd moves into a cluster and back, under a watcher, a lock with waiters and thousands of leases. */
#include "base/base64.h"
#include "client/cli/cli.h"
#include "lib/etcd.h"
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/relay.h"
#include "lib/rights.h"
#include "lib/tap.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"
#include "lib/whole_file.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LEASES  5000
#define THREADS 8
#define PUTS    100 /* In one transaction */
/* The leases of a lock's queue. Their keys sort the other way round. */
enum { HOLDER = 9, FIRST = 8, SECOND = 7 };

static struct cluster *cluster;
static struct etcd etcd;
static bool has_etcd;
static const char *own; /* The cluster's address */
static char own_grpc[32];
static char output[TEMP_FOLDER_PATH_BYTES + 16];

static int set_up(void **state)
{
    temp_folder_set_up(state);
    snprintf(output, sizeof(output), "%s/output", temp_folder);
    has_etcd = etcd_start(&etcd);
    snprintf(own_grpc, sizeof(own_grpc), "127.0.0.1:%u", port_free());
    cluster = cluster_start(1, (const char *const[]){textf("--etcd-listen=%s", own_grpc), NULL});
    own = cluster_address(cluster, 0);
    eventually(AT(own), "POST /import {'step':'abort'}", 200, ""); /* It has its cluster version */
    return 0;
}

static int tear_down(void **state)
{
    if (has_etcd) {
        etcd_remove(&etcd);
    }
    cluster_stop(cluster);
    return cluster_teardown(state) | temp_folder_tear_down(state);
}

/* ---- The command line ---- */

#define RUN(status, text, ...)                                                                     \
    result_expect((status), (text),                                                                \
                  process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", own, __VA_ARGS__, NULL))
#define FOLLOW(...)                                                                                \
    follow_begin(                                                                                  \
        (const char *const[]){TIERKV_PATH, "-t", "60s", "-e", own, __VA_ARGS__, "--follow", NULL})
#define IMPORT "import", "--from-etcd", etcd.address

static void result_expect(int status, const char *text, struct process_result result)
{
    if (result.status != status ||
        (strstr(result.output, text) == NULL && strstr(result.errors, text) == NULL)) {
        fail_msg("status %d: %s%s instead of %s", result.status, result.output, result.errors,
                 text);
    }
    process_result_free(&result);
}

static bool is_told(const char *text)
{
    char *told = whole_file_read(output, NULL);
    const bool found = strstr(told, text) != NULL;
    free(told);
    return found;
}

static pid_t follow_begin(const char *const arguments[])
{
    unlink(output);
    const pid_t pid = process_start(arguments, output);
    int status = -1;
    WAIT_UNTIL(is_told("caught up") || (status = process_wait(pid, 0)) != -1);
    assert_int_equal(status, -1);
    return pid;
}

static void follow_end(pid_t pid, const char *what)
{
    const uint64_t began_ms = clock_now_ms();
    kill(pid, SIGTERM);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    printf("the last step %s took %" PRIu64 " ms\n", what, clock_now_ms() - began_ms);
}

/* ---- Both stores, by etcd's API ---- */

struct coded {
    char text[64];
};

static struct coded coded(const char *key)
{
    struct coded result = {{0}};
    base64_encode(result.text, key, strlen(key));
    return result;
}

static uint64_t answered_revision(void)
{
    return strtoull(answered_text("header.revision"), NULL, 10);
}

static uint64_t put(const char *address, const char *key, int lease)
{
    expect(AT(address), "POST /v3/kv/put {'key':'%s','value':'dg==','lease':%d}", 200, "",
           coded(key).text, lease);
    return answered_revision();
}

static void drop(const char *address, const char *key)
{
    expect(AT(address), "POST /v3/kv/deleterange {'key':'%s'}", 200, "", coded(key).text);
}

static void grant(int lease)
{
    expect(AT(etcd.address), "POST /v3/lease/grant {'ID':%d,'TTL':3600}", 200, "", lease);
}

static void *leases_grant(void *context)
{
    for (int lease; (lease = atomic_fetch_add((atomic_int *)context, 1)) <= LEASES;) {
        grant(lease);
    }
    return NULL;
}

/* A fifth of the leases get a key. */
static void leases_make(void)
{
    pthread_t threads[THREADS];
    atomic_int next = 1;
    for (size_t i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, leases_grant, &next), 0);
    }
    for (size_t i = 0; i < THREADS; i++) {
        pthread_join(threads[i], NULL);
    }
    for (int lease = 100; lease < 100 + LEASES / 5;) {
        char list[PUTS * 80], *end = list;
        for (size_t i = 0; i < PUTS; i++, lease++) {
            end += sprintf(end, ",{\"request_put\":{\"key\":\"%s\",\"lease\":%d}}",
                           coded(textf("svc/%d", lease)).text, lease);
        }
        expect(AT(etcd.address), "POST /v3/kv/txn {'success':[%s]}", 200, "", list + 1);
    }
}

static void expect_leases(const char *address, size_t n)
{
    expect(AT(address), "POST /v3/lease/leases {}", 200, "");
    assert_int_equal(json_array_size(answered_json("leases")), n);
}

static json_t *keys_of(const char *address, bool with_revisions)
{
    expect(AT(address), "POST /v3/kv/range {'key':'AA==','range_end':'AA=='}", 200, "");
    json_t *keys = json_incref(answered_json("kvs"));
    for (size_t i = 0; i < json_array_size(keys) && !with_revisions; i++) {
        json_object_del(json_array_get(keys, i), "create_revision");
        json_object_del(json_array_get(keys, i), "mod_revision");
        json_object_del(json_array_get(keys, i), "version");
    }
    return keys;
}

static void expect_equal(bool with_revisions)
{
    json_t *theirs = keys_of(etcd.address, with_revisions), *ours = keys_of(own, with_revisions);
    assert_true(json_equal(theirs, ours));
    json_decref(theirs);
    json_decref(ours);
}

/* A watcher that has seen everything up to `seen` comes to this store, and its key changes. */
static void expect_watcher(const char *address, uint64_t seen, const char *wanted)
{
    struct watch_stream stream = {.fd = websocket_client_open(address, "/v3/watch", "")};
    assert_true(stream.fd >= 0);
    watch_stream_create(&stream, (struct watch_wish){.key = "mode", .start = seen + 1});
    assert_non_null(strstr(watch_stream_next(&stream), "created"));
    put(address, "mode", 0);
    if (strstr(watch_stream_next(&stream), wanted) == NULL) {
        fail_msg("%s instead of %s", stream.answer, wanted);
    }
    close(stream.fd);
}

static void expect_watch(struct watch_wish wish, const char *wanted)
{
    struct watch_stream stream = {.fd = websocket_client_open(own, "/v3/watch", "")};
    assert_true(stream.fd >= 0);
    watch_stream_create(&stream, wish);
    assert_non_null(strstr(watch_stream_next(&stream), "created"));
    if (strstr(watch_stream_next(&stream), wanted) == NULL) {
        fail_msg("%s instead of %s", stream.answer, wanted);
    }
    close(stream.fd);
}

/* ---- etcd's own client ---- */

#define ETCDCTL_PATH "/usr/bin/etcdctl"

struct etcdctl {
    pid_t pid;
    char output[TEMP_FOLDER_PATH_BYTES + 16];
};

/* `flag` may be NULL. */
static struct etcdctl etcdctl_start(const struct relay *relay, const char *command, const char *key,
                                    const char *flag)
{
    static int n_started;
    struct etcdctl client;
    snprintf(client.output, sizeof(client.output), "%s/ctl%d", temp_folder, n_started++);
    client.pid =
        process_start((const char *const[]){ETCDCTL_PATH, "--dial-timeout=60s", "--endpoints",
                                            relay_address(relay), command, key, flag, NULL},
                      client.output);
    return client;
}

/* Fails if it has ended. */
static bool etcdctl_says(const struct etcdctl *client, const char *text)
{
    const int status = process_wait(client->pid, 0);
    char *told = whole_file_read(client->output, NULL);
    const bool found = strstr(told, text) != NULL;
    if (status != -1) {
        fail_msg("etcdctl has ended with %d: %s", status, told);
    }
    free(told);
    return found;
}

static void etcdctl_end(const struct etcdctl *client, int signal)
{
    kill(client->pid, signal);
    assert_int_not_equal(process_wait(client->pid, WAIT_MS_MAX), -1);
}

static void etcd_watchers_await(int n)
{
    WAIT_UNTIL(http_says(etcd.address, "/metrics", 200,
                         textf("\netcd_debugging_mvcc_watcher_total %d\n", n)));
}

/* ---- The lock ---- */

/* As etcd's clients line up. */
static void queue_make(void)
{
    for (int lease = HOLDER; lease >= SECOND; lease--) {
        put(etcd.address, textf("job/%x", lease), lease);
    }
}

struct waiter {
    pthread_t thread;
    const char *address;
    int lease;
    atomic_bool may_hold, holds, was_early;
};

static void *waiter_run(void *context)
{
    struct waiter *waiter = context;
    expect(AT(waiter->address, .timeout_ms = WAIT_MS_MAX),
           "POST /v3/lock/lock {'name':'%s','lease':%d}", 200, "~key", coded("job").text,
           waiter->lease);
    waiter->was_early = !waiter->may_hold;
    waiter->holds = true;
    return NULL;
}

/* The holder still has the lock in this store, and the next in the queue gets it only from the holder. */
static void expect_handover(const char *address, int holder)
{
    struct waiter waiter = {.address = address, .lease = holder - 1};
    assert_int_equal(pthread_create(&waiter.thread, NULL, waiter_run, &waiter), 0);
    expect(AT(address), "POST /v3/lock/lock {'name':'%s','lease':%d}", 200, "~key",
           coded("job").text, holder);
    expect(AT(address),
           "POST /v3/kv/range {'key':'%s','range_end':'%s','sort_target':'CREATE',"
           "'sort_order':'ASCEND'}",
           200, textf("{'count':'%d'}", holder - SECOND + 1), coded("job/").text,
           coded("job0").text);
    uint64_t before = 0;
    for (int i = 0; i <= holder - SECOND; i++) {
        const uint64_t created =
            strtoull(answered_text(textf("kvs.%d.create_revision", i)), NULL, 10);
        assert_int_equal(strtol(answered_text(textf("kvs.%d.lease", i)), NULL, 10), holder - i);
        assert_true(created > before);
        before = created;
    }
    waiter.may_hold = true;
    drop(address, textf("job/%x", holder));
    pthread_join(waiter.thread, NULL);
    assert_true(waiter.holds && !waiter.was_early);
}

/* ---- Tests ---- */

TEST_WITH(clients_survive_the_move_over_and_back, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    leases_make();
    put(etcd.address, "job/7", SECOND);
    put(etcd.address, "dropped", 0);
    const uint64_t quiet = put(etcd.address, "mode", 0);
    pid_t pid = FOLLOW(IMPORT, "--revisions", "keep");
    kill(pid, SIGKILL);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 128 + SIGKILL);

    /* The waiter's key comes again with the same value, but at the end of the queue. */
    drop(etcd.address, "job/7");
    drop(etcd.address, "dropped");
    queue_make();
    expect(AT(etcd.address), "POST /v3/lease/revoke {'ID':100}", 200, "");
    expect(AT(own), "PUT /key/early 1", 503, "~importing");
    RUN(CLI_REFUSED, "is unfinished", IMPORT, "--prefix", "svc/");
    pid = FOLLOW(IMPORT);
    expect(AT(etcd.address), "POST /v3/lease/revoke {'ID':%d}", 200, "", LEASES);
    uint64_t head = 0;
    for (int i = 0; i < 20; i++) {
        head = put(etcd.address, "busy", 0);
    }
    follow_end(pid, "over");
    assert_true(is_told("revisions are kept"));
    expect_equal(true);
    expect_leases(own, LEASES - 2);
    expect_watcher(own, head, "mode=v");
    expect_watcher(own, quiet - 1, "compacted");
    expect_watcher(own, quiet, "mode=v");
    expect_handover(own, HOLDER);

    pid = FOLLOW("export", "--to-etcd", etcd.address, "--delete");
    for (int i = 0; i < 20; i++) {
        head = put(own, "busy", 0);
    }
    follow_end(pid, "back");
    expect_equal(false);
    expect_leases(etcd.address, LEASES - 2);
    expect_watcher(etcd.address, head - 1, "compacted");
    expect_handover(etcd.address, FIRST);
}

TEST_WITH(waiters_of_etcdctl_get_the_lock_in_turn_after_the_move, set_up, tear_down)
{
    if (!has_etcd || access(ETCDCTL_PATH, X_OK) != 0) {
        skip();
    }
    struct relay *relay = relay_start(etcd.address);
    struct etcdctl queue[3];
    put(etcd.address, "mode", 0);
    for (int i = 0; i < 3; i++) {
        queue[i] = etcdctl_start(relay, "lock", "job", "--ttl=600");
        WAIT_UNTIL(etcdctl_says(&queue[0], "job/"));
        etcd_watchers_await(i);
    }
    const struct etcdctl watcher = etcdctl_start(relay, "watch", "mode", "--rev=3");
    etcd_watchers_await(3);
    put(etcd.address, "busy", 0);
    RUN(CLI_OK, "revisions are kept", IMPORT, "--revisions", "keep");
    relay_point(relay, own_grpc);
    kill(etcd.pid, SIGKILL);

    put(own, "mode", 0);
    WAIT_UNTIL(etcdctl_says(&watcher, "PUT\nmode\n"));
    for (int holder = 0; holder < 3; holder++) {
        WAIT_UNTIL(etcdctl_says(&queue[holder], "job/"));
        for (int i = holder + 1; i < 3; i++) {
            assert_false(etcdctl_says(&queue[i], "job/"));
        }
        etcdctl_end(&queue[holder], SIGINT);
    }
    etcdctl_end(&watcher, SIGKILL);
    relay_stop(relay);
}

TEST_WITH(only_a_watch_of_an_unchanged_key_goes_on, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "quiet", 0);
    put(etcd.address, "gone", 0);
    put(etcd.address, "again", 0);
    const uint64_t start = put(etcd.address, "changed", 0) + 1;
    put(etcd.address, "changed", 0);
    drop(etcd.address, "gone");
    drop(etcd.address, "again");
    put(etcd.address, "again", 0);
    RUN(CLI_OK, "revisions are kept", IMPORT, "--revisions", "keep");
    for (int round = 0; round < 2; round++) { /* By the engine, and then by the history */
        static const char *const keys[] = {"changed", "gone", "again", "never"};
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
            expect_watch((struct watch_wish){.key = keys[i], .start = start}, "compacted");
            put(own, keys[i], 0);
        }
    }
    drop(own, "quiet");
    const uint64_t dropped = answered_revision();
    expect_watch((struct watch_wish){.key = "q", .end = "r", .start = start}, "compacted");
    expect_watch((struct watch_wish){.key = "quiet", .start = start, .prev_kv = true}, "-quiet<v");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    eventually(AT(own), "PUT /key/up 1", 200, "");
    expect_watch((struct watch_wish){.key = "quiet", .start = start}, "-quiet");

    expect(AT(own), "POST /v3/kv/compaction {'revision':%" PRIu64 "}", 200, "", dropped);
    expect_watch((struct watch_wish){.key = "quiet", .start = start}, "compacted");
}

/* Returns the last revision that the import has. */
static uint64_t etcd_lose(void)
{
    const uint64_t head = put(etcd.address, "mode", 0);
    eventually(AT(own), "GET /key?prefix=", 200, "~mode");
    etcd_end(&etcd);
    return head;
}

TEST_WITH(the_cluster_opens_without_etcd_if_the_user_says_so, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    const pid_t pid = FOLLOW(IMPORT, "--revisions", "keep", "--source-gone", "-t", "1s");
    const uint64_t head = etcd_lose();
    follow_end(pid, "without etcd");
    assert_true(is_told("does not answer"));
    assert_true(is_told(textf("not copied: any change after revision %" PRIu64, head)));
    expect_watcher(own, head + 5, "mode=v");
    expect_watch((struct watch_wish){.key = "m", .end = "n", .start = head + 6}, "compacted");
}

/* Returns the last revision that the cluster has. */
static uint64_t expect_late_finish(const char *revisions, int early_status)
{
    const pid_t pid = FOLLOW(IMPORT, "--revisions", revisions, "-t", "1s");
    const uint64_t head = etcd_lose();
    kill(pid, SIGTERM);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), CLI_UNAVAILABLE);
    assert_true(is_told(textf("after its revision %" PRIu64 "\n", head)) &&
                is_told("--source-gone"));
    expect(AT(own), "PUT /key/early 1", early_status, "");
    RUN(CLI_UNAVAILABLE, "", IMPORT, "--revisions", revisions);
    RUN(CLI_UNAVAILABLE, "any key may be missing", IMPORT, "--source-gone", "--prefix", "m");
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", own, IMPORT, "--follow", "--revisions",
                         revisions, "--source-gone", NULL);
    assert_non_null(
        strstr(result.errors, textf("reached in this run. It has tried %s", etcd.address)));
    result_expect(CLI_OK, textf("any change after revision %" PRIu64 ",", head), result);
    assert_true(put(own, "late", 0) > head + 1000);
    return head;
}

TEST_WITH(a_closed_move_that_has_lost_etcd_fails_and_can_be_finished, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    expect_watcher(own, expect_late_finish("keep", 503) + 5, "mode=v");
}

TEST_WITH(an_open_move_that_has_lost_etcd_fails_and_can_be_finished, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    expect_watcher(own, expect_late_finish("raise", 200) + 5, "compacted");
}

TEST_WITH(an_export_that_has_lost_the_cluster_fails, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    const uint64_t head = put(own, "mode", 0);
    const pid_t pid = FOLLOW("export", "--to-etcd", etcd.address, "-t", "1s");
    cluster_node_kill(cluster, 0);
    kill(pid, SIGTERM);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), CLI_UNAVAILABLE);
    assert_true(is_told(textf("etcd may lack any change after its revision %" PRIu64, head)));
    cluster_node_run(cluster, 0);
}

/* The import learns of its end before it learns of the writes, and its first request fails. */
TEST_WITH(the_last_step_logs_in_again, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "app/first", 0);
    expect(AT(etcd.address), "POST /v3/auth/user/add {'name':'root','password':'pw'}", 200, "");
    expect(AT(etcd.address), "POST /v3/auth/user/grant {'user':'root','role':'root'}", 200, "");
    expect(AT(etcd.address), "POST /v3/auth/enable {}", 200, "");
    setenv("ETCDCTL_PASSWORD", "pw", 1);
    const pid_t pid = FOLLOW(IMPORT, "--etcd-user", "root", "--prefix", "app/", "--revisions",
                             "keep", "--allow-open");
    unsetenv("ETCDCTL_PASSWORD");
    kill(pid, SIGSTOP);
    expect(AT(etcd.address), "POST /v3/auth/authenticate {'name':'root','password':'pw'}", 200, "");
    char token[256];
    snprintf(token, sizeof(token), "%s", answered_text("token"));
    expect(AT(etcd.address, .headers = {textf("Authorization: %s", token)}),
           "POST /v3/kv/put {'key':'%s'}", 200, "", coded("app/last").text);
    /* This ends the user's tokens. */
    expect(AT(etcd.address, .headers = {textf("Authorization: %s", token)}),
           "POST /v3/auth/user/changepw {'name':'root','password':'pw'}", 200, "");
    kill(pid, SIGTERM);
    kill(pid, SIGCONT);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    assert_false(is_told("does not answer"));
    expect(AT(own), "GET /key/app/last", 200, "");
}

TEST_WITH(the_last_step_tries_every_endpoint, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    struct relay *relay = relay_start(etcd.address);
    char all[512], *end = stpcpy(all, relay_address(relay));
    for (int i = 0; i < 4; i++) {
        end += sprintf(end, ",127.0.0.1:%u", port_free());
    }
    sprintf(end, ",%s", etcd.address);
    const pid_t pid = FOLLOW("import", "--from-etcd", all, "--revisions", "keep", "--prefix", "m");
    kill(pid, SIGSTOP);
    relay_stop(relay);
    put(etcd.address, "mode", 0);
    kill(pid, SIGTERM);
    kill(pid, SIGCONT);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    expect_equal(true);
}

TEST_WITH(the_last_step_finds_differences_and_undoes_no_write, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    grant(HOLDER);
    put(etcd.address, "job/9", HOLDER);
    put(etcd.address, "lost", 0);
    put(etcd.address, "mode", 0);
    const pid_t pid = FOLLOW(IMPORT, "--delete");
    drop(own, "lost");
    drop(own, "job/9");
    expect(AT(own), "POST /key {'mode':'newer','fresh':1}", 200, "");
    follow_end(pid, "with a comparison");
    assert_true(is_told("mode was changed by a client") && is_told("3 skipped"));
    assert_true(is_told("repeat the copy with --overwrite"));
    expect(AT(own), "GET /key/lost", 200, "");
    expect(AT(own), "GET /key/mode", 200, "~newer");
    expect(AT(own), "GET /key/fresh", 200, "");
    expect(AT(own), "GET /key/job/9", 404, "");
    RUN(CLI_OK, "", IMPORT, "--overwrite");
    expect(AT(own), "GET /key/mode", 200, "{'mode':'v'}");
}

/* etcd 3.7 omits the leases from a list without values. A tap imitates that by spoiling the field's
 * name. */
TEST_WITH(the_last_step_reads_no_values_if_etcd_omits_leases, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    grant(HOLDER);
    put(etcd.address, "job/9", HOLDER);
    put(etcd.address, "mode", 0);
    struct tap *leases = tap_open(etcd.address, "\"lease");
    struct tap *values = tap_open(tap_address(leases), "\"value");
    const pid_t pid = FOLLOW("import", "--from-etcd", tap_address(values), "--revisions", "keep");
    assert_true(tap_take_count(values) >= 2);
    tap_damage(leases);
    follow_end(pid, "without leases");
    assert_int_equal(tap_take_count(values), 0);
    expect(AT(own), "POST /v3/kv/range {'key':'%s'}", 200, "~\"lease\":\"9\"", coded("job/9").text);
    tap_close(values);
    tap_close(leases);
}

static void busy_write(void)
{
    put(etcd.address, "w/busy", 0);
}

/* A write comes before each request of the last step, however short that is. `option` is one more of the import. */
static int end_under_writer(const char *revisions, const char *prefix, const char *option)
{
    struct relay *relay = relay_start(etcd.address);
    const pid_t pid = FOLLOW("import", "--from-etcd", relay_address(relay), "--revisions",
                             revisions, "--prefix", prefix, option);
    relay_precede(relay, busy_write);
    for (int i = 0; i < 100; i++) {
        busy_write();
    }
    kill(pid, SIGTERM);
    const int status = process_wait(pid, WAIT_MS_MAX);
    relay_stop(relay);
    return status;
}

TEST_WITH(a_forgotten_writer_keeps_the_cluster_closed, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "w/busy", 0);
    assert_int_equal(end_under_writer("keep", "w/", "--keys-only"), CLI_REFUSED);
    assert_true(is_told("the key w/busy has changed"));
    expect(AT(own), "PUT /key/early 1", 503, "~importing");
    assert_int_equal(end_under_writer("keep", "w/", "--source-gone"), CLI_OK);
    assert_true(is_told("changes after revision"));
    expect(AT(own), "PUT /key/open 1", 200, "");
}

TEST_WITH(a_forgotten_writer_fails_a_move_into_an_open_cluster_too, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "mode", 0);
    put(etcd.address, "w/busy", 0);
    assert_int_equal(end_under_writer("raise", "w/", "--keys-only"), CLI_REFUSED);
    assert_true(is_told("the key w/busy has changed"));
    assert_int_equal(end_under_writer("raise", "w/", "--source-gone"), CLI_OK);
    assert_int_equal(end_under_writer("raise", "m", "--keys-only"), CLI_OK);
}

TEST_WITH(a_writer_of_other_keys_is_no_obstacle, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "mode", 0);
    assert_int_equal(end_under_writer("keep", "m", "--keys-only"), CLI_OK);
}

TEST_WITH(the_last_step_mends_what_a_restored_etcd_has_changed, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "a", 0);
    put(etcd.address, "b", 0);
    put(etcd.address, "a", 0);
    const pid_t pid = FOLLOW(IMPORT, "--revisions", "keep");
    kill(pid, SIGSTOP);
    kill(etcd.pid, SIGKILL);
    etcd_remove(&etcd);
    temp_folder_make(etcd.folder);
    etcd_again(&etcd);
    put(etcd.address, "a", 0);
    put(etcd.address, "b", 0);
    put(etcd.address, "b", 0);
    kill(pid, SIGTERM);
    kill(pid, SIGCONT);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    expect_equal(true);
}

TEST_WITH(the_way_back_names_elections_whose_leaders_must_restart, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    for (int i = 0; i < 9; i++) {
        put(own, "mode", 0);
    }
    expect(AT(own), "POST /v3/lease/grant {'ID':26,'TTL':3600}", 200, "");
    expect(AT(own), "POST /v3/election/campaign {'name':'%s','lease':26}", 200, "",
           coded("primary").text);
    put(own, "service/a", 26);
    put(own, "ended/1a", 26);
    const pid_t pid = FOLLOW("export", "--to-etcd", etcd.address);
    drop(own, "ended/1a");
    put(own, "later/1a", 26);
    follow_end(pid, "back");
    assert_true(is_told("restart the leaders") && is_told(" primary\n") && is_told(" later\n"));
    assert_false(is_told(" ended\n") || is_told(" service\n"));
}

TEST_WITH(options_leave_revisions_and_users_alone, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    uint64_t head = 0;
    for (int i = 0; i < 20; i++) {
        head = put(etcd.address, "mode", 0);
    }
    expect(AT(etcd.address), "POST /v3/auth/role/add {'name':'app'}", 200, "");
    RUN(CLI_USAGE, "contradict", IMPORT, "--no-raise", "--revisions", "keep");
    RUN(CLI_OK, "neither kept nor raised", IMPORT, "--no-raise", "--keys-only");
    expect_equal(false);
    assert_true(put(own, "own", 0) < head);
    expect(AT(own), "GET /roles/app", 404, "");
}

TEST_WITH(an_import_waits_for_one_of_other_keys, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "a/1", 0);
    put(etcd.address, "b/1", 0);
    const pid_t other = process_start(
        (const char *const[]){TIERKV_PATH, "-e", own, IMPORT, "--prefix", "a/", NULL}, output);
    RUN(CLI_OK, "1 key set", IMPORT, "--prefix", "b/");
    assert_int_equal(process_wait(other, WAIT_MS_MAX), 0);
    expect_equal(false);
}

TEST_WITH(a_signal_opens_a_cluster_that_was_closed_unasked, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    for (int lease = 1; lease <= 200; lease++) { /* They keep the import busy */
        grant(lease);
    }
    const pid_t pid =
        process_start((const char *const[]){TIERKV_PATH, "-e", own, IMPORT, NULL}, output);
    eventually(AT(own), "GET /status", 200, "~began_ms");
    kill(pid, SIGTERM);
    const int status = process_wait(pid, WAIT_MS_MAX);
    assert_true(status == 128 + SIGTERM || (status == 0 && is_told("copied revision")));
    expect(AT(own), "PUT /key/open 1", 200, "");
}

TEST_WITH(a_cluster_in_use_rises_above_etcd, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    for (int lease = SECOND; lease <= HOLDER; lease++) {
        grant(lease);
    }
    queue_make();
    uint64_t head = 0;
    for (int i = 0; i < 20; i++) {
        head = put(etcd.address, "mode", 0);
    }
    put(own, "own", 0);
    RUN(CLI_REFUSED, "without keys", IMPORT, "--revisions", "keep");
    drop(own, "own");
    expect(AT(own), "POST /v3/lease/grant {'ID':99,'TTL':3600}", 200, "");
    RUN(CLI_REFUSED, "and leases", IMPORT, "--revisions", "keep");
    expect(AT(own), "POST /v3/lease/revoke {'ID':99}", 200, "");
    RUN(CLI_OK, "new revisions", IMPORT);
    expect(AT(own), "GET /history/own", 200, "~'v'");
    expect_watcher(own, head, "compacted");
    expect_handover(own, HOLDER);
}

TEST_WITH(a_failed_import_leaves_the_cluster_open_and_can_be_repeated, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    char long_key[2801] = ""; /* In base64 */
    memset(long_key, 'z', sizeof(long_key) - 1);
    for (int i = 0; i < 20; i++) {
        put(etcd.address, "mode", 0);
    }
    expect(AT(etcd.address), "POST /v3/kv/put {'key':'%s'}", 200, "", long_key);
    RUN(CLI_REFUSED, "--skip", IMPORT);
    expect(AT(own), "GET /status", 200, "{'import':{'state':'aborted'}}");
    RUN(CLI_REFUSED, "--abort", IMPORT, "--revisions", "keep");
    RUN(CLI_OK, "is open", "import", "--abort");

    expect(AT(etcd.address), "POST /v3/kv/deleterange {'key':'%s'}", 200, "", long_key);
    const uint64_t head = answered_revision();
    RUN(CLI_OK, "revisions are kept", IMPORT);
    RUN(CLI_OK, "1 was equal", IMPORT);
    expect_equal(true);
    expect_watcher(own, head, "mode=v");
}

static void set(const char *address, const char *key, const char *value)
{
    expect(AT(address), "POST /v3/kv/put {'key':'%s','value':'%s'}", 200, "", coded(key).text,
           coded(value).text);
}

static uint64_t revision_of(const char *address)
{
    expect(AT(address), "POST /v3/kv/range {'key':'AA=='}", 200, "");
    return answered_revision();
}

/* No way to repeat the copy writes anything. */
static void expect_conflict(const char *verb, const char *option, const char *target,
                            const char *text)
{
    const uint64_t before = revision_of(target);
    RUN(CLI_REFUSED, text, verb, option, etcd.address, "--delete");
    RUN(CLI_REFUSED, text, verb, option, etcd.address, "--delete", "--follow");
    RUN(CLI_REFUSED, "--overwrite", verb, option, etcd.address, "--delete", "--dry-run");
    assert_int_equal(revision_of(target), before);
}

/* After a finished copy. The source's new key comes first, and must not be written either. */
static void expect_conflicts(const char *verb, const char *option, const char *source,
                             const char *target)
{
    put(source, textf("a/%s", verb), 0);
    set(target, "mode", "newer");
    RUN(CLI_REFUSED, "mode was written", verb, option, etcd.address);
    RUN(CLI_REFUSED, "mode was written", verb, option, etcd.address, "--prefix", "mo");
    set(source, "mode", verb);
    expect_conflict(verb, option, target, "mode was written");
    RUN(CLI_OK, "2 keys set", verb, option, etcd.address, "--overwrite");

    put(target, "fresh", 0);
    expect_conflict(verb, option, target, "fresh was written");
    drop(target, "fresh");
    drop(target, "mode");
    expect_conflict(verb, option, target, "mode was deleted");
    drop(target, "job/9");
    expect_conflict(verb, option, target, "job/9 was deleted");
    put(target, "job/9", HOLDER);
    expect_conflict(verb, option, target, "job/9 was written");
    RUN(CLI_OK, "", verb, option, etcd.address, "--overwrite");

    /* The source is still in use, and a run is interrupted. */
    const pid_t pid = FOLLOW(verb, option, etcd.address);
    set(source, "mode", "first");
    eventually(AT(target), "POST /v3/kv/range {'key':'%s'}", 200, textf("~%s", coded("first").text),
               coded("mode").text);
    kill(pid, SIGKILL);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 128 + SIGKILL);
    set(source, "mode", "second");
    RUN(CLI_OK, "1 key set", verb, option, etcd.address);
    expect_equal(false);
}

TEST_WITH(a_first_import_that_was_killed_protects_later_writes_too, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    put(etcd.address, "mode", 0);
    const pid_t pid = FOLLOW(IMPORT);
    kill(pid, SIGKILL);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 128 + SIGKILL);
    set(own, "mode", "newer");
    expect_conflict("import", "--from-etcd", own, "mode was written");
}

TEST_WITH(a_repetition_undoes_nothing_that_clients_have_done, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    grant(HOLDER);
    put(etcd.address, "job/9", HOLDER);
    put(etcd.address, "mode", 0);
    RUN(CLI_OK, "revisions are kept", IMPORT);
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    eventually(AT(own), "POST /import {'step':'abort'}", 200, "");
    expect_conflicts("import", "--from-etcd", etcd.address, own);

    set(own, "mode", "back");
    RUN(CLI_OK, "1 key set", "export", "--to-etcd", etcd.address);
    expect_conflicts("export", "--to-etcd", own, etcd.address);

    set(etcd.address, "mode", "over");
    RUN(CLI_OK, "1 key set", IMPORT);
    drop(own, "mode");
    put(etcd.address, "late", 0);
    RUN(CLI_REFUSED, "mode was deleted", IMPORT);
    RUN(CLI_OK, "1 key set", IMPORT, "--overwrite", "--prefix", "mode");
    drop(etcd.address, "mode");
    RUN(CLI_REFUSED, "mode was deleted", "export", "--to-etcd", etcd.address);
}

static bool returns_after_a_renewal(void)
{
    expect(AT(etcd.address), "POST /v3/lease/keepalive {'ID':%d}", 200, "", HOLDER);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-e", own, IMPORT, "--skip", NULL);
    const bool has_run = result.status == CLI_OK;
    process_result_free(&result);
    return has_run;
}

TEST_WITH(skipped_and_expired_keys_are_no_conflict, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    grant(HOLDER);
    put(etcd.address, "job/9", HOLDER);
    put(etcd.address, "mode", 0);
    put(etcd.address, "x", 0);
    RUN(CLI_OK, "", "rule", "set", "x", "--format", "json");
    RUN(CLI_OK, "1 skipped", IMPORT, "--skip");
    expect(AT(own), "POST /v3/lease/revoke {'ID':%d}", 200, "", HOLDER);
    RUN(CLI_REFUSED, "job/9 was deleted", IMPORT, "--skip");
    WAIT_UNTIL(returns_after_a_renewal());
    expect(AT(own), "GET /key/job/9", 200, "");
    drop(own, "mode");
    RUN(CLI_REFUSED, "mode was deleted", IMPORT, "--skip");
}

TEST_WITH(the_cluster_remembers_the_newest_copies, set_up, tear_down)
{
    const uint64_t before = put(own, "mode", 0);
    for (int i = 0; i <= 70; i++) {
        expect(AT(own),
               "POST /import {'step':'note','source':'s%d','revision':%d,'other_revision':7}", 200,
               "", i < 70 ? i : 30, i);
    }
    expect(AT(own), "POST /import {'step':'note','source':'s','revision':1,'other_revision':-1}",
           400, "");
    assert_int_equal(revision_of(own), before);
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    eventually(AT(own), "POST /import {'step':'abort'}", 200, ""); /* It has applied its log */
    expect(AT(own), "GET /status", 200, "");
    assert_string_equal(answered_text("copies.0.source"), "s30");
    assert_int_equal(json_integer_value(answered_json("copies.0.revision")), 70);
    assert_int_equal(json_integer_value(answered_json("copies.0.other_revision")), 7);
    assert_int_equal(json_array_size(answered_json("copies")), 64);
    assert_string_equal(answered_text("copies.1.source"), "s69");
    assert_string_equal(answered_text("copies.63.source"), "s6");
}

TEST_WITH(a_cluster_is_not_copied_into_itself, set_up, tear_down)
{
    const uint64_t before = put(own, "mode", 0);
    RUN(CLI_REFUSED, "the cluster itself", "export", "--to-etcd", own);
    assert_int_equal(revision_of(own), before);
    drop(own, "mode");
    RUN(CLI_REFUSED, "the cluster itself", "import", "--from-etcd", own, "--follow", "--revisions",
        "keep");
    put(own, "mode", 0);
}

TEST_WITH(a_user_without_admin_must_give_up_the_revision, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    static struct rights rights;
    put(etcd.address, "mode", 0);
    rights_open(&rights, own);
    const char *token =
        rights_user(&rights, "writer", "{'grants':[{'prefix':'','allow':['read','write']}]}");
    setenv("TIERKV_TOKEN", token, 1);
    RUN(CLI_REFUSED, "lacks the right admin", IMPORT, "--revisions", "keep");
    RUN(CLI_REFUSED, "--no-raise", IMPORT, "--keys-only");
    RUN(CLI_REFUSED, "--no-raise instead of --revisions", IMPORT, "--keys-only", "--revisions",
        "raise");
    RUN(CLI_REFUSED, "--no-raise", IMPORT, "--keys-only", "--follow");
    RUN(CLI_REFUSED, "--no-raise", IMPORT, "--keys-only", "--dry-run");
    expect(AT(own, .token = token), "GET /key/mode", 404, "");
    RUN(CLI_OK, "neither kept nor raised", IMPORT, "--no-raise");
    unsetenv("TIERKV_TOKEN");
    expect(AT(own, .token = token), "GET /key/mode", 200, "{'mode':'v'}");
}

TEST_WITH(protected_keys_reach_an_open_store_only_on_request, set_up, tear_down)
{
    if (!has_etcd) {
        skip();
    }
    static struct rights rights;
    put(etcd.address, "secret", 0);
    put(own, "mine", 0);
    rights_open(&rights, own);
    setenv("TIERKV_TOKEN", rights.root, 1);
    const uint64_t before = revision_of(etcd.address);
    RUN(CLI_REFUSED, "etcdctl user add root && etcdctl auth enable", "export", "--to-etcd",
        etcd.address);
    assert_int_equal(revision_of(etcd.address), before);
    RUN(CLI_OK, "1 key set", "export", "--to-etcd", etcd.address, "--allow-open");

    expect(AT(etcd.address), "POST /v3/auth/user/add {'name':'root','password':'pw'}", 200, "");
    expect(AT(etcd.address), "POST /v3/auth/user/grant {'user':'root','role':'root'}", 200, "");
    expect(AT(etcd.address), "POST /v3/auth/enable {}", 200, "");
    setenv("ETCDCTL_PASSWORD", "pw", 1);
    rights_do(&rights, "PUT", "/auth", "{'enabled':false}");
    RUN(CLI_REFUSED, "tierkv user add root", IMPORT, "--etcd-user", "root");
    RUN(CLI_REFUSED, "tierkv user add root", IMPORT, "--etcd-user", "root", "--follow");
    expect(AT(own), "GET /key/secret", 404, "");
    rights_do(&rights, "PUT", "/auth", "{'enabled':true}");
    RUN(CLI_OK, "1 key set", IMPORT, "--etcd-user", "root");
    RUN(CLI_OK, "2 were equal", "export", "--to-etcd", etcd.address, "--etcd-user", "root");
    unsetenv("ETCDCTL_PASSWORD");
    unsetenv("TIERKV_TOKEN");
}
