/* Reads that may first wait for a change: Consul's blocking queries.
 *
 * A client names the index that it has seen. The answer comes when one of its keys is newer than that, or when
 * the time is over; then with the same index. Any node answers: it asks the leader how far it must be, unless
 * the client wants the node's own state.
 *
 * A query of keys wakes only for keys that the caller may read, or when these become others. It is refused once
 * the caller may no longer watch them.
 *
 * Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_POLL_H
#define TIERKV_API_CONSUL_POLL_H

#include "api/consul/query.h"
#include "api/consul/sight.h"
#include "front/caller.h"
#include "front/request.h"
#include "watch/ranges.h"

/* First member of the endpoint's struct, which begins as zeros in the request's pool. */
struct poll {
    struct range_keys keys; /* What the client reads, and waits for */
    /* Of a query of keys: `keys`, or the one key. A range may have keys that the caller may not read */
    struct scope scope;
    /* Reads and answers, with `request->own` as the poll. */
    void (*read)(struct request *request);
    /* `read` can tell whether there is something newer, and calls poll_wait() if there is not. So the request
     * reads before it waits */
    bool reads_first;

    struct query_read options;
    uint64_t applied; /* The store's revision before `read` */
    bool is_last;     /* `read` must answer, whatever it finds */
    /* The rest is for poll.c */
    bool is_over; /* Nothing newer has come in time */
    uint64_t until_ms;
    uint64_t version; /* Of the grants before `read` */
};

/* Reads the query, then begins. */
void poll_begin(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* The same with the options that the poll has. */
void poll_ask(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* There is nothing newer than that revision: waits for more, then reads again. */
void poll_wait(struct request *request, uint64_t after);
/* Nothing newer has come in time: reads once more. */
void poll_end(h2o_req_t *req, struct loop *loop, struct poll *poll);
/* For a query of keys, after each read: whether the caller may still have the answer. False: the request
 * was answered. */
bool poll_may(struct request *request);
/* The index of the answer, for data of that revision. */
uint64_t poll_index(const struct poll *poll, uint64_t revision);
/* Whether this node may answer by its own state, without a read index. */
bool poll_is_new_enough(struct loop *loop, const struct query_read *options);

#endif
