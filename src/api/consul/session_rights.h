/* Who may see and end a session. The text of a session ends with the name of the user that has made it, if
 * there is one. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_SESSION_RIGHTS_H
#define TIERKV_API_CONSUL_SESSION_RIGHTS_H

#include "http/caller.h"
#include "http/request.h"
#include "http/text.h"

/* Other leases have other texts. */
bool session_text_is_one(const char *text, size_t n);
/* Writes the end of the texts of this identity's sessions, as a JSON member. Nothing if it has no name. */
void session_owner_write(const struct client_identity *identity, struct text *owner);
bool session_is_owner(const struct text *owner, const char *text, size_t n);
/* Whether the caller may write all keys. It then sees and ends all sessions. */
bool session_is_master(const struct request *request);
/* For another caller, with the result of REPLICA_LEASE_GET. False: the request was answered. */
bool session_may_end(struct request *request, const struct text *owner,
                     const struct replica_lease *lease);

#endif
