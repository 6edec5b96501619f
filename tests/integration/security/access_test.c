/* Real processes: users and roles by their API, and how a change reaches every node. */
#include "lib/certificates.h"
#include "lib/expect.h"
#include "lib/rights.h"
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
    eventually(NODE(cluster, 0), "PUT /key/k?flags=1&ttl=1h v", 200, "");
    rights_open(&rights, cluster_address(cluster, 0));
}

#define AS(bearer) AT(rights.address, .token = (bearer))

TEST_WITH(a_role_can_be_sent_back_as_it_came, NULL, cluster_teardown)
{
    static const char role[] =
        "{\"name\":\"a/"
        "b\",\"allow\":[\"monitor\"],\"grants\":[{\"prefix\":\"\",\"allow\":[\"lock\"]},"
        "{\"from\":\"a\",\"to\":\"c\",\"allow\":[\"read\",\"watch\"]},{\"key\":\"k\",\"allow\":["
        "\"write\"]},"
        "{\"from\":\"x\",\"allow\":[\"read\"]},{\"prefix_base64\":\"/g==\",\"allow\":[\"read\"]},"
        "{\"service_prefix\":\"web\",\"allow\":[\"read\"]}]}";
    cluster_begin(1, NULL);
    expect(AS(rights.root), "PUT /roles/a%%2Fb %s", 200, "~'enabled':true", role);
    expect(AS(rights.root), "GET /roles/a%%2Fb", 200, textf("~%s", role));
    expect(AS(rights.root), "POST /roles/a%%2Fb/revoke {'grants':[{'key':'k'}]}", 200, "");
    expect(AS(rights.root), "POST /roles/a%%2Fb/revoke {'grants':[{'key':'k'}]}", 404, "~no_grant");
    expect(AS(rights.root), "PUT /roles/r {'allow':['read']}", 400, "~stand in grants");
    expect(AS(rights.root), "PUT /roles/r {'allow':'admin'}", 400,
           "~a list of monitor, join and admin");
    expect(AS(rights.root), "PUT /roles/r {'grants':[{'key':'k','allow':'read'}]}", 400,
           "~grants[0].allow must be a list of read, write, watch, lock and schema");
    expect(AS(rights.root), "PUT /roles/r {'grants':[{'service':'s','allow':[1]}]}", 400,
           "~grants[0].allow must be a list of read and write");
    expect(AS(rights.root), "PUT /roles/r {'grants':[{'prefix':'a'}]}", 400, "~grants[0].allow");
    expect(AS(rights.root), "PUT /roles/r {'grants':[{'path':'a'}]}", 400, "~known are");
    expect(AS(rights.root),
           "PUT /roles/r {'grants':[{'key':'k','allow':['read']},"
           "{'key':'k','allow':['lock']}]}",
           200, "");
    expect(AS(rights.root), "GET /roles/r", 200, "~['read','lock']");
    expect(AS(rights.root), "PUT /roles/root ", 409, "~built_in");
    expect(AS(rights.root), "PUT /users/u {'roles':['none']}", 404, "~no_role");
    /* The message ends without the character at the error, which belongs to the password. */
    expect(AS(rights.root), "PUT /users/u {'password':secret}", 400,
           "~at line 1, column 13: expected a value, such as 1.5, true or a string in double "
           "quotes','outcome'");
    expect(AS(rights.root), "PUT /users/u?password=x ", 400, "~invalid_query");
    expect(AS(rights.root), "DELETE /users/root", 409, "~last_admin");
    cluster_stop(cluster);
}

TEST_WITH(no_api_locks_the_last_administrator_out, NULL, cluster_teardown)
{
    static const char without[] = "{\"name\":\"ann\",\"password\":\"\"}";
    cluster = cluster_new(1, NULL);
    cluster_use_tls(cluster);
    cluster_node_run(cluster, 0);
    const struct http_request nobody = NODE(cluster, 0, .as = "");
    const struct http_request ann = NODE(cluster, 0, .as = "", .headers = {ANN});
    eventually(nobody, "PUT /users/ann {'roles':['root']}", 409, "~last_admin");
    expect(nobody, "PUT /users/ann {'roles':['root'],'password':'secret'}", 200, "");
    expect(ann, "PUT /users/ann {'password':null}", 409, "~last_admin");
    expect(ann, "POST /v3/auth/user/changepw %s", 400, "~could sign in", without);
    expect(ann, "PUT /users/bob {'roles':['root']}", 200, "");
    expect(ann, "DELETE /users/ann/roles/root", 409, "~could sign in");
    expect(ann, "POST /v3/auth/user/delete {'name':'ann'}", 400, "~could sign in");

    /* A certificate is a way in, and the way back from a lost password. */
    certificates_client(cluster_folder(cluster), "ann");
    const struct http_request certified = NODE(cluster, 0, .as = "ann");
    expect(certified, "POST /v3/auth/user/changepw %s", 200, "", without);
    expect(ann, "GET /users", 401, "");
    expect(certified, "PUT /users/ann {'password':'secret'}", 200, "");
    expect(ann, "GET /users", 200, "");
    expect(certified, "PUT /users/ann {'password':null}", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(passwords_logins_and_guesses, NULL, cluster_teardown)
{
    char login[256];
    cluster_begin(1, NULL);
    rights_user(&rights, "app", READER);
    expect(AS(rights.root), "PUT /users/ann {'password':'secret','roles':['app']}", 200, "");
    expect(AT(rights.address, .headers = {ANN}), "GET /key/k", 200, "~v");
    expect(AT(rights.address, .from = "127.0.1.1"), "GET /key/k\n" NO_ANN, 401, "");
    expect(AT(rights.address, .from = "127.0.1.1"), "GET /key/k\n" NO_EVE, 401,
           textf("=%s", answer.body));

    int guesses = 0;
    while (ask(AT(rights.address, .from = "127.0.1.2"), "GET /key/k\n" NO_ANN) == 401) {
        assert_true(++guesses < 100);
    }
    assert_true(guesses >= 5);
    ask(AT(rights.address, .headers = {ANN}), "POST /login");
    assert_int_equal(sscanf(answer.body, "{\"token\":\"%255[^\"]", login), 1);
    expect(AS(login), "GET /whoami", 200, "~'user':'ann','by':'password'");

    expect(AS(rights.root), "PUT /whoami/password {'password':'new'}", 403, "~present password");
    expect(AS(login), "PUT /whoami/password {'password':'new'}", 200, "");
    expect(AS(login), "GET /key/k", 401, "~unauthenticated");
    expect(AT(rights.address, .headers = {ANN}), "GET /key/k", 401, "~unauthenticated");
    cluster_stop(cluster);
}

static long stale_read(const char *token, size_t node)
{
    return ask(NODE(cluster, node, .token = token), "GET /key/k?level=stale");
}

TEST_WITH(an_acknowledged_change_holds_on_every_node_also_after_a_kill, NULL, cluster_teardown)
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

TEST_WITH(a_member_that_misses_a_change_is_named, NULL, cluster_teardown)
{
    cluster_begin(3, (const char *const[]){"--election-timeout=2s", NULL});
    const char *token = rights_user(&rights, "app", READER);
    cluster_node_signal(cluster, 2, SIGSTOP);
    expect(AS(rights.root), "DELETE /users/app", 202, "~n2']");
    cluster_node_signal(cluster, 2, SIGCONT);
    WAIT_UNTIL(stale_read(token, 2) == 401);
    cluster_stop(cluster);
}

TEST_WITH(a_removed_node_serves_nobody_by_old_rights, NULL, cluster_teardown)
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
    expect(NODE(cluster, 2, .token = rights.root), "GET /status", 200, "~n2");
    cluster_stop(cluster);
}
