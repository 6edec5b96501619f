/* The data directory of a node: its layout, its lock, and which state is live.
 *
 *   DIR/lock                held exclusively while the node runs
 *   DIR/node                identity (src/peer)
 *   DIR/node.wrong          the cluster knows the node with other data (src/replica)
 *   DIR/exposure            the node listens beyond loopback only with TLS (protection.h)
 *   DIR/restore             from which backup the data comes (restore.h)
 *   DIR/trace-secret        hashes the keys of the access trace (tracing.h)
 *   DIR/log/                Raft's log
 *   DIR/raft/               the log of release 0.1, until the replica has taken it over
 *   DIR/cold/               unless cold_dir is given
 *   DIR/state/CURRENT       names the live state N: "tierkv-state 2\nN\nN\n" or "tierkv-state 3\nN\nN\n3\n"
 *   DIR/state/N/warm/       warm tier
 *   DIR/state/N/manifest    of a copied state (src/replica/transfer/manifest.h)
 *   COLD_DIR/N/             cold tier
 *   COLD_DIR/history/       earlier versions of keys (src/history)
 *   COLD_DIR/lock           held like DIR/lock
 *
 * Directories with another N are left from an interrupted replacement, or hold the previous state.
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
    uint64_t state;        /* Number of the live state */
    bool is_upgraded;      /* See datadir_upgrade */
    char *log_path;        /* The replica makes it */
    char *former_log_path; /* May be missing */
    char *identity_path;
    char *warm_path;    /* Its parent exists */
    char *cold_path;    /* Exists */
    char *history_path; /* The replica makes it */
    char *manifest_path;
    char *state_directory;
    char *cold_directory;
};

/* Takes the locks. Creates missing directories with mode 0700, but not their parents. If
 * `cold_directory` is "", DIR/cold is used.
 *
 * Returns 0, or -1 with one sentence in error_text that names path and cause. Possible causes: not
 * writable, in use by another process, unknown version, or the wrong cold directory.
 */
int datadir_open(const char *directory, const char *cold_directory, struct datadir *ret_datadir,
                 char *error_text, size_t error_text_size);
/* Where to put the next state: its directories and its manifest. */
struct datadir_next {
    char *warm_path; /* These two do not exist, but their parents do */
    char *cold_path;
    char *manifest_path;
};
/* Removes the rest of an earlier attempt and returns the paths. Call datadir_next_free() on them.
 * Returns 0, or -1 with the reason. Any thread, one at a time. */
int datadir_next(const struct datadir *datadir, struct datadir_next *ret_next, char *error_text,
                 size_t error_text_size);
void datadir_next_free(struct datadir_next *next);
/* Makes the next state the live one from the next datadir_open() on, by one atomic rename. The
 * state must be complete and durable. */
int datadir_next_commit(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* Makes releases 0.1 and 0.2 refuse the directory for its format. They would call compressed values damaged.
 * Not during or after datadir_next_commit(). Returns 0, or -1 with the reason. */
int datadir_upgrade(struct datadir *datadir, char *error_text, size_t error_text_size);

/* For a node that has never been in a cluster: removes its identity, its log and its history. Returns 0, or
 * -1 with the reason. */
int datadir_node_remove(const struct datadir *datadir, char *error_text, size_t error_text_size);
/* For a directory that no node has used: removes all that these functions have made in it, and
 * closes it. */
void datadir_discard(struct datadir *datadir);

/* For directories that are not open. Why their data is of no use; NULL: it is whole or absent, or cannot be read. */
const char *datadir_loss(const char *directory, const char *cold_directory);
/* Removes a node's identity and data, and no other files. After an interruption datadir_loss() still names a loss.
 * Returns 0, or -1 with the reason. */
int datadir_empty(const char *directory, const char *cold_directory, char *error_text,
                  size_t error_text_size);

/* Releases the locks. */
void datadir_close(struct datadir *datadir);

#endif
