/* Has the leader compress each value once, for all nodes (tiers/frames.h).
 *
 * - It trains the cluster's dictionary on a thread of its own, and proposes it.
 * - It publishes the dictionary, so that the requesters' threads can make the frames.
 * - It decides which writes enter the log with their frames (command/packed_put.h).
 *
 * A packed put must use the dictionary that the state has at its place in the log. An erasure or a
 * new dictionary may change that one, and so may any entry of an earlier leader. The dictionary is
 * *settled* once all such entries are applied. Until then, writes enter the log plain.
 *
 * Runs on the Raft loop, except for replica_pack.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_PACKER_H
#define TIERKV_CLUSTER_REPLICA_WRITE_PACKER_H

#include "base/published.h"
#include "base/thread.h"

#include <raft.h>

struct replica;
struct replica_operation;

struct packer {
    struct published published; /* A struct tiers_shared while this node leads, or NULL */
    /* The dictionary is settled once the entry `settles_index` is applied. Valid in `term`. */
    raft_term term;
    raft_index settles_index;

    /* The training. Its thread owns these fields until it sets `is_trained`. */
    struct thread thread;
    atomic_bool is_trained;
    struct tiers_samples *samples;
    struct tiers_shared *rival; /* The dictionary to beat, or NULL */
    uint64_t erasure;           /* The serial of the last erasure that the samples are free of */
    void *trained;              /* The result, or NULL */
    size_t trained_bytes;
};

void packer_open(struct packer *packer);
/* Waits for a training that is under way. */
void packer_close(struct packer *packer);

/* Publishes the dictionary, begins a training, or proposes its result. */
void packer_turn(struct replica *replica);

/* Prepares the log's next entry, which will hold `n` pending writes from `first` on. Drops the
 * frames that the entry may not use, and returns its size. */
size_t packer_entry_prepare(struct replica *replica, struct replica_operation *first, size_t n);

#endif
