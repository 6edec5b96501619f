/* tierkv certificates: what a strict verifier makes of its files, and what it refuses to do. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <dirent.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAKE(status, words, ...)                                                                   \
    expect(process_run_list(60000, TIERKV_PATH, "certificates", __VA_ARGS__, NULL), status, words)

static void expect(struct process_result result, int status, const char *words)
{
    if (result.status != status ||
        strstr(status == 0 ? result.output : result.errors, words) == NULL) {
        fail_msg("status %d, without \"%s\": %s%s", result.status, words, result.output,
                 result.errors);
    }
    process_result_free(&result);
}

static int set_up(void **state)
{
    temp_folder_set_up(state);
    assert_int_equal(chdir(temp_folder), 0);
    MAKE(1, "tierkv certificates init", "client", "ann");
    MAKE(0, "Wrote certificates/ca.pem and certificates/ca.key", "init");
    return 0;
}

static X509 *certificate_read(const char *path)
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    X509 *certificate = PEM_read_X509(file, NULL, NULL, NULL);
    fclose(file);
    assert_non_null(certificate);
    return certificate;
}

/* Whether it holds for a server with this host, or for a client if that is NULL, so many seconds from now. */
static bool holds(const char *path, const char *host, long after_s)
{
    X509 *certificate = certificate_read(path);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    assert_int_equal(X509_STORE_load_file(store, "certificates/ca.pem"), 1);
    assert_int_equal(X509_STORE_CTX_init(context, store, certificate, NULL), 1);
    X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(context);
    X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_X509_STRICT);
    X509_VERIFY_PARAM_set_auth_level(rules, 3);
    X509_VERIFY_PARAM_set_time(rules, time(NULL) + after_s);
    X509_VERIFY_PARAM_set_purpose(rules,
                                  host != NULL ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT);
    if (host != NULL && X509_VERIFY_PARAM_set1_ip_asc(rules, host) != 1) {
        X509_VERIFY_PARAM_set1_host(rules, host, 0);
    }
    const bool good = X509_verify_cert(context) == 1;
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    X509_free(certificate);
    return good;
}

static unsigned mode_of(const char *path)
{
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_mode & 0777;
}

TEST_GROUP(NULL, cluster_teardown)

TEST_WITH(nodes_serve_their_hosts_and_clients_serve_nothing, set_up, temp_folder_tear_down)
{
    static const char *const hosts[] = {"n1",  "n1.node.tierkv", "localhost", "127.0.0.1",
                                        "::1", "10.0.0.1",       "kv.example"};
    MAKE(0, "tierkvd --node-id n1", "node", "n1", "10.0.0.1", "kv.example");
    MAKE(0, "export TIERKV_AUTHORITY=", "client", "ann");
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++) {
        assert_true(holds("certificates/n1.pem", hosts[i], 0));
    }
    assert_false(holds("certificates/n1.pem", "10.0.0.2", 0));
    assert_true(holds("certificates/n1.pem", NULL, 0));
    assert_true(holds("certificates/ann.pem", NULL, 0));
    assert_false(holds("certificates/ann.pem", "ann", 0));
    assert_int_equal(mode_of("certificates/ca.key"), 0600);
    assert_int_equal(mode_of("certificates/n1.key"), 0600);
    X509 *node = certificate_read("certificates/n1.pem");
    X509 *client = certificate_read("certificates/ann.pem");
    assert_int_not_equal(
        ASN1_INTEGER_cmp(X509_get0_serialNumber(node), X509_get0_serialNumber(client)), 0);
    assert_int_equal(X509_check_ca(node) + X509_check_ca(client), 0);
    X509_free(node);
    X509_free(client);
}

TEST_WITH(lifetimes_begin_early_and_end_with_the_authority, set_up, temp_folder_tear_down)
{
    const long day_s = 86400;
    MAKE(0, "\"expires\":", "client", "ann", "--days", "2", "--json");
    assert_true(holds("certificates/ann.pem", NULL, -600));
    assert_true(holds("certificates/ann.pem", NULL, day_s));
    assert_false(holds("certificates/ann.pem", NULL, 3 * day_s));
    MAKE(0, "short/ca.pem", "init", "--folder", "short/", "--days", "1");
    MAKE(0, "team_ci_a_b.pem", "client", "team/ci:a b");
    MAKE(0, "short/bob.pem", "client", "bob", "--folder", "short");
    X509 *authority = certificate_read("short/ca.pem"), *client = certificate_read("short/bob.pem");
    assert_int_equal(ASN1_TIME_compare(X509_get0_notAfter(authority), X509_get0_notAfter(client)),
                     0);
    X509_free(authority);
    X509_free(client);
}

TEST_WITH(nobody_gets_the_name_of_another_node_or_of_the_authority, set_up, temp_folder_tear_down)
{
    MAKE(2, ".node.tierkv", "client", "n1.node.tierkv");
    MAKE(2, ".node.tierkv", "client", "n1.NODE.tierkv.");
    MAKE(2, ".node.tierkv", "node", "n1.node.tierkv");
    MAKE(2, ".node.tierkv", "node", "n2", "n1.node.tierkv");
    MAKE(2, "it is:", "client", "ann", "n1.node.tierkv");
    MAKE(2, "no DNS name", "node", "n2", "a,DNS:n1");
    MAKE(2, "without a port", "node", "n2", "10.0.0.1:8091");
    MAKE(2, "authority", "client", "ca", "--renew");
    MAKE(2, "NAME has", "client", "../ann");
}

TEST_WITH(only_renew_replaces_files_and_never_the_authority, set_up, temp_folder_tear_down)
{
    char *authority = whole_file_read("certificates/ca.key", NULL);
    MAKE(1, "never replaced", "init");
    MAKE(2, "init takes no --renew", "init", "--renew");
    MAKE(0, "10.0.0.1", "node", "n1", "10.0.0.1");
    MAKE(1, "--renew", "node", "n1");
    MAKE(1, "belongs to a node", "client", "n1", "--renew");
    MAKE(1, "name each HOST", "node", "n2", "--renew");
    assert_int_equal(chmod("certificates/n1.key", 0640), 0);
    assert_int_equal(link("certificates/n1.key", "opened.key"), 0);
    MAKE(0, "reads them again", "node", "n1", "--renew");

    /* Whoever has opened the old file keeps it whole. */
    char *old = whole_file_read("opened.key", NULL),
         *new = whole_file_read("certificates/n1.key", NULL);
    assert_string_not_equal(old, new);
    assert_int_equal(mode_of("certificates/n1.key"), 0640);
    assert_true(holds("certificates/n1.pem", "10.0.0.1", 0));
    MAKE(0, "10.0.0.2", "node", "n1", "10.0.0.2", "--renew");
    assert_false(holds("certificates/n1.pem", "10.0.0.1", 0));
    char *still = whole_file_read("certificates/ca.key", NULL);
    assert_string_equal(authority, still);
    size_t n_files = 0;
    DIR *folder = opendir("certificates");
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        n_files += entry->d_type != DT_DIR;
    }
    closedir(folder);
    assert_int_equal(n_files, 4);
    free(old);
    free(new);
    free(authority);
    free(still);
    MAKE(0, "Wrote", "client", "a_b");
    MAKE(1, "another name", "client", "a b", "--renew");
}

#define VERIFY(status, words, path)                                                                \
    expect(process_run_list(60000, "/usr/bin/env", "openssl", "verify", "-x509_strict",            \
                            "-crl_check", "-CAfile", "certificates/ca.pem", path, NULL),           \
           status, words)
#define SHELL(words, line)                                                                         \
    expect(process_run_list(60000, "/bin/sh", "-ec", line, TIERKV_PATH, NULL), 0, words)

TEST_WITH(revocations_add_up_and_leave_other_authorities_alone, set_up, temp_folder_tear_down)
{
    MAKE(0, "Wrote", "init", "--folder", "other");
    MAKE(0, "Wrote", "client", "x", "--folder", "other");
    MAKE(0, "\"revoked\":\"other/x.pem\"", "revoke", "x", "--folder", "other", "--json");
    SHELL("", "cat other/ca.pem >>certificates/ca.pem; for n in a b c; do \"$0\" certificates node "
              "$n; done");
    SHELL("Revoked",
          "for n in a b certificates/c.pem a; do \"$0\" certificates revoke $n & done; wait");
    SHELL("2\n", "grep -c 'BEGIN X509 CRL' certificates/ca.pem");
    VERIFY(2, "certificate revoked", "certificates/a.pem");
    VERIFY(2, "certificate revoked", "certificates/b.pem");
    VERIFY(2, "certificate revoked", "certificates/c.pem");
    VERIFY(2, "certificate revoked", "other/x.pem");
    MAKE(0, "Wrote", "node", "a", "--renew");
    VERIFY(0, "OK", "certificates/a.pem");

    /* A replaced certificate can be revoked alone, and is revoked with its holder's name. */
    SHELL("replaced/e/", "\"$0\" certificates client e; cp certificates/e.pem first.pem; "
                         "\"$0\" certificates client e --renew");
    SHELL("Revoked", "\"$0\" certificates revoke certificates/replaced/e/*.pem");
    VERIFY(2, "certificate revoked", "first.pem");
    VERIFY(0, "OK", "certificates/e.pem");
    SHELL("Revoked my CA/replaced/f/",
          "c() { \"$0\" certificates \"$@\" --folder 'my CA'; }; c init; c client f; "
          "eval \"\\\"$0\\\" $(c client f --renew | sed -n 's/^  tierkv //p')\"");
    SHELL("Wrote", "cp certificates/e.pem second.pem; \"$0\" certificates client e --renew");
    MAKE(0, "and 2 that it has replaced", "revoke", "e");
    VERIFY(2, "certificate revoked", "second.pem");

    MAKE(1, "no certificate certificates/d.pem", "revoke", "d");
    MAKE(1, "another authority", "revoke", "other/x.pem");
    MAKE(1, "the authority itself", "revoke", "certificates/ca.pem");
    SHELL("", "sed -i '$d' certificates/ca.pem");
    MAKE(6, "cannot be read", "revoke", "a");
}

static int whoami(const struct cluster *cluster, const char *certificate, const char *key)
{
    struct process_result result =
        process_run_list(60000, TIERKV_PATH, "-t", "30s", "-e", cluster_endpoints(cluster),
                         "--authority=certificates/ca.pem", "--certificate", certificate, "--key",
                         key, "whoami", NULL);
    const int status = result.status;
    process_result_free(&result);
    return status;
}

TEST_WITH(a_running_node_refuses_only_the_revoked_certificate, set_up, temp_folder_tear_down)
{
    MAKE(0, "Wrote", "node", "n0");
    MAKE(0, "Wrote", "client", "a");
    MAKE(0, "Wrote", "client", "b");
    struct cluster *cluster =
        cluster_new(1, (const char *const[]){"--tls-authority=certificates/ca.pem",
                                             "--tls-certificate=certificates/n0.pem",
                                             "--tls-key=certificates/n0.key", NULL});
    cluster_node_start(cluster, 0);
    WAIT_UNTIL(whoami(cluster, "certificates/a.pem", "certificates/a.key") == 0);
    MAKE(0, "Revoked certificates/a.pem", "revoke", "a");
    WAIT_UNTIL(whoami(cluster, "certificates/a.pem", "certificates/a.key") == 6);
    assert_int_equal(whoami(cluster, "certificates/b.pem", "certificates/b.key"), 0);
    cluster_stop(cluster);
}
