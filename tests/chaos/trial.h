/* The workloads of chaos for a test that disturbs its own cluster by a fixed schedule: registers, accounts,
 * locks, and watches that follow all changes. Main thread only, and one trial at a time.
 *
 * The clients use the native API, and hardly pause. As the test tells them when a node ends, they also
 * check that reads from one node never go back. Half of their writes have an id, and are sent again
 * until there is an answer. Findings go to report.h. */
#ifndef TIERKV_TESTS_CHAOS_TRIAL_H
#define TIERKV_TESTS_CHAOS_TRIAL_H

#include "chaos/report.h"
#include "lib/cluster.h"

/* The clients use the first n_nodes. `on_hosts`: each runs on the host of one of them, and reaches only
 * what that host reaches. */
void trial_begin(struct cluster *cluster, size_t n_nodes, uint64_t seed, bool on_hosts);
/* Waits for n more acknowledged writes, a fifth of them transactions. Then the cluster works. */
void trial_wait(uint64_t n);
/* For a planted defect that goes on acting: waits until the history of a register shows it. */
void trial_wait_breach(void);
/* Writes a key that the watchers follow, and returns the revision. */
uint64_t trial_put(void);
/* Kills the node. It may have lost entries that it had shown, so that new sessions begin with it. */
void trial_kill(size_t node);
/* A watcher who was away asks this node first for all changes after that revision. Returns when it and
 * all other watchers have what is acknowledged by now. */
void trial_watch(size_t node, uint64_t after);
/* Stops the clients, and judges what they saw. The cluster must be whole. Returns the number of findings. */
uint64_t trial_end(void);
/* For cmocka, in the place of cluster_teardown(). Also heals the network, and goes back to tierkvd. */
int trial_teardown(void **state);

#endif
