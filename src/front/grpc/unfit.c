/* Decides whether this node can serve gRPC clients. See unfit.h. */
#include "front/grpc/unfit.h"

#include "front/loop/loop.h"
#include "front/loop/newcomer.h"

bool unfit_is(struct loop *loop)
{
    return loop_is_shut(loop) || newcomer_is(loop) ||
           replica_is_leaving(loop->server->options.replica);
}
