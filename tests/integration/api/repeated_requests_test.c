/* Every native write with an Idempotency-Key happens once, and a repetition gets the first answer
 * from any node. */
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/wait.h"

#include "api/routes.h"
#include "front/http/route.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES        3
#define SECRET       "0123456789abcdef0123456789abcdef"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct cluster *cluster;
static size_t leader;

/* Requests are lines: "METHOD PATH BODY", with ' for ", and @ for the revision of the write before.
 * A write is repeated after `between`, which would give a second execution another effect or
 * another answer. */
/* clang-format off */
static const struct write {
    const char *line;
    long status;
    const char *part, *between;
} writes[] = {
    {"POST /txn {'then':[{'get':'e'},{'put':'e','value':'1'}]}", 200, "[null,", NULL},
    {"PUT /key/a {'n':1}", 200, "revision", "PUT /key/a {'n':2}"},
    {"PATCH /key/a {'n':3}", 200, "revision", "PUT /key/a text"},
    {"PUT /key/a?from=@", 200, "revision", "PUT /key/a other"},
    {"DELETE /key/a", 200, "revision", "PUT /key/a back"},
    {"POST /key {'p/1':1,'p/2':2}", 200, "revision", NULL},
    {"POST /key?rows {'keys':[{'key':'p/3','value':'3'}]}", 200, "revision", NULL},
    {"DELETE /key?prefix=p/", 200, "'deleted':3", "PUT /key/p/1 1"},
    {"POST /txn {'if':[{'key':'t','exists':false}],'then':[{'put':'t','value':'1'}]}", 200, "'succeeded':true", NULL},
    {"POST /txn {'if':[{'key':'t','value':'1'}],'then':[{'get':'a'},{'delete':'t'},{'delete':'p/','prefix':true}],"
     "'else':[{'put':'wrong','value':'1'}]}", 200, "{'existed':true},{'deleted':1}", "PUT /key/a later"},
    {"POST /txn {'if':[{'key':'t','value':'2'}],'then':[{'delete':'t'}],'else':[{'get':'a'},{'get':'t'}]}", 200,
     "'succeeded':false", "POST /key {'t':'2','a':'latest'}"},
    {"POST /txn {'if':[{'key':'t','value':'3'}],'then':[{'put':'wrong','value':'1'}],'else':[{'delete':'none'}]}", 200,
     "{'existed':false}", "PUT /key/t 3"},
    {"POST /txn {'then':[{'get':'t'},{'delete':'none'}]}", 200, "'value':'3'", "DELETE /key/t"},

    {"POST /key {'u/1':'good','u/2':'good'}", 200, "revision", "POST /key {'u/1':'bad','u/3':'bad'}"},
    {"POST /undo?prefix=u/&to=@", 200, "'puts':1,'deletes':1", "POST /key {'u/1':'hotfix','u/2':'hotfix','u/3':'bad'}"},
    {"PUT /key/u/1 good", 200, "revision", "PUT /key/u/1 bad"},
    {"POST /undo?key=u/1&to=@", 200, "'changed':1", "PUT /key/u/1 hotfix"},
    {"PUT /key/u/1 bad", 200, "revision", NULL},
    {"POST /undo?in_steps&revert=@", 200, "'changed':1", "PUT /key/u/1 bad"},

    {"POST /lease {'ttl':'1h'}", 200, "lease", NULL},
    {"POST /lease {'ttl':'1h','lease':7}", 200, "'7'", NULL},
    {"POST /lease/7", 200, "'7'", NULL},
    {"PUT /key/leased?lease=7 1", 200, "revision", "DELETE /key/leased"},
    {"POST /lock/a {'lease':7}", 409, "no_lock", "DELETE /key/a"},
    {"POST /lock/made {'ttl':'1h'}", 200, "token", NULL},
    {"POST /lock/made {'lease':7}", 409, "locked", "DELETE /key/made"},
    {"POST /lock/made {'ttl':'1h','wait':'1m'}", 200, "token", "DELETE /key/made"},
    {"POST /lock/own {'lease':7}", 200, "token", NULL},
    {"POST /lock/own {'lease':7,'value':'again'}", 200, "token", "DELETE /key/own"},
    {"POST /lock/own {'lease':7,'wait':'1m'}", 200, "token", NULL},
    {"DELETE /lock/own?lease=7", 200, "revision", "POST /lock/own {'lease':7}"},
    {"PUT /key/.rollout/w/?lease=7 {}", 200, "revision", NULL},
    {"DELETE /rollouts?prefix=w/&lease=7", 200, "revision", "PUT /key/.rollout/w/?lease=7 {}"},
    {"DELETE /rollouts?prefix=x/&lease=7", 412, "changed", "PUT /key/.rollout/x/?lease=7 {}"},
    {"DELETE /lease/7", 200, "revision", "POST /lease {'ttl':'1h','lease':7}"},
    {"DELETE /lease/8", 404, "no_such_lease", "POST /lease {'ttl':'1h','lease':8}"},

    {"DELETE /history/gone", 200, "'erasure':1", "PUT /key/gone 1"},
    {"DELETE /history?prefix=gone", 200, "'erasure':2", "PUT /key/gone 2"},

    {"PUT /rules/r {'prefix':'r/','secret':true}", 200, "version", "DELETE /rules/r"},
    {"PUT /rules/r {'prefix':'r/','format':'json'}", 200, "version", NULL},
    {"DELETE /rules/r", 200, "version", "PUT /rules/r {'prefix':'r/','secret':true}"},

    {"PUT /roles/r {}", 200, "version", NULL},
    {"POST /roles/r/grant {'allow':['monitor']}", 200, "version", "PUT /roles/s {}"},
    {"POST /roles/r/revoke {'allow':['monitor']}", 200, "version", NULL},
    {"PUT /users/ann {'password':'long-password'}", 200, "version", NULL},
    {"PUT /whoami/password {'password':'long-password'}", 200, "version", NULL},
    {"PUT /users/ann/roles/r", 200, "version", NULL},
    {"DELETE /users/ann/roles/r", 200, "version", NULL},
    {"POST /users/ann/tokens {'secret':'" SECRET "'}", 200, "3eb1bd439947eb76", NULL},
    {"DELETE /users/ann/tokens/3eb1bd439947eb76", 200, "version", NULL},
    {"DELETE /users/ann", 200, "version", "PUT /users/ann {}"},
    {"PUT /issuers/ci {'url':'https://ci.test','audience':'a'}", 200, "version", NULL},
    {"POST /roles/r/trust {'issuer':'ci','claims':{'sub':'b'}}", 200, "version", NULL},
    {"POST /roles/r/distrust {'issuer':'ci'}", 200, "version", NULL},
    {"DELETE /issuers/ci", 200, "version", NULL},
    {"DELETE /roles/r", 200, "version", "PUT /roles/r {}"},
    {"PUT /auth {'enabled':false}", 200, "version", NULL},
};
/* clang-format on */

/* These are no commands of the log. A change of the membership goes on where its last request has
 * ended. The steps of an import have numbers of their own. A check writes nothing. */
static const char *const unkept[] = {"/join",     "/observers",     "/leave",       "/members/",
                                     "/transfer", "/login",         "/logout",      "/defragment",
                                     "/import",   "/check/schemas", "/check/quotas"};

/* From malloc. */
static char *quoted(const char *text)
{
    char *copy = strdup(text);

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    return copy;
}

/* `id` may be NULL. Any thread. */
static void line_send(size_t node, const char *line, const char *id, struct http_answer *ret_answer)
{
    char *method = quoted(line), *rest = method, header[64];

    (void)strsep(&rest, " ");
    const char *path = strsep(&rest, " ");
    snprintf(header, sizeof(header), "Idempotency-Key: %s", id != NULL ? id : "");
    /* ann:long-password */
    const char *login =
        strstr(path, "whoami") != NULL ? "Authorization: Basic YW5uOmxvbmctcGFzc3dvcmQ=" : NULL;
    const struct http_request request = {.method = method,
                                         .address = cluster_address(cluster, node),
                                         .path = path,
                                         .body = rest,
                                         .headers = {"tierkv-forward: true", header, login}};
    http_run(&request, ret_answer);
    free(method);
}

/* Returns the body, from malloc. */
static char *ask(size_t node, const char *line, const char *id, long status, const char *part)
{
    struct http_answer answer;
    char *wanted = quoted(part);

    line_send(node, line, id, &answer);
    /* 202: a member is slow to confirm a change of rights */
    if ((answer.status == 202 ? 200 : answer.status) != status ||
        strstr(answer.body, wanted) == NULL) {
        fail_msg("%s: %ld %s", line, answer.status, answer.body);
    }
    /* Who lags, and who holds a lock, is told as it is at present. */
    char *body = strdup(answer.body),
         *present = strstr(body, status == 409 ? ",\"value\"" : ",\"lagging\"");
    if (present != NULL) {
        memcpy(present, "}\n", 3);
    }
    http_free(&answer);
    free(wanted);
    return body;
}

static size_t occurrences(const char *text, const char *part)
{
    size_t n = 0;

    for (; (text = strstr(text, part)) != NULL; text++) {
        n++;
    }
    return n;
}

/* Changes with any key, user or role, and with the number of leases. */
static void store_describe(char ret_text[static 256])
{
    char *keys = ask(leader, "GET /key?prefix=none&level=consistent", NULL, 200, "revision");
    char *leases = ask(leader, "GET /lease?level=consistent", NULL, 200, "leases");
    char *grants = ask(leader, "GET /auth", NULL, 200, "version");

    snprintf(ret_text, 256, "%s %zu leases %s", keys, occurrences(leases, "\"ttl\""), grants);
    free(keys);
    free(leases);
    free(grants);
}

static bool is_tested(const struct route *row)
{
    bool is = false;

    for (size_t i = 0; i < COUNT(unkept); i++) {
        is = is || strcmp(row->path, unkept[i]) == 0;
    }
    for (size_t i = 0; i < COUNT(writes); i++) {
        const char *line = writes[i].line, *path = strchr(line, ' ') + 1;
        is = is || route_find(&api_native_routes, h2o_iovec_init(line, strcspn(line, " ")), path,
                              strcspn(path, " ?")) == row;
    }
    return is;
}

/* A new cluster first learns that all its members do. */
static bool takes_all_ids(size_t node)
{
    struct http_answer answer;

    line_send(node, "POST /txn {'then':[{'get':'none'},{'delete':'none'}]}", "probe", &answer);
    const bool takes = answer.status == 200;
    http_free(&answer);
    return takes;
}

static int set_up(void **state)
{
    cluster = cluster_start(NODES, (const char *[]){CLUSTER_STEADY, "--request-timeout=60s", NULL});
    leader = cluster_wait_leader(cluster);
    for (size_t node = 0; node < NODES; node++) {
        WAIT_UNTIL(takes_all_ids(node));
    }
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(no_write_of_the_routes_is_left_out)
{
    for (const struct route *row = api_native_routes.rows;
         row < api_native_routes.rows + api_native_routes.n; row++) {
        if (row->write != NULL && !is_tested(row)) {
            fail_msg("%s %s is not repeated", row->methods, row->path);
        }
    }
}

/* The first request goes to the nodes in turn, and a repetition to each of them. */
TEST(every_write_happens_once_and_repeats_its_answer)
{
    char revision[24] = "";

    for (size_t i = 0; i < COUNT(writes); i++) {
        const struct write *write = &writes[i];
        char id[32], line[256], before[256], after[256];
        const int n = (int)strcspn(write->line, "@");
        snprintf(line, sizeof(line), "%.*s%s", n, write->line,
                 write->line[n] == '@' ? revision : "");
        snprintf(id, sizeof(id), "write %zu", i);
        char *first = ask(i % NODES, line, id, write->status, write->part);
        if (write->between != NULL) {
            free(ask(leader, write->between, NULL, 200, ""));
        }
        store_describe(before);
        for (size_t node = 0; node < NODES; node++) {
            char *again = ask(node, line, id, write->status, write->part);
            if (strcmp(again, first) != 0) {
                fail_msg("%s: first %s, then %s", write->line, first, again);
            }
            free(again);
        }
        store_describe(after);
        if (strcmp(before, after) != 0) {
            fail_msg("%s: the repetition has made %s of %s", write->line, after, before);
        }
        (void)sscanf(first, "{\"revision\":%20[0-9]", revision);
        free(first);
    }
}

TEST(a_secret_that_the_server_has_made_is_told_once)
{
    free(ask(leader, "PUT /users/bob {}", NULL, 200, ""));
    free(ask(leader, "POST /users/bob/tokens", "token", 200, "'token'"));
    free(ask((leader + 1) % NODES, "POST /users/bob/tokens", "token", 503, "result_forgotten"));
    char *user = ask(leader, "GET /users/bob", NULL, 200, "");
    assert_int_equal(occurrences(user, "\"id\""), 1);
    free(user);
}

/* ---- Requests that are under way ---- */

struct client {
    pthread_t thread;
    size_t node;
    const char *line;
    char id[32];
    struct http_answer answer;
};

static void *client_run(void *context)
{
    struct client *client = context;

    line_send(client->node, client->line, client->id, &client->answer);
    return NULL;
}

static void pair_expect_equal(struct client *pair)
{
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(pthread_join(pair[i].thread, NULL), 0);
        assert_int_equal(pair[i].answer.status, 200);
    }
    assert_string_equal(pair[0].answer.body, pair[1].answer.body);
    http_free(&pair[0].answer);
    http_free(&pair[1].answer);
}

static uint64_t log_index(void)
{
    return cluster_status_number(cluster, leader, "raft.last_log_index");
}

/* Neither waits for the other's lock, which would take longer than the client waits. */
TEST(a_request_and_its_repetition_wait_for_one_lock)
{
    struct client pair[2];

    free(ask(leader, "POST /lock/wanted {'ttl':'1h'}", NULL, 200, "token"));
    for (size_t i = 0; i < 2; i++) {
        const uint64_t index = log_index();
        pair[i] = (struct client){.node = (leader + i) % NODES,
                                  .line = "POST /lock/wanted {'ttl':'1h','wait':'10m'}",
                                  .id = "waiter"};
        assert_int_equal(pthread_create(&pair[i].thread, NULL, client_run, &pair[i]), 0);
        WAIT_UNTIL(log_index() >= index + 2 - i); /* Its lease, and the refusal of the first */
    }
    free(ask(leader, "DELETE /key/wanted", NULL, 200, ""));
    pair_expect_equal(pair);
}

/* They take no lock, so no release calls the next one. At one a second, the last clients would give
 * up. */
TEST(repetitions_in_a_queue_hold_nobody_up)
{
    static const char line[] = "POST /lock/queue {'ttl':'1h','wait':'10m'}";
    static struct client clients[1 + 2 * (HTTP_TIMEOUT_MS / 1500)];

    free(ask(leader, line, "served", 200, "token"));
    free(ask(leader, "DELETE /key/queue", NULL, 200, ""));
    free(ask(leader, line, NULL, 200, "token"));
    for (size_t i = 0; i < COUNT(clients); i++) {
        const uint64_t index = log_index();
        clients[i] = (struct client){.node = leader, .line = line};
        snprintf(clients[i].id, sizeof(clients[i].id), "%s", i == 0 ? "first" : "served");
        assert_int_equal(pthread_create(&clients[i].thread, NULL, client_run, &clients[i]), 0);
        WAIT_UNTIL(i > 0 || log_index() >= index + 2);
    }
    for (size_t i = 0; i < COUNT(clients); i++) {
        if (i < 2) {
            free(ask(leader, "DELETE /key/queue", NULL, 200, ""));
        }
        assert_int_equal(pthread_join(clients[i].thread, NULL), 0);
        assert_int_equal(clients[i].answer.status, 200);
        http_free(&clients[i].answer);
    }
}

/* Each pair turns the key over once, and both see the same value before that. */
TEST(rival_transactions_and_their_repetitions_agree)
{
    struct client clients[16];

    free(ask(leader, "PUT /key/turned 0", NULL, 200, ""));
    for (size_t i = 0; i < COUNT(clients); i++) {
        clients[i] = (struct client){
            .node = i % NODES,
            .line = "POST /txn {'if':[{'key':'turned','value':'0'}],"
                    "'then':[{'get':'turned'},{'put':'turned','value':'1'}],"
                    "'else':[{'delete':'none'},{'get':'turned'},{'put':'turned','value':'0'}]}"};
        snprintf(clients[i].id, sizeof(clients[i].id), "rival %zu", i / 2);
        assert_int_equal(pthread_create(&clients[i].thread, NULL, client_run, &clients[i]), 0);
    }
    for (size_t i = 0; i < COUNT(clients); i += 2) {
        pair_expect_equal(&clients[i]);
    }
    free(ask(leader, "GET /key/turned?meta&level=consistent", NULL, 200, "'version':9"));
}

TEST(a_repetition_needs_no_history)
{
    char revision[24] = "", line[64];

    cluster_stop(cluster);
    cluster = cluster_start(1, (const char *[]){"--history-bytes=0", NULL});
    char *first = ask(0, "PUT /key/a 1", NULL, 200, "");
    (void)sscanf(first, "{\"revision\":%20[0-9]", revision);
    free(first);
    snprintf(line, sizeof(line), "PUT /key/a?from=%s", revision);
    first = ask(0, line, "back", 200, "revision");
    free(ask(0, line, "back", 200, first));
    free(ask(0, line, "too late", 501, "no_history"));
    free(first);

    WAIT_UNTIL(takes_all_ids(0));
    free(ask(0, "POST /lease {'ttl':'1h','lease':7}", NULL, 200, ""));
    first = ask(0, "POST /lock/own {'lease':7}", NULL, 200, "token");
    for (int i = 0; i < 2; i++) {
        free(ask(0, "POST /lock/own {'lease':7}", "again", 200, first));
        free(ask(0, "PUT /key/own changed", NULL, 200, ""));
    }
    free(first);
}
