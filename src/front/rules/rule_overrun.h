/* Tells the operator about checks that have exceeded their processor time. Any thread may call. */
#ifndef TIERKV_FRONT_RULES_RULE_OVERRUN_H
#define TIERKV_FRONT_RULES_RULE_OVERRUN_H

#include <stdatomic.h>

/* Calls time_limit_open(), and logs a failure. */
void rule_overrun_watch(const atomic_bool *stopping);
/* Counts a refusal, and logs at most one in ten seconds. `rule` is NULL for the schema of a new
 * rule. `team` is empty for an administrator's rule. */
void rule_overrun_report(const char *rule, const char *team, const char *cause);

#endif
