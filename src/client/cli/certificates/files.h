/* The two PEM files of a key pair: FOLDER/NAME.pem and FOLDER/NAME.key.
 *
 * The functions return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_CERTIFICATES_FILES_H
#define TIERKV_CLIENT_CLI_CERTIFICATES_FILES_H

#include "client/cli/certificates/issue.h"

#include <limits.h>

struct certificates_pair_paths {
    const char *folder;
    char certificate[PATH_MAX], key[PATH_MAX];
};

int certificates_pair_paths_make(const char *folder, const char *name,
                                 struct certificates_pair_paths *ret_paths);
/* Returns the certificate's path if that file exists, else the key's path if that file exists, else
 * NULL. */
const char *certificates_pair_existing(const struct certificates_pair_paths *paths);

/* Reads the certificate, and its key if `with_key`. Call issue_key_pair_close() even after a
 * failure. */
int certificates_pair_read(const struct certificates_pair_paths *paths, bool with_key,
                           struct issue_key_pair *ret_pair);
/* Writes both files durably, and each of them atomically. An existing file is an error unless
 * `replaces` is set. A replaced file keeps its owner and its group permissions. A pair
 * without a key has only one file. */
int certificates_pair_write(const struct certificates_pair_paths *paths,
                            const struct issue_key_pair *pair, bool replaces);
/* Replaces only the certificate file, with `text`. Gives the same guarantees as
 * certificates_pair_write(). */
int certificates_pair_replace_certificate(const struct certificates_pair_paths *paths,
                                          const char *text);

#endif
