/* What the files of both sides contain, checked to fit together. It does not change once it is read, so that
 * any thread may use it. */
#ifndef TIERKV_SECURITY_TLS_MATERIAL_H
#define TIERKV_SECURITY_TLS_MATERIAL_H

#include "security/tls/pem.h"
#include "security/tls/tls.h"

#include <stdint.h>

struct side_material {
    struct pem_certificates chain; /* This node's certificate first. NULLs if the side is off */
    EVP_PKEY *key;
    struct pem_certificates authorities; /* NULLs if there are none */
    X509_STORE *store;                   /* The same, for OpenSSL's check */
};

struct material {
    struct side_material sides[TLS_SIDES];
};

/* `previous` is the material in use, or NULL. Returns 0 or -1. Call material_free() also after -1. */
int material_read(const struct tls_side_options options[static TLS_SIDES],
                  const struct material *previous, struct material *ret_material,
                  struct tls_problem *problem);
void material_free(struct material *material);

/* Checks that an authority of `store` has signed the certificate, with the help of `others`. Returns
 * X509_V_OK or the cause. *ret_until_s: the Unix time at which the first certificate of the chain expires. */
int material_verify(X509_STORE *store, X509 *certificate, STACK_OF(X509) * others,
                    const X509_VERIFY_PARAM *demands, int64_t *ret_until_s);

#endif
