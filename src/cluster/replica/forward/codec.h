/* Operations and their results as frames of a batch. Integers are little-endian.
 *
 *   request                                   response
 *   u32 size of the command, or 0             u32 status (of REPLICA_ERRORS, positive)
 *   u32 what is asked: enum request_type      u32 refused_at
 *   u64 wait_ms, or the id of a lease         u64 index, revision, present
 *   u64 allowed_by                            u32 number of counts; counts, u32 each
 *   command
 *   u64 waited_ms, if it waits or contends. Optional: 0.2.0 neither writes nor reads it
 *   u64 contender, if it is one. Optional: releases before 0.4 neither write nor read it
 *
 * With a read index, `present` is the fingerprint of the leader's state at that index (health/agreement.h), or 0.
 *
 * About a lease, the response has ttl_ms and left_ms in the places of revision and present, and in place of
 * the counts the owner's text and the keys. Before each of these stands its size, u32. refused_at tells
 * whether there are more keys.
 *
 * With REPLICA_OVER_QUOTA the counts are followed by the refusal: u32 cause, u64 retry_after_ms, and in the same way
 * the rule's name, the message and the key. That status, and a request for a dry run, need cluster version 3.
 *
 * A response with an index is final. Pure except for memory. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_CODEC_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_CODEC_H

#include "cluster/replica/forward/transport.h"
#include "cluster/replica/replica.h"

/* Whether operations of this type can be passed on. */
bool forward_is_possible(enum replica_operation_type type);

/* These write a frame into the batch. `wait_ms`: how long a write may wait for its lock. False: out of
 * memory. */
bool forward_request_encode(struct forward_batch *batch, uint64_t number,
                            const struct replica_operation *operation, uint64_t wait_ms);
bool forward_response_encode(struct forward_batch *batch, uint64_t number,
                             const struct replica_operation *operation);

/* Makes the operation that is asked for. False: the frame is damaged, or memory is short. The
 * operation is then to be freed as usual. */
bool forward_request_decode(const unsigned char *frame, size_t bytes,
                            struct replica_operation *operation);
/* Sets the results of the operation, with its status. `added`: the command began with an operation that
 * its requester does not know of. False: as above. */
bool forward_response_decode(const unsigned char *frame, size_t bytes, bool added,
                             struct replica_operation *operation);

#endif
