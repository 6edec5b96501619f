/* The leader asks the other voters to run a check that fails on its own machine. Their side is witness.h.
 *
 * One voter that reaches the service decides. Otherwise the inquiry fails when no vote is left to wait for. Nobody
 * waits for a voter that is silent, too old, or lacks the check for some seconds. Once a majority has failed, the
 * others get two more seconds. Only the voter that reached the service last time gets the check's whole timeout.
 *
 * Each voter has at most one question at a time, with a bounded number of inquiries. The others wait in the order
 * of their opening. Half of the room is for urgent ones, so checks that have long been critical delay no news.
 * The checker's thread. */
#ifndef TIERKV_CORE_CHECKS_INQUIRY_H
#define TIERKV_CORE_CHECKS_INQUIRY_H

#include "core/checks/witness.h"

enum inquiry_verdict {
    INQUIRY_PENDING,
    INQUIRY_REACHED, /* See `result`, `cause` and `voter` */
    INQUIRY_FAILED,  /* Nobody has reached the service. See `n_failures` */
};

/* About one check; part of its owner. Begins as zeros. */
struct inquiry {
    const struct naming_item *check; /* NULL: it is closed */
    enum naming_status result;       /* The best of the voters */
    char *cause;                     /* Of that result; may be NULL */
    size_t n_failures;               /* Of other voters */
    uint64_t voter;                  /* The Raft id of the last who has reached it. It stays */

    struct inquiry *previous, *next;
    json_int_t ticket;
    uint64_t opened_ms, majority_ms;
    struct {
        uint8_t vote; /* enum witness_vote */
        uint8_t n_unknown;
    } seats[REPLICA_MEMBERS_MAX];
};

/* The owner sets the first two members; the rest begins as zeros. */
struct inquiries {
    struct replica *replica;
    struct inbox *inbox; /* Questions return there, as operations of the type REPLICA_ASK */
    struct inquiry *first, *last; /* The open ones */
    json_int_t ticket, run;
    uint64_t now_ms; /* The owner sets it in each turn. There is no other clock here */
    uint64_t
        listens_ms; /* The owner's, too: when it began to lead, or last stood still. Silence counts from then */
    uint64_t seated_ms;
    size_t n_seats;
    struct inquiry_seat { /* Another voter */
        uint64_t raft_id;
        char name[65];
        bool answers; /* To Raft's messages */
        bool is_asked;
        uint64_t answered_ms;
    } seats[REPLICA_MEMBERS_MAX];
};

/* Several times a second: sends the questions. `host` is that of this node's peer address. */
void inquiries_turn(struct inquiries *inquiries, const char *host);
/* Borrows a question that has returned. */
void inquiries_take(struct inquiries *inquiries, const struct replica_operation *question);
/* Empty if that is no other voter. */
const char *inquiries_voter_name(const struct inquiries *inquiries, uint64_t raft_id);

/* Both do nothing if it is so already. */
void inquiry_open(struct inquiries *inquiries, struct inquiry *inquiry,
                  const struct naming_item *check);
void inquiry_close(struct inquiries *inquiries, struct inquiry *inquiry);
/* Of an open inquiry. `has_failed`: the leader's own run has. */
enum inquiry_verdict inquiry_judge(const struct inquiries *inquiries, struct inquiry *inquiry,
                                   bool has_failed);

#endif
