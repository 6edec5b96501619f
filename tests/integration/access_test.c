/* Real processes: users and roles by their API, and how a change reaches every node. */
#include "lib/cluster.h"
#include "lib/rights.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define READER "{'grants':[{'prefix':'','allow':['read','write']}]}"
#define ANN    "Authorization: Basic YW5uOnNlY3JldA==" /* ann:secret */
#define NO_ANN "Authorization: Basic YW5uOndyb25n"     /* ann:wrong */
#define NO_EVE "Authorization: Basic ZXZlOndyb25n"     /* eve:wrong */

static struct cluster *cluster;
static struct rights rights;

static void cluster_begin(size_t n, const char *const flags[])
{
    cluster = cluster_start(n, flags);
    const size_t leader = cluster_wait_leader(cluster);
    assert_int_equal(leader, 0);
    WAIT_UNTIL(http_status((struct http_request){.method = "PUT",
                                                 .address = cluster_address(cluster, 0),
                                                 .path = "/key/k?flags=1&ttl=1h",
                                                 .body = "v"}) == 200);
    rights_open(&rights, cluster_address(cluster, 0));
}

static void expect_by(const char *token, struct http_request request, long status, const char *text)
{
    struct http_answer answer;
    request.address = request.address != NULL ? request.address : rights.address;
    rights_http(token, request, &answer);
    if (answer.status != status || strstr(answer.body, text) == NULL) {
        fail_msg("%s: %ld %s, not %ld %s", request.path, answer.status, answer.body, status, text);
    }
    http_free(&answer);
}

static void expect(const char *method, const char *path, const char *body, long status,
                   const char *text)
{
    expect_by(rights.root, (struct http_request){.method = method, .path = path, .body = body},
              status, text);
}

static void a_role_can_be_sent_back_as_it_came(void **state)
{
    static const char role[] =
        "{\"name\":\"a/"
        "b\",\"allow\":[\"monitor\"],\"grants\":[{\"prefix\":\"\",\"allow\":[\"lock\"]},"
        "{\"from\":\"a\",\"to\":\"c\",\"allow\":[\"read\",\"watch\"]},{\"key\":\"k\",\"allow\":["
        "\"write\"]},"
        "{\"from\":\"x\",\"allow\":[\"read\"]},{\"prefix_base64\":\"/g==\",\"allow\":[\"read\"]},"
        "{\"service_prefix\":\"web\",\"allow\":[\"read\"]}]}";
    cluster_begin(1, NULL);
    expect("PUT", "/roles/a%2Fb", role, 200, "\"enabled\":true");
    expect("GET", "/roles/a%2Fb", NULL, 200, role);
    expect("POST", "/roles/a%2Fb/revoke", "{\"grants\":[{\"key\":\"k\"}]}", 200, "");
    expect("POST", "/roles/a%2Fb/revoke", "{\"grants\":[{\"key\":\"k\"}]}", 404, "no_grant");
    expect("PUT", "/roles/r", "{\"allow\":[\"read\"]}", 400, "stand in grants");
    expect("PUT", "/roles/r", "{\"grants\":[{\"prefix\":\"a\"}]}", 400, "grants[0].allow");
    expect("PUT", "/roles/r", "{\"grants\":[{\"path\":\"a\"}]}", 400, "known are");
    expect(
        "PUT", "/roles/r",
        "{\"grants\":[{\"key\":\"k\",\"allow\":[\"read\"]},{\"key\":\"k\",\"allow\":[\"lock\"]}]}",
        200, "");
    expect("GET", "/roles/r", NULL, 200, "[\"read\",\"lock\"]");
    expect("PUT", "/roles/root", "", 409, "built_in");
    expect("PUT", "/users/u", "{\"roles\":[\"none\"]}", 404, "no_role");
    expect("PUT", "/users/u", "{\"password\":secret}", 400, "invalid token at line 1");
    expect("PUT", "/users/u?password=x", "", 400, "invalid_query");
    expect("DELETE", "/users/root", NULL, 409, "last_admin");
    cluster_stop(cluster);
}

static void refusal_get(const char *field, char ret_body[static 256])
{
    struct http_answer answer;
    http_run(
        &(struct http_request){
            .address = rights.address, .from = "127.0.1.1", .path = "/key/k", .headers = {field}},
        &answer);
    assert_int_equal(answer.status, 401);
    snprintf(ret_body, 256, "%s", answer.body);
    http_free(&answer);
}

static void passwords_logins_and_guesses(void **state)
{
    char known[256], unknown[256], login[256];
    struct http_answer answer;
    cluster_begin(1, NULL);
    rights_user(&rights, "app", READER);
    expect("PUT", "/users/ann", "{\"password\":\"secret\",\"roles\":[\"app\"]}", 200, "");
    expect_by(NULL, (struct http_request){.path = "/key/k", .headers = {ANN}}, 200, "v");
    refusal_get(NO_ANN, known);
    refusal_get(NO_EVE, unknown);
    assert_string_equal(known, unknown);

    int guesses = 0;
    const struct http_request guess = {
        .address = rights.address, .from = "127.0.1.2", .path = "/key/k", .headers = {NO_ANN}};
    while (http_status(guess) == 401) {
        assert_true(++guesses < 100);
    }
    assert_true(guesses >= 5);
    http_run(
        &(struct http_request){
            .method = "POST", .address = rights.address, .path = "/login", .headers = {ANN}},
        &answer);
    assert_int_equal(sscanf(answer.body, "{\"token\":\"%255[^\"]", login), 1);
    http_free(&answer);
    expect_by(login, (struct http_request){.path = "/whoami"}, 200,
              "\"user\":\"ann\",\"by\":\"password\"");

    const struct http_request change = {
        .method = "PUT", .path = "/whoami/password", .body = "{\"password\":\"new\"}"};
    expect_by(rights.root, change, 403, "present password");
    expect_by(login, change, 200, "");
    expect_by(login, (struct http_request){.path = "/key/k"}, 401, "unauthenticated");
    expect_by(NULL, (struct http_request){.path = "/key/k", .headers = {ANN}}, 401,
              "unauthenticated");
    cluster_stop(cluster);
}

static long stale_read(const char *token, size_t node)
{
    return rights_status(token, (struct http_request){.address = cluster_address(cluster, node),
                                                      .path = "/key/k?level=stale"});
}

static void an_acknowledged_change_holds_on_every_node_also_after_a_kill(void **state)
{
    cluster_begin(3, (const char *const[]){"--flush-interval=10m", "--election-timeout=10s", NULL});
    const char *token = rights_user(&rights, "app", READER);
    for (size_t round = 0; round < 6; round++) {
        rights.address = cluster_address(cluster, round % 3);
        rights_user(&rights, "app", round % 2 == 0 ? READER : "{}");
        for (size_t node = 0; node < 3; node++) {
            assert_int_equal(stale_read(token, node), round % 2 == 0 ? 200 : 403);
        }
    }
    cluster_kill(cluster);
    cluster_node_start(cluster, 1); /* Alone, it cannot learn what is committed */
    WAIT_UNTIL(stale_read(token, 1) != 0);
    assert_int_equal(stale_read(token, 1), 403);
    assert_int_equal(stale_read(NULL, 1), 401);
    cluster_stop(cluster);
}

static void a_member_that_misses_a_change_is_named(void **state)
{
    cluster_begin(3, (const char *const[]){"--election-timeout=2s", NULL});
    const char *token = rights_user(&rights, "app", READER);
    cluster_node_signal(cluster, 2, SIGSTOP);
    expect("DELETE", "/users/app", NULL, 202, "n2\"]");
    cluster_node_signal(cluster, 2, SIGCONT);
    WAIT_UNTIL(stale_read(token, 2) == 401);
    cluster_stop(cluster);
}

static void a_removed_node_serves_nobody_by_old_rights(void **state)
{
    cluster_begin(3, NULL);
    const char *token = rights_user(&rights, "app", READER);
    char path[256], flag[300]; /* It has to ask the others what has become of it */
    snprintf(path, sizeof(path), "%s/token", cluster_folder(cluster));
    snprintf(flag, sizeof(flag), "--join-token-file=%s", path);
    whole_file_write_text(path, rights.root);
    cluster_node_stop(cluster, 2);
    cluster_node_flag(cluster, 2, flag);
    cluster_node_run(cluster, 2);
    assert_int_equal(stale_read(token, 2), 200);
    rights_do(&rights, "DELETE", "/members/n2", NULL);
    rights_do(&rights, "DELETE", "/users/app", NULL);
    WAIT_UNTIL(stale_read(token, 2) == 503);
    expect_by(rights.root,
              (struct http_request){.address = cluster_address(cluster, 2), .path = "/status"}, 200,
              "n2");
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_role_can_be_sent_back_as_it_came, cluster_teardown),
        cmocka_unit_test_teardown(passwords_logins_and_guesses, cluster_teardown),
        cmocka_unit_test_teardown(an_acknowledged_change_holds_on_every_node_also_after_a_kill,
                                  cluster_teardown),
        cmocka_unit_test_teardown(a_member_that_misses_a_change_is_named, cluster_teardown),
        cmocka_unit_test_teardown(a_removed_node_serves_nobody_by_old_rights, cluster_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
