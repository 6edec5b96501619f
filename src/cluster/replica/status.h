/* The status that a replica publishes: its role, its members, and whether it is ready. */
#ifndef TIERKV_CLUSTER_REPLICA_STATUS_H
#define TIERKV_CLUSTER_REPLICA_STATUS_H

#include <stdbool.h>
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
    char name[65];
    char http_address[256];
    char raft_address[256];
    char etcd_address[256]; /* Empty: it serves no gRPC */
    enum { REPLICA_MEMBER_VOTER, REPLICA_MEMBER_OBSERVER, REPLICA_MEMBER_SPARE } role;
    char version[33]; /* Of its program, as last reported; empty: never reported */
    /* Only the leader knows the following; elsewhere 0: */
    uint64_t match_index;
    uint64_t last_contact_ms; /* Time since its last message; UINT64_MAX: none yet */
    uint64_t last_return_ms;  /* See claims_return_age_ms() */
    bool answers;             /* It is the leader, or was heard within an election timeout */
    bool too_far_behind;      /* Needs a state transfer. The leader and the node itself know this */
};

#define REPLICA_REFUSAL_BYTES    512
#define REPLICA_COLD_CAUSE_BYTES 256

struct replica_cold_disk {
    enum { REPLICA_COLD_WORKS, REPLICA_COLD_HANGS, REPLICA_COLD_FAILS, REPLICA_COLD_GONE } state;
    char cause[REPLICA_COLD_CAUSE_BYTES]; /* One sentence; empty while it works */
};

/* Another cluster with the same ancestor: see health/rival.h. */
struct replica_rival {
    uint64_t cluster_id; /* 0: none is known to run */
    char address[256];   /* Of one of its nodes; printable ASCII */
};

/* A clock that differs by more than this from those of most members is wrong. */
#define REPLICA_SKEW_MS_MAX 1000

/* The status that the Raft loop published last. A plain copy: using it needs no lock. */
struct replica_status {
    uint64_t version;         /* See replica_status_version */
    uint64_t cluster_version; /* See COMMAND_CLUSTER_VERSION */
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
    /* The state has all that was committed this long ago. A leader counts from a majority's last answer.
     * UINT64_MAX: the node has not caught up since its start */
    uint64_t state_age_ms;
    /* The same, but counted at most from when the node started, lost its leader, or was heard by a new one */
    uint64_t adrift_ms;
    /* This node's messages have not reached its leader for three election timeouts, or ever. It may still hear
     * the leader */
    bool unheard;
    bool lags;             /* adrift_ms is too high for any client to wait */
    int64_t clock_skew_ms; /* This node's wall clock is at least so far ahead of most members' */
    bool state_differs;    /* From that of most members, at the same log index */
    struct replica_rival rival;
    uint64_t proposals_waiting;
    bool caught_up;  /* Has applied all that was committed when it started or was elected */
    bool removed;    /* See replica_removed */
    bool wrong_data; /* See replica_has_wrong_data */
    char join_refusal[REPLICA_REFUSAL_BYTES]; /* See replica_join_refused */
    bool too_far_behind;
    bool no_space;       /* Writes are refused for want of disk space */
    bool followers_full; /* The same, although this leader has space */
    /* Which node lacks space, where, and how much; may be empty */
    char refusal[REPLICA_REFUSAL_BYTES];
    bool
        disk_hangs; /* A write to the log or a read of the index has waited for several election timeouts */
    bool raft_silent; /* The Raft loop has published nothing for longer than an election timeout */
    bool registered;  /* A voter or an observer whose row in the member table is up to date */
    bool empty;       /* In no cluster and without data: waits to join one */
    bool joins_as_observer; /* It is empty, and will ask for no vote */
    bool forming;           /* See members/forming.h */
    struct replica_cold_disk cold_disk;
    char raft_address[256]; /* The address that peers use */
    char founder[256];      /* replica_options.founder */
    uint64_t run;           /* Random number of this start */
    uint64_t cluster_id;
    uint64_t origin_id; /* The cluster from which this one was recovered or restored; 0: none */
    uint64_t entries_appended, batches_appended, read_rounds, elections; /* Counters */
    uint64_t damaged_connections;
    uint64_t proposed_bytes,
        proposed_log_bytes; /* Counters: bytes of entries before and after compression */
    uint64_t history_bytes, history_oldest; /* 0: this node keeps no history */
    uint64_t history_oldest_ms;             /* 0: not known */
    bool history_copying;            /* It has yet to get older changes from the other members */
    uint64_t history_copied_bytes;   /* Since the start */
    uint64_t history_received_bytes; /* The same with the answers of other members */
    bool history_failing;            /* It cannot be read and written; the log says why */
    uint64_t history_damaged_files;  /* Known damage that is not repaired */
    uint64_t history_damages, history_scrubbed_bytes; /* Counters */
    uint64_t log_damaged_files, log_damages;          /* See log_faults */
    uint64_t copies_received, copies_sent; /* Counters: values for repairs, from and to members */
    uint64_t rebuilds;                     /* replica_options.rebuilds */
    size_t n_voters, n_voters_answering;   /* Only the leader knows who answers */
    uint64_t erasures;                     /* The serial of the last one that is applied */
    uint64_t erasures_pending; /* So many of the last ones have yet to leave the files */
    struct { /* The last one that kept revisions: see state_import. No source: there was none */
        bool is_running, is_aborted;
        uint64_t began_ms, ended;
        char source[129];
    } import;
    size_t n_members;
    struct replica_member members[REPLICA_MEMBERS_MAX];
};

/* A finished copy from or to another store: see state_copy. */
struct replica_copy {
    const char *name;
    uint64_t revision, other_revision, time_ms;
};
typedef void (*replica_copy_visit)(void *context, const struct replica_copy *copy);
/* Any thread. The newest comes first. They are large and seldom asked for, and so no part of the status. */
void replica_copies(struct replica *replica, replica_copy_visit visit, void *context);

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
/* Any thread, cheap. Whether an import keeps other writers and watchers out. */
bool replica_is_importing(const struct replica *replica);
/* Any thread, cheap. Where an import has ended whose keys have the revisions of their source. 0: there was none, it was
 * aborted, or a raise or a restore has followed. */
uint64_t replica_kept_revision(const struct replica *replica);

#define REPLICA_QUOTAS_MAX 256

/* A rule about room, and what its keys take as far as this node has applied. */
struct replica_quota {
    const struct rule *rule;
    bool is_counted; /* Otherwise the next three mean nothing yet */
    uint64_t bytes, keys;
    double share; /* The larger of the used fractions of the two limits */
    /* Counters: writes that this node has refused as the leader */
    uint64_t refused_bytes, refused_keys, refused_rate;
    uint64_t refused_ms; /* Of the last one, by clock_now_ms(); 0: none */
};

struct replica_quotas {
    const struct rules *rules; /* They own the rules of the items */
    size_t n;
    struct replica_quota items[REPLICA_QUOTAS_MAX];
};

/* Any thread. Holds a mutex while it copies. The caller passes `rules` to rules_release. */
void replica_quotas(struct replica *replica, struct replica_quotas *ret_quotas);

/* Any thread. A node of another cluster with the same ancestor has just shown itself at this address. */
void replica_rival_seen(struct replica *replica, uint64_t cluster_id, const char *address);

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

/* Any thread. Whether this obstacle keeps the node from being ready. */
bool replica_is_held_up(const struct replica_status *status, enum replica_obstacle obstacle);
const char *replica_obstacle_name(enum replica_obstacle obstacle);
const char *replica_obstacle_sentence(enum replica_obstacle obstacle);
/* The same with the details that the status has. Valid as long as the status. */
const char *replica_obstacle_cause(const struct replica_status *status,
                                   enum replica_obstacle obstacle);

#endif
