/* The names in a certificate. Nothing here looks at who has signed it. Any thread. */
#ifndef TIERKV_SECURITY_TLS_NAMES_H
#define TIERKV_SECURITY_TLS_NAMES_H

#include "security/tls/tls.h"

#include <openssl/x509.h>

/* The names that tls.h describes for a node, or for a client. The caller frees them. NULL: there is no name, or no
 * memory. */
struct tls_names *names_read(const X509 *certificate, bool as_node);

#endif
