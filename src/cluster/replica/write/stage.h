/* What the stages of a write have in common. write.h describes the whole path.
 *
 * A stage takes an active write and answers STAGE_PASS, STAGE_HOLD or a REPLICA_ code that refuses it. It calls no other
 * stage. A write that it has held leaves through stage_end(). Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_STAGE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_STAGE_H

#include "cluster/replica/queue.h"

#include <raft.h>

/* In their order. */
enum write_stage {
    WRITE_REPETITION,
    WRITE_VERSION,
    WRITE_LEADER,
    WRITE_LOCK,
    WRITE_PRECEDENCE,
    WRITE_ERASURES,
    WRITE_QUOTA,
    WRITE_STAGES
};

#define STAGE_PASS 0
#define STAGE_HOLD 1 /* The write is in a queue of the stage */

/* Carries out the answer of that stage. After STAGE_PASS the write goes on with the next one, within this turn of the loop
 * and before any write that arrives later. */
void stage_end(struct replica *replica, struct replica_operation *write, enum write_stage stage,
               int answer);

/* Proposes an active write that has no turn to wait for: one of the replica itself, or one that its entry has postponed. */
void write_requeue(struct replica *replica, struct replica_operation *write);
/* Proposes a command of the replica itself; nobody receives the result. Takes ownership of `command` (from malloc; NULL: out
 * of memory). Returns the first log index that it can get; 0: it was dropped. */
raft_index write_own(struct replica *replica, void *command, size_t bytes);

#endif
