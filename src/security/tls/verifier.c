/* Verifies certificates against a file of authorities and revocation lists.
 *
 * OpenSSL ends a chain at the first certificate that is in its trust store, and checks nothing
 * above it. So the store gets only the topmost authority of each chain. Of several revocation lists
 * OpenSSL prefers one that has not expired, so the store gets only the newest.
 */
#include "security/tls/verifier.h"

#include "security/tls/expiry.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

/* ---- Revocation lists ---- */

static const ASN1_OCTET_STRING *extension_of(const X509_CRL *list, int kind)
{
    const int at = X509_CRL_get_ext_by_NID(list, kind, -1);
    return at >= 0 ? X509_EXTENSION_get_data(X509_CRL_get_ext(list, at)) : NULL;
}

static bool extensions_are_equal(const X509_CRL *a, const X509_CRL *b, int kind)
{
    const ASN1_OCTET_STRING *of_a = extension_of(a, kind), *of_b = extension_of(b, kind);
    return of_a != NULL && of_b != NULL ? ASN1_OCTET_STRING_cmp(of_a, of_b) == 0 : of_a == of_b;
}

/* Whether two revocation lists name different signing keys. An authority may keep its name when it
 * gets a new key. */
static bool keys_differ(const X509_CRL *a, const X509_CRL *b)
{
    AUTHORITY_KEYID *of_a = X509_CRL_get_ext_d2i(a, NID_authority_key_identifier, NULL, NULL);
    AUTHORITY_KEYID *of_b = X509_CRL_get_ext_d2i(b, NID_authority_key_identifier, NULL, NULL);
    const bool differ = of_a != NULL && of_b != NULL && of_a->keyid != NULL &&
                        of_b->keyid != NULL && ASN1_OCTET_STRING_cmp(of_a->keyid, of_b->keyid) != 0;
    AUTHORITY_KEYID_free(of_a);
    AUTHORITY_KEYID_free(of_b);
    return differ;
}

/* Whether revocation list `a` is newer than `b`. Dates have whole seconds. Within one second the
 * CRL number decides, and then the number of revoked certificates. */
static bool is_newer(X509_CRL *a, X509_CRL *b)
{
    int order = ASN1_TIME_compare(X509_CRL_get0_lastUpdate(a), X509_CRL_get0_lastUpdate(b));
    ASN1_INTEGER *of_a = X509_CRL_get_ext_d2i(a, NID_crl_number, NULL, NULL);
    ASN1_INTEGER *of_b = X509_CRL_get_ext_d2i(b, NID_crl_number, NULL, NULL);
    if (order == 0 && of_a != NULL && of_b != NULL) {
        order = ASN1_INTEGER_cmp(of_a, of_b);
    }
    ASN1_INTEGER_free(of_a);
    ASN1_INTEGER_free(of_b);
    return order != 0 ? order > 0
                      : sk_X509_REVOKED_num(X509_CRL_get_REVOKED(a)) >
                            sk_X509_REVOKED_num(X509_CRL_get_REVOKED(b));
}

static bool is_superseded(X509_CRL *list, const STACK_OF(X509_CRL) * lists)
{
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        X509_CRL *other = sk_X509_CRL_value(lists, i);
        if (X509_CRL_cmp(other, list) == 0 && !keys_differ(other, list) &&
            extensions_are_equal(other, list, NID_issuing_distribution_point) &&
            extensions_are_equal(other, list, NID_delta_crl) && is_newer(other, list)) {
            return true;
        }
    }
    return false;
}

static int on_error(int ok, X509_STORE_CTX *check)
{
    const int error = X509_STORE_CTX_get_error(check);
    if (ok || error == X509_V_ERR_UNABLE_TO_GET_CRL || error == X509_V_ERR_CRL_HAS_EXPIRED ||
        error == X509_V_ERR_CRL_NOT_YET_VALID) {
        return 1;
    }
    /* Tolerate an unverifiable revocation list at the top of the chain, if its issuer is not in the
     * file. OpenSSL tries such a list with the wrong key, that of the top certificate. */
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    const int depth = X509_STORE_CTX_get_error_depth(check);
    return (error == X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER ||
            error == X509_V_ERR_CRL_SIGNATURE_FAILURE ||
            error == X509_V_ERR_KEYUSAGE_NO_CRL_SIGN) &&
           depth == sk_X509_num(chain) - 1 && X509_self_signed(sk_X509_value(chain, depth), 0) != 1;
}

/* ---- Authorities ---- */

static bool is_signed_by(X509 *certificate, X509 *issuer)
{
    return X509_check_issued(issuer, certificate) == X509_V_OK &&
           X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
}

static bool is_top(X509 *certificate, const STACK_OF(X509) * all)
{
    if (X509_self_signed(certificate, 0) == 1) {
        return true;
    }
    for (int i = 0; i < sk_X509_num(all); i++) {
        if (is_signed_by(certificate, sk_X509_value(all, i))) {
            return false;
        }
    }
    return true;
}

bool verifier_open(const struct pem_certificates *file, struct verifier *ret_verifier)
{
    *ret_verifier = (struct verifier){X509_STORE_new(), sk_X509_new_null()};
    X509_STORE *store = ret_verifier->store;
    unsigned long flags = X509_V_FLAG_PARTIAL_CHAIN;
    bool ok = store != NULL && ret_verifier->intermediates != NULL;
    ERR_set_mark();
    for (int i = 0; ok && i < sk_X509_num(file->certificates); i++) {
        X509 *authority = sk_X509_value(file->certificates, i);
        if (is_top(authority, file->certificates)) {
            ok = X509_STORE_add_cert(store, authority) == 1;
        } else {
            ok = X509_add_cert(ret_verifier->intermediates, authority, X509_ADD_FLAG_UP_REF) == 1;
        }
    }
    for (int i = 0; ok && i < sk_X509_CRL_num(file->revocations); i++) {
        X509_CRL *list = sk_X509_CRL_value(file->revocations, i);
        ok = is_superseded(list, file->revocations) || X509_STORE_add_crl(store, list) == 1;
        flags |= X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL;
    }
    ERR_pop_to_mark();
    if (ok) {
        X509_STORE_set_verify_cb(store, on_error);
    }
    return ok && X509_STORE_set_flags(store, flags) == 1;
}

bool verifier_copy(const struct verifier *verifier, struct verifier *ret_copy)
{
    *ret_copy = (struct verifier){0};
    if (verifier->store == NULL) {
        return true;
    }
    ret_copy->store = X509_STORE_up_ref(verifier->store) == 1 ? verifier->store : NULL;
    ret_copy->intermediates = X509_chain_up_ref(verifier->intermediates);
    return ret_copy->store != NULL && ret_copy->intermediates != NULL;
}

void verifier_close(struct verifier *verifier)
{
    X509_STORE_free(verifier->store);
    sk_X509_pop_free(verifier->intermediates, X509_free);
    *verifier = (struct verifier){0};
}

int verifier_check(const struct verifier *verifier, X509 *certificate, STACK_OF(X509) * others,
                   const X509_VERIFY_PARAM *demands, int64_t *ret_until_s)
{
    if (verifier->store == NULL) {
        return X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
    }
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    STACK_OF(X509) *links = sk_X509_dup(verifier->intermediates);
    int result = X509_V_ERR_OUT_OF_MEM;
    ERR_set_mark();
    if (check != NULL && links != NULL &&
        X509_add_certs(links, others, X509_ADD_FLAG_DEFAULT) == 1 &&
        X509_STORE_CTX_init(check, verifier->store, certificate, links) == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check), demands) == 1) {
        if (X509_verify_cert(check) == 1) {
            *ret_until_s = expiry_first_s(X509_STORE_CTX_get0_chain(check));
            result = X509_V_OK;
        } else {
            const int error = X509_STORE_CTX_get_error(check);
            result = error != X509_V_OK ? error : X509_V_ERR_UNSPECIFIED;
        }
    }
    ERR_pop_to_mark();
    X509_STORE_CTX_free(check);
    sk_X509_free(links);
    return result;
}
