/* See names.h. */
#include "security/tls/names.h"

#include <openssl/x509v3.h>
#include <string.h>
#include <strings.h>

static void name_add(struct tls_names *names, const unsigned char *name, int n)
{
    if (n > 0 && n < TLS_NAME_BYTES && names->n < TLS_NAMES_MAX &&
        memchr(name, '\0', (size_t)n) == NULL) {
        memcpy(names->names[names->n], name, (size_t)n);
        names->names[names->n++][n] = '\0';
    }
}

/* Of several, the last one is the most specific. */
static void common_name_add(struct tls_names *names, const X509_NAME *subject)
{
    int last = -1;
    for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
        last = at;
    }
    if (last >= 0) {
        unsigned char *text = NULL;
        const int n = ASN1_STRING_to_UTF8(
            &text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
        name_add(names, text, n);
        OPENSSL_free(text);
    }
}

static void alternative_add(struct tls_names *names, const GENERAL_NAME *name)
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

bool names_read(const X509 *certificate, bool as_node, struct tls_names *ret_names)
{
    ret_names->is_node = as_node;
    ret_names->n = 0;
    if (!as_node) {
        common_name_add(ret_names, X509_get_subject_name(certificate));
    }
    GENERAL_NAMES *alternatives = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(alternatives); i++) {
        alternative_add(ret_names, sk_GENERAL_NAME_value(alternatives, i));
    }
    GENERAL_NAMES_free(alternatives);
    return ret_names->n > 0;
}

bool names_contain(const struct tls_names *names, const char *name)
{
    for (size_t i = 0; i < names->n; i++) {
        if (strcmp(names->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}
