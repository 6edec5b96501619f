/* Answers the questions that other nodes pass on from their clients: see ask.h. Raft loop. */
#ifndef TIERKV_REPLICA_FORWARD_ANSWER_H
#define TIERKV_REPLICA_FORWARD_ANSWER_H

#include "replica/forward/mail.h"

struct replica;
struct answering;

/* Only answer.c writes it. */
struct answer {
    struct answering *done, **done_end; /* Operations whose answers are to be sent */
    struct mail mail;
};

void answer_open(struct replica *replica);
void answer_close(struct replica *replica);
/* A question of that node. `bytes` is the size of the letter. */
void answer_take(struct replica *replica, raft_id asker, uint64_t run, uint64_t number,
                 const unsigned char *letter, size_t bytes);
/* Once in each turn of the loop: sends the answers. */
void answer_turn(struct replica *replica);

#endif
