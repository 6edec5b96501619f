/* What users see and do who have rights on some keys only: lists, leases, repeated requests, the history. */
#include "lib/cluster.h"
#include "lib/rights.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ALL_ON(prefix)  "{'prefix':'" prefix "','allow':['read','write','watch','lock']}"
#define READ(how, name) "{'" how "':'" name "','allow':['read']}"
#define ROLE(grants)    "{'grants':[" grants "]}"

static struct cluster *cluster;
static struct rights rights;
static const char *ann, *bob; /* All rights on ann/ and on bob/ */
static struct http_answer last;

/* Returns the status. `last` has the answer. In the body ' stands for ". */
static long ask_with(const char *token, const char *method, const char *path, const char *body,
                     const char *field)
{
    char *text = rights_quoted(body);
    http_free(&last);
    rights_http(token,
                (struct http_request){.address = rights.address,
                                      .from = "127.0.0.9",
                                      .method = method,
                                      .path = path,
                                      .body = text,
                                      .headers = {field}},
                &last);
    free(text);
    return last.status;
}

static long ask(const char *token, const char *method, const char *path, const char *body)
{
    return ask_with(token, method, path, body, NULL);
}

static bool exists(const char *path)
{
    return ask(rights.root, "GET", path, NULL) == 200;
}

static unsigned long revision_of_last(void)
{
    return strtoul(strchr(last.body, ':') + 1, NULL, 10);
}

/* ---- Lists ---- */

static char next[1024]; /* The path of the next page; empty: there is none */

/* The keys and then the prefixes of a page, each with a blank behind it. */
static const char *page_of(const char *token, const char *path)
{
    static char text[4096];
    assert_int_equal(ask(token, "GET", path, NULL), 200);
    json_t *page = json_loads(last.body, 0, NULL), *item;
    size_t i, n = 0;
    text[0] = next[0] = '\0';
    json_array_foreach(json_object_get(page, "keys"), i, item)
    {
        n += (size_t)sprintf(text + n, "%s ", json_string_value(json_object_get(item, "key")));
    }
    json_array_foreach(json_object_get(page, "prefixes"), i, item)
    {
        n += (size_t)sprintf(text + n, "%s ", json_string_value(item));
    }
    if (json_object_get(page, "next") != NULL) {
        snprintf(next, sizeof(next), "/key?next=%s",
                 json_string_value(json_object_get(page, "next")));
    }
    json_decref(page);
    return text;
}

/* All pages, with "| " between them. */
static const char *list_of(const char *token, const char *path)
{
    static char text[8192];
    char *end = stpcpy(text, page_of(token, path));
    for (size_t i = 0; next[0] != '\0'; i++) {
        assert_true(i < 20);
        end = stpcpy(stpcpy(end, "| "), page_of(token, next));
    }
    return text;
}

static void lists_are_the_same_with_and_without_hidden_keys(void **state)
{
    static const char *const lists[][2] = {
        {"/key?prefix=", "l/b/1 l/b/2 l/d/1 l/d/3 l/f "},
        {"/key?prefix=l/&limit=2", "l/b/1 l/b/2 | l/d/1 l/d/3 | l/f "},
        {"/key?prefix=l/&limit=5&values=false", "l/b/1 l/b/2 l/d/1 l/d/3 l/f "},
        {"/key?prefix=l/b&limit=2", "l/b/1 l/b/2 "},
        {"/key?prefix=l/&delimiter=/", "l/f l/b/ l/d/ "},
        {"/key?prefix=l/&delimiter=/&limit=1", "l/b/ | l/d/ | l/f "},
        {"/key?prefix=&delimiter=/&limit=1", "l/ "},
        {"/key?prefix=l/e/&level=consistent", ""},
    };
    const char *token = rights_user(
        &rights, "lister",
        ROLE(READ("prefix", "l/b/") "," READ("key", "l/d/1") "," READ("key", "l/d/3") "," READ(
            "key", "l/e/1") "," READ("key", "l/f") ",{'prefix':'l/','allow':['write','watch']}"));
    rights_do(&rights, "POST", "/key", "{'l/b/1':1,'l/b/2':1,'l/d/1':1,'l/d/3':1,'l/f':1}");
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
            assert_string_equal(list_of(token, lists[i][0]), lists[i][1]);
        }
        rights_do(&rights, "POST", "/key",
                  "{'k':1,'l/a/1':1,'l/b':1,'l/b0':1,'l/c/1':1,'l/d/2':1,'l/d/30':1,'l/e/2':1,"
                  "'l/f/1':1,'l/g':1,'m/1':1}");
    }
    assert_int_equal(ask(token, "GET", "/key?prefix=l/c/", NULL), 403);
}

static void a_list_at_a_revision_shows_no_hidden_key_that_is_gone(void **state)
{
    const char *token =
        rights_user(&rights, "lister", ROLE(READ("key", "p/1") "," READ("key", "p/3")));
    assert_int_equal(ask(rights.root, "POST", "/key", "{'p/1':1,'p/2':1,'p/3':1,'p/4':1}"), 200);
    char path[64];
    snprintf(path, sizeof(path), "/key?prefix=p/&revision=%lu", revision_of_last());
    rights_do(&rights, "DELETE", "/key?prefix=p/", NULL);
    assert_string_equal(list_of(token, path), "p/1 p/3 ");
}

static void a_cursor_gives_no_right(void **state)
{
    const char *token = rights_user(&rights, "lister", ROLE(READ("prefix", "c/")));
    rights_do(&rights, "POST", "/key", "{'c/1':1,'c/2':1,'c/3':1,'c/4':1}");
    assert_string_equal(page_of(token, "/key?prefix=c/&limit=1"), "c/1 ");
    char cursor[sizeof(next)];
    memcpy(cursor, next, sizeof(cursor));

    assert_int_equal(ask(ann, "GET", cursor, NULL), 403);
    rights_user(&rights, "lister", ROLE(READ("key", "c/3")));
    assert_string_equal(list_of(token, cursor), "c/3 ");
    rights_user(&rights, "lister", ROLE(READ("key", "c/1")));
    assert_string_equal(list_of(token, cursor), "");
}

static void a_right_on_a_longest_key_holds_for_lists_and_watches(void **state)
{
    char key[2049], text[2200];
    memset(key, 'z', 2048);
    key[2048] = '\0';
    snprintf(text, sizeof(text), ROLE("{'key':'%s','allow':['read','watch']}"), key);
    const char *token = rights_user(&rights, "lister", text);
    snprintf(text, sizeof(text), "/key/%s", key);
    rights_do(&rights, "PUT", text, "1");
    text[strlen(text) - 1] = '~';
    rights_do(&rights, "PUT", text, "1");

    snprintf(text, sizeof(text), "%s ", key);
    assert_string_equal(list_of(token, "/key?prefix="), text);
    snprintf(text, sizeof(text), "/watch?key=%s&after=0", key);
    assert_int_equal(ask(token, "GET", text, NULL), 200);
}

/* ---- Leases ---- */

static void nobody_gets_power_over_keys_through_their_lease(void **state)
{
    assert_int_equal(ask(ann, "POST", "/lease", "{'ttl':3600,'lease':1}"), 200);
    assert_int_equal(ask(bob, "PUT", "/key/bob/1?lease=1", "1"), 403); /* It has no key yet */
    assert_int_equal(ask(bob, "DELETE", "/lease/1", NULL), 403);
    assert_int_equal(ask(ann, "PUT", "/key/ann/1?lease=1", "1"), 200);

    assert_int_equal(ask(bob, "PUT", "/key/bob/1?lease=1", "1"), 403);
    assert_int_equal(ask(bob, "POST", "/lease", "{'ttl':3600,'lease':2}"), 200);
    assert_int_equal(ask(bob, "POST", "/txn",
                         "{'then':[{'put':'bob/1','value':'1','lease':'2'}],"
                         "'else':[{'put':'bob/1','value':'1','lease':'1'}]}"),
                     403);
    assert_int_equal(ask(bob, "POST", "/lease/1", NULL), 403);
    assert_int_equal(ask(bob, "DELETE", "/lease/1", NULL), 403);
    assert_null(strstr(last.body, "ann/"));
    assert_int_equal(ask(bob, "GET", "/lease/1", NULL), 200);
    assert_non_null(strstr(last.body, "\"keys\":[]}"));
    assert_int_equal(ask(bob, "PUT", "/key/bob/1?lease=99", "1"), 404);

    assert_int_equal(ask(ann, "POST", "/lease/1", NULL), 200);
    assert_int_equal(ask(ann, "DELETE", "/lease/1", NULL), 200);
    assert_false(exists("/key/ann/1"));
}

static void a_large_lease_needs_the_right_on_each_of_its_keys(void **state)
{
    static char body[64 * 1000];
    char *end = stpcpy(body, "{'then':[");
    for (int i = 0; i < 1000; i++) {
        end += sprintf(end, "{'put':'ann/many/%d','value':'','lease':'3'},", i);
    }
    stpcpy(end - 1, "]}");
    assert_int_equal(ask(ann, "POST", "/lease", "{'ttl':3600,'lease':3}"), 200);
    assert_int_equal(ask(ann, "POST", "/txn", body), 200);
    assert_int_equal(ask(ann, "PUT", "/key/ann/many/5?lease=3", "again"), 200);
    assert_int_equal(ask(ann, "PUT", "/key/ann/many/more?lease=3", "1"), 200);
    assert_int_equal(ask(ann, "POST", "/lease/3", NULL), 200);

    rights_do(&rights, "PUT", "/key/other/more?lease=3", "1");
    assert_int_equal(ask(ann, "DELETE", "/lease/3", NULL), 403);
    assert_int_equal(ask(bob, "GET", "/lease/3", NULL), 200);
    assert_null(strstr(last.body, "more"));
    const char *writer = rights_user(&rights, "writer", ROLE("{'prefix':'','allow':['write']}"));
    assert_int_equal(ask(writer, "DELETE", "/lease/3", NULL), 200);
}

static void a_stranger_cannot_end_a_session_of_consul_as_a_lease(void **state)
{
    char path[64];
    const char *writer = rights_user(&rights, "writer", ROLE(ALL_ON("")));

    assert_int_equal(ask(ann, "PUT", "/v1/session/create", NULL), 200);
    assert_int_equal(ask(rights.root, "POST", "/v3/lease/leases", "{}"), 200);
    const char *id = strstr(last.body, "\"ID\":\"");
    assert_non_null(id);
    snprintf(path, sizeof(path), "/lease/%llu", strtoull(id + strlen("\"ID\":\""), NULL, 10));
    assert_int_equal(ask(bob, "DELETE", path, NULL), 403);
    assert_int_equal(ask(writer, "DELETE", path, NULL), 200);
}

/* Returns the id of the lock's own lease. */
static unsigned long long lock_take(const char *token, const char *path)
{
    assert_int_equal(ask(token, "POST", path, "{'ttl':3600}"), 200);
    return strtoull(strstr(last.body, "\"lease\":\"") + strlen("\"lease\":\""), NULL, 10);
}

static void releasing_a_lock_ends_its_lease_only_with_the_right_on_its_keys(void **state)
{
    char path[96];
    const unsigned long long kept = lock_take(ann, "/lock/ann/lock");
    snprintf(path, sizeof(path), "/key/bob/bound?lease=%llu", kept);
    rights_do(&rights, "PUT", path, "1");
    snprintf(path, sizeof(path), "/lock/ann/lock?lease=%llu", kept);
    assert_int_equal(ask(ann, "DELETE", path, NULL), 200);

    const unsigned long long ended = lock_take(ann, "/lock/ann/lock");
    snprintf(path, sizeof(path), "/lock/ann/lock?lease=%llu", ended);
    assert_int_equal(ask(ann, "DELETE", path, NULL), 200);
    snprintf(path, sizeof(path), "/lease/%llu", ended);
    WAIT_UNTIL(!exists(path));
    assert_true(exists("/key/bob/bound"));
}

/* ---- Writes ---- */

static void a_writer_without_read_learns_a_revision_but_no_value(void **state)
{
    const char *writer = rights_user(&rights, "writer", ROLE("{'prefix':'w/','allow':['write']}"));
    rights_do(&rights, "PUT", "/key/w/1", "secret");
    assert_int_equal(ask_with(writer, "PUT", "/key/w/1", "2", "If-None-Match: *"), 412);
    assert_non_null(http_header(&last, "etag"));
    assert_null(strstr(last.body, "secret"));
}

static void each_user_has_idempotency_keys_of_its_own(void **state)
{
    const char *same = "Idempotency-Key: same";
    const char *writer = rights_user(&rights, "writer", ROLE(ALL_ON("ann/")));
    assert_int_equal(ask_with(ann, "PUT", "/key/ann/once", "1", same), 200);
    const unsigned long first = revision_of_last();
    assert_int_equal(ask_with(writer, "PUT", "/key/ann/once", "1", same), 200);
    assert_int_equal(revision_of_last(), first + 1);
    assert_int_equal(ask_with(ann, "PUT", "/key/ann/once", "1", same), 200);
    assert_int_equal(revision_of_last(), first);
    assert_int_equal(ask_with(bob, "PUT", "/key/ann/once", "1", same), 403);
}

/* ---- The history ---- */

static void newest_expect(const char *text, bool deleted)
{
    assert_int_equal(ask(ann, "GET", "/history/ann/h?limit=1", NULL), 200);
    char *wanted = rights_quoted(text);
    const bool fits =
        strstr(last.body, wanted) != NULL && (strstr(last.body, "deleted") != NULL) == deleted;
    free(wanted);
    if (!fits) {
        fail_msg("%s lacks %s", last.body, text);
    }
}

static void the_history_names_who_has_changed_a_key_and_from_where(void **state)
{
    static const char by_ann[] = "'user':'ann','from':'127.0.0.9'";
    assert_int_equal(ask(ann, "PUT", "/key/ann/h", "1"), 200);
    newest_expect(by_ann, false);
    assert_int_equal(ask_with(ann, "PUT", "/key/ann/h", "2", "tierkv-by: root"), 200);
    newest_expect("'by':'root','user':'ann','from':'127.0.0.9'", false);
    assert_int_equal(ask(ann, "DELETE", "/key?prefix=ann/h", NULL), 200);
    newest_expect(by_ann, true);

    rights_do(&rights, "POST", "/lease", "{'ttl':3600,'lease':4}");
    rights_do(&rights, "PUT", "/key/ann/h?lease=4", "3");
    newest_expect("'user':'root','from':'127.0.0.1'", false);
    assert_int_equal(ask(ann, "DELETE", "/lease/4", NULL), 200);
    newest_expect(by_ann, true);

    assert_int_equal(ask(ann, "PUT", "/key/ann/h?ttl=1ms", "4"), 200);
    WAIT_UNTIL(!exists("/key/ann/h"));
    newest_expect("Z','deleted':true", true); /* Nobody has asked for that */
}

static int start(void **state)
{
    cluster = cluster_start(1, NULL);
    rights_open(&rights, cluster_address(cluster, 0));
    ann = rights_user(&rights, "ann", ROLE(ALL_ON("ann/")));
    bob = rights_user(&rights, "bob", ROLE(ALL_ON("bob/")));
    return 0;
}

static void the_node_stops_cleanly(void **state)
{
    http_free(&last);
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_the_same_with_and_without_hidden_keys),
        cmocka_unit_test(a_list_at_a_revision_shows_no_hidden_key_that_is_gone),
        cmocka_unit_test(a_cursor_gives_no_right),
        cmocka_unit_test(a_right_on_a_longest_key_holds_for_lists_and_watches),
        cmocka_unit_test(a_stranger_cannot_end_a_session_of_consul_as_a_lease),
        cmocka_unit_test(nobody_gets_power_over_keys_through_their_lease),
        cmocka_unit_test(a_large_lease_needs_the_right_on_each_of_its_keys),
        cmocka_unit_test(releasing_a_lock_ends_its_lease_only_with_the_right_on_its_keys),
        cmocka_unit_test(a_writer_without_read_learns_a_revision_but_no_value),
        cmocka_unit_test(each_user_has_idempotency_keys_of_its_own),
        cmocka_unit_test(the_history_names_who_has_changed_a_key_and_from_where),
        cmocka_unit_test(the_node_stops_cleanly),
    };
    return cmocka_run_group_tests(tests, start, cluster_teardown);
}
