/* Keeps a new cluster from taking writes until enough voters have joined. Until then, Raft's
 * configuration contains the "mark": a dummy server whose id encodes the number of voters needed.
 * See forming.h. */
#include "cluster/replica/members/forming.h"

#include "cluster/replica/leadership.h"
#include "cluster/replica/replica_private.h"

#include "runtime/log.h"

#include <assert.h>

#define MARK_ID_BASE (UINT64_C(1) << 62) /* Higher than the id of any real node */
#define MARK_ADDRESS "127.0.0.1:0"       /* No node can listen at port 0 */

int forming_mark_add(struct raft_configuration *configuration, unsigned n_voters)
{
    assert(configuration->n == 1);
    if (n_voters < 2) {
        return 0;
    }
    /* Round down to an even number: two voters have the same quorum as three, and four the same as
     * five. */
    const unsigned n_needed = n_voters - n_voters % 2;
    return raft_configuration_add(configuration, MARK_ID_BASE + n_needed, MARK_ADDRESS, RAFT_SPARE);
}

bool forming_is_mark(raft_id id)
{
    return id >= MARK_ID_BASE;
}

/* Returns the id of the mark, or 0 if the configuration has none. */
static raft_id mark_find(const struct raft_configuration *configuration)
{
    for (unsigned i = 0; i < configuration->n; i++) {
        if (forming_is_mark(configuration->servers[i].id)) {
            return configuration->servers[i].id;
        }
    }
    return 0;
}

bool forming_is_under_way(const struct replica *replica)
{
    return mark_find(&replica->driver.raft.configuration) != 0;
}

static unsigned voters_count(const struct raft_configuration *configuration)
{
    unsigned n = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        n += configuration->servers[i].role == RAFT_VOTER;
    }
    return n;
}

void forming_turn(struct replica *replica)
{
    struct driver *driver = &replica->driver;
    const raft_id mark = mark_find(&driver->raft.configuration);
    if (mark == 0 || !leadership_is_established(replica)) {
        return;
    }
    const unsigned n_voters = voters_count(&driver->raft.configuration);
    const uint64_t n_needed = mark - MARK_ID_BASE;
    if (n_voters >= n_needed) {
        /* Remove the mark. The driver refuses until the configuration with the last voter is
         * committed. */
        if (driver->promoting == 0 && !driver_transferring(driver) &&
            driver_server_remove(driver, mark) == 0) {
            log_info("the cluster has formed, and takes writes", LOG_U64("voters", n_voters));
        }
    } else if (replica->forming->told_term != driver->raft.current_term) {
        replica->forming->told_term = driver->raft.current_term;
        log_warning("writes are refused until more nodes of initial_cluster have joined",
                    LOG_U64("voters", n_voters), LOG_U64("needed", n_needed),
                    LOG_TEXT("advice", "if this lasts, read their logs, and check that the nodes "
                                       "reach each other's raft_address"));
    }
}
