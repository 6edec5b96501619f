/* Real processes: without the right admin, no API returns an earlier value of a secret key, and ordinary clients go on
 * working. The tests share a leader and a member without a vote, so the leader stays. */
#include "lib/etcd_ask.h"
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/rights.h"
#include "lib/temp_folder.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"
#include "lib/whole_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES      2
#define LEAKED     "LEAKED"
#define LEAKED_64  "TEVBS0VE"
#define PAGE_BYTES (1 << 20) /* No page of a watch goes on after so many */

static struct cluster *cluster;
static struct rights rights;
static const char *web; /* The token of a user with all rights on keys */
static char folder[TEMP_FOLDER_PATH_BYTES], trail[TEMP_FOLDER_PATH_BYTES + 8];

#define AS(token_, node) NODE(cluster, node, .token = (token_), .headers = {"tierkv-forward: true"})
#define WEB(node)        AS(web, node)

/* Returns the revision, once both nodes have it. */
static uint64_t write_text(const char *request)
{
    static unsigned n_writes;
    char id[32];
    snprintf(id, sizeof(id), "Idempotency-Key: %u", n_writes++);
    eventually(NODE(cluster, 1, .token = rights.root, .headers = {"tierkv-forward: true", id}),
               "%s", 200, "", request);
    const uint64_t revision = answered_number("revision");
    for (size_t i = 0; i < NODES; i++) {
        WAIT_UNTIL(ask(WEB(i), "GET /key?prefix=none&level=stale") == 200 &&
                   answered_number("revision") >= revision);
    }
    return revision;
}

static int set_up(void **state)
{
    char flag[sizeof(trail) + 16];
    temp_folder_make(folder);
    snprintf(trail, sizeof(trail), "%s/trail", folder);
    snprintf(flag, sizeof(flag), "--audit-log=%s", trail);
    cluster =
        cluster_new(NODES, (const char *const[]){"--log-level=debug", "--http-loops=1", NULL});
    cluster_node_flag(cluster, 0, flag);
    cluster_node_flag(cluster, 1, "--observer");
    cluster_restart(cluster);
    cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, 0));
    web = rights_user(&rights, "web",
                      "{'grants':[{'prefix':'','allow':['read','write','watch','lock']}]}");
    eventually(AS(rights.root, 0), "PUT /rules/keys {'prefix':'','suffix':'.key','secret':true}",
               200, "");
    return 0;
}

static int tear_down(void **state)
{
    temp_folder_remove(folder);
    return cluster_teardown(state);
}

/* ---- Reads ---- */

static bool has_leak(const char *text)
{
    return strstr(text, LEAKED) != NULL || strstr(text, LEAKED_64) != NULL;
}

/* The administrator gets the value by the same request. `form` has the number in place of its @. */
static void expect_withheld(size_t node, const char *form, uint64_t at, long status,
                            const char *wanted)
{
    char request[256];
    const char *place = strchr(form, '@');
    snprintf(request, sizeof(request), "%.*s%" PRIu64 "%s", (int)(place - form), form, at,
             place + 1);
    char *quoted = rights_quoted(request);
    eventually(AS(rights.root, node), "%s", 200, "", quoted);
    assert_true(has_leak(answer.body) || strstr(request, "dry_run") != NULL);
    eventually(WEB(node), "%s", status, wanted, quoted);
    assert_false(has_leak(answer.body));
    free(quoted);
}

TEST_GROUP(set_up, tear_down)

TEST(no_read_returns_an_earlier_value)
{
    const uint64_t other = write_text("PUT /key/a/open old");
    const uint64_t at = write_text("PUT /key/a/db.key \"" LEAKED "\"");
    write_text("PUT /key/a/db.key " LEAKED);
    write_text("PUT /key/a/db.key new");
    write_text("PUT /key/a/open newer");
    write_text("PUT /key/a/gone.key " LEAKED);
    write_text("DELETE /key/a/gone.key");
    for (size_t i = 0; i < NODES; i++) {
        expect_withheld(i, "GET /key/a/db.key?revision=@", at, 403, "~of a secret key");
        expect_withheld(i, "GET /key/a/db.key?revision=@", at, 403, "~\"reason\":\"secret\"");
        expect_withheld(i, "GET /key/a/db.key?pointer=&revision=@", at, 403, "");
        expect_withheld(i, "GET /key/a/gone.key?revision=@", at + 4, 403, "");
        expect_withheld(i, "PUT /key/a/db.key?dry_run&from=@", at, 403, "");
        expect_withheld(i, "GET /key?prefix=a/&revision=@", at, 410, "~a secret key has changed");
        expect_withheld(i, "GET /history/a/db.key?limit=@", 9, 200,
                        "{'versions':[{'value':'new'},{'secret':true},{'secret':true}]}");
        expect_withheld(i, "GET /history/a/db.key?before=@", at + 1, 200,
                        "{'versions':[{'secret':true}]}");
        expect_withheld(i, "GET /history/a/gone.key?limit=@", 9, 200,
                        "{'versions':[{'deleted':true},{'secret':true}]}");
        expect_withheld(
            i, "GET /history?prefix=a/&before=@", at + 1, 200,
            "{'revisions':[{'changes':[{'secret':true}]},{'changes':[{'value':'old'}]}]}");
        /* a/db.key, and the range from a/ to a0 */
        expect_withheld(i, "POST /v3/kv/range {'key':'YS9kYi5rZXk=','revision':@}", at + 1, 403,
                        "");
        expect_withheld(i, "POST /v3/kv/range {'key':'YS8=','range_end':'YTA=','revision':@}",
                        at + 1, 400, "~compacted");
        expect_withheld(i,
                        "POST /v3/kv/range {'key':'YS8=','range_end':'YTA=','limit':1,"
                        "'sort_target':'MOD','sort_order':'DESCEND','revision':@}",
                        at + 1, 400, "~compacted");
        expect_withheld(i,
                        "POST /v3/kv/txn {'success':[{'request_range':{'key':'YS8=',"
                        "'range_end':'YTA=','revision':@}}]}",
                        at + 1, 403, "");
        eventually(WEB(i), "PUT /key/a/db.key?from=%" PRIu64, 403, "", at);
        eventually(WEB(i), "GET /v1/kv/a/db.key?raw&index=%" PRIu64, 200, "=new", at);

        eventually(WEB(i), "GET /key/a/db.key?raw&revision=%" PRIu64, 200, "=new", at + 2);
        eventually(WEB(i), "GET /key/a/open?raw&revision=%" PRIu64, 200, "=old", other);
        eventually(WEB(i), "GET /key?prefix=a/&revision=%" PRIu64, 200,
                   "{'keys':[{'value':'new'},{'value':'old'}]}", at + 2);
        eventually(WEB(i), "GET /key?prefix=a/&values=false&revision=%" PRIu64, 200, "~db.key", at);
        eventually(WEB(i), "GET /key?prefix=&delimiter=/&revision=%" PRIu64, 200, "~'a/'", at);
    }
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster),
                         "--token", web, "rollback", "--prefix", "a/", textf("%" PRIu64, at), NULL);
    assert_non_null(strstr(result.errors, "a/db.key"));
    process_result_free(&result);
    eventually(WEB(0), "GET /key/a/db.key?raw", 200, "=new");
}

TEST(a_rule_covers_the_further_documents_of_a_file)
{
    write_text("PUT /rules/documents {\"prefix\":\"m/db/\",\"secret\":true}");
    const uint64_t at = write_text("PUT /key/m/---2/db/p " LEAKED);
    write_text("PUT /key/m/---2/db/p new");
    expect_withheld(0, "GET /key/m/---2/db/p?revision=@", at, 403, "~of a secret key");
    expect_withheld(0, "GET /history?prefix=m/&before=@", at + 1, 200, "~'secret':true");
    /* The administrator's result must not come from the cache. The range is m/- to m/. */
    expect_withheld(0, "GET /key?prefix=m/---2/&revision=@", at, 410, "");
    expect_withheld(0, "POST /v3/kv/range {'key':'bS8t','range_end':'bS8u','revision':@}", at, 400,
                    "~compacted");

    /* A client masks a value only if it sees the rule. */
    const char *prod =
        rights_user(&rights, "prod", "{'grants':[{'prefix':'m/---2/','allow':['read']}]}");
    eventually(AS(prod, 0), "GET /rules", 200, "~documents");
}

TEST(a_list_in_pages_ends_only_at_a_replaced_secret)
{
    char next[256];
    write_text("POST /key {\"b/1\":\"\",\"b/2.key\":\"" LEAKED "\",\"b/3\":\"old\"}");
    eventually(WEB(1), "GET /key?prefix=b/&limit=1", 200, "");
    snprintf(next, sizeof(next), "%s", answered_text("next"));
    write_text("PUT /key/b/3 new");
    eventually(WEB(1), "GET /key?limit=2&next=%s", 200,
               "{'keys':[{'value':'" LEAKED "'},{'value':'old'}]}", next);

    struct etcd_reply reply;
    WAIT_UNTIL((reply = etcd_ask(cluster_address(cluster, 1), web, "/v3/kv/put",
                                 "{'key#1':<b/2.key>,'value#2':<new>,'prev_kv#4':true}"))
                   .status != 503);
    assert_true(has_leak(reply.bytes)); /* It was the present value */
    eventually(WEB(1), "GET /key?limit=2&next=%s", 410, "~list the keys anew", next);
}

/* ---- Watches ---- */

static void watch_open(struct watch_stream *stream, size_t node, const char *token,
                       struct watch_wish wish)
{
    const char *field = textf("Authorization: %s\r\n", token);
    *stream = (struct watch_stream){
        .fd = websocket_client_open(cluster_address(cluster, node), "/v3/watch", field)};
    assert_true(stream->fd >= 0);
    watch_stream_create(stream, wish);
    assert_non_null(strstr(watch_stream_next(stream), "created"));
}

/* Whether that text comes before the one that ends the reading. */
static bool watch_shows(struct watch_stream *stream, const char *text, const char *end)
{
    bool shows = false;
    const char *events;
    do {
        events = watch_stream_next(stream);
        shows |= strstr(events, text) != NULL;
        if (strstr(events, "canceled") != NULL && strstr(events, end) == NULL) {
            fail_msg("in place of %s: %s", end, events);
        }
    } while (strstr(events, end) == NULL);
    close(stream->fd);
    return shows;
}

static bool replay_leaks(size_t node, const char *token, uint64_t start, bool prev_kv,
                         const char *end)
{
    struct watch_stream stream;
    watch_open(&stream, node, token,
               (struct watch_wish){.key = "c/", .end = "c0", .start = start, .prev_kv = prev_kv});
    return watch_shows(&stream, LEAKED, end);
}

static void expect_replays(size_t node, uint64_t at)
{
    static const char left[] =
        "{'events':[{'value':'1'},{'value':'2'},{'value':'new'},{'type':'delete'}]}";
    expect_withheld(node, "GET /watch?prefix=c/&after=@", at - 1, 200, "");
    eventually(WEB(node), "GET /watch?prefix=c/&after=%" PRIu64, 200, left, at - 1);
    expect_withheld(node, "GET /watch?prefix=c/&wait=0ms&after=@\nAccept: text/event-stream",
                    at - 1, 200, "~'new'");
    eventually(WEB(node), "GET /watch?prefix=c/&values=false&after=%" PRIu64, 200,
               "{'events':[{},{},{},{},{},{}]}", at - 1);
    assert_true(replay_leaks(node, rights.root, at, false, "-c/gone"));
    assert_true(replay_leaks(node, rights.root, at + 4, true, "-c/gone"));
    assert_false(replay_leaks(node, web, at, false, "-c/gone"));
    assert_false(replay_leaks(node, web, at, true, "compacted"));
    assert_false(replay_leaks(node, web, at + 4, true, "compacted"));
}

/* The live watches keep the changes in memory. After a restart they come from the history. */
TEST(a_watch_gets_each_value_of_its_time_but_no_earlier_one)
{
    struct watch_stream live[NODES];
    for (size_t i = 0; i < NODES; i++) {
        watch_open(&live[i], i, web,
                   (struct watch_wish){.key = "c/", .end = "c0", .prev_kv = true});
    }
    const uint64_t at = write_text("PUT /key/c/db.key " LEAKED);
    write_text("PUT /key/c/open 1");
    write_text("POST /key {\"c/gone.key\":\"" LEAKED "\"}");
    write_text("PUT /key/c/open 2");
    write_text("PUT /key/c/db.key new");
    write_text("DELETE /key/c/gone.key");
    for (size_t i = 0; i < NODES; i++) {
        expect_replays(i, at);
        assert_true(watch_shows(&live[i], "c/db.key=new<" LEAKED, "-c/gone"));
    }
    cluster_node_stop(cluster, 1);
    cluster_node_run(cluster, 1);
    expect_replays(1, at);

    /* As Kubernetes does: a list, and then a watch from its revision with the versions before. */
    const uint64_t listed = write_text("PUT /key/c/open 3");
    write_text("PUT /key/c/made.key first");
    write_text("PUT /key/c/open 4");
    assert_false(replay_leaks(1, web, listed + 1, true, "c/open=4<3"));
}

TEST(a_long_replay_leaves_out_what_a_later_page_replaces)
{
    char *large = calloc(1, PAGE_BYTES / 2);
    memset(large, 'x', PAGE_BYTES / 2);
    const uint64_t at = write_text("PUT /key/d/db.key " LEAKED);
    write_text("PUT /key/d/kept.key kept");
    for (int i = 0; i < 3; i++) {
        eventually(NODE(cluster, 0, .token = web, .body = large, .body_len = PAGE_BYTES / 2),
                   "PUT /key/d/large", 200, "");
    }
    free(large);
    const uint64_t last = write_text("PUT /key/d/db.key new");
    for (size_t i = 0; i < NODES; i++) {
        eventually(WEB(i), "GET /watch?prefix=d/&after=%" PRIu64, 200, "~'kept'", at - 1);
        assert_true(answered_number("revision") < last);
        while (answered_number("revision") < last) {
            const uint64_t after = answered_number("revision");
            assert_false(has_leak(answer.body));
            eventually(WEB(i), "GET /watch?prefix=d/&after=%" PRIu64, 200, "", after);
        }
        assert_true(answered("~'new'"));
    }
}

/* ---- Other places ---- */

static bool trail_has(const char *text)
{
    char *lines = whole_file_read(trail, NULL);
    const bool has = strstr(lines, text) != NULL;
    free(lines);
    return has;
}

TEST(a_candidate_of_a_rollout_is_as_secret_as_its_key)
{
    eventually(AS(rights.root, 0), "PUT /rules/web {'prefix':'web/','secret':true}", 200, "");
    eventually(AS(rights.root, 0), "PUT /rules/all {'prefix':'','format':'json'}", 200, "");
    const uint64_t at = write_text("PUT /key/.rollout/web/pw " LEAKED);
    write_text("DELETE /key/.rollout/web/pw");
    write_text("PUT /key/.rollout/web/end last");
    eventually(AS(rights.root, 0), "DELETE /rules/all", 200, "");
    for (size_t i = 0; i < NODES; i++) {
        expect_withheld(i, "GET /key/.rollout/web/pw?revision=@", at, 403, "");
        expect_withheld(i, "GET /key?prefix=.rollout/&revision=@", at, 410, "");
        expect_withheld(i, "GET /history/.rollout/web/pw?limit=@", 9, 200, "~'secret':true");
        expect_withheld(i, "GET /history?prefix=.rollout/&before=@", at + 1, 200, "~'secret':true");
        expect_withheld(i, "GET /watch?prefix=.rollout/&after=@", at - 1, 200, "");
        /* The range from . to / */
        expect_withheld(i, "POST /v3/kv/range {'key':'Lg==','range_end':'Lw==','revision':@}", at,
                        400, "~compacted");
        eventually(WEB(i), "GET /v1/kv/.rollout/?recurse&index=%" PRIu64, 200, "", at - 1);
        assert_false(has_leak(answer.body));
    }
}

TEST(no_excerpt_report_or_log_has_a_value)
{
    write_text("POST /key {\"e/db.key\":\"is " LEAKED "\",\"e/open\":\"is open\"}");
    eventually(AS(rights.root, 0), "GET /key?prefix=e/&contains=is&in=values", 200,
               "{'keys':[{'secret':true},{'excerpt':'is open'}]}");
    assert_false(has_leak(answer.body));
    eventually(AS(rights.root, 0), "GET /tiers/top", 200, "");
    assert_false(has_leak(answer.body));
    eventually(WEB(0), "PATCH /key/e/db.key {}", 409, "");
    assert_false(has_leak(answer.body));
    eventually(WEB(0), "GET /key/e/db.key?pointer=/a", 409, "");
    assert_false(has_leak(answer.body));

    WAIT_UNTIL(trail_has("e/open"));
    assert_false(trail_has(LEAKED) || trail_has(LEAKED_64));
    for (size_t i = 0; i < NODES; i++) {
        cluster_node_stop(cluster, NODES - 1 - i);
        assert_int_equal(cluster_logged(cluster, NODES - 1 - i, LEAKED), 0);
    }
    cluster_stop(cluster);
}
