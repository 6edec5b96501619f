/* Revokes a certificate by rewriting the authority's certificate file. One new revocation list
 * (CRL) replaces all lists that this authority has signed, and inherits their entries. The rest of
 * the file is unchanged. The new list lasts as long as the authority, so nobody has to renew it. */
#include "client/cli/certificates/revoke.h"

#include "base/file.h"
#include "client/cli/input_file.h"
#include "client/cli/rows.h"

#include <openssl/pem.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define LIST_BEGIN "-----BEGIN " PEM_STRING_X509_CRL "-----"

/* The new revocation list, while it is being built. */
struct successor {
    const struct issue_key_pair *authority;
    X509_CRL *list;
    uint64_t number; /* The highest CRL number among the old lists */
    /* The new list's date. Never earlier than an old list's date, because verifiers choose a list
     * by date. */
    ASN1_TIME *date;
    BIO *text; /* The content of the new file */
};

/* Adds the entry to the list, unless its serial number is already there. Takes ownership of
 * `entry`. Returns false on failure, or if `entry` is NULL. */
static bool entry_add(X509_CRL *list, X509_REVOKED *entry)
{
    const bool is_known =
        entry != NULL &&
        X509_CRL_get0_by_serial(list, NULL, X509_REVOKED_get0_serialNumber(entry)) != 0;
    if (entry != NULL && !is_known && X509_CRL_add0_revoked(list, entry) == 1) {
        return true;
    }
    X509_REVOKED_free(entry);
    return is_known;
}

static X509_REVOKED *entry_new(X509 *certificate, ASN1_TIME *date)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    if (entry != NULL &&
        X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate)) == 1 &&
        X509_REVOKED_set_revocationDate(entry, date) == 1) {
        return entry;
    }
    X509_REVOKED_free(entry);
    return NULL;
}

static bool former_inherit(struct successor *next, X509_CRL *former)
{
    ASN1_INTEGER *extension = X509_CRL_get_ext_d2i(former, NID_crl_number, NULL, NULL);
    uint64_t number;
    if (extension != NULL && ASN1_INTEGER_get_uint64(&number, extension) == 1 &&
        number > next->number) {
        next->number = number;
    }
    ASN1_INTEGER_free(extension);
    const ASN1_TIME *date = X509_CRL_get0_lastUpdate(former);
    bool good = ASN1_TIME_compare(date, next->date) <= 0 || ASN1_STRING_copy(next->date, date) == 1;
    const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(former);
    for (int i = 0; good && i < sk_X509_REVOKED_num(entries); i++) {
        good = entry_add(next->list, X509_REVOKED_dup(sk_X509_REVOKED_value(entries, i)));
    }
    return good;
}

/* Copies the old file's text to next->text, except for the lists that this authority has signed:
 * their entries go into next->list. Fails if a list cannot be parsed. */
static bool file_inherit(struct successor *next, const char *text)
{
    bool good = true;
    while (good && *text != '\0') {
        BIO *in = NULL;
        X509_CRL *former = NULL;
        if (strncmp(text, LIST_BEGIN, strlen(LIST_BEGIN)) == 0) {
            in = BIO_new_mem_buf(text, -1);
        }
        if (in != NULL) {
            former = PEM_read_bio_X509_CRL(in, NULL, NULL, NULL);
        }
        if (former != NULL && X509_CRL_verify(former, next->authority->key) == 1) {
            good = former_inherit(next, former);
            text += strlen(text) - BIO_ctrl_pending(in);
        } else {
            const int n = (int)strcspn(text, "\n");
            const bool is_damaged = in != NULL && former == NULL;
            good = !is_damaged && BIO_printf(next->text, "%.*s\n", n, text) > 0;
            text += n + (text[n] == '\n');
        }
        X509_CRL_free(former);
        BIO_free(in);
    }
    return good;
}

static bool list_sign(const struct successor *next)
{
    X509 *signer = next->authority->certificate;
    X509_CRL *list = next->list;
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, signer, NULL, NULL, list, 0);
    X509_EXTENSION *key_id =
        X509V3_EXT_nconf_nid(NULL, &context, NID_authority_key_identifier, "keyid,issuer");
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    const bool good =
        key_id != NULL && number != NULL &&
        ASN1_INTEGER_set_uint64(number, next->number + 1) == 1 &&
        X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1 &&
        X509_CRL_set_issuer_name(list, X509_get_subject_name(signer)) == 1 &&
        X509_CRL_set1_lastUpdate(list, next->date) == 1 &&
        X509_CRL_set1_nextUpdate(list, X509_get0_notAfter(signer)) == 1 &&
        X509_CRL_add_ext(list, key_id, -1) == 1 &&
        X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0, X509V3_ADD_DEFAULT) == 1 &&
        X509_CRL_sort(list) == 1 && X509_CRL_sign(list, next->authority->key, NULL) > 0;
    X509_EXTENSION_free(key_id);
    ASN1_INTEGER_free(number);
    return good;
}

static bool entries_add(const struct successor *next, const STACK_OF(X509) * certificates)
{
    for (int i = 0; i < sk_X509_num(certificates); i++) {
        if (!entry_add(next->list, entry_new(sk_X509_value(certificates, i), next->date))) {
            return false;
        }
    }
    return true;
}

static int file_rewrite(const struct certificates_pair_paths *paths, const char *text,
                        const struct issue_key_pair *authority, const STACK_OF(X509) * certificates)
{
    struct successor next = {.authority = authority,
                             .list = X509_CRL_new(),
                             .date = X509_gmtime_adj(NULL, -ISSUE_BACKDATE_S),
                             .text = BIO_new(BIO_s_mem())};
    int code = CLI_FAILED;
    if (next.list != NULL && next.date != NULL && next.text != NULL && file_inherit(&next, text) &&
        entries_add(&next, certificates) && list_sign(&next) &&
        PEM_write_bio_X509_CRL(next.text, next.list) == 1 && BIO_write(next.text, "", 1) == 1) {
        char *written;
        BIO_get_mem_data(next.text, &written);
        code = certificates_pair_replace_certificate(paths, written);
    } else {
        fprintf(stderr, "tierkv: %s: its revocation list cannot be read or extended: %s\n",
                paths->certificate, issue_error_text());
    }
    X509_CRL_free(next.list);
    ASN1_TIME_free(next.date);
    BIO_free(next.text);
    return code;
}

int revoke_certificates(const struct certificates_pair_paths *paths,
                        const struct issue_key_pair *authority, const STACK_OF(X509) * certificates)
{
    char *text = NULL;
    size_t n;
    /* Lock the folder. Otherwise two concurrent commands could lose a revocation. */
    const int lock = file_open(AT_FDCWD, paths->folder, O_RDONLY | O_DIRECTORY, 0);
    if (lock < 0) {
        return cli_report_errno(paths->folder);
    }
    int code;
    if (flock(lock, LOCK_EX) != 0) {
        code = cli_report_errno(paths->folder);
        goto done;
    }
    code = input_file_read(paths->certificate, INPUT_FILE_PEM, &text, &n);
    if (text == NULL) {
        goto done;
    }
    code = file_rewrite(paths, text, authority, certificates);
done:
    free(text);
    close(lock);
    return code;
}
