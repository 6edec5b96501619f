/* Finds out which release each member runs at this moment. The member table cannot tell: a node may
 * have gone back to an earlier release, which does not correct its row.
 *
 * So the leader asks the running process with MESSAGES_RELEASE_WANTED, which carries the number of a
 * round. The answer, MESSAGES_RELEASE, has the same number and the release as a string. A round lasts one election timeout, and then its answers are discarded.
 *
 * Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_RELEASES_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_RELEASES_H

#include "state/machine/state.h"

#include "cluster/replica/messages/transport.h"

#include <raft.h>

struct replica;

/* The current round and its answers. Only releases.c writes it. */
struct releases {
    uint64_t round, until_ms;
    size_t n_asked;
    struct release_asked {
        raft_id id;
        char release[COMMAND_VERSION_BYTES_MAX + 1]; /* Empty: no answer yet */
    } asked[STATE_MEMBERS_MAX];
};

/* Returns the release that the member `id` has reported in this round, or NULL if it has not
 * answered yet. Sends the request once in each round. The string is valid until the next call. Call it only on
 * the leader. */
const char *releases_ask(struct replica *replica, raft_id id);
/* Ends the current round, so that releases_ask() asks all members again. */
void releases_forget(struct releases *releases);
/* Answers a MESSAGES_RELEASE_WANTED frame with this node's release. */
void releases_question_receive(struct replica *replica, const struct messages_frame *frame);
/* Stores the release from a MESSAGES_RELEASE frame, if the frame belongs to the current round. */
void releases_answer_receive(struct replica *replica, const struct messages_frame *frame);

#endif
