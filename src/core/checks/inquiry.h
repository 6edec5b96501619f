/* An inquiry: the leader asks the other voters to run a health check that fails on the leader's
 * machine. The voters' side is in witness.h.
 *
 * If any voter reaches the service, its result counts. Otherwise the inquiry fails when no vote is
 * left to wait for. The leader does not wait for a voter that is silent, runs too old a release, or
 * does not know the check for some seconds. Once the check has failed on a majority, the remaining
 * voters get two more seconds. Only the voter that reached the service last time gets the check's
 * whole timeout.
 *
 * At most one question to each voter is in flight, and it carries a limited number of inquiries.
 * Further inquiries wait, oldest first. Half of a question is reserved for urgent checks, which are
 * not yet critical or have no result. So checks that have long been critical do not delay the
 * detection of a new failure.
 *
 * Only the checker's thread may call these functions.
 */
#ifndef TIERKV_CORE_CHECKS_INQUIRY_H
#define TIERKV_CORE_CHECKS_INQUIRY_H

#include "core/checks/witness.h"

enum inquiry_verdict {
    INQUIRY_PENDING,
    INQUIRY_REACHED, /* A voter has reached the service. See `result`, `cause` and `voter`. */
    INQUIRY_FAILED,  /* Nobody has reached the service. See `n_failures` */
};

/* The inquiry about one check. Its owner embeds the struct, and initialises it with zeros. */
struct inquiry {
    const struct catalog_item *check; /* NULL while the inquiry is closed */
    enum catalog_status result;       /* The best result that any voter has reported */
    char *cause;                      /* Text that explains `result`; may be NULL */
    size_t n_failures;                /* Number of other voters on which the check failed */
    /* Raft id of the last voter that reached the service. It is kept when the inquiry is closed. */
    uint64_t voter;

    struct inquiry *previous, *next;
    json_int_t ticket;
    uint64_t opened_ms, majority_ms;
    struct {
        uint8_t vote; /* enum witness_vote */
        uint8_t n_unknown;
    } seats[REPLICA_MEMBERS_MAX];
};

/* All open inquiries, and the voters to ask. The owner sets `replica` and `inbox`, and zeroes the
 * rest. */
struct inquiries {
    struct replica *replica;
    struct inbox *inbox; /* Receives the completed questions, which are REPLICA_ASK operations. */
    struct inquiry *first, *last; /* List of open inquiries, oldest first */
    json_int_t ticket, run;
    /* The current time. The owner updates it, because this module reads no clock. */
    uint64_t now_ms;
    /* When this node began to lead, or last resumed after a stall. The owner sets it. A voter's
     * silence is measured from this time at the earliest. */
    uint64_t listens_ms;
    uint64_t seated_ms;
    size_t n_seats;
    struct inquiry_seat { /* One entry for each voter other than this node */
        uint64_t raft_id;
        char name[65];
        bool answers; /* The voter responds to Raft messages */
        bool is_asked;
        uint64_t answered_ms;
    } seats[REPLICA_MEMBERS_MAX];
};

/* Sends the pending questions to the voters. Call it several times a second. `host` is the host
 * part of this node's peer address. */
void inquiries_turn(struct inquiries *inquiries, const char *host);
/* Records the votes from a completed question. The caller still owns `question`. */
void inquiries_take(struct inquiries *inquiries, const struct replica_operation *question);
/* Returns the name of a voter, or "" if `raft_id` is not one of the other voters. */
const char *inquiries_voter_name(const struct inquiries *inquiries, uint64_t raft_id);

/* Open or close an inquiry. Opening an open inquiry, or closing a closed one, does nothing. */
void inquiry_open(struct inquiries *inquiries, struct inquiry *inquiry,
                  const struct catalog_item *check);
void inquiry_close(struct inquiries *inquiries, struct inquiry *inquiry);
/* Returns the verdict of an open inquiry from the votes so far. `has_failed` says whether the
 * leader's own run of the check has failed. */
enum inquiry_verdict inquiry_judge(const struct inquiries *inquiries, struct inquiry *inquiry,
                                   bool has_failed);

#endif
