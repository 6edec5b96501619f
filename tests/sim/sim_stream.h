/* The connections for state transfers, in simulated time. Replaces src/cluster/replica/transfer/transfer.c and
 * the socket calls of the receiving side.
 *
 * The bytes go through a pair of real sockets, so that the system handles closing and shutdown. The
 * simulated network decides how fast they travel, and whether they arrive. Calls that block do so
 * on a fiber.
 */
#ifndef TIERKV_TESTS_SIM_STREAM_H
#define TIERKV_TESTS_SIM_STREAM_H

struct sim_node;

/* Whether a connection for this node has arrived that it has not taken yet. */
bool sim_streams_wait(const struct sim_node *node);
/* Shows new connections to the node's admission, and hands over the admitted ones. */
void sim_streams_accept(struct sim_node *node);
/* Refuses all waiting connections, because the node will not take them. */
void sim_streams_refuse(struct sim_node *node);

#endif
