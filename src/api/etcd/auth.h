/* etcd's Auth service, built on the users and roles that all APIs share. etcd's permission READ
 * maps to the rights read and watch, and WRITE to write and lock.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core.
 */
#ifndef TIERKV_API_ETCD_AUTH_H
#define TIERKV_API_ETCD_AUTH_H

#include "api/etcd/call.h"

/* Prepares the call to run the request in `auth`, which also receives the result. `auth` must live
 * as long as the call. */
void etcd_call_auth(struct kv_call *call, struct etcd_auth *auth);

#endif
