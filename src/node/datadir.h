/* The data directory of a node: its layout, its lock, and which state is live.
 *
 *   DIR/lock                held exclusively while the node runs
 *   DIR/tierkv-owner        also in COLD_DIR and in each folder N: whose it is (owner.h)
 *   DIR/node                identity (src/cluster/peer)
 *   DIR/node.wrong          the cluster knows the node with other data (src/cluster/replica)
 *   DIR/node.differs        beside it: the state differs from the cluster's
 *   DIR/exposure            the node listens beyond loopback only with TLS (protection.h)
 *   DIR/restore             from which backup the data comes (restore.h)
 *   DIR/trace-secret        hashes the keys of the access trace (tracing.h)
 *   DIR/log/                Raft's log
 *   DIR/raft/               the log of release 0.1, until the replica has taken it over
 *   DIR/cold/               unless cold_dir is given
 *   DIR/state/CURRENT       names the live state N: "tierkv-state 2\nN\nN\n" or "tierkv-state 3\nN\nN\n3\n"
 *   DIR/state/N/warm/       warm tier
 *   DIR/state/N/manifest    of a copied state (src/cluster/replica/transfer/manifest.h)
 *   DIR/state/N/damaged     why this state has to be checked (damage_note.h)
 *   COLD_DIR/N/             cold tier
 *   COLD_DIR/history/       earlier versions of keys (src/cluster/history)
 *   COLD_DIR/kept.TIME/     cold data without an owner, moved aside by a rejoin. Only the operator removes it
 *   COLD_DIR/lock           held like DIR/lock
 *
 * The node's directories with another N are left from an interrupted replacement, or hold the previous state. A start
 * removes them. Everything else is the operator's, and stays (own_files.h).
 */
#ifndef TIERKV_NODE_DATADIR_H
#define TIERKV_NODE_DATADIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The struct owns the paths. The directories of the states and of the cold tier exist. */
struct datadir {
    int lock_fd;
    int cold_lock_fd;
    uint64_t state; /* Number of the live state */
    uint64_t next;  /* Of the state that datadir_next has begun, also in an earlier run; 0: none */
    uint64_t owner_id;
    unsigned version;      /* Of its format: see datadir_upgrade */
    char *log_path;        /* The replica makes it */
    char *former_log_path; /* May be missing */
    char *identity_path;
    char *warm_path;    /* Its parent exists */
    char *cold_path;    /* Exists */
    char *history_path; /* The replica makes it */
    char *manifest_path;
    char *directory;
    char *state_directory;
    char *cold_directory;
};

/* Takes the locks. Creates missing directories with mode 0700, but not their parents. If
 * `cold_directory` is "", DIR/cold is used.
 *
 * Returns 0, or -1 with one sentence in error_text that names path and cause. Possible causes: not
 * writable, in use by another process, unknown version, or the cold directory of another node.
 */
int datadir_open(const char *directory, const char *cold_directory, struct datadir *ret_datadir,
                 char *error_text, size_t error_text_size);
/* Whether the live state has cold segments, or the disk cannot tell. */
bool datadir_has_segments(const struct datadir *datadir);
/* Notes the start in both directories, and marks those of releases 0.1 to 0.3 as the node's. Call it
 * once the engine has accepted the cold segments.
 * Returns 0, or -1 with the reason: the next start then checks the content again. */
int datadir_adopt(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* Notes in the cold directory which member uses it. Returns 0, DATADIR_NO_CLUSTER, or -1 with the reason. */
#define DATADIR_NO_CLUSTER 1
int datadir_sign(const struct datadir *datadir, char *error_text, size_t error_text_size);

/* Where to put the next state: its directories and its manifest. */
struct datadir_next {
    char *warm_path; /* Does not exist, but its parent does */
    char *cold_path; /* Exists */
    char *manifest_path;
};
/* Removes the rest of an earlier attempt and returns the paths. Call datadir_next_free() on them.
 * Returns 0, or -1 with the reason. Any thread, one at a time. */
int datadir_next(struct datadir *datadir, struct datadir_next *ret_next, char *error_text,
                 size_t error_text_size);
/* The paths of that state, as it is. Waits for no disk. False: there is none, or memory is short. */
bool datadir_next_find(const struct datadir *datadir, struct datadir_next *ret_next);
void datadir_next_free(struct datadir_next *next);
/* Makes the next state the live one from the next datadir_open() on, by one atomic rename. The
 * state must be complete and durable. */
int datadir_next_commit(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* Makes the releases before that cluster version refuse the directory for its format. They would call its index damaged.
 * Not during or after datadir_next_commit(). Returns 0, or -1 with the reason. */
int datadir_upgrade(struct datadir *datadir, unsigned cluster_version, char *error_text,
                    size_t error_text_size);

/* Not while the replica runs. Returns 0, or -1 with the reason. */
int datadir_history_remove(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* For a node that has never been in a cluster: removes its identity, its log and its history. Returns 0, or
 * -1 with the reason. */
int datadir_node_remove(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* For a directory that no node has used: removes all that these functions have made in it, and
 * closes it. */
void datadir_discard(struct datadir *datadir);

/* For directories that are not open. Why their data is of no use; NULL: it is whole or absent, or cannot be read. */
const char *datadir_loss(const char *directory, const char *cold_directory);
/* The member that a node is about to give up, as its cluster knows it. */
struct datadir_member {
    const char *name;
    uint64_t cluster_id;
};
/* Whether that member may give up the data in the cold directory, and could then make, lock and write both
 * directories. Returns 0, or -1 with the reason. */
int datadir_member_check(const char *directory, const char *cold_directory,
                         const struct datadir_member *member, char *error_text,
                         size_t error_text_size);
/* Repeats that check, and removes the member's identity and data. Cold data that names no owner is moved aside
 * instead. After an interruption datadir_loss() still names a loss. Returns 0, or -1 with the reason. */
int datadir_empty(const char *directory, const char *cold_directory,
                  const struct datadir_member *member, char *error_text, size_t error_text_size);

/* Releases the locks. */
void datadir_close(struct datadir *datadir);

#endif
