/* Who may see, renew and end a session. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_SESSION_RIGHTS_H
#define TIERKV_API_CONSUL_SESSION_RIGHTS_H

#include "http/request.h"

/* Other leases have other texts. */
bool session_text_is_one(const char *text, size_t n);
/* Whether the caller may write all keys. It then sees, renews and ends all sessions. */
bool session_is_master(const struct request *request);
/* For another caller, with the result of REPLICA_LEASE_GET. False: the request was answered. */
bool session_may_use(struct request *request, const struct replica_lease *lease);

#endif
