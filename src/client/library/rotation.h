/* Supports credential files that are replaced while a client runs: in place, by rename, or behind a
 * symbolic link.
 *
 * The token or password is read before each call. libcurl reads the TLS files for each new
 * connection. A working connection is kept, because a new certificate may be written before its
 * key. Runs on the client's thread.
 */
#ifndef TIERKV_CLIENT_LIBRARY_ROTATION_H
#define TIERKV_CLIENT_LIBRARY_ROTATION_H

#include "tierkv/client.h"

/* Options and state for reloading credentials. Unused fields are zero. The strings are borrowed. */
struct rotation {
    const char *secret_path; /* File with the token, or with the password of `user`; or NULL */
    const char *user;
    /* Callback that reads the secret. It returns a string from malloc, or NULL if the file is
     * unusable now. */
    char *(*secret_load)(const char *path, bool is_token);
    /* If the credentials stop working, wait for new ones up to the client's timeout. */
    bool is_patient;
    bool has_worked; /* A call has succeeded since the last failed wait for new credentials */
    /* Hash of the TLS files' metadata, taken before the current connections were opened. */
    uint64_t tls_stamp;
};

/* Sets the options, and records the current state of the TLS files. Call it before the first
 * connection. */
void rotation_begin(struct tierkv_client *client, struct rotation rotation);
/* Reloads the token or password from its file. Returns true if it has changed. */
bool rotation_refresh(struct tierkv_client *client);
/* Returns true if a call with the result `status` should be retried, because its credentials failed
 * and new ones are now loaded. May wait for new ones until `until_ms`, by clock_now_ms(). */
bool rotation_mends(struct tierkv_client *client, int status, uint64_t until_ms);

#endif
