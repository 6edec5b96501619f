/* The certificates, keys and authorities of both sides, clients and peers, checked to fit together.
 * They do not change once they are read, so any thread may use them. */
#ifndef TIERKV_SECURITY_TLS_MATERIAL_H
#define TIERKV_SECURITY_TLS_MATERIAL_H

#include "security/tls/pem.h"
#include "security/tls/tls.h"
#include "security/tls/verifier.h"

struct material_of_side {
    /* This node's certificate comes first. Empty if this side has no TLS. */
    struct pem_certificates chain;
    EVP_PKEY *key;
    struct pem_certificates authorities; /* Empty if no authority is configured */
    struct verifier verifier;            /* Checks certificates against `authorities` */
    /* `chain` differs from the chain that the node used before these files were read. */
    bool is_new;
};

struct material {
    struct material_of_side sides[TLS_SIDES];
    uint64_t generation; /* Rises with each reload. The owner sets it */
};

/* Reads and checks the files that `options` names. `previous` is the material in use; it is all
 * zeros when the node starts. Returns 0 or -1. Call material_free() also after -1. */
int material_read(const struct tls_side_options options[static TLS_SIDES],
                  const struct material *previous, struct material *ret_material,
                  struct tls_problem *problem);
/* Whether a revocation list names this node's certificate for the side `which`, or an authority of
 * that certificate's chain. */
bool material_is_revoked(const struct material *material, enum tls_side which);
void material_free(struct material *material);

#endif
