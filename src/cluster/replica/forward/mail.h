/* Requests to one particular member: questions (REPLICA_ASK), and changes of the membership for the leader.
 *
 * Unlike a request of client.h, a letter has no request id. So it is never sent again while its outcome is open.
 * Only members of release 0.3 or later get letters. A reply also reaches a sender that was removed meanwhile.
 *
 * Failure: without a reply a question returns as REPLICA_UNREACHABLE, and a change as REPLICA_UNKNOWN. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_MAIL_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_MAIL_H

#include "cluster/replica/forward/transport.h"

struct replica;
struct replica_operation;

/* Only mail.c writes it. */
struct mail {
    struct letter *letters;  /* Sent by this node */
    uint64_t number;         /* Of the last letter */
    struct inbox *questions; /* See replica_questions() */
    struct inbox *check_questions;
    size_t n_errands; /* Letters of others that this node works on */
    struct forward_batch batch;
};

/* 0, or -1: no memory or descriptors. Call mail_close in either case. */
int mail_open(struct mail *mail);
void mail_close(struct mail *mail);
/* Takes a REPLICA_ASK. */
void mail_ask(struct replica *replica, struct replica_operation *operation);
/* As queue_return(), for a change of the membership. It goes to the leader instead if its requester wants that. */
void mail_change_return(struct replica *replica, struct replica_operation *operation, int status);
/* Frames of the kinds FORWARD_LETTER and FORWARD_REPLY. */
void mail_letter_receive(struct replica *replica, const struct forward_frame *frame);
void mail_reply_receive(struct replica *replica, const struct forward_frame *frame);
/* Once in each turn of the loop. */
void mail_turn(struct replica *replica);
/* Returns all operations, for a node that ends. */
void mail_abandon(struct replica *replica);

#endif
