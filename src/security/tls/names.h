/* The names in a certificate. Nothing here looks at who has signed it. Any thread. */
#ifndef TIERKV_SECURITY_TLS_NAMES_H
#define TIERKV_SECURITY_TLS_NAMES_H

#include "security/tls/tls.h"

#include <openssl/x509.h>

/* Fills `ret_names` as tls.h says for a node, or for a client. Returns whether there is a name. */
bool names_read(const X509 *certificate, bool as_node, struct tls_names *ret_names);
bool names_contain(const struct tls_names *names, const char *name);

#endif
