/* A simulated node: the server's real replica and engine, as in one process.
 *
 * All code in src/cluster/replica, src/cluster/raft, src/state/machine and tiers is real. The simulation provides the environment:
 * libuv (sim_loop.h), the disk of the log (sim_disk.h), the network (sim_network.h), and clocks,
 * random numbers and free space (sim_system.c). The engine uses files in a folder of the node. Its
 * mover runs when the simulation calls it. One thread.
 */
#ifndef TIERKV_TESTS_SIM_NODE_H
#define TIERKV_TESTS_SIM_NODE_H

#include "cluster/replica/replica.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "node/damage_policy.h"
#include "node/directory/datadir.h"
#include "sim/sim_disk.h"
#include "sim/sim_loop.h"
#include "sim/sim_network.h"

#include <pthread.h>

struct rebuild;
struct sim_world;

struct sim_node {
    struct sim_world *world;
    size_t place;
    char name[32];             /* A new disk can mean a new name */
    unsigned disks, addresses; /* Number of disks and addresses so far */
    char http_address[SIM_ADDRESS_BYTES];
    char folder[TEMP_FOLDER_PATH_BYTES + 16];
    struct datadir datadir;
    struct random random;

    struct sim_loop loop;
    struct sim_disk disk;
    struct sim_endpoint endpoint;
    uint64_t clock_ahead_ms; /* Monotonic clock; ahead after a suspend */
    int64_t wall_clock_ahead_ms;
    uint64_t paused_until_ms; /* No turns before this time */
    bool only_raft_hangs;     /* The Raft thread hangs in a write until then; other threads go on */
    uint64_t turned_ms;       /* Time of the last turn */
    bool log_disk_low;        /* As reported by statvfs() */
    bool tiers_disk_full;     /* Writes of the engine fail */
    unsigned crash_at_write;  /* Crash in the middle of the n-th write from now; 0: no crash */
    struct reader_job *preloads; /* Jobs of the engine that wait for the SSD */
    uint64_t preloads_due_ms, pages_asked;
    uint64_t mover_due_ms;
    uint64_t mover_pause_ms_max; /* Between two steps of the mover */
    bool woken;                  /* An item waits in its inbox */

    uint64_t reads_fail_until_ms; /* See sim_storage.h */
    uint64_t reads_fail_since_ms;
    bool index_reads_fail, cold_reads_fail;
    enum damage_finding finding; /* What its next start knows of its state */
    bool is_astray;              /* Its state has entries that the cluster has lost */
    struct rebuild *rebuild;     /* In place of engine and replica; or NULL */
    uint64_t retry_ms; /* It is down for read errors, and starts again then; 0: it does not */

    bool running;  /* With engine and replica */
    bool stops;    /* The engine's callbacks do not reach the replica any more */
    bool crashing; /* Its output is ignored from now on */
    bool failed;   /* It has stopped by itself */
    bool fetches;  /* It is receiving a state */
    bool reopens;  /* It has received a state, and starts again with it */
    bool founded;  /* It should run: true from its first start until its final removal */
    bool joins;    /* Asks to join until it is a member, like node/joining/joiner.c */
    unsigned lives;
    bool old; /* It runs the previous release, and gets this one at upgrade_ms or later */
    uint64_t upgrade_ms;
    uint64_t history_oldest; /* See sim_history.c. 0: it keeps none */
    struct tiers *tiers;
    struct replica *replica;
    struct raft_io *io;
    struct wire_callbacks wire; /* Of the replica; their context is the endpoint's */
    void *(*thread)(void *argument);
    void *thread_argument;
};

/* The node whose code is running now, for its system calls. NULL if there is none. */
extern struct sim_node *sim_node_current;

void sim_node_init(struct sim_node *node, struct sim_world *world, size_t place);
void sim_node_free(struct sim_node *node);

/* Whether it runs or resyncs, and so can crash or stop. */
static inline bool sim_node_is_up(const struct sim_node *node)
{
    return node->running || node->rebuild != NULL;
}

/* With `bootstrap` a new node forms a cluster of one. */
void sim_node_start(struct sim_node *node, bool bootstrap);
/* Loses everything that is not durable. */
void sim_node_crash(struct sim_node *node);
/* Stops the node properly, as after SIGTERM. */
void sim_node_stop(struct sim_node *node);
/* Gives the node an empty disk, and a new name with `rename`. The node must not run. */
void sim_node_replace_disk(struct sim_node *node, bool rename);
/* Gives the node another address. The node must not run. */
void sim_node_move(struct sim_node *node);

const char *sim_node_version(const struct sim_node *node);
uint64_t sim_wall_clock_ms(const struct sim_node *node);

/* When the node has something to do; SIM_NEVER if nothing. */
uint64_t sim_node_due_ms(const struct sim_node *node);
void sim_node_turn(struct sim_node *node);
/* Runs the jobs in `preloads`. */
void sim_node_preload(struct sim_node *node);

/* Like replica_submit(). */
int sim_node_submit(struct sim_node *node, struct replica_operation *operation);

/* Whether the disk of the Raft log or of the engine is full. The node may then stop by itself, and
 * may fail to start. */
bool sim_node_disk_is_full(const struct sim_node *node);
bool sim_node_reads_fail(const struct sim_node *node);
bool sim_node_is_leader(const struct sim_node *node);
/* Whether the node would answer a default read from its state. sim_node_lease_use() asks as a read
 * does, and so may cause a renewal. */
bool sim_node_has_lease(const struct sim_node *node);
bool sim_node_lease_use(struct sim_node *node);
/* Like replica_status(), with the node's own clock. */
void sim_node_status(const struct sim_node *node, struct replica_status *ret_status);

#endif
