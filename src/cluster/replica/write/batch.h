/* The end of the write path (write.h): puts writes into log entries, and takes them out when those are applied. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_BATCH_H
#define TIERKV_CLUSTER_REPLICA_WRITE_BATCH_H

#include "cluster/replica/linger.h"
#include "cluster/replica/queue.h"

#include <raft.h>
#include <stdbool.h>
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
    uint64_t stored_ms; /* When this node's log had it; 0: not yet */
    size_t bytes;       /* Of the entry, before compression */
    size_t n;
    struct replica_operation *operations[];
};

/* Only batch.c writes it. */
struct batcher {
    struct operation_queue pending; /* Writes that are not in an entry yet */
    bool hurries;                   /* One of them is the replica's own, and waits for no others */
    /* After a loss of leadership: until when pending writes wait for a new leader */
    uint64_t pending_until_ms;
    struct write_batch *batches; /* Entries in flight, by index */
    struct write_batch **batches_end;
    size_t n_batches;
    struct lingering linger;
    uint64_t lingers_until_ms; /* Pending writes wait for more until then; 0: they do not */
    struct command_compressor *compressor; /* NULL: entries are not compressed */
    struct command_decompressor *decompressor;
    /* Up to when, and in which term, this node has put the passing of time into the log */
    uint64_t elapsed_until_ms, elapsed_term;
    struct state_result *results;
    size_t results_capacity;
    /* Counters for the status. Bytes are those of entries before and after compression. */
    uint64_t entries_appended, batches_appended, proposed_bytes, proposed_log_bytes;
};

/* 0, or -1: out of memory. Call batcher_close in either case. */
int batcher_open(struct replica *replica);
void batcher_close(struct replica *replica);

/* Takes an active write that has passed all stages. If this node does not lead, batcher_suspend must follow. */
void batcher_take(struct replica *replica, struct replica_operation *write);
/* The writes that are pending or in flight, and whose command is like that one. */
uint64_t batcher_count(const struct batcher *batcher, bool (*is_like)(const void *, const void *),
                       const void *command);
/* Puts pending writes into entries, as far as the log and the engine take them. Call it again at
 * lingers_until_ms and at throttle_until_ms. */
void batcher_pump(struct replica *replica);
/* The commands of an entry that is soon to be applied. Decompresses it into slot->plain, unless that is set. After a
 * failure it returns the payload, so that applying reports the error. */
struct raft_buffer batcher_commands(struct batcher *batcher, struct log_slot *slot);
/* Applies the commands of a committed entry and returns its operations. 0 or a TIERS_ code. The effects may point into
 * *ret_plain, which the caller frees in either case. */
int batcher_apply(struct replica *replica, raft_index index, raft_term term, void **ret_plain,
                  struct state_effects *ret_effects);
/* Returns clients' writes that are not in an entry yet. Without deletes_too, deletes stay. */
void batcher_refuse(struct replica *replica, bool deletes_too, int status);
/* For a loss of leadership. Returns the writes that are not committed with an unknown outcome.
 * Pending writes wait briefly, so that their requesters can learn the new leader. */
void batcher_suspend(struct replica *replica);
/* Returns suspended writes once a leader is known, or once they have waited too long. */
void batcher_resume(struct replica *replica);
/* Returns everything: writes in flight with an unknown outcome, pending writes with this status. */
void batcher_abandon(struct replica *replica, int pending_status);

#endif
