/* The path that every write takes through the Raft loop. stage_run() in write.c runs these stages:
 *
 *   repetition   with `only_repeats`: refuses a write whose request id is neither known nor
 *                on its way through the log
 *   version      refuses a command that some member does not know (members/cluster_version.h)
 *   leader       refuses unless this node leads and the cluster has formed (members/forming.h)
 *   lock         queues the write behind others that wait for the same lock (locks.h)
 *   precedence   holds the write while its keys are booked for another (precedence.h)
 *   erasures     refuses an erasure if too many are unfinished (eraser.h)
 *   pace         holds a large delete until the earlier ones are flushed, and the later writes of
 *                its keys behind it (pacer.h)
 *   quota        refuses a write over a quota, and may hold it near a limit (quota/quotas.h)
 *
 * A write that has passed all stages goes into a log entry (batch.h), and result.h delivers its
 * result. stage.h says what a stage may do.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_WRITE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_WRITE_H

#include "cluster/replica/operation.h"

/* Takes over a client's write, which is in OPERATION_ACTIVE, and runs it through the stages. */
void write_take(struct replica *replica, struct replica_operation *write);
/* If the rules that define the quotas have changed, updates the quotas and checks the pending
 * writes against them again. Call it after each applied entry. */
void write_rules_follow(struct replica *replica);
/* Lets the writes that a stage has held back continue if they can. Call it in each iteration of the
 * Raft loop. */
void write_turn(struct replica *replica);
/* Puts the writes that have passed all stages into log entries. Call it in each iteration of the
 * Raft loop, after write_turn(). */
void write_pump(struct replica *replica);
/* Call this when leadership is lost. Writes stop waiting for locks, booked keys and the pace, and
 * instead wait briefly until the next leader is known. */
void write_suspend(struct replica *replica);
/* Fails all writes when the Raft loop ends: those in the log with REPLICA_UNKNOWN, and the others
 * with `status`. */
void write_abandon(struct replica *replica, int status);

#endif
