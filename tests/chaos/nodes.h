/* The cluster of a round, voters and an observer, and its supervisor. Each host of lib/hosts.h has a node.
 *
 * Whenever the main thread waits here, it looks for nodes that have ended by themselves. Such an end
 * is a finding, and the node starts again. Only a node with a failed or lost disk may stop, with status 1 and
 * an error in its log, or one that is excused for damage. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_NODES_H
#define TIERKV_TESTS_DISTURBANCE_NODES_H

#include "base/clock.h"
#include "chaos/client.h"

#include <limits.h>

/* What a fault of its disks allows a node. */
struct excuse {
    pid_t crashing_pid; /* LMDB has no checksums: this process may crash on a damaged page */
    bool may_stop;      /* With status 1 and any error */
    bool restarts;      /* After an excused end, as under systemd. Otherwise it stays down */
    bool may_miss_page; /* A mapped page that cannot be read ends any of its processes by SIGBUS */
    bool allows_gap;    /* In its history */
    char refused_path
        [PATH_MAX]; /* It may end with status 1 and an error that names this file, and stays down */
};

/* Chooses the settings and makes the disks. Returns false without loop devices. */
bool nodes_open(struct random *random, const char *folder, bool is_secure);
/* Starts the nodes one after the other. */
void nodes_found(void);
/* Stops all nodes, which must end in order, and must have kept their histories. */
void nodes_close(void);
/* After nodes_close(): n0 gets new disks, and founds a cluster from the backup. */
void nodes_restore(const char *path);

/* A client with all rights. */
struct client *nodes_admin(void);
/* How many voters there are. They are the first nodes. */
size_t nodes_voters(void);
uint64_t nodes_election_ms(void);
/* Whether they run release 0.2, which lacks rejoin and leave-on-stop. */
bool nodes_predate_rejoin(void);

/* How often the text is in its log. */
size_t node_logged(size_t node, const char *text);
/* 0: it does not run. */
pid_t node_pid(size_t node);
/* These do nothing if the node does not run. */
void node_signal(size_t node, int signal);
void node_kill(size_t node);
/* By SIGTERM; it must end with status 0. */
void node_stop(size_t node);
/* Does nothing if the node runs. */
void node_start(size_t node);
/* Gives the node new disks, and tells the cluster. */
void node_replace(size_t node);
/* The same for one disk or both, by the setting rejoin. The node is also killed so often meanwhile. */
void node_rejoin(size_t node, bool loses_data, bool loses_cold, unsigned kills,
                 struct random *random);
/* Stops the node with leave-on-stop. Until node_return(), the observer has the vote of a voter that leaves. */
void node_leave(size_t node);
void node_return(size_t node);
/* From now on the node may lose its history. Otherwise only a state transfer is a reason for that. */
void node_excuse_history(size_t node);
/* Holds until the next call for that node. An empty excuse ends it. */
void node_excuse(size_t node, const struct excuse *next);
/* Restarts on each host the node that `nodes` names for it, unless it runs there. Waits until all know the new
 * addresses. Until all nodes are back on their own hosts, the number of a node means its host everywhere. */
void nodes_move(const size_t nodes[HOSTS_MAX]);

bool node_leads(size_t node);
/* Does not wait for the result. */
void node_ask_to_hand_over(size_t node, size_t successor);
bool node_is_ready(size_t node);
/* Valid until the next request of nodes_admin(). NULL without an answer. */
const char *node_metrics(size_t node);
/* A metric without labels; 0 without an answer. */
uint64_t node_metric(size_t node, const char *name);

void nodes_sleep(uint64_t ms);
/* Waits for a voter that leads. */
size_t nodes_leader(void);
void nodes_expect_ready(void);
/* All nodes come to the same state. Nobody may write. */
void nodes_expect_agreement(void);

/* Waits until the condition holds. After PATIENCE_MS it reports a hang, with the text of what should
 * have happened. After a hang nobody waits any more, so that the round ends. */
#define NODES_UNTIL(condition, ...)                                                                \
    for (const uint64_t since_ms = clock_now_ms(); !nodes_hang() && !(condition);) {               \
        nodes_be_patient(since_ms, __VA_ARGS__);                                                   \
    }
bool nodes_hang(void);
__attribute__((format(printf, 2, 3))) void nodes_be_patient(uint64_t since_ms, const char *format,
                                                            ...);

#endif
