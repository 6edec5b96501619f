/* All eviction policies and their parameters. Declare a new one here, and list it in policy.c. */
#ifndef TIERS_POLICY_TYPES_H
#define TIERS_POLICY_TYPES_H

#include "tiers/policy.h"

extern const struct policy_type policy_lru;
extern const struct policy_type policy_clock;
extern const struct policy_type policy_slru;
extern const struct policy_type policy_twoq;
extern const struct policy_type policy_arc;
extern const struct policy_type policy_s3fifo;
extern const struct policy_type policy_sieve;
extern const struct policy_type policy_wtinylfu;
extern const struct policy_type policy_fifo;
extern const struct policy_type policy_lfu;
extern const struct policy_type policy_lirs;

extern const struct tiers_policy_tuning policy_clock_tuning;
extern const struct tiers_policy_tuning policy_slru_tuning;
extern const struct tiers_policy_tuning policy_twoq_tuning;
extern const struct tiers_policy_tuning policy_s3fifo_tuning;
extern const struct tiers_policy_tuning policy_wtinylfu_tuning;
extern const struct tiers_policy_tuning policy_lfu_tuning;
extern const struct tiers_policy_tuning policy_lirs_tuning;

/* Creates an instance of a policy with the default value of each parameter. */
struct policy *policy_create_usual(const struct tiers_policy_tuning *tuning, uint64_t capacity);

/* Return capacity * share, rounded down or up. `share` is first rounded to whole millionths, so
 * that 0.1 gives exactly a tenth. */
uint64_t policy_share(uint64_t capacity, double share);
uint64_t policy_share_up(uint64_t capacity, double share);

#endif
