/* The data directory of a node: its layout, its lock, and which state is live. A *state* is a
 * numbered copy of the node's data. The node runs on the *live* state, and receives a replacement
 * under another number.
 *
 *   DIR/lock               locked exclusively while the node runs
 *   DIR/tierkv-owner       marks a folder as the node's (owner.h); also in COLD_DIR and each N
 *   DIR/node               the node's identity (src/cluster/peer)
 *   DIR/node.wrong         the cluster expects other data on this node (src/cluster/replica)
 *   DIR/node.differs       together with node.wrong: the state differs from the cluster's
 *   DIR/node.apart         force_new_cluster has to complete its recovery (set_aside.h)
 *   DIR/node.standing      the node was removed, or is in the wrong cluster (standing.h)
 *   DIR/restore            names the backup from which the data comes (restore.h)
 *   DIR/trace-secret       secret for hashing the keys of the access trace (tracing.h)
 *   DIR/last-backup        when this node last sent a backup (src/core/storage/last_backup.h)
 *   DIR/log/               the Raft log
 *   DIR/raft/              the log of release 0.1, until the replica has taken it over
 *   DIR/cold/              serves as COLD_DIR unless cold_dir is set
 *   DIR/state/CURRENT      has the directory's format version V, and names the live state N:
 *                          "tierkv-state V\nN\nN\nV\n"
 *   DIR/state/N/warm/      the warm tier
 *   DIR/state/N/manifest   describes a copied state (src/cluster/replica/transfer/manifest.h)
 *   DIR/state/N/damaged    says why this state has to be checked (damage_note.h)
 *   COLD_DIR/N/            the cold tier
 *   COLD_DIR/history/      earlier versions of keys (src/history)
 *   COLD_DIR/kept.TIME/    cold data without an owner, which a rejoin has moved aside;
 *                          only the operator removes it
 *   COLD_DIR/set-aside.N/  cold data from another time (set_aside.h); only the operator removes it
 *   COLD_DIR/lock          locked like DIR/lock
 *
 * The node's folders with another N hold the previous state, or are left from an interrupted
 * replacement. A start removes them, unless their transfer can resume. All other files belong to
 * the operator, and stay (own_files.h).
 */
#ifndef TIERKV_NODE_DIRECTORY_DATADIR_H
#define TIERKV_NODE_DIRECTORY_DATADIR_H

#include "cluster/replica/options.h"

#include <stddef.h>
#include <stdint.h>

/* The end of a message that refuses directories from different times. */
#define DATADIR_SNAPSHOT_ADVICE                                                                    \
    "To go back to disk snapshots, start one node with --force-new-cluster"

/* An open data directory. The struct owns its path strings. state_directory and cold_directory
 * exist on disk. */
struct datadir {
    int lock_fd;
    int cold_lock_fd;
    uint64_t state; /* Number of the live state */
    /* Number of the state that datadir_next has begun, possibly in an earlier run. 0 if there is
     * none. */
    uint64_t next;
    uint64_t owner_id;
    /* Opened by datadir_open_forced: the segments still have to be made to fit the index. */
    bool sets_aside;
    unsigned version;      /* Format version of the directory: see datadir_upgrade */
    char *log_path;        /* The folder of the Raft log, which the replica creates */
    char *former_log_path; /* The log folder of release 0.1; may not exist */
    char *identity_path;
    /* The live state. Its warm folder may not exist yet, but the parent does. Its cold folder
     * always exists. */
    struct replica_state_paths live;
    char *history_path; /* The folder of the history, which the replica creates */
    char *current_path; /* The file CURRENT */
    char *directory;
    char *state_directory;
    char *cold_directory;
};

/* Opens and locks the data directory and the cold directory. Creates missing directories with mode
 * 0700, but not their parents. If `cold_directory` is "", DIR/cold is used.
 *
 * Returns 0, or -1 with the path and the cause in error_text. For example, a directory may be
 * read-only, be in use by another process, have an unknown format version, or belong to another
 * node.
 */
int datadir_open(const char *directory, const char *cold_directory, struct datadir *ret_datadir,
                 char *error_text, size_t error_text_size);
/* Like datadir_open, but for a node that is about to form a new cluster. It accepts directories of
 * one node from different times, and sets aside the folders that do not fit (set_aside.h). */
int datadir_open_forced(const char *directory, const char *cold_directory,
                        struct datadir *ret_datadir, char *error_text, size_t error_text_size);
/* Whether the live state has segments, the data files of the cold tier. Also true if their folder
 * cannot be read. */
bool datadir_has_segments(const struct datadir *datadir);
/* Records in the owner files of the data directory and the cold directory that the node has started
 * with both. Also marks folders from releases 0.1 to 0.3, which have no owner file, as this node's.
 * Call it once the storage engine has confirmed that the cold tier's files match its index.
 *
 * Returns 0, or -1 with error_text. After a failure, the next start checks the directories' content
 * again.
 */
int datadir_adopt(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* datadir_sign writes the member's name and cluster ID to the owner file of the cold directory.
 * Returns 0, DATADIR_NO_CLUSTER if the node is in no cluster yet, or -1 with error_text. */
#define DATADIR_NO_CLUSTER 1
int datadir_sign(const struct datadir *datadir, char *error_text, size_t error_text_size);

/* Creates the folders for the next state, after removing the remains of an earlier attempt. Its
 * cold folder then exists, and the parent of its warm folder. Returns 0, or -1 with error_text. Any
 * thread may call this, but only one at a time. */
int datadir_next(struct datadir *datadir, struct replica_state_paths *ret_next, char *error_text,
                 size_t error_text_size);
/* Gets the paths of a next state that was already begun, without any disk access. Returns false if
 * there is no such state, or if a path is too long. */
bool datadir_next_find(const struct datadir *datadir, struct replica_state_paths *ret_next);
/* Makes the next state the live one from the next datadir_open() on, by one atomic rename. The
 * state must be complete and durable. */
int datadir_next_commit(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* Whether the directory was last used in a cluster below CLUSTER_VERSION_OLDEST. */
bool datadir_is_old(const struct datadir *datadir);
/* Whether the directory is neither old, nor marked for this release alone. */
bool datadir_fits_previous_release(const struct datadir *datadir);
/* Raises the directory's format version, so that releases older than `cluster_version` refuse to
 * open it. They would otherwise report its index as damaged. Must not be called during or after
 * datadir_next_commit(). Returns 0, or -1 with error_text. */
int datadir_upgrade(struct datadir *datadir, unsigned cluster_version, char *error_text,
                    size_t error_text_size);

/* Removes the files of the history. The replica must not be running. Returns 0, or -1 with
 * error_text. */
int datadir_history_remove(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* Removes the identity, the log and the history of a node that has never been in a cluster. Returns
 * 0, or -1 with error_text. */
int datadir_node_remove(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* Removes the states and other files that this module has created in the directories, and closes
 * `datadir`. Use it only if no node has run on them. */
void datadir_discard(struct datadir *datadir);

/* Whether the two directories are one node's, but from different times. They must not be open. */
bool datadir_is_apart(const char *directory, const char *cold_directory);
/* Calls set_aside_arm() under the lock of the data directory, which must not be open. */
void datadir_arm(const char *directory);
/* The name and the cluster ID of a member that is about to delete its data and join the cluster
 * anew. Both are the values that the cluster has on record. */
struct datadir_member {
    const char *name;
    uint64_t cluster_id;
};

/* Releases the locks, and frees the paths. */
void datadir_close(struct datadir *datadir);

#endif
