/* Two threads that check the values of writes against the rules that demand a format or a schema.
 * Any thread may submit a write.
 *
 * Each write begins on the *quick* thread, which gives up on a value after a few milliseconds. The
 * *slow* thread then takes over the write, and refuses it beyond a limit of processor time. So slow
 * checks delay only each other. On both threads the writes get fair shares (rule_lanes.h).
 */
#ifndef TIERKV_FRONT_RULES_RULE_CHECKER_H
#define TIERKV_FRONT_RULES_RULE_CHECKER_H

#include "cluster/replica/operation.h"
#include "document/schema/rule.h"
#include "runtime/budget.h"
#include "state/rules/rules.h"
#include "tiers/tiers.h"

/* The check of one write. Initialize it with `is_light` true and `rule` NULL. After
 * rule_checker_submit(), the checker thread owns this struct and `operation`, until it puts the
 * operation into the queue operation->reply. */
struct rule_job {
    /* The write. The checker returns it through its `reply` inbox. Its `status` is then a result of
     * rule_checker_check_now(), or REPLICA_BUSY or REPLICA_SHUTDOWN. */
    struct replica_operation *operation;
    const struct rules *rules; /* The rules to check against; borrowed */
    uint64_t until_ms;         /* Deadline of the check, on the monotonic clock */
    /* The client has declared that each value is a whole document rather
     * than one field of a document, unless the key's flags say which it is. */
    bool takes_files;

    /* The submitter may set this at any time. The checker then begins no further slice, and returns
     * the write with REPLICA_BUSY. */
    atomic_bool is_withdrawn;

    /* Set by rule_checker_survey(): */
    const struct rule *rule; /* The rule that selects the lane; NULL if no rule applies */
    bool is_light;           /* The check is cheaper than a round trip to the checker thread */
    bool has_quota; /* The write is a dry run, and a rule with a quota matches one of its keys */

    /* Private to rule_checker.c and rule_lanes.c: */
    /* A hash that selects the lane: of the team for a team's rule, else of the rule and the user. */
    uint64_t owner;
    uint32_t used_ms;       /* The processor time that the finished checks have taken */
    size_t n_checked;       /* The number of puts that have been checked */
    size_t n_rules_checked; /* The number of rules that the next put has passed */
    struct rule_job *next;
    /* These fields cache the last lookup of whether the keys in a folder (a key prefix that ends
     * with a slash) hold whole documents or single fields of a document. Further puts into the same
     * folder reuse the result. */
    const char *asked_prefix, *asked_folder;
    uint32_t asked_len;
    enum document_kind answer;
    bool answer_has_skipped;
};

/* Starts the checker threads. Queued writes are charged to `budget`. Borrows `tiers` and `budget`.
 * Returns NULL if memory or the thread cannot be allocated. */
struct rule_checker *rule_checker_start(struct tiers *tiers, struct budget *budget,
                                        size_t lane_jobs_max);
/* Begins a stop: from now on the slow thread interrupts its checks with REPLICA_SHUTDOWN, so that the
 * stop need not wait for them. Quick checks go on. `checker` may be NULL. */
void rule_checker_drain(struct rule_checker *checker);
/* Stops and frees the checker, which may be NULL. Interrupts the running checks. Their operations
 * and the queued ones are sent back with the status REPLICA_SHUTDOWN. No thread may submit any more. */
void rule_checker_stop(struct rule_checker *checker);

/* Determines which checks the write needs, and sets the job's `rule`, `is_light` and `has_quota`.
 * Quotas are looked up only for a dry run. */
void rule_checker_survey(struct rule_job *job);
/* Checks a job with `is_light` on the calling thread. Returns 0, REPLICA_NO_MEMORY or
 * REPLICA_BREAKS_RULE. In the last case, the operation's `refusal` has the details. */
int rule_checker_check_now(struct rule_job *job);
/* Queues a job for the checker threads. job->rule must be set. `user` names the sender, and may be
 * empty. Returns 0, REPLICA_BUSY or REPLICA_NO_MEMORY. */
int rule_checker_submit(struct rule_checker *checker, struct rule_job *job, const char *user);

#endif
