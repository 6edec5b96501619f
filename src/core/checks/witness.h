/* A voter's side of an inquiry (inquiry.h): it runs the checks that the leader names, and tells the results.
 *
 * It runs only checks that its own catalog has with the same definition, and its own rule decides about their
 * addresses. Each question lists all that the leader still wants, and is answered at once. So a message may get
 * lost, and a run that is not listed again ends. Both are JSON:
 *
 *   question   {"run": of the leader's process, "host": of its peer address, "checks": [CHECK, …]}
 *   CHECK      [ticket, is_urgent, node, id, check_fingerprint()], or only the ticket once it was taken
 *   answer     [[ticket, enum witness_vote, cause], …], without those that were taken earlier and have no result
 *
 * Tickets ascend in both. The checker's thread. */
#ifndef TIERKV_CORE_CHECKS_WITNESS_H
#define TIERKV_CORE_CHECKS_WITNESS_H

#include "cluster/replica/replica.h"
#include "core/checks/runs.h"

#define WITNESS_CHECKS_MAX 2048 /* In a question */
/* A message takes no further names or causes beyond this size. They wait for the next one. */
#define WITNESS_TEXT_BYTES 32768

/* The numbers stand in answers. */
enum witness_vote {
    WITNESS_UNKNOWN, /* It does not know the ticket, or its catalog lacks the check */
    WITNESS_TAKEN,
    WITNESS_ABSTAINS, /* It may not call the address, or has no socket */
    WITNESS_PASSING,
    WITNESS_WARNING,
    WITNESS_CRITICAL,
};

/* The owner sets the first two members; the rest begins as zeros. */
struct witness {
    struct replica *replica;
    struct runs *runs;

    json_int_t leader_run;
    char leader_host[256];
    uint64_t asked_ms;
    struct witness_errand **errands; /* By ticket */
    size_t n_errands, n_waiting;     /* The latter wait for a place */
};

/* Answers what has come to replica_check_questions(). */
void witness_answer(struct witness *witness);
/* Begins the runs that find a place. Ends all if the leader no longer asks. */
void witness_work(struct witness *witness);
void witness_clear(struct witness *witness);

#endif
