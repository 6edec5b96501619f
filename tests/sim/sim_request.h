/* A client's operation on its way to a node and back, without the core of src/core/kv. */
#ifndef TIERKV_TESTS_SIM_REQUEST_H
#define TIERKV_TESTS_SIM_REQUEST_H

#include "sim/sim_world.h"

/* Begins as zeros. */
struct sim_request {
    struct inbox *replies;
    struct replica_operation *operation; /* For which it waits; or NULL */
    struct sim_node *node;
    uint64_t sent_ms, end_ms;
    int refusal; /* The node has not taken the operation */
};

/* No node may run any more. */
void sim_request_close(struct sim_request *request);

/* A node that runs this release, chosen by chance. NULL: there is none. */
struct sim_node *sim_request_node(const struct sim_world *world, struct random *random);
/* Takes over the operation. Make it while sim_node_current is the node, since a command gets the time of that clock.
 * Resets sim_node_current. */
void sim_request_send(struct sim_request *request, struct replica_operation *operation,
                      uint64_t patience_ms);
static inline bool sim_request_waits(const struct sim_request *request)
{
    return request->operation != NULL;
}
/* Call this in each step. Returns the operation once, when it is done; the caller frees it. If its node has ended or the
 * patience is over, that is an empty one with the status REPLICA_UNKNOWN. */
struct replica_operation *sim_request_take(struct sim_request *request);

#endif
