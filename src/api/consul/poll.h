/* Blocking queries of the catalog and of sessions. Those of keys are kv_wait()'s.
 *
 * A client names the index that it has seen. The answer comes when something is newer than that, or when the time
 * is over; then with the same index. Any node answers: it asks the leader how far it must be, unless the client
 * wants the node's own state. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_POLL_H
#define TIERKV_API_CONSUL_POLL_H

#include "api/consul/call.h"
#include "front/loop/caller.h"

/* First member of the endpoint's struct, which begins as zeros in the request's pool. */
struct poll {
    /* This node is new enough: reads and answers, or waits for a topic. The call's context is the poll. */
    runner_done *read;

    struct query_read options;
    uint64_t applied; /* The store's revision before `read` */
    bool is_last;     /* `read` must answer, whatever it finds */
    bool is_over;     /* Nothing newer has come in time */
    uint64_t until_ms;
};

/* Reads the query, then begins. */
void poll_begin(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* The same with the options that the poll has. */
void poll_ask(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* Nothing newer has come in time: reads once more. */
void poll_end(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* In `read`, if this node lacks the client's index: the leader tells whether there is such a revision. */
void poll_confirm(struct runner *runner);

#endif
