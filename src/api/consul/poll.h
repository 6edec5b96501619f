/* Consul's blocking queries (long polls) for the catalog and for sessions. Blocking queries for
 * keys use kv_wait() instead.
 *
 * A client sends the last index that it has seen. It gets a response when the data is newer than
 * that index. After a timeout it gets a response with the same index.
 *
 * Any node can respond. Unless the read is stale, the node first asks the leader how much of the
 * log it must apply. Runs on the event loop's thread.
 *
 * The read level (stale, default or consistent) says how current this node's state must be.
 */
#ifndef TIERKV_API_CONSUL_POLL_H
#define TIERKV_API_CONSUL_POLL_H

#include "api/consul/call.h"
#include "front/loop/caller.h"

/* The state of a blocking query. It is a member of the endpoint's own struct, which is
 * allocated in the request's pool and zeroed. */
struct poll {
    /* Called once this node's state satisfies the read level. The callback either reads and
     * responds, or waits for a change. It finds the poll in runner->call.context. */
    runner_done *read;

    struct query_read options;
    uint64_t applied; /* The revision that this node had applied when `read` was called */
    bool is_last;     /* `read` must respond, and may not wait again */
    bool is_over;     /* The wait has timed out without a change */
    uint64_t until_ms;
};

/* The endpoint's struct `type` whose member `poll` the call belongs to. */
#define POLL_OWNER(call, type) container_of((struct poll *)(call)->context, type, poll)

/* Parses the query parameters into poll->options, sets the deadline, and calls poll_ask(). */
void poll_begin(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* Waits until this node satisfies the read level in poll->options, and then calls poll->read. */
void poll_ask(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* Ends a wait that has timed out: calls poll->read a last time, which must then respond. */
void poll_end(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* Repeats the poll as a consistent read. `read` calls this if the client's index is ahead of this
 * node, to learn from the leader whether that revision exists. */
void poll_confirm(struct runner *runner);

#endif
