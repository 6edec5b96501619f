/* Ties state to the lifetime of a libh2o request: the struct request that waits for a result, the
 * runner that executes its key-value call, and reservations in the memory budget. When libh2o frees
 * the request's memory pool, callbacks end or release that state. */
#include "front/http/request.h"

#include "front/http/connection.h"
#include "front/http/forward.h"
#include "front/http/respond.h"
#include "front/loop/runner.h"
#include "front/rules/write_gate.h"
#include "runtime/metrics.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

/* The memory of a runner that may outlast its HTTP request. It is stored in request->lent. */
struct lasting {
    struct caller caller;
    alignas(max_align_t) char runner[];
};

bool request_client_is_gone(const h2o_req_t *req)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    int fd = h2o_socket_get_fd(req->conn->callbacks->get_socket(req->conn));

    if (req->version >= 0x200) {
        return false;
    }
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0) {
        return info.tcpi_state != TCP_ESTABLISHED;
    }
    /* The socket is not TCP, so it is one end of the socket pair through which grpc/relay.c
     * forwards a request. */
    struct pollfd pair = {.fd = fd};
    return poll(&pair, 1, 0) == 1 && (pair.revents & POLLHUP) != 0;
}

static bool is_abandoned(struct request *request)
{
    if (request->req == NULL || !request_client_is_gone(request->req)) {
        return false;
    }
    request->req->http1_is_persistent = 0;
    return true;
}

static bool redirects(const struct request *request)
{
    return request->req != NULL && !forward_wanted(request->req, request->loop);
}

static void request_end(struct request *request)
{
    if (request->outlasts) {
        runner_close(request->runner);
    }
    request_leave(request);
}

static void refused(struct request *request, int status)
{
    h2o_req_t *req = request->req;

    request->req = NULL;
    if (req == NULL) {
        request_end(request);
    } else if (request->cause == NULL) {
        respond_replica_status(req, request->loop, status, true);
    } else if (status == REPLICA_NO_LEADER) {
        respond_unavailable(req, request->loop, "no_leader", request->cause,
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else if (status != REPLICA_SHUTDOWN && request->outcome_known && write_gate_holds(request)) {
        respond_error_with(req, request->loop, 503, "timeout", request->cause,
                           RESPOND_OUTCOME_NOT_APPLIED, RESPOND_FIELD("reason", "checks"));
    } else {
        respond_unavailable(
            req, request->loop, status == REPLICA_SHUTDOWN ? "shutting_down" : "timeout",
            request->cause,
            request->outcome_known ? RESPOND_OUTCOME_NOT_APPLIED : RESPOND_OUTCOME_UNKNOWN);
    }
}

/* Makes the request's call its owner, and drops the pointers into libh2o's memory pool. */
static void orphan(struct request *request)
{
    request_move(request, REQUEST_ORPHANED);
    request->req = NULL;
    request->id = NULL;
}

static void pool_disposed(void *pointer)
{
    struct request *request = *(struct request **)pointer;

    if (request->state == REQUEST_ORPHANED || request->state == REQUEST_CLOSED) {
        request_release(request); /* The pool's reference from request_runner_make_orphan() */
    } else if (request->outlasts && request->state == REQUEST_WAITING && request->no_timeout &&
               request->vanished == NULL) {
        metrics_add(METRIC_REQUESTS_VANISHED, 1);
        orphan(request);
        /* The client may ask again with a renewed token. The expiry of this one must not make the
         * call release the lock that both requests wait for. */
        ((struct lasting *)request->lent)->caller.identity.session_end_ms = 0;
    } else {
        request_end(request);
    }
}

/* Ties the lifetime of `request` to that of `req`, and returns `request`. If `request` is NULL, it
 * could not be created: sends the error response for `status`, which is a REPLICA_ error code. */
static struct request *attach(struct request *request, h2o_req_t *req, struct loop *loop,
                              int status)
{
    if (request != NULL) {
        *(struct request **)h2o_mem_alloc_shared(&req->pool, sizeof(void *), pool_disposed) =
            request;
        request->req = req;
        request->client = req->conn;
        request->caller = caller_of(req);
        request->id = request->caller != NULL ? http_caller_of(req)->request_id : NULL;
        request->redirects = redirects;
        request->is_abandoned = is_abandoned;
    } else if (status == REPLICA_BUSY) {
        respond_unavailable(req, loop, "busy", "too many requests are waiting",
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        respond_unavailable(req, loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NOT_APPLIED);
    }
    return request;
}

struct request *request_new(h2o_req_t *req, struct loop *loop)
{
    int status = 0;
    struct request *request = request_new_call(loop, refused, &status);

    return attach(request, req, loop, status);
}

struct request *request_new_reading(h2o_req_t *req, struct loop *loop)
{
    return attach(request_get_wait(loop, refused), req, loop, REPLICA_BUSY);
}

/* ---- Creating and freeing the runner that executes a request's key-value call ---- */

static void runner_disposed(void *pointer)
{
    runner_close(pointer);
}

void *request_runner_new(struct request *request, size_t bytes, runner_done *done)
{
    struct runner *runner = h2o_mem_alloc_shared(&request->req->pool, bytes, runner_disposed);

    memset(runner, 0, bytes);
    runner_open(runner, request, done);
    runner->reservation.reader = connection_of(request->req);
    return runner;
}

void *request_runner_new_lasting(struct request *request, size_t bytes, runner_done *done)
{
    struct lasting *lasting = calloc(1, sizeof(*lasting) + bytes);

    if (lasting == NULL) {
        respond_replica_error(request, REPLICA_NO_MEMORY, false);
        return NULL;
    }
    lasting->caller = *request->caller;
    request->caller = &lasting->caller;
    request->lent = lasting;
    request->outlasts = true;
    request->runner = (void *)lasting->runner;
    runner_open(request->runner, request, done);
    return request->runner;
}

h2o_req_t *request_runner_make_orphan(struct runner *runner)
{
    struct request *request = runner->request;
    h2o_req_t *req = request->req;

    runner_clean_up(runner);
    orphan(request);
    /* The call may end before libh2o frees the pool, so the pool needs a reference of its own. */
    request_retain(request);
    return req;
}

bool request_runner_is_orphan(struct runner *runner)
{
    struct request *request = runner->request;

    if (request->state != REQUEST_ORPHANED) {
        return false;
    }
    (void)request_take(request);
    request_end(request);
    return true;
}

/* ---- Waiting for memory ---- */

struct awaiting {
    struct reservation reservation;
    h2o_req_t *req;
    request_reserved *go_on;
    void *own;
};

static void awaiting_disposed(void *pointer)
{
    reservation_leave(&((struct awaiting *)pointer)->reservation);
}

static void awaiting_ended(struct reservation *reservation, bool is_granted)
{
    const struct awaiting *awaiting = container_of(reservation, struct awaiting, reservation);

    awaiting->go_on(awaiting->own, awaiting->req, reservation->loop,
                    is_granted ? reservation : NULL);
}

void request_reserve(h2o_req_t *req, struct loop *loop, size_t bytes, request_reserved *go_on,
                     void *own)
{
    struct awaiting *awaiting =
        h2o_mem_alloc_shared(&req->pool, sizeof(*awaiting), awaiting_disposed);

    *awaiting = (struct awaiting){
        .reservation.reader = connection_of(req), .req = req, .go_on = go_on, .own = own};
    if (reservation_ask(&awaiting->reservation, loop, bytes, awaiting_ended)) {
        go_on(own, req, loop, &awaiting->reservation);
    }
}
