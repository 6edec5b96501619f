/* Measures how stale this node's state is. A follower does so with "probes", regular requests for a
 * read index. See catch_up.h. */
#include "cluster/replica/health/catch_up.h"

#include "cluster/replica/dispatch.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/replica_private.h"

#include "base/cluster_version_table.h"
#include "runtime/log.h"

#define PROBE_MS_MIN 40

void catch_up_received(struct replica *replica, const struct raft_message *message)
{
    struct catch_up *catch_up = replica->catch_up;
    if (message->type != RAFT_APPEND_ENTRIES ||
        message->append_entries.term < replica->driver.raft.current_term) {
        return;
    }
    catch_up->last_contact_ms = replica_now_ms(replica);
    if (message->append_entries.n_entries > 0) {
        catch_up->too_far_behind = false;
    }
}

void catch_up_snapshot_offered(struct replica *replica, raft_index index)
{
    struct catch_up *catch_up = replica->catch_up;
    if (!catch_up->too_far_behind) {
        log_warning("too far behind: the leader no longer has the log entries that this node "
                    "needs, and sends the whole state",
                    LOG_U64("last_index", replica->driver.log.last),
                    LOG_U64("leader_snapshot_index", index));
    }
    catch_up->too_far_behind = true;
    catch_up->last_contact_ms = replica_now_ms(replica);
}

static void current_note(struct replica *replica, uint64_t at_ms)
{
    _Atomic uint64_t *current_ms = &replica->catch_up->current_ms;
    const uint64_t before_ms = atomic_load_explicit(current_ms, memory_order_relaxed);
    if (at_ms > before_ms) {
        atomic_store_explicit(current_ms, at_ms, memory_order_release);
    }
    if (before_ms == 0) {
        status_publish(replica);
    }
}

static void probe_returned(struct replica *replica, struct replica_operation *operation)
{
    replica->catch_up->probes = false;
    if (operation->status == 0) {
        current_note(replica, replica->catch_up->probed_ms);
    }
}

/* Returns the time between probes. It is a little less than a heartbeat, so that a probe is due
 * whenever a heartbeat wakes the loop. */
static uint64_t probe_interval_ms(const struct replica *replica)
{
    const uint64_t ms = (uint64_t)replica->options.heartbeat_ms * 3 / 4;
    return ms > PROBE_MS_MIN ? ms : PROBE_MS_MIN;
}

void catch_up_turn(struct replica *replica)
{
    struct catch_up *catch_up = replica->catch_up;
    const uint64_t now = replica_now_ms(replica);
    if (recovery_is_under_way(replica) ||
        state_cluster_version(replica->state) < CLUSTER_VERSION_OLDEST) {
        return;
    }
    if (leadership_is_trusted(replica)) {
        /* A leader's state is known to be current only as of a majority's last answer. Another node
         * may have been elected since. */
        const uint64_t followed_ms = driver_majority_followed_ms(&replica->driver);
        current_note(replica, followed_ms != 0 ? followed_ms : now);
    } else if (!catch_up->probes && now - catch_up->probed_ms >= probe_interval_ms(replica) &&
               leadership_leader(replica) != 0) {
        catch_up->probes = true;
        catch_up->probed_ms = now;
        catch_up->probe = (struct replica_operation){
            .type = REPLICA_READ_INDEX, .forward = true, .returned = probe_returned};
        dispatch_take(replica, &catch_up->probe);
    }
}
