/* Damage keeps a request from making its command. But an earlier request with its id may have come before the damage, so
 * "nothing was changed" could be false. The call then asks for the saved result of its id, by a write with `only_repeats`.
 *
 *   the id has          the call ends with
 *   no result           KV_TIERS and TIERS_CORRUPT, as without an id. Nothing gets into the log
 *   a refusal           the same for the next id: see replica_operation_id_add()
 *   a success           REPLICA_FORGOTTEN. call->recalled is its revision, for an answer that needs no more */
#ifndef TIERKV_CORE_KV_RECALL_H
#define TIERKV_CORE_KV_RECALL_H

#include "core/kv/call.h"

/* After KV_STEP_DONE. True: the call has an id and has met damage, and now has further steps. */
bool kv_recall(struct kv_call *call);
/* The step that follows REPLICA_DAMAGED, for any write with `only_repeats`. */
enum kv_step kv_recall_missed(struct kv_call *call);

#endif
