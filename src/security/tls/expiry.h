/* When certificates expire. Times are seconds of Unix time. Any thread. */
#ifndef TIERKV_SECURITY_TLS_EXPIRY_H
#define TIERKV_SECURITY_TLS_EXPIRY_H

#include "security/tls/pem.h"

#include <stdint.h>

/* Returns the earliest expiry of the certificates. */
int64_t expiry_first_s(const STACK_OF(X509) * certificates);
/* Returns 0 if the certificate is valid at `now_s`, or else -1 with `problem` set. */
int expiry_check(const X509 *certificate, const char *path, int64_t now_s,
                 struct tls_problem *problem);
/* Logs a warning if one of the certificates is in its last 30 days, and in the last third of its
 * life. Returns whether it did. */
bool expiry_warn(const STACK_OF(X509) * certificates, const char *path, int64_t now_s);

#endif
