/* Real processes: POST /undo takes back chosen changes, and leaves all others. The tests share one
 * node, and each has its own prefix. */
#include "lib/expect.h"
#include "lib/rights.h"
#include "lib/test.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MANY       5000 /* More keys than one revision takes */
#define BATCH      2500
#define STEPS_MAX  100
#define REVISION   "%" PRIu64
#define AS(token_) NODE(cluster, 0, .token = (token_))
#define ROOT       AS(rights.root)
#define JOB        AS(job)

static struct cluster *cluster;
static struct rights rights;
static const char *job; /* The token of a user who may read and write all keys */

/* Sends a write that must succeed, and returns its revision. */
#define WRITE(node, request) (expect(node, request, 200, ""), answered_number("revision"))

static int set_up(void **state)
{
    cluster = cluster_start(1, (const char *const[]){NULL});
    cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, 0));
    job = rights_user(&rights, "job", "{'grants':[{'prefix':'','allow':['read','write']}]}");
    return 0;
}

TEST_GROUP(set_up, cluster_teardown);

/* Sets the keys PREFIX0000 and so on, from `first` to just before `end`. Returns the last revision. */
static uint64_t fill(const char *prefix, size_t first, size_t end, const char *value)
{
    static char body[BATCH * 64];

    while (first < end) {
        char *at = body;
        for (size_t n = 0; n < BATCH && first < end; n++) {
            at += sprintf(at, "%c\"%s%04zu\":\"%s\"", n == 0 ? '{' : ',', prefix, first++, value);
        }
        expect(JOB, "POST /key %s}", 200, "", body);
    }
    return answered_number("revision");
}

struct totals {
    uint64_t changed, stayed, n_writes;
};

/* Follows the cursor until the undo has ended, has failed, or has written `writes_max` times.
 * Returns the last status. */
static long steps_run(const char *query, uint64_t writes_max, struct totals *ret_totals)
{
    char target[256], next[256] = "";

    snprintf(target, sizeof(target), "%s", query);
    *ret_totals = (struct totals){0};
    for (size_t i = 0; i < STEPS_MAX; i++) {
        const long status = ask(ROOT, "POST /undo?%s%s", target, next);
        if (status == 200 && answered_json("checking") == NULL) {
            ret_totals->changed += answered_number("changed");
            ret_totals->stayed += answered_number("stayed");
            ret_totals->n_writes += answered_number("revision") != 0;
        }
        if (answered_json("next") == NULL || ret_totals->n_writes == writes_max) {
            return status;
        }
        snprintf(next, sizeof(next), "&next=%s", answered_text("next"));
    }
    fail_msg("the undo does not end");
    return 0;
}

TEST(a_revert_restores_values_and_flags_and_names_the_keys_that_stay)
{
    WRITE(ROOT, "POST /key {'a/edited':'1','a/gone':'1'}");
    WRITE(ROOT, "PUT /key/a/flags?flags=7 1");
    const uint64_t bad = WRITE(JOB, "POST /txn {'then':[{'put':'a/edited','value':'2'},"
                                    "{'put':'a/flags','value':'1','flags':8},{'delete':'a/gone'},"
                                    "{'put':'a/new','value':'2'}]}");
    WRITE(ROOT, "PUT /key/a/edited 3");

    expect(ROOT, "POST /undo?revert=" REVISION "&dry_run&values", 200,
           "{'changed':3,'keys':[{'key':'a/edited','action':'stay'},"
           "{'action':'put','now':{'flags':8},'then':{'flags':7}},"
           "{'action':'put','then':{'value':'1'}},{'action':'delete','now':{'value':'2'}}]}",
           bad);
    expect(ROOT, "POST /undo?revert=" REVISION, 200,
           textf("{'revision':" REVISION ",'changed':3,'stayed':1,'keys':[{'key':'a/edited'}]}",
                 bad + 2),
           bad);
    expect(ROOT, "GET /key?prefix=a/", 200,
           "{'keys':[{'value':'3'},{'flags':7},{'key':'a/gone','value':'1'}]}");
    expect(ROOT, "GET /history/a/gone", 200, textf("~revert of " REVISION, bad));
    expect(ROOT, "POST /undo?revert=" REVISION, 200, "{'changed':0,'unchanged':3,'stayed':1}", bad);
}

TEST(only_the_changes_of_the_author_in_the_span_are_taken_back)
{
    const uint64_t since =
        WRITE(ROOT, "POST /key {'b/after':'0','b/before':'0','b/between':'0','b/late':'0'}");
    WRITE(ROOT, "POST /key {'b/before':'good','b/other':'good'}");
    WRITE(JOB, "POST /key {'b/after':'x','b/before':'x','b/between':'x'}");
    WRITE(ROOT, "PUT /key/b/between good");
    WRITE(ROOT, "PUT /key/b/signed\ntierkv-by: job\n\nx");
    const uint64_t until = WRITE(JOB, "POST /key {'b/before':'y','b/between':'y'}");
    WRITE(JOB, "PUT /key/b/late z");
    WRITE(ROOT, "DELETE /key/b/after");

    expect(ROOT, "POST /undo?prefix=b/&changed_by=job&since=" REVISION "&until=" REVISION, 200,
           "{'puts':2,'deletes':1,'others':1,'keys':[{'key':'b/after','last':{'user':'root'}}]}",
           since, until);
    assert_non_null(answered_json("keys.0.last.time"));
    expect(ROOT, "GET /key?prefix=b/", 200,
           "{'keys':[{'key':'b/before','value':'good'},{'value':'good'},{'value':'z'},"
           "{'key':'b/other'}]}");
}

TEST(a_mistyped_prefix_or_author_differs_from_nothing_to_do)
{
    const uint64_t last = WRITE(JOB, "PUT /key/p/a 1");

    expect(ROOT, "POST /undo?prefix=/p/&to=" REVISION, 200, "{'no_keys':true}", last - 1);
    expect(ROOT, "POST /undo?prefix=p/&changed_by=Job&since=" REVISION, 200,
           "{'changed':0,'others':1}", last - 1);
    assert_null(answered_json("no_keys"));
    expect(ROOT, "POST /undo?prefix=p/&to=" REVISION, 200, "{'changed':0,'others':0}", last);
    assert_null(answered_json("no_keys"));
}

TEST(only_reviewed_and_chosen_keys_are_rolled_back)
{
    const uint64_t good = WRITE(ROOT, "POST /key {'c/1':'0','c/2':'0','c/3':'0','c/4':'0'}");
    WRITE(ROOT, "POST /key {'c/1':'x','c/2':'x','c/3':'x'}");
    expect(ROOT, "POST /undo?prefix=c/&dry_run&to=" REVISION, 200, "{'changed':3}", good);
    const uint64_t reviewed = answered_number("until");
    WRITE(ROOT, "POST /key {'c/3':'y','c/4':'y'}");

    expect(ROOT,
           "POST /undo?prefix=c/&to=" REVISION "&until=" REVISION
           " {'keys':['c/4',{'key_base64':'Yy8x'},{'key':'c/3'}]}",
           200, "{'changed':1,'stayed':1}", good, reviewed);
    expect(ROOT, "GET /key?prefix=c/", 200,
           "{'keys':[{'value':'0'},{'value':'x'},{'value':'y'},{'value':'y'}]}");
}

TEST(transient_keys_are_left_out_unless_they_are_named_or_included)
{
    /* One revision has all three keys, however soon the first expires. */
    const uint64_t good =
        WRITE(ROOT, "POST /txn {'then':[{'put':'d/ended','value':'0','ttl':'1ms'},"
                    "{'put':'d/running','value':'0','ttl':'1h'},"
                    "{'put':'d/permanent','value':'0'}]}");
    WRITE(ROOT, "DELETE /key/d/running");
    WRITE(ROOT, "PUT /key/d/permanent?ttl=1h 0");
    WRITE(ROOT, "PUT /key/d/new?ttl=1h 0");
    eventually(ROOT, "GET /key/d/ended", 404, "");

    expect(ROOT, "POST /undo?prefix=d/&to=" REVISION, 200, "~'reason':'has_ttl'", good);
    assert_true(answered("{'changed':2}") && answered("~loses_ttl"));
    expect(ROOT, "GET /key/d/running?meta", 200, "~expires_ms");
    expect(ROOT, "GET /key/d/permanent?meta", 200, "");
    assert_null(answered_json("expires_ms"));
    expect(ROOT, "POST /undo?key=d/new&to=" REVISION, 404, "", good);
    expect(ROOT, "POST /undo?key=d/ended&to=" REVISION, 409, "~ended", good);
    expect(ROOT, "POST /undo?key=d/ended&force&to=" REVISION, 200, "{'changed':1}", good);
    expect(ROOT, "POST /undo?prefix=d/n&include_transient&to=" REVISION, 200, "{'changed':1}",
           good);
}

TEST(a_key_that_has_only_got_a_lease_does_not_count_as_restored)
{
    expect(ROOT, "POST /lease {'ttl':'1h','lease':'1000'}", 200, "");
    WRITE(ROOT, "PUT /key/m 0");
    const uint64_t bad = WRITE(ROOT, "PUT /key/m?lease=1000 0");

    expect(ROOT, "POST /undo?revert=" REVISION, 200,
           "{'unchanged':0,'keys':[{'action':'leave','reason':'has_lease'}]}", bad);
    expect(ROOT, "POST /undo?key=m&to=" REVISION, 200, "{'changed':0}", bad - 1);
    expect(ROOT, "POST /undo?include_transient&revert=" REVISION, 200, "~loses_lease", bad);
    expect(ROOT, "POST /undo?include_transient&revert=" REVISION, 200, "{'unchanged':1}", bad);
    expect(ROOT, "DELETE /lease/1000", 200, "");
    expect(ROOT, "GET /key/m?raw", 200, "=0");
}

TEST(a_lock_is_neither_released_nor_brought_back)
{
    const uint64_t before = WRITE(ROOT, "PUT /key/n/plain 0");
    expect(ROOT, "POST /lease {'ttl':'1h','lease':'1001'}", 200, "");
    expect(ROOT, "POST /lock/n/lock {'lease':'1001'}", 200, "");
    const uint64_t held = WRITE(ROOT, "PUT /key/n/plain 1");

    expect(ROOT, "POST /undo?prefix=n/&to=" REVISION, 200,
           "{'changed':1,'keys':[{'key':'n/lock','reason':'has_lock'}]}", before);
    expect(ROOT, "DELETE /lock/n/lock?lease=1001", 200, "");
    expect(ROOT, "POST /undo?prefix=n/&to=" REVISION, 200,
           "{'changed':1,'keys':[{'key':'n/lock','reason':'had_lock'}]}", held);
    expect(ROOT, "GET /key/n/lock", 404, "");
}

TEST(steps_must_be_asked_for_and_an_interrupted_undo_is_finished_by_the_same_request)
{
    struct totals first, second;
    const uint64_t good = fill("e/", 0, MANY, "good");
    const uint64_t bad = fill("e/", 0, MANY, "bad");

    expect(ROOT, "POST /undo?prefix=e/&since=" REVISION, 413, "~needs_steps", good);
    assert_int_equal(steps_run(textf("prefix=e/&dry_run&since=" REVISION, good), 1, &first), 413);
    char query[128];
    snprintf(query, sizeof(query), "prefix=e/&in_steps&changed_by=job&since=" REVISION, good);
    assert_int_equal(steps_run(query, 1, &first), 200);
    assert_int_equal(answered_number("revision"), bad + 1);
    assert_int_equal(steps_run(query, STEPS_MAX, &second), 200);
    assert_true(first.changed > 0 && second.changed > 0);
    assert_int_equal(first.changed + second.changed, MANY);
    assert_int_equal(second.stayed, 0);
    expect(ROOT, "GET /key/e/4999?raw", 200, "=good");
}

TEST(an_erased_version_in_the_last_step_refuses_the_first)
{
    struct totals totals;
    const uint64_t good = fill("f/", 0, MANY, "good");
    fill("f/", 0, MANY, "bad");
    WRITE(ROOT, "DELETE /history/f/4999");

    assert_int_equal(steps_run(textf("prefix=f/&in_steps&to=" REVISION, good), 1, &totals), 410);
    assert_true(answered("~f/4999"));
    assert_string_equal(json_string_value(answered_json("error.message")),
                        "the earlier version of \"f/4999\" is too old for the history, or erased");
    assert_int_equal(totals.n_writes, 0);
}

static atomic_bool is_quiet;
static atomic_size_t n_busy_writes;

static void *keep_busy(void *unused)
{
    while (!is_quiet) {
        n_busy_writes += ask(ROOT, "PUT /key/g/busy %zu", (size_t)n_busy_writes) == 200;
    }
    return NULL;
}

TEST(a_busy_key_stops_no_other_key)
{
    pthread_t writer;
    fill("g/", 0, BATCH, "good");
    const uint64_t good = WRITE(ROOT, "PUT /key/g/busy good");
    fill("g/", 0, BATCH, "bad");

    is_quiet = false;
    assert_int_equal(pthread_create(&writer, NULL, keep_busy, NULL), 0);
    WAIT_UNTIL(n_busy_writes > 3);
    const long status = ask(ROOT, "POST /undo?prefix=g/&to=" REVISION, good);
    const uint64_t changed = answered_number("changed"), stayed = answered_number("stayed");
    const long named_status = ask(ROOT, "POST /undo?key=g/busy&to=" REVISION, good);
    is_quiet = true;
    pthread_join(writer, NULL);
    assert_int_equal(status, 200);
    assert_in_range(changed, BATCH, BATCH + 1);
    assert_int_equal(changed + stayed, BATCH + 1);
    assert_int_equal(named_status, 200);
    assert_int_equal(answered_number("stayed"), 0);
}

static atomic_size_t n_edited;

static void *keep_editing(void *unused)
{
    while (!is_quiet && n_edited < BATCH) {
        n_edited += ask(ROOT, "PUT /key/o/%04zu edited", (size_t)n_edited) == 200;
    }
    return NULL;
}

/* Each edit is of another key, so each attempt of the undo meets a new conflict. */
TEST(no_edit_is_lost_between_the_search_and_the_write)
{
    pthread_t writer;
    const uint64_t good = fill("o/", 0, BATCH, "good");
    const uint64_t bad = fill("o/", 0, BATCH, "bad");

    is_quiet = false;
    assert_int_equal(pthread_create(&writer, NULL, keep_editing, NULL), 0);
    WAIT_UNTIL(n_edited > 3);
    const long status =
        ask(ROOT, "POST /undo?prefix=o/&since=" REVISION "&until=" REVISION, good, bad);
    is_quiet = true;
    pthread_join(writer, NULL);
    assert_int_equal(status, 200);
    expect(ROOT, "GET /key?prefix=o/&limit=%d", 200, "", BATCH);
    for (size_t i = 0; i < BATCH; i++) {
        assert_string_equal(answered_text(textf("keys.%zu.value", i)),
                            i < n_edited ? "edited" : "good");
    }
}

static uint64_t twin_revert;

/* Returns the number of keys that the response reports for the revision after `twin_revert`. */
static void *twin_send(void *unused)
{
    ask(ROOT, "POST /undo?revert=" REVISION "\nIdempotency-Key: twin", twin_revert);
    return (void *)(uintptr_t)(answered_number("revision") == twin_revert + 1
                                   ? answered_number("changed")
                                   : 0);
}

/* The retry begins later in each round, so that it meets the first attempt in each of its phases. */
TEST(a_retry_beside_the_first_attempt_gets_the_same_response)
{
    for (unsigned round = 0; round < 12; round++) {
        pthread_t twin;
        void *n_changed;
        twin_revert = fill("w/", 0, BATCH, "new");

        assert_int_equal(pthread_create(&twin, NULL, twin_send, NULL), 0);
        usleep(round * round * 250);
        const void *n_own = twin_send(NULL);
        pthread_join(twin, &n_changed);
        assert_int_equal((uintptr_t)n_own, BATCH);
        assert_int_equal((uintptr_t)n_changed, BATCH);
        assert_true(answered("{'stayed':0,'unchanged':0}"));
    }
}

TEST(the_result_must_fit_each_field_and_the_whole_schema)
{
    const uint64_t wrong = WRITE(ROOT, "POST /key {'h/port':'eighty','h/host':'a'}");
    WRITE(ROOT, "DELETE /key/h/port");
    const uint64_t lacking = WRITE(ROOT, "PUT /key/h/host b");
    const uint64_t good = WRITE(ROOT, "PUT /key/h/port 80");
    WRITE(ROOT, "PUT /key/h/host c");
    expect(ROOT,
           "PUT /rules/h {'prefix':'h/','format':'json','schema':{'required':['port'],"
           "'properties':{'port':{'type':'integer'},'host':{'type':'string'}}}}",
           200, "");
    const char *part =
        rights_user(&rights, "part", "{'grants':[{'prefix':'h/host','allow':['read','write']}]}");

    WRITE(ROOT, "PUT /key/h/README {'port':1}");
    expect(ROOT, "POST /undo?prefix=h/&dry_run&to=" REVISION, 200,
           "{'keys':[{'action':'delete'},{'action':'put'},{'reason':'rule','rule':'h'}]}", wrong);
    expect(ROOT, "POST /undo?prefix=h/&dry_run&to=" REVISION, 200,
           "{'keys':[{'action':'delete'},{'action':'stay'},{'action':'stay'}]}", lacking);
    assert_true(answered("~required"));
    expect(ROOT, "POST /undo?key=h/port&to=" REVISION, 422, "~force accepts that", wrong);
    expect(AS(part), "POST /undo?key=h/host&to=" REVISION, 422, "~cannot be checked", good);
    expect(AS(part), "POST /undo?key=h/host&force&dry_run&to=" REVISION, 200, "", good);
    expect(ROOT, "POST /undo?prefix=h/&to=" REVISION, 200, "{'changed':2}", good);
    expect(ROOT, "POST /undo?prefix=h/&force&to=" REVISION, 200,
           "{'changed':2,'keys':[{'action':'put'},{'key':'h/port','action':'put','rule':'h'}]}",
           wrong);
    expect(ROOT, "GET /key/h/port?raw", 200, "=eighty");
}

TEST(only_a_violation_that_the_undo_adds_keeps_fields_and_files)
{
    const uint64_t lacking = WRITE(ROOT, "POST /key {'q/host':'a','r/1':'{}'}");
    const uint64_t good = WRITE(ROOT, "POST /key {'q/port':'80','r/1':'{\\'port\\':80}'}");
    WRITE(ROOT, "POST /key {'q/port':'1','r/1':'{\\'port\\':1}'}");

    for (const char *const *name = (const char *const[]){"q", "r", NULL}; *name != NULL; name++) {
        expect(ROOT,
               "PUT /rules/%s {'prefix':'%s/','format':'json','schema':{'required':['new','port'],"
               "'properties':{'port':{'type':'integer'},'host':{},'new':{}}}}",
               200, "", *name, *name);
        expect(ROOT, "POST /undo?prefix=%s/&to=" REVISION, 200, "{'changed':0,'stayed':1}", *name,
               lacking);
        assert_non_null(strstr(answered_text("keys.0.message"), "\"port\" is missing"));
        expect(ROOT, "POST /undo?prefix=%s/&to=" REVISION, 200, "{'changed':1,'stayed':0}", *name,
               good);
    }
    expect(ROOT, "PUT /key/r/1 {'port':80}", 422, "");
}

TEST(a_whole_schema_is_checked_with_the_changes_of_all_steps)
{
    struct totals totals;
    const uint64_t empty = WRITE(ROOT, "PUT /key/i/a 0");
    fill("i/list/", 0, MANY, "1");
    const uint64_t lacking = WRITE(ROOT, "PUT /key/i/a 1");
    WRITE(ROOT, "PUT /key/i/z 1");
    fill("i/list/", 0, MANY, "2");
    expect(ROOT,
           "PUT /rules/i {'prefix':'i/','format':'json','schema':{'dependencies':{'list':['z'],"
           "'z':['list']},'properties':{'a':{},'z':{},'list':{'additionalProperties':"
           "{'type':'integer'}}}}}",
           200, "");

    assert_int_equal(steps_run(textf("prefix=i/&in_steps&to=" REVISION, lacking), 1, &totals), 200);
    assert_int_equal(totals.n_writes, 0);
    assert_int_equal(totals.stayed, MANY + 1);
    assert_int_equal(steps_run(textf("prefix=i/&in_steps&to=" REVISION, empty), STEPS_MAX, &totals),
                     200);
    assert_int_equal(totals.changed, MANY + 2);
}

TEST(a_quota_is_checked_for_all_steps_and_deletes_make_room_first)
{
    struct totals totals;
    const uint64_t good = fill("j/a", 0, MANY, "1");
    WRITE(ROOT, "DELETE /key?prefix=j/a");
    fill("j/b", 0, MANY, "1");

    expect(ROOT, "PUT /rules/j {'prefix':'j/','keys':9500}", 200, "");
    eventually(ROOT, "GET /rules/j", 200, "~usage");
    assert_int_equal(steps_run(textf("prefix=j/a&in_steps&to=" REVISION, good), 1, &totals), 429);
    assert_int_equal(totals.n_writes, 0);
    assert_int_equal(steps_run(textf("prefix=j/&in_steps&to=" REVISION, good), STEPS_MAX, &totals),
                     200);
    assert_int_equal(totals.changed, 2 * MANY);
}

TEST(rights_and_secret_rules_hold)
{
    const char *reader =
        rights_user(&rights, "reader", "{'grants':[{'prefix':'k/open','allow':['read']}]}");
    expect(ROOT, "PUT /rules/k {'prefix':'k/secret','secret':true}", 200, "");
    const uint64_t good = WRITE(ROOT, "POST /key {'k/open':'0','k/secret':'LEAKED'}");
    const uint64_t bad = WRITE(JOB, "POST /key {'k/open':'x','k/secret':'x'}");

    expect(AS(reader), "POST /undo?prefix=k/open&dry_run&to=" REVISION, 200,
           "{'unchecked':true,'changed':1}", good);
    expect(AS(reader), "POST /undo?prefix=k/open&to=" REVISION, 403, "", good);
    expect(AS(reader), "POST /undo?prefix=k/s&dry_run&to=" REVISION, 403, "", good);
    expect(AS(reader), "POST /undo?dry_run&revert=" REVISION, 200, "{'partial':true,'changed':1}",
           bad);
    assert_false(answered("~k/secret"));
    expect(JOB, "POST /undo?dry_run&values&revert=" REVISION, 200,
           "{'keys':[{'action':'put'},{'action':'stay','reason':'secret'}]}", bad);
    assert_false(answered("~LEAKED"));
    expect(JOB, "POST /undo?key=k/secret&dry_run&values&to=" REVISION, 403, "~'secret'", good);

    /* A right guess looks like a wrong one. */
    WRITE(JOB, "PUT /key/k/secret LEAKED");
    expect(JOB, "POST /undo?dry_run&revert=" REVISION, 200, "{'stayed':1,'unchanged':0}", bad);
    expect(ROOT, "POST /undo?revert=" REVISION, 200, "{'changed':1,'unchanged':1}", bad);
}

TEST(a_guess_of_a_secret_that_a_chosen_change_has_written_is_not_confirmed)
{
    expect(ROOT, "PUT /rules/v {'prefix':'v/','secret':true}", 200, "");
    const uint64_t made = WRITE(ROOT, "POST /key {'v/right':'hidden','v/wrong':'hidden'}");
    WRITE(JOB, "POST /key {'v/right':'hidden','v/wrong':'guess'}");

    expect(JOB, "POST /undo?revert=" REVISION, 200,
           "{'keys':[{'reason':'secret'},{'reason':'secret'}]}", made);
    assert_false(answered("~'last'"));
}

TEST(a_user_of_some_folders_takes_back_what_she_may_and_learns_of_no_other_key)
{
    const char *ann = rights_user(&rights, "ann",
                                  "{'grants':[{'prefix':'s/b/','allow':['read','write']},"
                                  "{'prefix':'s/d/','allow':['read']},"
                                  "{'prefix':'s/f/','allow':['read','write']}]}");
    const uint64_t bad =
        WRITE(JOB, "POST /key {'s/a':'x','s/b/1':'x','s/c':'x','s/d/1':'x','s/f/1':'x','s/g':'x'}");

    expect(AS(ann), "POST /undo?prefix=&since=" REVISION, 200,
           "{'partial':true,'deletes':2,'stayed':1,'unchanged':0,'others':0,"
           "'keys':[{'key':'s/d/1','reason':'forbidden'}]}",
           bad - 1);
    expect(ROOT, "GET /key?prefix=s/", 200,
           "{'keys':[{'key':'s/a'},{'key':'s/c'},{'key':'s/d/1'},{'key':'s/g'}]}");
}

TEST(parameters_that_do_not_go_together_are_refused)
{
    static const char *const requests[] = {"prefix=a",
                                           "since=1",
                                           "prefix=a&since=1&to=1",
                                           "key=a&since=1",
                                           "key=a&prefix=a&to=1",
                                           "revert=1&until=2",
                                           "prefix=a&since=2&until=1",
                                           "prefix=a&to=1&changed_by=x",
                                           "revert=1&values",
                                           "revert=1&in_steps&next=AAAA",
                                           "revert=99999999",
                                           "revert=10m",
                                           "revert=1&other",
                                           "revert=1 {\"keys\":[]}",
                                           "revert=1 {\"keys\":[1]}",
                                           "prefix=a&to=1 {\"keys\":[\"b\"]}"};

    WRITE(ROOT, "PUT /key/l 0");
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++) {
        expect(ROOT, "POST /undo?%s", 400, "", requests[i]);
    }
}
