/* Restricts the vote of a node whose log lacks entries that may be committed. Either damage has
 * destroyed them, or only the node's state has them.
 *
 * libraft compares a candidate's log with this node's present log. This file also compares it with
 * the log that the node should have, as in Alagappan et al., "Protocol-Aware Recovery for
 * Consensus-Based Storage", 2018. The node's own log passes that test once a leader has refilled
 * it, and then nothing differs from Raft.
 */
#include "cluster/raft/driver/driver.h"

bool driver_may_elect(const struct driver *driver, struct driver_position last)
{
    const struct driver_position lost = driver->lost;
    const bool is_state_ahead =
        driver->health != DRIVER_LACKS_STATE && driver->applied > driver->log.last;
    return (last.term > lost.term || (last.term == lost.term && last.index >= lost.index)) &&
           (!is_state_ahead || last.index >= driver->applied);
}
