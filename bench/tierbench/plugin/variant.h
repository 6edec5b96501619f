/* A policy with other values of its parameters, as a policy of its own. Main thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_VARIANT_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_VARIANT_H

#include "tiers/policy.h"

#include <stdio.h>

/* Whether a library's `tuning` can be used. It may be NULL. False after a message about `path`. */
bool variant_tuning_is_fit(const char *path, const struct tiers_policy_tuning *tuning);

/* `name` is the name of `type`, and `:KEY=VALUE` for each parameter that changes. `tuning` may be NULL.
 * Returns a policy that lasts as long as the process, or NULL after a message. Make at most GUARDS_MAX. */
const struct policy_type *variant_new(const struct policy_type *type,
                                      const struct tiers_policy_tuning *tuning, const char *name);

/* Prints a line for each parameter of a built-in policy. */
void variant_help(const struct policy_type *type, FILE *out);

#endif
