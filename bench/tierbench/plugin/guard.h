/* A policy around the user's policy. It passes each call on, and checks the outcome against the
 * contract of tiers/policy.h. A breach ends the process: see watch.h. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_GUARD_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_GUARD_H

#include "tiers/policy.h"

#define GUARDS_MAX TIERS_POLICY_REGISTERED_MAX

/* Returns a policy that behaves like `type` and lasts as long as the process. `type` has a name and
 * all required functions. Messages begin with `path`. Main thread, at most GUARDS_MAX times. */
const struct policy_type *guard_new(const struct policy_type *type, const char *path);

#endif
