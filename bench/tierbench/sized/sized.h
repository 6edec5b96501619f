/* The eviction policies that weigh the sizes of entries. They serve only for comparisons, so they
 * belong to tierbench, and a server does not have them. */
#ifndef TIERKV_BENCH_TIERBENCH_SIZED_SIZED_H
#define TIERKV_BENCH_TIERBENCH_SIZED_SIZED_H

#include "tiers/policy.h"

extern const struct policy_type sized_gdsf, sized_lhd;

/* Returns the policy with number `i`, or NULL past the end. */
static inline const struct policy_type *sized_at(size_t i)
{
    return i == 0 ? &sized_gdsf : i == 1 ? &sized_lhd : NULL;
}

#endif
