/* Allocates the replica's parts in one block. Only this file needs the size of every part. */
#include "cluster/replica/parts.h"

#include "cluster/raft/backend.h"
#include "cluster/raft/driver/leader_trust.h"
#include "cluster/replica/health/absence_log.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/health/rival.h"
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/hint_relay.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/memory.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/lease/session_orphans.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/admission.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/members/farewell.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/moved_members.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/members/priority.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/members/releases.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/messages/forward/client.h"
#include "cluster/replica/messages/forward/server.h"
#include "cluster/replica/messages/member_rpc.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/locks.h"
#include "cluster/replica/write/pacer.h"
#include "cluster/replica/write/packer.h"
#include "cluster/replica/write/precedence.h"
#include "cluster/replica/write/throttle.h"

#include <stdlib.h>

/* The fields of struct replica that point to one part each. */
#define PARTS(X)                                                                                   \
    X(backend)                                                                                     \
    X(truncation)                                                                                  \
    X(leader_trust)                                                                                \
    X(locks)                                                                                       \
    X(precedence)                                                                                  \
    X(quotas)                                                                                      \
    X(pacer)                                                                                       \
    X(batcher)                                                                                     \
    X(packer)                                                                                      \
    X(throttle)                                                                                    \
    X(client)                                                                                      \
    X(server)                                                                                      \
    X(rpc)                                                                                         \
    X(confirm)                                                                                     \
    X(hint_relay)                                                                                  \
    X(timekeeper)                                                                                  \
    X(leases)                                                                                      \
    X(orphans)                                                                                     \
    X(history_memory)                                                                              \
    X(history_feed)                                                                                \
    X(sharing)                                                                                     \
    X(eraser)                                                                                      \
    X(catch_up)                                                                                    \
    X(health)                                                                                      \
    X(reports)                                                                                     \
    X(agreement)                                                                                   \
    X(roll_call)                                                                                   \
    X(rival)                                                                                       \
    X(changes)                                                                                     \
    X(farewell)                                                                                    \
    X(own_member)                                                                                  \
    X(cluster_version)                                                                             \
    X(releases)                                                                                    \
    X(claims)                                                                                      \
    X(admission)                                                                                   \
    X(moved)                                                                                       \
    X(forming)                                                                                     \
    X(recovery)                                                                                    \
    X(priority)                                                                                    \
    X(fetching)

struct replica_parts {
#define X(name) typeof(*((struct replica *)0)->name) name;
    PARTS(X)
#undef X
    struct transfer_serving servings[TRANSFERS_MAX];
};

bool parts_allocate(struct replica *replica)
{
    struct replica_parts *parts = calloc(1, sizeof(*parts));
    if (parts == NULL) {
        return false;
    }
    replica->parts = parts;
#define X(name) replica->name = &parts->name;
    PARTS(X)
#undef X
    replica->servings = parts->servings;
    return true;
}

void parts_free(struct replica *replica)
{
    free(replica->parts);
}
