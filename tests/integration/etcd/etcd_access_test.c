/* What one request cannot show of rights in etcd's API: streams that outlast a right, the places of tokens, leases
 * and locks of others, logins, and the audit trail. The tests share one node. */
#include "lib/etcd_ask.h"
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/rights.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROLE(rights) "{'grants':[{'prefix':'a/','allow':[" rights "]}]}"
#define ALL          ROLE("'read','write','watch','lock'")
#define REASON       "(rpc error: code = PermissionDenied desc = etcdserver: permission denied)"
#define LOCK         "/v3lockpb.Lock/Lock"
#define ELECTION     "/v3electionpb.Election/"
#define TIMER        "-4256945084399878144" /* The first lease of a service's check */

static struct cluster *cluster;
static char address[32];
static struct rights rights;

static void code_expect(int code, const char *token, const char *path, const char *body)
{
    const struct etcd_reply reply = etcd_ask(address, token, path, body);

    if (reply.code != code) {
        fail_msg("%s %s: %d %s", path, body, reply.code, reply.error);
    }
}

static void root_do(const char *path, const char *body)
{
    code_expect(0, rights.root, path, body);
}

static bool shows(const char *token, const char *path, const char *body, const char *text)
{
    return strstr(etcd_ask(address, token, path, body).bytes, text) != NULL;
}

static bool exists(const char *key)
{
    char body[64];

    snprintf(body, sizeof(body), "{'key': <%s>}", key);
    return shows(rights.root, "/v3/kv/range", body, "\"kvs\"");
}

/* No message may come before the end. */
static void expect_end(struct grpc_client_call *call, int code, const char *words)
{
    const char *bytes;
    size_t n;

    assert_false(grpc_client_next(call, &bytes, &n));
    const struct grpc_result result = grpc_client_wait(call);
    assert_int_equal(result.code, code);
    assert_non_null(strstr(result.message, words));
}

static void expect_message(struct grpc_client_call *call)
{
    const char *bytes;
    size_t n;

    assert_true(grpc_client_next(call, &bytes, &n));
}

/* ---- Watches ---- */

/* By WebSocket if there is no client. */
static struct watch_stream stream_open(struct grpc_client *client, const char *token)
{
    char field[512];

    if (client != NULL) {
        return (struct watch_stream){
            .call = grpc_client_begin(
                client, WATCH_PATH,
                (const char *const[]){token != NULL ? "token" : NULL, token, NULL})};
    }
    snprintf(field, sizeof(field), "Authorization: %s\r\n", token);
    const int fd = websocket_client_open(address, "/v3/watch", field);
    assert_true(fd >= 0);
    return (struct watch_stream){.fd = fd};
}

static void expect_watch(struct watch_stream *stream, struct watch_wish wish, const char *reply)
{
    watch_stream_create(stream, wish);
    assert_string_equal(watch_stream_next(stream), reply);
}

static void expect_new_login(struct watch_stream *stream)
{
    if (stream->call != NULL) {
        expect_end(stream->call, 14, "etcdserver: invalid auth token");
        return;
    }
    char *text = websocket_client_next(stream->fd, FRAME_TEXT);
    assert_non_null(strstr(text, "\"message\":\"etcdserver: invalid auth token\",\"code\":16"));
    free(text);
    close(stream->fd);
}

static void watches_end_one_by_one(struct grpc_client *client)
{
    struct watch_stream stream = stream_open(client, rights_user(&rights, "ann", ALL));

    expect_watch(&stream, (struct watch_wish){.key = "a/1", .prev_kv = true}, "0: created");
    expect_watch(&stream, (struct watch_wish){.key = "b"}, "-1: created canceled " REASON);
    expect_watch(&stream, (struct watch_wish){.key = "a/2"}, "1: created");
    rights_user(&rights, "ann", ROLE("'watch'"));
    root_do("/v3/kv/put", "{'key': <a/1>, 'value': <secret>}");
    assert_string_equal(watch_stream_next(&stream), "0: canceled " REASON);
    root_do("/v3/kv/put", "{'key': <a/2>, 'value': <1>}");
    assert_string_equal(watch_stream_next(&stream), "1: a/2=1");
    rights_user(&rights, "ann", "{'grants':[{'key':'a/3','allow':['watch']}]}");
    root_do("/v3/kv/put", "{'key': <a/2>, 'value': <secret>}");
    assert_string_equal(watch_stream_next(&stream), "1: canceled " REASON);
    expect_watch(&stream, (struct watch_wish){.key = "a/3"}, "2: created");
    rights_user(&rights, "ann", "{}");
    assert_string_equal(watch_stream_next(&stream), "2: canceled " REASON); /* Without any change */
    if (client == NULL) {
        close(stream.fd);
    }
}

static int node_start(void **state)
{
    char listen[64];

    snprintf(address, sizeof(address), "127.0.0.1:%u", port_free());
    snprintf(listen, sizeof(listen), "--etcd-listen=%s", address);
    cluster =
        cluster_start(1, (const char *const[]){listen, "--login-ttl=5s", "--audit-log=-", NULL});
    cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, 0));
    root_do("/v3/lease/grant", "{'TTL': 9999, 'ID': 1}");
    root_do("/v3/lease/grant", "{'TTL': 9999, 'ID': 2}");
    return 0;
}

TEST_GROUP(node_start, cluster_teardown)

TEST(a_watch_ends_with_its_right_and_gets_no_later_event)
{
    struct grpc_client *client = grpc_client_open(address);

    watches_end_one_by_one(client);
    watches_end_one_by_one(NULL);
    grpc_client_close(client);
}

TEST(a_stream_ends_with_its_user)
{
    struct grpc_client *client = grpc_client_open(address);
    const char *token = rights_user(&rights, "gone", ALL);
    struct watch_stream streams[] = {stream_open(client, token), stream_open(NULL, token)};

    for (size_t i = 0; i < 2; i++) {
        expect_watch(&streams[i], (struct watch_wish){.key = "a/1"}, "0: created");
    }
    rights_do(&rights, "DELETE", "/users/gone", NULL);
    root_do("/v3/kv/put", "{'key': <a/1>}");
    expect_new_login(&streams[0]);
    expect_new_login(&streams[1]);
    code_expect(16, token, WATCH_PATH, "{}");
    grpc_client_close(client);
}

/* A client without a password must not open stream after stream. */
TEST(anonymous_is_refused_watch_by_watch)
{
    struct grpc_client *client = grpc_client_open(address);

    rights_do(&rights, "PUT", "/roles/all", ROLE("'watch'"));
    rights_do(&rights, "PUT", "/users/anonymous", "{'roles':['all']}");
    struct watch_stream stream = stream_open(client, NULL);
    expect_watch(&stream, (struct watch_wish){.key = "b"},
                 "-1: created canceled (rpc error: code = InvalidArgument desc = etcdserver: user "
                 "name is empty)");
    expect_watch(&stream, (struct watch_wish){.key = "a/1"}, "0: created");
    code_expect(0, NULL, RPC "Maintenance/Status", "{}");
    rights_do(&rights, "DELETE", "/users/anonymous", NULL);
    root_do("/v3/kv/put", "{'key': <a/1>}");
    expect_end(stream.call, 14, "user name is empty");
    grpc_client_close(client);
}

/* ---- Other calls that last ---- */

TEST(renewals_end_with_their_right)
{
    struct grpc_client *client = grpc_client_open(address);
    const char *token = rights_user(&rights, "ann", ALL);
    struct grpc_client_call *call =
        etcd_ask_begin(client, token, RPC "Lease/LeaseKeepAlive", "{'ID#1': 1}", false);

    expect_message(call);
    rights_user(&rights, "ann", ROLE("'read'"));
    grpc_client_send(call, "\x08\x01", 2, false);
    expect_end(call, 7, "permission denied");
    grpc_client_close(client);
}

TEST(a_waiting_lock_and_an_observer_end_with_their_right)
{
    struct grpc_client *client = grpc_client_open(address);
    const char *token = rights_user(&rights, "ann", ALL);

    root_do(LOCK, "{'name#1': <a/door>, 'lease#2': 1}");
    struct grpc_client_call *lock =
        etcd_ask_begin(client, token, LOCK, "{'name#1': <a/door>, 'lease#2': 2}", true);
    struct grpc_client_call *observer =
        etcd_ask_begin(client, token, ELECTION "Observe", "{'name#1': <a/door>}", true);
    expect_message(observer);
    WAIT_UNTIL(exists("a/door/2"));
    rights_user(&rights, "ann", ROLE("'read','write','watch'"));
    expect_end(lock, 7, "permission denied");
    WAIT_UNTIL(!exists("a/door/2"));
    rights_user(&rights, "ann", ROLE("'watch'"));
    root_do("/v3/kv/put", "{'key': <a/door/1>, 'value': <secret>, 'lease': 1}");
    expect_end(observer, 7, "permission denied");
    root_do("/v3/kv/deleterange", "{'key': <a/door/1>}");
    grpc_client_close(client);
}

TEST(a_message_that_comes_late_needs_the_present_right)
{
    struct grpc_client *client = grpc_client_open(address);
    const char *token = rights_user(&rights, "ann", "{'allow':['admin']}");
    struct grpc_client_call *call =
        etcd_ask_begin(client, token, RPC "Maintenance/Hash", "{}", false);

    expect_message(etcd_ask_begin(client, token, RPC "Maintenance/Hash", "{}", true));
    rights_user(&rights, "ann", ALL);
    grpc_client_send_raw(call, "", 0, true);
    expect_end(call, 7, "permission denied");
    grpc_client_close(client);
}

/* ---- Leases and locks of others ---- */

TEST(the_right_lock_changes_only_keys_of_candidates)
{
    const char *token = rights_user(&rights, "ann", ROLE("'lock'"));

    root_do("/v3/kv/put", "{'key': <a/plain>}");
    root_do("/v3/kv/put", "{'key': <a/2>}");
    code_expect(7, token, "/v3/lock/unlock", "{'key': <a/plain>}");
    code_expect(7, token, "/v3/election/proclaim", "{'leader': {'key': <a/new>}}");
    code_expect(7, token, "/v3/election/proclaim", "{'leader': {'key': <a/5>}}");
    code_expect(7, token, "/v3/election/campaign", "{'name': <a>, 'lease': 2, 'value': <x>}");
    code_expect(0, token, "/v3/lock/unlock", "{'key': <a/2>}");
    assert_true(exists("a/plain") && exists("a/2"));
    code_expect(0, token, "/v3/election/campaign", "{'name': <a/e>, 'lease': 2, 'value': <x>}");
    code_expect(0, token, "/v3/election/campaign", "{'name': <a/e>, 'lease': 2, 'value': <y>}");
    assert_true(shows(rights.root, "/v3/election/leader", "{'name': <a/e>}", "\"eQ==\""));
    code_expect(0, token, "/v3/lock/unlock", "{'key': <a/e/2>}");
    assert_false(exists("a/e/2"));
}

TEST(leases_of_others_are_neither_listed_nor_used)
{
    const char *token = rights_user(&rights, "ann", ALL);

    root_do("/v3/kv/put", "{'key': <b>, 'lease': 1}");
    root_do("/v3/kv/put", "{'key': <a/1>, 'lease': 2}");
    assert_true(shows(rights.root, "/v3/lease/leases", "{}", "[{\"ID\":\"1\"},{\"ID\":\"2\"}]"));
    const char *bob = rights_user(&rights, "bob", ALL);
    code_expect(0, bob, "/v3/lease/grant", "{'TTL': 999, 'ID': 3}"); /* It has no key yet */
    code_expect(0, token, "/v3/lease/grant", "{'TTL': 999, 'ID': 4}");
    assert_true(shows(token, "/v3/lease/leases", "{}", "[{\"ID\":\"4\"}]"));
    code_expect(7, token, "/v3/kv/put", "{'key': <a/3>, 'lease': 3}");
    code_expect(7, token, "/v3/lease/revoke", "{'ID': 3}");
    code_expect(7, token, RPC "Lease/LeaseKeepAlive", "{'ID#1': 3}");
    code_expect(0, token, "/v3/kv/put", "{'key': <a/4>, 'lease': 4}");
    code_expect(0, bob, "/v3/lease/revoke", "{'ID': 4}"); /* Now its key decides */
    code_expect(0, bob, "/v3/lease/revoke", "{'ID': 3}");
    code_expect(7, token, RPC "Lease/LeaseKeepAlive", "{'ID#1': 1}");
    code_expect(7, token, "/v3/lock/lock", "{'name': <a/door>, 'lease': 1}");
    code_expect(7, token, "/v3/kv/txn",
                "{'success': [{'request_put': {'key': <a/1>, 'lease': 2}},"
                "{'request_put': {'key': <a/2>, 'lease': 1}}]}");
    code_expect(7, token, "/v3/lease/revoke", "{'ID': " TIMER "}");
    code_expect(7, token, "/v3/lease/keepalive", "{'ID': " TIMER "}");
    code_expect(7, token, "/v3/lease/grant", "{'ID': " TIMER "}");
}

/* ---- Tokens and logins ---- */

static int code_with(const char *const *fields)
{
    struct grpc_client *client = grpc_client_open(address);
    struct grpc_client_call *call = grpc_client_begin(client, RPC "Maintenance/Status", fields);

    grpc_client_send(call, "", 0, true);
    const int code = grpc_client_wait(call).code;
    grpc_client_close(client);
    return code;
}

TEST(a_token_may_stand_in_each_place_of_etcd)
{
    static const char *const fields[] = {"Authorization: Bearer ",
                                         "Grpc-Metadata-Token: ", "Cookie: a=b; token="};
    const char *token = rights_user(&rights, "ann", ALL);
    char text[256];

    snprintf(text, sizeof(text), "Bearer %s", token);
    assert_int_equal(code_with((const char *const[]){"authorization", token, NULL}), 0);
    assert_int_equal(code_with((const char *const[]){"authorization", text, NULL}), 0);
    assert_int_equal(code_with((const char *const[]){"authorization", "x", "token", token, NULL}),
                     0);
    assert_int_equal(code_with((const char *const[]){"token", "x", "authorization", token, NULL}),
                     16);
    for (size_t i = 0; i < 3; i++) {
        snprintf(text, sizeof(text), "%s%s", fields[i], token);
        expect(AT(address, .headers = {text}), "POST /v3/maintenance/status {}", i < 2 ? 200 : 401,
               "");
        snprintf(text, sizeof(text), "%s%s\r\n", fields[i], token);
        const int fd = websocket_client_open(address, "/v3/watch", text);
        assert_true(fd >= 0);
        close(fd);
    }
}

TEST(after_its_login_a_watch_goes_on_but_no_new_one_begins)
{
    enum { LOGIN_TTL_MS = 5000 };
    struct grpc_client *client = grpc_client_open(address);
    char login[256];

    rights_user(&rights, "ann", ALL);
    root_do("/v3/auth/user/changepw", "{'name': 'ann', 'password': 'hunter2'}");
    const struct etcd_reply reply = etcd_ask(address, NULL, RPC "Auth/Authenticate",
                                             "{'name#1': 'ann', 'password#2': 'hunter2'}");
    const struct field token = protobuf_field((struct field){reply.bytes, reply.n, 0}, 2, 0);
    snprintf(login, sizeof(login), "%.*s", (int)token.n, token.bytes);
    struct watch_stream streams[] = {stream_open(client, login), stream_open(NULL, login)};
    for (size_t i = 0; i < 2; i++) {
        expect_watch(&streams[i], (struct watch_wish){.key = "a/1"}, "0: created");
    }
    for (const uint64_t end_ms = clock_now_ms() + LOGIN_TTL_MS; clock_now_ms() <= end_ms;
         test_sleep_ms(100)) {
        code_expect(0, login, RPC "Maintenance/Status", "{}");
    }
    for (size_t i = 0; i < 2; i++) { /* Its use has extended the login */
        expect_watch(&streams[i], (struct watch_wish){.key = "a/3"}, "1: created");
    }
    test_sleep_ms(LOGIN_TTL_MS + 1); /* So would any question whether it has ended */
    code_expect(16, login, RPC "Maintenance/Status", "{}");
    root_do("/v3/kv/put", "{'key': <a/1>, 'value': <late>}");
    for (size_t i = 0; i < 2; i++) {
        assert_string_equal(watch_stream_next(&streams[i]), "0: a/1=late");
        watch_stream_create(&streams[i], (struct watch_wish){.key = "a/2"});
        expect_new_login(&streams[i]);
    }
    grpc_client_close(client);
}

TEST(mistakes_with_passwords_are_named_but_not_quoted)
{
    char body[1200];

    assert_true(shows(NULL, "/v3/auth/authenticate", "{'password': 'hunter2\\x'}", "invalid JSON"));
    assert_false(shows(NULL, "/v3/auth/authenticate", "{'password': 'hunter2\\x'}", "hunter2"));
    snprintf(body, sizeof(body), "{'name': 'long', 'password': '%01025d'}", 0);
    assert_true(shows(rights.root, "/v3/auth/user/add", body, "at most 1024 bytes"));
    code_expect(3, rights.root, RPC "Auth/UserAdd", "{'name#1': 'a\\u0000b'}");
    code_expect(9, rights.root, RPC "Auth/UserDelete", "{'name#1': 'ann\\u0000b'}");
    root_do("/v3/auth/user/add", "{'name': 'empty', 'password': ''}");
    struct etcd_reply reply = {.code = 3};
    for (int i = 0; i < 100 && reply.code == 3; i++) {
        reply = etcd_ask(address, NULL, RPC "Auth/Authenticate", "{'name#1': 'empty'}");
    }
    assert_int_equal(reply.code, 14);
    assert_non_null(strstr(reply.error, "too many wrong passwords"));
}

/* ---- The same data ---- */

TEST(permissions_are_grants_of_roles)
{
    rights_do(&rights, "PUT", "/roles/r",
              "{'grants':[{'prefix':'','allow':['watch']},{'service':'s','allow':['read']}]}");
    assert_true(shows(rights.root, "/v3/auth/role/get", "{'role': 'r'}",
                      "[{\"key\":\"AA==\",\"range_end\":\"AA==\"}]"));
    root_do("/v3/auth/role/revoke", "{'role': 'r', 'key': 'AA==', 'range_end': 'AA=='}");
    root_do("/v3/auth/role/grant", "{'name': 'r', 'perm': {'key': <k>}}");
    root_do("/v3/auth/role/grant",
            "{'name': 'r', 'perm': {'permType': 'WRITE', 'key': <p/>, 'range_end': <p0>}}");
    code_expect(3, rights.root, "/v3/auth/role/grant",
                "{'name': 'r', 'perm': {'key': <b>, 'range_end': <a>}}");
    assert_true(shows(rights.root, "/v3/auth/role/grant", "{'name': 'r'}", "permission not given"));
    ask(AT(address, .token = rights.root), "GET /roles/r");
    char *grants = rights_quoted("[{'key':'k','allow':['read','watch']},{'prefix':'p/"
                                 "','allow':['write','lock']},{'service'");
    if (strstr(answer.body, grants) == NULL) {
        fail_msg("%s", answer.body);
    }
    free(grants);
    assert_true(
        shows(rights.root, "/v3/auth/status", "{}", "\"enabled\":true,\"authRevision\":\""));
}

static bool trail_has(const char *first, const char *second)
{
    char *log = cluster_log(cluster, 0), *rest;
    bool found = false;

    for (char *line = strtok_r(log, "\n", &rest); line != NULL && !found;
         line = strtok_r(NULL, "\n", &rest)) {
        found = strstr(line, first) != NULL && strstr(line, second) != NULL;
    }
    free(log);
    return found;
}

TEST(the_trail_names_callers_of_grpc_and_no_password)
{
    root_do(RPC "Maintenance/Defragment", "{}");
    code_expect(0, rights_user(&rights, "ann", ALL), RPC "KV/Put", "{'key#1': <a/signed>}");
    WAIT_UNTIL(trail_has("a/signed", "\"ann\""));
    WAIT_UNTIL(trail_has("Maintenance/Defragment", "\"root\""));
    assert_int_equal(cluster_logged(cluster, 0, "hunter2"), 0);
    cluster_stop(cluster);
}
