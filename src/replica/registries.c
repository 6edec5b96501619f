/* Passes the state's services, users and roles on to other threads: see replica.h. */
#include "replica/replica_private.h"

struct naming_registry *replica_naming(const struct replica *replica)
{
    return state_naming(replica->state);
}

struct grants_registry *replica_grants(const struct replica *replica)
{
    return state_grants(replica->state);
}
