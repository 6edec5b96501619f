/* Checks a server's certificates against the revocation lists that libcurl has loaded with the CAs.
 *
 * CURLOPT_CRLFILE cannot do this: it refuses every server whose CA has no list, or an expired one.
 * Here, as on the nodes, a CA needs no list, and the dates of a list do not matter.
 */
#include "client/library/revocation.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>

/* `issuer` is NULL at the top of the chain. Its key tells apart two CAs that have the same name. */
static bool is_revoked(X509_STORE_CTX *check, X509 *certificate, const X509 *issuer)
{
    STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
    bool is_listed = false;
    for (int i = 0; i < sk_X509_CRL_num(lists) && !is_listed; i++) {
        X509_CRL *list = sk_X509_CRL_value(lists, i);
        is_listed = X509_CRL_get0_by_cert(list, NULL, certificate) == 1 &&
                    (issuer == NULL || X509_CRL_verify(list, X509_get0_pubkey(issuer)) == 1);
    }
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return is_listed;
}

static int on_server_certificate(X509_STORE_CTX *check, void *)
{
    if (X509_verify_cert(check) != 1) {
        return 0;
    }
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    bool has_revoked = false;
    ERR_set_mark();
    for (int i = 0; i < sk_X509_num(chain) && !has_revoked; i++) {
        has_revoked = is_revoked(check, sk_X509_value(chain, i), sk_X509_value(chain, i + 1));
    }
    ERR_pop_to_mark();
    if (has_revoked) {
        X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    }
    return !has_revoked;
}

static CURLcode on_tls_context(CURL *, void *tls_context, void *)
{
    SSL_CTX_set_cert_verify_callback(tls_context, on_server_certificate, NULL);
    return CURLE_OK;
}

bool revocation_is_supported(void)
{
    /* A libcurl with several TLS libraries names the unused ones in parentheses. */
    const char *libraries = curl_version_info(CURLVERSION_NOW)->ssl_version;
    return libraries != NULL && strstr(libraries, "OpenSSL") != NULL &&
           strstr(libraries, "(OpenSSL") == NULL;
}

bool revocation_prepare(CURL *curl)
{
    /* A resumed TLS session would skip the check, and so miss a list that is newer than it. */
    return curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, on_tls_context) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L) == CURLE_OK;
}
