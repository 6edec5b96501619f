/* Shared libraries that export a policy, as docs/guides/own-policy.md builds them.
 *
 * A library runs with all rights of the process. If it calls tiers_rule_find or a function of
 * tiers/policy.h, the program must export that function to the dynamic linker.
 *
 * After a failure, error_text names the cause, but not the file. It may quote any bytes of the library.
 * Any thread. */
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

/* Returns the placement policy that the library exports, or NULL. It has a rank function and a fit
 * name, and is valid while the library stays loaded. */
const struct tiers_rule *tiers_library_rule(void *handle, char *error_text, size_t error_text_size);

/* Whether reports can show `name`, which may be NULL. `kind` is "policy" or "rule", for the message. */
bool tiers_library_name_is_fit(const char *kind, const char *name, char *error_text,
                               size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
