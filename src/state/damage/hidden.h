/* Whether a command needs a user key that damage in the index hides (tiers/repair.h). Applying it would stop the node, so
 * it must not get into the log. Any thread. It waits for the SSD only while the index is damaged. */
#ifndef TIERKV_STATE_DAMAGE_HIDDEN_H
#define TIERKV_STATE_DAMAGE_HIDDEN_H

#include <stdbool.h>
#include <stddef.h>

struct tiers;

/* The command must be valid. */
bool hidden_keys_are_needed(struct tiers *tiers, const void *command, size_t bytes);

#endif
