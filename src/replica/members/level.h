/* Which commands the cluster may use: see COMMAND_LEVEL. The leader raises the level once all members
 * have a program that knows its commands. Then no older one can join. Raft loop. */
#ifndef TIERKV_REPLICA_MEMBERS_LEVEL_H
#define TIERKV_REPLICA_MEMBERS_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

struct replica;
struct replica_operation;

/* The level that a program of this version knows. 0 also if the version is empty: not known yet. */
unsigned level_of_version(const char *version);
/* Once in each turn of the loop. */
void level_turn(struct replica *replica);
/* For a leader without other members: raises the level to that of this program at once. */
void level_raise(struct replica *replica);
/* Whether a node of that version must not join. One of an unknown version may: whoever asks for the join
 * need not know it, and the node tells it later. */
bool level_refuses(const struct replica *replica, const char *version);
/* The oldest version that may join then. */
const char *level_version_needed(const struct replica *replica);

/* Leaves out what a write can do without, if a member would not understand it: its signature. */
void level_lower(struct replica *replica, struct replica_operation *write);
/* Whether the leader may put this write into the log. 0; REPLICA_TOO_EARLY: a member would not understand
 * it, and would stop. */
int level_check(const struct replica *replica, const struct replica_operation *write);

/* Only level.c writes it. */
struct level {
    uint64_t proposed_term;
    unsigned proposed; /* In that term */
};

#endif
