/* Letters and replies of mail.h as frames. Both have one layout. Integers are little-endian.
 *
 *   u16 what is asked: see `types` in mail_codec.c
 *   u16 1 for a question about health checks, which release 0.3 drops; else 0
 *   u32 status (of REPLICA_ERRORS, positive); only a reply has one
 *   u64 allowed_by
 *
 *   then of a question or an answer      of a change
 *   u64 size                             u64 flags, incarnation, leader_id
 *   the bytes                            its texts, each with a NUL
 *
 * Pure except for memory. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_MAIL_CODEC_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_MAIL_CODEC_H

#include "cluster/replica/forward/transport.h"
#include "cluster/replica/operation.h"

/* Writes a frame into the batch. False: out of memory. */
bool mail_encode(struct forward_batch *batch, uint64_t number,
                 const struct replica_operation *operation);

/* Fills an operation of zeros: a REPLICA_ANSWER, or a change that borrows `room`. False: the frame is damaged, or
 * memory is short. The operation then owns nothing. */
bool mail_letter_decode(const struct raft_buffer *frame, struct replica_operation *operation,
                        struct replica_change *room);
/* Sets the results of the operation, with its status. False: as above, and nothing was changed. */
bool mail_reply_decode(const struct raft_buffer *frame, struct replica_operation *operation);

#endif
