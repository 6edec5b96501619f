/* Creates the waiting requests of an event loop, moves them through their states, and frees them.
 * request.h describes the states. */
#include "front/loop/request_private.h"

#include "base/clock.h"
#include "front/rules/write_gate.h"
#include "runtime/metrics.h"

#include <assert.h>
#include <stdlib.h>

void request_move(struct request *request, enum request_state state)
{
    assert((request_moves[request->state] & 1u << state) != 0);
    assert(request_waits(request) == h2o_linklist_is_linked(&request->in_loop));
    request->state = state;
    if (state == REQUEST_WAITING) {
        h2o_linklist_insert(&request->loop->waiting, &request->in_loop);
    } else if (state != REQUEST_ORPHANED && h2o_linklist_is_linked(&request->in_loop)) {
        h2o_linklist_unlink(&request->in_loop);
    }
}

void request_retain(struct request *request)
{
    request->references++;
}

void request_release(struct request *request)
{
    assert(request->references > 0);
    if (--request->references > 0) {
        return;
    }
    assert((request->state == REQUEST_IDLE || request->state == REQUEST_CLOSED) &&
           !request->reading);
    free(request->refusal);
    free(request->lent);
    free(request);
}

void request_hold(struct request *request)
{
    request->references++;
    request->loop->n_waiting++;
}

void request_let_go(struct request *request)
{
    request->loop->n_waiting--;
    request_release(request);
}

/* Nobody waits for the request's write any more, so it should not be sent on. */
static void write_give_up(struct request *request)
{
    write_gate_withdraw(request);
    if (request->write != NULL) {
        request->write->is_abandoned = true;
    }
}

void request_leave(struct request *request)
{
    if (request_waits(request)) {
        metrics_add(METRIC_REQUESTS_VANISHED, 1);
        if (request->vanished != NULL) {
            request->vanished(request);
        }
    }
    write_give_up(request);
    request_move(request, REQUEST_CLOSED);
    request->req = NULL;
    if (request->reading) {
        tiers_reader_cancel(request->loop->reader, &request->read);
        request->reading = false;
        request->loop->n_waiting--;
        assert(request->references > 1); /* The caller still has a reference */
        request_release(request);
    }
    request_release(request);
}

bool request_limit_is_reached(const struct loop *loop)
{
    return loop->n_waiting >= loop->server->options.requests_in_flight_max;
}

struct request *request_allocate(struct loop *loop)
{
    struct request *request = calloc(1, sizeof(*request));

    if (request != NULL) {
        request->loop = loop;
    }
    return request;
}

void request_begin(struct request *request)
{
    request->references = 1;
    request->outcome_known = true;
    request->began_us = clock_now_us();
    request_move(request, REQUEST_WAITING);
}

struct request *request_new_call(struct loop *loop, void (*refused)(struct request *, int status),
                                 int *ret_status)
{
    struct request *request = NULL;

    if (request_limit_is_reached(loop)) {
        metrics_add(METRIC_REFUSED_BUSY, 1);
        *ret_status = REPLICA_BUSY;
    } else if ((request = request_allocate(loop)) == NULL) {
        *ret_status = REPLICA_NO_MEMORY;
    } else {
        request->refused = refused;
        request_begin(request);
    }
    return request;
}

h2o_req_t *request_take(struct request *request)
{
    h2o_req_t *req = request->req;

    request_move(request, REQUEST_ANSWERED);
    request->req = NULL;
    return req;
}

void request_fail(struct request *request, int status, const char *cause)
{
    write_give_up(request);
    request_move(request, REQUEST_ANSWERED);
    request->cause = cause;
    request->refused(request, status);
}

void request_give_up(struct request *request, int status)
{
    request_fail(request, status, NULL);
}
