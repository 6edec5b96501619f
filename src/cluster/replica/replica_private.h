/* Defines struct replica: a small core that all files of the replica share, and pointers to its
 * parts, grouped by folder. This header includes no part. A file that uses a part includes the
 * part's header, so its includes show which parts it touches.
 *
 * Only a part's own file writes its struct. Other files call its functions, or read the fields that
 * its header documents.
 *
 * The Raft loop (loop.c) owns the core and every part. Other threads reach them only through
 * inboxes, atomic fields and fields with a mutex:
 * - The threads that serve clients use `queue`, `status` and `read_lease`. They also read what
 *   `loop`, `health`, `catch_up` and `quotas` publish, and take questions from `rpc`.
 * - The engine reports flushes to `truncation`, and damaged values to `repair`.
 * - The history's thread returns finished queries to `sharing`.
 * - The thread that joins a cluster reports new addresses to `moved`.
 * Each state transfer has a thread of its own (transfer/transfer.h). */
#ifndef TIERKV_CLUSTER_REPLICA_REPLICA_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_REPLICA_PRIVATE_H

#include "base/thread.h"
#include "cluster/peer/identity.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/replica/clock.h"
#include "cluster/replica/loop.h"
#include "cluster/replica/queue.h"
#include "cluster/replica/read_lease.h"
#include "cluster/replica/replica.h"
#include "cluster/replica/status_private.h"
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

    /* The core. */
    struct identity identity;     /* This node's name and ids */
    struct replica_loop loop;     /* The Raft loop and its handles */
    struct queue queue;           /* The operations in the replica */
    struct status status;         /* The status for other threads */
    struct driver driver;         /* Feeds libraft with events */
    struct read_lease read_lease; /* How long other threads may answer `default` reads */
    uint64_t request_number;      /* Of the latest request to a member (member_request.h) */
    /* Writes that had to wait, for example for a lock, and may now continue (write/stage.h). */
    struct replica_queue released;

    /* The memory of the parts below (parts.h). No pointer changes while the replica runs. */
    struct replica_parts *parts;

    /* The Raft log and the leader's term */
    struct backend *backend;           /* The log's files */
    struct truncate_state *truncation; /* Keeps the log short */
    struct leader_trust *leader_trust; /* How long this node may trust that it leads */

    /* write/ and quota/: a write's way into the log */
    struct locks *locks;           /* Writes that wait for a lock */
    struct precedence *precedence; /* Writes whose key is booked for another writer */
    struct quotas *quotas;         /* Enforces the quotas of key prefixes */
    struct pacer *pacer;           /* Paces large deletes */
    struct batcher *batcher;       /* Gathers writes in log entries */
    struct packer *packer;         /* Compresses their values */
    struct throttle *throttle;     /* Slows writes down when flushes fall behind */

    /* messages/: requests between members */
    struct forward_client *client; /* Forwards operations to the leader */
    struct forward_server *server; /* Serves operations that followers forward */
    struct member_rpc *rpc;        /* Requests to one particular member */
    struct confirm *confirm;       /* Waits until all members have flushed a change of rights */
    struct hint_relay *hint_relay; /* Tells followers which keys are read often */

    /* lease/: whatever expires */
    struct timekeeper *timekeeper;   /* The cluster's clock, by which keys expire */
    struct leases *leases;           /* How long the leases of keys still last */
    struct session_orphans *orphans; /* Keys of sessions that have ended */

    /* history/: past changes of keys */
    struct recent_changes *recent;         /* The latest changes, in memory */
    struct history_memory *history_memory; /* Queries that `recent` may be able to answer */
    struct history_feed *history_feed;     /* Passes applied entries to the history on disk */
    struct history_sharing *sharing;       /* Access to the histories of other members */
    struct eraser *eraser;                 /* Removes erased versions from the files */

    /* health/: whether this node may serve */
    struct catch_up *catch_up;      /* Whether it has applied what was committed */
    struct health *health;          /* Whether it can take writes */
    struct status_reports *reports; /* Whether the leader hears it */
    struct agreement *agreement;    /* Whether its state matches the cluster's */
    struct absence_log *roll_call;  /* Which peers do not answer the leader */
    struct rival *rival;            /* Another running cluster with the same origin */

    /* members/: who belongs to the cluster */
    struct changes *changes;                 /* Changes of the membership */
    struct farewell *farewell;               /* Whether this node is about to be removed */
    struct own_member *own_member;           /* This node's row in the member table */
    struct cluster_version *cluster_version; /* Which commands the cluster may use */
    struct releases *releases;               /* Which release each member runs */
    struct address_claims *claims;           /* Who gets an address that several members report */
    struct admission *admission;             /* Which peers may connect */
    struct moved *moved;                     /* Members found at new addresses */
    struct forming *forming;         /* Refuses writes until a new cluster has enough nodes */
    struct recovery *recovery;       /* Recovery from the loss of a majority */
    struct priority_state *priority; /* Moves the leadership to the preferred voter */

    /* transfer/ and repair/: copies from one member for another */
    struct transfer_serving *servings;  /* TRANSFERS_MAX state transfers to other nodes */
    struct transfer_fetching *fetching; /* The state transfer to this node */
    struct repair *repair;              /* Replaces damaged values with intact copies */
};

/* Returns the name of the member `id` for a message, or "?" if the member table lacks it. */
static inline const char *replica_member_name(const struct replica *replica, raft_id id)
{
    const struct command_member *row = state_member_find(replica->state, id);
    return row != NULL ? row->name : "?";
}

#endif
