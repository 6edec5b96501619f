/* Times and authors in the native API and in the commands. The node n1 keeps no history, so it has
 * to ask the others. The key a has the values one, two and three, in the revisions 11 to 13. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LONG_AGO "2001-01-01T00:00:00Z"

static struct cluster *cluster;
static char second[32]; /* The time of revision 12 */

static struct http_request any(void)
{
    return NODE(cluster, 0, .follow = true);
}

/* Writes, and waits until the cluster's clock has moved on. */
static void put(const char *value, const char *author, uint64_t revision)
{
    expect(any(), "PUT /key/a\ntierkv-by: %s\n\n%s", 200, "", author, value);
    assert_int_equal(answered_number("revision"), revision);
    eventually(any(), "GET /revision?at=20ms", 200, textf("{'revision':%d}", (int)revision));
}

static void expect_resolved(const char *wanted)
{
    assert_string_equal(http_header(&answer, "tierkv-resolved"), wanted);
}

static void expect_script(const char *script, int status, const char *words)
{
    struct process_result result = process_run_list(
        WAIT_MS_MAX, "/bin/sh", "-ec", textf("t() { $0 -t 30s \"$@\"; }; exec 2>&1; %s", script),
        TIERKV_PATH, NULL);
    if (result.status != status || strstr(result.output, words) == NULL) {
        fail_msg("%s: status %d, without \"%s\": %s", script, result.status, words, result.output);
    }
    process_result_free(&result);
}

static int set_up(void **state)
{
    temp_folder_set_up(state);
    assert_int_equal(chdir(temp_folder), 0);
    cluster = cluster_new(3, NULL);
    cluster_node_flag(cluster, 1, "--history-bytes=0");
    for (size_t i = 0; i < 3; i++) {
        cluster_node_start(cluster, i);
    }
    for (size_t i = 0; i < 3; i++) {
        cluster_node_wait_ready(cluster, i);
    }
    /* Forming the cluster has taken some revisions. */
    eventually(any(), "PUT /key/z filler", 200, "{'revision':10}");
    put("one", "ann", 11);
    put("two", "job", 12);
    put("three", "ann", 13);
    expect(any(), "GET /history/a", 200, "");
    strcpy(second, answered_text("versions.1.time"));
    setenv("SECOND", second, 1);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    return temp_folder_tear_down(state);
}

TEST_GROUP(set_up, tear_down)

TEST(each_node_names_the_same_revision)
{
    for (size_t i = 0; i < 3; i++) {
        eventually(NODE(cluster, i), "GET /revision?at=0s&level=stale", 200, "{'revision':13}");
        expect(NODE(cluster, i), "GET /revision?at=%s&level=stale", 200, "{'revision':12}", second);
        expect(NODE(cluster, i), "GET /watch?key=a&after=%s&wait=0s", 200,
               "{'events':[{'value':'three'}]}", second);
        expect_resolved("after=12");
    }
    expect(any(), "GET /revision?at=%.23s+00:00", 200, "{'revision':12}", second);
    expect(any(), "GET /revision?at=%.23s%%2B01:00", 200, "{'revision':0}", second);
}

TEST(reads_take_a_time_and_name_its_revision)
{
    expect(any(), "GET /key/a?revision=%s&raw", 200, "=two", second);
    expect_resolved("revision=12");
    expect(any(), "GET /key?revision=%s&prefix=a", 200, "{'revision':12,'keys':[{'value':'two'}]}",
           second);
    expect(any(), "GET /key/a?raw&after=%s", 200, "=three", second);
    expect(any(), "GET /history/a?before=%s", 200, "{'versions':[{'revision':12},{'revision':11}]}",
           second);
    expect_resolved("before=13");
    expect(any(), "GET /history?prefix=a&before=%s&limit=1", 200, "{'revisions':[{'revision':12}]}",
           second);
}

TEST(a_time_without_a_state_is_refused)
{
    expect(any(), "GET /key/a?revision=2999-01-01T00:00:00Z", 400, "~future_time");
    expect(any(), "GET /key/a?revision=" LONG_AGO, 410, "~first write");
    expect(any(), "PUT /key/a?from=" LONG_AGO, 410, "~first write");
    expect(any(), "GET /key/a?revision=noon", 400, "~or an age");
    expect(any(), "GET /key/a?revision=0s&revision=1ms", 400, "~invalid_query");
    expect(any(), "GET /revision", 400, "~invalid_query");
    expect(any(), "GET /revision?at=99", 400, "~future_revision");
    expect_script("t list --revision " LONG_AGO, 4, "first write");
    expect_script("t list --revision noon", 2, "--revision must be a revision, a time");
}

TEST(the_last_event_id_overrides_a_time)
{
    expect(any(), "GET /watch?key=a&wait=0s&after=2999-01-01T00:00:00Z\nLast-Event-ID: 12", 200,
           "{'events':[{'value':'three'}]}");
}

TEST(a_watch_takes_a_time_in_its_body)
{
    expect(any(), "POST /watch prefix=a&after=%s&prefix=b&wait=0s", 200,
           "{'events':[{'value':'three'}]}", second);
    expect_resolved("after=12");
    expect(any(), "POST /watch?after=%s prefix=a&prefix=b", 200, "{'events':[{'value':'three'}]}",
           second);
    expect(any(), "POST /watch?after=0s prefix=a&after=0s", 400, "~invalid_query");
}

#define UNCHANGED(key, when)                                                                       \
    "{\"key\":\"" key "\",\"prefix\":true,\"unchanged_since\":\"" when "\"}"

TEST(a_transaction_compares_prefixes_with_one_time)
{
    expect(any(), "POST /txn {\"if\":[" UNCHANGED("a", "%s") "]}", 200, "{'succeeded':false}",
           second);
    expect_resolved("unchanged_since=12");
    expect(any(), "POST /txn {\"if\":[" UNCHANGED("y", "%s") "," UNCHANGED("z", "%s") "]}", 200,
           "{'succeeded':true}", second, second);
    expect(any(), "POST /txn {\"if\":[" UNCHANGED("y", "1s") "," UNCHANGED("z", "2s") "]}", 400,
           "~one time");
    expect(any(), "POST /txn {\"if\":[" UNCHANGED("a", "2999-01-01T00:00:00Z") "]}", 400,
           "~future_time");
    expect(any(), "POST /txn {\"if\":[{\"key\":\"a\",\"revision\":\"1s\"}]}", 400, "~whole number");
}

TEST(an_undo_takes_times)
{
    expect(any(), "POST /undo?prefix=a&since=%s&until=0s&dry_run", 200,
           "{'since':12,'until':13,'changed':1}", second);
    expect(any(), "POST /undo?key=a&to=%s&dry_run", 200, "{'since':12,'changed':1}", second);
    expect_resolved("to=12");
    expect(any(), "POST /undo?prefix=a&to=" LONG_AGO, 410, "~first write");
}

TEST(the_history_is_filtered_by_author)
{
    expect(any(), "GET /history/a?author=ann", 200,
           "{'versions':[{'revision':13},{'revision':11}]}");
    expect(any(), "GET /history/a?author=ann&limit=1", 200,
           "{'versions':[{'revision':13}],'next':13}");
    expect(any(), "GET /history/a?author=an", 200, "{'versions':[]}");
    expect(any(), "GET /history/absent?author=ann", 404, "");
    expect(any(), "GET /history?prefix=a&author=ann&limit=1", 200,
           "{'revisions':[{'revision':13}],'next':13}");
    expect(any(), "GET /history?prefix=a&author=job&limit=1", 200,
           "{'revisions':[{'changes':[{'value':'two'}]}]}");
    assert_null(answered_json("next"));
    expect(any(), "GET /history?prefix=a&author=", 400, "~invalid_query");
}

TEST(commands_take_a_time_and_name_its_revision)
{
    expect_script("t get a --revision $SECOND", 0, "Z is revision 12\ntwo");
    expect_script("t list --revision $SECOND", 0, "two");
    expect_script("t export --revision $SECOND", 0, "two");
    expect_script("t diff --revision $SECOND", 1, "two");
    expect_script("t history a --before $SECOND --limit 1", 0, "two");
    expect_script("t backup --revision $SECOND a.backup", 0, "is revision 12");
    expect_script("t watch a --after 1d --exec 'cat; kill $PPID' || true", 0,
                  "1d is before the first write\none");
    expect_script("t history a --author nobody", 1, "by that author");
}

TEST(the_time_beside_a_version_names_it_in_any_zone)
{
    expect_script("export TZ=WEST3:30; t get a --revision $(t history a | awk '/two/ {print $2}')",
                  0, "-03:30 is revision 12\ntwo");
}

TEST(a_repeated_rollback_to_an_age_is_applied_once)
{
    for (size_t i = 0; i < 2; i++) {
        expect(any(), "PUT /key/a?from=0s\nIdempotency-Key: again", 200, "{'revision':14}");
    }
}

TEST(a_search_for_an_author_is_bounded_and_commands_go_on)
{
    for (size_t i = 0; i < 1001; i++) {
        expect(any(), "PUT /key/a other", 200, "");
    }
    expect(any(), "GET /history/a?author=job", 200, "{'versions':[],'next':16}");
    expect(any(), "GET /history?prefix=a&author=job", 200, "{'revisions':[],'next':16}");
    expect_script("t history a --author job", 0, "two");
    expect_script("t history --prefix a --author job", 0, "job");
}

TEST(a_repeated_transaction_with_an_age_is_applied_once)
{
    for (size_t i = 0; i < 2; i++) {
        expect(any(),
               "POST /txn\nIdempotency-Key: again\n\n{\"if\":[" UNCHANGED(
                   "z", "0s") "],"
                              "\"then\":[{\"put\":\"y\",\"value\":1}]}",
               200, "{'revision':1016,'succeeded':true}");
    }
}

TEST(the_pages_of_an_undo_keep_the_revisions_of_the_first)
{
    static char body[32 << 10];

    for (int half = 0; half < 2; half++) {
        char *end = body;
        for (int i = 0; i < 2100; i++) {
            end += sprintf(end, "%c\"p/%d%d\":1", i == 0 ? '{' : ',', half, i);
        }
        expect(any(), "POST /key %s}", 200, "", body);
    }
    expect(any(), "POST /undo?prefix=p/&since=%s&until=0s&dry_run&in_steps", 200, "{'until':1018}",
           second);
    char *next = strdup(answered_text("next"));
    expect(any(), "PUT /key/later 1", 200, "");
    expect(any(), "POST /undo?prefix=p/&since=%s&until=0s&dry_run&in_steps&next=%s", 200,
           "{'since':12,'until':1018}", second, next);
    assert_null(http_header(&answer, "tierkv-resolved"));
    free(next);
}
