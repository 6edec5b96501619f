/* tierkv export --to-etcd into a real etcd, and what it shares with the import: leases, the order of locks, and dry
 * runs. */
#include "base/base64.h"
#include "client/cli/cli.h"
#include "lib/etcd.h"
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/whole_file.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct cluster *cluster;
static struct etcd etcd;
static bool has_etcd;
static const char *own; /* The cluster's address */
static char output[TEMP_FOLDER_PATH_BYTES + 16];

static int set_up(void **state)
{
    temp_folder_set_up(state);
    snprintf(output, sizeof(output), "%s/output", temp_folder);
    has_etcd = etcd_start(&etcd);
    cluster = cluster_start(1, (const char *const[]){"--max-value-bytes=2MiB", NULL});
    own = cluster_address(cluster, 0);
    return 0;
}

static int tear_down(void **state)
{
    if (has_etcd) {
        etcd_remove(&etcd);
    }
    cluster_stop(cluster);
    cluster_teardown(state);
    return temp_folder_tear_down(state);
}

/* Runs the command line, and looks for a text in its output or its errors. */
#define RUN(status, text, ...)                                                                     \
    result_expect((status), (text), process_run_list(120000, TIERKV_PATH, "-e", own, __VA_ARGS__))
#define EXPORT(status, text, ...)                                                                  \
    RUN(status, text, "export", "--to-etcd", etcd.address, __VA_ARGS__)
#define IMPORT(status, text, ...)                                                                  \
    RUN(status, text, "import", "--from-etcd", etcd.address, __VA_ARGS__)

static void result_expect(int status, const char *text, struct process_result result)
{
    if (result.status != status ||
        (strstr(result.output, text) == NULL && strstr(result.errors, text) == NULL)) {
        fail_msg("status %d instead of %d: %s%s instead of %s", result.status, status,
                 result.output, result.errors, text);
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

static pid_t follow_begin(const char *verb, const char *option)
{
    unlink(output);
    const pid_t pid = process_start(
        (const char *const[]){TIERKV_PATH, "-e", own, verb, option, etcd.address, "--follow", NULL},
        output);
    WAIT_UNTIL(is_told("caught up"));
    return pid;
}

static void follow_end(pid_t pid)
{
    kill(pid, SIGTERM);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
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

static void grant(const char *address, int lease, int seconds)
{
    expect(AT(address), "POST /v3/lease/grant {'ID':%d,'TTL':%d}", 200, "", lease, seconds);
}

static void put(const char *address, const char *key, int lease)
{
    expect(AT(address), "POST /v3/kv/put {'key':'%s','value':'dg==','lease':%d}", 200, "",
           coded(key).text, lease);
}

static void drop(const char *address, const char *key)
{
    expect(AT(address), "POST /v3/kv/deleterange {'key':'%s'}", 200, "", coded(key).text);
}

/* 0: there is no such key. */
static long long created(const char *address, const char *key)
{
    expect(AT(address), "POST /v3/kv/range {'key':'%s'}", 200, "", coded(key).text);
    const json_t *row = json_array_get(answered_json("kvs"), 0);
    return row != NULL
               ? strtoll(json_string_value(json_object_get(row, "create_revision")), NULL, 10)
               : 0;
}

static long long revision(const char *address)
{
    expect(AT(address), "POST /v3/kv/range {'key':'AA=='}", 200, "");
    return strtoll(answered_text("header.revision"), NULL, 10);
}

static void count_expect(const char *address, int n)
{
    expect(AT(address), "POST /v3/kv/range {'key':'AA==','range_end':'AA==','count_only':true}",
           200, "");
    assert_int_equal(answered_json("count") != NULL ? strtol(answered_text("count"), NULL, 10) : 0,
                     n);
}

static size_t leases_count(const char *address)
{
    expect(AT(address), "POST /v3/lease/leases {}", 200, "");
    return json_array_size(answered_json("leases"));
}

static void queue_expect(const char *address, const char *first, const char *second,
                         const char *third)
{
    assert_true(created(address, first) > 0);
    assert_true(created(address, first) < created(address, second));
    assert_true(created(address, second) < created(address, third));
}

/* Keys that begin with n/. */
static void many_put(const char *address, int n)
{
    for (int first = 0; first < n; first += 100) {
        char body[100 * 64], key[16];
        size_t length = 0;
        for (int i = first; i < first + 100; i++) {
            snprintf(key, sizeof(key), "n/%d", i);
            length += (size_t)snprintf(body + length, sizeof(body) - length,
                                       "%s{\"request_put\":{\"key\":\"%s\"}}", i > first ? "," : "",
                                       coded(key).text);
        }
        expect(AT(address), "POST /v3/kv/txn {'success':[%s]}", 200, "", body);
    }
}

/* ---- Tests ---- */

TEST_WITH(an_export_copies_what_etcd_can_hold_and_names_the_rest, set_up, tear_down)
{
    if (!has_etcd) {
        return;
    }
    char *large = calloc(1, 1700001);
    memset(large, 'x', 1700000);
    expect(AT(own, .body = large), "PUT /key/large", 200, "");
    free(large);
    many_put(own, 300);
    grant(own, -7, 600);
    grant(own, 8, 700);
    put(own, "leased", -7);
    expect(AT(own), "PUT /v1/kv/flagged?flags=3 x", 200, "");
    expect(AT(own), "PUT /key/timed?ttl=1h x", 200, "");
    expect(AT(own), "POST /lock/held {'ttl':'1h'}", 200, "");

    EXPORT(CLI_REFUSED, "large has a value of 1700000 bytes", "--dry-run", NULL);
    EXPORT(0, "nothing was written: 303 keys set", "--dry-run", "--skip", NULL);
    assert_int_equal(revision(etcd.address), 1);
    assert_int_equal(leases_count(etcd.address), 0);

    EXPORT(CLI_REFUSED, "--max-request-bytes", NULL);
    EXPORT(0, "not copied: flags, locks of", "--skip", NULL);
    count_expect(etcd.address, 303);
    expect(AT(etcd.address), "POST /v3/lease/timetolive {'ID':8}", 200, "~'grantedTTL':'700'");
    expect(AT(etcd.address), "POST /v3/kv/range {'key':'%s'}", 200, "~'lease':'-7'",
           coded("leased").text);
    expect(AT(etcd.address), "POST /v3/kv/range {'key':'%s'}", 200,
           "~'lease':", coded("timed").text);
    EXPORT(0, "0 keys set, 0 deleted, 303 were equal, 2 skipped", "--skip", NULL);
    RUN(CLI_USAGE, "--follow only with --to-etcd", "export", "--follow", NULL);
}

TEST_WITH(no_watcher_that_returns_is_silent, set_up, tear_down)
{
    if (!has_etcd) {
        return;
    }
    for (int i = 0; i < 250; i++) {
        put(own, "a", 0);
    }
    /* The history of other keys stays. */
    put(etcd.address, "foreign", 0);
    EXPORT(0, "run etcdctl compact", NULL);
    EXPORT(0, "run etcdctl compact", "--prefix", "a", "--force", "--delete", NULL);
    expect(AT(etcd.address), "POST /v3/kv/range {'key':'AA==','revision':2}", 200, "");
    drop(etcd.address, "foreign");

    put(own, "a", 0);
    const pid_t export = follow_begin("export", "--to-etcd");
    for (int i = 0; i < 50; i++) {
        put(own, "b", 0);
        expect(AT(own), "POST /v3/kv/txn {'success':[{'request_put':{'key':'Yg=='}}]}", 200, "");
    }
    follow_end(export);
    assert_true(is_told("etcd is compacted"));
    expect(AT(etcd.address), "POST /v3/kv/range {'key':'AA==','revision':%lld}", 400, "~compacted",
           revision(own) + 1);
    count_expect(etcd.address, 2);
}

/* The first of the queue has released the lock since the move, and waits again under the same key. */
TEST_WITH(old_keys_in_etcd_get_their_new_place_and_only_copies_are_deleted, set_up, tear_down)
{
    if (!has_etcd) {
        return;
    }
    for (int lease = 1; lease <= 4; lease++) {
        grant(etcd.address, lease, 600);
    }
    put(etcd.address, "lock/b", 2);
    put(etcd.address, "lock/c", 3);
    put(etcd.address, "lock/a", 1);
    put(etcd.address, "lock/d", 4);
    put(etcd.address, "gone", 0);
    IMPORT(0, "5 keys set", NULL);
    queue_expect(own, "lock/b", "lock/c", "lock/a");
    drop(own, "gone");
    drop(own, "lock/d");
    drop(own, "lock/b");
    put(own, "lock/b", 2);
    const long long holder = created(etcd.address, "lock/c");

    put(etcd.address, "foreign", 0);
    EXPORT(CLI_REFUSED, "such as foreign", "--follow", NULL);
    EXPORT(0, "foreign is not known to be a copy", NULL);
    queue_expect(etcd.address, "lock/c", "lock/a", "lock/b");
    assert_int_equal(created(etcd.address, "lock/c"), holder);
    count_expect(etcd.address, 4);
    EXPORT(0, "1 deleted", "--delete", NULL);

    /* The export meets all these changes at once. */
    pid_t export = follow_begin("export", "--to-etcd");
    kill(export, SIGSTOP);
    put(own, "lock/d", 4);
    drop(own, "lock/c");
    put(own, "lock/c", 3);
    put(own, "new", 0);
    kill(export, SIGCONT);
    WAIT_UNTIL(created(etcd.address, "new") != 0);
    queue_expect(etcd.address, "lock/b", "lock/d", "lock/c");

    kill(export, SIGKILL);
    (void)process_wait(export, WAIT_MS_MAX);
    drop(own, "new");
    export = follow_begin("export", "--to-etcd");
    grant(own, 5, 600);
    follow_end(export);
    count_expect(etcd.address, 4);
    count_expect(own, 4);
    assert_int_equal(leases_count(etcd.address), 5);
}

static long seconds_left(const char *address, int lease)
{
    expect(AT(address), "POST /v3/lease/timetolive {'ID':%d}", 200, "", lease);
    return strtol(answered_text("TTL"), NULL, 10);
}

#define RENEWED_N 20

/* Renews the leases in the cluster. True: the time of each copy has grown since an earlier call. */
static bool all_are_renewed(long least[RENEWED_N])
{
    bool are = true;
    usleep(200000); /* Spares the processor */
    for (int i = 0; i < RENEWED_N; i++) {
        ask(AT(own), "POST /v3/lease/keepalive {'ID':%d}", i + 1);
        const long left = seconds_left(etcd.address, i + 1);
        least[i] = least[i] == 0 || left < least[i] ? left : least[i];
        are = are && left > least[i];
    }
    return are;
}

TEST_WITH(copies_of_leases_are_renewed, set_up, tear_down)
{
    long least[RENEWED_N] = {0};
    if (!has_etcd) {
        return;
    }
    put(own, "a", 0);
    const pid_t export = follow_begin("export", "--to-etcd");
    for (int i = 0; i < RENEWED_N; i++) {
        grant(own, i + 1, 24);
    }
    WAIT_UNTIL(leases_count(etcd.address) == RENEWED_N);
    WAIT_UNTIL(all_are_renewed(least));
    follow_end(export);
}

/* A restore raises the revision beyond all that writes could reach. */
TEST_WITH(a_wide_gap_of_revisions_is_refused, set_up, tear_down)
{
    char restore[sizeof(output) + 16], bump[80];
    if (!has_etcd) {
        return;
    }
    put(own, "a", 0);
    RUN(0, "", "backup", output, NULL);
    cluster_stop(cluster);
    snprintf(restore, sizeof(restore), "--restore=%s", output);
    cluster = cluster_start(1, (const char *const[]){restore, NULL});
    own = cluster_address(cluster, 0);
    WAIT_UNTIL(says(AT(own), "GET /key/a", 200, ""));
    snprintf(bump, sizeof(bump), "--bump-revision %lld --mark-compacted",
             revision(own) + 2 - revision(etcd.address));
    EXPORT(CLI_REFUSED, bump, NULL);
    EXPORT(CLI_REFUSED, "--no-raise", "--follow", NULL);
    count_expect(etcd.address, 0);
    EXPORT(0, "restart all clients", "--no-raise", NULL);
    count_expect(etcd.address, 1);
}

TEST_WITH(an_import_copies_all_leases, set_up, tear_down)
{
    if (!has_etcd) {
        return;
    }
    put(own, "other", 0);
    for (int lease = 1; lease <= 100; lease++) {
        grant(etcd.address, lease, 1000 + lease);
    }
    put(etcd.address, "a/leased", 50);
    IMPORT(0, "leases without copied keys", "--prefix", "a/", NULL);
    assert_int_equal(leases_count(own), 1);
    IMPORT(0, "1 was equal", NULL);
    assert_int_equal(leases_count(own), 100);
    assert_in_range(seconds_left(own, 100), 900, 1100);
}

TEST_WITH(a_dry_import_writes_nothing_and_fails_as_the_real_one, set_up, tear_down)
{
    if (!has_etcd) {
        return;
    }
    many_put(etcd.address, 1200);
    grant(etcd.address, 1, 600);
    put(etcd.address, "x.json", 1);
    put(own, "mine", 0);
    expect(AT(own), "PUT /key/x.json 7", 200, "");
    const long long before = revision(own), theirs = revision(etcd.address);
    IMPORT(0, "would set x.json", "--dry-run", NULL);
    IMPORT(0, "would delete mine", "--dry-run", "--delete", NULL);
    IMPORT(0, "nothing was written: 1201 keys set, 1 deleted", "--dry-run", "--delete", "--follow",
           NULL);
    IMPORT(0, "1201 keys set, 0 deleted", "--dry-run", "--follow", "--overwrite", NULL);
    IMPORT(CLI_REFUSED, "such as mine", "--dry-run", "--follow", NULL);
    IMPORT(CLI_REFUSED, "such as mine", "--follow", "--force", NULL);
    assert_int_equal(revision(own), before);
    assert_int_equal(revision(etcd.address), theirs);
    assert_int_equal(leases_count(own), 0);

    /* Each transaction alone would fit. */
    RUN(0, "", "rule", "set", "n/", "--keys", "1100", NULL);
    IMPORT(CLI_REFUSED, "they reach 1200 keys of 1100", "--dry-run", NULL);
    RUN(0, "", "rule", "set", "x", "--format", "json", NULL);
    IMPORT(CLI_REFUSED, "the key x.json", "--dry-run", "--prefix", "x", NULL);
    grant(own, 1, 60);
    IMPORT(CLI_REFUSED, "with that id and 60 s", "--dry-run", NULL);
    count_expect(own, 2);
}
