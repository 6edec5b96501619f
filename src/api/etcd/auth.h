/* etcd's Auth service, on the users and roles that all APIs share. A permission READ is the rights read and
 * watch; WRITE is write and lock. Part of a call. */
#ifndef TIERKV_API_ETCD_AUTH_H
#define TIERKV_API_ETCD_AUTH_H

#include "api/etcd/call.h"

/* Begins the work. `auth` gets the answer, and must last as long as the call. */
void etcd_call_auth(struct kv_call *call, struct etcd_auth *auth);

#endif
