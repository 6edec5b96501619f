/* Real processes: sign-ins with ID tokens whose issuer has its keys in its settings. */
#include "lib/etcd_ask.h"
#include "lib/expect.h"
#include "lib/id_tokens.h"
#include "lib/rights.h"
#include "lib/whole_file.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES         3
#define CLAIMS        "'iss':'https://ci.test','aud':'tierkv'"
#define SHOP          "{'grants':[{'prefix':'shop/','allow':['read','write','watch']}]}"
#define SESSION_BYTES 256

static struct cluster *cluster;
static struct rights rights;
static struct signing_key *key;

#define ROOT              AT(rights.address, .token = rights.root)
#define AS(index, bearer) NODE(cluster, index, .token = (bearer))

static void issuer_set(const struct signing_key *with)
{
    expect(ROOT, "PUT /issuers/ci {'url':'https://ci.test','audience':'tierkv','keys':%s}", 200, "",
           signing_key_set(with));
}

/* Posts the token, and frees it. */
static void login_expect(size_t node, char *token, long status, const char *wanted)
{
    expect(NODE(cluster, node), "POST /login {'id_token':'%s'}", status, wanted, token);
    free(token);
}

static void sign_in(size_t node, const char *name, const char *group,
                    char ret_session[static SESSION_BYTES])
{
    login_expect(
        node, id_token_mint(key, 300, "{" CLAIMS ",'sub':'%s','groups':['all','%s']}", name, group),
        200, textf("{'user':'ci:%s'}", name));
    snprintf(ret_session, SESSION_BYTES, "%s", answered_text("token"));
}

static int start(void **state)
{
    key = signing_key_new("ES256", "k1");
    cluster = cluster_start(NODES, (const char *[]){"--audit-log=-", NULL});
    const size_t leader = cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, leader));
    rights_do(&rights, "PUT", "/roles/shop", SHOP);
    issuer_set(key);
    expect(ROOT, "POST /roles/shop/trust {'issuer':'ci','claims':{'groups':'shop'}}", 200, "");
    return 0;
}

TEST_GROUP(start, cluster_teardown)

TEST(a_session_works_in_all_three_apis)
{
    char session[SESSION_BYTES];
    sign_in(1, "ann", "shop", session);
    expect(AS(2, session), "GET /whoami", 200, "{'user':'ci:ann','issuer':'ci','roles':['shop']}");
    expect(AS(2, session), "PUT /key/shop/k v", 200, "");
    expect(AS(2, session), "GET /history/shop/k", 200, "~ci:ann");
    expect(AS(2, session), "GET /key/other", 403, "");
    expect(AS(0, session), "GET /v1/kv/shop/k?raw", 200, "=v");
    expect(AS(0, session), "GET /v1/kv/other", 403, "");
    const char *address = cluster_address(cluster, 1);
    assert_int_equal(etcd_ask(address, session, "/v3/kv/range", "{'key#1': <shop/k>}").code, 0);
    assert_int_equal(etcd_ask(address, session, "/v3/kv/range", "{'key#1': <other>}").code, 7);
    expect(AS(1, session), "POST /login", 200, "~ttl_ms");
}

TEST(each_allowed_algorithm_works)
{
    static const char *const algorithms[] = {"RS256", "PS256"};
    for (size_t i = 0; i < 2; i++) {
        struct signing_key *other = signing_key_new(algorithms[i], "k1");
        issuer_set(other);
        login_expect(0, id_token_mint(other, 300, "{" CLAIMS ",'sub':'a','groups':'shop'}"), 200,
                     "");
        login_expect(0, id_token_mint(key, 300, "{" CLAIMS "}"), 401, "~has no key");
        signing_key_free(other);
    }
    issuer_set(key);
}

static void refusal_expect(char *token, const char *cause)
{
    login_expect(0, token, 401, cause);
    assert_string_equal(answered_text("error.code"), "bad_id_token");
}

TEST(a_wrong_token_is_refused_with_its_cause)
{
    static const char good[] = "{" CLAIMS ",'sub':'eve','groups':'shop','exp':9999999999}";
    expect(ROOT, "GET /auth", 200, "");
    const uint64_t version = answered_number("version");
    struct signing_key *foreign = signing_key_new("ES256", "k1");
    refusal_expect(strdup("a.b"), "~form");
    refusal_expect(id_token_sign(key, "{'alg':'ES256'}", "[]"), "~form");
    refusal_expect(id_token_mint(key, 300, "{'iss':'https://ci.test/','aud':'tierkv'}"),
                   "~no issuer");
    refusal_expect(id_token_sign(key, "{'alg':'none'}", good), "~algorithm");
    refusal_expect(id_token_sign(key, "{'alg':'HS256','kid':'k1'}", good), "~algorithm");
    refusal_expect(id_token_sign(key, "{'alg':'ES256','crit':['x']}", good), "~crit");
    refusal_expect(id_token_sign(key, "{'alg':'RS256','kid':'k1'}", good), "~has no key");
    refusal_expect(id_token_sign(key, "{'alg':'ES256','kid':'k2'}", good), "~has no key");
    refusal_expect(id_token_sign(foreign, "{'alg':'ES256','kid':'k1'}", good), "~signature");
    refusal_expect(id_token_mint(key, 300, "{'iss':'https://ci.test','aud':['x']}"), "~audience");
    refusal_expect(id_token_sign(key, "{'alg':'ES256'}", "{" CLAIMS "}"), "~(exp)");
    refusal_expect(id_token_mint(key, -61, "{" CLAIMS "}"), "~has expired");
    refusal_expect(id_token_mint(key, 300, "{" CLAIMS ",'nbf':9999999999}"), "~(nbf)");
    refusal_expect(id_token_mint(key, 300, "{" CLAIMS ",'groups':'shop'}"), "~lacks the claim");
    refusal_expect(id_token_mint(key, 300, "{" CLAIMS ",'sub':12345}"), "~a non-empty string");
    refusal_expect(id_token_mint(key, 300, "{" CLAIMS ",'sub':'a\\nb'}"), "~control character");
    signing_key_free(foreign);
    login_expect(0, id_token_mint(key, -10, "{" CLAIMS ",'sub':'eve','groups':'shops'}"), 403,
                 "~'no_trust','message':'no trust matches the token. Its claims are exp, iss, aud, "
                 "sub, groups'");
    login_expect(0, id_token_mint(key, 300, "{" CLAIMS ",'sub':'%016000d'}", 0), 413, "");
    expect(ROOT, "GET /auth", 200, "");
    assert_int_equal(answered_number("version"), version);
}

TEST(long_names_stay_apart)
{
    char first[GRANTS_NAME_BYTES_MAX + 1];
    login_expect(0, id_token_mint(key, 300, "{" CLAIMS ",'sub':'%0200d','groups':'shop'}", 1), 200,
                 "");
    snprintf(first, sizeof(first), "%s", answered_text("user"));
    login_expect(0, id_token_mint(key, 300, "{" CLAIMS ",'sub':'%0200d','groups':'shop'}", 2), 200,
                 "");
    assert_int_equal(strlen(answered_text("user")), GRANTS_NAME_BYTES_MAX);
    assert_string_not_equal(answered_text("user"), first);
}

TEST(jobs_of_one_name_keep_their_own_roles)
{
    char first[SESSION_BYTES], second[SESSION_BYTES];
    expect(ROOT, "POST /roles/root/trust {'issuer':'ci','claims':{'groups':'ops','sub':'bob'}}",
           200, "");
    expect(ROOT, "GET /roles/root", 200, "{'trusts':[{'issuer':'ci','claims':{'sub':'bob'}}]}");
    sign_in(0, "bob", "shop", first);
    sign_in(1, "bob", "ops", second);
    for (size_t i = 0; i < NODES; i++) {
        expect(AS(i, first), "GET /whoami", 200, "{'user':'ci:bob','roles':['shop']}");
        expect(AS(i, first), "PUT /key/shop/k v", 200, "");
        expect(AS(i, first), "PUT /key/other v", 403, "");
        expect(AS(i, first), "GET /v1/acl/token/self", 200, "{'Roles':[{'Name':'shop'}]}");
        const char *address = cluster_address(cluster, i);
        assert_int_equal(etcd_ask(address, first, "/v3/kv/put", "{'key#1': <other>}").code, 7);
    }
    expect(ROOT, "GET /users/ci:bob", 200, "{'roles':['root'],'other_roles':[['shop']]}");
    expect(AS(2, second), "DELETE /users/root", 409, "~last_admin");
    login_expect(0, id_token_mint(key, 300, "{" CLAIMS ",'sub':'bob'}"), 403, "~no_trust");
    expect(AS(2, first), "GET /whoami", 200, "");
    expect(ROOT, "DELETE /users/ci:bob", 200, "");
    expect(AS(2, first), "GET /whoami", 401, "");
    expect(AS(2, second), "GET /whoami", 401, "");
}

TEST(a_sign_out_ends_one_session_on_all_nodes)
{
    char session[SESSION_BYTES], renewed[SESSION_BYTES], neighbour[SESSION_BYTES];
    sign_in(0, "ann", "shop", session);
    sign_in(0, "ann", "shop", neighbour);
    expect(AS(1, session), "POST /login", 200, "");
    snprintf(renewed, sizeof(renewed), "%s", answered_text("token"));
    for (size_t i = 0; i < NODES; i++) {
        expect(AS(i, session), "POST /logout", 200, "");
    }
    for (size_t i = 0; i < NODES; i++) {
        expect(AS(i, session), "GET /whoami", 401, "");
        expect(AS(i, renewed), "GET /v1/kv/shop/k", 403, "~ACL not found");
        expect(AS(i, renewed), "POST /login", 401, "");
        expect(AS(i, neighbour), "GET /whoami", 200, "");
    }
    cluster_wait_logged(cluster, 1, "\"event\":\"sign_out\",\"name\":\"ci:ann\"", 1);
    expect(ROOT, "POST /logout", 400, "~no_session");
    expect(AS(0, "tkl.forged"), "POST /logout", 401, "");
}

TEST(no_request_gives_such_a_user_lasting_credentials)
{
    char session[SESSION_BYTES];
    sign_in(0, "ann", "shop", session);
    expect(AS(0, session), "PUT /whoami/password {'password':'mine'}", 409, "~user_of_issuer");
    expect(ROOT, "PUT /users/ci:ann {'password':'mine'}", 409, "~user_of_issuer");
    expect(ROOT, "POST /users/ci:ann/tokens", 409, "~user_of_issuer");
    expect(ROOT, "PUT /users/ci:ann/roles/root", 409, "~user_of_issuer");
    expect(ROOT, "PUT /users/ci:new {'password':'mine'}", 409, "~user_of_issuer");
    assert_int_equal(etcd_ask(rights.address, rights.root, "/v3/auth/user/changepw",
                              "{'name#1': 'ci:ann', 'password#2': 'mine'}")
                         .code,
                     3);
    expect(AT(rights.address), "POST /login {'user':'ci:ann','password':'mine'}", 401, "");
    expect(ROOT, "GET /users/ci:ann", 200, "{'issuer':'ci','password':false,'tokens':[]}");
    expect(ROOT, "DELETE /users/ci:ann", 200, "");
    expect(AS(1, session), "GET /whoami", 401, "");
}

/* ---- Watches ---- */

struct watch {
    pthread_t thread;
    struct http_request request;
    long status;
};

static void *watch_run(void *argument)
{
    struct watch *watch = argument;
    watch->status = http_status(watch->request);
    return NULL;
}

/* Opens one watch on each node, each time of another kind. */
static void watches_begin(struct watch watches[static NODES], const char *token)
{
    static char consul_path[64];
    expect(ROOT, "PUT /key/shop/still v", 200, "");
    snprintf(consul_path, sizeof(consul_path), "/v1/kv/shop/still?index=%zu&wait=10m",
             (size_t)answered_number("revision"));
    const char *const paths[NODES] = {"/watch?key=shop/quiet&wait=10m",
                                      "/key/shop/quiet?after=0&wait=10m", consul_path};
    for (size_t i = 0; i < NODES; i++) {
        watches[i].request = AS(i, token);
        watches[i].request.path = paths[i];
        assert_int_equal(pthread_create(&watches[i].thread, NULL, watch_run, &watches[i]), 0);
    }
}

static void watches_expect_refused(struct watch watches[static NODES])
{
    for (size_t i = 0; i < NODES; i++) {
        pthread_join(watches[i].thread, NULL);
    }
    assert_int_equal(watches[0].status, 401);
    assert_int_equal(watches[1].status, 401);
    assert_int_equal(watches[2].status, 403); /* Consul's status for an unknown token */
}

TEST(distrust_ends_open_watches_on_all_nodes)
{
    char session[SESSION_BYTES];
    struct watch watches[NODES];
    expect(ROOT, "POST /roles/shop/trust {'issuer':'ci','claims':{'groups':'temps'}}", 200, "");
    sign_in(0, "tim", "temps", session);
    watches_begin(watches, session);
    for (size_t i = 0; i < NODES; i++) {
        eventually(AS(i, rights.root), "GET /metrics", 200, "~\ntierkv_watch_waiting 1\n");
    }
    expect(ROOT, "POST /roles/shop/distrust {'issuer':'ci','claims':{'groups':'temps'}}", 200, "");
    watches_expect_refused(watches);
    login_expect(1, id_token_mint(key, 300, "{" CLAIMS ",'sub':'tim','groups':'temps'}"), 403, "");
    expect(ROOT, "POST /roles/shop/distrust {'issuer':'ci','claims':{'groups':'temps'}}", 404,
           "~no_trust");
}

/* On a slow machine the token may expire before a watch begins. The statuses are the same. */
TEST(an_api_token_expires_in_all_apis)
{
    char token[SESSION_BYTES];
    struct watch watches[NODES];
    expect(ROOT, "PUT /users/job {'roles':['shop']}", 200, "");
    expect(ROOT, "POST /users/job/tokens {'ttl_ms':0}", 400, "~ttl_ms");
    expect(ROOT, "POST /users/job/tokens {'ttl_ms':3600000,'label':'hour'}", 200, "");
    assert_in_range(answered_number("expires_ms") - clock_wall_ms(), 3500000, 3601000);
    snprintf(token, sizeof(token), "%s", answered_text("token"));
    expect(AS(1, token), "GET /whoami", 200, "");

    expect(ROOT, "POST /users/job/tokens {'ttl_ms':1000}", 200, "");
    snprintf(token, sizeof(token), "%s", answered_text("token"));
    watches_begin(watches, token);
    watches_expect_refused(watches);
    assert_int_equal(etcd_ask(rights.address, token, "/v3/kv/range", "{'key#1': <shop/k>}").code,
                     16);
    eventually(ROOT, "GET /users/job", 200, "{'tokens':[{'label':'hour'}]}");
    assert_true(answered_number("tokens.0.expires_ms") > 0);
}

/* ---- Many sign-ins at once ---- */

#define CROWD_THREADS 50
#define CROWD_TURNS   20

struct pod {
    pthread_t thread;
    size_t number;
    const char *token;
    char sessions[CROWD_TURNS][SESSION_BYTES];
};

static void *pod_run(void *argument)
{
    struct pod *pod = argument;
    for (size_t i = 0; i < CROWD_TURNS; i++) {
        ask(NODE(cluster, (pod->number + i) % NODES), "POST /login {'id_token':'%s'}", pod->token);
        snprintf(pod->sessions[i], SESSION_BYTES, "%s", answered_text("token"));
    }
    return NULL;
}

TEST(a_thousand_sign_ins_of_one_name_leave_one_user)
{
    static struct pod pods[CROWD_THREADS];
    issuer_set(key);
    char *token = id_token_mint(key, 300, "{" CLAIMS ",'sub':'pod','groups':'shop'}");
    for (size_t i = 0; i < CROWD_THREADS; i++) {
        pods[i] = (struct pod){.number = i, .token = token};
        assert_int_equal(pthread_create(&pods[i].thread, NULL, pod_run, &pods[i]), 0);
    }
    for (size_t i = 0; i < CROWD_THREADS; i++) {
        pthread_join(pods[i].thread, NULL);
    }
    free(token);
    for (size_t i = 0; i < CROWD_THREADS * CROWD_TURNS; i++) {
        expect(AS(i % NODES, pods[i / CROWD_TURNS].sessions[i % CROWD_TURNS]), "GET /whoami", 200,
               "{'user':'ci:pod'}");
    }
    expect(ROOT, "GET /users", 200, "{'users':[{'name':'ci:pod'},{'name':'job'},{'name':'root'}]}");

    /* Each sign-in in the log raises this version, even one that changes no user. */
    expect(ROOT, "GET /auth", 200, "");
    const uint64_t version = answered_number("version");
    for (size_t i = 0; i < NODES; i++) {
        sign_in(i, "pod", "shop", pods[0].sessions[0]);
    }
    expect(ROOT, "GET /auth", 200, "");
    assert_int_equal(answered_number("version"), version);
}

/* ---- Settings, restarts and the audit trail ---- */

TEST(settings_are_checked_and_no_secret_is_shown)
{
    expect(ROOT, "PUT /issuers/corp {'url':'https://corp.test'}", 400, "~audience or client_id");
    expect(ROOT, "PUT /issuers/corp {'url':'http://corp.test','audience':'a'}", 400, "~https://");
    expect(ROOT, "PUT /issuers/corp {'url':'u','audience':'a','keys':{'keys':[]}}", 400,
           "~Key Set");
    expect(ROOT, "PUT /issuers/a:b {}", 400, "~no colon");
    expect(ROOT, "POST /roles/shop/trust {'issuer':'ci','claims':{}}", 400, "~claims must");
    expect(ROOT, "POST /roles/shop/trust {'issuer':'none','claims':{'a':'b'}}", 404, "~no_issuer");
    expect(ROOT,
           "PUT /issuers/corp {'url':'https://corp.test','client_id':'c','client_secret':'hush'}",
           200, "");
    expect(ROOT, "GET /issuers", 200,
           "{'issuers':[{'name':'ci','keys':1,'client_secret':false},"
           "{'name':'corp','client_id':'c','client_secret':true,'keys':0,'trusts':[]}]}");
    assert_false(answered("~hush"));
    expect(NODE(cluster, 1), "GET /login", 200, "{'issuers':[{'name':'corp'}]}");
    expect(NODE(cluster, 1), "GET /login?issuer=ci", 404, "~no_issuer");
    expect(ROOT, "DELETE /issuers/corp", 200, "");

    cluster_wait_logged(cluster, 1, "\"event\":\"issuer_remove\"", 1);
    assert_int_equal(cluster_logged(cluster, 1, "hush"), 0);
    assert_true(cluster_logged(cluster, 1,
                               "\"event\":\"sign_in\",\"name\":\"ci:ann\",\"roles\":[\"shop\"]") >
                0);
    assert_true(cluster_logged(cluster, 1, "\"event\":\"login\",\"user\":\"ci:ann\"") > 0);
    assert_true(cluster_logged(cluster, 0, "\"event\":\"sign_in_refused\",\"user\":\"ci:eve\"") >
                0);
}

TEST(issuers_and_sessions_outlast_a_restart)
{
    char session[SESSION_BYTES], later[SESSION_BYTES];
    char ended[SESSION_BYTES];
    sign_in(0, "ann", "shop", session);
    sign_in(0, "ann", "shop", ended);
    expect(AS(0, ended), "POST /logout", 200, "");
    cluster_kill(cluster);
    cluster_restart(cluster);
    eventually(AS(1, ended), "GET /whoami", 401, "");
    sign_in(2, "ann", "shop", later);
    expect(AS(1, session), "GET /whoami", 200, "{'issuer':'ci'}");
}

TEST(many_wrong_tokens_slow_their_address_down)
{
    eventually(NODE(cluster, 0, .from = "127.0.0.2"), "POST /login {'id_token':'x'}", 429,
               "~too_many_logins");
    refusal_expect(strdup("x"), "~form");
}

TEST(a_restore_keeps_issuers_and_ends_sessions)
{
    char session[SESSION_BYTES], later[SESSION_BYTES], flag[512];
    sign_in(0, "ann", "shop", session);
    expect(ROOT, "GET /backup", 200, "");
    struct cluster *restored = cluster_new(2, NULL);
    snprintf(flag, sizeof(flag), "--restore=%s/backup", cluster_folder(restored));
    whole_file_write(strchr(flag, '=') + 1, answer.body, answer.body_len);
    cluster_stop(cluster);
    cluster = restored;
    cluster_node_flag(cluster, 0, flag);
    cluster_node_run(cluster, 0);

    /* The second node gets them by a state transfer. */
    snprintf(flag, sizeof(flag), "--join-token-file=%s/token", cluster_folder(cluster));
    whole_file_write(strchr(flag, '=') + 1, rights.root, strlen(rights.root));
    cluster_node_flag(cluster, 1, flag);
    cluster_node_run(cluster, 1);
    sign_in(1, "ann", "shop", later);
    expect(AS(1, later), "GET /whoami", 200, "{'issuer':'ci'}");
    expect(AS(1, session), "GET /whoami", 401, "");
}

TEST(the_nodes_stop_cleanly)
{
    cluster_stop(cluster);
    signing_key_free(key);
}
