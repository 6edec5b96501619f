/* Turns etcd's requests into calls of the key-value core (core/kv/kv.h), and maps their errors to
 * etcd's. Serves both gRPC and the JSON gateway. Runs on the event loop's thread.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core. It runs as a chain
 * of step functions, each of which returns an enum kv_step that says how to continue.
 */
#ifndef TIERKV_API_ETCD_CALL_H
#define TIERKV_API_ETCD_CALL_H

#include "api/etcd/message.h"
#include "front/loop/caller.h"
#include "front/loop/runner.h"
#include "front/rules/refusal.h"

/* Sets the options that all etcd calls share. Call it after runner_open() has initialized the call,
 * and before one of the functions below prepares an operation. */
void etcd_call_open(struct kv_call *call);

/* Each of these functions prepares the call, which the caller then runs. */
void etcd_call_compact(struct kv_call *call, int64_t revision);
/* Grants a lease for `ttl` seconds. If `id` is 0, the server chooses one. */
void etcd_call_lease_grant(struct kv_call *call, int64_t ttl, int64_t id);

/* Fails the call with an etcd error. A step function returns this function's result. */
enum kv_step etcd_call_fail(struct kv_call *call, enum etcd_error error);
/* Returns the etcd error of a finished call, or ETCD_OK. */
enum etcd_error etcd_call_error(const struct kv_call *call);
/* An administrator can set rules for key prefixes, such as a value format or a quota. If the call
 * has failed because its write violates such a rule, etcd_call_refusal() puts a detailed message
 * into `ret_text`, and returns true. */
#define ETCD_REFUSAL_BYTES (REFUSAL_TEXT_BYTES + sizeof("etcdserver: "))
bool etcd_call_refusal(const struct kv_call *call, char ret_text[static ETCD_REFUSAL_BYTES]);
enum etcd_error etcd_call_error_of_replica(int status);
/* Maps the result of a permission check to an etcd error. After ETCD_NO_IDENTITY or
 * ETCD_INVALID_TOKEN, clients that have a password log in and retry. */
enum etcd_error etcd_call_error_of_verdict(struct loop *loop, const struct caller *caller,
                                           enum grants_verdict verdict);

/* Returns etcd's ResponseHeader for this node, with the given revision. */
struct etcd_header etcd_header_of(struct loop *loop, uint64_t revision);
/* Returns the response to LeaseGrant or LeaseKeepAlive, or to LeaseTimeToLive if `is_look` is set.
 */
struct etcd_lease_answer etcd_lease_of(const struct kv_call *call, bool is_look);

/* Returns the revision of the last etcd compaction. Earlier revisions count as compacted. Safe on
 * any thread. */
uint64_t etcd_call_floor(void);
/* Records the revision of a compaction. This is the callback for replica_options.on_compacted. */
void etcd_call_compacted(void *context, uint64_t revision);

#endif
