/* PATCH, ?pointer, and the commands for documents, on one cluster. */
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES    3
#define PATCHERS 16
#define PATCHES  8

static struct cluster *cluster;
static struct http_answer last;
static struct process_result ran;

/* Tries the nodes in turn, until one can serve. */
static void send_until_served(struct http_request request, size_t node, struct http_answer *answer)
{
    const uint64_t end_ms = clock_now_ms() + WAIT_MS_MAX;

    request.follow = true;
    for (;; test_sleep_ms(50)) {
        request.address = cluster_address(cluster, node++ % NODES);
        http_free(answer);
        http_run(&request, answer);
        if ((answer->failure == 0 && answer->status != 503) || clock_now_ms() > end_ms) {
            return;
        }
    }
}

static void ask(const char *method, const char *path, const char *header, const char *body,
                long status, const char *words)
{
    send_until_served(
        (struct http_request){.method = method, .path = path, .body = body, .headers = {header}}, 0,
        &last);
    if (last.status != status || (*words != '\0' && strstr(last.body, words) == NULL)) {
        fail_msg("%s %s: %ld %s", method, path, last.status, last.body);
    }
}

static uint64_t number(const struct http_answer *answer, const char *name)
{
    json_t *root = json_loads(answer->body, 0, NULL);
    const uint64_t value = (uint64_t)json_integer_value(json_object_get(root, name));

    json_decref(root);
    return value;
}

static void a_patch_keeps_all_that_it_does_not_name(void **state)
{
    char text[64];

    ask("PUT", "/key/a?flags=7&ttl=1h", NULL, "{\"v\": 1.10, \"n\": 1}", 200, "");
    ask("GET", "/key/a?meta", NULL, NULL, 200, "expires_ms");
    const uint64_t expires_ms = number(&last, "expires_ms");
    const size_t revision = number(&last, "revision");
    ask("PATCH", "/key/a?dry_run", NULL, "{\"v\":2}", 200, "revision");
    snprintf(text, sizeof(text), "If-None-Match: \"%zu\"", revision);
    ask("GET", "/key/a?pointer=/n", text, NULL, 304, "");
    snprintf(text, sizeof(text), "If-Match: \"%zu\"", revision);
    ask("PATCH", "/key/a", text, "{\"n\":2}", 200, "revision");
    ask("PATCH", "/key/a", text, "{\"n\":3}", 412, "changed");
    ask("GET", "/key/a?pointer=/n", text, NULL, 412, "changed");
    ask("GET", "/key/a?pointer=", NULL, NULL, 200, "{\"v\": 1.10, \"n\": 2}");
    assert_string_equal(http_header(&last, "content-type"), "application/json");
    snprintf(text, sizeof(text), "/key/a?revision=%zu&pointer=%%2Fn", revision);
    ask("GET", text, NULL, NULL, 200, "");
    assert_string_equal(last.body, "1");
    ask("GET", "/key/a?meta", NULL, NULL, 200, "\"flags\":7");
    assert_int_equal(number(&last, "expires_ms"), expires_ms);

    ask("POST", "/lease", NULL, "{\"lease\":5,\"ttl\":\"1h\"}", 200, "");
    ask("PUT", "/key/a?lease=5", NULL, "{}", 200, "");
    ask("PATCH", "/key/a", NULL, "{\"n\":2}", 200, "");
    ask("GET", "/key/a?meta", NULL, NULL, 200, "\"lease\"");
}

static void bad_requests_change_nothing(void **state)
{
    ask("PUT", "/key/b", NULL, "{ }", 200, "");
    ask("PATCH", "/key/b", NULL, "{a:1}", 400, "double quotes");
    ask("PATCH", "/key/b", NULL, NULL, 400, "empty");
    ask("PATCH", "/key/b?ttl=1s", NULL, "1", 400, "invalid_query");
    ask("PATCH", "/key/b?locked=l&token=1", NULL, "1", 412, "lock_lost");
    ask("PATCH", "/key/b", "Content-Type: application/json-patch+json", "[]", 415, "merge-patch");
    ask("GET", "/key/b?pointer=a", NULL, NULL, 400, "slash");
    ask("GET", "/key/b?pointer=/a", NULL, NULL, 404, "no_such_pointer");
    ask("GET", "/key/absent?pointer=/a", NULL, NULL, 404, "not_found");
    ask("GET", "/key/b?raw", NULL, NULL, 200, "{ }");
}

static void a_repetition_gets_the_first_answer_whatever_became_of_the_key(void **state)
{
    ask("PATCH", "/key/c", "Idempotency-Key: 1", "{}", 404, "not_found");
    ask("PUT", "/key/c", NULL, "", 200, "");
    ask("GET", "/key/c?pointer=", NULL, NULL, 409, "not_json");
    ask("PATCH", "/key/c", "Idempotency-Key: 2", "{}", 409, "not_json");
    ask("PUT", "/key/c", NULL, "{}", 200, "");
    ask("PATCH", "/key/c", "Idempotency-Key: 1", "{}", 404, "not_found");
    ask("PATCH", "/key/c", "Idempotency-Key: 2", "{}", 409, "not_json");
    ask("PATCH", "/key/c", "Idempotency-Key: 3", "{}", 200, "");
    const uint64_t revision = number(&last, "revision");
    ask("DELETE", "/key/c", NULL, NULL, 200, "");
    ask("PATCH", "/key/c", "Idempotency-Key: 3", "{}", 200, "");
    assert_int_equal(number(&last, "revision"), revision);
}

/* Writes the path of a key that only the leader's cold tier has. */
static bool cold_find(char *path, size_t size, const char *query)
{
    const json_t *row;
    size_t i;

    ask("GET", "/key?prefix=big/&details&values=false", NULL, NULL, 200, "");
    json_t *root = json_loads(last.body, 0, NULL);
    *path = '\0';
    json_array_foreach(json_object_get(root, "keys"), i, row)
    {
        if (strcmp(json_string_value(json_object_get(row, "tier")), "cold") == 0) {
            snprintf(path, size, "/key/%s%s", json_string_value(json_object_get(row, "key")),
                     query);
        }
    }
    json_decref(root);
    return *path != '\0';
}

static void a_cold_value_is_patched_up_to_the_largest_size(void **state)
{
    static char letters[100000], document[sizeof(letters) + 16];
    char path[64];

    random_text(1, letters, sizeof(letters));
    snprintf(document, sizeof(document), "{\"a\":\"%s\"}", letters);
    for (int i = 0; i < 40; i++) {
        snprintf(path, sizeof(path), "/key/big/%d", i);
        ask("PUT", path, NULL, document, 200, "");
    }
    WAIT_UNTIL(cold_find(path, sizeof(path), "?pointer=/a"));
    ask("GET", path, NULL, NULL, 200, letters);
    WAIT_UNTIL(cold_find(path, sizeof(path), ""));
    ask("PATCH", path, NULL, "{\"b\":1}", 200, "");
    document[2] = 'b';
    ask("PATCH", path, NULL, document, 413, "value_too_large");
    ask("GET", path, "Accept: application/octet-stream", NULL, 200, "\",\"b\":1}");
    assert_non_null(strstr(last.body, letters));
}

#define RUN(...)                                                                                   \
    (process_result_free(&ran),                                                                    \
     ran = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", __VA_ARGS__, NULL), ran.status)

static void commands_write_with_a_condition_and_read_a_part(void **state)
{
    assert_int_equal(RUN("put", "--if-revision", "0", "--ttl", "1h", "d", "{}"), 0);
    assert_int_equal(RUN("patch", "d", "{\"a &b\":1.10}"), 0);
    assert_int_equal(RUN("put", "--if-revision", "0", "d", "{}"), 1);
    assert_int_equal(RUN("patch", "--if-revision", "1", "d", "1"), 1);
    assert_int_equal(RUN("put", "--if-revision", "x", "d", "1"), 2);
    assert_int_equal(RUN("patch", "d", "[{\"op\":\"remove\"}]"), 2);
    assert_int_equal(RUN("get", "--pointer", "/x", "d"), 1);
    assert_int_equal(RUN("get", "--pointer", "/a &b", "d"), 0);
    assert_string_equal(ran.output, "1.10");
    ask("GET", "/key/d?meta", NULL, NULL, 200, "expires_ms");
}

/* The script finds the file in $0. */
static int edit(const char *script)
{
    char editor[1024];

    snprintf(editor, sizeof(editor), "sh -c '%s'", script);
    setenv("VISUAL", editor, 1);
    return RUN("edit", "it's/$e.json");
}

static void expect_kept(const char *text)
{
    char *path = strstr(ran.errors, "kept in ");

    assert_non_null(path);
    path[strcspn(path, "\n")] = '\0';
    char *kept = whole_file_read(path + strlen("kept in "), NULL);
    assert_non_null(strstr(kept, text));
    free(kept);
}

static void edit_never_loses_a_text(void **state)
{
    assert_int_equal(edit("echo [1] >$0"), 0);
    assert_int_equal(edit("echo [2] >$0"), 0);
    assert_non_null(strstr(ran.output, "\n-[1]\n"));
    assert_int_equal(edit("echo >>$0"), 0);
    assert_non_null(strstr(ran.errors, "no change"));
    assert_int_equal(
        edit("echo [3] >$0; " TIERKV_PATH " put \"$(printf \"it\\047s/\\044e.json\")\" [4]"), 1);
    expect_kept("[3]");
    assert_int_equal(edit("echo [5] >$0; false"), 6);
    expect_kept("[5]");
    assert_int_equal(edit("echo [6, >$0"), 6);
    expect_kept("[6,");
    ask("GET", "/key/it's/$e.json?raw", NULL, NULL, 200, "[4]");
    assert_int_equal(edit("echo \ufeff[7] >$0"), 0);
    assert_int_equal(RUN("get", "it's/$e.json"), 0);
    assert_string_equal(ran.output, "[7]");
    assert_int_equal(RUN("put", "it's/$e.json", "\ufeff[7]"), 0);
    assert_int_equal(edit("echo \ufeff[x] >$0"), 6);
    assert_int_equal(edit("echo 8 >$0"), 0);
}

static struct patcher {
    pthread_t thread;
    uint64_t revisions[2][PATCHES];
} patchers[PATCHERS];
static atomic_uint n_patched;

/* Sends all its patches, and then all of them again. Every other patcher lets followers do the work. */
static void *patcher_run(void *own)
{
    struct patcher *patcher = own;
    const size_t index = (size_t)(patcher - patchers);
    struct http_answer answer = {0};
    char body[64];

    for (int i = 0; i < 2 * PATCHES; i++) {
        snprintf(body, sizeof(body), "{\"%zu-%d\":1}", index, i % PATCHES);
        send_until_served(
            (struct http_request){
                .method = "PATCH",
                .path = "/key/shared",
                .body = body,
                .headers = {"Idempotency-Key: 1", index % 2 ? "tierkv-forward: true" : NULL}},
            index, &answer);
        patcher->revisions[i / PATCHES][i % PATCHES] = number(&answer, "revision");
        n_patched++;
    }
    http_free(&answer);
    return NULL;
}

static void *crowd_patch(void *address)
{
    for (int i = 0; i < PATCHES; i++) {
        struct http_answer answer = {0};
        http_run(
            &(struct http_request){
                .address = address, .method = "PATCH", .path = "/key/crowded", .body = "{}"},
            &answer);
        http_free(&answer);
    }
    return NULL;
}

static void the_loops_of_a_node_do_not_compete_for_a_key(void **state)
{
    struct cluster *lone = cluster_start(1, (const char *[]){"--http-loops=16", NULL});
    char *address = strdup(cluster_address(lone, 0));
    pthread_t threads[PATCHERS];

    assert_int_equal(RUN("-e", address, "put", "crowded", "{}"), 0);
    for (size_t i = 0; i < PATCHERS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, crowd_patch, address), 0);
    }
    for (size_t i = 0; i < PATCHERS; i++) {
        pthread_join(threads[i], NULL);
    }
    http_free(&last);
    http_run(
        &(struct http_request){.address = address, .method = "GET", .path = "/key/crowded?meta"},
        &last);
    const uint64_t attempts = http_metric(address, "tierkv_write_latency_seconds_count");
    cluster_stop(lone);
    free(address);
    assert_int_equal(number(&last, "version"), 1 + PATCHERS * PATCHES);
    assert_in_range(attempts, PATCHERS * PATCHES, PATCHERS * (PATCHES + 2));
}

static void rivals_and_a_killed_leader_neither_lose_nor_repeat_a_patch(void **state)
{
    const size_t leader = cluster_wait_leader(cluster);

    ask("PUT", "/key/shared", "Idempotency-Key: 1", "{ \"v\": 1.10 }", 200, "");
    for (size_t i = 0; i < PATCHERS; i++) {
        assert_int_equal(pthread_create(&patchers[i].thread, NULL, patcher_run, &patchers[i]), 0);
    }
    WAIT_UNTIL(n_patched >= 2 * PATCHERS);
    cluster_node_kill(cluster, leader);
    for (size_t i = 0; i < PATCHERS; i++) {
        pthread_join(patchers[i].thread, NULL);
    }
    for (size_t i = 0; i < PATCHERS; i++) {
        assert_memory_equal(patchers[i].revisions[0], patchers[i].revisions[1],
                            sizeof(patchers[i].revisions[0]));
    }
    ask("GET", "/key/shared?meta", NULL, NULL, 200, "");
    assert_int_equal(number(&last, "version"), 1 + PATCHERS * PATCHES);
    ask("GET", "/key/shared?raw", NULL, NULL, 200, "{ \"v\": 1.10, ");
    json_t *root = json_loads(last.body, 0, NULL);
    assert_int_equal(json_object_size(root), 1 + PATCHERS * PATCHES);
    json_decref(root);
}

static int set_up(void **state)
{
    cluster =
        cluster_start(NODES, (const char *[]){"--hot-bytes=1MiB", "--warm-bytes=1MiB",
                                              "--cold-segment-bytes=1MiB", "--flush-interval=50ms",
                                              "--max-value-bytes=128KiB", NULL});
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    setenv("TMPDIR", cluster_folder(cluster), 1);
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_patch_keeps_all_that_it_does_not_name),
        cmocka_unit_test(bad_requests_change_nothing),
        cmocka_unit_test(a_repetition_gets_the_first_answer_whatever_became_of_the_key),
        cmocka_unit_test(a_cold_value_is_patched_up_to_the_largest_size),
        cmocka_unit_test(commands_write_with_a_condition_and_read_a_part),
        cmocka_unit_test(edit_never_loses_a_text),
        cmocka_unit_test(the_loops_of_a_node_do_not_compete_for_a_key),
        cmocka_unit_test(rivals_and_a_killed_leader_neither_lose_nor_repeat_a_patch),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
