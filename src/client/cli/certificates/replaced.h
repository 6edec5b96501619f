/* The certificates that renewals have replaced. They stay valid until their end, so they are kept
 * for a revocation, without their keys: FOLDER/replaced/NAME/SERIAL.pem.
 *
 * The functions return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_CERTIFICATES_REPLACED_H
#define TIERKV_CLIENT_CLI_CERTIFICATES_REPLACED_H

#include "client/cli/certificates/files.h"

/* Stores the certificate durably. `name` is the holder's file name, without its ending. */
int replaced_keep(const char *folder, const char *name, X509 *certificate,
                  char ret_path[static PATH_MAX]);
/* Appends the holder's kept certificates that `signer` has signed to `certificates`. */
int replaced_read(const char *folder, const char *name, EVP_PKEY *signer,
                  STACK_OF(X509) * certificates);

#endif
