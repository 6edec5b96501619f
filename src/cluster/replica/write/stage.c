/* Moves writes from one stage of the write path to the next, and feeds the replica's own commands
 * into that path. */
#include "cluster/replica/write/stage.h"

#include "cluster/replica/leadership.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/replica_private.h"

#include <assert.h>
#include <stdlib.h>

void stage_end(struct replica *replica, struct replica_operation *write, enum write_stage stage,
               int answer)
{
    assert(stage < WRITE_STAGES && answer <= STAGE_HOLD);
    if (answer == STAGE_PASS) {
        write->stage = (uint8_t)(stage + 1);
        queue_push(&replica->queue, &replica->released, write, OPERATION_RELEASED);
    } else if (answer != STAGE_HOLD) {
        operation_return(replica, write, answer);
    }
}

void write_requeue(struct replica *replica, struct replica_operation *write)
{
    stage_end(replica, write, WRITE_PRECEDENCE,
              driver_is_leader(&replica->driver) ? STAGE_PASS : replica_not_leader_status(replica));
}

raft_index write_own(struct replica *replica, void *command, size_t bytes)
{
    struct replica_operation *write = NULL;
    if (command != NULL && driver_is_leader(&replica->driver)) {
        write = calloc(1, sizeof(*write));
    }
    if (write == NULL) {
        free(command);
        return 0;
    }
    write->type = REPLICA_WRITE;
    write->command = command;
    write->command_bytes = bytes;
    queue_activate(write);
    write_requeue(replica, write);
    return raft_last_index(&replica->driver.raft) + 1;
}
