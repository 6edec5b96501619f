/* Which release each member runs at this moment. Its row cannot tell: a node may have gone back to an earlier
 * release, which does not correct the row.
 *
 * So the leader asks the running process: FORWARD_RELEASE_WANTED, with the number of a round. FORWARD_RELEASE
 * has the same number, and the release as text. A release before 0.4 rejects the question as an outdated
 * message of Raft, and that is its answer. A round lasts one election timeout, and its answers end with it.
 *
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_RELEASES_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_RELEASES_H

#include "state/machine/state.h"

#include "cluster/replica/forward/transport.h"

#include <raft.h>

struct replica;

/* Only releases.c writes it. */
struct releases {
    uint64_t round, until_ms;
    size_t n_asked;
    struct release_asked {
        raft_id id;
        char release[COMMAND_VERSION_BYTES_MAX + 1]; /* Empty: no answer yet */
    } asked[STATE_MEMBERS_MAX];
};

/* For a leader. The member's answer in this round, valid until the next call. NULL: there is none yet. Asks
 * once in each round. For a release before 0.4, the answer is the oldest one that could be a member. */
const char *releases_ask(struct replica *replica, raft_id id);
/* Ends the round. */
void releases_forget(struct releases *releases);
/* Frames of the kinds FORWARD_RELEASE_WANTED and FORWARD_RELEASE. */
void releases_question_receive(struct replica *replica, const struct forward_frame *frame);
void releases_answer_receive(struct replica *replica, const struct forward_frame *frame);
/* That member has rejected a question, since its release does not know the kind. */
void releases_rejected(struct replica *replica, raft_id by);

#endif
