/* Several drivers in one thread over a simulated clock, network and disk: a seed replays a story.
 *
 * Time passes in steps of a millisecond. The network is that of tests/sim: messages overtake each
 * other, and get lost where a link is cut. Each node has the real log over a disk in memory
 * (lib/log_disk). A crash may lose what was not completed. Each node notes what it applied; whenever
 * two nodes apply different entries at one index, or two lead in one term, the test fails at once.
 */
#ifndef TIERKV_TESTS_RAFT_SIMULATION_H
#define TIERKV_TESTS_RAFT_SIMULATION_H

#include "lib/test.h"

#include "cluster/raft/backend.h"
#include "cluster/raft/driver/driver.h"
#include "lib/log_disk/log_disk.h"
#include "lib/random.h"
#include "sim/sim_network.h"

#define SIM_NODES_MAX    5
#define SIM_ENTRIES_MAX  65536
#define SIM_ELECTION_MS  300
#define SIM_HEARTBEAT_MS 50
#define SIM_FIRST_TERM   1 /* Of the configuration that every log begins with */

typedef int (*sim_sender)(void *context, const struct raft_message *message, driver_sent done,
                          void *owner);

struct sim_node {
    struct sim *sim;
    struct driver driver;
    struct backend backend;
    struct raft_io io; /* The backend's, for tests that put functions of their own before it */
    struct log_disk_files *disk;
    struct sim_endpoint endpoint;
    /* What the driver calls to send; a test may replace it by a function that calls sim_send. */
    sim_sender send;
    raft_id id;
    const char *address;
    bool running;
    uint64_t timer_ms;
    unsigned seed;         /* Of the next start; 0: the story's choice */
    raft_index first_kept; /* The disk forgets earlier entries, though it frees whole segments */
    bool disk_stalled, disk_unreadable;
    /* State */
    raft_index applied;
    /* What callbacks answer and count */
    bool log_full, disk_full, apply_paused, may_not_stand;
    size_t held_bytes_max; /* 0: no bound */
    unsigned offered, reported_behind;
};

struct sim {
    uint64_t now_ms;
    struct random random;
    struct raft_configuration founders;
    uv_loop_t loop;
    struct sim_network network;
    size_t n;
    struct sim_node nodes[SIM_NODES_MAX];
    uint64_t applied[SIM_ENTRIES_MAX]; /* By index: what the first node applied there, 0 if none */
    raft_id leaders[SIM_ENTRIES_MAX];  /* By term */
    raft_index committed;              /* Highest index applied by any node */
    uint64_t value;                    /* Of the next command */
};

/* `n` nodes, of which the first `voters` form the cluster. They become the test's state. */
struct sim *sim_open(void **state, size_t n, size_t voters);
int sim_close(void **state);
#define SIM_TEST(name) TEST_WITH(name, NULL, sim_close)

void sim_start(struct sim_node *node);
/* May lose what the disk has not completed; messages under way stay under way. */
void sim_crash(struct sim_node *node);

void sim_turn(struct sim *sim);
void sim_run(struct sim *sim, uint64_t ms);
struct sim_node *sim_wait_for_leader(struct sim *sim);
void sim_wait_for_agreement(struct sim *sim);
void sim_wait_until_applied(struct sim *sim, const struct sim_node *node, raft_index index);

void sim_cut_off(struct sim *sim, const struct sim_node *node, bool off);
/* The leader of the highest term, if it has established itself. */
struct sim_node *sim_leader(struct sim *sim);
/* One of the nodes that is not this one. */
struct sim_node *sim_other_than(struct sim *sim, const struct sim_node *node);

int sim_write(struct sim_node *node, size_t bytes, raft_index *ret_index);
/* Writes `n` commands, with a pause after each. Returns the index of the last one. */
raft_index sim_write_many(struct sim_node *node, int n, size_t bytes, uint64_t pause_ms);
/* So that each follower has confirmed entries of this leader. */
void sim_write_everywhere(struct sim *sim, struct sim_node *leader);
/* The server is the node at that place. */
int sim_add(struct sim_node *leader, size_t place, int role);
/* See driver_snapshot. */
int sim_snapshot(struct sim_node *node, raft_index index, unsigned trailing, raft_index wanted);

/* ---- Callbacks of the driver, for tests that replace some ---- */

extern const struct driver_callbacks sim_callbacks;
int sim_send(void *context, const struct raft_message *message, driver_sent done, void *owner);
struct sim_node *sim_node_of(struct raft_io *io);

/* ---- A follower that is told by hand ----
 *
 * Nothing of this passes through another node's core, so that it may be what no core sends. */

struct sim_given {
    raft_term term;
    enum raft_entry_type type;
    size_t n_servers; /* Of a change: the first servers of the simulation */
};

struct raft_buffer sim_payload(const struct sim *sim, const struct sim_given *given);
/* As from the leader of the term, which is node 1; entries lie one behind the other in a batch. */
void sim_receive(struct sim_node *node, raft_term term, raft_index prev_index, raft_term prev_term,
                 raft_index commit, const struct sim_given *given, unsigned n);
/* Completes all writes, and applies what is committed. */
void sim_settle(struct sim_node *node);

#endif
