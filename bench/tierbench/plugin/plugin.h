/* Policies of the user: shared libraries that were built against tiers/policy.h. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_PLUGIN_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_PLUGIN_H

#include "tiers/policy.h"

/* Whether a word of --policy names a file instead of a built-in policy: it has a dot or a slash. */
bool plugin_is_path(const char *word);

/* Loads the library, and makes its policy known to policy_find() and so to the engine. Returns the
 * same policy for the same file, or NULL after one line on stderr. Call it before any thread
 * starts; the library stays loaded.
 *
 * The result checks each call against the contract of tiers/policy.h. If the policy breaks it,
 * crashes or hangs, one line on stderr names the policy, the function and the rule. Then the
 * process ends with status 1. The same holds for the constructors of the library. */
const struct policy_type *plugin_load(const char *path);

#endif
