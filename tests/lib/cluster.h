/* Real tierkvd processes on loopback. Each has a data directory in one temporary folder.
 *
 * Node 0 bootstraps the cluster, and the others join it. If the harness itself fails, for example
 * because a node does not start, it prints the ends of the nodes' logs and fails the test. An
 * assertion may end a test before it stops its cluster. Then cluster_teardown() kills the nodes and
 * prints their logs. TIERKV_KEEP=1 keeps the folder of a failed test.
 *
 * After hosts_open() each node runs on its own host, with that host's address.
 *
 * Start and stop nodes only from the main thread (see process_start()).
 */
#ifndef TIERKV_TESTS_CLUSTER_H
#define TIERKV_TESTS_CLUSTER_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CLUSTER_NODES_MAX 8
/* The default of clusters with several nodes: their leader stays, also on a busy machine. Stopping a cluster
 * waits for no timeout, nor does replacing a killed leader. */
#define CLUSTER_STEADY "--election-timeout=3s"
/* A flag for tests that wait until election timeouts have passed. Their leader may fall at any time. */
#define CLUSTER_HASTY "--election-timeout=1s"

struct cluster;

/* Nodes run this program from now on, instead of tierkvd. NULL: tierkvd again. Borrowed. */
void cluster_use_program(const char *path);

/* Makes the folder and chooses ports, but starts nothing. Every node gets `flags`: "--name=value"
 * texts with NULL at the end. They are copied. `flags` may be NULL. */
struct cluster *cluster_new(size_t n_nodes, const char *const flags[]);
/* Like cluster_new(), but also starts all nodes and waits until each is ready. */
struct cluster *cluster_start(size_t n_nodes, const char *const flags[]);
/* Before the first start: gives each node a certificate, so that it requires TLS on all ports. Calls
 * http_use_tls() with the node n0 as the default, until the cluster stops. */
void cluster_use_tls(struct cluster *cluster);
/* After cluster_use_tls() it has the files of lib/certificates.h: ca, root, n0, n1 and so on. Borrowed. */
const char *cluster_folder(const struct cluster *cluster);
/* Sends SIGTERM to each running node, which must end with status 0. Then removes the folder and
 * frees the cluster. */
void cluster_stop(struct cluster *cluster);
/* For cmocka: ends clusters that a failed test left behind. */
int cluster_teardown(void **state);

/* Adds a flag for one node. It counts from the node's next start on. */
void cluster_node_flag(struct cluster *cluster, size_t index, const char *flag);
/* Removes its flags that begin with this text. */
void cluster_node_drop_flags(struct cluster *cluster, size_t index, const char *beginning);
void cluster_node_start(struct cluster *cluster, size_t index);
/* Waits until /readyz answers 200. */
void cluster_node_wait_ready(struct cluster *cluster, size_t index);
/* Starts the node and waits until it is ready. */
void cluster_node_run(struct cluster *cluster, size_t index);
/* Sends SIGTERM and waits. The node must end with status 0. */
void cluster_node_stop(struct cluster *cluster, size_t index);
/* Kills the node with SIGKILL, and waits for its end. */
void cluster_node_kill(struct cluster *cluster, size_t index);
/* Kills all nodes that run. */
void cluster_kill(struct cluster *cluster);
/* Starts all nodes that do not run, and waits until all are ready. */
void cluster_restart(struct cluster *cluster);
/* Sends a signal without waiting: SIGSTOP, SIGCONT, SIGTERM. */
void cluster_node_signal(struct cluster *cluster, size_t index, int signal);
/* Returns the exit status in the form of process_wait(). The node then counts as stopped. Fails the
 * test if the node still runs after `timeout_ms`. */
int cluster_node_wait_exit(struct cluster *cluster, size_t index, uint64_t timeout_ms);
/* Whether the node has ended by itself. *ret_status is then its exit status, and it counts as
 * stopped. */
bool cluster_node_ended(struct cluster *cluster, size_t index, int *ret_status);
bool cluster_node_running(const struct cluster *cluster, size_t index);
/* Of a node that counts as running. */
pid_t cluster_node_pid(const struct cluster *cluster, size_t index);

/* The address for clients, with its port. Borrowed. */
const char *cluster_address(const struct cluster *cluster, size_t index);
const char *cluster_raft_address(const struct cluster *cluster, size_t index);
/* All addresses, separated by commas. Borrowed. */
const char *cluster_endpoints(const struct cluster *cluster);
/* The node's data directory. Borrowed. */
const char *cluster_directory(const struct cluster *cluster, size_t index);
/* Everything that the node has logged so far. The caller frees it. A thread of the node writes the
 * lines a little later: while the node runs, wait for a line with cluster_wait_logged(). */
char *cluster_log(const struct cluster *cluster, size_t index);
/* How often the text is in the node's log. */
size_t cluster_logged(const struct cluster *cluster, size_t index, const char *text);
/* Waits until the text is there at least `times`. */
void cluster_wait_logged(const struct cluster *cluster, size_t index, const char *text,
                         size_t times);

/* GET /status of a node. NULL without an answer. Call json_decref() on it. */
json_t *cluster_status(const struct cluster *cluster, size_t index);
/* A number in /status by its path, such as "tiers.hits_hot". Fails the test if it is absent. */
uint64_t cluster_status_number(const struct cluster *cluster, size_t index, const char *path);
/* Waits for a leader among the running nodes, and returns it. */
size_t cluster_wait_leader(struct cluster *cluster);
/* Waits until all running nodes have applied the same index. Then fails the test unless their state
 * hashes are equal. Nobody may write in the meantime. */
void cluster_expect_agreement(struct cluster *cluster);

#endif
