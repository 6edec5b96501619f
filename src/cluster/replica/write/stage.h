/* The common interface of the stages: the checks that a write passes before it enters the log.
 * write.h describes the whole path.
 *
 * A stage takes a write in OPERATION_ACTIVE, and returns STAGE_PASS, STAGE_HOLD, or a REPLICA_ code
 * that refuses the write. It calls no other stage. A write that it has held leaves through
 * stage_end(). Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_STAGE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_STAGE_H

#include "cluster/replica/queue.h"

#include <raft.h>

/* The stages, in the order in which a write passes them. */
enum write_stage {
    WRITE_REPETITION,
    WRITE_VERSION,
    WRITE_LEADER,
    WRITE_LOCK,
    WRITE_PRECEDENCE,
    WRITE_ERASURES,
    WRITE_PACE,
    WRITE_QUOTA,
    WRITE_STAGES
};

#define STAGE_PASS 0
#define STAGE_HOLD 1 /* The write is in a queue of the stage */

/* Acts on the `answer` that `stage` has given for a write. A REPLICA_ code fails the write, and
 * STAGE_HOLD does nothing. After STAGE_PASS, the write continues with the next stage, within this
 * iteration of the loop and before any write that arrives later. */
void stage_end(struct replica *replica, struct replica_operation *write, enum write_stage stage,
               int answer);

/* Puts a write in OPERATION_ACTIVE on the write path after the stage WRITE_PRECEDENCE, so that it
 * waits neither for a lock nor for keys booked for another write. Used for the replica's own
 * writes, and for writes that the state machine has postponed to a later entry. */
void write_requeue(struct replica *replica, struct replica_operation *write);
/* Proposes a command of the replica itself; nobody receives the result. Takes ownership of
 * `command`, which is from malloc, or NULL if memory ran out. Returns the lowest log index that the
 * command can get, or 0 if it was dropped. */
raft_index write_own(struct replica *replica, void *command, size_t bytes);

#endif
