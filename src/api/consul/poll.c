/* The logic that blocking queries (long polls) of the service catalog and of sessions share: wait
 * until this node is up to date, compare the client's index with this node's revision, and call the
 * endpoint's `read`. The index is the last revision that the client has seen. */
#include "api/consul/poll.h"

#include "api/consul/answer.h"
#include "base/clock.h"

#include <stdatomic.h>

void poll_end(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    if (atomic_load(&loop->stopping)) {
        /* This node is shutting down. Read its own state without asking the leader, which may have
         * stopped already. */
        poll->options.level = URI_LEVEL_STALE;
    }
    poll->is_last = poll->is_over = true;
    poll_ask(req, loop, poll);
}

/* Runs once this node's state is as current as the client demands. Handles a client whose index is
 * ahead of this node, and calls poll->read. */
static void caught_up(struct runner *runner)
{
    struct poll *poll = runner->call.context;

    if (consul_call_failed(runner)) {
        return;
    }
    poll->applied = runner->call.revision;
    if (poll->options.index > poll->applied && poll->options.level != URI_LEVEL_STALE) {
        /* Not even the leader has reached the client's index, so the index comes from another
         * cluster, or from before a restore. Respond at once. */
        poll->is_last = true;
        poll->is_over = false;
    }
    if (poll->options.index > poll->applied && poll->is_over) {
        /* The client allowed stale data, and its wait has timed out while this node is still behind
         * the client's index. Send an error: otherwise the client would mistake this node's older
         * data for the data at its index, and go on waiting from there. */
        answer_text(request_take(runner->request), runner->loop, 500,
                    "This node has not reached the index");
    } else {
        poll->read(runner);
    }
}

void poll_ask(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    struct runner *runner = consul_call_new(req, loop, &poll->options, sizeof(*runner), caught_up);

    if (runner != NULL) {
        runner->call.context = poll;
        kv_catch_up(&runner->call);
        runner_run(runner);
    }
}

void poll_confirm(struct runner *runner)
{
    struct poll *poll = runner->call.context;

    poll->options.level = URI_LEVEL_CONSISTENT;
    poll_ask(request_take(runner->request), runner->loop, poll);
}

void poll_begin(h2o_req_t *req, struct loop *loop, struct poll *poll)
{
    if (query_read_options(req, loop, &poll->options)) {
        poll->until_ms = clock_now_ms() + poll->options.wait_ms;
        poll_ask(req, loop, poll);
    }
}
