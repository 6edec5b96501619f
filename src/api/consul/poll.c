/* See poll.h. */
#include "api/consul/poll.h"

#include "api/consul/answer.h"
#include "base/clock.h"
#include "http/request.h"

#include <stdatomic.h>

void poll_end(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    if (atomic_load(&loop->stopping)) { /* Nobody may be there to ask */
        poll->options.level = URI_LEVEL_STALE;
    }
    poll->is_last = poll->is_over = true;
    poll_ask(req, loop, poll);
}

/* This node's state is as new as the client wants it. */
static void poll_go(struct request *request)
{
    struct poll *poll = request->own;
    struct tiers_position applied;

    tiers_position_applied(request->loop->server->options.tiers, &applied);
    poll->applied = applied.revision;
    if (poll->options.index > applied.revision && poll->options.level != URI_LEVEL_STALE) {
        /* It is from another cluster, or from before the state was restored. */
        poll->is_last = true;
        poll->is_over = false;
    }
    if (poll->options.index > applied.revision && poll->is_over) {
        /* The client would take an older state for that of its index, and wait on from there. */
        answer_text(request_take(request), request->loop, 500,
                    "This node has not reached the index");
    } else {
        poll->read(request);
    }
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        answer_replica_error(request, operation->status);
    } else {
        poll_go(request);
    }
}

/* A node that has just started lacks what was written meanwhile. Clients would take that for deleted
 * keys. */
bool poll_is_new_enough(struct loop *loop, const struct query_read *options)
{
    if (options->level != URI_LEVEL_STALE) {
        return options->level == URI_LEVEL_DEFAULT &&
               replica_is_leader(loop->server->options.replica);
    }
    const uint64_t age_ms = loop_state_age_ms(loop);
    return age_ms != UINT64_MAX && (options->stale_ms_max == 0 || age_ms <= options->stale_ms_max);
}

static bool knows_leader(const struct loop *loop)
{
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    return status.leader_id != 0;
}

void poll_ask(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    struct request *request = request_new(req, loop);

    if (request == NULL) {
        return;
    }
    request->own = poll;
    if (poll_is_new_enough(loop, &poll->options)) {
        poll_go(request);
    } else if (poll->options.level == URI_LEVEL_STALE && !knows_leader(loop)) {
        answer_text(request_take(request), loop, 500, "No cluster leader");
    } else {
        request_submit_consistent(request, confirmed);
    }
}

void poll_begin(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    if (query_read_options(req, loop, &poll->options)) {
        poll->until_ms = clock_now_ms() + poll->options.wait_ms;
        poll_ask(req, loop, poll);
    }
}
