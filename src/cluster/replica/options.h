/* The settings and callbacks that replica_start takes. The "state" is the data that results from
 * applying the Raft log. The "owner" is the caller of replica_start. */
#ifndef TIERKV_CLUSTER_REPLICA_OPTIONS_H
#define TIERKV_CLUSTER_REPLICA_OPTIONS_H

#include "tiers/tiers.h"

#include <stddef.h>
#include <stdint.h>

struct access_trace;
struct audit;
struct tls;

/* Where to store a state that another node sends. */
struct replica_state_paths {
    /* `warm` and `cold` are the tiers' directories. They are absent or empty, and their parents
     * exist. */
    char warm[4096];
    char cold[4096];
    char manifest[4096]; /* The file that tells the state's position in the log */
};

/* The identity that another node reports. If it denies access to its status, it tells only its ids,
 * and the other fields are 0. */
struct replica_neighbour {
    uint64_t cluster_id; /* 0: the node is in no cluster, or does not know the id yet */
    uint64_t raft_id;    /* Set only if the node denies access to its status */
    uint64_t incarnation;
    char raft_address[256];
};

struct replica_options {
    const char *directory; /* The Raft log's directory, DATA-DIR/log; created if missing */
    /* The directory of a log in the format of release 0.1. May be NULL, or not exist. */
    const char *former_directory;
    const char *identity_path; /* The file with the node's identity, DATA-DIR/node */
    /* The disk blocks of the Raft log that are known to be unreadable. The list may grow while the
     * replica starts, or while a damaged state is replaced. May be NULL. */
    struct log_bad_blocks *bad_blocks;
    /* The node's name. If empty, it comes from identity_path, or else from the certificate, or is
     * "node1". */
    const char *name;
    const char *raft_address; /* The address that peers use */
    const char *raft_listen;  /* host:port to bind */
    const char *http_address; /* The address that clients use */
    char etcd_address[256];   /* The address of this node's etcd API; empty: none */
    const char *version;      /* The program's release, for the member table */
    /* The previous release cannot open the data directory. If the state's version is below
     * CLUSTER_VERSION_OLDEST, some members may run an old release: see members/cluster_version.h. */
    bool excludes_previous_release;
    /* Client address of the node that founds the cluster, shown in the status; may be NULL */
    const char *founder;
    /* For a new data directory. True: found a cluster of one node. False: wait to join a cluster.
     */
    bool bootstrap;
    /* If this node founds a cluster: the intended number of voters; 0 counts as 1. The cluster
     * accepts no write that fewer than a majority of them would store: see members/forming.h. */
    unsigned initial_voters;
    /* This node will join as a member without a vote. While it has no data yet, its status shows
     * this to the node that founds the cluster. */
    bool joins_as_observer;
    /* This node has a backup to restore if it founds the cluster. Its status shows that too. */
    bool awaits_restore;
    /* For a majority that is lost for good: this node becomes the only member of a new cluster and
     * keeps all its data. Never start another node of the old cluster with its old directory again.
     * The replica forms the new cluster once, and does so again only after a start without this
     * option. It refuses while another member runs. */
    bool force_new_cluster;
    /* The state was salvaged, which means that its unreadable keys were dropped. The Raft log may
     * still have writes from before that: see state_salvage_follow. */
    bool follows_salvage;
    /* If the state was restored from a backup: the id of the backed-up cluster; otherwise 0. If the
     * state still has that id, this node founds a new cluster from it. */
    uint64_t restored_cluster_id;
    /* Asks the node at `http_address` for its identity, and returns false if no node answers with
     * one. replica_start calls this function, which may block briefly. If it is NULL, nobody is
     * asked. */
    bool (*neighbour_ask)(void *context, const char *http_address,
                          struct replica_neighbour *ret_neighbour);
    /* Called on the Raft loop for each user key that is put or deleted, except while the log is
     * replayed at a start. May be NULL. */
    void (*key_written)(const void *key, size_t key_len);
    uint64_t boot_id; /* Changes when the machine boots; 0: unknown */
    uint32_t election_timeout_ms;
    bool adapts_patience; /* A silent leader may count as lost before the election timeout */
    uint32_t heartbeat_ms;
    unsigned leader_priority;      /* Up to COMMAND_PRIORITY_MAX: see members/priority.h */
    uint32_t operations_max;       /* Limit of waiting operations; beyond it: REPLICA_BUSY */
    uint64_t operations_bytes_max; /* Limit of the total size of waiting commands */
    /* Several writes share one log entry. An entry takes no further write beyond this size. */
    uint64_t entry_bytes_max;
    uint32_t entries_in_flight_max;
    /* How long a large delete may wait until the earlier ones are flushed (write/pacer.h). */
    uint32_t delete_wait_ms_max;
    /* Compress the entries that this node makes as the leader. Every node can read both compressed
     * and uncompressed entries. */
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
    /* The directory of the history, which keeps log entries after Raft no longer needs them, and
     * its limits of size and age. With NULL or 0 bytes there is no history. */
    const char *history_directory;
    uint64_t history_bytes, history_age_ms;
    uint64_t history_memory_bytes; /* What the history may take while it has much to delete */
    /* How often the files of history and log are verified (0: never), and the node's rate limit, of
     * which each gets a part (runtime/scrub_rates.h). */
    uint64_t scrub_interval_ms, scrub_bytes_per_second_max;
    uint64_t rebuilds;          /* How often this process has replaced a damaged state */
    struct tiers *tiers;        /* The storage engine; borrowed */
    struct audit *audit;        /* Borrowed; NULL: there is no audit trail */
    struct access_trace *trace; /* Borrowed; NULL: changes are not traced */
    struct tls *tls;            /* Borrowed; NULL: peers talk without TLS */

    /* The path of the manifest file, which exists if the current state came by a state transfer.
     * NULL if there can be no such file. */
    const char *manifest_path;
    /* Callbacks for receiving a state, called on a thread of the replica. state_begin prepares
     * empty paths for a new state. state_commit makes the next start use that state, atomically and
     * durably. On failure they return -1 and set error_text. They are NULL if this node cannot
     * replace its state. */
    int (*state_begin)(void *context, struct replica_state_paths *ret_paths, char *error_text,
                       size_t error_text_size);
    int (*state_commit)(void *context, char *error_text, size_t error_text_size);
    uint64_t warm_map_bytes; /* For a received state; as in struct tiers_options */
    /* Finds the paths that state_begin prepared last, or those of an unfinished transfer from
     * before the start. Returns false if there are none. Does not wait for a disk. May be NULL. */
    bool (*state_find)(void *context, struct replica_state_paths *ret_paths);
    /* Reports that a new state is complete. The Raft loop calls this once. The owner then stops the
     * replica, closes the engine, and starts both again on the new state. */
    void (*state_received)(void *context);
    /* Reports changed keys. The Raft loop calls this after each entry that has taken a revision,
     * while replica_watch is on. May be NULL if nobody watches. All arguments are borrowed for the
     * call.
     *
     * - `records` are the new versions of user keys, if any, in the order of the changes. A
     *   tombstone is a deleted key. NULL means that memory ran out, and only the history has the
     *   changes.
     * - `revision` is the store's revision after the entry.
     * - `formers` are some of the replaced versions.
     */
    void (*on_changes)(void *context, const struct tiers_record *const *records, size_t n,
                       uint64_t revision, const struct tiers_record *const *formers,
                       size_t n_formers);
    /* Tells the owner to refuse clients' reads of revisions before `revision`: see
     * replica_compact_new. Called at the start, then by the Raft loop. May be NULL. */
    void (*on_compacted)(void *context, uint64_t revision);
    /* Reports an erasure of the keys in [from, to). With to_len 0 the range has no end. Clients
     * must no longer get the versions that were replaced or deleted up to `revision`. Called at the
     * start for the latest erasures, then by the Raft loop. May be NULL. */
    void (*on_erased)(void *context, uint64_t revision, const void *from, size_t from_len,
                      const void *to, size_t to_len);
    /* Reports the cluster version, a number that tells which commands the cluster may use. Releases
     * that do not know this version can no longer use the data. The Raft loop calls this once for
     * each version that it finds, but never during or after state_commit. May be NULL. */
    void (*on_upgraded)(void *context, unsigned cluster_version);
    /* The Raft loop calls this once, when the node cannot go on. */
    void (*on_failed)(void *context, const char *reason);
    /* Reports that the state is so damaged that it must be replaced as a whole. May be NULL. The
     * Raft loop calls it in two cases:
     *
     * - In place of on_failed, if the damage keeps an entry from being applied.
     * - Once, if a read has met damage in the index, and there are other members. The replica then
     *   keeps running, and a call for the first case may follow.
     */
    void (*on_damaged)(void *context, const char *reason);
    void *context;
};

#endif
