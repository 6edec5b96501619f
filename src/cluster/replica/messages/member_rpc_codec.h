/* The wire format of requests to one member (member_rpc.h) and of their replies. Both
 * have the same layout. Integers are little-endian.
 *
 *   u16 type of the operation: see `types` in member_rpc_codec.c
 *   u16 1 for a question about health checks; else 0
 *   u32 status (of REPLICA_ERRORS, positive); only used in a reply
 *   u64 allowed_by
 *
 * The rest depends on the type:
 *
 *   a question or an answer      a change of the membership
 *   u64 size of the message      u64 flags, incarnation, leader_id
 *   the message                  the strings of the change, each with a NUL
 *
 * The functions allocate memory, but have no other side effects.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_MEMBER_RPC_CODEC_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_MEMBER_RPC_CODEC_H

#include "cluster/replica/messages/transport.h"
#include "cluster/replica/operation.h"

/* The coder_function of a struct replica_operation, as a request or a reply. */
void member_rpc_code(struct coder *coder, void *subject);

/* Decodes a request into a zeroed operation. A question becomes a REPLICA_ANSWER. A membership
 * change is stored in `buffer`, which must outlive the operation. Returns false if the frame is
 * malformed, or if out of memory. The operation then owns no memory. */
bool member_rpc_request_decode(const struct messages_frame *frame,
                               struct replica_operation *operation, struct replica_change *buffer);
/* Decodes a reply into the status and the results of `operation`. Returns false, and changes
 * nothing, if the frame is malformed or if out of memory. */
bool member_rpc_reply_decode(const struct messages_frame *frame,
                             struct replica_operation *operation);

#endif
