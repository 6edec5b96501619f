/* tierkv certificates: a small certificate authority (CA) that keeps its files in one folder. The
 * command needs no server. A "holder" is the node or client for which a certificate is issued. */
#include "client/cli/certificates/files.h"
#include "client/cli/certificates/replaced.h"
#include "client/cli/certificates/revoke.h"
#include "client/cli/options.h"
#include "client/cli/shell.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <openssl/rand.h>
#include <string.h>
#include <strings.h>

#define AUTHORITY_FILES "ca"
#define AUTHORITY_DAYS  3650
/* Default lifetime of a holder's certificate. Apple's systems reject server certificates that last
 * more than 825 days. */
#define HOLDER_DAYS    730
#define DAYS_MAX       36500
#define NAME_BYTES_MAX 64 /* The maximum length of an X.509 common name, and of a node's name. */
#define HOST_BYTES     256

struct job {
    const struct cli *cli;
    struct issue_order order;
    struct certificates_pair_paths paths, authority_paths;
    struct issue_key_pair made, authority;
    /* The existing certificate that is being renewed or revoked. Its key is not loaded. */
    struct issue_key_pair former;
    char authority_name[NAME_BYTES_MAX];
    /* The holder's name, with _ in place of each byte that is_plain() rejects. */
    char file_name[NAME_BYTES_MAX + 1];
    char kept_path[PATH_MAX]; /* Where a renewal has kept the former certificate, or "" */
};

/* ---- Checking the holder's name, and collecting its host names ---- */

/* Formats a subject alternative name as a string. Returns false if the name is neither a DNS name
 * nor an IP address. */
static bool host_text(const GENERAL_NAME *host, char ret_text[HOST_BYTES])
{
    int type;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(host, &type);
    if (type == GEN_DNS) {
        snprintf(ret_text, HOST_BYTES, "%.*s", ASN1_STRING_length(value),
                 (const char *)ASN1_STRING_get0_data(value));
        return true;
    }
    const int n = type == GEN_IPADD ? ASN1_STRING_length(value) : 0;
    return (n == 4 || n == 16) && inet_ntop(n == 4 ? AF_INET : AF_INET6,
                                            ASN1_STRING_get0_data(value), ret_text, HOST_BYTES);
}

/* Whether the byte is safe in a file name, and in a shell command without quotes. */
static bool is_plain(enum issue_kind kind, unsigned char byte)
{
    return isalnum(byte) || strchr(kind == ISSUE_NODE ? "._-" : "._-@+", byte) != NULL ||
           (kind == ISSUE_CLIENT && byte > 127);
}

static int name_check(enum issue_kind kind, const char *name)
{
    bool good = *name != '\0' && *name != '.' && strlen(name) <= NAME_BYTES_MAX;
    for (const unsigned char *at = (const unsigned char *)name; *at != '\0'; at++) {
        good = good && (kind == ISSUE_NODE ? is_plain(kind, *at) : !iscntrl(*at));
    }
    if (!good) {
        return cli_fail(CLI_USAGE, "NAME has up to %d %s, and no dot at its beginning",
                        NAME_BYTES_MAX,
                        kind == ISSUE_NODE ? "letters, digits and signs of \"._-\""
                                           : "bytes without control characters");
    }
    if (strcasecmp(name, AUTHORITY_FILES) == 0) {
        return cli_usage_error("the files of the authority have the name ", name);
    }
    if (issue_names_node(name)) {
        return cli_usage_error("NAME must not end with ", ISSUE_NODE_SUFFIX);
    }
    return CLI_OK;
}

static int host_add(const struct job *job, const char *host)
{
    if (!issue_host_add(job->order.hosts, host)) {
        return cli_usage_error("this is no DNS name or IP address, without a port: ", host);
    }
    return CLI_OK;
}

/* Adds the hosts of the existing certificate to the new one, so that a renewal without HOST
 * arguments keeps them. */
static int former_hosts_add(const struct job *job)
{
    GENERAL_NAMES *former =
        X509_get_ext_d2i(job->former.certificate, NID_subject_alt_name, NULL, NULL);
    int code = CLI_OK;
    for (int i = 0; i < sk_GENERAL_NAME_num(former) && code == CLI_OK; i++) {
        char host[HOST_BYTES];
        if (host_text(sk_GENERAL_NAME_value(former, i), host) && !issue_names_node(host)) {
            code = host_add(job, host);
        }
    }
    GENERAL_NAMES_free(former);
    return code;
}

/* Builds the subject alternative names of a node's certificate: the node's name, that name with
 * ISSUE_NODE_SUFFIX, the loopback addresses, and the `n` given hosts. */
static int hosts_collect(struct job *job, char **hosts, int n)
{
    char identity[HOST_BYTES];
    snprintf(identity, sizeof(identity), "%s" ISSUE_NODE_SUFFIX, job->order.name);
    const char *const always[] = {job->order.name, identity, "localhost", "127.0.0.1", "::1"};
    job->order.hosts = GENERAL_NAMES_new();
    if (job->order.hosts == NULL) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < sizeof(always) / sizeof(always[0]); i++) {
        const int code = host_add(job, always[i]);
        if (code != CLI_OK) {
            return code;
        }
    }
    for (int i = 0; i < n; i++) {
        if (issue_names_node(hosts[i])) {
            return cli_usage_error("HOST must not end with ", ISSUE_NODE_SUFFIX);
        }
        const int code = host_add(job, hosts[i]);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (n == 0 && job->former.certificate != NULL) {
        return former_hosts_add(job);
    }
    return CLI_OK;
}

/* ---- Reading existing files ---- */

/* Loads the authority's certificate and key, and checks that the certificate is a CA's and has not
 * expired. */
static int authority_read(struct job *job)
{
    const char *path = job->authority_paths.certificate;
    if (certificates_pair_existing(&job->authority_paths) == NULL) {
        return cli_fail(
            CLI_NO,
            "there is no authority %s: run `tierkv certificates init` first, or name its --folder",
            path);
    }
    const int code = certificates_pair_read(&job->authority_paths, true, &job->authority);
    if (code != CLI_OK) {
        return code;
    }
    if (X509_check_ca(job->authority.certificate) == 0) {
        return cli_fail(CLI_FAILED, "%s is not the certificate of an authority", path);
    }
    if (X509_cmp_current_time(X509_get0_notAfter(job->authority.certificate)) <= 0) {
        return cli_fail(CLI_FAILED, "%s has expired: make a new authority in another --folder",
                        path);
    }
    return CLI_OK;
}

/* Loads the holder's existing certificate, if any, into job->former. Fails if the existing files
 * must not be replaced: --renew is missing, or they belong to another holder. */
static int former_read(struct job *job)
{
    const char *existing = certificates_pair_existing(&job->paths);
    if (existing != NULL && !cli_certificates_options.renew) {
        return cli_fail(CLI_NO, "%s exists; --renew replaces it", existing);
    }
    if (existing != job->paths.certificate) {
        return CLI_OK;
    }
    const int code = certificates_pair_read(&job->paths, false, &job->former);
    if (code != CLI_OK) {
        return code;
    }
    const bool was_node =
        (X509_get_extended_key_usage(job->former.certificate) & XKU_SSL_SERVER) != 0;
    if (was_node != (job->order.kind == ISSUE_NODE)) {
        return cli_fail(CLI_NO, "%s belongs to a %s: choose another name", existing,
                        was_node ? "node" : "client");
    }
    /* Check the common name too: different names can map to the same file name, and the folder may
     * contain unrelated certificates. */
    const X509_NAME *subject = X509_get_subject_name(job->former.certificate);
    char name[NAME_BYTES_MAX + 2] = "";
    (void)X509_NAME_get_text_by_NID(subject, NID_commonName, name, sizeof(name));
    if (strcmp(name, job->order.name) != 0) {
        return cli_fail(CLI_NO, "%s was made for another name, so it is not replaced", existing);
    }
    return CLI_OK;
}

/* ---- Printing the result ---- */

static int json_print(const struct job *job, const char *end)
{
    json_t *hosts = NULL;
    if (job->order.hosts != NULL) {
        hosts = json_array();
    }
    for (int i = 0; i < sk_GENERAL_NAME_num(job->order.hosts); i++) {
        char host[HOST_BYTES];
        if (host_text(sk_GENERAL_NAME_value(job->order.hosts, i), host)) {
            json_array_append_new(hosts, json_string(host));
        }
    }
    return cli_print_json_new(
        json_pack("{s:s,s:s,s:s,s:s,s:o*,s:s*}", "certificate", job->paths.certificate, "key",
                  job->paths.key, "authority", job->authority_paths.certificate, "expires", end,
                  "hosts", hosts, "replaced", *job->kept_path != '\0' ? job->kept_path : NULL));
}

static void node_advice_print(const struct job *job)
{
    fputs("It holds for the hosts", stdout);
    for (int i = 0; i < sk_GENERAL_NAME_num(job->order.hosts); i++) {
        char host[HOST_BYTES];
        if (host_text(sk_GENERAL_NAME_value(job->order.hosts, i), host)) {
            printf("%s %s", i > 0 ? "," : "", host);
        }
    }
    if (job->former.certificate != NULL) {
        puts(".\nCopy both files to the node. It reads them again by itself.");
        return;
    }
    printf(".\nCopy both files and %s to the node, and start it with:\n"
           "  tierkvd --node-id %s --tls-certificate %s --tls-key %s --tls-authority %s\n",
           job->authority_paths.certificate, job->order.name, job->paths.certificate,
           job->paths.key, job->authority_paths.certificate);
}

static int result_print(const struct job *job)
{
    char end[32];
    struct tm utc = {0};
    ASN1_TIME_to_tm(X509_get0_notAfter(job->made.certificate), &utc);
    strftime(end, sizeof(end), "%Y-%m-%dT%H:%M:%SZ", &utc);
    if (job->cli->json) {
        return json_print(job, end);
    }
    printf("Wrote %s and %s, valid until %.10s.\n", job->paths.certificate, job->paths.key, end);
    if (*job->kept_path != '\0') {
        fputs("The replaced certificate is kept. To end it before its time:\n"
              "  tierkv certificates revoke ",
              stdout);
        shell_write(stdout, job->kept_path, strlen(job->kept_path), 0);
        fputs(" --folder ", stdout);
        shell_write(stdout, job->paths.folder, strlen(job->paths.folder), 0);
        putchar('\n');
    }
    if (job->order.kind == ISSUE_AUTHORITY) {
        printf("Keep %s secret, and away from all nodes. Next, make the other certificates:\n"
               "  tierkv certificates node NAME HOST...   for each node, with its addresses\n"
               "  tierkv certificates client root         for the first administrator\n",
               job->paths.key);
    } else if (job->order.kind == ISSUE_NODE) {
        node_advice_print(job);
    } else {
        printf("Whoever has both files is the user %s. To use them:\n"
               "  export TIERKV_AUTHORITY=%s TIERKV_CERTIFICATE=%s TIERKV_KEY_FILE=%s\n",
               job->order.name, job->authority_paths.certificate, job->paths.certificate,
               job->paths.key);
        if (strcmp(job->order.name, "root") != 0 && job->former.certificate == NULL) {
            printf("An administrator gives it rights with:\n"
                   "  tierkv user add %s --no-password --role ROLE\n",
                   strcmp(job->order.name, job->file_name) == 0 ? job->order.name : "NAME");
        }
    }
    return cli_print_finish();
}

static int revocation_print(const struct job *job, int n_replaced)
{
    const char *path = job->paths.certificate, *authority = job->authority_paths.certificate;
    if (job->cli->json) {
        return cli_print_json_new(json_pack("{s:s,s:i,s:s}", "revoked", path, "revoked_replaced",
                                            n_replaced, "authority", authority));
    }
    printf("Revoked %s", path);
    if (n_replaced > 0) {
        printf(", and %d that it has replaced", n_replaced);
    }
    printf(". The revocation list is in %s.\n"
           "Copy that file to every node, which reads it again by itself.\n",
           authority);
    return cli_print_finish();
}

/* ---- Creating the CA, and issuing and revoking certificates ---- */

static int job_finish(struct job *job, const struct issue_key_pair *authority)
{
    if (!issue(&job->order, authority, &job->made)) {
        return cli_fail(CLI_FAILED, "the certificate could not be made: %s", issue_error_text());
    }
    const int code = certificates_pair_write(&job->paths, &job->made,
                                             authority != NULL && cli_certificates_options.renew);
    if (code != CLI_OK) {
        return code;
    }
    return result_print(job);
}

static int authority_make(struct job *job)
{
    const char *existing = certificates_pair_existing(&job->authority_paths);
    if (existing != NULL) {
        return cli_fail(CLI_NO,
                        "%s exists, and an authority is never replaced; name another --folder",
                        existing);
    }
    /* Give the authority a random name. While a new authority replaces an old one, both
     * certificates are in one file, so their names must differ. */
    uint32_t random = 0;
    RAND_bytes((unsigned char *)&random, sizeof(random));
    snprintf(job->authority_name, sizeof(job->authority_name), "TierKV authority %08" PRIx32,
             random);
    job->order.name = job->authority_name;
    job->paths = job->authority_paths;
    return job_finish(job, NULL);
}

static int holder_paths_make(struct job *job)
{
    const int code = name_check(job->order.kind, job->order.name);
    if (code != CLI_OK) {
        return code;
    }
    for (size_t i = 0; job->order.name[i] != '\0'; i++) {
        const char byte = job->order.name[i];
        job->file_name[i] = (char)(is_plain(job->order.kind, (unsigned char)byte) ? byte : '_');
    }
    return certificates_pair_paths_make(cli_certificates_options.folder, job->file_name,
                                        &job->paths);
}

static int holder_make(struct job *job, char **hosts, int n)
{
    int code = holder_paths_make(job);
    if (code != CLI_OK) {
        return code;
    }
    code = authority_read(job);
    if (code != CLI_OK) {
        return code;
    }
    code = former_read(job);
    if (code != CLI_OK) {
        return code;
    }
    if (cli_certificates_options.renew && job->order.kind == ISSUE_NODE && n == 0 &&
        job->former.certificate == NULL) {
        return cli_fail(CLI_NO, "there is no %s whose hosts --renew could keep: name each HOST",
                        job->paths.certificate);
    }
    if (job->order.kind == ISSUE_NODE) {
        code = hosts_collect(job, hosts, n);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (job->former.certificate != NULL) {
        code = replaced_keep(job->paths.folder, job->file_name, job->former.certificate,
                             job->kept_path);
        if (code != CLI_OK) {
            return code;
        }
    }
    return job_finish(job, &job->authority);
}

/* Loads the certificate to revoke into job->former. The NAME argument is a holder's name or, if it
 * ends with ".pem", the path of a certificate. */
static int revoked_read(struct job *job)
{
    const char *ending = strrchr(job->order.name, '.');
    snprintf(job->paths.certificate, sizeof(job->paths.certificate), "%s", job->order.name);
    if (ending == NULL || strcmp(ending, ".pem") != 0) {
        const int code = holder_paths_make(job);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (certificates_pair_existing(&job->paths) == NULL) {
        return cli_fail(CLI_NO, "there is no certificate %s", job->paths.certificate);
    }
    return certificates_pair_read(&job->paths, false, &job->former);
}

/* Returns the reason why the authority cannot revoke the certificate, or NULL if it can. */
static const char *revocation_obstacle(const struct issue_key_pair *authority, X509 *certificate)
{
    if (X509_cmp(certificate, authority->certificate) == 0) {
        return "that is the authority itself";
    }
    if (X509_verify(certificate, authority->key) != 1) {
        return "another authority has signed it";
    }
    if ((X509_get_key_usage(authority->certificate) & KU_CRL_SIGN) == 0) {
        return "the authority lacks the key usage cRLSign";
    }
    return NULL;
}

/* Revokes job->former and, for a holder's name, each certificate of this authority that a renewal
 * has replaced. `certificates` is empty, and takes them all. */
static int all_revoke(struct job *job, STACK_OF(X509) * certificates)
{
    if (*job->file_name != '\0') {
        const int code =
            replaced_read(job->paths.folder, job->file_name, job->authority.key, certificates);
        if (code != CLI_OK) {
            return code;
        }
    }
    const int n_replaced = sk_X509_num(certificates);
    if (X509_add_cert(certificates, job->former.certificate, X509_ADD_FLAG_UP_REF) != 1) {
        return cli_no_memory();
    }
    const int code = revoke_certificates(&job->authority_paths, &job->authority, certificates);
    if (code != CLI_OK) {
        return code;
    }
    return revocation_print(job, n_replaced);
}

static int holder_revoke(struct job *job)
{
    int code = authority_read(job);
    if (code != CLI_OK) {
        return code;
    }
    code = revoked_read(job);
    if (code != CLI_OK) {
        return code;
    }
    X509 *certificate = job->former.certificate;
    const char *obstacle = revocation_obstacle(&job->authority, certificate);
    if (obstacle != NULL) {
        return cli_fail(CLI_NO, "%s cannot be revoked: %s", job->paths.certificate, obstacle);
    }
    STACK_OF(X509) *certificates = sk_X509_new_null();
    if (certificates == NULL) {
        return cli_no_memory();
    }
    code = all_revoke(job, certificates);
    sk_X509_pop_free(certificates, X509_free);
    return code;
}

int cli_run_certificates(struct cli *cli, char **arguments, int n)
{
    struct job job = {.cli = cli, .order.days = HOLDER_DAYS};
    const bool revokes = strcmp(arguments[0], "revoke") == 0;
    if (strcmp(arguments[0], "init") == 0 && n == 1) {
        job.order = (struct issue_order){.kind = ISSUE_AUTHORITY, .days = AUTHORITY_DAYS};
    } else if (strcmp(arguments[0], "node") == 0 && n >= 2) {
        job.order.kind = ISSUE_NODE;
    } else if ((revokes || strcmp(arguments[0], "client") == 0) && n == 2) {
        job.order.kind = ISSUE_CLIENT;
    } else {
        return cli_fail(
            CLI_USAGE,
            "it is: tierkv certificates init | node NAME [HOST]... | client NAME | revoke NAME");
    }
    if (cli_certificates_options.days > DAYS_MAX) {
        return cli_usage_error("--days must be a number from 1 to 36500", "");
    }
    job.order.days =
        cli_certificates_options.days != 0 ? (int)cli_certificates_options.days : job.order.days;
    job.order.name = n >= 2 ? arguments[1] : NULL;
    int code = certificates_pair_paths_make(cli_certificates_options.folder, AUTHORITY_FILES,
                                            &job.authority_paths);
    if (code != CLI_OK) {
        goto done;
    }
    if (revokes) {
        code = holder_revoke(&job);
    } else if (n == 1) {
        code = authority_make(&job);
    } else {
        code = holder_make(&job, arguments + 2, n - 2);
    }
done:
    GENERAL_NAMES_free(job.order.hosts);
    issue_key_pair_close(&job.made);
    issue_key_pair_close(&job.authority);
    issue_key_pair_close(&job.former);
    return code;
}
