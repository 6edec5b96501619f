/* Ends waiting requests after a timeout, a disconnect or the loss of the leader, and at shutdown.
 */
#include "front/loop/request_private.h"

#include "base/clock.h"
#include "front/loop/waiting_client.h"
#include "front/rules/write_gate.h"
#include "runtime/metrics.h"

#include <assert.h>
#include <stdio.h>

#define LOOK_US         1000000
#define CUT_OFF_LOOK_US 100000

void request_abandon(struct request *request)
{
    metrics_add(METRIC_REQUESTS_VANISHED, 1);
    if (request->vanished != NULL) {
        request->vanished(request);
    }
    request_fail(request, REPLICA_UNKNOWN, "the client has ended its side of the connection");
}

/* Returns the request that `link` in loop->waiting belongs to, or NULL for the end of the list. */
static struct request *waiting_at(struct loop *loop, h2o_linklist_t *link)
{
    return link != &loop->waiting ? container_of(link, struct request, in_loop) : NULL;
}

/* Calls `visit` for the waiting requests, oldest first, until it returns false. A response may end
 * other requests of its connection. If it ends the next one, the rest wait for the next call. */
static void waiting_visit(struct loop *loop, bool (*visit)(struct request *, const void *context),
                          const void *context)
{
    struct request *request = waiting_at(loop, loop->waiting.next);

    while (request != NULL) {
        struct request *next = waiting_at(loop, request->in_loop.next);
        if (next == NULL) {
            (void)visit(request, context);
            return;
        }
        request_retain(next);
        if (!visit(request, context) || !request_waits(next)) {
            request_release(next);
            return;
        }
        assert(next->references > 1); /* Its owner still has a reference */
        next->references--;
        request = next;
    }
}

/* Ends the request if its client has disconnected and it has a `vanished` callback. Otherwise calls
 * `look`. */
static bool look_at(struct request *request, const void *)
{
    if (request->vanished != NULL && request_is_abandoned(request)) {
        request_abandon(request);
    } else if (request->look != NULL) {
        request->look(request);
    }
    return true;
}

/* Ends a slow write whose client has disconnected. On a follower such a write could otherwise reach
 * the next leader after its client's later writes. */
static bool deserted_write_end(struct request *request, const void *now_us)
{
    if (request->began_us + CUT_OFF_LOOK_US > *(const uint64_t *)now_us) {
        return false;
    }
    if (request->write != NULL && !request->no_timeout && request_is_abandoned(request)) {
        request_abandon(request);
    }
    return true;
}

/* Fails a request that has timed out. The error names the checks of its values or a hanging cold
 * disk as the likely cause. */
static void time_out(struct request *request)
{
    struct replica_status status;
    char message[REPLICA_COLD_CAUSE_BYTES + 64];

    replica_status(request->loop->server->options.replica, &status);
    bool hangs = status.cold_disk.state == REPLICA_COLD_HANGS;
    const char *what = write_gate_holds(request)
                           ? "the checks against the rules did not finish in time"
                           : "the request was not answered in time";
    snprintf(message, sizeof(message), "%s%s%s", what, hangs ? "; " : "",
             hangs ? status.cold_disk.cause : "");
    request_fail(request, hangs && request->outcome_known ? REPLICA_COLD_DISK : REPLICA_UNKNOWN,
                 message);
}

static const char *cut_off_cause(const struct loop *loop)
{
    static const enum replica_obstacle obstacles[] = {
        REPLICA_OBSTACLE_RAFT_SILENT, REPLICA_OBSTACLE_DISK_HANGS, REPLICA_OBSTACLE_NO_LEADER,
        REPLICA_OBSTACLE_UNHEARD};
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    for (size_t i = 0; i < sizeof(obstacles) / sizeof(obstacles[0]); i++) {
        if (replica_is_held_up(&status, obstacles[i])) {
            return replica_obstacle_sentence(obstacles[i]);
        }
    }
    return "this node lags behind the leader";
}

/* Why this node cannot serve: it is cut off from the leader, or else lags behind it. */
struct hindrance {
    bool is_cut_off;
    const char *cause;
    uint64_t now_us;
};

/* Fails some waiting requests before their timeout, so that their clients can try another node.
 *
 * - If this node has lost contact with the leader, it fails lease renewals, and the requests whose
 *   clients require a leader (`needs_leader`).
 * - If this node only lags behind the leader, it fails just the lease renewals that have already
 *   waited for a long time.
 *
 * It is harmless if a failed renewal is still applied. Requests that watch keys are skipped here,
 * and end with their watches.
 */
static bool fail_early(struct request *request, const void *context)
{
    const struct hindrance *hindrance = context;

    if (!hindrance->is_cut_off) {
        if (request->renews &&
            request->began_us + 1000 * waiting_lag_ms_max(request->loop) <= hindrance->now_us) {
            request_fail(request, REPLICA_UNKNOWN, hindrance->cause);
        }
    } else if (request->renews ||
               (request->needs_leader && !request->no_timeout && request->outcome_known)) {
        request_fail(request, REPLICA_NO_LEADER, hindrance->cause);
    } else if (request->needs_leader && !request->no_timeout) {
        request_fail(request, REPLICA_UNKNOWN, NULL);
    }
    return true;
}

/* Ends the requests that should not wait for a leader. */
static void leader_look(struct loop *loop, uint64_t now_us)
{
    if (!replica_is_leader(loop->server->options.replica)) {
        waiting_visit(loop, deserted_write_end, &now_us);
    }
    const bool is_cut_off = waiting_is_cut_off(loop, now_us / 1000);
    if (is_cut_off || !waiting_has_leader(loop)) {
        waiting_visit(loop, fail_early,
                      &(struct hindrance){is_cut_off, cut_off_cause(loop), now_us});
    }
}

static bool waits_behind_answers(const struct request *request)
{
    return request->reader != NULL && request->outcome_known &&
           request->reader->reading_ms > request->began_us / 1000;
}

/* Moves the request to the end of loop->waiting. */
static void timeout_begin(struct request *request, uint64_t now_us)
{
    assert(request_waits(request));
    request->began_us = now_us;
    h2o_linklist_unlink(&request->in_loop);
    h2o_linklist_insert(&request->loop->waiting, &request->in_loop);
}

void request_restart(struct request *request)
{
    request->no_timeout = false;
    timeout_begin(request, clock_now_us());
}

void request_expire(struct loop *loop)
{
    if (h2o_linklist_is_empty(&loop->waiting)) {
        return;
    }
    const uint64_t limit = (uint64_t)loop->server->options.request_timeout_ms * 1000;
    const uint64_t now = clock_now_us();
    if (now >= loop->look_us) {
        loop->look_us = now + LOOK_US;
        waiting_visit(loop, look_at, NULL);
    }
    if (now >= loop->cut_off_look_us && !h2o_linklist_is_empty(&loop->waiting)) {
        loop->cut_off_look_us = now + CUT_OFF_LOOK_US;
        leader_look(loop, now);
    }
    for (struct request *request; (request = waiting_at(loop, loop->waiting.next)) != NULL &&
                                  request->began_us + limit <= now;) {
        if (request->no_timeout || waits_behind_answers(request)) {
            timeout_begin(request, now);
        } else {
            time_out(request);
        }
    }
}

void request_end_all(struct loop *loop)
{
    for (struct request *request; (request = waiting_at(loop, loop->waiting.next)) != NULL;) {
        request_fail(request, REPLICA_SHUTDOWN, replica_strerror(REPLICA_SHUTDOWN));
    }
}
