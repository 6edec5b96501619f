/* Checks certificates against a file of authorities and revocation lists. Any thread may use a
 * verifier. The check is that of `openssl verify -crl_check_all`, with three differences:
 *
 * - An authority whose issuer is not in the file is trusted like a root.
 * - An authority need not have a revocation list.
 * - An authority's newest revocation list applies even if it has expired or is not valid yet.
 */
#ifndef TIERKV_SECURITY_TLS_VERIFIER_H
#define TIERKV_SECURITY_TLS_VERIFIER_H

#include "security/tls/pem.h"

#include <stdint.h>

/* The trusted authorities. A zeroed verifier trusts nobody. */
struct verifier {
    X509_STORE *store; /* The topmost authority of each chain, and the revocation lists */
    /* The other authorities, which are trusted only while their own chain verifies. */
    STACK_OF(X509) * intermediates;
};

/* These two build a verifier from a file, or copy one. Both return false if memory runs out. Call
 * verifier_close() in any case. */
bool verifier_open(const struct pem_certificates *file, struct verifier *ret_verifier);
bool verifier_copy(const struct verifier *verifier, struct verifier *ret_copy);
void verifier_close(struct verifier *verifier);

/* Verifies a certificate, with `others` as untrusted intermediates. Returns X509_V_OK or an
 * X509_V_ERR code. *ret_until_s gets the Unix time at which the first certificate of the chain
 * expires. */
int verifier_check(const struct verifier *verifier, X509 *certificate, STACK_OF(X509) * others,
                   const X509_VERIFY_PARAM *demands, int64_t *ret_until_s);

#endif
