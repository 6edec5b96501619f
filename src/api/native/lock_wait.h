/* A write that waits for a lock with a client's own lease. It goes on if the client leaves, and may take the
 * lock after the client's right has ended. So a request of its own waits for it. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_LOCK_WAIT_H
#define TIERKV_API_NATIVE_LOCK_WAIT_H

#include "front/request.h"

struct lock_wait_type {
    /* As for request_submit(), if the client still waits. */
    void (*replied)(struct request *request, const struct replica_operation *operation);
    /* The client has gone, and the lease has the lock. This request has only the client's key and caller. */
    void (*abandoned)(const struct request *request, uint64_t lease);
};

/* In place of request_submit(). */
void lock_wait_submit(struct request *client, struct replica_operation *operation, uint64_t lease,
                      const struct lock_wait_type *type);

#endif
