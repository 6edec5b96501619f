/* The storage backend of Raft: implements libraft's struct raft_io on the log in src/log,
 * for the driver (driver/driver.h). Use it on the Raft loop, or on the main thread before that loop
 * runs.
 *
 * If entries that were once stored are missing at a start, the first case that applies decides:
 *
 * 1. The state contains the entries, and the log can begin after them. The log then begins there.
 * 2. A read has failed, or a file is missing and there are other voters. backend_open fails.
 * 3. This node is the only voter. io.load fails, unless backend_configure is called first.
 * 4. Otherwise the log ends before the missing entries, and `lost` is set.
 *
 * A proven bad sector (log/bad_blocks.h) counts as damage, not as a failed read. If it may hide the
 * end of the log, case 3 or 4 applies.
 */
#ifndef TIERKV_CLUSTER_RAFT_BACKEND_H
#define TIERKV_CLUSTER_RAFT_BACKEND_H

#include "cluster/raft/after_gap.h"
#include "cluster/raft/segment_bases.h"
#include "log/log.h"

#include <raft.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct state;

/* The entries that backend_open has read. They stay here until io.load passes them to the driver.
 */
struct backend_loaded {
    /* The position before entries[0]. Its index is 0 if the log begins with entry 1. */
    struct segment_base base;
    struct raft_entry *entries;
    size_t n, capacity;
    size_t batch_left; /* Free bytes in the allocation that holds the last payload */
};

/* Other modules may read these fields, but set only `cluster_id`. */
struct backend {
    struct raft_io io;
    struct log *log;
    const char *directory;
    const struct state *state; /* Supplies the cluster's id and members; may be NULL */
    uint64_t cluster_id;       /* The cluster's id if `state` is NULL. The caller sets it */
    struct segment_bases bases;
    struct backend_loaded loaded;
    struct after_gap after_gap;
    struct log_position lost; /* The log's end before damage shortened it; zeros: no loss */
    bool is_cut_alone;        /* Entries are missing, and this node is the only voter */
    /* The index of the last entry that had been applied to the node's data when the log was opened.
     */
    raft_index applied;
    struct segment_base snapshot; /* The newest snapshot, for peers that lack older entries */
    raft_term term;
    raft_id vote;
    raft_index last; /* The index of the last appended entry, durable or not */
    uv_poll_t readable;
    int event_fd;
    /* When backend_trouble() last let the log retry creating a segment file. */
    uint64_t retried_ms;
};

/* Pass this as `applied` if the index of the last applied entry is unknown. The log is then read
 * from its first entry that is not known to be committed, or a little before. */
#define BACKEND_ANY_STATE (UINT64_MAX - 1)

/* Opens the log in `directory`, which is created if it is missing. The state has all entries up to
 * `applied`. `cache_bytes`, the size of the log in memory, determines the size of the segment
 * files. `directory` and `state` are borrowed. Returns 0, or -1 with a message in `error_text`. */
int backend_open(struct backend *backend, uv_loop_t *loop, const char *directory,
                 const struct state *state, raft_index applied, uint64_t cache_bytes,
                 char *error_text, size_t error_text_size);
/* Opens the log like backend_open, and tracks its unreadable blocks in `bad_blocks`
 * (log/bad_blocks.h). */
int backend_open_around(struct log_bad_blocks *bad_blocks, struct backend *backend, uv_loop_t *loop,
                        const char *directory, const struct state *state, raft_index applied,
                        uint64_t cache_bytes, char *error_text, size_t error_text_size);
/* Closes the log: waits for the running write, and cancels the other appends. The event loop must
 * run once more afterwards. */
void backend_close(struct backend *backend);

/* Inspects a log that is not open, as a start with a state at `applied` would, but changes no file.
 * Sets the log's newest configuration, which the caller closes, and its index. Any thread may call
 * it.
 *
 * Returns 0, RAFT_CORRUPT if a start would refuse the log, or RAFT_IOERR if the log cannot be read
 * now or a file is missing.
 */
int backend_look(struct log_bad_blocks *bad_blocks, const char *directory, raft_index applied,
                 struct raft_configuration *ret_configuration, raft_index *ret_index);

/* Blocks until every pending append has completed or failed. If a new segment cannot be prepared,
 * as on a full disk, marks the log as failed: the pending appends and all later ones fail. */
void backend_settle(struct backend *backend);
/* Appends a configuration durably, and accepts the loss of any damaged entries. Call it before the
 * driver loads the log. Returns 0 or a RAFT_ code. */
int backend_configure(struct backend *backend, const struct raft_configuration *configuration);
/* Copies the newest configuration in the log, committed or not. The caller closes the copy. Call it
 * before the driver loads the log. Returns 0 or a RAFT_ code. */
int backend_configuration(const struct backend *backend,
                          struct raft_configuration *ret_configuration);
/* Returns whether this node has no entries and has not voted, so that it may found a cluster. */
bool backend_is_new(const struct backend *backend);
/* Durably replaces the log by an empty log that begins after `base`. Call it only before io.load.
 * Returns 0 or a RAFT_ code. */
int backend_restart(struct backend *backend, const struct segment_base *base);
/* Returns whether the log has this entry, or begins after it. Call it only before io.load. */
bool backend_knows(const struct backend *backend, raft_index index, raft_term term);

/* Stores term and vote durably, in one step. Returns 0, or a RAFT_ code with a message in
 * io.errmsg. */
int backend_vote_store(struct backend *backend, raft_term term, raft_id vote);
/* Reads durable entries from `index` on: at least one, then more while they fit into `bytes_max`,
 * and at most `n_max`. *ret_base holds their payloads, and the caller frees it. Returns 0 or a
 * RAFT_ code. */
int backend_read(struct backend *backend, raft_index index, size_t bytes_max, unsigned n_max,
                 struct raft_entry *entries, unsigned *ret_n, void **ret_base);

/* Returns the errno number, such as ENOSPC, that keeps the log from creating a file, or 0. Also
 * makes the log try again, at most once a second. */
int backend_trouble(struct backend *backend, uint64_t now_ms);

#define BACKEND_SNAPSHOT_BYTES 24
/* Encodes the data of a snapshot at `index`. This "manifest" only names the cluster and the index;
 * the engine holds the state. */
void backend_snapshot_contents(uint64_t cluster_id, raft_index index,
                               unsigned char ret_bytes[BACKEND_SNAPSHOT_BYTES]);
/* Whether these bytes are the manifest of a snapshot at that index, of this cluster. */
bool backend_snapshot_check(const void *bytes, size_t n, raft_index index,
                            const struct state *state, char *error_text, size_t error_text_size);

#endif
