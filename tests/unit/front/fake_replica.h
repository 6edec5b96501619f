/* What src/front/http sees of a replica, without Raft: a role and results that a test sets, writes that
 * go straight to real tiers, and operations that are held back until the test lets them go. Stands
 * in for replica.c and status.c at link time; operations are made by the real operation.c.
 */
#ifndef TIERKV_TESTS_FAKE_REPLICA_H
#define TIERKV_TESTS_FAKE_REPLICA_H

#include "cluster/replica/replica.h"

/* The leader of term 7 at first, with one member. The tiers are borrowed. */
struct replica *fake_replica_new(struct tiers *tiers);
/* Nothing may be held. */
void fake_replica_free(struct replica *replica);

/* `leader`: the leader's client address, or "" if none is known. */
void fake_replica_become(struct replica *replica, enum replica_role role, const char *leader);
/* How long ago a leader was heard; after fake_replica_become(). */
void fake_replica_age(struct replica *replica, uint64_t ms);
/* Sets the result of replica_is_leaving(). */
void fake_replica_leave(struct replica *replica, bool is_leaving);
/* Results of the operations to come: when they are admitted, and when they come back. 0: they are
 * carried out. */
void fake_replica_answer(struct replica *replica, int admitted, int status);
/* Finds the versions for REPLICA_HISTORY operations from now on. */
void fake_replica_history(struct replica *replica, void (*find)(struct replica_history *history));
/* From now on operations stay away. */
void fake_replica_hold(struct replica *replica);
/* Waits until `n` are held. Fails the test if it takes too long. */
void fake_replica_wait_held(struct replica *replica, size_t n);
size_t fake_replica_held(struct replica *replica);
/* Carries out those that are held, and all to come. */
void fake_replica_release(struct replica *replica);
/* Carries out those that are held, and holds those to come. */
void fake_replica_step(struct replica *replica);
/* Calls fake_replica_release() as soon as somebody reads the whole status, as for the state's age. */
void fake_replica_release_when_viewed(struct replica *replica);

#endif
