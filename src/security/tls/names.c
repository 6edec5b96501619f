/* Extracts the common name and the alternative names from a certificate. */
#include "security/tls/names.h"

#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The state of a pass over the names. The first pass measures them, and the second copies them. */
struct collection {
    bool is_node;
    size_t n, bytes;
    struct tls_names *names; /* NULL in the first pass */
    char *texts;
};

static void name_add(struct collection *names, const unsigned char *name, int n)
{
    if (n <= 0 || n >= TLS_NAME_BYTES || memchr(name, '\0', (size_t)n) != NULL) {
        return;
    }
    if (names->names != NULL) {
        names->names->names[names->n] = memcpy(names->texts + names->bytes, name, (size_t)n);
    }
    names->n++;
    names->bytes += (size_t)n + 1;
}

/* Reads the subject's last common name, which is the most specific one, and returns its length.
 * Call OPENSSL_free() on *ret_text. */
static int common_name_read(const X509_NAME *subject, unsigned char **ret_text)
{
    int last = -1;
    for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
        last = at;
    }
    if (last < 0) {
        return 0;
    }
    return ASN1_STRING_to_UTF8(ret_text,
                               X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
}

static void alternative_add(struct collection *names, const GENERAL_NAME *name)
{
    if (name->type != GEN_DNS &&
        (names->is_node || (name->type != GEN_URI && name->type != GEN_EMAIL))) {
        return;
    }
    const unsigned char *text = ASN1_STRING_get0_data(name->d.ia5);
    const int n = ASN1_STRING_length(name->d.ia5), suffix = (int)strlen(TLS_NODE_SUFFIX);
    if (!names->is_node) {
        name_add(names, text, n);
    } else if (n > suffix &&
               strncasecmp((const char *)text + n - suffix, TLS_NODE_SUFFIX, (size_t)suffix) == 0) {
        name_add(names, text, n - suffix);
    }
}

static void names_collect(struct collection *names, const unsigned char *common, int common_len,
                          const GENERAL_NAMES *alternatives)
{
    name_add(names, common, common_len);
    for (int i = 0; i < sk_GENERAL_NAME_num(alternatives); i++) {
        alternative_add(names, sk_GENERAL_NAME_value(alternatives, i));
    }
}

struct tls_names *names_read(const X509 *certificate, bool as_node)
{
    unsigned char *common = NULL;
    int common_len = 0;
    if (!as_node) {
        common_len = common_name_read(X509_get_subject_name(certificate), &common);
    }
    GENERAL_NAMES *alternatives = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    struct collection size = {.is_node = as_node};
    names_collect(&size, common, common_len, alternatives);
    struct tls_names *names = NULL;
    if (size.n > 0) {
        names = calloc(1, sizeof(*names) + size.n * sizeof(names->names[0]) + size.bytes);
    }
    if (names != NULL) {
        names->is_node = as_node;
        names->n = size.n;
        struct collection copy = {
            .is_node = as_node, .names = names, .texts = (char *)&names->names[size.n]};
        names_collect(&copy, common, common_len, alternatives);
    }
    GENERAL_NAMES_free(alternatives);
    OPENSSL_free(common);
    return names;
}

bool tls_names_have_node(const struct tls_names *names, const char *name)
{
    for (size_t i = 0; names != NULL && names->is_node && i < names->n; i++) {
        if (strcmp(names->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}
