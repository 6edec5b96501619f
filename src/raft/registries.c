/* Passes the state's services on to other threads: see replica.h. */
#include "raft/replica_private.h"

struct naming_registry *replica_naming(const struct replica *replica)
{
    return state_naming(replica->state);
}
