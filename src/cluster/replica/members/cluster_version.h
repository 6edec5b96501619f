/* The cluster version says which commands the cluster may use: see COMMAND_CLUSTER_VERSION. The leader raises it
 * once the running process of each member has said that it knows its commands (releases.h). Then no older release
 * can join. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_CLUSTER_VERSION_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_CLUSTER_VERSION_H

#include <stdbool.h>
#include <stdint.h>

struct replica;
struct replica_operation;

/* The cluster version that this release knows. 0 also if `release` is empty: not known yet. */
unsigned cluster_version_of_release(const char *release);
/* The oldest release that knows this cluster version. */
const char *cluster_version_first_release(unsigned version);
/* Once in each turn of the loop. */
void cluster_version_turn(struct replica *replica);
/* For a leader without other members: raises the cluster version to that of this program at once. */
void cluster_version_raise(struct replica *replica);
/* Whether a node of that release must not join. One of an unknown release may: whoever asks for the join
 * need not know it, and the node tells it later. */
bool cluster_version_refuses(const struct replica *replica, const char *release);
/* The oldest release that may join then. */
const char *cluster_version_release_needed(const struct replica *replica);

/* Leaves out what a write can do without, if a member would not understand it: its signature. */
void cluster_version_adapt(struct replica *replica, struct replica_operation *write);
/* Whether the leader may put this write into the log. 0; REPLICA_TOO_EARLY: a member would not understand
 * it, and would stop. REPLICA_KEY_TOO_EARLY: the same for the length of a key, also on a follower. */
int cluster_version_check(const struct replica *replica, const struct replica_operation *write);

/* Only cluster_version.c writes it. */
struct cluster_version {
    uint64_t proposed_term;
    unsigned proposed;        /* In that term */
    unsigned applied;         /* The state's at the last look */
    unsigned listed;          /* What the rows allowed at the last look */
    uint64_t corrected_round; /* The round of releases.h in which a row was last corrected */
    unsigned told;            /* To on_upgraded */
};

#endif
