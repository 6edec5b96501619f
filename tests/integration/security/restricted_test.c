/* What users see and do who have rights on some keys only: lists, leases, repeated requests, the history. */
#include "lib/expect.h"
#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ALL_ON(prefix)  "{'prefix':'" prefix "','allow':['read','write','watch','lock']}"
#define READ(how, name) "{'" how "':'" name "','allow':['read']}"
#define ROLE(grants)    "{'grants':[" grants "]}"

static struct cluster *cluster;
static struct rights rights;
static const char *ann, *bob; /* All rights on ann/ and on bob/ */

#define AS(bearer) AT(rights.address, .from = "127.0.0.9", .token = (bearer))

static bool exists(const char *path)
{
    return ask(AS(rights.root), "GET %s", path) == 200;
}

static unsigned long revision_of_last(void)
{
    return strtoul(strchr(answer.body, ':') + 1, NULL, 10);
}

/* ---- Lists ---- */

static char next[1024]; /* The path of the next page; empty: there is none */

/* The keys and then the prefixes of a page, each with a blank behind it. */
static const char *page_of(const char *token, const char *path)
{
    static char text[4096];
    expect(AS(token), "GET %s", 200, "", path);
    json_t *page = answered_json(""), *item;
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

static int start(void **state)
{
    cluster = cluster_start(1, NULL);
    rights_open(&rights, cluster_address(cluster, 0));
    ann = rights_user(&rights, "ann", ROLE(ALL_ON("ann/")));
    bob = rights_user(&rights, "bob", ROLE(ALL_ON("bob/")));
    return 0;
}

TEST_GROUP(start, cluster_teardown)

TEST(lists_are_the_same_with_and_without_hidden_keys)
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
    expect(AS(token), "GET /key?prefix=l/c/", 403, "");
}

TEST(a_list_at_a_revision_shows_no_hidden_key_that_is_gone)
{
    const char *token =
        rights_user(&rights, "lister", ROLE(READ("key", "p/1") "," READ("key", "p/3")));
    expect(AS(rights.root), "POST /key {'p/1':1,'p/2':1,'p/3':1,'p/4':1}", 200, "");
    char path[64];
    snprintf(path, sizeof(path), "/key?prefix=p/&revision=%lu", revision_of_last());
    rights_do(&rights, "DELETE", "/key?prefix=p/", NULL);
    assert_string_equal(list_of(token, path), "p/1 p/3 ");
}

TEST(a_cursor_gives_no_right)
{
    const char *token = rights_user(&rights, "lister", ROLE(READ("prefix", "c/")));
    rights_do(&rights, "POST", "/key", "{'c/1':1,'c/2':1,'c/3':1,'c/4':1}");
    assert_string_equal(page_of(token, "/key?prefix=c/&limit=1"), "c/1 ");
    char cursor[sizeof(next)];
    memcpy(cursor, next, sizeof(cursor));

    expect(AS(ann), "GET %s", 403, "", cursor);
    rights_user(&rights, "lister", ROLE(READ("key", "c/3")));
    assert_string_equal(list_of(token, cursor), "c/3 ");
    rights_user(&rights, "lister", ROLE(READ("key", "c/1")));
    assert_string_equal(list_of(token, cursor), "");
}

TEST(a_right_on_a_longest_key_holds_for_lists_and_watches)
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
    expect(AS(token), "GET /watch?key=%s&after=0", 200, "", key);
}

/* ---- Leases ---- */

TEST(a_stranger_cannot_end_a_session_of_consul_as_a_lease)
{
    char path[64];
    const char *writer = rights_user(&rights, "writer", ROLE(ALL_ON("")));

    expect(AS(ann), "PUT /v1/session/create", 200, "");
    expect(AS(rights.root), "POST /v3/lease/leases {}", 200, "");
    const char *id = strstr(answer.body, "\"ID\":\"");
    assert_non_null(id);
    snprintf(path, sizeof(path), "/lease/%llu", strtoull(id + strlen("\"ID\":\""), NULL, 10));
    expect(AS(bob), "DELETE %s", 403, "", path);
    expect(AS(writer), "DELETE %s", 200, "", path);
}

TEST(a_prefix_is_read_counted_and_compared_only_with_the_right_on_all_of_it)
{
    static const char *const bodies[] = {
        "{\"then\":[{\"get\":\"ann/\",\"prefix\":true}]}",
        "{\"if\":[{\"key\":\"ann/\",\"prefix\":true,\"unchanged_since\":0}]}"};

    for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
        expect(AS(ann), "POST /txn %s", 200, "", bodies[i]);
        expect(AS(bob), "POST /txn %s", 403, "", bodies[i]); /* Also from the cache */
    }
    expect(AS(ann), "POST /txn {'then':[{'get':'ann','prefix':true}]}", 403, "");
    expect(AS(ann), "GET /key?prefix=ann/&count", 200, "~count");
    expect(AS(ann), "GET /key?prefix=&count", 403, "");
}

TEST(nobody_gets_power_over_keys_through_their_lease)
{
    expect(AS(ann), "POST /lease {'ttl':3600,'lease':1}", 200, "");
    expect(AS(bob), "PUT /key/bob/1?lease=1 1", 403, ""); /* It has no key yet */
    expect(AS(bob), "DELETE /lease/1", 403, "");
    expect(AS(ann), "PUT /key/ann/1?lease=1 1", 200, "");

    expect(AS(bob), "PUT /key/bob/1?lease=1 1", 403, "");
    expect(AS(bob), "POST /lease {'ttl':3600,'lease':2}", 200, "");
    expect(AS(bob),
           "POST /txn {'then':[{'put':'bob/1','value':'1','lease':'2'}],"
           "'else':[{'put':'bob/1','value':'1','lease':'1'}]}",
           403, "");
    expect(AS(bob), "POST /lease/1", 403, "");
    expect(AS(bob), "DELETE /lease/1", 403, "");
    assert_null(strstr(answer.body, "ann/"));
    expect(AS(bob), "GET /lease/1", 200, "~'keys':[]}");
    expect(AS(bob), "PUT /key/bob/1?lease=99 1", 404, "");

    expect(AS(ann), "POST /lease/1", 200, "");
    expect(AS(ann), "DELETE /lease/1", 200, "");
    assert_false(exists("/key/ann/1"));
}

TEST(a_large_lease_needs_the_right_on_each_of_its_keys)
{
    static char body[64 * 1000];
    char *end = stpcpy(body, "{\"then\":[");
    for (int i = 0; i < 1000; i++) {
        end += sprintf(end, "%s", textf("{'put':'ann/many/%d','value':'','lease':'3'},", i));
    }
    stpcpy(end - 1, "]}");
    expect(AS(ann), "POST /lease {'ttl':3600,'lease':3}", 200, "");
    expect(AS(ann), "POST /txn %s", 200, "", body);
    expect(AS(ann), "PUT /key/ann/many/5?lease=3 again", 200, "");
    expect(AS(ann), "PUT /key/ann/many/more?lease=3 1", 200, "");
    expect(AS(ann), "POST /lease/3", 200, "");

    rights_do(&rights, "PUT", "/key/other/more?lease=3", "1");
    expect(AS(ann), "DELETE /lease/3", 403, "");
    expect(AS(bob), "GET /lease/3", 200, "");
    assert_null(strstr(answer.body, "more"));
    const char *writer = rights_user(&rights, "writer", ROLE("{'prefix':'','allow':['write']}"));
    expect(AS(writer), "DELETE /lease/3", 200, "");
}

/* Returns the id of the lock's own lease. */
static unsigned long long lock_take(const char *token, const char *path)
{
    expect(AS(token), "POST %s {'ttl':3600}", 200, "", path);
    return strtoull(strstr(answer.body, "\"lease\":\"") + strlen("\"lease\":\""), NULL, 10);
}

TEST(releasing_a_lock_ends_its_lease_only_with_the_right_on_its_keys)
{
    char path[96];
    const unsigned long long kept = lock_take(ann, "/lock/ann/lock");
    snprintf(path, sizeof(path), "/key/bob/bound?lease=%llu", kept);
    rights_do(&rights, "PUT", path, "1");
    expect(AS(ann), "DELETE /lock/ann/lock?lease=%llu", 200, "", kept);

    const unsigned long long ended = lock_take(ann, "/lock/ann/lock");
    expect(AS(ann), "DELETE /lock/ann/lock?lease=%llu", 200, "", ended);
    snprintf(path, sizeof(path), "/lease/%llu", ended);
    WAIT_UNTIL(!exists(path));
    assert_true(exists("/key/bob/bound"));
}

/* ---- Writes ---- */

TEST(a_writer_without_read_learns_a_revision_but_no_value)
{
    const char *writer = rights_user(&rights, "writer", ROLE("{'prefix':'w/','allow':['write']}"));
    rights_do(&rights, "PUT", "/key/w/1", "secret");
    expect(AS(writer), "PUT /key/w/1\nIf-None-Match: *\n\n2", 412, "");
    assert_non_null(http_header(&answer, "etag"));
    assert_null(strstr(answer.body, "secret"));
}

TEST(each_user_has_idempotency_keys_of_its_own)
{
    const char *same = "Idempotency-Key: same";
    const char *writer = rights_user(&rights, "writer", ROLE(ALL_ON("ann/")));
    expect(AS(ann), "PUT /key/ann/once\n%s\n\n1", 200, "", same);
    const unsigned long first = revision_of_last();
    expect(AS(writer), "PUT /key/ann/once\n%s\n\n1", 200, "", same);
    assert_int_equal(revision_of_last(), first + 1);
    expect(AS(ann), "PUT /key/ann/once\n%s\n\n1", 200, "", same);
    assert_int_equal(revision_of_last(), first);
    expect(AS(bob), "PUT /key/ann/once\n%s\n\n1", 403, "", same);
}

/* ---- The history ---- */

static void newest_expect(const char *wanted, bool deleted)
{
    expect(AS(ann), "GET /history/ann/h?limit=1", 200, wanted);
    assert_int_equal(answered("~deleted"), deleted);
}

TEST(the_history_names_who_has_changed_a_key_and_from_where)
{
    static const char by_ann[] = "~'user':'ann','from':'127.0.0.9'";
    expect(AS(ann), "PUT /key/ann/h 1", 200, "");
    newest_expect(by_ann, false);
    expect(AS(ann), "PUT /key/ann/h\ntierkv-by: root\n\n2", 200, "");
    newest_expect("~'by':'root','user':'ann','from':'127.0.0.9'", false);
    expect(AS(ann), "DELETE /key?prefix=ann/h", 200, "");
    newest_expect(by_ann, true);

    rights_do(&rights, "POST", "/lease", "{'ttl':3600,'lease':4}");
    rights_do(&rights, "PUT", "/key/ann/h?lease=4", "3");
    newest_expect("~'user':'root','from':'127.0.0.1'", false);
    expect(AS(ann), "DELETE /lease/4", 200, "");
    newest_expect(by_ann, true);

    expect(AS(ann), "PUT /key/ann/h?ttl=1ms 4", 200, "");
    WAIT_UNTIL(!exists("/key/ann/h"));
    newest_expect("~Z','deleted':true", true); /* Nobody has asked for that */
}

TEST(the_node_stops_cleanly)
{
    cluster_stop(cluster);
}
