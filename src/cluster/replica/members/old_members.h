/* A cluster below CLUSTER_VERSION_OLDEST is upgraded by stopping all its members. An operator who
 * upgrades one node instead gets a refusal, before that node's data changes. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_OLD_MEMBERS_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_OLD_MEMBERS_H

#include "cluster/replica/options.h"

/* Returns whether a member in the log's newest configuration is running an earlier release. If so,
 * `ret_text` names it and the way on. Blocks for about a second for each member that runs or is
 * unreachable. No replica may be running.
 *
 * A member that this misses does no harm, since the replica refuses it (members/cluster_version.h). */
bool old_members_find(const struct replica_options *options, char *ret_text, size_t size);

#endif
