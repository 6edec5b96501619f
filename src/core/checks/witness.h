/* A voter's side of an inquiry (inquiry.h): the voter runs the health checks that the leader names,
 * and reports the results.
 *
 * The voter runs a check only if its own catalog has the same definition, and its own settings
 * decide which addresses the check may call. Each question lists all checks that the leader still
 * waits for, and is answered at once. So a lost message does no harm, and a run that is no longer
 * listed is cancelled. Both messages are JSON:
 *
 *   question   {"run": id of the leader's process, "host": its peer host, "checks": [CHECK, …]}
 *   CHECK      [ticket, is_urgent, node, id, check_fingerprint()],
 *              or only the ticket once the voter has answered WITNESS_TAKEN
 *   answer     [[ticket, enum witness_vote, cause], …]
 *
 * A ticket is the number of an inquiry. Both lists are sorted by ticket. The answer omits the
 * checks that were accepted earlier and have no result yet.
 *
 * Only the checker's thread may call these functions.
 */
#ifndef TIERKV_CORE_CHECKS_WITNESS_H
#define TIERKV_CORE_CHECKS_WITNESS_H

#include "cluster/replica/replica.h"
#include "core/checks/runs.h"

#define WITNESS_CHECKS_MAX 2048 /* Most checks in one question */
/* Limit for the total size of the check names in one question, or of the `cause` texts in one
 * answer. Further entries wait for the next message. */
#define WITNESS_TEXT_BYTES 32768

/* A voter's answer for one check. The numeric values are sent between nodes. */
enum witness_vote {
    WITNESS_UNKNOWN, /* The voter does not know the ticket, or its catalog lacks the check */
    WITNESS_TAKEN,
    WITNESS_ABSTAINS, /* The voter may not call the address, or is out of sockets or memory */
    WITNESS_PASSING,
    WITNESS_WARNING,
    WITNESS_CRITICAL,
};

/* The health checks that this node runs for the leader. The owner sets `replica` and `runs`, and
 * zeroes the rest. */
struct witness {
    struct replica *replica;
    struct runs *runs;

    json_int_t leader_run;
    char leader_host[256];
    uint64_t asked_ms;
    struct witness_task **tasks; /* The requested runs, sorted by ticket */
    size_t n_tasks, n_waiting;   /* `n_waiting` of the tasks have not started yet */
};

/* Answers all questions that wait in the inbox replica_check_questions(). */
void witness_answer(struct witness *witness);
/* Starts the requested runs for which a slot is free. Cancels all runs if the leader has stopped
 * asking. */
void witness_work(struct witness *witness);
void witness_clear(struct witness *witness);

#endif
