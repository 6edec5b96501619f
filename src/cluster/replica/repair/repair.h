/* Repairs this node's damaged values (tiers/repair.h) with the copies of other members, and gives them its own.
 *
 * A question names a key and the digest of its record, and asks for a part of the value: message.h. ask.c makes
 * the attempts, serve.c answers, and lookup.c reads for both. A repair needs no leader and no log entry, because
 * the digest proves a copy. Below COMMAND_VERSION_OF_REPAIR nobody is asked. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_REPAIR_REPAIR_H
#define TIERKV_CLUSTER_REPLICA_REPAIR_REPAIR_H

#include "cluster/replica/forward/transport.h"

struct repair;
struct replica;
struct replica_status;

/* NULL: out of memory. */
struct repair *repair_new(struct replica *replica);
/* After the loop has ended. Accepts NULL. */
void repair_free(struct repair *repair);

/* Once the loop's handles are open. From now on readers wait for this node's attempts. */
void repair_start(struct repair *repair);
/* Ends all attempts and answers, for good. */
void repair_abandon(struct repair *repair);
/* The same, and closes its handle of the loop. */
void repair_close(struct repair *repair);

/* A frame of the kind FORWARD_VALUE_WANTED or FORWARD_VALUE. */
void repair_receive(struct replica *replica, const struct forward_frame *frame);
/* In each turn of the loop, and with each housekeeping. */
void repair_turn(struct repair *repair);
void repair_tick(struct repair *repair);
void repair_status(const struct repair *repair, struct replica_status *status);

#endif
