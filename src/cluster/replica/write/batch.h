/* The end of the write path (write.h): batches writes into log entries, and completes the writes
 * when their entries are applied. Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_BATCH_H
#define TIERKV_CLUSTER_REPLICA_WRITE_BATCH_H

#include "cluster/replica/queue.h"
#include "cluster/replica/write/linger.h"

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

struct log_slot;
struct state_effects;

/* The writes of one log entry, until the entry is applied. */
struct write_batch {
    struct write_batch *next;
    raft_index index;
    raft_term term;
    uint64_t submitted_ms;
    uint64_t stored_ms; /* When the entry was stored in this node's log; 0: not yet */
    size_t bytes;       /* Size of the entry before LZ4 */
    size_t n;
    struct replica_operation *operations[];
};

/* The writes on their way into and through the log. Only batch.c writes this struct. */
struct batcher {
    struct replica_queue pending; /* Writes that are not in an entry yet */
    /* A pending write comes from the replica itself, so the next entry does not wait for more
     * writes. */
    bool hurries;
    /* After a loss of leadership: until when pending writes wait for a new leader */
    uint64_t pending_until_ms;
    struct write_batch *batches; /* Entries in flight, by index */
    struct write_batch **batches_end;
    size_t n_batches;
    struct replica_linger linger;
    /* Until when the pending writes wait for more writes to share their entry; 0 if they do not
     * wait. */
    uint64_t lingers_until_ms;
    struct command_compressor *compressor; /* NULL: entries are not compressed */
    struct command_decompressor *decompressor;
    /* The leader puts the elapsed time into its commands, so that the state machine knows when to
     * forget old request ids. These fields say up to which moment, and in which term, it has done
     * so. */
    uint64_t elapsed_until_ms, elapsed_term;
    struct state_result *results;
    size_t results_capacity;
    /* Counters for the status. Bytes are those of entries before and after compression. */
    uint64_t entries_appended, batches_appended, proposed_bytes, proposed_log_bytes;
};

/* Initializes replica->batcher. Returns 0, or -1 if memory runs out. Call batcher_close() in either
 * case. */
int batcher_open(struct replica *replica);
void batcher_close(struct replica *replica);

/* Queues a write for the next log entry. The write must have passed all checks of the write path,
 * and be in OPERATION_ACTIVE. If this node does not lead, a call of batcher_suspend() must follow.
 */
void batcher_take(struct replica *replica, struct replica_operation *write);
/* Counts the writes, pending or in flight, for which is_like(the write's command, `command`)
 * returns true. */
uint64_t batcher_count(const struct batcher *batcher, bool (*is_like)(const void *, const void *),
                       const void *command);
/* Puts pending writes into log entries and submits these to Raft, until a limit on the rate, the
 * space or the entries in flight is reached. Call it again at the times lingers_until_ms and
 * throttle_until_ms. */
void batcher_pump(struct replica *replica);
/* Returns the uncompressed commands of an entry that is about to be applied. Decompresses the entry
 * into slot->plain, unless that is already set. If this fails, returns the raw payload, so that
 * applying it reports the error. */
struct raft_buffer batcher_commands(struct batcher *batcher, struct log_slot *slot);
/* Applies the commands of a committed entry, and completes the writes that wait for it. Returns 0
 * or a TIERS_ code. *ret_effects may point into the uncompressed entry *ret_plain, which the caller
 * must free in either case. */
int batcher_apply(struct replica *replica, raft_index index, raft_term term, void **ret_plain,
                  struct state_effects *ret_effects);
/* Fails the clients' pending writes with `status`. Writes that only delete are kept, unless
 * deletes_too is set. */
void batcher_refuse(struct replica *replica, bool deletes_too, int status);
/* Call this when leadership is lost. Writes in uncommitted entries fail with REPLICA_UNKNOWN.
 * Pending writes wait briefly, so that their requesters can learn the new leader. */
void batcher_suspend(struct replica *replica);
/* Ends the wait that batcher_suspend() began. The pending writes fail once another leader is known
 * or they have waited too long, and continue if this node leads again. */
void batcher_resume(struct replica *replica);
/* Fails all writes: those in flight with REPLICA_UNKNOWN, and pending ones with pending_status. */
void batcher_abandon(struct replica *replica, int pending_status);

#endif
