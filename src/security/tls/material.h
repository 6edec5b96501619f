/* What the files of both sides contain, checked to fit together. It does not change once it is read, so that
 * any thread may use it. */
#ifndef TIERKV_SECURITY_TLS_MATERIAL_H
#define TIERKV_SECURITY_TLS_MATERIAL_H

#include "security/tls/pem.h"
#include "security/tls/tls.h"
#include "security/tls/verifier.h"

struct side_material {
    struct pem_certificates chain; /* This node's certificate first. NULLs if the side is off */
    EVP_PKEY *key;
    struct pem_certificates authorities; /* NULLs if there are none */
    struct verifier verifier;            /* Of these authorities */
    bool is_new; /* The chain differs from the one that was in use when it was read */
};

struct material {
    struct side_material sides[TLS_SIDES];
};

/* `previous` is the material in use, or has only zeros. Returns 0 or -1. Call material_free() also after -1. */
int material_read(const struct tls_side_options options[static TLS_SIDES],
                  const struct material *previous, struct material *ret_material,
                  struct tls_problem *problem);
/* Whether a list revokes this node's certificate for that side, or an authority of its chain. */
bool material_is_revoked(const struct material *material, enum tls_side which);
void material_free(struct material *material);

#endif
