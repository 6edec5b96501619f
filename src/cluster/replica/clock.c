/* Reads the time of the Raft loop, and wakes that loop. */
#include "cluster/replica/clock.h"

#include "cluster/replica/replica_private.h"

uint64_t replica_now_ms(const struct replica *replica)
{
    return uv_now(&replica->loop.uv);
}

void replica_loop_wake(struct replica *replica)
{
    uv_async_send(&replica->loop.wake);
}
