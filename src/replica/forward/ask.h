/* Operations that this node passes on to the leader, because their requester does not follow
 * redirects (replica_operation.forward). Raft loop. */
#ifndef TIERKV_REPLICA_FORWARD_ASK_H
#define TIERKV_REPLICA_FORWARD_ASK_H

#include "replica/forward/mail.h"

struct replica;
struct replica_operation;
struct question;

struct questions {
    struct question *first, **end;
};

/* Only ask.c writes it. */
struct ask {
    struct questions waiting;  /* To be sent */
    struct questions asked;    /* Sent; the oldest first */
    struct questions answered; /* Until this node has applied their index */
    uint64_t number;           /* Of the last question */
    raft_id leader;            /* Who was last asked, and in which term */
    raft_term term;
    uint64_t again_ms;  /* When to ask again after the leader could not answer */
    uint64_t looked_ms; /* When questions were last looked through for late ones */
    struct mail mail;
};

void ask_open(struct replica *replica);
void ask_close(struct replica *replica);
/* Takes an operation that needs the leader and returned with this status. False: it cannot be passed
 * on, and the status is final. */
bool ask_take(struct replica *replica, struct replica_operation *operation, int status);
/* Once in each turn of the loop: sends questions and returns what is done. */
void ask_turn(struct replica *replica);
/* An answer of the leader. `bytes` is the size of the letter. */
void ask_answered(struct replica *replica, uint64_t number, const unsigned char *letter,
                  size_t bytes);
/* Returns all operations, for a node that ends. */
void ask_abandon(struct replica *replica, int status);

#endif
