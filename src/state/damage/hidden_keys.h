/* Detects commands that depend on *hidden* keys: user keys that damage in the on-disk index has
 * made unreadable (tiers/repair.h).
 *
 * A replay of the Raft log could not determine the result of such a command, so the command should
 * not enter the log. The exception is a retry of a request that was already executed, because a
 * retry only returns the saved result.
 */
#ifndef TIERKV_STATE_DAMAGE_HIDDEN_KEYS_H
#define TIERKV_STATE_DAMAGE_HIDDEN_KEYS_H

#include <stddef.h>

struct tiers;

/* Whether a valid command is a transaction in which a condition, lock, unlock or key range touches
 * a hidden key. Any thread may call this. Waits for the SSD only while the index is damaged. */
bool hidden_keys_are_needed(struct tiers *tiers, const void *command, size_t bytes);

#endif
