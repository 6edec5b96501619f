/* Defines struct replica, which holds all parts of the replica. Each part has its own header, and
 * only the part's own file writes its struct. Other files call its functions, or read the fields
 * that its header documents. Everything belongs to the Raft loop unless marked otherwise. */
#ifndef TIERKV_CLUSTER_REPLICA_REPLICA_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_REPLICA_PRIVATE_H

#include "base/cluster_version_table.h"
#include "base/thread.h"
#include "cluster/peer/identity.h"
#include "cluster/raft/backend.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/raft/driver/leader_trust.h"
#include "cluster/replica/clock.h"
#include "cluster/replica/dispatch.h"
#include "cluster/replica/eraser.h"
#include "cluster/replica/forward/client.h"
#include "cluster/replica/forward/confirm.h"
#include "cluster/replica/forward/mail.h"
#include "cluster/replica/forward/server.h"
#include "cluster/replica/health/absence_log.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/health/pulse.h"
#include "cluster/replica/health/rival.h"
#include "cluster/replica/hint_relay.h"
#include "cluster/replica/history/memory.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/history_feed.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/lease/session_orphans.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/loop.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/admission.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/moved_members.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/members/releases.h"
#include "cluster/replica/members/wrong_data.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/queue.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/read_lease.h"
#include "cluster/replica/repair/repair.h"
#include "cluster/replica/replica.h"
#include "cluster/replica/status_private.h"
#include "cluster/replica/throttle.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/locks.h"
#include "cluster/replica/write/pacer.h"
#include "cluster/replica/write/precedence.h"
#include "cluster/replica/write/stage.h"
#include "cluster/replica/write/write.h"
#include "state/command/command.h"
#include "state/command/compression.h"
#include "state/machine/state.h"

/* How far the start has come. After a failure, each stage tells what has to be closed. */
enum replica_stage {
    REPLICA_STAGE_NONE,
    REPLICA_STAGE_LOOP,    /* After uv_loop_init */
    REPLICA_STAGE_HANDLES, /* After replica_loop_open */
    REPLICA_STAGE_WIRE,    /* After wire_open */
    REPLICA_STAGE_BACKEND, /* After backend_open_around */
    REPLICA_STAGE_DRIVER,  /* After driver_init */
};

struct replica {
    /* replica.c sets this group of fields at the start. Any thread may read them. */
    enum replica_stage stage;
    struct replica_options options; /* Owns copies of the strings */
    struct tiers *tiers;
    struct state *state;
    struct wire *wire; /* The network between nodes */
    struct thread thread;
    uint64_t run;    /* Random id, new for each start of the replica */
    bool was_member; /* The data directory belonged to a member at the start */
    /* The data directory is not the one with which the cluster knows this node. */
    bool has_wrong_data;
    /* The cause of has_wrong_data is a state that differs from the cluster's. */
    bool has_other_state;

    struct identity identity; /* This node's name and ids */
    struct replica_loop loop; /* The Raft loop and its handles */
    struct queue queue;       /* The operations in the replica */
    struct status status;     /* The status for other threads */

    struct driver driver;             /* Feeds libraft with events */
    struct leader_trust leader_trust; /* How long this node may trust that it leads */
    struct read_lease read_lease;     /* How long other threads may answer `default` reads */
    struct backend backend;           /* The log's files */
    struct truncate_state truncation; /* Keeps the log short */
    struct recent_changes *recent;    /* The latest changes of keys, in memory */
    /* Queries for changes that the field `recent` may be able to answer. */
    struct history_memory history_memory;
    /* Passes applied entries to the history, the archive of past changes on disk. */
    struct history_feed history_feed;
    struct history_sharing sharing; /* Access to the histories of other members */
    struct repair *repair; /* Replaces damaged values with intact copies from other members. */
    struct eraser eraser;  /* Removes erased versions from the files */
    /* Writes that had to wait, for example for a lock, and may now continue (write/stage.h). */
    struct replica_queue released;
    struct batcher batcher;       /* Packs writes into log entries */
    struct throttle throttle;     /* Slows writes down when flushes fall behind */
    struct forward_client client; /* Forwards operations to the leader */
    struct forward_server server; /* Serves operations that followers forward */
    struct mail mail;             /* Requests to one particular member */
    /* Delays the response to a change of users, roles or rules for key prefixes until all members
     * have flushed the change to disk, or until a timeout. */
    struct confirm confirm;
    struct catch_up catch_up;     /* Whether this node has applied what was committed */
    struct health health;         /* Whether this node can take writes */
    struct absence_log roll_call; /* Tracks and logs which peers do not answer the leader */
    struct pulse pulse; /* Checks that the leader hears this node, and that their states agree */
    struct agreement agreement; /* Whether this node's state matches the cluster's */
    /* Tracks another running cluster that stems from the same original cluster as this one, for
     * example by a restore from a backup. */
    struct rival rival;
    struct leases leases;         /* How long the leases of keys still last */
    struct timekeeper timekeeper; /* The cluster's clock, by which keys expire */
    struct locks locks;           /* Writes that wait for a lock */
    /* Writes that wait because their key is reserved for another writer. */
    struct precedence precedence;
    struct pacer pacer;             /* Paces large deletes */
    struct quotas quotas;           /* Enforces the quotas of key prefixes */
    struct session_orphans orphans; /* Keys of sessions that have ended */
    struct hint_relay hint_relay;   /* Tells followers which keys are read often */

    struct changes changes;                 /* Changes of the membership */
    struct own_member own_member;           /* This node's row in the member table */
    struct cluster_version cluster_version; /* Which commands the cluster may use */
    struct releases releases;               /* Which release each member runs */
    struct address_claims
        claims; /* Decides which member gets an address that several members report */
    struct admission admission; /* Which peers may connect */
    struct moved moved;         /* Members found at new addresses */
    struct forming forming;     /* Refuses writes until a new cluster has enough nodes */
    struct recovery recovery;   /* Recovery from the loss of a majority */

    struct transfer_serving servings[TRANSFERS_MAX]; /* State transfers to other nodes */
    struct transfer_fetching fetching;               /* The state transfer to this node */
};

#endif
