/* etcd's Auth service, on the users and roles that all APIs share. A permission READ is the rights read and
 * watch; WRITE is write and lock. Part of a call. */
#ifndef TIERKV_API_ETCD_AUTH_H
#define TIERKV_API_ETCD_AUTH_H

#include "api/etcd/call.h"
#include "grants/grants.h"

/* Begins the work, and sets call->auth, which gets the answer. It must last as long as the call. */
void etcd_call_auth(struct call *call, struct etcd_auth *auth);

/* For auth.c, in auth_change.c: the first step of a request that changes something. */
enum step auth_change_begin(struct call *call);
/* Copies a name. One that no user or role can have becomes empty. */
void auth_name_copy(struct etcd_bytes name, char ret_name[static GRANTS_NAME_BYTES_MAX + 1]);

#endif
