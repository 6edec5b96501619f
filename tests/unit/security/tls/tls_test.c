/* Certificates from files, and handshakes in memory with the contexts made of them. */
#include "security/tls/tls.h"

#include "lib/certificates.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "runtime/metrics.h"
#include "security/tls/expiry.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>
#include <sys/stat.h>

#define MAKE(...) certificates_make(temp_folder, (struct certificate_options){__VA_ARGS__})
#define DAY_S     86400L

static const int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
static struct tls *tls;
static char problem[1200];

static const char *path_of(const char *file)
{
    static char paths[8][CERTIFICATES_PATH_BYTES];
    static size_t next;
    char *path = paths[next++ % 8];
    snprintf(path, sizeof(paths[0]), "%s/%s", temp_folder, file);
    return path;
}

static int set_up(void **state)
{
    temp_folder_set_up(state);
    certificates_authority(temp_folder, "ca");
    certificates_authority(temp_folder, "other");
    certificates_node(temp_folder, "n1");
    certificates_client(temp_folder, "ann");
    return 0;
}

static int tear_down(void **state)
{
    tls_close(tls);
    tls = NULL;
    return temp_folder_tear_down(state);
}

static int open_with(const char *certificate, const char *key, const char *of_clients,
                     const char *of_peers)
{
    const struct tls_side_options sides[] = {
        {TLS_REQUIRED, path_of(certificate), path_of(key), *of_clients ? path_of(of_clients) : "",
         "127.0.0.1"},
        {TLS_REQUIRED, path_of(certificate), path_of(key), path_of(of_peers), NULL}};
    tls_close(tls);
    tls = NULL;
    return tls_open(sides, &tls, problem, sizeof(problem));
}

static void assert_opens(const char *certificate, const char *key, const char *of_clients,
                         const char *of_peers)
{
    if (open_with(certificate, key, of_clients, of_peers) != 0) {
        fail_msg("%s", problem);
    }
}

static void assert_refused(const char *certificate, const char *key, const char *message)
{
    assert_int_equal(open_with(certificate, key, "ca.pem", "ca.pem"), -1);
    if (strstr(problem, message) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", problem, message);
    }
    assert_int_equal(ERR_peek_error(), 0);
}

/* `second` may be NULL. */
static void files_join(const char *target, const char *first, const char *second)
{
    char *head = whole_file_read(path_of(first), NULL), *whole;
    char *tail = second != NULL ? whole_file_read(path_of(second), NULL) : strdup("");
    assert_true(asprintf(&whole, "%s%s", head, tail) >= 0);
    whole_file_write_text(path_of(target), whole);
    free(head), free(tail), free(whole);
}

static double metric(const char *name)
{
    struct text text = {0};
    metrics_render(&text);
    tls_metrics_render(tls, &text);
    const char *at = memmem(text.bytes, text.n, name, strlen(name));
    assert_non_null(at);
    const double value = strtod(at + strlen(name), NULL);
    free(text.bytes);
    return value;
}

#define RELOADS(result) metric("tierkv_tls_reloads_total{result=\"" result "\"}")
#define AWAIT_RELOAD(result, change)                                                               \
    do {                                                                                           \
        const double before = RELOADS(result);                                                     \
        change;                                                                                    \
        WAIT_UNTIL(RELOADS(result) > before);                                                      \
    } while (0)

/* ---- Handshakes ---- */

struct visit {
    enum tls_use use;
    const char *file; /* Of the client's certificate; NULL: none */
    int version;
    const char *ciphers;
    SSL_SESSION **session; /* Is offered if there is one, and replaced */
    SSL **ret_server;      /* Gets the server's end, which stays open */
};

static char served[64]; /* The common name of the server in the last handshake */

static bool pair_shake(SSL *client, SSL *server)
{
    BIO *near, *far;
    assert_true(BIO_new_bio_pair(&near, 65536, &far, 65536));
    SSL_set_bio(client, near, near);
    SSL_set_bio(server, far, far);
    bool done = false;
    for (int i = 0; i < 4; i++) {
        const bool connected = SSL_connect(client) == 1;
        done = SSL_accept(server) == 1 && connected;
    }
    char byte;
    done = done && SSL_write(server, "x", 1) == 1 && SSL_read(client, &byte, 1) == 1;
    ERR_clear_error();
    return done;
}

/* Returns "refused", or "nobody", "node NAME" or "client NAMES", perhaps after "resumed ". */
static const char *visit(struct visit how)
{
    static char result[1200];
    SSL_CTX *ours = tls_context(tls, how.use), *theirs = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_security_level(theirs, 0);
    SSL_CTX_set_min_proto_version(theirs, how.version);
    SSL_CTX_set_max_proto_version(theirs, how.version);
    assert_true(how.ciphers == NULL || SSL_CTX_set_cipher_list(theirs, how.ciphers));
    if (how.file != NULL) {
        const struct certificate_files files = certificates_files(temp_folder, how.file);
        assert_true(SSL_CTX_use_certificate_chain_file(theirs, files.certificate));
        assert_true(SSL_CTX_use_PrivateKey_file(theirs, files.key, SSL_FILETYPE_PEM));
    }
    SSL *client = SSL_new(theirs), *server = SSL_new(ours);
    SSL_CTX_free(ours), SSL_CTX_free(theirs);
    if (how.session != NULL && *how.session != NULL) {
        SSL_set_session(client, *how.session);
    }
    strcpy(result, "refused");
    if (pair_shake(client, server)) {
        struct tls_names *names = tls_names_of(tls, server);
        int n = sprintf(result, "%s%s", SSL_session_reused(server) ? "resumed " : "",
                        names == NULL    ? "nobody"
                        : names->is_node ? "node"
                                         : "client");
        for (size_t i = 0; names != NULL && i < names->n; i++) {
            n += sprintf(result + n, " %s", names->names[i]);
        }
        free(names);
        X509_NAME_get_text_by_NID(X509_get_subject_name(SSL_get0_peer_certificate(client)),
                                  NID_commonName, served, sizeof(served));
        if (how.session != NULL) {
            SSL_SESSION_free(*how.session);
            *how.session = SSL_get1_session(client);
        }
        SSL_shutdown(client);
    }
    if (how.ret_server != NULL) {
        assert_true(SSL_up_ref(server));
        *how.ret_server = server;
    }
    SSL_free(client), SSL_free(server);
    return result;
}

#define assert_visit(expected, ...)                                                                \
    assert_string_equal(visit((struct visit){__VA_ARGS__}), expected)

TEST_WITH(a_certificate_counts_by_the_authority_that_signed_it, set_up, tear_down)
{
    MAKE(.name = "bob", .authority = "other",
         .alternatives = "URI:spiffe://a/b,IP:10.0.0.1,email:b@c");
    MAKE(.kind = CERTIFICATE_NODE, .name = "n2", .authority = "other",
         .alternatives = "DNS:n2.node.tierkv");
    MAKE(.name = "old", .authority = "other", .until_s = -60);
    MAKE(.name = "server", .authority = "other", .usages = "serverAuth");
    assert_opens("n1.pem", "n1.key", "other.pem", "ca.pem");
    for (size_t i = 0; i < 2; i++) {
        const int version = versions[i];
        assert_visit("nobody", .version = version);
        assert_visit("node n1", .file = "n1", .version = version);
        assert_visit("client bob spiffe://a/b b@c", .file = "bob", .version = version);
        assert_visit("client n2 n2.node.tierkv", .file = "n2", .version = version);
        assert_visit("refused", .file = "ann", .version = version);
        assert_visit("refused", .file = "old", .version = version);
        assert_visit("refused", .file = "server", .version = version);
        assert_visit("node n1", .use = TLS_SERVE_PEERS, .file = "n1", .version = version);
        assert_visit("nobody", .use = TLS_SERVE_PEERS, .file = "ann", .version = version);
        assert_visit("refused", .use = TLS_SERVE_PEERS, .file = "n2", .version = version);
        assert_visit("refused", .use = TLS_SERVE_PEERS, .file = NULL, .version = version);
    }
    assert_true(tls_claim_node(tls, "n1"));
    assert_false(tls_claim_node(tls, "n2"));

    assert_opens("n1.pem", "n1.key", "", "ca.pem");
    assert_visit("node n1", .file = "n1");
    assert_visit("refused", .file = "ann");
}

TEST_WITH(a_node_calls_only_servers_of_the_peers_authority, set_up, tear_down)
{
    MAKE(.kind = CERTIFICATE_NODE, .name = "n2", .authority = "other");
    files_join("both.pem", "ca.pem", "other.pem");
    assert_opens("n2.pem", "n2.key", "ca.pem", "both.pem");
    SSL_CTX *foreign = tls_context(tls, TLS_SERVE_PEERS);
    assert_opens("n1.pem", "n1.key", "other.pem", "ca.pem");
    SSL_CTX *own = tls_context(tls, TLS_SERVE_PEERS), *calling = tls_context(tls, TLS_CALL_PEERS);
    for (int i = 0; i < 3; i++) {
        SSL *client = SSL_new(calling), *server = SSL_new(i == 1 ? foreign : own);
        SSL_set1_host(client, i == 0 ? "n1.node.tierkv" : "n2.node.tierkv");
        assert_int_equal(pair_shake(client, server), i == 0);
        struct tls_names *names = tls_names_of(tls, client);
        assert_int_equal(tls_names_have_node(names, "n1"), i == 0);
        free(names);
        SSL_free(client), SSL_free(server);
    }
    SSL_CTX_free(foreign), SSL_CTX_free(own), SSL_CTX_free(calling);
}

TEST_WITH(old_versions_and_ciphers_are_refused, set_up, tear_down)
{
    assert_opens("n1.pem", "n1.key", "ca.pem", "ca.pem");
    assert_visit("refused", .version = TLS1_1_VERSION, .ciphers = "ALL");
    assert_visit("refused", .version = TLS1_2_VERSION, .ciphers = "ALL:!AESGCM:!CHACHA20");
    assert_visit("nobody", .version = TLS1_2_VERSION, .ciphers = "CHACHA20");
}

TEST_WITH(a_session_keeps_its_kind_and_ends_with_a_reload, set_up, tear_down)
{
    static const char *const files[] = {"n1", "n2", NULL};
    static const char *const whom[] = {"resumed node n1", "resumed client n2 n2.node.tierkv",
                                       "resumed nobody"};
    MAKE(.kind = CERTIFICATE_NODE, .name = "n2", .authority = "other",
         .alternatives = "DNS:n2.node.tierkv");
    assert_opens("n1.pem", "n1.key", "other.pem", "ca.pem");
    SSL_SESSION *sessions[6] = {0};
    for (size_t i = 0; i < 6; i++) {
        assert_visit(whom[i / 2] + strlen("resumed "), .file = files[i / 2],
                     .version = versions[i % 2], .session = &sessions[i]);
        assert_visit(whom[i / 2], .version = versions[i % 2], .session = &sessions[i]);
        assert_visit(whom[i / 2], .version = versions[i % 2], .session = &sessions[i]);
    }
    AWAIT_RELOAD("ok", files_join("other.pem", "ca.pem", NULL));
    for (size_t i = 0; i < 6; i++) {
        assert_visit("nobody", .version = versions[i % 2], .session = &sessions[i]);
        SSL_SESSION_free(sessions[i]);
    }
}

/* False: the machine is so busy that the certificate has ended first. Any other refusal fails the test. */
static bool brief_sessions_begin(long life_s, SSL_SESSION *sessions[2])
{
    const time_t made_s = time(NULL);
    MAKE(.name = "brief", .until_s = life_s);
    for (size_t i = 0; i < 2; i++) {
        const struct visit brief = {
            .file = "brief", .version = versions[i], .session = &sessions[i]};
        if (strstr(visit(brief), "brief") == NULL) {
            assert_true(time(NULL) >= made_s + life_s);
            return false;
        }
    }
    return true;
}

TEST_WITH(a_session_ends_with_its_certificate, set_up, tear_down)
{
    assert_opens("n1.pem", "n1.key", "ca.pem", "ca.pem");
    SSL_SESSION *sessions[2] = {0};
    long life_s = 2;
    while (!brief_sessions_begin(life_s, sessions)) {
        life_s *= 2;
        assert_true(life_s < 100);
    }
    const time_t end_s = time(NULL) + life_s;
    WAIT_UNTIL(time(NULL) > end_s);
    for (size_t i = 0; i < 2; i++) {
        assert_visit("refused", .file = "brief", .version = versions[i], .session = &sessions[i]);
        SSL_SESSION_free(sessions[i]);
    }
}

TEST_WITH(a_list_revokes_certificates_of_its_authority_alone, set_up, tear_down)
{
    MAKE(.name = "bob", .authority = "other");
    MAKE(.name = "eve");
    certificates_node(temp_folder, "n2");
    certificates_revoke(temp_folder, "ca", "ann");
    certificates_revoke(temp_folder, "other", "bob");
    files_join("both.pem", "ca.pem", "other.pem");
    assert_opens("n1.pem", "n1.key", "both.pem", "ca.pem");
    assert_visit("refused", .file = "ann");
    assert_visit("refused", .file = "bob");
    assert_visit("client eve", .file = "eve");

    certificates_authority(temp_folder, "third");
    MAKE(.name = "joe", .authority = "third");
    certificates_revoke(temp_folder, "third", "n2"); /* Not its own: without effect */
    certificates_authority(temp_folder, "fourth");
    MAKE(.name = "kim", .authority = "fourth");
    files_join("both.pem", "third.pem", "fourth.pem");
    assert_opens("n1.pem", "n1.key", "both.pem", "ca.pem");
    assert_visit("client joe", .file = "joe");
    assert_visit("client kim", .file = "kim");
    assert_visit("node n2", .use = TLS_SERVE_PEERS, .file = "n2");
}

TEST_WITH(lists_count_along_the_whole_chain, set_up, tear_down)
{
    MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "middle", .authority = "other");
    MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "low", .authority = "middle");
    MAKE(.name = "bob", .authority = "middle");
    MAKE(.name = "eve", .authority = "middle");
    MAKE(.name = "joe", .authority = "low");
    certificates_revoke(temp_folder, "other", "ann");
    certificates_revoke(temp_folder, "middle", "eve");
    files_join("all.pem", "other.pem", "middle.pem");
    assert_opens("n1.pem", "n1.key", "all.pem", "ca.pem");
    assert_visit("client bob", .file = "bob");
    assert_visit("refused", .file = "eve");

    /* The root's list is there, but not the root. */
    char *root = whole_file_read(path_of("other.pem"), NULL);
    whole_file_write_text(path_of("list.pem"), strstr(root, "-----BEGIN X509 CRL"));
    free(root);
    files_join("all.pem", "list.pem", "middle.pem");
    files_join("all.pem", "all.pem", "low.pem");
    assert_opens("n1.pem", "n1.key", "all.pem", "ca.pem");
    assert_visit("client bob", .file = "bob");
    assert_visit("client joe", .file = "joe");

    certificates_revoke_at(temp_folder, "middle", "low", -60, DAY_S);
    files_join("all.pem", "middle.pem", "low.pem");
    assert_opens("n1.pem", "n1.key", "all.pem", "ca.pem");
    assert_visit("client bob", .file = "bob");
    assert_visit("refused", .file = "joe");
}

TEST_WITH(the_newest_list_counts_even_if_it_has_expired, set_up, tear_down)
{
    MAKE(.name = "bob", .authority = "other");
    MAKE(.name = "eve", .authority = "other");
    certificates_revoke_at(temp_folder, "other", "bob", -3 * DAY_S, DAY_S);
    certificates_revoke_at(temp_folder, "other", "eve", -2 * DAY_S, -DAY_S);
    certificates_revoke_at(temp_folder, "other", "bob", -4 * DAY_S, DAY_S);
    assert_opens("n1.pem", "n1.key", "other.pem", "ca.pem");
    assert_visit("refused", .file = "eve");
    assert_visit("client bob", .file = "bob");
}

/* ---- Files ---- */

TEST_WITH(a_certificate_that_peers_would_refuse_is_not_taken, set_up, tear_down)
{
    static const struct {
        const char *usages, *key_type, *message;
    } issuers[] = {{"serverAuth", NULL, "an authority of its chain lacks the usage clientAuth"},
                   {"clientAuth", NULL, "an authority of its chain lacks the usage serverAuth"},
                   {NULL, "RSA1024", "key too"}};
    for (size_t i = 0; i < 3; i++) {
        MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "middle", .authority = "ca",
             .usages = issuers[i].usages, .key_type = issuers[i].key_type);
        MAKE(.kind = CERTIFICATE_NODE, .name = "x", .authority = "middle");
        files_join("chain.pem", "x.pem", "middle.pem");
        assert_refused("chain.pem", "x.key", issuers[i].message);
    }
    MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "weak", .key_type = "RSA1024");
    MAKE(.kind = CERTIFICATE_NODE, .name = "x", .authority = "weak");
    assert_int_equal(open_with("x.pem", "x.key", "weak.pem", "weak.pem"), -1);
    assert_non_null(strstr(problem, "a handshake with peers would fail"));
    certificates_revoke(temp_folder, "ca", "n1");
    assert_refused("n1.pem", "n1.key", "certificate revoked");
}

TEST_WITH(a_renewal_keeps_the_clients_port_open_to_nodes, set_up, tear_down)
{
    MAKE(.kind = CERTIFICATE_NODE, .name = "web");
    const struct tls_side_options sides[] = {
        {TLS_REQUIRED, path_of("web.pem"), path_of("web.key"), path_of("ca.pem"), "127.0.0.1"},
        {TLS_REQUIRED, path_of("n1.pem"), path_of("n1.key"), path_of("ca.pem"), NULL}};
    assert_int_equal(tls_open(sides, &tls, problem, sizeof(problem)), 0);
    AWAIT_RELOAD("failed", MAKE(.kind = CERTIFICATE_NODE, .name = "web", .authority = "other"));
    AWAIT_RELOAD("failed",
                 MAKE(.kind = CERTIFICATE_NODE, .name = "web", .alternatives = "DNS:127.0.0.1"));
}

TEST_WITH(every_name_counts_and_a_renewal_keeps_this_nodes_name, set_up, tear_down)
{
    char names[1024] = "IP:127.0.0.1", expected[256] = "node";
    for (int i = 1; i <= 20; i++) {
        sprintf(names + strlen(names), ",DNS:n%d.node.tierkv", i);
        sprintf(expected + strlen(expected), " n%d", i);
    }
    MAKE(.kind = CERTIFICATE_NODE, .name = "all", .alternatives = names);
    assert_opens("all.pem", "all.key", "ca.pem", "ca.pem");
    assert_visit(expected, .use = TLS_SERVE_PEERS, .file = "all");
    assert_true(tls_claim_node(tls, "n20"));
    *strrchr(names, ',') = '\0';
    AWAIT_RELOAD("failed", MAKE(.kind = CERTIFICATE_NODE, .name = "all", .alternatives = names));
}

TEST_WITH(ordinary_files_work, set_up, tear_down)
{
    static const char *const types[] = {"RSA", "ED25519"};
    for (size_t i = 0; i < 2; i++) {
        MAKE(.kind = CERTIFICATE_NODE, .name = "n2", .key_type = types[i]);
        assert_opens("n2.pem", "n2.key", "ca.pem", "ca.pem");
        assert_visit("node n2", .file = "n2", .version = TLS1_2_VERSION);
        assert_visit("node n2", .file = "n2", .version = TLS1_3_VERSION);
    }
    MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "middle", .authority = "ca");
    MAKE(.kind = CERTIFICATE_NODE, .name = "n3", .authority = "middle");
    assert_opens("n3.pem", "n3.key", "middle.pem", "middle.pem");
    assert_visit("refused", .file = "ann");
    files_join("n3.pem", "n3.pem", "middle.pem");
    files_join("all.pem", "n3.key", "n3.pem");

    char *text = whole_file_read(path_of("all.pem"), NULL);
    FILE *file = fopen(path_of("all.pem"), "w");
    fputs("\xef\xbb\xbf", file);
    for (const char *at = text; *at != '\0'; at++) {
        fprintf(file, *at == '\n' ? "\r%c" : "%c", *at);
    }
    fclose(file);
    free(text);
    assert_opens("all.pem", "all.pem", "ca.pem", "ca.pem");
    assert_visit("node n3", .use = TLS_SERVE_PEERS, .file = "n3");
}

TEST_WITH(each_mistake_is_named_with_its_file, set_up, tear_down)
{
    assert_refused("none.pem", "n1.key", "none.pem: No such file");
    assert_refused(".", "n1.key", "not a regular file");
    assert_refused("n1.key", "n1.key", "n1.key: the file has no certificate");
    assert_refused("n1.pem", "n1.pem", "n1.pem: the file has no private key");
    assert_refused("n1.pem", "ann.key", "ann.key: the key does not fit the certificate in");
    assert_refused("ann.pem", "ann.key", "ann.pem: the certificate is not for servers");
    files_join("x.pem", "ca.pem", "n1.pem");
    assert_refused("x.pem", "n1.key", "x.pem: this node's certificate must be the first");
    assert_int_equal(truncate(path_of("x.pem"), 800), 0);
    assert_refused("x.pem", "n1.key", "x.pem: a block of the file is damaged or cut off");
    whole_file_write_text(path_of("x.pem"), "");
    assert_refused("x.pem", "n1.key", "x.pem: the file is empty");

    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    BIO *encrypted = BIO_new_file(path_of("x.key"), "w"),
        *der = BIO_new_file(path_of("x.der"), "w");
    PEM_write_bio_PrivateKey(encrypted, key, EVP_aes_128_cbc(), (const unsigned char *)"word", 4,
                             NULL, NULL);
    i2d_PrivateKey_bio(der, key);
    BIO_free(encrypted), BIO_free(der), EVP_PKEY_free(key);
    assert_refused("n1.pem", "x.key", "x.key: the key is encrypted");
    assert_refused("n1.pem", "x.der", "x.der: the file seems to be DER");

    MAKE(.kind = CERTIFICATE_NODE, .name = "x", .until_s = -60);
    assert_refused("x.pem", "x.key", "x.pem: the certificate expired at 2");
    MAKE(.kind = CERTIFICATE_NODE, .name = "x", .from_s = DAY_S);
    assert_refused("x.pem", "x.key", "x.pem: the certificate is not valid before 2");
    MAKE(.kind = CERTIFICATE_NODE, .name = "x", .usages = "serverAuth");
    assert_refused("x.pem", "x.key", "x.pem: the certificate lacks the usage clientAuth");
    MAKE(.kind = CERTIFICATE_NODE, .name = "x", .authority = "other");
    assert_refused("x.pem", "x.key", "x.pem: no authority in");
    MAKE(.kind = CERTIFICATE_NODE, .name = "x", .key_type = "RSA1024");
    assert_refused("x.pem", "x.key", "x.pem: OpenSSL refuses the certificate: ee key too small");
    MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "ca", .until_s = -60);
    assert_refused("n1.pem", "n1.key", "ca.pem: the certificate expired");
}

static void assert_serves(const char *name)
{
    assert_visit("client ann", .file = "ann");
    assert_string_equal(served, name);
}

#define RENEWAL(common_name, its_file)                                                             \
    MAKE(.kind = CERTIFICATE_NODE, .name = (common_name), .file = (its_file),                      \
         .alternatives = "DNS:n1.node.tierkv,IP:127.0.0.1")

TEST_WITH(files_are_reloaded_once_they_fit_together, set_up, tear_down)
{
    assert_opens("n1.pem", "n1.key", "ca.pem", "ca.pem");
    assert_true(tls_claim_node(tls, "n1"));
    AWAIT_RELOAD("ok", RENEWAL("in place", "n1"));
    assert_serves("in place");

    RENEWAL("renamed", "next");
    AWAIT_RELOAD("failed", rename(path_of("next.pem"), path_of("n1.pem")));
    assert_serves("in place");
    AWAIT_RELOAD("ok", rename(path_of("next.key"), path_of("n1.key")));
    assert_serves("renamed");

    AWAIT_RELOAD("failed", MAKE(.kind = CERTIFICATE_NODE, .name = "n2", .file = "n1"));
    AWAIT_RELOAD("failed", MAKE(.kind = CERTIFICATE_NODE, .name = "n1",
                                .alternatives = "DNS:n1.node.tierkv,IP:127.0.0.2"));
    assert_serves("renamed");
}

TEST_WITH(a_swapped_link_to_a_folder_is_followed, set_up, tear_down)
{
    assert_true(mkdir(path_of("a"), 0700) == 0 && mkdir(path_of("b"), 0700) == 0);
    RENEWAL("a", "a/tls");
    RENEWAL("b", "b/tls");
    assert_true(symlink("a", path_of("..data")) == 0 && symlink("b", path_of("..next")) == 0 &&
                symlink("..data/tls.pem", path_of("tls.pem")) == 0 &&
                symlink("..data/tls.key", path_of("tls.key")) == 0);
    assert_opens("tls.pem", "tls.key", "ca.pem", "ca.pem");
    assert_serves("a");
    AWAIT_RELOAD("ok", rename(path_of("..next"), path_of("..data")));
    assert_serves("b");
}

static bool warns(long from_s, long until_s)
{
    struct pem_certificates file;
    struct tls_problem unused;
    const struct certificate_files files = MAKE(.name = "x", .from_s = from_s, .until_s = until_s);
    assert_int_equal(pem_certificates_read(files.certificate, &file, &unused), 0);
    const bool warned = expiry_warn(file.certificates, "x.pem", time(NULL));
    pem_certificates_free(&file);
    return warned;
}

TEST_WITH(expiry_is_a_metric_and_a_warning, set_up, tear_down)
{
    const double now_s = (double)time(NULL);
    MAKE(.kind = CERTIFICATE_NODE, .name = "n1", .until_s = 50 * DAY_S);
    assert_opens("n1.pem", "n1.key", "ca.pem", "ca.pem");
    assert_in_range(metric("seconds{side=\"peers\",file=\"certificate\"}") - now_s, 50 * DAY_S,
                    51 * DAY_S);
    assert_in_range(metric("seconds{side=\"clients\",file=\"authority\"}") - now_s, 364 * DAY_S,
                    366 * DAY_S);
    assert_false(warns(-300 * DAY_S, 31 * DAY_S));
    assert_true(warns(-300 * DAY_S, 29 * DAY_S));
    assert_false(warns(-5 * DAY_S, 4 * DAY_S));
    assert_true(warns(-7 * DAY_S, 2 * DAY_S));
}

TEST_WITH(an_open_connection_is_trusted_while_its_certificate_is, set_up, tear_down)
{
    enum { KEPT, CHAINED, PLAIN, REVOKED, RESUMED, ORPHAN, EXPIRED, N };
    SSL *open[N];
    SSL_SESSION *session = NULL;
    MAKE(.kind = CERTIFICATE_AUTHORITY, .name = "middle", .authority = "ca");
    MAKE(.name = "low", .authority = "middle");
    files_join("low.pem", "low.pem", "middle.pem");
    MAKE(.name = "eve");
    MAKE(.name = "bob", .authority = "other");
    files_join("both.pem", "ca.pem", "other.pem");
    assert_opens("n1.pem", "n1.key", "both.pem", "ca.pem");
    MAKE(.name = "brief", .until_s = 2);
    /* On a busy machine, the handshake itself may come too late. */
    const bool is_brief_in =
        strcmp(visit((struct visit){.file = "brief", .ret_server = &open[EXPIRED]}), "refused") !=
        0;
    assert_visit("client ann", .file = "ann", .ret_server = &open[KEPT]);
    assert_visit("client low", .file = "low", .ret_server = &open[CHAINED]);
    assert_visit("nobody", .ret_server = &open[PLAIN]);
    assert_visit("client eve", .file = "eve", .session = &session, .ret_server = &open[REVOKED]);
    assert_visit("resumed client eve", .session = &session, .ret_server = &open[RESUMED]);
    assert_visit("client bob", .file = "bob", .ret_server = &open[ORPHAN]);
    for (size_t i = 0; i < EXPIRED; i++) {
        assert_true(tls_still_trusts(tls, open[i]));
    }
    WAIT_UNTIL(!is_brief_in || !tls_still_trusts(tls, open[EXPIRED]));

    certificates_revoke(temp_folder, "ca", "eve");
    files_join("both.pem", "ca.pem", NULL);
    WAIT_UNTIL(!tls_still_trusts(tls, open[ORPHAN]));
    for (size_t i = 0; i < EXPIRED; i++) {
        assert_int_equal(tls_still_trusts(tls, open[i]), i < REVOKED);
    }
    assert_visit("refused", .file = "eve", .session = &session);
    for (size_t i = 0; i < N; i++) {
        SSL_free(open[i]);
    }
    SSL_SESSION_free(session);
}
