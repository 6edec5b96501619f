/* A real node and a small identity provider on loopback: discovery, keys, codes, UserInfo
 * and outages. */
#include "lib/certificates.h"
#include "lib/expect.h"
#include "lib/id_tokens.h"
#include "lib/port.h"
#include "lib/rights.h"
#include "lib/whole_file.h"

#include <netinet/in.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CODE_LOGIN                                                                                 \
    "POST /login {'issuer':'corp','code':'%s','code_verifier':'v','redirect_uri':'https://a/?b',"  \
    "'nonce':'%s'}"
/* The same with the good code, and the reply's iss as JSON. */
#define REPLY_LOGIN                                                                                \
    "POST /login {'issuer':'corp','code':'good','code_verifier':'v',"                              \
    "'redirect_uri':'https://a/?b','nonce':'n','iss':%s}"
/* Sets the issuer corp with its stored secret and CA. Takes two parts of the URL, and more JSON. */
#define KEEPING_PUT                                                                                \
    "PUT /issuers/corp {'url':'%s%s','client_id':'kv','name_claim':'email',"                       \
    "'client_secret':true,'authority':true%s}"

static struct cluster *cluster;
static struct rights rights;
static struct signing_key *first_key, *second_key;

#define ROOT   AT(rights.address, .token = rights.root)
#define PUBLIC AT(rights.address)

/* ---- The provider: one thread, which serves one connection after the other ---- */

static struct {
    int listener;
    SSL_CTX *tls;
    pthread_t thread;
    char url[48];
    pthread_mutex_t gate; /* While the test holds it, the provider hangs */
    atomic_uint n_connections, n_key_fetches, n_codes, n_user_infos;
    atomic_bool announces_iss;
    _Atomic(const char *) keys, id_token, access_token, user_info, user_info_scheme;
} provider = {.gate = PTHREAD_MUTEX_INITIALIZER};

static void answer_send(SSL *tls, int status, const char *body)
{
    char head[96];
    const int n = snprintf(head, sizeof(head), "HTTP/1.1 %d .\r\nContent-Length: %zu\r\n\r\n",
                           status, strlen(body));
    SSL_write(tls, head, n);
    SSL_write(tls, body, (int)strlen(body));
}

static void request_serve(SSL *tls, const char *request)
{
    char body[2048];
    if (strstr(request, "GET /.well-known/openid-configuration ") == request) {
        snprintf(body, sizeof(body),
                 "{\"issuer\":\"%s\",\"jwks_uri\":\"%s/keys\",\"token_endpoint\":\"%s/token\","
                 "\"authorization_endpoint\":\"%s/auth\",\"userinfo_endpoint\":\"%s%s/me\","
                 "\"authorization_response_iss_parameter_supported\":%s}",
                 provider.url, provider.url, provider.url, provider.url, provider.user_info_scheme,
                 strchr(provider.url, ':'), provider.announces_iss ? "true" : "false");
        answer_send(tls, 200, body);
    } else if (strstr(request, "GET /keys ") == request) {
        provider.n_key_fetches++;
        answer_send(tls, 200, provider.keys);
    } else if (strstr(request, "GET /me ") == request &&
               strstr(request, "Authorization: Bearer access\r\n") != NULL) {
        provider.n_user_infos++;
        answer_send(tls, 200, provider.user_info);
    } else if (strstr(request, "Authorization: Basic a3Y6YSUyQmI=\r\n") != NULL && /* kv:a%2Bb */
               strstr(request, "\r\n\r\ngrant_type=authorization_code&code=good&code_verifier=v&"
                               "redirect_uri=https%3A%2F%2Fa%2F%3Fb") != NULL) {
        provider.n_codes++;
        snprintf(body, sizeof(body), "{\"id_token\":\"%s\",\"access_token\":\"%s\"}",
                 provider.id_token, provider.access_token);
        answer_send(tls, 200, body);
    } else {
        answer_send(tls, 400, "{\"error\":\"invalid_grant\"}");
    }
}

static bool is_whole(const char *request)
{
    return strstr(request, request[0] == 'P' ? "redirect_uri=" : "\r\n\r\n") != NULL;
}

static void connection_serve(int fd)
{
    SSL *tls = SSL_new(provider.tls);
    SSL_set_fd(tls, fd);
    SSL_set_accept_state(tls);
    char request[4096] = "";
    size_t n = 0, more;
    while (!is_whole(request) &&
           SSL_read_ex(tls, request + n, sizeof(request) - 1 - n, &more) == 1) {
        n += more;
    }
    if (is_whole(request)) {
        request_serve(tls, request);
    }
    SSL_free(tls);
}

static void *provider_run(void *unused)
{
    for (int fd; (fd = accept(provider.listener, NULL, NULL)) >= 0; close(fd)) {
        provider.n_connections++;
        pthread_mutex_lock(&provider.gate);
        pthread_mutex_unlock(&provider.gate);
        connection_serve(fd);
    }
    return NULL;
}

static void provider_start(const char *folder)
{
    certificates_authority(folder, "ca");
    certificates_authority(folder, "foreign");
    const struct certificate_files files = certificates_node(folder, "provider");
    provider.tls = SSL_CTX_new(TLS_server_method());
    assert_int_equal(SSL_CTX_use_certificate_chain_file(provider.tls, files.certificate), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(provider.tls, files.key, SSL_FILETYPE_PEM), 1);
    const uint16_t port = port_free();
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    provider.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(provider.listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    assert_int_equal(bind(provider.listener, (const struct sockaddr *)&address, sizeof(address)),
                     0);
    assert_int_equal(listen(provider.listener, 16), 0);
    snprintf(provider.url, sizeof(provider.url), "https://127.0.0.1:%u", port);
    assert_int_equal(pthread_create(&provider.thread, NULL, provider_run, NULL), 0);
}

/* ---- The tests ---- */

/* Sets the issuer corp. The node then forgets what it has fetched. */
static void issuer_set(const char *authority)
{
    size_t n;
    char *pem =
        whole_file_read(certificates_files(cluster_folder(cluster), authority).certificate, &n);
    json_t *json = json_stringn(pem, n);
    char *quoted = json_dumps(json, JSON_ENCODE_ANY);
    expect(ROOT,
           "PUT /issuers/corp {'url':'%s','client_id':'kv','client_secret':'a+b',"
           "'name_claim':'email','scopes':['groups'],'authority':%s}",
           200, "", provider.url, quoted);
    expect(ROOT, "POST /roles/root/trust {'issuer':'corp','claims':{'groups':'ops'}}", 200, "");
    provider.n_key_fetches = provider.n_codes = provider.n_user_infos = 0;
    provider.announces_iss = false;
    provider.access_token = "access";
    provider.user_info_scheme = "https";
    provider.keys = signing_key_set(first_key);
    free(quoted);
    json_decref(json);
    free(pem);
}

static char *token_of(const struct signing_key *key)
{
    return id_token_mint(
        key, 300,
        "{'iss':'%s','aud':'kv','email':'a@b','email_verified':true,'groups':'ops','nonce':'n'}",
        provider.url);
}

static void login_expect(const struct signing_key *key, long status, const char *wanted)
{
    char *token = token_of(key);
    expect(PUBLIC, "POST /login {'id_token':'%s'}", status, wanted, token);
    free(token);
}

static int start(void **state)
{
    signal(SIGPIPE, SIG_IGN);
    setenv("no_proxy", "127.0.0.1", 1);
    first_key = signing_key_new("ES256", "first");
    second_key = signing_key_new("ES256", "second");
    cluster = cluster_start(1, (const char *[]){"--drain-timeout=500ms", NULL});
    provider_start(cluster_folder(cluster));
    rights_open(&rights, cluster_address(cluster, 0));
    return 0;
}

TEST_GROUP(start, cluster_teardown)

TEST(the_first_sign_in_after_a_rotation_works)
{
    issuer_set("ca");
    login_expect(first_key, 200, "{'user':'corp:a@b'}");
    login_expect(first_key, 200, "");
    assert_int_equal(provider.n_key_fetches, 1);
    provider.keys = signing_key_set(second_key);
    login_expect(second_key, 200, "");
    login_expect(first_key, 401, "~has no key");
    assert_int_equal(provider.n_key_fetches, 2);
}

TEST(a_failed_fetch_keeps_the_old_keys)
{
    static char huge[300 << 10];
    issuer_set("ca");
    login_expect(first_key, 200, "");
    provider.keys = "<html>";
    login_expect(second_key, 401, "~has no key");
    assert_int_equal(provider.n_key_fetches, 2);
    login_expect(first_key, 200, "");

    issuer_set("ca");
    provider.keys = memset(huge, ' ', sizeof(huge) - 1);
    login_expect(first_key, 503, "~more than 256 KiB");
    assert_string_equal(answered_text("error.code"), "provider_unavailable");
}

TEST(a_withdrawn_key_ends_when_the_issuer_is_set_with_equal_settings)
{
    for (int removes = 0; removes <= 1; removes++) {
        issuer_set("ca");
        login_expect(first_key, 200, "");
        if (removes) {
            expect(ROOT, "DELETE /issuers/corp", 200, "");
        }
        issuer_set("ca");
        provider.keys = signing_key_set(second_key);
        login_expect(first_key, 401, "~has no key");
        login_expect(second_key, 200, "");
    }
}

TEST(a_change_of_trusts_keeps_the_keys)
{
    issuer_set("ca");
    login_expect(first_key, 200, "");
    provider.keys = "<html>";
    expect(ROOT, "POST /roles/root/trust {'issuer':'corp','claims':{'groups':'dev'}}", 200, "");
    login_expect(first_key, 200, "");
    expect(ROOT, "POST /roles/root/distrust {'issuer':'corp','claims':{'groups':'dev'}}", 200, "");
    login_expect(first_key, 200, "");
    assert_int_equal(provider.n_key_fetches, 1);
}

TEST(a_provider_needs_a_certificate_of_its_authority)
{
    issuer_set("foreign");
    login_expect(first_key, 503, "~certificate");
}

TEST(the_node_redeems_a_code)
{
    issuer_set("ca");
    expect(
        PUBLIC, "GET /login?issuer=corp", 200,
        textf("{'client_id':'kv','authorization_endpoint':'%s/auth','scope':'openid email groups'}",
              provider.url));
    char *token = token_of(first_key);
    provider.id_token = token;
    expect(PUBLIC, CODE_LOGIN, 200, "{'user':'corp:a@b'}", "good", "n");
    expect(PUBLIC, CODE_LOGIN, 401, "~nonce", "good", "other");
    expect(PUBLIC, CODE_LOGIN, 401, "~invalid_grant", "bad", "n");
    expect(PUBLIC, "POST /login {'issuer':'corp','code':'good'}", 400, "~nonce");
    free(token);
}

TEST(hidden_settings_are_kept_only_for_the_same_provider)
{
    issuer_set("ca");
    expect(ROOT, KEEPING_PUT, 400, "~another url", provider.url, "/other", "");
    expect(ROOT, KEEPING_PUT, 400, "~keys is not stored", provider.url, "", ",\"keys\":true");
    expect(ROOT, KEEPING_PUT, 200, "", provider.url, "", "");
    char *token = token_of(first_key);
    provider.id_token = token;
    expect(PUBLIC, CODE_LOGIN, 200, "", "good", "n");
    free(token);
}

TEST(a_code_without_a_trust_ends_the_persons_sessions)
{
    char session[256];
    char *member = token_of(first_key);
    char *leaver = id_token_mint(
        first_key, 300,
        "{'iss':'%s','aud':'kv','email':'a@b','email_verified':true,'groups':[],'nonce':'n'}",
        provider.url);
    provider.id_token = member;
    expect(PUBLIC, CODE_LOGIN, 200, "", "good", "n");
    snprintf(session, sizeof(session), "%s", answered_text("token"));
    expect(PUBLIC, "POST /login {'id_token':'%s'}", 403, "~no_trust", leaver);
    expect(AT(rights.address, .token = session), "GET /whoami", 200, "");
    provider.id_token = leaver;
    expect(PUBLIC, CODE_LOGIN, 403, "~no_trust", "good", "n");
    expect(AT(rights.address, .token = session), "GET /whoami", 401, "");
    free(leaver);
    free(member);
}

TEST(a_code_goes_only_to_the_provider_that_its_reply_names)
{
    issuer_set("ca");
    provider.announces_iss = true;
    char *token = token_of(first_key);
    provider.id_token = token;
    expect(PUBLIC, REPLY_LOGIN, 401, "~another provider", "\"https://other.test\"");
    expect(PUBLIC, REPLY_LOGIN, 401, "~without iss", "null");
    expect(PUBLIC, REPLY_LOGIN, 400, "~iss", "1");
    assert_int_equal(provider.n_codes, 0);
    expect(PUBLIC, REPLY_LOGIN, 200, "", textf("\"%s\"", provider.url));

    /* A client may leave iss out until there is a second provider. Nobody signs in at that one. */
    expect(PUBLIC, CODE_LOGIN, 200, "", "good", "n");
    expect(ROOT, "PUT /issuers/other {'url':'%s/other','client_id':'kv'}", 200, "", provider.url);
    expect(PUBLIC, CODE_LOGIN, 401, "~without iss", "good", "n");
    assert_int_equal(provider.n_codes, 2);

    /* A provider that announces no iss works only while it is the only one. */
    issuer_set("ca");
    expect(PUBLIC, CODE_LOGIN, 401, "~the issuer other", "good", "n");
    expect(PUBLIC, REPLY_LOGIN, 401, "~the issuer other", "null");
    expect(PUBLIC, REPLY_LOGIN, 401, "~another provider", "\"https://other.test\"");
    assert_int_equal(provider.n_codes, 0);
    expect(ROOT, "PUT /issuers/other {'url':'%s/other','audience':'kv'}", 200, "", provider.url);
    expect(PUBLIC, REPLY_LOGIN, 200, "", "null");
    expect(ROOT, "DELETE /issuers/other", 200, "");
    free(token);
}

/* Redeems a code for a token of the subject 1 with these claims. UserInfo responds `user_info`. */
static void claims_expect(const char *claims, const char *user_info, long status,
                          const char *wanted)
{
    char *token = id_token_mint(first_key, 300, "{'iss':'%s','aud':'kv','nonce':'n','sub':'1',%s}",
                                provider.url, claims);
    char *json = strdup(user_info);
    for (char *quote = json; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    provider.id_token = token;
    provider.user_info = json;
    expect(PUBLIC, CODE_LOGIN, status, wanted, "good", "n");
    free(json);
    free(token);
}

TEST(user_info_adds_missing_claims_and_overrides_none)
{
    issuer_set("ca");
    const char *user_info = "{'sub':'1','email':'info@b','email_verified':true,'groups':['ops']}";
    claims_expect("'email':'a@b','email_verified':true,'groups':'ops'", user_info, 200,
                  "{'user':'corp:a@b'}");
    assert_int_equal(provider.n_user_infos, 0);
    claims_expect("'name':'Ann'", user_info, 200, "{'user':'corp:info@b'}");
    claims_expect("'email':'a@b','email_verified':true", user_info, 200, "{'user':'corp:a@b'}");
    claims_expect("'groups':'guests'", user_info, 403, "~no_trust");
    claims_expect("'email':'a@b','email_verified':true", "{'sub':'2','groups':'ops'}", 503,
                  "~subject");
    claims_expect("'email':'a@b','email_verified':true", "{'groups':'ops'}", 503, "~subject");
}

TEST(email_verified_stays_with_its_address)
{
    issuer_set("ca");
    const char *unverified = "{'sub':'1','email':'info@b','email_verified':false,'groups':'ops'}";
    claims_expect("'name':'Ann'", unverified, 401, "~email_verified");
    claims_expect("'email_verified':true", unverified, 401, "~lacks the claim");
    claims_expect("'email':'a@b','email_verified':true", unverified, 200, "{'user':'corp:a@b'}");

    /* UserInfo may prove the token's address, but not by the proof of another. */
    const char *bare = "'email':'a@b','groups':'ops'";
    claims_expect(bare, "{'sub':'1','email':'a@b','email_verified':true}", 200, "");
    claims_expect(bare, "{'sub':'1','email':'info@b','email_verified':true}", 401, "~not verified");
    claims_expect(bare, "{'sub':'1','email':'info@b','xms_edov':true}", 401, "~not verified");
}

TEST(a_failing_user_info_shuts_out_only_those_who_need_it)
{
    issuer_set("ca");
    expect(ROOT, "POST /roles/root/trust {'issuer':'corp','claims':{'team':'a'},'force':true}", 200,
           "");
    claims_expect("'email':'a@b','email_verified':true,'groups':'ops'", "<html>", 200,
                  "{'user':'corp:a@b'}");
    assert_int_equal(provider.n_user_infos, 1);
    char *session = strdup(answered_text("token"));
    claims_expect("'email':'a@b','email_verified':true", "<html>", 503, "~cannot get UserInfo");
    claims_expect("'groups':'ops'", "<html>", 503, "~cannot get UserInfo");
    expect(AT(rights.address, .token = session), "GET /whoami", 200, "");
    free(session);
    expect(ROOT, "POST /roles/root/distrust {'issuer':'corp','claims':{'team':'a'}}", 200, "");
}

TEST(a_failing_user_info_ends_no_session_with_more_roles)
{
    issuer_set("ca");
    expect(ROOT, "PUT /roles/team {'grants':[]}", 200, "");
    expect(ROOT, "POST /roles/team/trust {'issuer':'corp','claims':{'team':'a'},'force':true}", 200,
           "");
    claims_expect("'email':'a@b','email_verified':true,'groups':'ops'", "{'sub':'1','team':'a'}",
                  200, "");
    char *session = strdup(answered_text("token"));
    claims_expect("'email':'a@b','email_verified':true,'groups':'ops'", "<html>", 200, "");
    expect(AT(rights.address, .token = session), "GET /whoami", 200, "{'roles':['root','team']}");
    claims_expect("'email':'a@b','email_verified':true,'groups':'ops'", "{'sub':'1'}", 200, "");
    expect(AT(rights.address, .token = session), "GET /whoami", 401, "");
    free(session);
    expect(ROOT, "DELETE /roles/team", 200, "");
}

TEST(an_access_token_goes_out_only_by_https_and_as_one_header)
{
    issuer_set("ca");
    provider.access_token = "access\\r\\nMore: 1";
    claims_expect("'email':'a@b','email_verified':true", "{'sub':'1','groups':'ops'}", 503,
                  "~access_token");
    issuer_set("ca");
    provider.user_info_scheme = "http";
    claims_expect("'email':'a@b','email_verified':true", "{'sub':'1','groups':'ops'}", 503,
                  "~https://");
}

static _Atomic long login_status; /* Of the sign-in of login_run(); 0 while it waits */

static void *login_run(void *unused)
{
    char *token = token_of(first_key);
    login_status = ask(PUBLIC, "POST /login {'id_token':'%s'}", token);
    free(token);
    return NULL;
}

static void node_restart_with_exceptions(const char *no_proxy)
{
    cluster_node_stop(cluster, 0);
    setenv("no_proxy", no_proxy, 1);
    cluster_node_run(cluster, 0);
}

/* Nothing listens at the proxy's port. */
TEST(the_node_asks_its_proxy_unless_the_provider_is_an_exception)
{
    issuer_set("ca");
    setenv("https_proxy", textf("http://127.0.0.1:%u", port_free()), 1);
    node_restart_with_exceptions("other.example");
    login_expect(first_key, 503, "~provider_unavailable");
    assert_int_equal(provider.n_key_fetches, 0);
    node_restart_with_exceptions("127.0.0.1");
    login_expect(first_key, 200, "");
}

TEST(a_hanging_provider_delays_nobody_else)
{
    issuer_set("ca");
    expect(ROOT, "PUT /users/ann {'password':'a password'}", 200, "");
    expect(ROOT, "PUT /issuers/ci {'url':'ci','audience':'kv','keys':%s}", 200, "",
           signing_key_set(second_key));
    expect(ROOT, "POST /roles/root/trust {'issuer':'ci','claims':{'sub':'job'}}", 200, "");
    pthread_mutex_lock(&provider.gate);
    const unsigned n_connections = provider.n_connections;
    login_status = 0;
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, login_run, NULL), 0);
    WAIT_UNTIL(provider.n_connections > n_connections);

    expect(PUBLIC, "POST /login {'user':'ann','password':'a password'}", 200, "");
    expect(PUBLIC, "GET /login", 200, "{'issuers':[{'name':'corp'}]}");
    char *token = id_token_mint(second_key, 300, "{'iss':'ci','aud':'kv','sub':'job'}");
    expect(PUBLIC, "POST /login {'id_token':'%s'}", 200, "", token);
    free(token);
    assert_int_equal(login_status, 0);

    pthread_mutex_unlock(&provider.gate);
    pthread_join(thread, NULL);
    assert_int_equal(login_status, 200);
}

TEST(the_node_stops_while_a_provider_hangs)
{
    issuer_set("ca");
    pthread_mutex_lock(&provider.gate);
    const unsigned n_connections = provider.n_connections;
    login_status = 0;
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, login_run, NULL), 0);
    WAIT_UNTIL(provider.n_connections > n_connections);
    cluster_node_stop(cluster, 0);
    pthread_join(thread, NULL);
    assert_int_equal(login_status, 503);

    pthread_mutex_unlock(&provider.gate);
    shutdown(provider.listener, SHUT_RDWR);
    pthread_join(provider.thread, NULL);
    close(provider.listener);
    SSL_CTX_free(provider.tls);
    signing_key_free(first_key);
    signing_key_free(second_key);
    cluster_stop(cluster);
}
