/* The names in a certificate. Nothing here looks at who has signed it. Any thread. */
#ifndef TIERKV_SECURITY_TLS_NAMES_H
#define TIERKV_SECURITY_TLS_NAMES_H

#include "security/tls/tls.h"

#include <openssl/x509.h>

/* Returns the certificate's node names if `as_node` is set, and otherwise all its names; see struct
 * tls_names. The caller frees them. Returns NULL if there is no name, or no memory. */
struct tls_names *names_read(const X509 *certificate, bool as_node);

#endif
