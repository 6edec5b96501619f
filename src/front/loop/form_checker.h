/* The thread that checks the values of writes against the rules of form. Any thread may submit.
 *
 * Writes wait in lanes: one for the small writes of each rule, and one for its large ones. The lane that has had the
 * least of the thread's time goes next, so a write waits for about one value of each other lane. A lane takes a
 * limited number of writes and bytes, and then refuses more. */
#ifndef TIERKV_FRONT_LOOP_FORM_CHECKER_H
#define TIERKV_FRONT_LOOP_FORM_CHECKER_H

#include "base/form/rule.h"
#include "cluster/replica/operation.h"
#include "runtime/budget.h"
#include "state/rules/rules.h"
#include "tiers/tiers.h"

/* Begins as a light job without a rule. From form_checker_submit() until the operation returns, both belong to the checker. */
struct form_job {
    /* Returns through its `reply`, with a `status` as of form_checker_check_now(), REPLICA_BUSY or REPLICA_SHUTDOWN */
    struct replica_operation *operation;
    const struct rules *rules;   /* Borrowed */
    uint64_t until_ms;           /* Monotonic. Later nobody needs the result */
    bool is_former, takes_files; /* As in struct form_rule */

    /* From form_checker_survey() */
    const struct rule *rule; /* That the first value must keep. NULL: there is nothing to check */
    bool is_light;           /* Checking costs less than the way to the thread and back */
    bool has_quota;          /* A rule of room matches one of the keys */

    /* For form_checker.c */
    size_t n_checked; /* Of the puts */
    struct form_job *next;
    /* The last answer about neighbours, for further puts in that folder */
    const char *asked_prefix, *asked_folder;
    uint32_t asked_len;
    enum form_kind answer;
    bool answer_has_skipped;
};

/* What waits counts in the budget. Borrows both. NULL: out of memory or threads. */
struct form_checker *form_checker_start(struct tiers *tiers, struct budget *budget,
                                        size_t lane_jobs_max);
/* Returns all operations that wait. Nobody submits any more. `checker` may be NULL. */
void form_checker_stop(struct form_checker *checker);

/* Finds out what the job's operation needs. Quotas are only looked for in a dry run. */
void form_checker_survey(struct form_job *job);
/* Checks a light job on this thread. 0, REPLICA_NO_MEMORY, or REPLICA_BREAKS_RULE and the operation's `refusal`. */
int form_checker_check_now(struct form_job *job);
/* For a job that has a rule. 0, REPLICA_BUSY or REPLICA_NO_MEMORY. */
int form_checker_submit(struct form_checker *checker, struct form_job *job);

#endif
