/* Asks for the saved result of a request id, for a request that cannot build its command.
 *
 * An earlier request with the same id may have succeeded, so reporting "nothing was changed" could be
 * wrong. The call therefore submits a recall (replica_recall_new()).
 */
#ifndef TIERKV_CORE_KV_SAVED_RESULT_H
#define TIERKV_CORE_KV_SAVED_RESULT_H

#include "core/kv/call.h"

/* Starts the lookup if a call with a request id has failed on damaged data. Use it after
 * KV_STEP_DONE. Returns true if the call now has further steps. Its recall has `only_repeats` set:
 *
 * - No result is saved: the call fails with KV_TIERS and TIERS_CORRUPT, as it would without an id.
 *   Nothing is added to the log.
 * - A refusal is saved: the lookup is repeated with the id of the request's next attempt (see
 *   replica_operation_id_add()).
 * - A success is saved: the call fails with REPLICA_FORGOTTEN, and call->recalled is the revision
 *   of that write. An API whose response needs only the revision can still report success.
 */
bool kv_saved_result_look_up(struct kv_call *call);
/* Notes that no result is saved, and ends a recall or fails with TIERS_CORRUPT. Use this step when a
 * write with `only_repeats` returns REPLICA_DAMAGED. */
enum kv_step kv_saved_result_missed(struct kv_call *call);

/* For a call that has confirmed its state, and whose command depends on that state: continues with
 * `then`. call->recalled is the revision that an earlier request with the same id has written, or 0. */
enum kv_step kv_saved_result_recall(struct kv_call *call, kv_resume *then);

/* Continues a failed call that has a request id: gets the saved result, or else gives the id up.
 *
 * - A success is saved: the call succeeds, and call->revision is the revision of that write.
 * - A refusal is saved: the call fails with KV_REFUSED and call->written, as after kv_write().
 * - Nothing is saved: the id is *given up*. That is saved as a refusal, so no other attempt with this
 *   id can still succeed.
 */
void kv_saved_result_settle(struct kv_call *call);
/* Returns whether the call was refused because this or an earlier attempt has given the id up. Such a
 * refusal names a guard that `write` does not have. */
bool kv_saved_result_is_given_up(const struct kv_call *call, const struct kv_write *write);

#endif
