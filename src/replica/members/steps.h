/* The next step of each kind of change. Raft loop. change.c calls them, and change.h has their
 * results. */
#ifndef TIERKV_REPLICA_MEMBERS_STEPS_H
#define TIERKV_REPLICA_MEMBERS_STEPS_H

#include "replica/members/change.h"

struct command_member;
struct replica_join;

/* join.c: joins change->operation->change->join. */
int join_step(struct replica *replica, struct change *change);
/* Gives the member `name` a vote. */
int promotion_step(struct replica *replica, struct change *change, const char *name);
/* Whether all members know observers. Otherwise explains who does not. */
bool observers_known(const struct replica *replica, struct change *change);
bool join_row_equals(const struct replica *replica, const struct command_member *row,
                     const struct replica_join *join);

/* removal.c: removes the member `name`. */
int removal_step(struct replica *replica, struct change *change, const char *name);
/* Removes its server only; the row stays. Never returns 0: the step is done when the server is
 * gone. */
int removal_server_step(struct replica *replica, struct change *change,
                        const struct raft_server *server, const char *name);
/* Makes the member `name` an observer. */
int demotion_step(struct replica *replica, struct change *change, const char *name);

/* handover.c: hands leadership to the voter `name`, or to any voter if it is empty. */
int handover_step(struct replica *replica, struct change *change, const char *name);
/* Hands leadership to a voter that can take writes, and returns its id. 0: there is none now. */
raft_id handover_to_healthy(struct replica *replica);

#endif
