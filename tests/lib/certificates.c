/* See certificates.h. */
#include "lib/certificates.h"

#include "lib/test.h"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <string.h>

#define HOUR_S 3600L
#define YEAR_S (HOUR_S * 24 * 365)

struct signer {
    X509 *certificate;
    EVP_PKEY *key;
};

struct certificate_files certificates_files(const char *folder, const char *file)
{
    struct certificate_files files;
    snprintf(files.certificate, sizeof(files.certificate), "%s/%s.pem", folder, file);
    snprintf(files.key, sizeof(files.key), "%s/%s.key", folder, file);
    return files;
}

static BIO *file_open(const char *path, const char *mode)
{
    BIO *file = BIO_new_file(path, mode);
    if (file == NULL) {
        fail_msg("cannot open %s", path);
    }
    return file;
}

static struct signer signer_read(const char *folder, const char *name)
{
    const struct certificate_files files = certificates_files(folder, name);
    BIO *certificate = file_open(files.certificate, "r"), *key = file_open(files.key, "r");
    const struct signer signer = {PEM_read_bio_X509(certificate, NULL, NULL, NULL),
                                  PEM_read_bio_PrivateKey(key, NULL, NULL, NULL)};
    assert_true(signer.certificate != NULL && signer.key != NULL);
    BIO_free(certificate);
    BIO_free(key);
    return signer;
}

static void signer_free(struct signer signer)
{
    X509_free(signer.certificate);
    EVP_PKEY_free(signer.key);
}

static const EVP_MD *digest_for(const EVP_PKEY *key)
{
    return EVP_PKEY_is_a(key, "ED25519") ? NULL : EVP_sha256();
}

static EVP_PKEY *key_make(const char *type)
{
    if (type == NULL || strcmp(type, "EC") == 0) {
        return EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    }
    if (strncmp(type, "RSA", 3) == 0) {
        return EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)(type[3] != '\0' ? 1024 : 2048));
    }
    return EVP_PKEY_Q_keygen(NULL, NULL, type);
}

static void extension_add(X509 *certificate, X509 *issuer, int kind, const char *value)
{
    if (value == NULL) {
        return;
    }
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    assert_non_null(extension);
    assert_true(X509_add_ext(certificate, extension, -1));
    X509_EXTENSION_free(extension);
}

static void extensions_add(X509 *certificate, X509 *issuer, struct certificate_options options)
{
    const bool is_authority = options.kind == CERTIFICATE_AUTHORITY;
    char of_node[256];
    snprintf(of_node, sizeof(of_node), "DNS:%s.node.tierkv,DNS:localhost,IP:127.0.0.1",
             options.name);
    if (options.kind == CERTIFICATE_NODE && options.alternatives == NULL) {
        options.alternatives = of_node;
    }
    if (!is_authority && options.usages == NULL) {
        options.usages = options.kind == CERTIFICATE_NODE ? "serverAuth,clientAuth" : "clientAuth";
    }
    extension_add(certificate, issuer, NID_basic_constraints,
                  is_authority ? "critical,CA:TRUE" : "critical,CA:FALSE");
    extension_add(certificate, issuer, NID_key_usage,
                  is_authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
    extension_add(certificate, issuer, NID_subject_key_identifier, "hash");
    extension_add(certificate, issuer, NID_authority_key_identifier, "keyid:always");
    extension_add(certificate, issuer, NID_ext_key_usage, options.usages);
    extension_add(certificate, issuer, NID_subject_alt_name, options.alternatives);
}

static struct signer unsigned_make(const struct certificate_options *options)
{
    const struct signer made = {X509_new(), key_make(options->key_type)};
    uint64_t serial;
    assert_true(made.certificate != NULL && made.key != NULL);
    assert_int_equal(RAND_bytes((unsigned char *)&serial, sizeof(serial)), 1);
    X509_set_version(made.certificate, X509_VERSION_3);
    ASN1_INTEGER_set_uint64(X509_get_serialNumber(made.certificate), serial | 1);
    /* The usual one is also valid on a node whose clock is weeks behind. */
    X509_gmtime_adj(X509_getm_notBefore(made.certificate), options->from_s != 0 ? options->from_s
                                                           : options->until_s != 0
                                                               ? -HOUR_S
                                                               : -HOUR_S * 24 * 30);
    X509_gmtime_adj(X509_getm_notAfter(made.certificate),
                    options->until_s != 0 ? options->until_s : YEAR_S);
    assert_true(X509_NAME_add_entry_by_txt(X509_get_subject_name(made.certificate), "CN",
                                           MBSTRING_UTF8, (const unsigned char *)options->name, -1,
                                           -1, 0));
    X509_set_pubkey(made.certificate, made.key);
    return made;
}

struct certificate_files certificates_make(const char *folder, struct certificate_options options)
{
    const bool signs_itself = options.kind == CERTIFICATE_AUTHORITY && options.authority == NULL;
    const struct signer made = unsigned_make(&options);
    const struct signer signer =
        signs_itself ? made
                     : signer_read(folder, options.authority != NULL ? options.authority : "ca");
    X509_set_issuer_name(made.certificate, X509_get_subject_name(signer.certificate));
    extensions_add(made.certificate, signer.certificate, options);
    assert_true(X509_sign(made.certificate, signer.key, digest_for(signer.key)) > 0);

    const struct certificate_files files =
        certificates_files(folder, options.file != NULL ? options.file : options.name);
    BIO *certificate = file_open(files.certificate, "w"), *key = file_open(files.key, "w");
    assert_true(PEM_write_bio_X509(certificate, made.certificate));
    assert_true(PEM_write_bio_PrivateKey(key, made.key, NULL, NULL, 0, NULL, NULL));
    BIO_free(certificate);
    BIO_free(key);
    if (!signs_itself) {
        signer_free(signer);
    }
    signer_free(made);
    return files;
}

struct certificate_files certificates_authority(const char *folder, const char *name)
{
    return certificates_make(
        folder, (struct certificate_options){.kind = CERTIFICATE_AUTHORITY, .name = name});
}

struct certificate_files certificates_node(const char *folder, const char *name)
{
    return certificates_make(folder,
                             (struct certificate_options){.kind = CERTIFICATE_NODE, .name = name});
}

struct certificate_files certificates_client(const char *folder, const char *name)
{
    return certificates_make(folder, (struct certificate_options){.name = name});
}

void certificates_revoke(const char *folder, const char *authority, const char *file)
{
    certificates_revoke_at(folder, authority, file, -HOUR_S, YEAR_S);
}

void certificates_revoke_at(const char *folder, const char *authority, const char *file,
                            long from_s, long until_s)
{
    const struct signer signer = signer_read(folder, authority),
                        revoked = signer_read(folder, file);
    X509_CRL *list = X509_CRL_new();
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_TIME *time = X509_gmtime_adj(NULL, from_s);
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked.certificate));
    X509_REVOKED_set_revocationDate(entry, time);
    X509_CRL_set_version(list, X509_CRL_VERSION_2);
    X509_CRL_set_issuer_name(list, X509_get_subject_name(signer.certificate));
    X509_CRL_set1_lastUpdate(list, time);
    X509_CRL_set1_nextUpdate(list, X509_gmtime_adj(time, until_s));
    X509_CRL_add0_revoked(list, entry);
    assert_true(X509_CRL_sign(list, signer.key, digest_for(signer.key)) > 0);

    BIO *out = file_open(certificates_files(folder, authority).certificate, "a");
    assert_true(PEM_write_bio_X509_CRL(out, list));
    BIO_free(out);
    ASN1_TIME_free(time);
    X509_CRL_free(list);
    signer_free(revoked);
    signer_free(signer);
}
