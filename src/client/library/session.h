/* The session of a client that signs in with an ID token (a JWT) from a file. Several clients may
 * share one session, each on its own thread. */
#ifndef TIERKV_CLIENT_LIBRARY_SESSION_H
#define TIERKV_CLIENT_LIBRARY_SESSION_H

#include "tierkv/client.h"

/* The error codes of a call whose ID token is missing in the file, or was found bad by a server. */
#define SESSION_FILE_CODE  "id_token_file"
#define SESSION_TOKEN_CODE "bad_id_token"

struct call;
struct exchange_answer;
struct session;

/* Creates a session that is not signed in yet, and does not read the file. `path` is copied.
 * Returns NULL if out of memory. */
struct session *session_open(const char *path);
/* Returns one more reference to the session. */
struct session *session_share(struct session *session);
/* Releases one reference. The last one frees the session, and zeroes its secrets. `session` may be
 * NULL. */
void session_close(struct session *session);

/* Makes a missing or refused ID token an outage (TIERKV_UNAVAILABLE) even before the first sign-in
 * has succeeded. `session` may be NULL. */
void session_be_patient(struct session *session);

/* Returns `wait_ms`, or less if a client that waits so long would miss the session's renewal.
 * `session` may be NULL. */
uint64_t session_limit_wait(struct session *session, uint64_t wait_ms);

/* Exchanges the ID token for a new session of the client. Returns like call_run(); *ret_answer is
 * the response of POST /login. */
int session_sign_in(struct tierkv_client *client, struct exchange_answer *ret_answer);

/* Whether a node has refused the sign-in of the client's last call, so that the HTTP status says
 * nothing about the call's own request. False for a client without a session. */
bool session_was_refused(const struct tierkv_client *client);

/* Like call_send(), but signs in or renews the session first, and signs in again after a 401. */
int session_send(struct tierkv_client *client, const struct call *call,
                 struct exchange_answer *ret_answer);

#endif
