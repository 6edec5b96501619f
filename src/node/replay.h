/* Applies the Raft log to the warm tier's damaged index. This is done before a "salvage", a repair
 * that drops the unreadable keys from the index. Blocks; main thread only.
 *
 * After a salvage, the dropped keys look absent or new. A conditional write that is replayed then
 * could get another result than its client was told. Before the salvage, such keys are still known
 * to be unreadable, and state/machine/replay_doubts.h decides how to apply writes that depend on
 * them.
 */
#ifndef TIERKV_NODE_REPLAY_H
#define TIERKV_NODE_REPLAY_H

#include "node/node.h"

enum replay_result {
    /* The replay failed for a reason other than a damaged state. The cause has been logged. */
    REPLAY_FAILED = -1,
    REPLAY_DONE,   /* All log entries are applied and flushed to the index */
    REPLAY_STUCK,  /* Damage prevents the replay from reaching the end of the log */
    REPLAY_STOPPED /* A signal has asked the node to stop */
};

/* Opens the engine and the replica, applies the log, and closes both again. The node must be in the
 * state NODE_SALVAGING. node->damage is clear afterwards. */
enum replay_result replay_run(struct node *node);

#endif
