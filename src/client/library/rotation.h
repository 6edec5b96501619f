/* Credentials whose files are replaced while a client runs: in place, by rename, or behind a symbolic link.
 *
 * The secret is read before each call. libcurl reads the files of TLS for each new connection. A connection that
 * works is kept, because a new certificate may still lack its key. Runs on the client's thread. */
#ifndef TIERKV_CLIENT_LIBRARY_ROTATION_H
#define TIERKV_CLIENT_LIBRARY_ROTATION_H

#include "tierkv/client.h"

#include <stdbool.h>

/* Begins as zeros. The texts are borrowed. */
struct rotation {
    const char *secret_path; /* Of the token, or of the password of `user`; NULL: none */
    const char *user;
    /* Returns a text from malloc, or NULL if the file is unusable now. */
    char *(*secret_load)(const char *path, bool is_token);
    bool is_patient;    /* Credentials that stop working are awaited, for the client's time limit */
    bool has_worked;    /* Since the last wait in vain */
    uint64_t tls_stamp; /* Of the files, when no older connection was left */
};

/* Call it before the first connection. */
void rotation_begin(struct tierkv_client *client, struct rotation rotation);
/* Takes the present secret. True: it is another one. */
bool rotation_refresh(struct tierkv_client *client);
/* Takes the result of a call. True: its credentials have failed and were replaced, so the call is worth another
 * try. It may wait for them until that time of exchange_now_ms(). */
bool rotation_mends(struct tierkv_client *client, int status, uint64_t until_ms);

#endif
