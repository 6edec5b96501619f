/* Whether this node can take writes: room on its disks, and whether they answer. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_HEALTH_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_HEALTH_H

#include "cluster/replica/health/disk_room.h"
#include "cluster/replica/replica.h"

#include <raft.h>
#include <stdatomic.h>

/* Only health.c writes it. */
struct health {
    _Atomic bool no_space;               /* Writes are refused, except deletes */
    _Atomic bool no_space_at_all;        /* Deletes are refused too */
    char refusal[REPLICA_REFUSAL_BYTES]; /* Why writes are refused */
    bool disk_hangs;
    struct replica_cold_disk cold_disk;
    uint64_t looked_ms; /* When the disk was last checked; 0: never */
    struct disk_room room;
    uint64_t packing_ticket; /* Of the last tiers_defragment; 0: none */
    raft_index flush_asked;  /* See truncate_flush_ask */
    uint64_t appends_done, looks_without_append;
    uint64_t durable_index, looks_without_flush;
    uint64_t preload_progress, looks_without_preload;
    bool preload_hangs;
    /* The commit index at the beginning of the last election timeout and of this one, and when this one began */
    raft_index commit_before, commit_since;
    uint64_t commit_ms;
    unsigned handovers;      /* Number of attempts since this leader became unhealthy */
    uint64_t handed_over_ms; /* When the last attempt began */
    raft_index lacks_behind; /* There is no room for the entries after this one; 0: there is */
    uint64_t lacks_ms;       /* Since when; 0: no entry is refused */
    /* When to fetch the state instead, and the pause between attempts */
    uint64_t fetch_after_ms, fetch_pause_ms;
};

/* Raft loop, every REPLICA_HOUSEKEEPING_MS. */
void health_check(struct replica *replica);
/* Any thread. Whether writes are refused. `deletes`: whether even deletes are. */
static inline bool health_refuses(const struct health *health, bool deletes)
{
    return atomic_load_explicit(deletes ? &health->no_space_at_all : &health->no_space,
                                memory_order_relaxed);
}
/* Raft loop. Whether space is short. Deletes then travel in entries of their own, which followers
 * recognise and accept. */
bool health_deletes_apart(const struct replica *replica);

/* Raft loop of the leader. Whether the disks have room for an entry of this size; if so, reserves
 * it. `needed`: the entry may use the reserve. */
bool health_reserve(struct replica *replica, size_t bytes, bool needed);
/* The same for an entry that the leader sent. `former`: an earlier leader made it. */
bool health_log_takes(struct replica *replica, const struct raft_buffer *payload, bool former);

#endif
