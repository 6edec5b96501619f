/* Carries out erasures (COMMAND_ERASE) on this node. An erasure removes the earlier versions of a
 * range of keys from all files. The state records each erasure with a serial number.
 *
 * The history and the code that started the replica hide the versions at once. The history, the
 * engine and the log then remove the bytes from their files, each at its own pace. Each stores the
 * serial of the last erasure that it has finished, so they go on after a restart. An erasure is
 * pending until all three have finished it.
 *
 * The log cannot remove single entries, so it drops all entries up to the erasure. A member that
 * lacks some of them then needs a state transfer. So the leader waits for members that are catching
 * up, and briefly for others.
 *
 * All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_ERASER_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_ERASER_H

#include <raft.h>
#include <stdint.h>

struct replica;
struct replica_status;
struct state_erasure;

/* The progress of erasures on this node. Initialize it with zeros. Only eraser.c writes it. */
struct eraser {
    uint64_t last; /* The serial of the last erasure */
    /* The serial of the last erasure whose completion was reported in a log line. At the start: the
     * last erasure that the Raft log and the engine had finished. */
    uint64_t logged;

    /* The current purge, in which the Raft log drops all entries up to the erasures: */
    uint64_t serial; /* The last erasure that the purge covers */
    /* The erasures that the current purge covers are in the log entries up to this index. */
    raft_index index;
    uint64_t begins_ms;
    raft_index slowest;  /* The last entry that the slowest member has */
    uint64_t slowest_ms; /* When `slowest` last changed */
};

/* Repeats the erasures that the state has stored, so that unfinished ones go on. Call it after
 * history_feed_open, and before any entry is applied. Returns 0 or a TIERS_ code. */
int eraser_open(struct replica *replica);
/* Starts an erasure. This is the callback state_hooks.erased, and `context` is the replica. */
void eraser_add(void *context, const struct state_erasure *erasure);
/* Whether too many erasures are pending for the leader to accept another. `n_unapplied` counts the
 * erasures that it has accepted but not yet applied. */
bool eraser_is_full(const struct replica *replica, uint64_t n_unapplied);
/* Continues dropping the Raft log's entries up to the pending erasures, and writes a log message
 * for finished erasures. Call it every REPLICA_HOUSEKEEPING_MS. */
void eraser_turn(struct replica *replica);
void eraser_status(const struct replica *replica, struct replica_status *status);

#endif
