/* Consul's keys and trees, as its clients use them. */
#include "lib/consul.h"
#include "lib/port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void an_entry_has_the_members_of_consul(void **state)
{
    char text[256];

    consul_expect("PUT", "/v1/kv/app/a?flags=9007199254740993", "bar", 200, "true");
    uint64_t created = consul_number("app/a", "CreateIndex");
    consul_expect("PUT", "/v1/kv/app/a?flags=9007199254740993", "baz", 200, "true");
    uint64_t changed = consul_number("app/a", "ModifyIndex");
    assert_true(changed > created);
    snprintf(text, sizeof(text),
             "[{\"LockIndex\":0,\"Key\":\"app/a\",\"Flags\":9007199254740993,\"Value\":\"YmF6\","
             "\"CreateIndex\":%llu,\"ModifyIndex\":%llu}]",
             (unsigned long long)created, (unsigned long long)changed);
    /* Libraries send the index of one key as cas. */
    assert_int_equal(consul_expect("GET", "/v1/kv/app/a", NULL, 200, text), changed);
    assert_int_equal(
        consul_expect("GET", "/v1/kv/app%2Fa?consistent&dc=dc1&token=x", NULL, 200, text), changed);
}

static void flags_have_64_bits(void **state)
{
    consul_expect("PUT", "/v1/kv/flags?flags=18446744073709551615", "x", 200, "true");
    struct http_answer answer = consul_ask("GET", "/v1/kv/flags", NULL);
    assert_non_null(strstr(answer.body, "\"Flags\":18446744073709551615,"));
    http_free(&answer);
}

static void an_absent_key_has_an_index_and_no_body(void **state)
{
    assert_true(consul_expect("GET", "/v1/kv/absent", NULL, 404, "") > 0);
    struct http_answer answer = consul_ask("GET", "/v1/kv/absent?raw", NULL);
    assert_int_equal(answer.status, 404);
    assert_string_equal(http_header(&answer, "X-Consul-KnownLeader"), "true");
    assert_true(consul_node != 0 || strcmp(http_header(&answer, "X-Consul-LastContact"), "0") == 0);
    assert_string_equal(http_header(&answer, "Content-Length"), "0");
    http_free(&answer);
}

static void an_empty_value_is_null(void **state)
{
    consul_expect("PUT", "/v1/kv/empty", "", 200, "true");
    json_t *root = consul_get("/v1/kv/empty");
    assert_true(json_is_null(json_object_get(json_array_get(root, 0), "Value")));
    json_decref(root);
    consul_expect_stored("empty", "");
}

static void a_raw_value_runs_no_script(void **state)
{
    consul_expect("PUT", "/v1/kv/page", "<script>", 200, "true");
    struct http_answer answer = consul_ask("GET", "/v1/kv/page?raw", NULL);
    assert_string_equal(answer.body, "<script>");
    assert_string_equal(http_header(&answer, "Content-Type"), "text/plain");
    assert_string_equal(http_header(&answer, "X-Content-Type-Options"), "nosniff");
    assert_string_equal(http_header(&answer, "Content-Security-Policy"), "sandbox");
    http_free(&answer);
}

static void a_put_that_changes_nothing_takes_no_index(void **state)
{
    consul_expect("PUT", "/v1/kv/same?flags=3", "x", 200, "true");
    uint64_t index = consul_number("same", "ModifyIndex");
    consul_expect("PUT", "/v1/kv/same?flags=3", "x", 200, "true");
    assert_int_equal(consul_number("same", "ModifyIndex"), index);
    consul_expect("PUT", "/v1/kv/same", "x", 200, "true"); /* Without flags they become 0 */
    assert_true(consul_number("same", "ModifyIndex") > index);
    assert_int_equal(consul_number("same", "Flags"), 0);
}

static void names_have_any_bytes_and_are_the_native_keys(void **state)
{
    consul_expect("PUT", "/v1/kv/%C3%A7/../x%2F%2Fy%20+", "1", 200, "true");
    assert_true(http_says(consul_address(), "/key/%C3%A7/../x//y%20+?raw&level=stale", 200, "1"));
    consul_expect("PUT", "/v1/kv/b%FF%22", "2", 200, "true");
    consul_expect("GET", "/v1/kv/b?keys", NULL, 200, "[\"b\\ufffd\\\"\"]");
    consul_expect("GET", "/v1/kv/b?keys&pretty", NULL, 200, "[\n    \"b\\ufffd\\\"\"\n]\n");
    consul_expect("DELETE", "/v1/kv/b%FF%22", NULL, 200, "true");
}

static void cas_compares_the_index(void **state)
{
    char path[128];

    consul_expect("PUT", "/v1/kv/cas?cas=1", "0", 200, "false");
    consul_expect("PUT", "/v1/kv/cas?cas=0", "1", 200, "true");
    consul_expect("PUT", "/v1/kv/cas?cas=0", "2", 200, "false");
    uint64_t index = consul_number("cas", "ModifyIndex");
    snprintf(path, sizeof(path), "/v1/kv/cas?cas=%llu", (unsigned long long)index);
    consul_expect("PUT", path, "1", 200, "true"); /* The same value: nothing changes */
    consul_expect("PUT", path, "2", 200, "true");
    consul_expect("PUT", path, "3", 200, "false");
    consul_expect_stored("cas", "2");
    consul_expect("DELETE", path, NULL, 200, "false");
    consul_expect("DELETE", "/v1/kv/cas?cas=0", NULL, 200, "false");
    snprintf(path, sizeof(path), "/v1/kv/cas?cas=%llu",
             (unsigned long long)consul_number("cas", "ModifyIndex"));
    consul_expect("DELETE", path, NULL, 200, "true");
    consul_expect("DELETE", path, NULL, 200, "true"); /* Absent, as wanted */
    consul_expect("DELETE", "/v1/kv/cas", NULL, 200, "true");
}

static void a_tree_is_listed_cut_and_deleted(void **state)
{
    static const char *const keys[] = {"t/a", "t/b/1", "t/b/2", "t/c", "tx"};
    char path[64];

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        snprintf(path, sizeof(path), "/v1/kv/%s", keys[i]);
        consul_expect("PUT", path, "v", 200, "true");
    }
    json_t *tree = consul_get("/v1/kv/t/?recurse=true");
    assert_int_equal(json_array_size(tree), 4);
    for (size_t i = 0; i < 4; i++) {
        json_t *entry = json_array_get(tree, i);
        assert_string_equal(json_string_value(json_object_get(entry, "Key")), keys[i]);
        assert_string_equal(json_string_value(json_object_get(entry, "Value")), "dg==");
    }
    json_decref(tree);
    assert_true(consul_expect("GET", "/v1/kv/t/?keys", NULL, 200,
                              "[\"t/a\",\"t/b/1\",\"t/b/2\",\"t/c\"]") >=
                consul_number("tx", "ModifyIndex"));
    consul_expect("GET", "/v1/kv/t/?keys&separator=%2F", NULL, 200, "[\"t/a\",\"t/b/\",\"t/c\"]");
    consul_expect("GET", "/v1/kv/t?keys&seperator=/", NULL, 200, "[\"t/\",\"tx\"]");
    consul_expect("DELETE", "/v1/kv/t/b?recurse", NULL, 200, "true");
    consul_expect("GET", "/v1/kv/t?keys", NULL, 200, "[\"t/a\",\"t/c\",\"tx\"]");
    assert_true(consul_expect("GET", "/v1/kv/none?recurse", NULL, 404, "") > 0);
    assert_true(consul_expect("GET", "/v1/kv/none?keys", NULL, 404, "") > 0);
}

static void an_empty_prefix_means_all_keys(void **state)
{
    consul_expect("PUT", "/v1/kv/%00", "v", 200, "true");
    consul_expect("PUT", "/v1/kv/%FF%FF", "v", 200, "true");
    consul_expect("DELETE", "/v1/kv/?recurse", NULL, 200, "true");
    consul_expect("GET", "/v1/kv/?keys", NULL, 200, "[]");
    assert_true(consul_expect("GET", "/v1/kv/?recurse", NULL, 404, "") > 0);
}

/* One key moves between the first page of a tree and its last. */
static void *key_move(void *context)
{
    const _Atomic bool *ended = context;
    char body[160];

    for (unsigned i = 0; !*ended; i++) {
        snprintf(body, sizeof(body),
                 "[{\"KV\":{\"Verb\":\"delete\",\"Key\":\"large/"
                 "%c\"}},{\"KV\":{\"Verb\":\"set\",\"Key\":\"large/%c\"}}]",
                 "!~"[i % 2], "~!"[i % 2]);
        (void)http_status((struct http_request){.method = "PUT",
                                                .address = cluster_address(consul_cluster, 0),
                                                .path = "/v1/txn",
                                                .body = body});
    }
    return NULL;
}

static void ends_compare(void)
{
    static const char *const paths[] = {"/v1/kv/large/?recurse", "/v1/kv/large/?keys&separator=/"};
    _Atomic bool ended = false;
    unsigned torn = 0;
    pthread_t thread;

    consul_expect("PUT", "/v1/kv/large/!", "", 200, "true");
    assert_int_equal(pthread_create(&thread, NULL, key_move, &ended), 0);
    for (unsigned i = 0; i < 16; i++) {
        struct http_answer answer = consul_ask("GET", paths[i % 2], NULL);
        torn +=
            (strstr(answer.body, "large/!") == NULL) == (strstr(answer.body, "large/~") == NULL);
        http_free(&answer);
    }
    ended = true;
    pthread_join(thread, NULL);
    assert_int_equal(torn, 0);
}

/* Several pages of the engine. */
static void a_large_tree_comes_whole_and_as_of_one_revision(void **state)
{
    enum { KEYS = 12000, BATCH = 3000 };
    char *body = malloc(BATCH * 32);

    for (size_t first = 0; first < KEYS; first += BATCH) {
        size_t n = 0;
        for (size_t i = first; i < first + BATCH; i++) {
            n += (size_t)sprintf(body + n, "%s\"large/%05zu/x\":\"v\"", i == first ? "{" : ",", i);
        }
        strcpy(body + n, "}");
        assert_int_equal(
            http_status((struct http_request){.method = "POST",
                                              .address = cluster_address(consul_cluster, 0),
                                              .path = "/key",
                                              .body = body}),
            200);
    }
    free(body);
    json_t *tree = consul_get("/v1/kv/large/?recurse"),
           *names = consul_get("/v1/kv/large/?keys&separator=/");
    assert_int_equal(json_array_size(tree), KEYS);
    assert_int_equal(json_array_size(names), KEYS);
    assert_string_equal(json_string_value(json_array_get(names, KEYS - 1)), "large/11999/");
    json_decref(tree);
    json_decref(names);
    consul_expect("GET", "/v1/kv/?keys&separator=/", NULL, 200, "[\"large/\"]");
    ends_compare();
    consul_expect("DELETE", "/v1/kv/large?recurse", NULL, 200, "true");
}

static void errors_are_the_texts_of_consul(void **state)
{
    char *large = malloc(65538), path[2100] = "/v1/kv/";

    consul_expect("GET", "/v1/kv/", NULL, 400, "Missing key name");
    consul_expect("PUT", "/v1/kv/", "x", 400, "Missing key name");
    consul_expect("DELETE", "/v1/kv/", NULL, 400, "Missing key name");
    consul_expect("PUT", "/v1/kv/a?cas=1&acquire=x", "x", 400,
                  "Conflicting flags: cas=1&acquire=x");
    consul_expect("DELETE", "/v1/kv/a?cas=1&recurse", NULL, 400,
                  "Conflicting flags: cas=1&recurse");
    consul_expect("GET", "/v1/kv/a?index=x", NULL, 400, "Invalid index");
    consul_expect("GET", "/v1/kv/a?wait=x", NULL, 400, "Invalid wait time");
    consul_expect("GET", "/v1/kv/a?stale&consistent", NULL, 400,
                  "Cannot specify ?stale with ?consistent, conflicting semantics.");
    consul_expect("GET", "/v1/kv/a?dc=dc2", NULL, 500, "No path to datacenter");
    consul_expect("PUT", "/v1/kv/a?acquire=x", "x", 500, "invalid session \"x\"");
    consul_expect("POST", "/v1/kv/a", "x", 405, "method POST not allowed");
    consul_expect("GET", "/v1/acl/tokens", NULL, 401, "ACL support disabled");
    consul_expect("PUT", "/v1/kv/a?cas=", "x", 400, "Invalid cas: parsing \"\": invalid syntax");
    memset(large, 'x', 65537);
    large[65537] = '\0';
    consul_expect("PUT", "/v1/kv/a", large, 413,
                  "Request body(65537 bytes) too large, max size: 65536 bytes.");
    memset(path + 7, 'k', 2049);
    consul_expect("GET", path, NULL, 400, "Key name is longer than 2048 bytes");
    free(large);
}

static void a_write_is_seen_on_the_node_that_took_it(void **state)
{
    char value[16];

    for (unsigned i = 0; i < 50; i++) {
        consul_node = i % 2;
        snprintf(value, sizeof(value), "%u", i);
        consul_expect("PUT", "/v1/kv/seen", value, 200, "true");
        consul_expect("GET", "/v1/kv/seen?raw&stale", NULL, 200, value);
        consul_node = 1 - consul_node;
        consul_expect("GET", "/v1/kv/seen?raw", NULL, 200, value);
    }
}

static void any_node_tells_who_leads(void **state)
{
    char text[128];

    consul_node = 1;
    snprintf(text, sizeof(text), "\"%s\"", cluster_raft_address(consul_cluster, 0));
    consul_expect("GET", "/v1/status/leader", NULL, 200, text);
    snprintf(text, sizeof(text), "[\"%s\"]", cluster_raft_address(consul_cluster, 0));
    consul_expect("GET", "/v1/status/peers", NULL, 200, text);
    json_t *self = consul_get("/v1/agent/self");
    const char *datacenter, *name, *address;
    assert_int_equal(json_unpack(self, "{s:{s:s,s:s},s:{s:s}}", "Config", "Datacenter", &datacenter,
                                 "NodeName", &name, "Member", "Addr", &address),
                     0);
    assert_string_equal(datacenter, "dc1");
    assert_true(*name != '\0' && strchr(address, ':') == NULL);
    json_decref(self);
}

static void the_data_centre_and_a_second_port_are_settings(void **state)
{
    char listen[64];

    snprintf(listen, sizeof(listen), "--consul-listen=127.0.0.1:%u", port_free());
    const char *address = strchr(listen, '=') + 1;
    struct cluster *cluster =
        cluster_start(1, (const char *const[]){listen, "--datacenter=east", NULL});
    assert_true(http_says(address, "/v1/kv/?keys&dc=east", 200, "[]"));
    assert_true(http_says(address, "/v1/kv/?keys&dc=dc1", 500, "No path to datacenter"));
    assert_true(http_says(cluster_address(cluster, 0), "/v1/kv/?keys", 200, "[]"));
    cluster_stop(cluster);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_has_the_members_of_consul),
        cmocka_unit_test(flags_have_64_bits),
        cmocka_unit_test(an_absent_key_has_an_index_and_no_body),
        cmocka_unit_test(an_empty_value_is_null),
        cmocka_unit_test(a_raw_value_runs_no_script),
        cmocka_unit_test(a_put_that_changes_nothing_takes_no_index),
        cmocka_unit_test(names_have_any_bytes_and_are_the_native_keys),
        cmocka_unit_test(cas_compares_the_index),
        cmocka_unit_test(a_tree_is_listed_cut_and_deleted),
        cmocka_unit_test(an_empty_prefix_means_all_keys),
        cmocka_unit_test(a_large_tree_comes_whole_and_as_of_one_revision),
        cmocka_unit_test(errors_are_the_texts_of_consul),
        cmocka_unit_test(a_write_is_seen_on_the_node_that_took_it),
        cmocka_unit_test(any_node_tells_who_leads),
    };
    static const struct CMUnitTest own_clusters[] = {
        cmocka_unit_test(the_data_centre_and_a_second_port_are_settings),
    };
    int failed = CONSUL_RUN(tests);

    return failed + cmocka_run_group_tests(own_clusters, NULL, cluster_teardown);
}
