/* etcd's Auth service, on the users and roles that all APIs share. A permission READ is the rights read and
 * watch; WRITE is write and lock. Part of a call. */
#ifndef TIERKV_API_ETCD_AUTH_H
#define TIERKV_API_ETCD_AUTH_H

#include "api/etcd/call.h"
#include "grants/grants.h"

static inline struct etcd_auth *auth_of(const struct kv_call *call)
{
    return call->context;
}

/* Begins the work. `auth` gets the answer, and must last as long as the call. */
void etcd_call_auth(struct kv_call *call, struct etcd_auth *auth);

/* For auth.c, in auth_change.c: the first step of a request that changes something. */
enum kv_step auth_change_begin(struct kv_call *call);
/* Copies a name. One that no user or role can have becomes empty. */
void auth_name_copy(struct kv_bytes name, char ret_name[static GRANTS_NAME_BYTES_MAX + 1]);

#endif
