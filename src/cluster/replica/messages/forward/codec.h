/* The wire format of forwarded operations and their results. Each is one frame of a batch
 * (transport.h). Integers are little-endian.
 *
 *   request                                   response
 *   u32 size of the command, or 0             u32 status (of REPLICA_ERRORS, positive)
 *   u32 enum request_type                     u32 refused_at
 *   u64 wait_ms, or the id of a lease         u64 index, revision, present
 *   u64 allowed_by                            u32 number of counts
 *   the command                               the counts, u32 each
 *   u64 waited_ms (optional)
 *   u64 contender (optional)
 *
 * A request has `waited_ms` if the operation's wait_ms or contender is not 0, and `contender` if
 * that is not 0.
 *
 * Some responses use the fields differently. Each string in them follows its size, a u32.
 *
 * - Read index: `present` is the fingerprint of the leader's state at that index
 *   (health/agreement.h), or 0.
 * - Lease: ttl_ms and left_ms replace `revision` and `present`. The owner's text and the keys
 *   replace the counts. `refused_at` tells whether there are more keys.
 * - REPLICA_OVER_QUOTA: the counts are followed by u32 cause, u64 retry_after_ms, the rule's name,
 *   the message and the key.
 *
 * A response with an index other than 0 is final. The functions allocate memory, but have no other
 * side effects.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_FORWARD_CODEC_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_FORWARD_CODEC_H

#include "cluster/replica/messages/transport.h"
#include "cluster/replica/replica.h"

/* Whether operations of this type can be forwarded. */
bool forward_is_possible(enum replica_operation_type type);

/* Both functions append a frame to the batch, and return false if out of memory. `wait_ms` is how
 * long a write may still wait for its lock. */
bool forward_request_encode(struct messages_batch *batch, uint64_t number,
                            const struct replica_operation *operation, uint64_t wait_ms);
bool forward_response_encode(struct messages_batch *batch, uint64_t number,
                             struct replica_operation *operation);

/* Decodes a request into `operation`. Returns false if the frame is malformed, or if out of memory.
 * The caller must then still free the operation as usual. */
bool forward_request_decode(const unsigned char *frame, size_t bytes,
                            struct replica_operation *operation);
/* Decodes a response into the status and the results of `operation`. `added` means that this node
 * has put a request id at the front of the command; positions in the results are corrected for it.
 * Returns false if the frame is malformed, or if out of memory. */
bool forward_response_decode(const unsigned char *frame, size_t bytes, bool added,
                             struct replica_operation *operation);

#endif
