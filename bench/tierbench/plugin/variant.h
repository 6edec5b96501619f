/* A variant is a copy of an eviction policy with other parameter values, such as
 * `s3fifo:small=0.2`. Only for the main thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_VARIANT_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_VARIANT_H

#include "tiers/policy.h"

#include <stdio.h>

/* Validates the parameter definitions that a library exports. `tuning` may be NULL. If they are
 * invalid, prints an error about `path` and returns false. */
bool variant_tuning_is_fit(const char *path, const struct tiers_policy_tuning *tuning);

/* Makes a variant of `type`, which lasts as long as the process. `name` is the name of `type`,
 * followed by `:KEY=VALUE` for each changed parameter. `tuning` may be NULL. On failure, prints an
 * error and returns NULL. Make at most GUARDS_MAX variants. */
const struct policy_type *variant_new(const struct policy_type *type,
                                      const struct tiers_policy_tuning *tuning, const char *name);

/* Prints a line for each parameter of a built-in policy. */
void variant_help(const struct policy_type *type, FILE *out);

#endif
