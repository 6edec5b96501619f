/* The names in a certificate. Nothing here looks at who has signed it. Any thread. */
#ifndef TIERKV_SECURITY_TLS_NAMES_H
#define TIERKV_SECURITY_TLS_NAMES_H

#include "security/tls/tls.h"

#include <openssl/x509.h>

/* Returns the names in a certificate, which the caller frees. With `as_node`, these are the node
 * names: NAME for each DNS name NAME.node.tierkv. Otherwise they are the common name and the
 * alternative names. Returns NULL if there is no name, or no memory. */
struct tls_names *names_read(const X509 *certificate, bool as_node);

#endif
