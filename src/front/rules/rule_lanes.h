/* The fair queue of one checker thread (rule_checker.h). The caller provides the locking.
 *
 * Jobs wait in queues, called lanes. Each owner (rule_job.owner) has one lane for small writes and
 * one for large writes. The lane that has used the least of the thread's time goes next. A lane
 * holds a limited number of writes and bytes, and refuses further writes.
 */
#ifndef TIERKV_FRONT_RULES_RULE_LANES_H
#define TIERKV_FRONT_RULES_RULE_LANES_H

#include "front/rules/rule_checker.h"

struct rule_lane;

/* Initialize it with zeros, and set the first three fields. */
struct rule_lanes {
    struct budget *budget;     /* Is charged for the queued writes */
    _Atomic size_t *all_bytes; /* The size of the queued writes of all checker threads */
    size_t lane_jobs_max;
    struct rule_lane *oldest, *chosen;
    /* The time used so far by the lane that was chosen last. A new lane starts as if it had used
     * this much time too. */
    uint64_t served_us;
};

/* Queues a job. Returns 0, REPLICA_BUSY or REPLICA_NO_MEMORY. */
int rule_lanes_add(struct rule_lanes *lanes, struct rule_job *job);
/* Returns the job that goes next, which stays queued. Returns NULL if no job is left; `lanes`
 * then holds no memory. */
struct rule_job *rule_lanes_choose(struct rule_lanes *lanes);
/* Charges a time slice to the lane of the chosen job. With `is_over`, also removes that job. */
void rule_lanes_charge(struct rule_lanes *lanes, uint64_t took_us, bool is_over);

#endif
