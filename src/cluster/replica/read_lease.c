/* Publishes and renews the read lease. See read_lease.h. */
#include "cluster/replica/read_lease.h"

#include "cluster/replica/health/agreement.h"
#include "cluster/replica/replica_private.h"

#include "base/clock.h"
#include "base/cluster_version_table.h"

bool replica_has_read_lease(const struct replica *replica)
{
    struct replica *shared = (struct replica *)(uintptr_t)replica;
    struct read_lease *lease = &shared->read_lease;
    const uint64_t until_ms = atomic_load(&lease->until_ms);
    if (until_ms == 0 || until_ms == UINT64_MAX) {
        return until_ms != 0;
    }
    /* The coarse clock would be cheaper, but nothing limits how late it is. */
    const uint64_t now_ms = clock_now_ms();
    if (now_ms >= until_ms) {
        return false;
    }
    if (now_ms >= atomic_load(&lease->renew_ms) && !atomic_load(&lease->is_wanted)) {
        atomic_store(&lease->is_wanted, true);
        replica_loop_wake(shared);
    }
    return true;
}

/* Writes only a changed value, since a write takes the cache line away from every reader. */
static void time_publish(_Atomic uint64_t *shared_ms, uint64_t ms)
{
    if (atomic_load(shared_ms) != ms) {
        atomic_store(shared_ms, ms);
    }
}

static void renewal_done(void *owner, int, raft_index)
{
    struct read_lease *lease = owner;
    lease->is_renewing = false;
}

void read_lease_turn(struct replica *replica)
{
    struct read_lease *lease = &replica->read_lease;
    struct driver *driver = &replica->driver;
    const unsigned version = state_cluster_version(replica->state);
    const bool is_wanted = atomic_load(&lease->is_wanted);
    if (is_wanted && !lease->is_renewing) {
        lease->is_renewing = true;
        if (driver_confirm(driver, renewal_done, lease) != 0) {
            lease->is_renewing = false;
        }
    }
    const bool may_serve = agreement_holds(replica->agreement) && version >= CLUSTER_VERSION_OLDEST;
    time_publish(&lease->renew_ms, lease->is_renewing ? UINT64_MAX : driver->read_lease.renew_ms);
    time_publish(&lease->until_ms, may_serve ? driver_read_lease_until_ms(driver) : 0);
    if (is_wanted) {
        atomic_store(&lease->is_wanted, false);
    }
}

void read_lease_check(struct replica *replica)
{
    if (driver_read_lease_is_suspended(&replica->driver)) {
        time_publish(&replica->read_lease.until_ms, 0);
    }
}
