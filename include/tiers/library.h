/* Loads shared libraries that export a policy. docs/guides/own-policy.md shows how to build one.
 *
 * A library runs with all rights of the process. If it calls tiers_rule_find or a function of
 * tiers/policy.h, the program must export that function to the dynamic linker.
 *
 * After a failure, error_text names the cause, but not the file. The text may quote any bytes of
 * the library. Any thread may call these functions.
 */
#ifndef TIERS_LIBRARY_H
#define TIERS_LIBRARY_H

#include "tiers/placement.h"

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TIERS_LIBRARY_POLICY_SYMBOL "tiers_policy_exported"
#define TIERS_LIBRARY_RULE_SYMBOL   "tiers_rule_exported"

/* The characters with which the name of a policy may begin. */
#define TIERS_LIBRARY_NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* Loads the file and runs its constructors. A relative path begins at the working directory.
 * Returns a handle of dlopen(3), or NULL. */
void *tiers_library_open(const char *path, char *error_text, size_t error_text_size);

/* Returns the placement policy (tiers/placement.h) that the library exports, or NULL on failure.
 * Checks that the policy has its `rank` callback and a valid name. The policy can be used while the
 * library stays loaded. */
const struct tiers_rule *tiers_library_rule(void *handle, char *error_text, size_t error_text_size);

/* Checks that `name` is a valid name for a policy, so that reports can show it. NULL is invalid.
 * `kind` is "policy" or "rule", and appears in the error message. */
bool tiers_library_name_is_fit(const char *kind, const char *name, char *error_text,
                               size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
