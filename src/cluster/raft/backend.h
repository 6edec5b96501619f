/* Connects the driver with the log on disk (src/cluster/log). The driver stores through the functions of
 * libraft's struct raft_io. Raft loop, or the main thread before that runs.
 *
 * If the start misses entries that were stored, the first row that fits decides:
 *
 *   the state has them, and the log can begin behind them    it begins there
 *   a read has failed; with other voters, a file is missing  backend_open fails
 *   this node is the only voter                              io.load fails, unless backend_configure comes first
 *   otherwise                                                the log ends before them, and `lost` is set
 *
 * A proven bad sector (log/bad_blocks.h) is no failed read. If it may hide the log's end, the last two rows apply. */
#ifndef TIERKV_CLUSTER_RAFT_BACKEND_H
#define TIERKV_CLUSTER_RAFT_BACKEND_H

#include "cluster/log/log.h"
#include "cluster/raft/remainder.h"
#include "cluster/raft/segment_bases.h"

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct state;

/* Entries that the start has read, until the driver takes them. */
struct backend_loaded {
    struct segment_base base; /* index 0: the log begins with the first entry of all */
    struct raft_entry *entries;
    size_t n, capacity;
    size_t batch_left; /* Free bytes in the last entry's batch */
};

/* Only the backend writes it. */
struct backend {
    struct raft_io io; /* First: a raft_io * of a backend is this one */
    struct log *log;
    const char *directory;
    const struct state *state; /* Knows the cluster's id */
    uint64_t cluster_id;       /* Counts if there is no state. The owner sets it */
    struct segment_bases bases;
    struct backend_loaded loaded;
    struct remainder remainder;
    struct log_position lost;     /* For driver_options.lost */
    bool is_cut_alone;            /* Entries are missing that no other voter has */
    raft_index applied;           /* At the start */
    struct segment_base snapshot; /* Where peers that lack older entries can begin */
    raft_term term;
    raft_id vote;
    raft_index last; /* Of the entries that were appended */
    uv_poll_t readable;
    int event_fd;
    uint64_t retried_ms; /* See backend_retry */
};

/* In the place of `applied`: the log is read from its first entry that is not known to be committed, or a little before. */
#define BACKEND_ANY_STATE (UINT64_MAX - 1)

/* Opens the log in `directory`, which is made if it is missing. The state has all entries up to
 * `applied`. Its files are small if `cache_bytes`, the size of the log in memory, is small.
 * `directory` and `state` are borrowed. 0, or -1: error_text says why. */
int backend_open(struct backend *backend, uv_loop_t *loop, const char *directory,
                 const struct state *state, raft_index applied, uint64_t cache_bytes,
                 char *error_text, size_t error_text_size);
/* The same with log_options.bad_blocks. */
int backend_open_around(struct log_bad_blocks *bad_blocks, struct backend *backend, uv_loop_t *loop,
                        const char *directory, const struct state *state, raft_index applied,
                        uint64_t cache_bytes, char *error_text, size_t error_text_size);
/* Waits for the write under way, and cancels the others. The loop must run once more. */
void backend_close(struct backend *backend);

/* Reads a log that is not open, as a start with a state at `applied` would. Any thread. Returns its newest
 * configuration, which the caller closes, and the index of that. It changes no file.
 * 0; RAFT_CORRUPT: a start would refuse the log; RAFT_IOERR: it cannot be read now, or a file is missing. */
int backend_look(struct log_bad_blocks *bad_blocks, const char *directory, raft_index applied,
                 struct raft_configuration *ret_configuration, raft_index *ret_index);

/* Waits until all appends have ended. If the disk has no room, they fail, and so do later ones. */
void backend_settle(struct backend *backend);
/* Appends a configuration, durably. To be called before the driver loads the log. It gives up
 * entries that damage has taken. 0, or a RAFT_ code. */
int backend_configure(struct backend *backend, const struct raft_configuration *configuration);
/* The newest configuration in the log, committed or not. To be called before the driver loads the
 * log. 0, and the caller closes it; or a RAFT_ code. */
int backend_configuration(const struct backend *backend,
                          struct raft_configuration *ret_configuration);
/* Whether this node has neither entries nor voted, so that it may found a cluster. */
bool backend_is_new(const struct backend *backend);
/* Makes the log begin after this place, durably, and without entries. Not after io.load. 0, or a
 * RAFT_ code. */
int backend_restart(struct backend *backend, const struct segment_base *base);
/* Whether the log has this entry, or begins after it. Not after io.load. */
bool backend_knows(const struct backend *backend, raft_index index, raft_term term);

/* See driver_callbacks.vote_store. */
int backend_vote_store(struct backend *backend, raft_term term, raft_id vote);
/* Reads entries that are durable: see driver_callbacks.stored_read. */
int backend_read(struct backend *backend, raft_index index, size_t bytes_max, unsigned n_max,
                 struct raft_entry *entries, unsigned *ret_n, void **ret_base);

/* Why the log can get no new file, such as ENOSPC; 0: it can. Calls log_retry once a second. */
int backend_trouble(struct backend *backend, uint64_t now_ms);

#define BACKEND_SNAPSHOT_BYTES 24
/* The contents of a snapshot at that index. */
void backend_snapshot_contents(uint64_t cluster_id, raft_index index,
                               unsigned char ret_bytes[BACKEND_SNAPSHOT_BYTES]);
/* Whether these bytes are the manifest of a snapshot at that index, of this cluster. */
bool backend_snapshot_check(const void *bytes, size_t n, raft_index index,
                            const struct state *state, char *error_text, size_t error_text_size);

#endif
