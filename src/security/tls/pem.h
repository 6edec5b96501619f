/* Reads certificates, revocation lists and keys from PEM files. Any thread. */
#ifndef TIERKV_SECURITY_TLS_PEM_H
#define TIERKV_SECURITY_TLS_PEM_H

#include <openssl/x509.h>

#define TLS_PROBLEM_BYTES 1024

/* One sentence that names a file and what is wrong with it. */
struct tls_problem {
    char text[TLS_PROBLEM_BYTES];
};

/* Writes "PATH: CAUSE", and empties OpenSSL's queue of errors. Returns -1. */
int tls_problem_set(struct tls_problem *problem, const char *path, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

struct pem_certificates {
    STACK_OF(X509) * certificates; /* The file's certificates in their order; at least one */
    STACK_OF(X509_CRL) * revocations;
};

/* These two read the certificates and revocation lists of a file, or its private key. Both skip
 * blocks of other kinds, and return 0 or -1. Call pem_certificates_free() also after -1. */
int pem_certificates_read(const char *path, struct pem_certificates *ret_file,
                          struct tls_problem *problem);
int pem_key_read(const char *path, EVP_PKEY **ret_key, struct tls_problem *problem);
void pem_certificates_free(struct pem_certificates *file);

#endif
