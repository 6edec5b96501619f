/* Checks whether this node can accept writes: whether its disks have space, and whether they
 * respond. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_HEALTH_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_HEALTH_H

#include "cluster/replica/health/disk_room.h"
#include "cluster/replica/replica.h"

#include <raft.h>
#include <stdatomic.h>

/* The results and counters of the health checks. Only health.c writes the fields. */
struct health {
    _Atomic bool no_space;               /* Writes are refused, except deletes */
    _Atomic bool no_space_at_all;        /* Deletes are refused too */
    char refusal[REPLICA_REFUSAL_BYTES]; /* Why writes are refused */
    bool disk_hangs;
    struct replica_cold_disk cold_disk;
    uint64_t looked_ms; /* When the disk was last checked; 0: never */
    struct disk_room room;
    /* Id of the last defragmentation, as returned by tiers_defragment; 0: none. */
    uint64_t packing_ticket;
    /* 1 + the log index that was durable when a shortage of space last made this node ask the
     * storage engine for a flush. The value prevents a second request for the same flush. */
    raft_index flush_asked;
    uint64_t appends_done, looks_without_append;
    uint64_t durable_index, looks_without_flush;
    uint64_t preload_progress, looks_without_preload;
    bool preload_hangs;
    /* The commit index is sampled once per election timeout. commit_since is the latest sample,
     * taken at commit_ms, and commit_before is the previous one. */
    raft_index commit_before, commit_since;
    uint64_t commit_ms;
    unsigned handovers;      /* Attempts to hand over since this leader became unhealthy */
    uint64_t handed_over_ms; /* When the last attempt began */
    raft_index lacks_behind; /* The log's last index when an entry was refused for lack of space */
    /* Since this time, this follower has had no disk space for the log entry after lacks_behind. 0
     * if it has refused no such entry. */
    uint64_t lacks_ms;
    /* When a follower without space may next ask for a state transfer, and the pause between
     * attempts. */
    uint64_t fetch_after_ms, fetch_pause_ms;
};

/* Checks the disks, and refuses writes or hands leadership over if necessary. Call it on the Raft
 * loop, every REPLICA_HOUSEKEEPING_MS. */
void health_check(struct replica *replica);
/* Whether a write is refused for lack of space. `deletes` means that the write only deletes. Any
 * thread may call this. */
static inline bool health_refuses(const struct health *health, bool deletes)
{
    return atomic_load_explicit(deletes ? &health->no_space_at_all : &health->no_space,
                                memory_order_relaxed);
}
/* Whether deletes must go into log entries without other writes, because disk space is short. A
 * follower that is short of space may still accept such an entry. Call it on the Raft loop. */
bool health_deletes_apart(const struct replica *replica);

/* Takes disk space for a new log entry of this size, or returns false if there is too little. With
 * `needed`, as for a delete, the entry may also use the space that is reserved for deletes. Call it
 * on the leader's Raft loop. */
bool health_reserve(struct replica *replica, size_t bytes, bool needed);
/* Like health_reserve, but on a follower, for an entry that the leader has sent. `former` means
 * that an earlier leader made the entry. */
bool health_log_takes(struct replica *replica, const struct raft_buffer *payload, bool former);

#endif
