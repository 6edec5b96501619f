/* Sets libcurl's TLS options, and turns TLS errors into advice for the user. libcurl has one code
 * for many TLS errors, so they are told apart by OpenSSL's phrases in the error text. With another
 * TLS library, the user gets that library's text. */
#include "client/library/handshake.h"

#include "base/ca_certificates.h"
#include "client/library/revocation.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool handshake_trust_system(CURL *curl)
{
    char *built_in = NULL;
    (void)curl_easy_getinfo(curl, CURLINFO_CAINFO, &built_in);
    const struct ca_certificates authorities = ca_certificates_of_system(built_in);
    /* Only lack of memory counts as a failure, since some TLS libraries do not support
     * CURLOPT_CAPATH. */
    return curl_easy_setopt(curl, CURLOPT_CAINFO, authorities.file) != CURLE_OUT_OF_MEMORY &&
           (authorities.folder == NULL ||
            curl_easy_setopt(curl, CURLOPT_CAPATH, authorities.folder) != CURLE_OUT_OF_MEMORY);
}

static bool trust_prepare(CURL *curl, const struct credentials *credentials)
{
    bool good = true;
    if (credentials->authorities != NULL) {
        struct curl_blob blob = {credentials->authorities, strlen(credentials->authorities),
                                 CURL_BLOB_NOCOPY};
        good = curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK;
    } else if (credentials->authority != NULL) {
        good = curl_easy_setopt(curl, CURLOPT_CAINFO, credentials->authority) == CURLE_OK;
    } else {
        return handshake_trust_system(curl);
    }
    /* Clear the default CA directory, or the system's CAs would be trusted too. The result is
     * ignored, since some TLS libraries do not support this option. */
    if (!credentials->trusts_system) {
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
#if LIBCURL_VERSION_NUM >= 0x075700
    /* Do not cache the CA file, because it may be replaced while the client runs. */
    curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
    return good && revocation_prepare(curl);
}

bool handshake_prepare(CURL *curl, const struct credentials *credentials)
{
    bool good = trust_prepare(curl, credentials);
    good &= curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) == CURLE_OK;
    if (credentials->certificate != NULL) {
        good &= curl_easy_setopt(curl, CURLOPT_SSLCERT, credentials->certificate) == CURLE_OK;
        good &= curl_easy_setopt(curl, CURLOPT_SSLKEY, credentials->key) == CURLE_OK;
        /* Set an empty passphrase, so that OpenSSL does not prompt for one on the terminal. */
        good &= curl_easy_setopt(curl, CURLOPT_KEYPASSWD, "") == CURLE_OK;
        /* Disable session resumption: a resumed session would keep the identity of a certificate
         * that was replaced. */
        good &= curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L) == CURLE_OK;
    }
    return good;
}

#define OTHER_HOST                                                                                 \
    "this host is not among those of the server's certificate; use one that is, or add it: "       \
    "tierkv certificates node NAME HOST... --renew"
#define OTHER_AUTHORITY                                                                            \
    "the server's certificate is from an unknown authority; name the cluster's authority, such "   \
    "as its ca.pem"

/* Maps phrases in OpenSSL's error text to advice. The first match wins. An "alert" is an error that
 * the server has sent. */
static const struct {
    const char *words, *meaning;
} meanings[] = {
    {"alert unknown ca", "the server does not know the authority of the client's certificate; use "
                         "one from the cluster's authority"},
    {"alert certificate expired", "the client's certificate has expired; renew it"},
    {"alert certificate revoked", "the client's certificate was revoked; get a new one"},
    {"alert certificate required", "the server needs a client certificate; name one"},
    {"alert unsupported certificate",
     "the client's certificate is not meant for clients; use one with the usage clientAuth"},
    {"alert bad certificate", "the server refuses the client's certificate; check the clocks, and "
                              "use one from the cluster's authority"},
    {"alert decrypt error", "the server cannot verify the client's certificate; use one from the "
                            "cluster's authority"},
    {"alert protocol version", "the server knows neither TLS 1.2 nor 1.3"},
    {"alert handshake failure", "the server refuses the handshake; see its log"},
    {"certificate revoked", "the server's certificate was revoked; give the node a new one: tierkv "
                            "certificates node NAME --renew"},
    {"certificate has expired",
     "the server's certificate has expired; renew it, or correct this machine's clock"},
    {"certificate is not yet valid",
     "the server's certificate is not valid yet; correct this machine's clock"},
    {"subject name", OTHER_HOST},
    {"local issuer", OTHER_AUTHORITY},
    {"self-signed", OTHER_AUTHORITY},
    {"self signed", OTHER_AUTHORITY},
    {"certificate signature failure", OTHER_AUTHORITY},
};

/* If the CA file, certificate or key is unreadable, writes a message into `ret_text` and returns
 * true. */
static bool unreadable_explain(const struct credentials *credentials, char *ret_text, size_t size)
{
    const char *const kinds[] = {"authority", "certificate", "key"};
    const char *const paths[] = {credentials->authority, credentials->certificate,
                                 credentials->key};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        if (paths[i] != NULL && access(paths[i], R_OK) != 0) {
            snprintf(ret_text, size, "the %s %s cannot be read: %m", kinds[i], paths[i]);
            return true;
        }
    }
    return false;
}

static void files_explain(CURLcode code, const char *detail, const struct credentials *credentials,
                          char *ret_text, size_t size)
{
    if (unreadable_explain(credentials, ret_text, size)) {
        return;
    }
    if (code == CURLE_SSL_CACERT_BADFILE && credentials->authority != NULL) {
        snprintf(ret_text, size, "the authority %s is no file of certificates in the format PEM",
                 credentials->authority);
    } else if (code == CURLE_SSL_CACERT_BADFILE || credentials->certificate == NULL) {
        snprintf(ret_text, size, "the authorities cannot be read: %s", detail);
    } else {
        snprintf(ret_text, size,
                 "the certificate %s and %s%s must belong together, in the format PEM and without "
                 "a passphrase",
                 credentials->certificate, credentials->key != NULL ? "the key " : "a key in it",
                 credentials->key != NULL ? credentials->key : "");
    }
}

enum handshake_fault handshake_judge(CURLcode code, const char *detail,
                                     const struct credentials *credentials, char *ret_text,
                                     size_t size)
{
    if (code == CURLE_SSL_CERTPROBLEM || code == CURLE_SSL_CACERT_BADFILE) {
        files_explain(code, detail, credentials, ret_text, size);
        return HANDSHAKE_FAILED;
    }
    if (code == CURLE_SSL_CONNECT_ERROR && (strstr(detail, "wrong version number") != NULL ||
                                            strstr(detail, "packet length too long") != NULL)) {
        snprintf(ret_text, size,
                 "this port does not speak TLS; write http:// before the endpoint, or give the "
                 "node a certificate");
        return HANDSHAKE_PLAIN;
    }
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++) {
        if (strstr(detail, meanings[i].words) != NULL) {
            snprintf(ret_text, size, "%s", meanings[i].meaning);
            return HANDSHAKE_FAILED;
        }
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION) {
        snprintf(ret_text, size, "the server's certificate is not acceptable: %s", detail);
        return HANDSHAKE_FAILED;
    }
    return HANDSHAKE_NO_FAULT;
}
