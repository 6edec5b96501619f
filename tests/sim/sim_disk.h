/* The disk for the Raft log of a simulated node: the real log of src/log and src/cluster/raft/backend.c,
 * over a disk in memory (lib/log_disk/log_disk.h).
 *
 * This part gives the disk its latency and its failures, and knows which entries are durable. Term
 * and vote are synced at once. One thread.
 */
#ifndef TIERKV_TESTS_SIM_DISK_H
#define TIERKV_TESTS_SIM_DISK_H

#include "lib/log_disk/log_disk.h"
#include "lib/random.h"
#include "log/log.h"

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

struct backend;

struct sim_disk {
    const uint64_t *now_ms;
    struct random *random;
    /* Called for each entry once it is durable, and at each start for the entries that the log has
     * found. May be NULL. */
    void (*stored_entry)(void *context, raft_index index, const struct log_entry *entry);
    /* Called when the log begins after this entry. May be NULL. */
    void (*stored_base)(void *context, raft_index index, raft_term term);
    void *context;

    /* The story may change these: */
    uint64_t latency_ms_max;
    bool stalled; /* Completes nothing */

    /* See sim_disk_break */
    bool refuses, fails;
    bool failed; /* Writes may have failed since the log was opened */
    bool full;   /* It refuses or has failed: the node may stop by itself */
    /* Planted defects: data that does not survive a crash, although it should. */
    bool forgets_vote, forgets_entries;

    char directory[32]; /* Names the disk in memory */
    struct log_disk_files *files;
    uint64_t due_ms[LOG_DISK_WORKS];
    size_t n_requests; /* Writes under way: 0 or 1 */

    raft_index base;  /* The log begins after it. The state contains everything before */
    raft_index last;  /* Durable */
    raft_term *terms; /* By index */
    size_t terms_capacity;
    raft_index cut_last; /* Of the write that a crash has cut off; or 0 */
    struct {
        uint64_t segment, offset,
            bytes;            /* No bytes: the last write was not a whole one with entries */
    } tail;                   /* Where the last entry lies */
    raft_index damaged_index; /* The node has confirmed this entry, so a leader may count on it */
    raft_term damaged_term;
};

/* Borrows `now_ms` and `random`. */
void sim_disk_open(struct sim_disk *disk, const uint64_t *now_ms, struct random *random);
void sim_disk_close(struct sim_disk *disk);
/* Replaces the disk by an empty one. The node must not run. */
void sim_disk_replace(struct sim_disk *disk);

/* refuses: the log gets no new segment, so that its writes wait. fails: writes fail, and the node
 * stops. */
void sim_disk_break(struct sim_disk *disk, bool refuses, bool fails);

/* When something completes; UINT64_MAX: never. */
uint64_t sim_disk_due_ms(const struct sim_disk *disk);
/* Completes what is due, or with `all` everything. */
void sim_disk_complete(struct sim_disk *disk, bool all);
/* Loses what is not durable. */
void sim_disk_crash(struct sim_disk *disk);

/* Flips a bit of the last entry. The node must not run. False: the log does not end with a confirmed entry. */
bool sim_disk_damage_last(struct sim_disk *disk);

/* The node starts with what its log has loaded. */
void sim_disk_loaded(struct sim_disk *disk, const struct backend *backend);
/* Whether the entry is durable in the log, or in the state before it. */
bool sim_disk_has(const struct sim_disk *disk, raft_index index, raft_term term);

#endif
