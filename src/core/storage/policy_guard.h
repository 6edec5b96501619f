/* Ends the process if the placement policy of a library hangs, so that the cluster fails over.
 *
 * The engine asks for ranks on the threads that serve clients, and sometimes under a lock. A call
 * that never returns, or a row of slow calls, thus stops reads and writes, while the node still
 * sends heartbeats. No safe way leads out of such a call: the library may hold any lock.
 *
 * A process has one guard, because a policy's `rank` takes no context.
 */
#ifndef TIERKV_CORE_STORAGE_POLICY_GUARD_H
#define TIERKV_CORE_STORAGE_POLICY_GUARD_H

#include "tiers/placement.h"

/* Starts the guard's thread. Returns a policy with the name, flags and ranks of `rule`, or NULL with
 * errno. `library` is the path for the message, and is copied. Call it at most once, on the main
 * thread. */
const struct tiers_rule *policy_guard_start(const struct tiers_rule *rule, const char *library);

/* Stops the thread, if it was started. Call it after the engine is closed. */
void policy_guard_stop(void);

#endif
