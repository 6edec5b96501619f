/* The parts of the replica. Each has a header of its own. Only its own file writes its struct;
 * others call its functions, or read the members that its header documents. Everything belongs to
 * the Raft loop unless marked otherwise. */
#ifndef TIERKV_CLUSTER_REPLICA_REPLICA_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_REPLICA_PRIVATE_H

#include "base/thread.h"
#include "cluster/peer/identity.h"
#include "cluster/raft/backend.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/raft/driver/leader_lease.h"
#include "cluster/replica/clock.h"
#include "cluster/replica/dispatch.h"
#include "cluster/replica/eraser.h"
#include "cluster/replica/forward/client.h"
#include "cluster/replica/forward/confirm.h"
#include "cluster/replica/forward/mail.h"
#include "cluster/replica/forward/server.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/health/pulse.h"
#include "cluster/replica/health/rival.h"
#include "cluster/replica/health/roll_call.h"
#include "cluster/replica/hint_relay.h"
#include "cluster/replica/history/memory.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/history_feed.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/lease/session_orphans.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/loop.h"
#include "cluster/replica/members/admission.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/claims.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/moved.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/members/releases.h"
#include "cluster/replica/members/wrong_data.h"
#include "cluster/replica/queue.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/repair/repair.h"
#include "cluster/replica/replica.h"
#include "cluster/replica/return.h"
#include "cluster/replica/status_private.h"
#include "cluster/replica/throttle.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/locks.h"
#include "cluster/replica/write/precedence.h"
#include "cluster/replica/write/stage.h"
#include "cluster/replica/write/write.h"
#include "state/command/command.h"
#include "state/command/compression.h"
#include "state/machine/state.h"

/* How far the start has come. After a failure, each stage tells what has to be closed. */
enum replica_stage {
    REPLICA_STAGE_NONE,
    REPLICA_STAGE_LOOP,    /* uv_loop_init */
    REPLICA_STAGE_HANDLES, /* replica_loop_open */
    REPLICA_STAGE_WIRE,    /* wire_open */
    REPLICA_STAGE_BACKEND, /* backend_open */
    REPLICA_STAGE_DRIVER,  /* driver_init */
    REPLICA_STAGE_RUNNING, /* raft_io.init: from here on raft_io.close closes everything */
};

struct replica {
    /* Set by replica.c at the start. Any thread may read them. */
    enum replica_stage stage;
    struct replica_options options; /* With copies of its texts */
    struct tiers *tiers;
    struct state *state;
    struct wire *wire; /* The network between nodes */
    struct thread thread;
    uint64_t run;         /* Random number of this start */
    bool was_member;      /* See replica_was_member */
    bool has_wrong_data;  /* See replica_has_wrong_data */
    bool has_other_state; /* The data is wrong because its state differs */

    struct identity identity; /* Who this node is */
    struct replica_loop loop; /* The Raft loop and its handles */
    struct queue queue;       /* The operations in the replica */
    struct status status;     /* The status for other threads */

    struct driver driver;                 /* Steps libraft's core */
    struct leader_lease leader_lease;     /* How long leadership holds */
    struct backend backend;               /* The log's files */
    struct truncation truncation;         /* Keeps the log short */
    struct recent_changes *recent;        /* Answers before the history */
    struct history_memory history_memory; /* Questions that those can answer */
    struct history_feed history_feed;     /* Feeds the history */
    struct history_sharing sharing;       /* The histories of the other members */
    struct repair *repair;                /* Damaged values, here and on other members */
    struct eraser eraser;                 /* Removes erased versions from the files */
    struct operation_queue released;      /* Writes between two stages */
    struct batcher batcher;               /* Writes into log entries, and results back */
    struct throttle throttle;             /* Slows writes down when flushes fall behind */
    struct forward_client client;         /* Operations passed on to the leader */
    struct forward_server server;         /* The same as the leader gets them */
    struct mail mail;                     /* Requests to one particular member */
    struct confirm confirm;         /* Changes of users and roles, until all members have them */
    struct catch_up catch_up;       /* Whether this node has applied what was committed */
    struct health health;           /* Whether this node can take writes */
    struct roll_call roll_call;     /* Which peers do not answer the leader */
    struct pulse pulse;             /* Whether this node is heard, and agrees with the others */
    struct agreement agreement;     /* Whether its state is the cluster's */
    struct rival rival;             /* Another cluster with the same ancestor */
    struct leases leases;           /* How long the leases of keys still last */
    struct timekeeper timekeeper;   /* The clock by which keys end */
    struct locks locks;             /* Writes that wait for a lock */
    struct precedence precedence;   /* Writes that wait for a contender */
    struct quotas quotas;           /* The room of the rules */
    struct session_orphans orphans; /* Keys of sessions that have ended */
    struct hint_relay hint_relay;   /* The leader's heat on its way to the other members */

    struct changes changes;                 /* Changes of the membership */
    struct own_member own_member;           /* This node's row in the member table */
    struct cluster_version cluster_version; /* Which commands the cluster may use */
    struct releases releases;               /* Which release each member runs */
    struct claims claims;                   /* Who gets an address */
    struct admission admission;             /* Which peers may connect */
    struct moved moved;                     /* Members found at new addresses */
    struct forming forming;                 /* Until enough nodes have joined the founder */
    struct recovery recovery;               /* From a lost majority */

    struct transfer_serving servings[TRANSFERS_MAX]; /* The state on its way to other nodes */
    struct transfer_fetching fetching;               /* The state on its way to this node */
};

#endif
