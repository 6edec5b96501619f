/* Allocates the replica's parts in one block. Only this file needs the size of every part. */
#include "cluster/replica/parts.h"

#include "cluster/raft/backend.h"
#include "cluster/raft/driver/leader_trust.h"
#include "cluster/replica/health/absence_log.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/health/pulse.h"
#include "cluster/replica/health/rival.h"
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
#include "cluster/replica/messages/mail.h"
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

struct replica_parts {
    struct backend backend;
    struct truncate_state truncation;
    struct leader_trust leader_trust;
    struct locks locks;
    struct precedence precedence;
    struct quotas quotas;
    struct pacer pacer;
    struct batcher batcher;
    struct packer packer;
    struct throttle throttle;
    struct forward_client client;
    struct forward_server server;
    struct mail mail;
    struct confirm confirm;
    struct hint_relay hint_relay;
    struct timekeeper timekeeper;
    struct leases leases;
    struct session_orphans orphans;
    struct history_memory history_memory;
    struct history_feed history_feed;
    struct history_sharing sharing;
    struct eraser eraser;
    struct catch_up catch_up;
    struct health health;
    struct pulse pulse;
    struct agreement agreement;
    struct absence_log roll_call;
    struct rival rival;
    struct changes changes;
    struct farewell farewell;
    struct own_member own_member;
    struct cluster_version cluster_version;
    struct releases releases;
    struct address_claims claims;
    struct admission admission;
    struct moved moved;
    struct forming forming;
    struct recovery recovery;
    struct priority_state priority;
    struct transfer_serving servings[TRANSFERS_MAX];
    struct transfer_fetching fetching;
};

bool parts_allocate(struct replica *replica)
{
    struct replica_parts *parts = calloc(1, sizeof(*parts));
    if (parts == NULL) {
        return false;
    }
    replica->parts = parts;
    replica->backend = &parts->backend;
    replica->truncation = &parts->truncation;
    replica->leader_trust = &parts->leader_trust;
    replica->locks = &parts->locks;
    replica->precedence = &parts->precedence;
    replica->quotas = &parts->quotas;
    replica->pacer = &parts->pacer;
    replica->batcher = &parts->batcher;
    replica->packer = &parts->packer;
    replica->throttle = &parts->throttle;
    replica->client = &parts->client;
    replica->server = &parts->server;
    replica->mail = &parts->mail;
    replica->confirm = &parts->confirm;
    replica->hint_relay = &parts->hint_relay;
    replica->timekeeper = &parts->timekeeper;
    replica->leases = &parts->leases;
    replica->orphans = &parts->orphans;
    replica->history_memory = &parts->history_memory;
    replica->history_feed = &parts->history_feed;
    replica->sharing = &parts->sharing;
    replica->eraser = &parts->eraser;
    replica->catch_up = &parts->catch_up;
    replica->health = &parts->health;
    replica->pulse = &parts->pulse;
    replica->agreement = &parts->agreement;
    replica->roll_call = &parts->roll_call;
    replica->rival = &parts->rival;
    replica->changes = &parts->changes;
    replica->farewell = &parts->farewell;
    replica->own_member = &parts->own_member;
    replica->cluster_version = &parts->cluster_version;
    replica->releases = &parts->releases;
    replica->claims = &parts->claims;
    replica->admission = &parts->admission;
    replica->moved = &parts->moved;
    replica->forming = &parts->forming;
    replica->recovery = &parts->recovery;
    replica->priority = &parts->priority;
    replica->servings = parts->servings;
    replica->fetching = &parts->fetching;
    return true;
}

void parts_free(struct replica *replica)
{
    free(replica->parts);
}
