/* A request that waits for Raft or for a disk.
 *
 * A client may go away at any time. So a waiting request has a struct of its own, whatever its protocol.
 * http/request.h ties it to a request of libh2o.
 *
 * References: the pool or the caller has one, and so has each unfinished operation or read. The last one
 * frees the struct. Do not touch the h2o_req_t after an answer is sent, because sending may free it.
 *
 * States:
 *
 * - waiting -> answered (by a reply or a timeout) -> freed
 * - waiting -> vanished -> freed when the operation returns; its result is dropped
 *
 * At a shutdown the operation may return after the loop's thread has ended.
 */
#ifndef TIERKV_FRONT_LOOP_REQUEST_H
#define TIERKV_FRONT_LOOP_REQUEST_H

#include "front/loop/loop.h"

struct request {
    bool waits;     /* Neither answered nor vanished */
    h2o_req_t *req; /* For HTTP only; the gate reads one header. NULL once it does not wait */
    /* Answers a request that the server gives up, for the reason of a REPLICA_ code. It no longer waits. */
    void (*refused)(struct request *request, int status);
    const char *
        cause; /* During `refused`: why its waiting ends. NULL: the replica did not admit its operation */
    /* Whether the client is to be sent to the leader. NULL: this node always asks the leader for it */
    bool (*redirects)(const struct request *request);
    /* For a protocol that does not notice a client's end by itself. After true, the connection closes with the
     * answer. May be NULL */
    bool (*is_abandoned)(struct request *request);
    struct loop *loop;
    /* Signs its writes. Valid while it waits. Its protocol sets it; NULL: nobody */
    const struct caller *caller;
    /* The id that its client has given it, valid while `req` is not NULL; or NULL. Its writes then happen once */
    const unsigned char *id;
    unsigned n_refused; /* Of these writes */
    bool id_is_added;   /* To the operation that is under way */
    /* Of its last operation, or NULL. Freed with the request */
    struct rule_refusal *refusal;
    struct passage *passage; /* For gate.c. NULL: the gate has no write of this request */
    /* Stands for its connection, whose writes keep their order. Never read through. May be NULL */
    const void *client;
    bool outlasts; /* See runner_new_lasting() */
    unsigned references;
    bool listed;
    bool reading;       /* `read` has not finished */
    bool peeks;         /* `read` counts as no access, and moves no value */
    bool takes_busy;    /* `read_replied` gets TIERS_BUSY; otherwise the read waits for its turn */
    bool outcome_known; /* After a timeout it is certain that nothing was applied */
    /* Set once it may wait for memory. Its time then begins anew while this connection reads earlier answers */
    const struct connection *reader;
    bool no_timeout; /* The replica has its own timeout for this request */
    /* With either, it fails once the node is cut off, so that its client can go elsewhere in time */
    bool needs_leader, renews;
    uint64_t began_us;
    uint64_t read_us;              /* When `read` began to wait */
    struct request *older, *newer; /* In the list of waiting requests */
    struct request *next;          /* In a batch of consistent reads, or among the busy ones */
    struct tiers_read read;
    void (*replied)(struct request *request, const struct replica_operation *operation);
    void *lent;      /* From malloc, for an operation that borrows it. Freed with the request */
    const char *key; /* In the request's pool: valid while `req` is not NULL */
    size_t key_len;
    /* Takes the result of request_read(), and the reference to the record. */
    void (*read_replied)(struct request *request, int status, const struct tiers_record *record);
    struct runner *runner; /* That works for it, or did so last */
    void *own;             /* For the front and the short path; in the request's pool */
    /* The client has gone away. `own` is still valid. May be NULL */
    void (*vanished)(struct request *request);
};

/* Reads a key as tiers_reader_get() does, without a struct request: only a read from a disk needs one.
 * After TIERS_PENDING call request_get_wait() at once. */
int request_get(struct loop *loop, const char *key, size_t key_len, bool peeks,
                const struct tiers_record **ret_record);
/* As request_new_call(), for that read. The caller sets `read_replied`. NULL: too many requests wait. */
struct request *request_get_wait(struct loop *loop, void (*refused)(struct request *, int status));

/* Submits the operation and waits for `replied`. Takes over the operation. If the replica refuses
 * it at once, this function answers the request. A write gets the request's id and its caller's signature,
 * passes the gate, and its latency is recorded. */
void request_submit(struct request *request, struct replica_operation *operation,
                    void (*replied)(struct request *, const struct replica_operation *));
/* The same, but a refusal is returned as a REPLICA_ code, and the request still waits. */
int request_try_submit(struct request *request, struct replica_operation *operation,
                       void (*replied)(struct request *, const struct replica_operation *));
/* Submits an operation whose result nobody waits for. Takes it over. It passes no gate, so it must put no key. */
void request_send_off(struct loop *loop, struct replica_operation *operation);
/* Waits for the next read-index operation, which many reads share. Then records the latency, and calls
 * `replied`. */
void request_submit_consistent(struct request *request,
                               void (*replied)(struct request *, const struct replica_operation *));
/* Starts a read of the engine. The request is answered now or later. */
void request_read(struct request *request);

static inline bool request_is_abandoned(struct request *request)
{
    return request->waits && request->is_abandoned != NULL && request->is_abandoned(request);
}

/* Ends a request that is abandoned. */
void request_abandon(struct request *request);

/* Call this before an answer is sent: the request then no longer waits. Returns the h2o_req_t. */
h2o_req_t *request_take(struct request *request);

/* Makes a waiting request. Its owner answers it, and calls request_leave() at the end.
 * NULL: *ret_status says why there is no room for it, a REPLICA_ code. */
struct request *request_new_call(struct loop *loop, void (*refused)(struct request *, int status),
                                 int *ret_status);
/* The caller is gone. It may still wait. */
void request_leave(struct request *request);

/* Its timeout begins anew. */
void request_restart(struct request *request);
/* Answers a waiting request with this error of the replica. */
void request_give_up(struct request *request, int status);
/* Take and give back a reference. */
void request_retain(struct request *request);
void request_release(struct request *request);

/* Something else than an operation or a read is under way for it, or has ended. */
void request_hold(struct request *request);
void request_let_go(struct request *request);

/* ---- Called by the loop ---- */
void request_replies(struct loop *loop);
/* Begins the reads that the engine has refused, in their order, while it takes them. */
void request_busy_retry(struct loop *loop);
void request_consistent_flush(struct loop *loop);
/* Takes over an operation, if the replica admits it. 0, or a REPLICA_ code. */
int request_outgoing_add(struct loop *loop, struct replica_operation *operation);
/* Submits the operations of this round. */
void request_outgoing_flush(struct loop *loop);
void request_expire(struct loop *loop);
/* Answers all waiting requests with 503. Their operations still return later. */
void request_end_all(struct loop *loop);

#endif
