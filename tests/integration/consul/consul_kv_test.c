/* Consul's keys and trees, as its clients use them. */
#include "lib/consul.h"
#include "lib/expect.h"
#include "lib/port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

CONSUL_GROUPS

TEST(an_entry_has_the_members_of_consul)
{
    char text[256];

    expect(AT_CONSUL, "PUT /v1/kv/app/a?flags=9007199254740993 bar", 200, "=true");
    uint64_t created = consul_number("app/a", "CreateIndex");
    expect(AT_CONSUL, "PUT /v1/kv/app/a?flags=9007199254740993 baz", 200, "=true");
    uint64_t changed = consul_number("app/a", "ModifyIndex");
    assert_true(changed > created);
    snprintf(text, sizeof(text),
             "[{\"LockIndex\":0,\"Key\":\"app/a\",\"Flags\":9007199254740993,\"Value\":\"YmF6\","
             "\"CreateIndex\":%llu,\"ModifyIndex\":%llu}]",
             (unsigned long long)created, (unsigned long long)changed);
    /* Libraries send the index of one key as cas. */
    assert_int_equal(consul_index("GET /v1/kv/app/a", 200, textf("=%s", text)), changed);
    assert_int_equal(
        consul_index("GET /v1/kv/app%%2Fa?consistent&dc=dc1&token=x", 200, textf("=%s", text)),
        changed);
}

TEST(flags_have_64_bits)
{
    expect(AT_CONSUL, "PUT /v1/kv/flags?flags=18446744073709551615 x", 200, "=true");
    ask(AT_CONSUL, "GET /v1/kv/flags");
    assert_true(answered("~'Flags':18446744073709551615,"));
}

/* The format flags of a quoted field. */
#define QUOTED "7529455643787265"

static void expect_flags(const char *put, const char *before, const char *after)
{
    expect(AT_CONSUL, "PUT /v1/kv/f?flags=%s old", 200, "=true", before);
    expect(AT_CONSUL, "%s", 200, "", put);
    expect(AT_CONSUL, "GET /v1/kv/f", 200, textf("~'Flags':%s,'Value':'bmV3'", after));
}

TEST(a_put_without_flags_keeps_only_format_flags)
{
    static const char *const without[] = {
        "PUT /v1/kv/f new",
        "PUT /v1/txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"f\",\"Value\":\"bmV3\",\"Flags\":0}}]",
        "PUT /key/f\ntierkv-forward: true\n\nnew",
        "PUT /key/f?ttl=1h\ntierkv-forward: true\n\nnew",
        "POST /key\ntierkv-forward: true\n\n{\"f\":\"new\"}",
        "POST /txn\ntierkv-forward: true\n\n{\"then\":[{\"put\":\"f\",\"value\":\"new\"}]}"};
    static const char *const with_zero[] = {
        "PUT /v1/kv/f?flags=0 new", "PUT /key/f?flags=0\ntierkv-forward: true\n\nnew",
        ("POST /txn\ntierkv-forward: true\n\n"
         "{\"then\":[{\"put\":\"f\",\"value\":\"new\",\"flags\":0}]}")};

    for (size_t i = 0; i < sizeof(without) / sizeof(without[0]); i++) {
        expect_flags(without[i], QUOTED, QUOTED);
        expect_flags(without[i], "42", "0");
    }
    for (size_t i = 0; i < sizeof(with_zero) / sizeof(with_zero[0]); i++) {
        expect_flags(with_zero[i], QUOTED, "0");
    }
}

TEST(an_absent_key_has_an_index_and_no_body)
{
    assert_true(consul_index("GET /v1/kv/absent", 404, "=") > 0);
    expect(AT_CONSUL, "GET /v1/kv/absent?raw", 404, "");
    assert_string_equal(http_header(&answer, "X-Consul-KnownLeader"), "true");
    assert_true(consul_node != 0 || strcmp(http_header(&answer, "X-Consul-LastContact"), "0") == 0);
    assert_string_equal(http_header(&answer, "Content-Length"), "0");
}

TEST(an_empty_value_is_null)
{
    expect(AT_CONSUL, "PUT /v1/kv/empty ", 200, "=true");
    expect(AT_CONSUL, "GET /v1/kv/empty", 200, "[{'Value':null}]");
    consul_expect_stored("empty", "");
}

TEST(a_raw_value_runs_no_script)
{
    expect(AT_CONSUL, "PUT /v1/kv/page <script>", 200, "=true");
    ask(AT_CONSUL, "GET /v1/kv/page?raw");
    assert_string_equal(answer.body, "<script>");
    assert_string_equal(http_header(&answer, "Content-Type"), "text/plain");
    assert_string_equal(http_header(&answer, "X-Content-Type-Options"), "nosniff");
    assert_string_equal(http_header(&answer, "Content-Security-Policy"), "sandbox");
}

TEST(a_put_that_changes_nothing_takes_no_index)
{
    expect(AT_CONSUL, "PUT /v1/kv/same?flags=3 x", 200, "=true");
    uint64_t index = consul_number("same", "ModifyIndex");
    expect(AT_CONSUL, "PUT /v1/kv/same?flags=3 x", 200, "=true");
    assert_int_equal(consul_number("same", "ModifyIndex"), index);
    expect(AT_CONSUL, "PUT /v1/kv/same x", 200, "=true"); /* Without flags they become 0 */
    assert_true(consul_number("same", "ModifyIndex") > index);
    assert_int_equal(consul_number("same", "Flags"), 0);
}

TEST(names_have_any_bytes_and_are_the_native_keys)
{
    expect(AT_CONSUL, "PUT /v1/kv/%%C3%%A7/../x%%2F%%2Fy%%20+ 1", 200, "=true");
    expect(AT(consul_address()), "GET /key/%%C3%%A7/../x//y%%20+?raw&level=stale", 200, "~1");
    expect(AT_CONSUL, "PUT /v1/kv/b%%FF%%22 2", 200, "=true");
    expect(AT_CONSUL, "GET /v1/kv/b?keys", 200, "=['b\\ufffd\\'']");
    expect(AT_CONSUL, "GET /v1/kv/b?keys&pretty", 200, "=[\n    'b\\ufffd\\''\n]\n");
    expect(AT_CONSUL, "DELETE /v1/kv/b%%FF%%22", 200, "=true");
}

TEST(cas_compares_the_index)
{
    char path[128];

    expect(AT_CONSUL, "PUT /v1/kv/cas?cas=1 0", 200, "=false");
    expect(AT_CONSUL, "PUT /v1/kv/cas?cas=0 1", 200, "=true");
    expect(AT_CONSUL, "PUT /v1/kv/cas?cas=0 2", 200, "=false");
    uint64_t index = consul_number("cas", "ModifyIndex");
    snprintf(path, sizeof(path), "/v1/kv/cas?cas=%llu", (unsigned long long)index);
    expect(AT_CONSUL, "PUT %s 1", 200, "=true", path); /* The same value: nothing changes */
    expect(AT_CONSUL, "PUT %s 2", 200, "=true", path);
    expect(AT_CONSUL, "PUT %s 3", 200, "=false", path);
    consul_expect_stored("cas", "2");
    expect(AT_CONSUL, "DELETE %s", 200, "=false", path);
    expect(AT_CONSUL, "DELETE /v1/kv/cas?cas=0", 200, "=false");
    snprintf(path, sizeof(path), "/v1/kv/cas?cas=%llu",
             (unsigned long long)consul_number("cas", "ModifyIndex"));
    expect(AT_CONSUL, "DELETE %s", 200, "=true", path);
    expect(AT_CONSUL, "DELETE %s", 200, "=true", path); /* Absent, as wanted */
    expect(AT_CONSUL, "DELETE /v1/kv/cas", 200, "=true");
}

TEST(a_tree_is_listed_cut_and_deleted)
{
    static const char *const keys[] = {"t/a", "t/b/1", "t/b/2", "t/c", "tx"};

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        expect(AT_CONSUL, "PUT /v1/kv/%s v", 200, "=true", keys[i]);
    }
    expect(AT_CONSUL, "GET /v1/kv/t/?recurse=true", 200,
           "[{'Key':'t/a','Value':'dg=='},{'Key':'t/b/1','Value':'dg=='},"
           "{'Key':'t/b/2','Value':'dg=='},{'Key':'t/c','Value':'dg=='}]");
    assert_true(consul_index("GET /v1/kv/t/?keys", 200, "=['t/a','t/b/1','t/b/2','t/c']") >=
                consul_number("tx", "ModifyIndex"));
    expect(AT_CONSUL, "GET /v1/kv/t/?keys&separator=%%2F", 200, "=['t/a','t/b/','t/c']");
    expect(AT_CONSUL, "GET /v1/kv/t?keys&seperator=/", 200, "=['t/','tx']");
    expect(AT_CONSUL, "DELETE /v1/kv/t/b?recurse", 200, "=true");
    expect(AT_CONSUL, "GET /v1/kv/t?keys", 200, "=['t/a','t/c','tx']");
    assert_true(consul_index("GET /v1/kv/none?recurse", 404, "=") > 0);
    assert_true(consul_index("GET /v1/kv/none?keys", 404, "=") > 0);
}

TEST(an_empty_prefix_means_all_keys)
{
    expect(AT_CONSUL, "PUT /v1/kv/%%00 v", 200, "=true");
    expect(AT_CONSUL, "PUT /v1/kv/%%FF%%FF v", 200, "=true");
    expect(AT_CONSUL, "DELETE /v1/kv/?recurse", 200, "=true");
    expect(AT_CONSUL, "GET /v1/kv/?keys", 200, "=[]");
    assert_true(consul_index("GET /v1/kv/?recurse", 404, "=") > 0);
}

/* One key moves between the first page of a tree and its last. */
static void *key_move(void *context)
{
    const _Atomic bool *ended = context;

    for (unsigned i = 0; !*ended; i++) {
        ask(NODE(consul_cluster, 0),
            "PUT /v1/txn [{'KV':{'Verb':'delete','Key':'large/%c'}},"
            "{'KV':{'Verb':'set','Key':'large/%c'}}]",
            "!~"[i % 2], "~!"[i % 2]);
    }
    return NULL;
}

static void ends_compare(void)
{
    static const char *const paths[] = {"/v1/kv/large/?recurse", "/v1/kv/large/?keys&separator=/"};
    _Atomic bool ended = false;
    unsigned torn = 0;
    pthread_t thread;

    expect(AT_CONSUL, "PUT /v1/kv/large/! ", 200, "=true");
    assert_int_equal(pthread_create(&thread, NULL, key_move, &ended), 0);
    for (unsigned i = 0; i < 16; i++) {
        ask(AT_CONSUL, "GET %s", paths[i % 2]);
        torn +=
            (strstr(answer.body, "large/!") == NULL) == (strstr(answer.body, "large/~") == NULL);
    }
    ended = true;
    pthread_join(thread, NULL);
    assert_int_equal(torn, 0);
}

/* Several pages of the engine. */
TEST(a_large_tree_comes_whole_and_as_of_one_revision)
{
    enum { KEYS = 12000, BATCH = 3000 };
    char *body = malloc(BATCH * 32);

    for (size_t first = 0; first < KEYS; first += BATCH) {
        size_t n = 0;
        for (size_t i = first; i < first + BATCH; i++) {
            n += (size_t)sprintf(body + n, "%s\"large/%05zu/x\":\"v\"", i == first ? "{" : ",", i);
        }
        strcpy(body + n, "}");
        expect(NODE(consul_cluster, 0, .body = body), "POST /key", 200, "");
    }
    free(body);
    expect(AT_CONSUL, "GET /v1/kv/large/?recurse", 200, "");
    assert_int_equal(json_array_size(answered_json("")), KEYS);
    expect(AT_CONSUL, "GET /v1/kv/large/?keys&separator=/", 200, "");
    assert_int_equal(json_array_size(answered_json("")), KEYS);
    assert_string_equal(answered_text("11999"), "large/11999/");
    expect(AT_CONSUL, "GET /v1/kv/?keys&separator=/", 200, "=['large/']");
    ends_compare();
    expect(AT_CONSUL, "DELETE /v1/kv/large?recurse", 200, "=true");
}

TEST(errors_are_the_texts_of_consul)
{
    char *large = malloc(65538), path[2100] = "/v1/kv/";

    expect(AT_CONSUL, "GET /v1/kv/", 400, "=Missing key name");
    expect(AT_CONSUL, "PUT /v1/kv/ x", 400, "=Missing key name");
    expect(AT_CONSUL, "DELETE /v1/kv/", 400, "=Missing key name");
    expect(AT_CONSUL, "PUT /v1/kv/a?cas=1&acquire=x x", 400, "=Conflicting flags: cas=1&acquire=x");
    expect(AT_CONSUL, "DELETE /v1/kv/a?cas=1&recurse", 400, "=Conflicting flags: cas=1&recurse");
    expect(AT_CONSUL, "GET /v1/kv/a?index=x", 400, "=Invalid index");
    expect(AT_CONSUL, "GET /v1/kv/a?wait=x", 400, "=Invalid wait time");
    expect(AT_CONSUL, "GET /v1/kv/a?stale&consistent", 400,
           "=Cannot specify ?stale with ?consistent, conflicting semantics.");
    expect(AT_CONSUL, "GET /v1/kv/a?dc=dc2", 500, "=No path to datacenter");
    expect(AT_CONSUL, "PUT /v1/kv/a?acquire=x x", 500, "=invalid session 'x'");
    expect(AT_CONSUL, "POST /v1/kv/a x", 405, "=method POST not allowed");
    expect(AT_CONSUL, "GET /v1/acl/tokens", 401, "=ACL support disabled");
    expect(AT_CONSUL, "PUT /v1/kv/a?cas= x", 400, "=Invalid cas: parsing '': invalid syntax");
    memset(large, 'x', 65537);
    large[65537] = '\0';
    expect(AT_CONSUL, "PUT /v1/kv/a %s", 413,
           "=Request body(65537 bytes) too large, max size: 65536 bytes.", large);
    memset(path + 7, 'k', 2049);
    expect(AT_CONSUL, "GET %s", 400, "=Key name is longer than 2048 bytes", path);
    free(large);
}

TEST(a_write_is_seen_on_the_node_that_took_it)
{
    char value[16];

    for (unsigned i = 0; i < 50; i++) {
        consul_node = i % 2;
        snprintf(value, sizeof(value), "%u", i);
        expect(AT_CONSUL, "PUT /v1/kv/seen %s", 200, "=true", value);
        expect(AT_CONSUL, "GET /v1/kv/seen?raw&stale", 200, textf("=%s", value));
        consul_node = 1 - consul_node;
        expect(AT_CONSUL, "GET /v1/kv/seen?raw", 200, textf("=%s", value));
    }
}

TEST(any_node_tells_who_leads)
{
    consul_node = 1;
    expect(AT_CONSUL, "GET /v1/status/leader", 200,
           textf("='%s'", cluster_raft_address(consul_cluster, 0)));
    expect(AT_CONSUL, "GET /v1/status/peers", 200,
           textf("=['%s']", cluster_raft_address(consul_cluster, 0)));
    expect(AT_CONSUL, "GET /v1/agent/self", 200, "{'Config':{'Datacenter':'dc1'}}");
    assert_true(*answered_text("Config.NodeName") != '\0' && *answered_text("Member.Addr") != '\0');
    assert_null(strchr(answered_text("Member.Addr"), ':'));
}

TEST_GROUP(NULL, cluster_teardown)

TEST(the_data_centre_and_a_second_port_are_settings)
{
    char listen[64];

    snprintf(listen, sizeof(listen), "--consul-listen=127.0.0.1:%u", port_free());
    const char *address = strchr(listen, '=') + 1;
    struct cluster *cluster =
        cluster_start(1, (const char *const[]){listen, "--datacenter=east", NULL});
    expect(AT(address), "GET /v1/kv/?keys&dc=east", 200, "~[]");
    expect(AT(address), "GET /v1/kv/?keys&dc=dc1", 500, "~No path to datacenter");
    expect(NODE(cluster, 0), "GET /v1/kv/?keys", 200, "~[]");
    cluster_stop(cluster);
}
