/* Whether a command has a condition or a range that needs a user key which damage in the index hides (tiers/repair.h).
 * A replay could not tell its result, so it should get into the log only to fetch a saved one. Any thread. It waits for
 * the SSD only while the index is damaged. */
#ifndef TIERKV_STATE_DAMAGE_HIDDEN_H
#define TIERKV_STATE_DAMAGE_HIDDEN_H

#include <stdbool.h>
#include <stddef.h>

struct tiers;

/* The command must be valid. */
bool hidden_keys_are_needed(struct tiers *tiers, const void *command, size_t bytes);

#endif
