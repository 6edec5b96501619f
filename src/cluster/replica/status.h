/* The status that a replica publishes: its role, its members, and whether it is ready. */
#ifndef TIERKV_CLUSTER_REPLICA_STATUS_H
#define TIERKV_CLUSTER_REPLICA_STATUS_H

#include <stddef.h>
#include <stdint.h>

struct replica;
struct rule;
struct rules;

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
    uint64_t incarnation; /* The random id of its data directory; 0: unknown */
    char name[65];
    char http_address[256];
    char raft_address[256];
    char etcd_address[256]; /* Empty if the member serves no gRPC */
    enum { REPLICA_MEMBER_VOTER, REPLICA_MEMBER_OBSERVER, REPLICA_MEMBER_SPARE } role;
    char version[33];  /* The member's release, as last reported; empty: never reported */
    unsigned priority; /* Its leader_priority, as last reported */
    /* Only the leader knows the following fields. On other nodes they are 0. */
    uint64_t match_index;
    /* The lag counts the entries after this index, which is usually match_index. A leader does not
     * know the log of a member that has been silent since its election, and counts from there. */
    uint64_t lag_base_index;
    uint64_t last_contact_ms; /* Time since the member's last message; UINT64_MAX: none yet */
    /* Time since a node with this member's name and addresses, but without its data, asked to join.
     * UINT64_MAX: never. */
    uint64_t last_return_ms;
    bool answers; /* The member is the leader, or was heard within an election timeout */
    /* The member needs a state transfer. Known to the leader, and to the member itself. */
    bool too_far_behind;
};

/* Returns how many log entries up to `index` the member is known to lack. Only for the leader. */
static inline uint64_t replica_member_lag(const struct replica_member *member, uint64_t index)
{
    return index > member->lag_base_index ? index - member->lag_base_index : 0;
}

#define REPLICA_REFUSAL_BYTES    512
#define REPLICA_COLD_CAUSE_BYTES 256

struct replica_cold_disk {
    enum { REPLICA_COLD_WORKS, REPLICA_COLD_HANGS, REPLICA_COLD_FAILS, REPLICA_COLD_GONE } state;
    char cause[REPLICA_COLD_CAUSE_BYTES]; /* One sentence; empty while the disk works */
};

/* Another running cluster that descends from the same original cluster, for example by a restore:
 * see health/rival.h. */
struct replica_rival {
    uint64_t cluster_id; /* 0: no such cluster is known */
    char address[256];   /* The address of one of its nodes, in printable ASCII */
};

/* A clock that differs by more than this from those of most members is wrong. */
#define REPLICA_SKEW_MS_MAX 1000

/* The status that the Raft loop published last. A plain copy: using it needs no lock. */
struct replica_status {
    uint64_t version;         /* The value of replica_status_version() for this copy */
    uint64_t cluster_version; /* Tells which commands all members know */
    enum replica_role role;
    /* The result of replica_is_leader() */
    bool leads;
    uint64_t term;
    uint64_t leader_id;            /* 0: unknown */
    char leader_http_address[256]; /* Empty: the leader or its address is unknown */
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t last_log_index;
    uint64_t first_log_index;
    uint64_t log_bytes;       /* Bytes of memory that the cached log entries take */
    uint64_t last_contact_ms; /* Time since the leader's last message; 0 on the leader */
    /* This node's state has everything that was committed this long ago. A leader counts from a
     * majority's last answer. UINT64_MAX: the node has not caught up since its start. */
    uint64_t state_age_ms;
    /* Like state_age_ms, but at most the time since the node started, lost its leader, or was first
     * heard by a new leader. */
    uint64_t adrift_ms;
    /* This node's messages have not reached its leader for three election timeouts, or ever. It may
     * still hear the leader */
    bool unheard;
    bool lags; /* This follower's adrift_ms is above ten election timeouts */
    /* A lower bound of how far this node's wall clock is ahead of the clocks of most members. */
    int64_t clock_skew_ms;
    /* This node's state differs from that of most members at the same log index. */
    bool state_differs;
    struct replica_rival rival;
    uint64_t proposals_waiting;
    bool caught_up; /* The node has applied all that was committed when it started or was elected */
    bool removed;   /* The leader no longer lists this node */
    bool wrong_data; /* The data directory is not the one with which the cluster knows this node. */
    /* Why this node's cluster is the wrong one (replica_in_wrong_cluster); or empty. */
    char wrong_cluster[REPLICA_REFUSAL_BYTES];
    bool leader_in_wrong_cluster; /* The leader has said the same of itself */
    /* Why the cluster refused to let this node join; or empty. */
    char join_refusal[REPLICA_REFUSAL_BYTES];
    bool too_far_behind;
    bool no_space;       /* Writes are refused for lack of disk space */
    bool followers_full; /* no_space is caused by the followers; this leader has space */
    /* A message that says which node lacks space, on which disk, and how much. May be empty. */
    char refusal[REPLICA_REFUSAL_BYTES];
    /* A write to the log or a read of the index has waited for several election timeouts. */
    bool disk_hangs;
    bool raft_silent; /* The Raft loop has published nothing for longer than an election timeout */
    /* The node is a voter or an observer, and its row in the member table is up to date. */
    bool registered;
    bool empty;             /* The node has no data, and waits to join a cluster */
    bool joins_as_observer; /* The node is empty, and will join without a vote */
    bool awaits_restore;    /* The node is empty, and joins only a restored cluster */
    bool forming;           /* The new cluster refuses writes until more nodes have joined */
    struct replica_cold_disk cold_disk;
    char raft_address[256]; /* The address that peers use */
    char founder[256];      /* Client address of the node that founds the cluster */
    uint64_t run;           /* Random id, new for each start of the replica */
    uint64_t cluster_id;
    uint64_t origin_id; /* The cluster from which this one was recovered or restored; 0: none */
    /* Counters since the replica's start. */
    uint64_t entries_appended, batches_appended, read_rounds, elections;
    uint64_t damaged_connections;
    uint64_t proposed_bytes,
        proposed_log_bytes; /* Counters: bytes of entries before and after compression */
    /* The history is the archive of past changes. history_bytes is its size on disk, and
     * history_oldest the revision from which it has all changes. Both are 0 if this node keeps no
     * history. */
    uint64_t history_bytes, history_oldest;
    uint64_t history_oldest_ms; /* The time of history_oldest; 0: not known */
    bool history_copying;       /* The history has yet to copy older changes from other members */
    uint64_t history_copied_bytes; /* History copied from other members since the start */
    /* All history data received from members: copies, and answers to queries. */
    uint64_t history_received_bytes;
    bool history_failing; /* The history cannot be read and written; a log line says why */
    uint64_t history_damaged_files; /* Files with known damage that is not repaired */
    /* Counters: damage found in the history's files, and bytes verified there. */
    uint64_t history_damages, history_scrubbed_bytes;
    /* Files of the Raft log that are damaged now, and a counter of all damage found there. */
    uint64_t log_damaged_files, log_damages;
    /* Counters of the values received from and sent to members for repairs. */
    uint64_t copies_received, copies_sent;
    uint64_t rebuilds; /* How often this process has replaced a damaged state */
    /* The number of voters, and how many of them answer the leader. Only the leader knows the
     * second number. */
    size_t n_voters, n_voters_answering;
    /* The serial number of the last applied erasure, a command that removes old versions of keys
     * from the files. */
    uint64_t erasures;
    uint64_t erasures_pending; /* Number of erasures whose data is not yet gone from the files */
    /* The last import from another store in which the keys kept that store's revision numbers: see
     * struct state_import. `source` is empty if there was no such import. */
    struct {
        bool is_running, is_aborted;
        uint64_t began_ms, ended;
        char source[129];
    } import;
    size_t n_members;
    struct replica_member members[REPLICA_MEMBERS_MAX];
};

/* A finished import from another store, or export to one: see struct state_copy. */
struct replica_copy {
    const char *name;
    uint64_t revision, other_revision, time_ms;
};
typedef void (*replica_copy_visit)(void *context, const struct replica_copy *copy);
/* Calls `visit` for each recorded import or export, newest first. The list is not part of the
 * status, because it is large and seldom needed. Any thread may call this. */
void replica_copies(struct replica *replica, replica_copy_visit visit, void *context);

/* Returns a number that changes with the role, the term, the leader or its address. Compare it to
 * avoid copying the status. Any thread may call this.
 *
 * The number also changes when no majority has confirmed this leader for an election timeout. The
 * status then shows a follower that knows no leader.
 */
uint64_t replica_status_version(const struct replica *replica);
/* Copies the current status, under a mutex. Any thread may call this. */
void replica_status(const struct replica *replica, struct replica_status *ret_status);
/* Whether this node counts as the leader. Another node may have replaced it a moment ago, so a read
 * must ask replica_has_read_lease instead. Cheap, and safe on any thread. */
bool replica_is_leader(const struct replica *replica);
/* Whether this node's state has every write that any node has acknowledged or shown, so that it may
 * answer a `default` read. Ask for each read, after the request has arrived and before reading the
 * state. Cheap, and safe on any thread. */
bool replica_has_read_lease(const struct replica *replica);
/* Whether an import is running that locks out other writers and watchers. Cheap, and safe on any
 * thread. */
bool replica_is_importing(const struct replica *replica);
/* An import from another store may keep that store's revision numbers. Returns the final revision
 * of such an import. Returns 0 if there was none, if it was aborted, or if the revision was raised
 * or a backup was restored since. Cheap, and safe on any thread. */
uint64_t replica_kept_revision(const struct replica *replica);

#define REPLICA_QUOTAS_MAX 2100

/* The rule of a key prefix that has a quota, and the usage of these keys in this node's state. */
struct replica_quota {
    const struct rule *rule;
    bool is_counted; /* False while `bytes`, `keys` and `share` are not known yet */
    uint64_t bytes, keys;
    double share; /* The used fraction of the byte limit or of the key limit, whichever is larger */
    /* Counters: writes that this node has refused as the leader */
    uint64_t refused_bytes, refused_keys, refused_rate;
    uint64_t refused_ms; /* Time of the last refusal, by clock_now_ms(); 0: none */
};

struct replica_quotas {
    const struct rules *rules; /* Keeps the `rule` of each item alive */
    size_t n;
    struct replica_quota items[REPLICA_QUOTAS_MAX];
};

/* Copies the usage of all quotas, under a mutex. The caller must pass `rules` to rules_release. Any
 * thread may call this. */
void replica_quotas(struct replica *replica, struct replica_quotas *ret_quotas);

/* Reports that a node of a rival cluster (struct replica_rival) was just seen at `address`. Any
 * thread may call this. */
void replica_rival_seen(struct replica *replica, uint64_t cluster_id, const char *address);

/* Why a node is not ready, the most serious first. X(identifier, name in metrics, sentence) */
#define REPLICA_OBSTACLES(X)                                                                       \
    X(REPLICA_OBSTACLE_WRONG_DATA, "wrong_data",                                                   \
      "the cluster knows this node with other data, so it serves nothing: start it with join, "    \
      "and with "                                                                                  \
      "data_dir and cold_dir empty. Its log has the details")                                      \
    X(REPLICA_OBSTACLE_WRONG_CLUSTER, "wrong_cluster",                                             \
      "this node's cluster was replaced by a new one: /readyz of its leader names the way on")     \
    X(REPLICA_OBSTACLE_RAFT_SILENT, "raft_silent",                                                 \
      "the Raft thread does not answer: the disk of data_dir may hang")                            \
    X(REPLICA_OBSTACLE_DISK_HANGS, "disk_hangs", "the disk of data_dir does not complete writes")  \
    X(REPLICA_OBSTACLE_REMOVED, "removed",                                                         \
      "the cluster no longer has this node: it was removed or replaced. Stop it, or start it "     \
      "with join, and with data-dir and cold-dir empty")                                           \
    X(REPLICA_OBSTACLE_REFUSED, "refused", "the cluster does not let this node join")              \
    X(REPLICA_OBSTACLE_COLD_DISK, "cold_disk", "the disk of cold_dir hangs, fails or is gone")     \
    X(REPLICA_OBSTACLE_TOO_FAR_BEHIND, "too_far_behind",                                           \
      "the node is too far behind and needs the whole state from the leader")                      \
    X(REPLICA_OBSTACLE_NO_SPACE, "no_space", "a disk is short of space: writes are refused")       \
    X(REPLICA_OBSTACLE_NO_LEADER, "no_leader", "no leader is known")                               \
    X(REPLICA_OBSTACLE_NO_VOTER, "no_voter", "the node is not yet a member")                       \
    X(REPLICA_OBSTACLE_UNHEARD, "unheard",                                                         \
      "the leader does not hear this node: check its name server and its outgoing connections")    \
    X(REPLICA_OBSTACLE_CATCHING_UP, "catching_up",                                                 \
      "the node is still applying entries that were committed before it started")                  \
    X(REPLICA_OBSTACLE_LAGGING, "lagging",                                                         \
      "the node's state is more than ten election timeouts behind the leader's")                   \
    X(REPLICA_OBSTACLE_NO_ADDRESS, "no_address", "the leader's client address is not yet known")   \
    X(REPLICA_OBSTACLE_UNCONFIRMED, "unconfirmed",                                                 \
      "the leader is not confirmed: it is new, or hands over")                                     \
    X(REPLICA_OBSTACLE_FORMING, "forming",                                                         \
      "the cluster takes no writes until more nodes of initial_cluster have joined: check that "   \
      "they run, and reach each other's raft_address")

enum replica_obstacle {
#define X(id, name, sentence) id,
    REPLICA_OBSTACLES(X)
#undef X
        REPLICA_OBSTACLES_N
};

/* Returns the member with this Raft id, or NULL. Its name is empty until it is known. */
static inline const struct replica_member *replica_member_find(const struct replica_status *status,
                                                               uint64_t raft_id)
{
    for (size_t i = 0; i < status->n_members; i++) {
        if (status->members[i].raft_id == raft_id) {
            return &status->members[i];
        }
    }
    return NULL;
}

/* Whether this obstacle keeps the node from being ready. Any thread may call this. */
bool replica_is_held_up(const struct replica_status *status, enum replica_obstacle obstacle);
const char *replica_obstacle_name(enum replica_obstacle obstacle);
const char *replica_obstacle_sentence(enum replica_obstacle obstacle);
/* Like replica_obstacle_sentence, but with the details from `status`. The string is valid as long
 * as `status`. */
const char *replica_obstacle_cause(const struct replica_status *status,
                                   enum replica_obstacle obstacle);
/* A node is *shut* if it is in the wrong cluster, or in none any more. Its state will never be
 * current again, so it serves nobody: no stale read, no watch and no DNS query. Returns the cause
 * and the way on, valid as long as `status`, or NULL if the node is not shut. The answer changes
 * only with replica_status_version(). */
const char *replica_shut_cause(const struct replica_status *status);

#endif
