/* A replica: this node's part in the Raft group. Other modules include only this header of
 * src/raft.
 *
 * The replica runs one thread, the Raft loop, with a libuv loop of its own. That thread drives
 * libraft and applies committed entries to the engine. Other threads send it operations through an
 * inbox. replica_admit bounds how many wait. Each operation returns exactly once, to the inbox that
 * its requester named. */
#ifndef TIERKV_REPLICA_REPLICA_H
#define TIERKV_REPLICA_REPLICA_H

#include "base/inbox.h"
#include "command/command.h"
#include "history/changes.h"
#include "history/versions.h"
#include "tiers/tiers.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REPLICA_ERRORS(X)                                                                          \
    X(REPLICA_NOT_LEADER, -1, "this node is not the leader")                                       \
    X(REPLICA_NO_LEADER, -2, "no leader is known")                                                 \
    X(REPLICA_BUSY, -3, "too many requests are waiting")                                           \
    X(REPLICA_UNKNOWN, -4, "leadership was lost during the request: the outcome is unknown")       \
    X(REPLICA_TOO_LARGE, -5, "the request is too large")                                           \
    X(REPLICA_NO_SPACE, -6, "the disk is full")                                                    \
    X(REPLICA_SHUTDOWN, -7, "the node is shutting down")                                           \
    X(REPLICA_CONFLICT, -8, "the request conflicts with the cluster's membership")                 \
    X(REPLICA_UNREACHABLE, -9, "the node did not answer or did not catch up in time")              \
    X(REPLICA_NO_MEMORY, -10, "out of memory")                                                     \
    X(REPLICA_STOPPED, -11, "the node stopped after a failure")                                    \
    X(REPLICA_INVALID, -12, "an argument is out of its range")                                     \
    X(REPLICA_NO_MEMBER, -13, "there is no such member")                                           \
    X(REPLICA_NO_HISTORY, -14, "this node keeps no history: history_bytes is 0")                   \
    X(REPLICA_HISTORY_FAILED, -15, "the history cannot be read; the node's log says why")          \
    X(REPLICA_REFUSED, -16, "a condition does not hold")                                           \
    X(REPLICA_NO_LEASE, -17, "there is no such lease")                                             \
    X(REPLICA_LEASE_EXISTS, -18, "there is a lease with this id")                                  \
    X(REPLICA_TOO_MANY_KEYS, -19,                                                                  \
      "the request covers more than 65536 keys, or 16 MiB of keys: divide it")                     \
    X(REPLICA_COLD_DISK, -30, "the cold disk of this node does not work")                          \
    X(REPLICA_TOO_EARLY, -20,                                                                      \
      "a member of the cluster runs an older version, which does not know this request")

enum replica_error {
#define X(name, code, message) name = code,
    REPLICA_ERRORS(X)
#undef X
};
const char *replica_strerror(int error);

/* ---- Operations ---- */

struct access_trace;
struct audit;
struct grants_change;
struct grants_registry;
struct naming_registry;
struct replica;
struct tls;

enum replica_operation_type {
    REPLICA_WRITE,       /* Propose a command; done when this node has applied it */
    REPLICA_READ_INDEX,  /* Done when a read of the local state is linearizable */
    REPLICA_JOIN,        /* Make a node a voter, or update its addresses */
    REPLICA_REMOVE,      /* Take a member out of the cluster */
    REPLICA_REPLACE,     /* Join a node, then remove another member */
    REPLICA_TRANSFER,    /* Make another voter the leader */
    REPLICA_PROMOTE,     /* Give an observer a vote */
    REPLICA_DEMOTE,      /* Take a member's vote: it goes on as an observer */
    REPLICA_HISTORY,     /* Find earlier versions of a key, up to what this node has applied */
    REPLICA_CHANGES,     /* Find all changes of a range of keys after a revision, if applied */
    REPLICA_LEASE_RENEW, /* Give a lease its full time again */
    REPLICA_LEASE_GET,   /* How long a lease still lasts, and its keys */
};

/* The requester creates and frees an operation. From replica_submit until it returns through
 * `reply`, it belongs to the Raft loop. */
struct replica_operation {
    struct inbox_item item; /* First: an inbox_item * taken from `reply` is this operation */
    enum replica_operation_type type;
    struct inbox *reply; /* Receives the operation when it is done. Must outlive it */
    void *owner;         /* For the requester's use */
    void *replica_;      /* For the replica's use, while it has the operation */
    /* For operations of the replica itself, which have no `reply`. Raft loop */
    void (*returned)(struct replica *replica, struct replica_operation *operation);
    /* A write, a read index, or a question about a lease: if another node leads, this node asks it, and
     * returns the operation once it has applied the result itself. Then a `stale` read here sees the
     * write. It returns as REPLICA_NOT_LEADER only while a member has a version before 0.2.0 */
    bool forward;
    /* 1 + the version of the grants that allow it; 0: it needs none. The leader refuses it as REPLICA_BUSY if
     * it comes from another node, and those grants are long outdated */
    uint64_t allowed_by;

    int status;        /* Result: 0 or a REPLICA_ code */
    uint64_t revision; /* Result of a write */
    uint64_t index;    /* Result: log index of the write, or read index */

    union {
        struct {
            void *command; /* Encoded, from malloc */
            size_t command_bytes;
            bool deletes; /* Only deletes: accepted even if there is no space for other writes */
            /* If another lease holds the lock that the command takes: how long to wait for it, in the
             * order of arrival. Then REPLICA_REFUSED */
            uint64_t wait_ms;
            uint64_t
                waited_ms; /* In earlier requests: it counts as having arrived so much earlier */
            uint64_t wait_until_ms, arrival; /* For the replica's use */
            /* Results of a transaction. refused_at, present: if it was refused, the operation of the
             * command, from 0, and the mod_revision of its key. counts: if it deletes, how many keys
             * each operation has changed; else NULL. Freed with this operation */
            uint32_t refused_at;
            uint64_t present;
            uint32_t *counts;
            /* It returns once every member has it durably, or after two election timeouts. Result: the
             * names of the members that have not confirmed it by then, with commas between them; or NULL.
             * Freed with this operation */
            bool everywhere;
            char *lagging;
        };
        struct replica_change *change;   /* Borrowed until the operation returns */
        struct replica_history *history; /* From replica_history_new */
        struct history_changes *changes; /* From replica_changes_new */
        struct replica_lease *lease;     /* From replica_lease_new */
    };
};

struct replica_join {
    char name[65]; /* 1 to 64 of A-Z a-z 0-9 . _ - */
    char http_address[256];
    char raft_address[256];
    char etcd_address[256]; /* For gRPC; empty: none. It counts only with a version */
    char version[33];       /* Of the node's program; empty: unknown */
    uint64_t incarnation;   /* Of the data directory; 0: unknown */
    bool observer;          /* A new member gets no vote. Others keep the role that they have */
};

#define REPLICA_DETAIL_BYTES 256

/* A change of the membership. It may still happen after REPLICA_UNKNOWN, REPLICA_UNREACHABLE or
 * REPLICA_NOT_LEADER. A repeated request continues where the last one ended. */
struct replica_change {
    struct replica_join join; /* JOIN, REPLACE: the new node */
    /* REMOVE, REPLACE: the member to remove. TRANSFER: the next leader; empty: any voter. PROMOTE,
     * DEMOTE: the member */
    char name[65];
    /* REMOVE, REPLACE, DEMOTE: go on even if the remaining voters have no quorum. REPLACE: go on even if
     * the member to remove is alive. */
    bool force;
    /* Result: one sentence that explains a refusal; may be empty */
    char detail[REPLICA_DETAIL_BYTES];
};

struct replica_history {
    unsigned char key[TIERS_KEY_BYTES_MAX];
    size_t key_len;
    uint64_t before; /* Only versions before this revision; UINT64_MAX: all */
    size_t n_max, bytes_max;
    struct history_versions versions; /* Result; freed with the operation */
};

#define REPLICA_LEASE_KEYS_MAX 1000

struct replica_lease {
    uint64_t id;
    uint64_t ttl_ms, left_ms; /* Results */
    /* Results of LEASE_GET: the owner's text, and the keys that end with the lease or that it holds, the
     * first of them at least. Freed with the operation */
    char *text;
    size_t text_len;
    struct tiers_key *keys;
    size_t n_keys;
    bool more_keys;
};

struct replica_put {
    const void *key;
    size_t key_len;
    const void *value;
    size_t value_len;
};

#define REPLICA_PUTS_MAX 4096

/* replica_put_new sets all keys atomically; replica_delete_new deletes one key. Both copy their
 * arguments. NULL: out of memory, or a size is out of range. Any thread. */
struct replica_operation *replica_put_new(const struct replica_put *puts, size_t n);
struct replica_operation *replica_delete_new(const void *key, size_t key_len);
/* A command of any type that command/command.h has for clients. Copies the operations. */
struct replica_operation *replica_command_new(enum command_type type, const struct command_op *ops,
                                              size_t n);
/* Sets `forward`: a read can be passed on at no risk. */
struct replica_operation *replica_read_index_new(void);
/* Asks for versions of a key before that revision (UINT64_MAX: all): at most n_max, at least 1, and
 * not many more bytes of values than bytes_max. NULL: out of memory, or the key is not valid. */
struct replica_operation *replica_history_new(const void *key, size_t key_len, uint64_t before,
                                              size_t n_max, size_t bytes_max);
/* Asks for the changes of the keys from `from` on and before `to` (to_len 0: there is no end) after a
 * revision: not many more bytes than bytes_max. If nothing was applied after that revision, the
 * answer comes at once, from a node without a history, too. It then only says what is applied:
 * `upto`. NULL: out of memory, or a key is too long. */
struct replica_operation *replica_changes_new(const void *from, size_t from_len, const void *to,
                                              size_t to_len, uint64_t after, size_t bytes_max);
/* Writes that make a lease, and end it. `text` is the owner's: see struct replica_lease. NULL: out of
 * memory. */
struct replica_operation *replica_lease_set_new(uint64_t id, uint64_t ttl_ms, const char *text);
struct replica_operation *replica_lease_end_new(uint64_t id);
/* A write that sets the revision of on_compacted on all nodes, for good. REPLICA_REFUSED: it is no later
 * than the last one, or yet to come. NULL: out of memory, or the revision is 0. */
struct replica_operation *replica_compact_new(uint64_t revision);
/* A write that changes users and roles. REPLICA_REFUSED: `present` is an enum grants_refusal. It sets
 * `forward` and `everywhere`. NULL: out of memory, or the change cannot be encoded. */
struct replica_operation *replica_grant_new(const struct grants_change *change);
/* Lets a write name the user, which may be empty, and the IPv6 address of who asks for it. False: out of
 * memory. */
bool replica_operation_sign(struct replica_operation *operation, const char *user,
                            const unsigned char address[static 16]);
/* LEASE_RENEW or LEASE_GET. NULL: out of memory. */
struct replica_operation *replica_lease_new(enum replica_operation_type type, uint64_t id);
/* For a change of the membership. Borrows `change` and empties its `detail`. NULL: out of
 * memory, or a name or an address is not valid. */
struct replica_operation *replica_change_new(enum replica_operation_type type,
                                             struct replica_change *change);
void replica_operation_free(struct replica_operation *operation);

/* A lease is also a row in TIERS_SPACE_SYSTEM, which any thread may read with a reader of its own. The key of
 * that row; all leases lie between those of 0 and UINT64_MAX. */
#define REPLICA_LEASE_KEY_BYTES 9
void replica_lease_key(uint64_t id, unsigned char ret_key[static REPLICA_LEASE_KEY_BYTES]);
/* The owner's text in the row's value. Does not end with a NUL. */
const char *replica_lease_text(const void *row, size_t n, size_t *ret_n);

/* Any thread. Never blocks. 0: the operation returns later through `reply`. REPLICA_BUSY,
 * REPLICA_NO_SPACE, REPLICA_SHUTDOWN or REPLICA_STOPPED: the operation stays with the caller.
 * REPLICA_NOT_LEADER and REPLICA_NO_LEADER come later, as the operation's status. */
int replica_submit(struct replica *replica, struct replica_operation *operation);

/* replica_submit in two steps, for a caller that sends several operations at once. replica_admit
 * checks one operation, with the results of replica_submit. The caller must then pass each admitted
 * operation to replica_send soon, linked by item.next from `first` to `last`. */
int replica_admit(struct replica *replica, const struct replica_operation *operation);
void replica_send(struct replica *replica, struct replica_operation *first,
                  struct replica_operation *last);

/* ---- Status ---- */

enum replica_role {
    REPLICA_FOLLOWER,
    REPLICA_CANDIDATE,
    REPLICA_LEADER,
    REPLICA_JOINING,
    REPLICA_OBSERVER /* A member without a vote */
};
const char *replica_role_name(enum replica_role role);

#define REPLICA_MEMBERS_MAX 32

struct replica_member {
    uint64_t raft_id;
    char name[65];
    char http_address[256];
    char raft_address[256];
    char etcd_address[256]; /* Empty: it serves no gRPC */
    enum { REPLICA_MEMBER_VOTER, REPLICA_MEMBER_OBSERVER, REPLICA_MEMBER_SPARE } role;
    char version[33]; /* Of its program, as last reported; empty: never reported */
    /* Only the leader knows the following; elsewhere 0: */
    uint64_t match_index;
    uint64_t last_contact_ms; /* Time since its last message; UINT64_MAX: none yet */
    bool too_far_behind;      /* Needs a state transfer. The leader and the node itself know this */
};

#define REPLICA_REFUSAL_BYTES    512
#define REPLICA_COLD_CAUSE_BYTES 256

struct replica_cold_disk {
    enum { REPLICA_COLD_WORKS, REPLICA_COLD_HANGS, REPLICA_COLD_FAILS, REPLICA_COLD_GONE } state;
    char cause[REPLICA_COLD_CAUSE_BYTES]; /* One sentence; empty while it works */
};

/* The status that the Raft loop published last. A plain copy: using it needs no lock. */
struct replica_status {
    uint64_t version; /* See replica_status_version */
    enum replica_role role;
    bool leads; /* This node may answer `default` reads */
    uint64_t term;
    uint64_t leader_id;            /* 0: unknown */
    char leader_http_address[256]; /* Empty: the leader or its address is unknown */
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t last_log_index;
    uint64_t first_log_index;
    uint64_t log_bytes;       /* Memory of the log cache */
    uint64_t last_contact_ms; /* Time since the leader's last message; 0 on the leader */
    /* The state has all that was committed this long ago; 0 on a leader with its lease. UINT64_MAX: the node has
     * not caught up since its start */
    uint64_t state_age_ms;
    /* The same, but counted at most from when the node started, lost its leader, or found one */
    uint64_t adrift_ms;
    uint64_t proposals_waiting;
    bool caught_up;  /* Has applied all that was committed when it started or was elected */
    bool removed;    /* See replica_removed */
    bool wrong_data; /* See replica_has_wrong_data */
    bool too_far_behind;
    bool no_space; /* Writes are refused for want of disk space */
    /* Which node lacks space, where, and how much; may be empty */
    char refusal[REPLICA_REFUSAL_BYTES];
    bool disk_hangs;  /* A write to the log has been waiting for several election timeouts */
    bool raft_silent; /* The Raft loop has published nothing for longer than an election timeout */
    bool registered;  /* A voter or an observer whose row in the member table is up to date */
    bool empty;       /* In no cluster and without data: waits to join one */
    struct replica_cold_disk cold_disk;
    char raft_address[256]; /* The address that peers use */
    char founder[256];      /* replica_options.founder */
    uint64_t run;           /* Random number of this start */
    uint64_t cluster_id;
    uint64_t entries_appended, batches_appended, read_rounds, elections; /* Counters */
    uint64_t proposed_bytes,
        proposed_log_bytes; /* Counters: bytes of entries before and after compression */
    uint64_t history_bytes, history_oldest; /* 0: this node keeps no history */
    bool history_failing;                   /* It cannot be read and written; the log says why */
    size_t n_members;
    struct replica_member members[REPLICA_MEMBERS_MAX];
};

/* Any thread. The version changes with the role, the term, the leader or its address, so compare it
 * before you copy the status. It also changes when a leader's lease runs out: for an election timeout
 * no majority has confirmed that it still leads. The status then shows a follower that knows no
 * leader. */
uint64_t replica_status_version(const struct replica *replica);
/* Any thread. Holds a mutex while it copies. */
void replica_status(const struct replica *replica, struct replica_status *ret_status);
/* Any thread, cheap. Whether this node may answer a `default` read. Ask again for each read, after
 * the request has arrived: the process may have been paused since the last call. */
bool replica_is_leader(const struct replica *replica);

/* Why a node is not ready, the most serious first. X(identifier, name in metrics, sentence) */
#define REPLICA_OBSTACLES(X)                                                                       \
    X(REPLICA_OBSTACLE_WRONG_DATA, "wrong_data",                                                   \
      "the cluster knows this node with other data, so it serves nothing: start it with join, "    \
      "and with "                                                                                  \
      "data_dir and cold_dir empty. Its log has the details")                                      \
    X(REPLICA_OBSTACLE_RAFT_SILENT, "raft_silent",                                                 \
      "the Raft thread does not answer: the disk of data_dir may hang")                            \
    X(REPLICA_OBSTACLE_DISK_HANGS, "disk_hangs", "the disk of data_dir does not complete writes")  \
    X(REPLICA_OBSTACLE_REMOVED, "removed",                                                         \
      "the cluster no longer has this node: it was removed or replaced")                           \
    X(REPLICA_OBSTACLE_COLD_DISK, "cold_disk", "the disk of cold_dir hangs, fails or is gone")     \
    X(REPLICA_OBSTACLE_TOO_FAR_BEHIND, "too_far_behind",                                           \
      "the node is too far behind and needs the whole state from the leader")                      \
    X(REPLICA_OBSTACLE_NO_SPACE, "no_space", "a disk is short of space: writes are refused")       \
    X(REPLICA_OBSTACLE_NO_LEADER, "no_leader", "no leader is known")                               \
    X(REPLICA_OBSTACLE_NO_VOTER, "no_voter", "the node is not yet a member")                       \
    X(REPLICA_OBSTACLE_CATCHING_UP, "catching_up",                                                 \
      "the node is still applying entries that were committed before it started")                  \
    X(REPLICA_OBSTACLE_NO_ADDRESS, "no_address", "the leader's client address is not yet known")   \
    X(REPLICA_OBSTACLE_UNCONFIRMED, "unconfirmed",                                                 \
      "the leader is not confirmed: it is new, or hands over")

enum replica_obstacle {
#define X(id, name, sentence) id,
    REPLICA_OBSTACLES(X)
#undef X
        REPLICA_OBSTACLES_N
};

/* Any thread. Whether this obstacle keeps the node from being ready. */
bool replica_is_held_up(const struct replica_status *status, enum replica_obstacle obstacle);
const char *replica_obstacle_name(enum replica_obstacle obstacle);
const char *replica_obstacle_sentence(enum replica_obstacle obstacle);
/* The same with the details that the status has. Valid as long as the status. */
const char *replica_obstacle_cause(const struct replica_status *status,
                                   enum replica_obstacle obstacle);

/* ---- Start and stop ---- */

/* Where to store a state that another node sends. */
struct replica_state_paths {
    char warm[4096]; /* Directories: absent or empty; their parents exist */
    char cold[4096];
    char manifest[4096]; /* A file */
};

struct replica_options {
    const char *directory;        /* DIR/log; made if it is missing */
    const char *former_directory; /* With the log of release 0.1; NULL or missing: there is none */
    const char *identity_path;    /* DIR/node */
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
    /* For a majority that is lost for good: this node becomes the only member of a new cluster and
     * keeps all its data. Never start another node of the old cluster with its old directory again.
     * The replica does this once, and again only after a start without this option. It refuses
     * while another member runs. */
    bool force_new_cluster;
    /* The state comes from a backup of the cluster with this id. If it still has that id, this node
     * founds a new cluster with it. 0: it comes from none */
    uint64_t restored_cluster_id;
    /* Whether a node at that client address has this incarnation or belongs to this cluster.
     * UINT64_MAX as cluster_id: matches no cluster. If none answers, whether one that starts or
     * hangs listens at raft_address. Either address may be NULL. replica_start calls this function;
     * it may block briefly. NULL: nobody is asked. */
    bool (*member_runs)(void *context, const char *http_address, const char *raft_address,
                        uint64_t incarnation, uint64_t cluster_id);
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
    /* The Raft loop calls this once. The owner then stops the replica, closes the engine, and
     * starts both again on the new state. */
    void (*state_received)(void *context);
    /* The Raft loop calls this after each entry that has taken a revision, while somebody watches:
     * replica_watch. The new versions of user keys, if any, in the order of the changes; a tombstone is a deleted key. All
     * is borrowed for the call. `revision` is the store's after the entry. NULL records: some were
     * lost for want of memory, and only the history has them. May be NULL if nobody watches. */
    void (*on_changes)(void *context, const struct tiers_record *const *records, size_t n,
                       uint64_t revision);
    /* Clients' reads of what was before this revision are to be refused: see replica_compact_new. Called
     * at the start, then by the Raft loop. May be NULL. */
    void (*on_compacted)(void *context, uint64_t revision);
    /* The Raft loop calls this once, when the node cannot go on. */
    void (*on_failed)(void *context, const char *reason);
    void *context;
};

/* Loads the data and starts the thread. On return the peer port listens. 0, or -1: error_text says
 * why. */
int replica_start(const struct replica_options *options, struct replica **ret_replica,
                  char *error_text, size_t error_text_size);
/* If this node leads, hands leadership to another voter. Blocks until that is done or has failed,
 * for a few election timeouts at most. True: this node does not lead now. Any thread, before
 * replica_stop. */
bool replica_hand_over(struct replica *replica);
/* Returns every operation, stops the thread and frees the replica. The engine stays open. */
void replica_stop(struct replica *replica);

/* For the engine's callbacks; any thread. replica_on_durable: the engine holds the entries up to
 * index durably. replica_on_tiers_ready: the engine accepts writes again. */
void replica_on_durable(struct replica *replica, uint64_t index);
void replica_on_tiers_ready(struct replica *replica);
/* Any thread. While its cold disk does not work, the node is not ready and lets others lead. */
void replica_on_cold_disk(struct replica *replica, const struct replica_cold_disk *disk);

/* Any thread. Whether on_changes is to be called. After replica_watch(true), send an operation of any
 * type: what is applied after that is reported. Nobody is told of what was applied before. */
void replica_watch(struct replica *replica, bool watch);

/* Any thread. Tells the replica that its cluster's leader no longer lists this node. The node then
 * is not ready. */
void replica_removed(struct replica *replica);

/* Any thread; blocks. Stores durably that this directory is not the member's. The caller stops the node. */
void replica_wrong_data_found(const struct replica *replica, const char *reason);
/* Whether an earlier run has stored that. All operations then fail, and nobody may read the state. */
bool replica_has_wrong_data(const struct replica *replica);

/* Services and their health as this node has applied them: naming/registry.h. Valid as long as the
 * replica. */
struct naming_registry *replica_naming(const struct replica *replica);

/* The same for users and roles: grants/registry.h. */
struct grants_registry *replica_grants(const struct replica *replica);

/* The name in use; valid as long as the replica. */
const char *replica_name(const struct replica *replica);
uint64_t replica_raft_id(const struct replica *replica);
uint64_t replica_incarnation(const struct replica *replica);
/* Any thread. Tells the replica a member's current address for peers, which overrides the
 * configuration. */
void replica_member_met(struct replica *replica, const char *name, const char *raft_address);
/* Whether this directory belonged to a member when the replica started. */
bool replica_was_member(const struct replica *replica);

#endif
