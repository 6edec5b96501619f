/* Applies the log to a damaged index before its salvage. Main thread; blocks.
 *
 * A salvage makes lost keys look absent or new, so a replayed condition could get another result than its client was
 * told. On the damaged index state/machine/doubts.h holds. */
#ifndef TIERKV_NODE_REPLAY_H
#define TIERKV_NODE_REPLAY_H

#include "node/node.h"

enum replay_result {
    REPLAY_FAILED = -1, /* Not by damage of the state. The log has the cause */
    REPLAY_DONE,        /* The index durably has all that the log had */
    REPLAY_STUCK,       /* Damage keeps it from getting there */
    REPLAY_STOPPED      /* A signal has asked the node to stop */
};

/* For a node that is salvaging. Opens engine and replica, and closes them again. Leaves no finding. */
enum replay_result replay_run(struct node *node);

#endif
