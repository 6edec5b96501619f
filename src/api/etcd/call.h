/* etcd's requests as calls of the core (kv/kv.h), and their outcomes in etcd's words, whatever form they came
 * in. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_CALL_H
#define TIERKV_API_ETCD_CALL_H

#include "api/etcd/message.h"
#include "front/loop/caller.h"
#include "front/loop/refusal.h"
#include "front/loop/runner.h"

/* Follows runner_open(). */
void etcd_call_open(struct kv_call *call);

/* These begin the work. The requests must last as long as the call. */
void etcd_call_range(struct kv_call *call, const struct kv_range *request,
                     void (*encode)(struct text *text, const struct kv_row *row, bool is_first));
void etcd_call_txn(struct kv_call *call, const struct kv_branch *request);
void etcd_call_compact(struct kv_call *call, int64_t revision);
/* ttl in seconds; id 0: a new one is chosen. */
void etcd_call_lease_grant(struct kv_call *call, int64_t ttl, int64_t id);
void etcd_call_lease_time_to_live(struct kv_call *call, int64_t id, bool keys);

/* The last step of one of etcd's own calls. */
enum kv_step etcd_call_fail(struct kv_call *call, enum etcd_error error);
/* Of a call that is done. */
enum etcd_error etcd_call_error(const struct kv_call *call);
/* If a rule has refused the call: a text that says more than that of its error. */
#define ETCD_REFUSAL_BYTES (REFUSAL_TEXT_BYTES + sizeof("etcdserver: "))
bool etcd_call_refusal(const struct kv_call *call, char ret_text[static ETCD_REFUSAL_BYTES]);
enum etcd_error etcd_call_error_of_replica(int status);
/* After ETCD_NO_IDENTITY and ETCD_INVALID_TOKEN, clients with a password log in and try again. */
enum etcd_error etcd_call_error_of_verdict(struct loop *loop, const struct caller *caller,
                                           enum verdict verdict);

/* The header of an answer, as of that revision. */
struct etcd_header etcd_header_of(struct loop *loop, uint64_t revision);
/* The answer of a grant or a renewal; `is_look`: of LeaseTimeToLive. */
struct etcd_lease_answer etcd_lease_of(const struct kv_call *call, bool is_look);

/* Revisions before this one count as compacted. Any thread. */
uint64_t etcd_call_floor(void);
/* For replica_options.on_compacted. */
void etcd_call_compacted(void *context, uint64_t revision);

#endif
