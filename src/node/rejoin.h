/* The setting `rejoin`, for a node whose data is of no use: one of its two disks is empty, or the cluster has found
 * the data to be an old copy. The node gives its place up, and deletes the rest. It then joins as an empty one.
 *
 * The order keeps acknowledged writes safe. Once the removal is committed, a quorum of the other voters has every
 * entry before it. Until then nothing is deleted, and neither is a cold directory that is not this member's.
 * The node stays a member if it could not use both directories afterwards, or if they are plainly too small.
 * Main thread, before the data directory opens. */
#ifndef TIERKV_NODE_REJOIN_H
#define TIERKV_NODE_REJOIN_H

#include "node/membership_probe.h"
#include "node/node_client.h"
#include "runtime/settings/config.h"

/* During a resync: asks the leader once whether the node was removed, so that no member would send it a state. Without
 * the setting it counts as a member. */
enum membership_type rejoin_ask(const struct config *config, struct node_client *node_client);
/* Why the data is of no use. NULL without the setting, and if the data is whole, absent, unreadable now, or kept for the
 * operator because it differs from the cluster's. */
const char *rejoin_loss(const struct config *config);
/* Whether the disks would hold a state of that size, once both directories are emptied. 0, also if a disk cannot tell, or
 * -1 with the reason. */
int rejoin_room_check(const struct config *config, uint64_t warm_bytes, uint64_t cold_bytes,
                      char *ret_reason, size_t size);
/* Leaves and deletes for that reason, unless the data comes back meanwhile. 0, or -1 with one sentence. */
int rejoin_run(const struct config *config, struct node_client *node_client, const char *loss,
               char *error_text, size_t error_text_size);

#endif
