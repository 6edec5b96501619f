/* Detects and logs a "rival": another running cluster of the same origin as this one. See rival.h.
 */
#include "cluster/replica/health/rival.h"

#include "cluster/replica/replica_private.h"

#include "runtime/log.h"

/* A rival counts as gone if it was not seen for GONE_TIMEOUTS election timeouts plus GONE_MS_MORE.
 * A running rival is seen more often: a voter of it that has no leader connects within two election
 * timeouts, and node/joining/rival_search.h polls about once a second. */
#define GONE_TIMEOUTS 4
#define GONE_MS_MORE  4000
#define LOG_AGAIN_MS  60000

/* Reports the cluster of a connecting peer as a rival if this cluster descends from it, or if the
 * peer treats this node as a member of its cluster.
 *
 * A peer that asks for another node merely has an outdated address. A peer that names no
 * incarnation (the id of a data directory) is about to add this node, by somebody's mistake.
 * Neither makes a rival.
 */
void rival_called(struct replica *replica, const struct preamble *preamble)
{
    const struct identity *own = &replica->identity;
    if (own->cluster_id == 0 || preamble->cluster_id == 0 ||
        preamble->cluster_id == own->cluster_id) {
        return;
    }
    if (preamble->cluster_id == state_cluster_id_before(replica->state) ||
        (preamble->destination == own->raft_id && preamble->incarnation != 0)) {
        replica_rival_seen(replica, preamble->cluster_id, preamble->address);
    }
}

void rival_turn(struct replica *replica)
{
    struct rival *rival = replica->rival;
    const uint64_t now_ms = replica_now_ms(replica);
    struct replica_rival seen;
    if (status_rival_take(&replica->status, &seen)) {
        if (rival->known.cluster_id == 0 || now_ms - rival->logged_ms >= LOG_AGAIN_MS) {
            rival->logged_ms = now_ms;
            log_error("two clusters of one origin run", LOG_HEX("other_cluster", seen.cluster_id),
                      LOG_TEXT("address", seen.address),
                      LOG_TEXT("remedy", "stop all nodes of one, and keep the data of both: each "
                                         "may have writes that the other lacks"));
        }
        rival->known = seen;
        rival->turns_unseen = 0;
    } else if (rival->known.cluster_id != 0 &&
               ++rival->turns_unseen * REPLICA_HOUSEKEEPING_MS >
                   GONE_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms + GONE_MS_MORE) {
        log_info("the other cluster is gone", LOG_HEX("other_cluster", rival->known.cluster_id));
        rival->known = (struct replica_rival){0};
    }
}
