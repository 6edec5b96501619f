/* A request that waits for Raft or for a disk. loop.h shows the way of two requests.
 *
 * A client may disconnect at any time. So a waiting request has a struct of its own, independent of
 * the protocol. http/request.h ties it to a request of libh2o.
 *
 * The struct is reference-counted. Its owner, which is its creator or libh2o's memory pool, holds
 * one reference, and each unfinished operation or read holds another. Do not touch the h2o_req_t
 * after a response is sent, because sending may free it.
 *
 * An operation may return in any state, and at shutdown even after the loop's thread has ended. Its
 * result is dropped unless request_waits().
 */
#ifndef TIERKV_FRONT_LOOP_REQUEST_H
#define TIERKV_FRONT_LOOP_REQUEST_H

#include "front/loop/loop.h"

enum request_state {
    /* Nobody waits: the request is loop->spare, or carries an operation of request_send_off(). */
    REQUEST_IDLE,
    REQUEST_WAITING, /* The client waits for a response. The request is in loop->waiting */
    /* The client is gone or was refused, but the request's call still waits for a lock. The request
     * is in loop->waiting, has no `req`, and its call is the owner (http/request.h). */
    REQUEST_ORPHANED,
    /* A result, an error or a timeout has ended the wait. The response may still be on its way. */
    REQUEST_ANSWERED,
    REQUEST_CLOSED, /* The owner has left. The last reference frees the request */
};

/* For each state, the states that may follow it. */
static constexpr unsigned request_moves[] = {
    [REQUEST_IDLE] = 1 << REQUEST_WAITING,
    [REQUEST_WAITING] = 1 << REQUEST_ANSWERED | 1 << REQUEST_ORPHANED | 1 << REQUEST_CLOSED,
    [REQUEST_ORPHANED] = 1 << REQUEST_ANSWERED,
    [REQUEST_ANSWERED] = 1 << REQUEST_CLOSED,
    [REQUEST_CLOSED] = 0,
};

struct request {
    enum request_state state; /* Only request_move() changes it */
    unsigned references;
    struct loop *loop;

    /* ---- The client. The protocol sets these fields ---- */
    /* libh2o's HTTP request. NULL for other protocols, and once the request has stopped waiting.
     * write_gate.c reads the header tierkv-values from it. */
    h2o_req_t *req;
    /* The sender, who is recorded as the author of writes; may be NULL. The protocol sets it. Valid
     * while the request waits. */
    const struct caller *caller;
    /* The client's request id, which makes the writes idempotent; or NULL. Valid while `req` is not
     * NULL. */
    const unsigned char *id;
    /* Identifies the connection, to keep its writes in order and to count connections. Never
     * dereferenced. May be NULL. */
    const void *client;
    /* Callback that sends an error response when the server gives the request up. `status` is a
     * REPLICA_ code. The state is already REQUEST_ANSWERED. */
    void (*refused)(struct request *request, int status);
    /* An error message, valid during `refused`. NULL if `status` is the only explanation, as when
     * the replica did not admit the operation. */
    const char *cause;
    /* Returns whether to redirect the client to the leader. If NULL, this node always forwards the
     * operation. */
    bool (*redirects)(const struct request *request);
    /* Returns whether the client has disconnected, for protocols that do not report this by
     * themselves. If it returns true, the connection closes after the response. May be NULL. */
    bool (*is_abandoned)(struct request *request);

    /* ---- The request's handler ---- */
    /* The runner, which executes the steps of this request (runner.h), or did so last. */
    struct runner *runner;
    void *own; /* Private data of the request's handler, in libh2o's memory pool */
    /* Called when the client has disconnected, while `own` is still valid. May be NULL. */
    void (*vanished)(struct request *request);
    /* Called about once a second while the request waits. It may respond, and may be NULL. */
    void (*look)(struct request *request);
    void *lent; /* Memory from malloc that an operation points to; freed with the request */
    /* The request may become REQUEST_ORPHANED. request_runner_new_lasting() sets this. */
    bool outlasts;
    struct request *next; /* Link in a batch of consistent reads, or in a queue of reads to retry */

    /* ---- The timeout (request_expire.c) ---- */
    h2o_linklist_t in_loop; /* Link in loop->waiting */
    uint64_t began_us;
    /* A timeout would mean that the request had no effect: nothing has been submitted that could
     * still be applied later. */
    bool outcome_known;
    /* The client's connection, set once the request may wait for memory. The timeout restarts for
     * as long as the client is reading earlier responses. */
    const struct loop_connection *reader;
    /* request_timeout does not apply, for example because the replica has its own timeout. */
    bool no_timeout;
    /* needs_leader: the client has asked to be served only while there is a leader. renews: the
     * request renews a lease. With either flag, the request fails as soon as the node is cut off
     * from the leader, so that the client can try another node in time. */
    bool needs_leader, renews;

    /* ---- The operation in the replica (request_submit.c) ---- */
    void (*replied)(struct request *request, const struct replica_operation *operation);
    /* The request's write while the replica has it, or NULL. */
    struct replica_operation *write;
    /* A hash of the first key in the last wait of overdue.h. */
    uint64_t overdue_hash;
    /* How many of this request's writes carried `id` and ended with REPLICA_REFUSED. */
    unsigned n_refused;
    bool id_is_added; /* The operation in flight carries `id` */
    /* Details of the format, schema or quota rule that the request's last write violated, or NULL.
     * Freed with the request. */
    struct rule_refusal *refusal;
    /* The state of a write that write_gate.c holds back until it, and the earlier writes of its
     * connection, have been validated against the configured formats and schemas. Otherwise NULL.
     */
    struct passage *passage;

    /* ---- The read of one key (request_read.c) ---- */
    /* The key to read. It is in libh2o's memory pool, and valid while `req` is not NULL. */
    const char *key;
    size_t key_len;
    /* Callback for the result of request_read(). It takes over the reference to the record. */
    void (*read_replied)(struct request *request, int status, const struct tiers_record *record);
    bool reading;   /* The engine has not finished the read in the field `read` */
    bool peeks;     /* `read` does not count as an access, and moves no value between tiers */
    bool describes; /* `read` needs no value: see tiers/description.h */
    /* If the storage engine is busy (TIERS_BUSY), report that to `read_replied` instead of retrying
     * the read. */
    bool takes_busy;
    uint64_t read_us; /* When `read` began to wait */
    struct tiers_read read;
};

static inline bool request_waits(const struct request *request)
{
    return request->state == REQUEST_WAITING || request->state == REQUEST_ORPHANED;
}

/* Changes the request's state, which request_moves must allow. */
void request_move(struct request *request, enum request_state state);

/* Reads a key as tiers_reader_get() does, without a struct request: only a read from a disk needs
 * one. After TIERS_PENDING call request_get_wait() at once. */
int request_get(struct loop *loop, const char *key, size_t key_len, bool peeks, bool describes,
                const struct tiers_record **ret_record);
/* Creates the waiting request for a request_get() that has returned TIERS_PENDING. Ownership is as
 * for request_new_call(). The caller must set `read_replied`. Returns NULL if too many requests
 * wait. */
struct request *request_get_wait(struct loop *loop, void (*refused)(struct request *, int status));

/* Submits an operation to the replica, and takes ownership of it. `replied` is called later with
 * the result. If the replica refuses the operation at once, this function answers the request. A
 * write is tagged with the request's id and caller, and checked against the rules (write_gate.h);
 * its latency is recorded. */
void request_submit(struct request *request, struct replica_operation *operation,
                    void (*replied)(struct request *, const struct replica_operation *));
/* Like request_submit(), but returns an immediate refusal as a REPLICA_ code, and leaves the
 * request waiting. Returns 0 on success. */
int request_try_submit(struct request *request, struct replica_operation *operation,
                       void (*replied)(struct request *, const struct replica_operation *));
/* Submits an operation whose result is ignored, and takes ownership of it. The operation bypasses
 * the checks of values against the format rules (write_gate.h), so it must not store a value. */
void request_send_off(struct loop *loop, struct replica_operation *operation);
/* Adds the request to the next Raft read-index operation, which many reads share. When that
 * completes, the latency is recorded and `replied` is called. */
void request_submit_consistent(struct request *request,
                               void (*replied)(struct request *, const struct replica_operation *));
/* Reads request->key from the engine. `read_replied` is called immediately or later. */
void request_read(struct request *request);

static inline bool request_is_abandoned(struct request *request)
{
    return request_waits(request) && request->is_abandoned != NULL &&
           request->is_abandoned(request);
}

/* Ends a request whose client has disconnected, as found by request_is_abandoned(). */
void request_abandon(struct request *request);

/* Marks the request as answered, and returns its h2o_req_t. Call this before sending the response.
 */
h2o_req_t *request_take(struct request *request);

/* Creates a waiting request. Its owner must answer it, and finally call request_leave(). On
 * failure, returns NULL and sets *ret_status to REPLICA_BUSY or REPLICA_NO_MEMORY. */
struct request *request_new_call(struct loop *loop, void (*refused)(struct request *, int status),
                                 int *ret_status);
/* Releases the owner's reference, and cancels a read in progress. If the request is still waiting,
 * its client counts as disconnected. */
void request_leave(struct request *request);

/* Restarts the request's timeout, and clears `no_timeout`. */
void request_restart(struct request *request);
/* Fails a waiting request with a REPLICA_ code. */
void request_give_up(struct request *request, int status);
/* Acquire and release a reference. */
void request_retain(struct request *request);
void request_release(struct request *request);

/* Like request_retain() and request_release(), but the reference also counts towards
 * requests_in_flight_max. Use these around background work for the request. */
void request_hold(struct request *request);
void request_let_go(struct request *request);

/* ---- Functions with which the event loop serves the waiting requests ---- */
/* Passes the replica's replies to their requests, and sends the responses. Must not run inside a
 * callback of libh2o. */
void request_replies(struct loop *loop);
/* Frees the replies that have arrived after the loop was closed. */
void request_replies_drop(struct loop *loop);
/* Retries the reads that got TIERS_BUSY, in order, until the engine is busy again. */
void request_busy_retry(struct loop *loop);
void request_consistent_flush(struct loop *loop);
/* Queues an operation for request_outgoing_flush(). Returns 0 and takes ownership if the replica
 * admits the operation, and otherwise a REPLICA_ code. */
int request_outgoing_add(struct loop *loop, struct replica_operation *operation);
/* Sends the operations of this loop iteration to the replica. */
void request_outgoing_flush(struct loop *loop);
void request_expire(struct loop *loop);
/* Answers all waiting requests with 503. Their operations still return later. */
void request_end_all(struct loop *loop);

#endif
