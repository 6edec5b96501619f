/* Maintains the certificate revocation list (CRL) of a certificate authority (CA). The list is
 * stored in the same PEM file as the CA's certificate, because the nodes read it from there. */
#ifndef TIERKV_CLIENT_CLI_CERTIFICATES_REVOKE_H
#define TIERKV_CLIENT_CLI_CERTIFICATES_REVOKE_H

#include "client/cli/certificates/files.h"

/* Adds the certificates to the revocation list, unless they are already listed. `paths` names the
 * authority's files. Prints any error, and returns an exit code. */
int revoke_certificates(const struct certificates_pair_paths *paths,
                        const struct issue_key_pair *authority,
                        const STACK_OF(X509) * certificates);

#endif
