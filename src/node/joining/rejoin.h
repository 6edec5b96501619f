/* Implements the setting `rejoin`, for a node whose data is unusable: one of its two disks is
 * empty, or the cluster has found the data to be an old copy. The node leaves the cluster, deletes
 * its remaining data, and joins again as an empty node.
 *
 * This order keeps acknowledged writes safe. Once the removal is committed, a quorum of the other
 * voters has every earlier entry. Nothing is deleted before that. A cold directory of another
 * member is never deleted. The node stays a member if it could not use both directories afterwards,
 * or if they are clearly too small.
 *
 * The rejoin runs on the main thread, before the data directory is opened.
 */
#ifndef TIERKV_NODE_JOINING_REJOIN_H
#define TIERKV_NODE_JOINING_REJOIN_H

#include "node/joining/membership_probe.h"
#include "node/joining/node_client.h"
#include "runtime/settings/config.h"

/* Asks the leader once whether this node is still a member. A node that waits for a fresh copy of
 * the data needs to know, because no member sends data to a removed node. Without the setting
 * `rejoin`, returns MEMBERSHIP_MEMBER and does not ask. */
enum membership_type rejoin_ask(const struct config *config, struct node_client *node_client);
/* Returns why the node's data is unusable, or NULL if the node should not rejoin. The result is
 * NULL if `rejoin` is not set, or if the data is complete, absent or currently unreadable. It is
 * also NULL if the state differs from the cluster's, because the operator must look at such data.
 */
const char *rejoin_loss(const struct config *config);
/* Checks that the disks can hold `warm_bytes` and `cold_bytes` of data once the data directory and
 * the cold directory are emptied. A disk whose free space is unknown passes. Returns 0, or -1 with
 * ret_reason. */
int rejoin_room_check(const struct config *config, uint64_t warm_bytes, uint64_t cold_bytes,
                      char *ret_reason, size_t size);
/* Leaves the cluster and deletes the node's data, unless the data becomes usable meanwhile. `loss`
 * is the reason, for messages. Returns 0, or -1 with error_text. */
int rejoin_run(const struct config *config, struct node_client *node_client, const char *loss,
               char *error_text, size_t error_text_size);

#endif
