/* A guard is an eviction policy that wraps the user's policy. It forwards each call, and checks the
 * outcome against the contract of tiers/policy.h. A violation ends the process: see watch.h. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_GUARD_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_GUARD_H

#include "tiers/policy.h"

#define GUARDS_MAX TIERS_POLICY_REGISTERED_MAX

/* Expands X for the index of each guard, to generate one function per guard. A policy's `create`
 * has no argument that could tell the guards apart. */
#define GUARD_NUMBERS(X)                                                                           \
    X(0) X(1) X(2) X(3) X(4) X(5) X(6) X(7) X(8) X(9) X(10) X(11) X(12) X(13) X(14) X(15)

/* Returns a guard around `type`, which lasts as long as the process. `type` must have a name and
 * all required functions. Error messages begin with `path`. Call this from the main thread, at most
 * GUARDS_MAX times. */
const struct policy_type *guard_new(const struct policy_type *type, const char *path);

#endif
