/* What the state machine tells of a command, as its requester sees it. */
#ifndef TIERKV_REPLICA_OPERATION_PRIVATE_H
#define TIERKV_REPLICA_OPERATION_PRIVATE_H

struct replica_operation;
struct state_result;

/* Sets the results of a write, and takes over their memory. Returns its status. */
int operation_result(struct replica_operation *operation, const struct state_result *result);

#endif
