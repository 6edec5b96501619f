/* tierkv import from other stores: from a real etcd under writes, while everything breaks that may, and from
 * Consul's API, which another cluster of TierKV speaks. */
#include "client/cli/cli.h"
#include "lib/etcd.h"
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/whole_file.h"

#include <inttypes.h>
#include <jansson.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct cluster *cluster;
static char output[TEMP_FOLDER_PATH_BYTES + 16];

static int set_up(void **state)
{
    temp_folder_set_up(state);
    snprintf(output, sizeof(output), "%s/output", temp_folder);
    cluster = cluster_start(1, NULL);
    return 0;
}

static int tear_down(void **state)
{
    cluster_teardown(state);
    return temp_folder_tear_down(state);
}

/* Begins an import. */
#define BEGIN(...)                                                                                 \
    process_start((const char *const[]){TIERKV_PATH, "-e", cluster_endpoints(cluster), "import",   \
                                        __VA_ARGS__, NULL},                                        \
                  output)
/* Runs it to its end, and looks for a text in its output or its errors. */
#define IMPORT(status, text, ...)                                                                  \
    result_expect((status), (text),                                                                \
                  process_run_list(60000, TIERKV_PATH, "-e", cluster_endpoints(cluster), "import", \
                                   __VA_ARGS__, NULL))

static void result_expect(int status, const char *text, struct process_result result)
{
    if (result.status != status ||
        (strstr(result.output, text) == NULL && strstr(result.errors, text) == NULL)) {
        fail_msg("status %d instead of %d: %s%s instead of %s", result.status, status,
                 result.output, result.errors, text);
    }
    process_result_free(&result);
}

static void expect_wrong_target(const char *target, const char *source)
{
    result_expect(
        CLI_REFUSED, "-e must name the cluster's http-listen",
        process_run_list(60000, TIERKV_PATH, "-e", target, "import", "--from-etcd", source, NULL));
}

static bool is_told(const char *text)
{
    char *told = whole_file_read(output, NULL);
    bool found = strstr(told, text) != NULL;
    free(told);
    return found;
}

/* ---- Equality ---- */

/* All keys with their values and leases, as both stores answer. */
static json_t *keys_of(const char *address)
{
    ask(AT(address), "POST /v3/kv/range {'key':'AA==','range_end':'AA=='}");
    json_t *root = json_incref(answered_json("")), *one;
    json_t *keys = json_array();
    size_t i;
    json_array_foreach(json_object_get(root, "kvs"), i, one)
    {
        json_object_del(one, "create_revision");
        json_object_del(one, "mod_revision");
        json_object_del(one, "version");
        json_array_append(keys, one);
    }
    if (root == NULL) {
        json_array_append_new(keys, json_string(address)); /* Equal to nothing */
    }
    json_decref(root);
    return keys;
}

static bool has_keys(const json_t *keys)
{
    json_t *ours = keys_of(cluster_address(cluster, 0));
    bool equal = json_equal(keys, ours) != 0;
    json_decref(ours);
    return equal;
}

static bool is_equal(const char *source)
{
    json_t *theirs = keys_of(source);
    bool equal = has_keys(theirs);
    json_decref(theirs);
    return equal;
}

/* Fails with the words of an import that has ended. */
static bool is_running(pid_t import)
{
    if (process_wait(import, 0) != -1) {
        fail_msg("the import has ended: %s", (char *)whole_file_read(output, NULL));
    }
    return true;
}

/* ---- Writes ---- */

#define KEYS 300

struct writer {
    const char *address;
    struct random random;
    _Atomic bool ended;
    _Atomic unsigned writes; /* Acknowledged */
};

/* A put, or the deletion of a few keys in a row. */
static bool write_any(struct writer *writer)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char body[160];
    uint64_t key = random_below(&writer->random, KEYS), value = random_next(&writer->random);
    char first = digits[key / 64], second = digits[key % 64], text[20];
    bool is_put = value % 4 != 0;
    snprintf(text, sizeof(text), "%016" PRIx64, value);
    if (is_put) { /* The texts are base64 of any bytes; some values are empty */
        snprintf(body, sizeof(body), "{\"key\":\"w%c%c/\",\"value\":\"%.*s\"}", first, second,
                 (int)(value / 4 % 5) * 4, text);
    } else {
        snprintf(body, sizeof(body), "{\"key\":\"w%c%c/\",\"range_end\":\"w%c%c/\"}", first, second,
                 first, digits[(key % 64 + 2) % 64]);
    }
    return ask(AT(writer->address), "POST %s %s", is_put ? "/v3/kv/put" : "/v3/kv/deleterange",
               body) == 200;
}

static void *write_always(void *context)
{
    struct writer *writer = context;
    while (!atomic_load(&writer->ended)) {
        if (write_any(writer)) {
            atomic_fetch_add(&writer->writes, 1);
        } else {
            usleep(1000);
        }
    }
    return NULL;
}

static void writes_wait(struct writer *writer, unsigned n)
{
    unsigned before = atomic_load(&writer->writes);
    WAIT_UNTIL(atomic_load(&writer->writes) >= before + n);
}

/* Forgets the earlier versions of all keys. */
static void compact(const char *address)
{
    ask(AT(address), "POST /v3/kv/range {'key':'AA=='}");
    expect(AT(address), "POST /v3/kv/compaction {'revision':'%s'}", 200, "",
           answered_text("header.revision"));
}

/* The import learns of its end before it learns of these writes. */
static void end_after_a_last_write(pid_t import, const char *source)
{
    kill(import, SIGSTOP);
    expect(AT(source), "POST /v3/kv/put {'key':'bGFzdA=='}", 200, "");
    expect(AT(source), "POST /v3/kv/put {'key':'bGFzdA==','value':'MQ=='}", 200, "");
    kill(import, SIGTERM);
    kill(import, SIGCONT);
    assert_int_equal(process_wait(import, WAIT_MS_MAX), 0);
    assert_true(is_equal(source));
}

/* ---- etcd ---- */

TEST_WITH(the_cluster_equals_an_etcd_that_is_written_whatever_breaks, set_up, tear_down)
{
    struct etcd etcd;
    struct writer writer = {.random = random_new()};
    pthread_t thread;
    if (!etcd_start(&etcd)) {
        cluster_stop(cluster);
        return;
    }
    writer.address = etcd.address;
    assert_int_equal(pthread_create(&thread, NULL, write_always, &writer), 0);
    writes_wait(&writer, 200);
    pid_t import = BEGIN("--from-etcd", etcd.address, "--follow");
    WAIT_UNTIL(is_told("caught up"));
    writes_wait(&writer, 100);
    kill(import, SIGKILL);
    (void)process_wait(import, WAIT_MS_MAX);
    writes_wait(&writer, 100);
    assert_int_equal(truncate(output, 0), 0);
    json_t *before = keys_of(cluster_address(cluster, 0));
    import = BEGIN("--from-etcd", etcd.address, "--follow");
    /* An import waits only for a server that has answered it once. */
    WAIT_UNTIL(is_running(import) && !has_keys(before));
    json_decref(before);
    cluster_node_kill(cluster, 0);
    writes_wait(&writer, 100);
    cluster_node_run(cluster, 0);
    writes_wait(&writer, 50);
    /* The import is late, and what it has missed is gone. */
    kill(import, SIGSTOP);
    etcd_end(&etcd);
    etcd_again(&etcd);
    writes_wait(&writer, 100);
    compact(etcd.address);
    kill(import, SIGCONT);
    writes_wait(&writer, 50);
    atomic_store(&writer.ended, true);
    pthread_join(thread, NULL);
    WAIT_UNTIL(is_running(import) && is_equal(etcd.address));
    WAIT_UNTIL(is_told("caught up"));
    end_after_a_last_write(import, etcd.address);
    IMPORT(0, "0 keys set, 0 deleted", "--from-etcd", etcd.address, "--delete");
    etcd_remove(&etcd);
    cluster_stop(cluster);
}

static long seconds_left(void)
{
    ask(NODE(cluster, 0), "POST /v3/lease/timetolive {'ID':77}");
    return strtol(answered_text("TTL"), NULL, 10);
}

/* The cluster raises the TTL of this lease to 90 s. */
TEST_WITH(a_lease_is_reused_only_with_its_own_ttl, set_up, tear_down)
{
    char port[32], listen[64];
    snprintf(port, sizeof(port), "127.0.0.1:%u", port_free());
    snprintf(listen, sizeof(listen), "--etcd-listen=%s", port);
    struct cluster *etcd = cluster;
    cluster = cluster_start(1, (const char *const[]){"--election-timeout=60s", listen, NULL});
    const char *source = cluster_address(etcd, 0), *own = cluster_address(cluster, 0);
    expect(AT(source), "POST /v3/lease/grant {'ID':-5,'TTL':80}", 200, "");
    expect(AT(source), "POST /v3/kv/put {'key':'YQ==','lease':-5}", 200, "");
    expect(AT(own), "POST /v3/lease/grant {'ID':-5,'TTL':600}", 200, "");
    IMPORT(CLI_REFUSED, "with that id and 600 s", "--from-etcd", source);
    expect(AT(own), "POST /v3/lease/revoke {'ID':-5}", 200, "");
    IMPORT(0, "1 key set", "--from-etcd", source);
    IMPORT(0, "0 keys set", "--from-etcd", source);
    assert_true(is_equal(source));
    result_expect(
        0, "0 keys set", /* The port for etcd's clients will do, too */
        process_run_list(60000, TIERKV_PATH, "-e", port, "import", "--from-etcd", source, NULL));
    cluster_stop(etcd);
    cluster_stop(cluster);
}

TEST_WITH(leases_are_kept_and_keys_that_are_too_long_are_named, set_up, tear_down)
{
    struct etcd etcd;
    if (!etcd_start(&etcd)) {
        cluster_stop(cluster);
        return;
    }
    expect(AT(etcd.address), "POST /v3/lease/grant {'ID':77,'TTL':500}", 200, "");
    expect(AT(etcd.address), "POST /v3/kv/put {'key':'bGVhc2U=','lease':77}", 200, "");
    IMPORT(0, "1 key set", "--from-etcd", etcd.address);
    assert_true(is_equal(etcd.address));
    expect(NODE(cluster, 0), "GET /lease/77", 200, "~'ttl':500");
    /* A later import finds the key equal, and renews its lease all the same. */
    WAIT_UNTIL(seconds_left() < 499);
    uint64_t began_ms = clock_now_ms();
    IMPORT(0, "0 keys set", "--from-etcd", etcd.address);
    long left = seconds_left();
    assert_true(left + (long)(clock_now_ms() - began_ms) / 1000 >= 499);

    expect(AT(etcd.address), "POST /v3/kv/put {'key':'%0700d'}", 200, "", 0);
    IMPORT(0, "1 key set", "--from-etcd", etcd.address);
    expect(AT(etcd.address), "POST /v3/kv/put {'key':'%02732d'}", 200, "", 0);
    IMPORT(CLI_REFUSED, "has 2049 bytes", "--from-etcd", etcd.address);
    IMPORT(0, "1 skipped", "--from-etcd", etcd.address, "--skip");
    IMPORT(CLI_REFUSED, "does not answer as Consul does", "--from-consul", etcd.address);
    expect_wrong_target(etcd.address, etcd.address);
    etcd_remove(&etcd);
    cluster_stop(cluster);
}

/* ---- Consul ---- */

static void change(const char *method, const char *address, const char *path)
{
    eventually(AT(address), "%s %s \xff{'", 200, "", method, path);
}

TEST_WITH(the_cluster_follows_a_consul_but_not_into_emptiness, set_up, tear_down)
{
    struct cluster *consul = cluster_start(1, NULL);
    const char *source = cluster_address(consul, 0), *own = cluster_address(cluster, 0);
    change("PUT", source, "/v1/kv/a%20%C3%A7/%7D%22?cas=0&flags=18446744073709551615");
    change("PUT", source, "/v1/kv/b%FF");
    change("PUT", source, "/v1/kv/c");
    IMPORT(0, "1 key set", "--from-consul", source, "--prefix", "a ç/");
    IMPORT(0, "1 was equal", "--from-consul", source, "--prefix", "/a ç/");
    expect(AT(own), "GET /v1/kv/a?recurse", 200, "~'Flags':18446744073709551615,");
    IMPORT(CLI_REFUSED, "is not UTF-8", "--from-consul", source);
    IMPORT(0, "1 key set, 0 deleted, 1 was equal, 1 skipped", "--from-consul", source, "--skip");
    change("DELETE", source, "/v1/kv/b%FF");
    expect(AT(own), "POST /key {'c':2}", 200, "");
    IMPORT(CLI_REFUSED, "c was written", "--from-consul", source);
    setenv("CONSUL_HTTP_TOKEN", "secret", 1);
    IMPORT(CLI_REFUSED, "Switch RBAC on", "--from-consul", source, "--overwrite");
    IMPORT(0, "1 key set", "--from-consul", source, "--overwrite", "--allow-open");
    unsetenv("CONSUL_HTTP_TOKEN");

    pid_t import = BEGIN("--from-consul", source, "--follow");
    WAIT_UNTIL(is_told("caught up"));
    change("DELETE", source, "/v1/kv/c");
    WAIT_UNTIL(is_equal(source));
    cluster_node_kill(consul, 0);
    cluster_node_run(consul, 0);
    change("PUT", source, "/v1/kv/d");
    WAIT_UNTIL(is_equal(source));
    end_after_a_last_write(import, source);

    assert_int_equal(truncate(output, 0), 0);
    import = BEGIN("--from-consul", source, "--follow");
    WAIT_UNTIL(is_told("caught up"));
    change("DELETE", source, "/v1/kv/?recurse");
    assert_int_equal(process_wait(import, WAIT_MS_MAX), CLI_REFUSED);
    IMPORT(0, "3 deleted", "--from-consul", source, "--delete", "--force");

    IMPORT(CLI_USAGE, "--etcd-user only with --from-etcd", "--from-consul", source, "--etcd-user",
           "a");
    IMPORT(CLI_USAGE, "--prefix only with --from-etcd", output, "--prefix", "a");
    result_expect(
        0, "--from-consul",
        process_run_list(60000, TIERKV_PATH, "complete", "2", "tierkv", "import", "--from", NULL));
    cluster_stop(consul);
    cluster_stop(cluster);
}

/* ---- Keys of others ---- */

/* Ends the import when it has caught up. */
static void follow_briefly(const char *option, const char *source)
{
    unlink(output);
    const pid_t import = BEGIN(option, source, "--follow");
    WAIT_UNTIL(is_told("caught up"));
    kill(import, SIGTERM);
    assert_int_equal(process_wait(import, WAIT_MS_MAX), 0);
}

static bool has(const char *path)
{
    return says(NODE(cluster, 0), "GET %s?meta", 200, "", path);
}

TEST_WITH(following_deletes_only_keys_that_came_from_its_source, set_up, tear_down)
{
    struct cluster *first = cluster_start(1, NULL), *second = cluster_start(1, NULL);
    const char *one = cluster_address(first, 0), *two = cluster_address(second, 0);
    const char *own = cluster_address(cluster, 0);
    expect(AT(one), "POST /key {'a':1,'b':1,'c':1,'gone':1}", 200, "");
    expect(AT(two), "POST /key {'a':1,'b':1,'new':1}", 200, "");
    change("PUT", own, "/key/mine");
    change("PUT", own, "/key/b");
    IMPORT(CLI_REFUSED, "such as mine, and --follow would replace the value of b", "--from-etcd",
           one, "--follow");
    assert_false(has("/key/a"));
    change("DELETE", own, "/key/mine");
    change("DELETE", own, "/key/b");

    /* As an import that names no author leaves them */
    expect(AT(own), "POST /key {'a':1,'old':1}", 200, "");
    follow_briefly("--from-etcd", one);
    assert_true(is_told("old is not known to be a copy") && has("/key/old"));
    change("DELETE", own, "/key/old");
    assert_true(is_equal(one));
    expect(AT(two), "POST /key {'b':2}", 200, "");
    IMPORT(CLI_REFUSED, "such as c", "--from-etcd", two, "--follow");
    IMPORT(CLI_REFUSED, "such as c", "--from-consul", two, "--follow");

    /* The same source goes on, although no key is common. */
    expect(AT(one),
           "POST /txn {'then':[{'put':'a','value':'2'},{'delete':'b'},{'delete':'c'},"
           "{'delete':'gone'}]}",
           200, "");
    follow_briefly("--from-etcd", one);
    assert_true(is_equal(one));

    const pid_t import = BEGIN("--from-consul", two, "--follow");
    WAIT_UNTIL(has("/key/new"));
    change("PUT", own, "/key/mine");
    change("DELETE", two, "/key/new");
    WAIT_UNTIL(!has("/key/new"));
    kill(import, SIGTERM);
    assert_int_equal(process_wait(import, WAIT_MS_MAX), 0);
    assert_true(has("/key/mine"));
    follow_briefly("--from-consul", two);
    assert_true(has("/key/mine"));
    IMPORT(0, "1 deleted", "--from-consul", two, "--delete");
    cluster_stop(second);
    cluster_stop(first);
    cluster_stop(cluster);
}

static void session_acquire(const char *address, const char *key, const char *body)
{
    char path[128];
    ask(AT(address, .body = body), "PUT /v1/session/create");
    assert_non_null(answered_json("ID"));
    snprintf(path, sizeof(path), "/v1/kv/%s?acquire=%s", key, answered_text("ID"));
    change("PUT", address, path);
}

TEST_WITH(a_copy_neither_revives_nor_ends_transient_keys, set_up, tear_down)
{
    struct cluster *other = cluster_start(1, NULL);
    const char *source = cluster_address(other, 0), *own = cluster_address(cluster, 0);
    session_acquire(source, "c/ends", "{\"Behavior\":\"delete\"}");
    session_acquire(source, "c/stays", "{}");
    expect(AT(own), "POST /lock/c/held {'ttl':'1h'}", 200, "");
    change("PUT", own, "/key/c/timed?ttl=1h");
    IMPORT(0, "1 key set, 0 deleted, 0 were equal, 3 skipped", "--from-consul", source, "--delete");
    assert_true(has("/key/c/stays") && has("/key/c/held") && has("/key/c/timed") &&
                !has("/key/c/ends"));
    IMPORT(0, "c/stays arrive free", "--from-consul", source);
    assert_false(has("/key/c/ends"));
    /* An earlier copy goes when its key has become the lock of such a session. */
    change("PUT", source, "/key/c/later");
    IMPORT(0, "1 key set", "--from-consul", source);
    session_acquire(source, "c/later", "{\"Behavior\":\"delete\"}");
    follow_briefly("--from-consul", source);
    assert_false(has("/key/c/later"));
    change("PUT", source, "/key/c/timed");
    IMPORT(0, "c/timed has the same value", "--from-consul", source);
    expect(AT(own), "GET /key/c/timed?meta", 200, "~expires_ms");
    expect(AT(source), "POST /key {'c/timed':2}", 200, "");
    IMPORT(CLI_REFUSED, "c/timed has a lease, a lock or a TTL", "--from-consul", source);
    IMPORT(0, "1 key set, 1 deleted", "--from-consul", source, "--delete", "--replace-transient",
           "--overwrite");
    IMPORT(0, "0 keys set", "--from-consul", source);

    /* A key with a copied lease goes when the source lacks it. */
    expect(AT(source), "POST /lease {'ttl':'1h','lease':'7'}", 200, "");
    expect(AT(own), "POST /lease {'ttl':'1h','lease':'8'}", 200, "");
    change("PUT", source, "/key/e/a");
    change("PUT", source, "/key/e/copied?lease=7");
    change("PUT", own, "/key/e/mine?lease=8");
    IMPORT(0, "2 keys set", "--from-etcd", source, "--prefix", "e/");
    change("DELETE", source, "/lease/7");
    IMPORT(0, "1 deleted, 1 was equal, 1 skipped", "--from-etcd", source, "--prefix", "e/",
           "--delete");
    assert_true(has("/key/e/mine"));
    cluster_stop(other);
    cluster_stop(cluster);
}

TEST_WITH(changes_of_a_watch_spare_the_keys_of_others, set_up, tear_down)
{
    struct cluster *etcd = cluster;
    cluster = cluster_start(1, (const char *const[]){"--history-bytes=0", NULL});
    const char *source = cluster_address(etcd, 0), *own = cluster_address(cluster, 0);
    expect(AT(source), "POST /key {'stays':1,'w/copy':1,'w/mine':1,'w/timed':1}", 200, "");
    const pid_t import = BEGIN("--from-etcd", source, "--follow", "--skip");
    WAIT_UNTIL(is_told("caught up"));
    expect(AT(own), "POST /lock/w/held {'ttl':'1h'}", 200, "");
    change("PUT", own, "/key/w/timed?ttl=1h");
    change("PUT", own, "/key/w/mine");
    expect(AT(source), "POST /key {'w/held':2,'w/timed':2,'w/new':2}", 200, "");
    WAIT_UNTIL(has("/key/w/new"));
    change("DELETE", source, "/key?prefix=w/");
    WAIT_UNTIL(!has("/key/w/new"));
    kill(import, SIGTERM);
    assert_int_equal(process_wait(import, WAIT_MS_MAX), 0);
    assert_true(has("/key/w/held") && has("/key/w/timed") && has("/key/w/mine"));
    assert_false(has("/key/w/copy"));
    assert_true(is_told("3 skipped"));
    follow_briefly("--from-etcd", source);
    assert_true(has("/key/w/mine"));
    cluster_stop(etcd);
    cluster_stop(cluster);
}

TEST_WITH(following_does_not_switch_to_another_cluster, set_up, tear_down)
{
    struct cluster *first = cluster_start(1, NULL), *second = cluster_start(1, NULL);
    char both[128];
    snprintf(both, sizeof(both), "%s,%s", cluster_address(first, 0), cluster_address(second, 0));
    change("PUT", cluster_address(first, 0), "/key/a");
    change("PUT", cluster_address(second, 0), "/key/b");
    const pid_t import = BEGIN("--from-etcd", both, "--follow");
    WAIT_UNTIL(is_told("caught up"));
    cluster_stop(first);
    WAIT_UNTIL(is_told("another cluster of etcd"));
    assert_int_equal(process_wait(import, WAIT_MS_MAX), CLI_REFUSED);
    assert_true(has("/key/a") && !has("/key/b"));
    cluster_stop(second);
    cluster_stop(cluster);
}
