/* Repairs this node's damaged values (tiers/repair.h) with copies from other members, and serves
 * this node's copies to them.
 *
 * A request names a key and the digest (hash) of its record, and asks for a part of the value: see
 * message.h. ask.c sends the requests, serve.c answers them, and lookup.c reads local values for
 * both. A repair needs no leader and no log entry, because the digest proves that a copy is right.
 * Runs on the Raft
 * loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_REPAIR_REPAIR_H
#define TIERKV_CLUSTER_REPLICA_REPAIR_REPAIR_H

#include "cluster/replica/messages/transport.h"

struct repair;
struct replica;
struct replica_status;

/* Allocates the state for repairs. Returns NULL if memory runs out. */
struct repair *repair_new(struct replica *replica);
/* Frees `repair`, which may be NULL. Call it after the Raft loop has ended. */
void repair_free(struct repair *repair);

/* Starts taking damaged values from the engine. From then on, readers of a damaged value wait for
 * its repair. Call it once the loop's handles are open. */
void repair_start(struct repair *repair);
/* Permanently stops repairing values and answering other members. */
void repair_abandon(struct repair *repair);
/* Calls repair_abandon(), and closes this module's reader and libuv handle. */
void repair_close(struct repair *repair);

/* Handles a MESSAGES_VALUE_WANTED or MESSAGES_VALUE frame. */
void repair_receive(struct replica *replica, const struct messages_frame *frame);
/* Advances this node's repairs and its answers to other members, and sends the resulting frames.
 * Call it in each iteration of the Raft loop. */
void repair_turn(struct repair *repair);
/* Refills the rate limits and checks the timeouts. Call it every REPLICA_HOUSEKEEPING_MS. */
void repair_tick(struct repair *repair);
void repair_status(const struct repair *repair, struct replica_status *status);

#endif
