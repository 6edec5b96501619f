/* What a replica is started with: see replica_start. */
#ifndef TIERKV_CLUSTER_REPLICA_OPTIONS_H
#define TIERKV_CLUSTER_REPLICA_OPTIONS_H

#include "tiers/tiers.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct access_trace;
struct audit;
struct tls;

/* Where to store a state that another node sends. */
struct replica_state_paths {
    char warm[4096]; /* Directories: absent or empty; their parents exist */
    char cold[4096];
    char manifest[4096]; /* A file */
};

/* What another node says of itself. One that refuses its status tells only the ids; the rest is then 0. */
struct replica_neighbour {
    uint64_t cluster_id; /* 0: it is in no cluster, or does not know it yet */
    uint64_t raft_id;    /* Only if it refuses its status */
    uint64_t incarnation;
    char raft_address[256];
};

struct replica_options {
    const char *directory;        /* DIR/log; made if it is missing */
    const char *former_directory; /* With the log of release 0.1; NULL or missing: there is none */
    const char *identity_path;    /* DIR/node */
    /* Of the log. A start and a resync add to them. May be NULL */
    struct log_bad_blocks *bad_blocks;
    const char *name; /* Empty: that at identity_path, or else the certificate's, or "node1" */
    const char *raft_address; /* The address that peers use */
    const char *raft_listen;  /* host:port to bind */
    const char *http_address; /* The address that clients use */
    char etcd_address[256];   /* The one that clients of etcd use; empty: none */
    const char *version;      /* Of the program, for the member table */
    /* Client address of the node that founds the cluster, shown in the status; may be NULL */
    const char *founder;
    /* If the directory is new: found a cluster of one node. Otherwise wait to join one */
    bool bootstrap;
    /* If this node founds a cluster: the voters that it is meant to have. It takes no write that fewer than a
     * majority of them would store: see members/forming.h. 0: as 1 */
    unsigned initial_voters;
    bool joins_as_observer; /* Shown in the status while the node is empty, for the founder */
    /* For a majority that is lost for good: this node becomes the only member of a new cluster and
     * keeps all its data. Never start another node of the old cluster with its old directory again.
     * The replica does this once, and again only after a start without this option. It refuses
     * while another member runs. */
    bool force_new_cluster;
    /* A salvage has lost keys, and the log may have writes from before it: see state_salvage_follow */
    bool follows_salvage;
    /* The state comes from a backup of the cluster with this id. If it still has that id, this node
     * founds a new cluster with it. 0: it comes from none */
    uint64_t restored_cluster_id;
    /* Asks who is at that client address. False: no node says so. replica_start calls this function;
     * it may block briefly. NULL: nobody is asked. */
    bool (*neighbour_ask)(void *context, const char *http_address,
                          struct replica_neighbour *ret_neighbour);
    uint64_t boot_id; /* Changes when the machine boots; 0: unknown */
    uint32_t election_timeout_ms;
    uint32_t heartbeat_ms;
    uint32_t operations_max;       /* Limit of waiting operations; beyond it: REPLICA_BUSY */
    uint64_t operations_bytes_max; /* Limit of the bytes of their commands */
    uint64_t entry_bytes_max;      /* No further write is added to an entry beyond this size */
    uint32_t entries_in_flight_max;
    /* Compress the entries that this node makes as the leader. Every node reads both kinds. */
    bool log_compression;
    uint64_t log_cache_bytes; /* The log in memory is truncated to stay below about this size */
    /* Writes are refused when the log's disk has less space left than this, or less than 48 MiB. */
    uint64_t disk_free_bytes_min;
    bool cold_is_apart; /* The cold tier is on another file system than the log */
    uint64_t transfer_bytes_per_second_max; /* Rate limit for sending a state; 0: no limit */
    /* Disk space for old log entries kept for members that are away. A member that needs older
     * entries receives a full copy of the state. */
    uint64_t log_retained_bytes;
    /* Disk space for log entries kept while a node receives a full copy of the state. If they need
     * more, the transfer starts again. */
    uint64_t transfer_log_bytes_max;
    /* Where to keep the log's entries after Raft needs them no longer, and for how long. NULL or 0
     * bytes: nowhere */
    const char *history_directory;
    uint64_t history_bytes, history_age_ms;
    /* The history's files are verified once in this time, at this rate at most. 0: never; no limit */
    uint64_t scrub_interval_ms, scrub_bytes_per_second_max;
    uint64_t rebuilds;          /* How often this process has replaced a damaged state */
    struct tiers *tiers;        /* Borrowed */
    struct audit *audit;        /* Borrowed; NULL: there is no trail */
    struct access_trace *trace; /* Borrowed; NULL: changes are not traced */
    struct tls *tls;            /* Borrowed; NULL: peers talk without TLS */

    /* State transfer. The file that came with the current state if another node sent that state.
     * NULL: there can be none. */
    const char *manifest_path;
    /* A thread of the replica calls these functions. -1: failed; error_text says why. NULL: this
     * node cannot replace its state. state_begin makes an empty place for a new state. state_commit
     * makes that state the one of the next start, atomically and durably. */
    int (*state_begin)(void *context, struct replica_state_paths *ret_paths, char *error_text,
                       size_t error_text_size);
    int (*state_commit)(void *context, char *error_text, size_t error_text_size);
    /* The place that state_begin has made last, or one with an unfinished state from before the start. False: there is
     * none. Waits for no disk. May be NULL. */
    bool (*state_find)(void *context, struct replica_state_paths *ret_paths);
    /* The Raft loop calls this once. The owner then stops the replica, closes the engine, and
     * starts both again on the new state. */
    void (*state_received)(void *context);
    /* The Raft loop calls this after each entry that has taken a revision, while somebody watches:
     * replica_watch. The new versions of user keys, if any, in the order of the changes; a tombstone is a
     * deleted key. All is borrowed for the call. `revision` is the store's after the entry. NULL records: some
     * were lost for want of memory, and only the history has them. `formers`: some of the versions that they have
     * replaced. May be NULL if nobody watches. */
    void (*on_changes)(void *context, const struct tiers_record *const *records, size_t n,
                       uint64_t revision, const struct tiers_record *const *formers,
                       size_t n_formers);
    /* Clients' reads of what was before this revision are to be refused: see replica_compact_new. Called
     * at the start, then by the Raft loop. May be NULL. */
    void (*on_compacted)(void *context, uint64_t revision);
    /* No client may get the versions of these keys any more that were replaced or deleted by that revision. to_len 0:
     * there is no end. Called at the start for the last erasures, then by the Raft loop. May be NULL. */
    void (*on_erased)(void *context, uint64_t revision, const void *from, size_t from_len,
                      const void *to, size_t to_len);
    /* The Raft loop calls this once for each cluster version that it finds. Earlier releases can no longer use the data. Never during or
     * after state_commit. May be NULL. */
    void (*on_upgraded)(void *context, unsigned cluster_version);
    /* The Raft loop calls this once, when the node cannot go on. */
    void (*on_failed)(void *context, const char *reason);
    /* The state is damaged so that only a whole new one helps. The Raft loop calls this in place of on_failed
     * if that keeps an entry from being applied. It also calls it once if a read has met damage in the index, and
     * there are other members: then the replica runs on, and a call of the first kind may follow. May be NULL. */
    void (*on_damaged)(void *context, const char *reason);
    void *context;
};

#endif
