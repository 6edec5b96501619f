/* The one way of a write through the Raft loop. stage_run() in write.c lists its stages:
 *
 *   repetition   With `only_repeats`: is its id known, or on its way through the log?
 *   version      Do all members know the command?                      members/cluster_version.h
 *   leader       Does this node lead, and has the cluster formed?       members/forming.h
 *   lock         It may wait behind others for the same lock           locks.h
 *   precedence   It may wait for a contender that has reserved a key   precedence.h
 *   erasures     Are too many unfinished?                              eraser.h
 *   quota        Does it fit? Near a limit it may wait                 quota/quotas.h
 *
 * A write that has passed all of them goes into a log entry (batch.h). result.h lists who sees its result. stage.h says what
 * a stage may do. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_WRITE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_WRITE_H

#include "cluster/replica/operation.h"

/* Takes an active write of a client. */
void write_take(struct replica *replica, struct replica_operation *write);
/* After an entry is applied. If it has changed the rules, the quotas judge the pending writes again. */
void write_rules_follow(struct replica *replica);
/* In each turn of the loop: held writes go on if they can. */
void write_turn(struct replica *replica);
/* Later in each turn: puts the writes that have passed into log entries. */
void write_pump(struct replica *replica);
/* This node does not lead. Writes that waited for a lock or a contender now wait for the next leader's name. */
void write_suspend(struct replica *replica);
/* The loop ends. Returns all writes: those in the log with an unknown outcome, the others with this status. */
void write_abandon(struct replica *replica, int status);

#endif
