/* One watch of many prefixes, on a real node. TIERKV_SEED repeats a run. */
#include "lib/expect.h"
#include "lib/random.h"
#include "lib/rights.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define TENANTS   3000
#define REVISIONS 60
#define KEYS      20 /* In each revision */

static char form[256 << 10];

/* Names the first `n` tenants with even numbers, the last one first. */
static char *form_fill(unsigned n)
{
    char *at = form;
    while (n-- > 0) {
        at += sprintf(at, "&prefix=t/%04u/", 2 * n);
    }
    return at;
}

/* A request that waits on its own thread. */
struct asker {
    pthread_t thread;
    struct http_request request;
    struct http_answer answer;
};

static void *asker_run(void *pointer)
{
    struct asker *asker = pointer;
    http_run(&asker->request, &asker->answer);
    return NULL;
}

static void asker_start(struct asker *asker)
{
    const uint64_t before = http_metric(asker->request.address, "tierkv_watch_waiting");
    assert_int_equal(pthread_create(&asker->thread, NULL, asker_run, asker), 0);
    WAIT_UNTIL(http_metric(asker->request.address, "tierkv_watch_waiting") > before);
}

/* Writes the keys of all events in a response to `keys`, each followed by a blank. Returns the end.
 */
static char *keys_collect(const char *body, char *keys)
{
    while ((body = strstr(body, "\"key\":\"")) != NULL) {
        body += strlen("\"key\":\"");
        keys += sprintf(keys, "%.*s ", (int)strcspn(body, "\""), body);
    }
    return keys;
}

static void expect_polls(const char *address, uint64_t after, const char *wanted)
{
    static char got[REVISIONS * KEYS * 16];
    const uint64_t end = after + REVISIONS + 1;

    for (char *at = got; after < end; after = answered_number("revision")) {
        expect(AT(address, .body = form), "POST /watch?after=%" PRIu64, 200, "", after);
        at = keys_collect(answer.body, at);
    }
    assert_string_equal(got, wanted);
}

TEST_WITH(each_change_comes_once_and_in_order_also_from_the_history, NULL, cluster_teardown)
{
    static char wanted[REVISIONS * KEYS * 16], got[sizeof(wanted)];
    struct random random = random_new();
    struct cluster *cluster = cluster_start(1, NULL);
    const char *address = cluster_address(cluster, 0);
    const uint64_t begin = cluster_status_number(cluster, 0, "revision");
    char *end = wanted;

    /* "t/1" covers 1,000 tenants, of which half are named again. */
    strcpy(form_fill(TENANTS / 2), "&prefix=t/1&prefix=t/0000/&prefix=t/0000/1&prefix=z");
    struct asker stream = {.request =
                               AT(address, .method = "POST", .path = "/watch", .body = form,
                                  .version = HTTP_2, .headers = {"Accept: text/event-stream"})};
    asker_start(&stream);
    for (unsigned i = 0; i < REVISIONS; i++) {
        char body[KEYS * 24], *at = body;
        for (unsigned k = 0; k < KEYS; k++) {
            const unsigned share = TENANTS / KEYS;
            const unsigned tenant = k * share + (unsigned)random_below(&random, share);
            at += sprintf(at, "%c\"t/%04u/%u\":1", k == 0 ? '{' : ',', tenant, i);
            if (tenant % 2 == 0 || tenant / 1000 == 1) {
                end += sprintf(end, "t/%04u/%u ", tenant, i);
            }
        }
        strcpy(at, "}");
        expect(AT(address, .body = body), "POST /key", 200, "");
    }
    expect(AT(address), "PUT /key/z 1", 200, "");
    strcpy(end, "z ");
    eventually(AT(address), "GET /watchers?key=t/0002/a", 200,
               textf("{'watchers':[{'revision':%" PRIu64 "}]}", begin + REVISIONS + 1));
    expect_polls(address, begin, wanted);
    expect(AT(address), "GET /watchers?prefix=t/0001/", 200, "{'total':0}");

    cluster_node_stop(cluster, 0);
    pthread_join(stream.thread, NULL);
    keys_collect(stream.answer.body, got);
    http_free(&stream.answer);
    assert_string_equal(got, wanted);

    cluster_node_run(cluster, 0);
    expect_polls(address, begin, wanted);
    assert_true(http_metric(address, "tierkv_watch_history_reads_total") > 0);
    cluster_stop(cluster);
}

TEST_WITH(the_changes_between_two_prefixes_are_not_read, NULL, cluster_teardown)
{
    static char value[256 << 10];
    struct cluster *cluster = cluster_start(1, NULL);
    const char *address = cluster_address(cluster, 0);
    const uint64_t begin = cluster_status_number(cluster, 0, "revision");

    expect(AT(address), "PUT /key/a/1 1", 200, "");
    for (uint64_t i = 0; i < 40; i++) {
        random_text(i, value, sizeof(value));
        expect(AT(address, .body = value), "PUT /key/between", 200, "");
    }
    expect(AT(address), "PUT /key/z/1 1", 200, "");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    eventually(AT(address), "GET /history/z/1", 200, "");
    /* Those changes would fill many pages. */
    expect(AT(address), "GET /watch?prefix=a/&prefix=z/&after=%" PRIu64, 200,
           "{'events':[{'key':'a/1'},{'key':'z/1'}]}", begin);
    assert_int_equal(http_metric(address, "tierkv_watch_history_reads_total"), 1);
    cluster_stop(cluster);
}

TEST_WITH(the_query_and_the_body_have_limits, NULL, cluster_teardown)
{
    struct cluster *cluster =
        cluster_start(1, (const char *const[]){"--max-body-bytes=200KiB", NULL});
    const char *address = cluster_address(cluster, 0);

    expect(AT(address), "POST /key {'a/1':1,'b/1':1,'c/1':1}", 200, "");
    const uint64_t after = answered_number("revision") - 1;
    expect(AT(address), "GET /watch?prefix=c/&prefix=a/&after=%" PRIu64, 200,
           "{'events':[{'key':'a/1'},{'key':'c/1'}]}", after);
    expect(AT(address), "POST /watch?prefix=c/ prefix=&after=%" PRIu64, 200,
           "{'events':[{'key':'a/1'},{'key':'b/1'},{'key':'c/1'}]}", after);
    expect(AT(address), "POST /watch?after=1 prefix=a&after=2", 400, "~after is given twice");
    expect(AT(address), "POST /watch {'prefix':'a'}", 400, "~invalid_query");
    expect(AT(address), "GET /watch?prefix=a&prefix=b&initial", 400, "~initial takes one prefix");
    form_fill(10000);
    expect(AT(address, .body = form), "POST /watch?wait=0s", 200, "{'events':[]}");
    expect(AT(address, .body = form), "POST /watch?prefix=a", 400, "~more than 10000 times");
    form_fill(15000);
    expect(AT(address, .body = form, .version = HTTP_2), "POST /watch", 413, "~too_large");
    cluster_stop(cluster);
}

TEST_WITH(the_right_is_needed_on_each_prefix_and_not_between_them, NULL, cluster_teardown)
{
    struct cluster *cluster = cluster_start(1, NULL);
    const char *address = cluster_address(cluster, 0);
    struct rights rights;

    rights_open(&rights, address);
    const char *token = rights_user(&rights, "app",
                                    "{\"grants\":[{\"prefix\":\"a/\",\"allow\":[\"watch\"]},"
                                    "{\"prefix\":\"c/\",\"allow\":[\"watch\"]}]}");
    expect(AT(address, .token = token), "POST /watch prefix=a/&prefix=b/&prefix=c/", 403, "");
    struct asker poll = {
        .request = AT(address, .path = "/watch?prefix=a/&prefix=c/&wait=5m", .token = token)};
    assert_int_equal(pthread_create(&poll.thread, NULL, asker_run, &poll), 0);
    eventually(AT(address, .token = rights.root), "GET /watchers?key=c/1", 200, "{'total':1}");
    rights_do(&rights, "PUT", "/roles/app",
              "{\"grants\":[{\"prefix\":\"a/\",\"allow\":[\"watch\"]}]}");
    pthread_join(poll.thread, NULL);
    assert_int_equal(poll.answer.status, 403);
    http_free(&poll.answer);
    cluster_stop(cluster);
}

/* Request bodies share a quarter of the budget. Those of the watches exceed that. */
TEST_WITH(waiting_watches_keep_no_other_body_out, NULL, cluster_teardown)
{
    static char body[1 << 20];
    struct cluster *cluster =
        cluster_start(1, (const char *const[]){"--buffers-bytes-max=64MiB", NULL});
    const char *address = cluster_address(cluster, 0);
    struct asker askers[20];

    memset(body, 'x', sizeof(body) - 1);
    memcpy(body, "prefix=a&prefix=b&_=", strlen("prefix=a&prefix=b&_="));
    for (enum http_version version = HTTP_1_1; version <= HTTP_2; version++) {
        for (size_t i = 0; i < 20; i++) {
            askers[i].request = AT(address, .method = "POST", .path = "/watch?wait=5m",
                                   .body = body, .version = version);
            asker_start(&askers[i]);
        }
        expect(AT(address, .body = body), "PUT /key/large", 200, "");
        expect(AT(address), "PUT /key/b 1", 200, "");
        for (size_t i = 0; i < 20; i++) {
            pthread_join(askers[i].thread, NULL);
            assert_int_equal(askers[i].answer.status, 200);
            http_free(&askers[i].answer);
        }
    }
    cluster_stop(cluster);
}
