/* Real processes: which tokens sign in, with which issuer, and what the audit trail says of them. */
#include "lib/expect.h"
#include "lib/id_tokens.h"
#include "lib/port.h"
#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PERSON "'iss':'https://corp.test','sub':'1','groups':['shop']"
#define VALID  PERSON ",'aud':'kv'"
#define ROOT   AT(rights.address, .token = rights.root)

static struct cluster *cluster;
static struct rights rights;
static struct signing_key *key;

static void corp_set(const char *settings)
{
    rights_do(&rights, "PUT", "/issuers/corp",
              textf("{'url':'https://corp.test','keys':%s,%s}", signing_key_set(key), settings));
}

/* Posts the token, and frees it. */
static void token_expect(char *token, long status, const char *wanted)
{
    expect(AT(rights.address), "POST /login {'id_token':'%s'}", status, wanted, token);
    free(token);
}

static void claims_expect(const char *claims, long status, const char *wanted)
{
    token_expect(id_token_mint(key, 300, "%s", claims), status, wanted);
}

static void type_expect(const char *type, long status)
{
    token_expect(id_token_sign(key, textf("{'alg':'ES256','typ':'%s'}", type),
                               "{" VALID ",'exp':9999999999}"),
                 status, status == 200 ? "" : "~its type is");
}

static int start(void **state)
{
    key = signing_key_new("ES256", "k1");
    cluster = cluster_start(1, (const char *[]){"--audit-log=-", NULL});
    rights_open(&rights, cluster_address(cluster, 0));
    rights_do(&rights, "PUT", "/roles/shop", "{}");
    rights_do(&rights, "PUT", "/roles/boss", "{}");
    corp_set("'audience':'kv'");
    expect(ROOT, "POST /roles/shop/trust {'issuer':'corp','claims':{'groups':'shop'}}", 200, "");
    return 0;
}

TEST_GROUP(start, cluster_teardown)

TEST(a_token_of_another_client_needs_the_audience)
{
    corp_set("'client_id':'console'");
    claims_expect("{" PERSON ",'aud':'console'}", 200, "");
    claims_expect("{" PERSON ",'aud':['console','account'],'azp':'console'}", 200, "");
    claims_expect("{" PERSON ",'aud':['console','account'],'azp':'wiki'}", 401, "~client (azp)");
    claims_expect("{" PERSON ",'aud':'console','azp':['wiki']}", 401, "~client (azp)");
    claims_expect("{" PERSON ",'aud':'console','client_id':'wiki'}", 401, "~client (client_id)");
    claims_expect("{" PERSON ",'aud':'console','appid':'wiki'}", 401, "~client (appid)");
    corp_set("'client_id':'console','audience':'kv'");
    claims_expect("{" PERSON ",'aud':'console','azp':'wiki'}", 401, "~client (azp)");
    claims_expect("{" VALID ",'azp':'robot','typ':'Bearer'}", 200, "");
}

TEST(only_id_tokens_and_access_tokens_sign_in)
{
    corp_set("'audience':'kv'");
    type_expect("JWT", 200);
    type_expect("JOSE", 200);
    type_expect("application/AT+JWT", 200);
    type_expect("logout+jwt", 401);
    type_expect("Application/Logout+JWT", 401);
    type_expect("secevent+jwt", 401);
    claims_expect("{" VALID ",'events':{'http://schemas.openid.net/event/backchannel-logout':{}}}",
                  401, "~(events)");
    claims_expect("{" VALID ",'typ':'Refresh'}", 401, "~its type is");
    claims_expect("{" VALID ",'token_use':'refresh'}", 401, "~its type is");
    claims_expect("{" VALID ",'token_use':'id','events':['party']}", 200, "");
}

TEST(an_unverified_address_decides_nothing)
{
    static const char *const marks[] = {"'email_verified':false",   "'email_verified':'false'",
                                        "'email_verified':'False'", "'email_verified':0",
                                        "'email_verified':null",    "'xms_edov':false",
                                        "'no_proof':true"};
    expect(ROOT, "POST /roles/boss/trust {'issuer':'corp','claims':{'email':'b@x'}}", 200, "");
    expect(ROOT, "POST /roles/boss/trust {'issuer':'corp','claims':{'/email':'b@x'}}", 200, "");
    for (size_t i = 0; i < sizeof(marks) / sizeof(*marks); i++) {
        char member[256], boss[256];
        snprintf(member, sizeof(member), "{" VALID ",'email':'a@x',%s}", marks[i]);
        snprintf(boss, sizeof(boss),
                 "{'iss':'https://corp.test','aud':'kv','sub':'2','email':'b@x',%s}", marks[i]);
        corp_set("'audience':'kv'");
        claims_expect(member, 200, "{'user':'corp:1'}");
        claims_expect(boss, 403, "~address is not verified");
        corp_set("'audience':'kv','name_claim':'email'");
        claims_expect(member, 401, "~address is not verified");
        corp_set("'audience':'kv','name_claim':'email','accept_unverified_email':true");
        claims_expect(boss, 200, "{'user':'corp:b@x'}");
    }
}

TEST(a_verified_address_has_several_spellings)
{
    corp_set("'audience':'kv','name_claim':'email'");
    claims_expect("{" VALID ",'email':'a@x','email_verified':'TRUE'}", 200, "");
    claims_expect("{" VALID ",'email':'a@x','email_verified':1}", 200, "");
    claims_expect("{" VALID ",'email':'a@x','xms_edov':true}", 200, "");
}

/* Signs claims that jansson may be unable to parse. */
static void raw_expect(const char *claims, long status, const char *wanted)
{
    token_expect(
        id_token_sign(
            key, "{'alg':'ES256'}",
            textf("{'iss':'https://corp.test','aud':'kv','sub':'3','exp':9999999999,%s}", claims)),
        status, wanted);
}

TEST(a_big_integer_matches_by_all_its_digits)
{
    corp_set("'audience':'kv'");
    expect(ROOT,
           "POST /roles/boss/trust "
           "{'issuer':'corp','claims':{'n':'18446744073709551617'},'force':true}",
           200, "");
    raw_expect("'n':18446744073709551617,'text':'a 18446744073709551617'", 200, "");
    raw_expect("'n':18446744073709551616", 403, "~no_trust");
    raw_expect("'n':18446744073709551617.0", 403, "~no_trust");
    raw_expect("'n':'\\ud83d'", 401, "~invalid Unicode");
}

TEST(a_nested_claim_names_the_user)
{
    corp_set("'audience':'kv','name_claim':'/kubernetes.io/pod/name'");
    claims_expect("{" VALID ",'kubernetes.io':{'pod':{'name':'web'}}}", 200, "{'user':'corp:web'}");
    expect(ROOT, "POST /roles/boss/trust {'issuer':'corp','claims':{'a':'b'},'nested':true}", 400,
           "~a slash");
    claims_expect("{" VALID ",'kubernetes.io':{'pod':'web'}}", 401, "~lacks the claim");
}

TEST(two_hundred_groups_fit)
{
    static char groups[200 * 40];
    size_t n = 0;
    for (int i = 0; i < 200; i++) {
        n += (size_t)snprintf(groups + n, sizeof(groups) - n, "'%036d',", i);
    }
    corp_set("'audience':'kv'");
    token_expect(id_token_mint(key, 300,
                               "{'iss':'https://corp.test','aud':'kv','sub':'1','more':'%02000d',"
                               "'groups':[%s'shop']}",
                               0, groups),
                 200, "");
}

TEST(the_audit_trail_says_who_it_was)
{
    corp_set("'audience':'kv','audit_claims':['user','/run/id','absent']");
    claims_expect("{" VALID ",'jti':'j1','user':'a\\nb','run':{'id':7},'other':'unlisted'}", 200,
                  "");
    cluster_wait_logged(cluster, 0,
                        "\"event\":\"login\",\"user\":\"corp:1\",\"issuer\":\"corp\",\"sub\":\"1\","
                        "\"jti\":\"j1\",\"claims\":{\"user\":\"a\\nb\",\"/run/id\":7},\"trusts\":"
                        "[{\"claims\":{\"groups\":\"shop\"},\"role\":\"shop\"}]",
                        1);
    struct signing_key *foreign = signing_key_new("ES256", "k1");
    token_expect(id_token_mint(foreign, 300, "{" VALID ",'jti':'forged'}"), 401, "");
    signing_key_free(foreign);
    token_expect(id_token_mint(key, -100, "{" VALID ",'jti':'expired'}"), 401, "");
    claims_expect("{'iss':'https://corp.test','aud':'kv','sub':'3','jti':'untrusted'}", 403, "");
    token_expect(id_token_mint(key, 300, "{" VALID ",'jti':'%05000d'}", 1), 200, "");
    cluster_wait_logged(cluster, 0, "000…\",\"trusts\"", 1);
    assert_int_equal(cluster_logged(cluster, 0, "\"sub\":\"1\",\"jti\":\"expired\""), 1);
    assert_int_equal(cluster_logged(cluster, 0, "\"sub\":\"3\",\"jti\":\"untrusted\""), 1);
    assert_int_equal(cluster_logged(cluster, 0, "forged"), 0);
    assert_int_equal(cluster_logged(cluster, 0, "unlisted"), 0);
}

TEST(a_trust_that_any_customer_could_match_admits_nobody)
{
    corp_set("'audience':'kv'");
    expect(ROOT, "POST /roles/boss/trust {'issuer':'corp','claims':{'aud':'x','/ref':'main'}}", 400,
           "~any customer");
    expect(ROOT,
           "POST /roles/boss/trust {'issuer':'corp','claims':{'sha':'1','branchName':'main',"
           "'oidc.circleci.com/vcs-ref':'main','terraform_workspace_name':'production'}}",
           400, "~any customer");

    /* This trust is stored, and loses its worth when its client becomes the audience. */
    const char *token = "{'iss':'https://corp.test','aud':['kv','job'],'sub':'4','azp':'job'}";
    expect(ROOT, "POST /roles/boss/trust {'issuer':'corp','claims':{'azp':'job'},'force':true}",
           200, "");
    claims_expect(token, 200, "");
    corp_set("'audience':'job'");
    claims_expect(token, 403, "~is disabled");
    expect(ROOT, "GET /roles/boss", 200, "~'disabled':'any customer");
    expect(ROOT, "GET /issuers/corp", 200, "~'disabled':'any customer");
    expect(ROOT, "POST /roles/boss/distrust {'issuer':'corp','claims':{'azp':'job'}}", 200, "");
}

#define TRUST(role, members) "POST /roles/" role "/trust {'issuer':'corp'," members "}"

TEST(a_new_trust_needs_a_claim_that_names_an_owner_or_the_word_of_the_administrator)
{
    static const char token[] = "{'iss':'https://corp.test','aud':'kv','sub':'5','tenant':'acme'}";
    corp_set("'audience':'kv'");
    expect(ROOT, TRUST("boss", "'claims':{'branch_name':'main','ref':'main'}"), 400, "~--force");
    expect(ROOT, TRUST("boss", "'claims':{'/build/sub':'main'},'force':false"), 400, "~--force");
    expect(ROOT, TRUST("boss", "'claims':{'ref':'main'},'force':true"), 400, "~any customer");
    expect(ROOT, TRUST("boss", "'claims':{'/tenant':'acme'}"), 400, "~--force");
    claims_expect(token, 403, "");

    expect(ROOT, TRUST("boss", "'claims':{'/tenant':'acme'},'force':true"), 200, "");
    claims_expect(token, 200, "");
    /* A stored trust may be set again. For another role it is a new one. */
    expect(ROOT, TRUST("boss", "'claims':{'/tenant':'acme'}"), 200, "");
    expect(ROOT, TRUST("shop", "'claims':{'/tenant':'acme'}"), 400, "~--force");
}

TEST(a_trust_that_admits_nobody_gets_a_warning)
{
    expect(ROOT, "POST /roles/boss/trust {'issuer':'corp','claims':{'sub':'repo:acme/*'}}", 200,
           "~no wildcard");
    expect(
        ROOT,
        "POST /roles/boss/trust {'issuer':'corp','claims':{'realm_access.roles':'a'},'force':true}",
        200, "~top-level claim");
    expect(ROOT,
           "POST /roles/boss/trust {'issuer':'corp','claims':{'ref':'main','repository':'a'}}", 200,
           "");
    assert_false(answered("~warnings"));
}

TEST(issuers_of_one_url_are_told_apart_by_their_keys)
{
    static const char *const names[] = {"dev", "prod"};
    struct signing_key *keys[] = {signing_key_new("ES256", "k"), signing_key_new("ES256", "k")};
    char url[64];
    snprintf(url, sizeof(url), "https://127.0.0.1:%u", port_free());
    /* The first issuer by name cannot fetch its keys. */
    expect(ROOT, "PUT /issuers/a-down {'url':'%s','audience':'kv'}", 200, "", url);
    for (size_t i = 0; i < 2; i++) {
        expect(ROOT, "PUT /issuers/%s {'url':'%s','audience':'kv','keys':%s}", 200, "", names[i],
               url, signing_key_set(keys[i]));
        assert_false(answered("~warnings"));
        expect(ROOT, "POST /roles/shop/trust {'issuer':'%s','claims':{'sub':'%s'}}", 200, "",
               names[i], names[i]);
    }
    static const char claims[] = "{'iss':'%s','aud':'kv','sub':'%s'}";
    token_expect(id_token_mint(keys[0], 300, claims, url, "dev"), 200, "{'user':'dev:dev'}");
    token_expect(id_token_mint(keys[1], 300, claims, url, "prod"), 200, "{'user':'prod:prod'}");
    token_expect(id_token_mint(keys[0], 300, claims, url, "prod"), 403, "~no_trust");
    token_expect(id_token_mint(key, 300, claims, url, "prod"), 503, "~provider_unavailable");
    expect(ROOT, "DELETE /issuers/a-down", 200, "");
    token_expect(id_token_mint(key, 300, claims, url, "prod"), 401, "");
    expect(ROOT, "PUT /issuers/twin {'url':'%s','audience':'kv','keys':%s}", 200,
           "~sign in only with prod", url, signing_key_set(keys[1]));
    signing_key_free(keys[0]);
    signing_key_free(keys[1]);
}

TEST(wrong_tokens_do_not_lock_out_their_address)
{
    corp_set("'audience':'kv'");
    char *valid = id_token_mint(key, 300, "{" VALID "}");
    for (int i = 0; i < 20; i++) {
        eventually(AT(rights.address), "POST /login {'id_token':'x'}", 429, "~too_many_logins");
        expect(AT(rights.address), "POST /login {'id_token':'%s'}", 200, "", valid);
        expect(AT(rights.address),
               "POST /login {'issuer':'none','code':'c','code_verifier':'v','redirect_uri':'r',"
               "'nonce':'n'}",
               404, "~no_issuer");
    }
    free(valid);
}

TEST(the_node_stops_cleanly)
{
    cluster_stop(cluster);
    signing_key_free(key);
}
