/* Transactions that get and compare prefixes, transactions that only read, and lists that start at
 * a key or count. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/test.h"
#include "tierkv/client.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define REPLACE_OR_GET                                                                             \
    "POST /txn {'if':[{'key':'a/0','exists':true}],"                                               \
    "'then':[{'delete':'a/','prefix':true},{'put':'a/2','value':'x'}],"                            \
    "'else':[{'get':'a/','prefix':true}]}"
#define GET_BOTH "{'then':[{'get':'a/','prefix':true},{'get':'b/','prefix':true}]}"

static struct cluster *cluster;

#define FIRST NODE(cluster, 0, .follow = true)

/* Starts a cluster with two prefixes, and returns the revision. */
static uint64_t start(size_t n_nodes, const char *flag)
{
    cluster = cluster_start(n_nodes, (const char *[]){flag, NULL});
    expect(FIRST, "POST /key {'a/1':'x','a/2':'y','a0':'other','b/1':'z'}", 200, "{}");
    return answered_number("revision");
}

static bool writes_if_unchanged(uint64_t revision)
{
    expect(FIRST,
           "POST /txn {'if':[{'key':'a/','prefix':true,'unchanged_since':%" PRIu64 "}],"
           "'then':[{'put':'b/2','value':'1'}]}",
           200, "{}", revision);
    return answered("{'succeeded':true}");
}

static uint64_t log_index(size_t node)
{
    expect(NODE(cluster, node), "GET /key/a0?level=stale", 200, "{}");
    return strtoull(http_header(&answer, "tierkv-applied-index"), NULL, 10);
}

TEST_WITH(a_get_returns_a_prefix_with_the_changes_before_it, NULL, cluster_teardown)
{
    start(1, NULL);
    expect(FIRST, "POST /txn " GET_BOTH, 200,
           "{'results':[{'count':2,'keys':[{'key':'a/1','value':'x'},{'key':'a/2','value':'y'}]},"
           "{'count':1,'keys':[{'key':'b/1'}]}]}");
    expect(FIRST,
           "POST /txn {'then':[{'get':'a/','prefix':true,'limit':1,'values':false},"
           "{'get':'a/','prefix':true,'limit':0},{'get':'c/','prefix':true}]}",
           200,
           "{'results':[{'count':2,'keys':[{'key':'a/1'}]},{'count':2,'keys':[]},"
           "{'count':0,'keys':[]}]}");
    assert_false(answered("~value"));
    expect(FIRST,
           "POST /txn {'then':[{'delete':'a/1'},{'put':'a/0','value':'new'},"
           "{'get':'a/','prefix':true}]}",
           200, "{'results':[{},{},{'count':2,'keys':[{'value':'new'},{'key':'a/2'}]}]}");

    expect(FIRST,
           "POST /txn {'then':[{'put':'a/5','value':'1'},{'delete':'a/5'},"
           "{'get':'a/','prefix':true}]}",
           400, "~twice");
    expect(FIRST, "POST /txn {'then':[{'get':'','prefix':true}]}", 400, "~1 to 2048");
    expect(FIRST, "POST /txn {'then':[{'get':'a/1','limit':1}]}", 400, "~limit");
    expect(FIRST, "POST /txn?level=stale {'then':[{'delete':'a/2'}]}", 400, "~for reads");
    expect(FIRST, "POST /txn?max_stale=1s " GET_BOTH, 400, "~needs level=stale");

    expect(FIRST, REPLACE_OR_GET, 200, "{'succeeded':true}");
    expect(FIRST, REPLACE_OR_GET, 200,
           "{'succeeded':false,'results':[{'count':1,'keys':[{'key':'a/2','value':'x'}]}]}");
}

TEST_WITH(a_repeated_get_is_cached_until_its_prefix_changes, NULL, cluster_teardown)
{
    start(1, NULL);
    for (unsigned i = 0; i < 6; i++) {
        expect(FIRST, "PUT /key/a/1 %u", 200, "{}", i);
        for (int again = 0; again < 3; again++) {
            expect(FIRST, "POST /txn " GET_BOTH, 200,
                   textf("{'results':[{'keys':[{'value':'%u'},{'value':'y'}]},{'count':1}]}", i));
        }
    }
    expect(FIRST, "DELETE /key/b/1", 200, "{}");
    for (int again = 0; again < 2; again++) {
        expect(FIRST, "POST /txn " GET_BOTH, 200, "{'results':[{},{'count':0,'keys':[]}]}");
    }
    expect(FIRST, "GET /metrics", 200, "~tierkv_range_shared_total ");
    assert_false(answered("~tierkv_range_shared_total 0\n"));
}

TEST_WITH(cached_rows_equal_those_that_were_read, NULL, cluster_teardown)
{
    start(1, NULL);
    expect(FIRST, "POST /lock/a/lock {'ttl':'1h','value':'holder'}", 200, "{}");
    expect(FIRST, "PUT /key/a/%%FF?flags=9223372036854775807 binary", 200, "{}");
    expect(FIRST, "POST /lease {'ttl':'1h','lease':'9223372036854775807'}", 200, "{}");
    expect(FIRST, "PUT /key/a/1?lease=9223372036854775807 %0200d", 200, "{}", 1);
    expect(FIRST, "POST /key {'a/empty':''}", 200, "{}");
    expect(FIRST, "POST /txn " GET_BOTH, 200, "{'results':[{'count':5},{'count':1}]}");
    char *read = strdup(answer.body);
    expect(FIRST, "POST /txn " GET_BOTH, 200, "{}");
    assert_string_equal(answer.body, read);
    free(read);

    expect(FIRST, "PUT /key/b/1?ttl=1h z", 200, "{}");
    for (int again = 0; again < 2; again++) {
        expect(FIRST, "POST /txn " GET_BOTH, 200, "~'expires_ms':");
    }
    expect(FIRST, "GET /metrics", 200, "~tierkv_range_shared_total 5\n");
}

TEST_WITH(a_get_without_values_leaves_them_to_another_get_of_its_prefix, NULL, cluster_teardown)
{
    start(1, NULL);
    expect(
        FIRST,
        "POST /txn {'then':[{'get':'b/','prefix':true},{'get':'b/','prefix':true,'values':false},"
        "{'get':'b/','prefix':true}]}",
        200, "{'results':[{'keys':[{'value':'z'}]},{'count':1},{'keys':[{'value':'z'}]}]}");
}

TEST_WITH(each_change_below_a_prefix_breaks_its_condition, NULL, cluster_teardown)
{
    static const char *const changes[] = {
        "PUT /key/a/1 again", "PUT /key/a/3 new", "DELETE /key/a/2",
        "POST /txn {\"then\":[{\"delete\":\"a/3\"},{\"put\":\"a/4\",\"value\":\"1\"}]}",
        "DELETE /key?prefix=a/"};
    uint64_t revision = start(1, NULL);

    expect(FIRST, "POST /txn {'if':[{'key':'a/','prefix':true,'exists':true}]}", 200,
           "{'succeeded':true}");
    expect(FIRST, "DELETE /key/a0", 200, "{}");
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        assert_true(writes_if_unchanged(revision));
        assert_true(writes_if_unchanged(revision));
        expect(FIRST, "%s", 200, "{}", changes[i]);
        const uint64_t changed = answered_number("revision");
        assert_false(writes_if_unchanged(revision));
        revision = changed;
    }
    expect(FIRST, "POST /txn {'if':[{'key':'a/','prefix':true,'exists':false}]}", 200,
           "{'succeeded':true}");
    expect(FIRST, "POST /txn {'if':[{'key':'b/','prefix':true,'unchanged_since':1,'not':true}]}",
           200, "{'succeeded':true}");
    expect(FIRST, "POST /txn {'if':[{'key':'a/','prefix':true,'unchanged_since':99999}]}", 400,
           "~future_revision");
    expect(FIRST, "POST /txn {'if':[{'key':'a/','prefix':true,'revision':1}]}", 400, "~exactly");
    expect(FIRST, "POST /txn {'if':[{'key':'a/','unchanged_since':1}]}", 400, "~needs");
}

TEST_WITH(a_condition_that_the_history_cannot_decide_is_refused, NULL, cluster_teardown)
{
    const uint64_t revision = start(1, "--history-bytes=0");

    assert_true(writes_if_unchanged(revision));
    expect(FIRST, "DELETE /key/a/1", 200, "{}");
    cluster_restart(cluster);
    expect(FIRST, "POST /txn {'if':[{'key':'a/','prefix':true,'unchanged_since':%" PRIu64 "}]}",
           501, "~no_history", revision);
}

TEST_WITH(a_transaction_that_only_reads_is_served_like_any_read, NULL, cluster_teardown)
{
    start(3, CLUSTER_STEADY);
    const size_t leader = cluster_wait_leader(cluster), follower = (leader + 1) % 3;
    const uint64_t before = log_index(leader);

    for (int i = 0; i < 20; i++) {
        expect(NODE(cluster, leader), "POST /txn\nIdempotency-Key: %d\n\n" GET_BOTH, 200, "~a/2",
               i);
        expect(NODE(cluster, follower), "POST /txn\ntierkv-forward: true\n\n" GET_BOTH, 200,
               "~a/2");
    }
    assert_in_range(log_index(leader) - before, 0, 9); /* The cluster has entries of its own */
    expect(NODE(cluster, follower), "POST /txn " GET_BOTH, 307, "");
    expect(NODE(cluster, follower), "POST /txn {'then':[{'delete':'a0'}]}", 307, "");

    cluster_node_kill(cluster, leader);
    cluster_node_kill(cluster, (leader + 2) % 3);
    expect(NODE(cluster, follower), "POST /txn?level=stale " GET_BOTH, 200, "~a/2");
    assert_non_null(http_header(&answer, "tierkv-applied-index"));
}

/* ---- Concurrent writers ---- */

static atomic_bool is_over;

/* Writes the same number below both prefixes, again and again. */
static void *pairs_write(void *unused)
{
    for (unsigned i = 0; i < 100000 && !atomic_load(&is_over); i++) {
        (void)ask(FIRST, "POST /key {'a/1':%u,'b/1':%u}", i, i);
    }
    return unused;
}

static void snapshots_expect(const char *flag)
{
    pthread_t writer;
    unsigned n_wrong = 0;

    start(1, flag);
    expect(FIRST, "POST /key {'a/1':0,'b/1':0}", 200, "{}");
    atomic_store(&is_over, false);
    assert_int_equal(pthread_create(&writer, NULL, pairs_write, NULL), 0);
    for (int i = 0; i < 1000; i++) {
        n_wrong += ask(FIRST, "POST /txn?level=%s " GET_BOTH, i % 2 ? "stale" : "default") != 200 ||
                   answered_number("results.0.keys.0.revision") !=
                       answered_number("results.1.keys.0.revision");
    }
    atomic_store(&is_over, true);
    pthread_join(writer, NULL);
    assert_int_equal(n_wrong, 0);
}

TEST_WITH(all_prefixes_show_one_revision, NULL, cluster_teardown)
{
    snapshots_expect(NULL);
}

TEST_WITH(all_prefixes_show_one_revision_without_a_history, NULL, cluster_teardown)
{
    snapshots_expect("--history-bytes=0");
}

/* Deletes the key c/`name` if c/ is unchanged since `revision`. */
struct rival {
    pthread_t thread;
    unsigned name;
    uint64_t revision;
    bool has_won;
};

static void *rival_run(void *context)
{
    struct rival *rival = context;

    rival->has_won = says(FIRST,
                          "POST /txn {'if':[{'key':'c/','prefix':true,'unchanged_since':%" PRIu64
                          "}],'then':[{'delete':'c/%u'}]}",
                          200, "{'succeeded':true}", rival->revision, rival->name);
    return NULL;
}

TEST_WITH(only_one_of_several_rivals_finds_a_prefix_unchanged, NULL, cluster_teardown)
{
    struct rival rivals[4];

    start(1, NULL);
    for (int round = 0; round < 20; round++) {
        unsigned n_winners = 0;
        expect(FIRST, "POST /key {'c/0':0,'c/1':0,'c/2':0,'c/3':0}", 200, "{}");
        for (unsigned i = 0; i < 4; i++) {
            rivals[i] = (struct rival){.name = i, .revision = answered_number("revision")};
            assert_int_equal(pthread_create(&rivals[i].thread, NULL, rival_run, &rivals[i]), 0);
        }
        for (unsigned i = 0; i < 4; i++) {
            pthread_join(rivals[i].thread, NULL);
            n_winners += rivals[i].has_won;
        }
        assert_int_equal(n_winners, 1);
    }
}

/* ---- Lists, the library and the command line ---- */

TEST_WITH(a_list_starts_at_a_key_and_counts, NULL, cluster_teardown)
{
    const uint64_t revision = start(1, NULL);

    expect(FIRST, "PUT /key/a/3 w", 200, "{}");
    expect(FIRST, "GET /key?prefix=a/&start=a/15&limit=1", 200, "{'keys':[{'key':'a/2'}]}");
    expect(FIRST, "GET /key?next=%s", 200, "{'keys':[{'key':'a/3'}]}", answered_text("next"));
    expect(FIRST, "GET /key?prefix=a/&count", 200, "{'count':3,'keys':[]}");
    expect(FIRST, "GET /key?prefix=a/&start=a/2&count", 200, "{'count':2}");
    expect(FIRST, "GET /key?prefix=&count&revision=%" PRIu64, 200, "{'count':4}", revision);
    expect(FIRST, "GET /key?prefix=a/&start=2", 400, "~begin with the prefix");
    expect(FIRST, "GET /key?prefix=a/&count&limit=1", 400, "~count lists no keys");
    expect(FIRST, "GET /key?prefix=a/&start=a/1&contains=1", 400, "~neither");
}

TEST_WITH(the_library_reads_and_compares_prefixes, NULL, cluster_teardown)
{
    const uint64_t revision = start(1, NULL);
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster)};
    const struct tierkv_prefix prefixes[] = {{"a/", 2}, {"\xff", 1}};
    const struct tierkv_condition unchanged = {
        .key = "a/", .key_len = 2, .field = TIERKV_FIELD_UNCHANGED_SINCE, .number = revision};
    const struct tierkv_operation delete = {
        .change = TIERKV_CHANGE_DELETE, .key = "a/1", .key_len = 3};
    struct tierkv_client *client;
    struct tierkv_rows *lists[2];

    assert_int_equal(tierkv_client_open(&options, &client), 0);
    assert_int_equal(tierkv_list_prefixes(client, prefixes, 2, TIERKV_LEVEL_STALE, lists), 0);
    assert_true(lists[0]->n == 2 && lists[0]->revision == revision && lists[1]->n == 0);
    assert_string_equal(lists[0]->rows[1].value, "y");
    assert_int_equal(tierkv_txn(client, &unchanged, 1, &delete, 1, NULL), 0);
    assert_int_equal(tierkv_txn(client, &unchanged, 1, &delete, 1, NULL), TIERKV_CHANGED);
    tierkv_rows_free(lists[0]);
    tierkv_rows_free(lists[1]);
    tierkv_client_close(client);
}

TEST_WITH(the_command_line_starts_counts_and_takes_a_level, NULL, cluster_teardown)
{
    static const char script[] =
        "export TIERKV_ENDPOINTS=$1; \"$0\" list a/ --start a/2; \"$0\" list a --count; "
        "echo '{\"then\":[{\"get\":\"b/\",\"prefix\":true}]}' | \"$0\" txn --stale | grep -o b/1; "
        "echo '{\"then\":[{\"delete\":\"b/1\"}]}' | \"$0\" txn --stale || echo refused";

    start(1, NULL);
    struct process_result result = process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", script,
                                                    TIERKV_PATH, cluster_endpoints(cluster), NULL);
    assert_string_equal(result.output, "a/2\ty\n3\nb/1\nrefused\n");
    process_result_free(&result);
}
