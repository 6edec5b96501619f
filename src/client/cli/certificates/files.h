/* The two PEM files of a key pair: FOLDER/NAME.pem and FOLDER/NAME.key.
 *
 * The functions return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_CERTIFICATES_FILES_H
#define TIERKV_CLIENT_CLI_CERTIFICATES_FILES_H

#include "client/cli/certificates/issue.h"

#include <limits.h>

struct pair_paths {
    const char *folder;
    char certificate[PATH_MAX], key[PATH_MAX];
};

int pair_paths_make(const char *folder, const char *name, struct pair_paths *ret_paths);
/* Returns the certificate's path if that file exists, else the key's path if that file exists, else
 * NULL. */
const char *pair_existing(const struct pair_paths *paths);

/* Reads the certificate, and its key if `with_key`. Call key_pair_close() even after a failure. */
int pair_read(const struct pair_paths *paths, bool with_key, struct key_pair *ret_pair);
/* Writes both files durably, and each of them atomically. An existing file is an error unless
 * `replaces` is set. A replaced file keeps its owner and its group permissions. */
int pair_write(const struct pair_paths *paths, const struct key_pair *pair, bool replaces);
/* Replaces only the certificate file, with `text`. Gives the same guarantees as pair_write(). */
int pair_certificate_replace(const struct pair_paths *paths, const char *text);

#endif
