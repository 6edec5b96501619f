/* The rate limit for a team's changes of rules. Each change makes every member store and publish a
 * new set of rules, and compile a schema. A node counts the requests that it receives, including
 * dry runs. Any thread may call.
 */
#ifndef TIERKV_FRONT_RULES_RULE_RATE_H
#define TIERKV_FRONT_RULES_RULE_RATE_H

#include <stdint.h>

struct rule_rate;

/* Returns NULL if out of memory. */
struct rule_rate *rule_rate_new(void);
/* `rate` may be NULL. */
void rule_rate_free(struct rule_rate *rate);

/* Counts one change of the team with this role, and returns 0. Beyond the limit, reports the refusal
 * in the log and the metrics instead, and returns the seconds that the team must wait. */
unsigned rule_rate_take(struct rule_rate *rate, const char *role);

#endif
