/* Turns the setting `placement` into the policy by which the storage engine places values in tiers.
 * Main thread only. */
#ifndef TIERKV_NODE_PLACEMENT_H
#define TIERKV_NODE_PLACEMENT_H

#include "tiers/placement.h"

#include <stddef.h>

/* Finds or loads the policy that `setting` names. A value with a slash or a dot is the path of a
 * library, which stays loaded until the process ends. *ret_rule is NULL for the default policy.
 * Returns 0, or -1 with one line in error_text. */
int placement_load(const char *setting, const struct tiers_rule **ret_rule, char *error_text,
                   size_t error_text_size);

#endif
