/* A request that waits for Raft or for a disk.
 *
 * h2o may free an h2o_req_t at any time, for example when a connection closes. So a waiting request
 * has a struct request of its own. A hook in the pool of the h2o_req_t sets `req` to NULL when that
 * happens. A request that came by another protocol has no h2o_req_t: request_new_call().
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
#ifndef TIERKV_FRONT_REQUEST_H
#define TIERKV_FRONT_REQUEST_H

#include "front/loop.h"

struct request {
    bool waits;     /* Neither answered nor vanished */
    h2o_req_t *req; /* NULL if it does not wait, or came by another protocol */
    /* Answers a request of another protocol that the server gives up, for the reason of a REPLICA_ code. */
    void (*refused)(struct request *request, int status);
    struct loop *loop;
    /* Signs its writes. Valid while it waits. The owner of a request of another protocol sets it; NULL: nobody */
    const struct caller *caller;
    unsigned references;
    bool listed;
    bool reading;       /* `read` has not finished */
    bool outcome_known; /* After a timeout it is certain that nothing was applied */
    bool no_timeout;    /* The replica has its own timeout for this request */
    uint64_t began_us;
    uint64_t read_us;              /* When `read` began to wait */
    struct request *older, *newer; /* In the list of waiting requests */
    struct request *next;          /* In a batch of consistent reads */
    struct tiers_read read;
    void (*replied)(struct request *request, const struct replica_operation *operation);
    void *lent;      /* From malloc, for an operation that borrows it. Freed with the request */
    const char *key; /* In the request's pool: valid while `req` is not NULL */
    size_t key_len;
    /* Takes the result of request_read(), and the reference to the record. */
    void (*read_replied)(struct request *request, int status, const struct tiers_record *record);
    struct runner *runner; /* That works for it, or did so last */
    void *own;             /* For the endpoint; in the request's pool */
    /* The client has gone away. `own` is still valid. May be NULL */
    void (*vanished)(struct request *request);
};

/* Reads a key as tiers_reader_get() does, without a struct request: only a read from a disk needs one.
 * After TIERS_PENDING call request_new_reading() at once. */
int request_get(struct loop *loop, const char *key, size_t key_len,
                const struct tiers_record **ret_record);
/* As request_new(), for that read. The caller sets `read_replied`. */
struct request *request_new_reading(h2o_req_t *req, struct loop *loop);

/* Returns NULL if too many requests wait, or if out of memory. The request is then answered. */
struct request *request_new(h2o_req_t *req, struct loop *loop);

/* Submits the operation and waits for `replied`. Takes over the operation. If the replica refuses
 * it at once, this function answers the request. */
void request_submit(struct request *request, struct replica_operation *operation,
                    void (*replied)(struct request *, const struct replica_operation *));
/* The same, but a refusal is returned as a REPLICA_ code, and the request still waits. */
int request_try_submit(struct request *request, struct replica_operation *operation,
                       void (*replied)(struct request *, const struct replica_operation *));
/* Submits an operation whose result nobody waits for. Takes it over. */
void request_send_off(struct loop *loop, struct replica_operation *operation);
/* Waits for the next read-index operation, which many reads share. Then calls `replied`. */
void request_submit_consistent(struct request *request,
                               void (*replied)(struct request *, const struct replica_operation *));
/* Starts a read of the engine. The request is answered now or later. */
void request_read(struct request *request);

/* Whether the client of an HTTP/1 request has ended its side of the connection, or all of it. libh2o does
 * not read the connection while a request waits, so that only the kernel knows. */
bool request_client_is_gone(const h2o_req_t *req);

/* Call this before an answer is sent: the request then no longer waits. Returns the h2o_req_t. */
h2o_req_t *request_take(struct request *request);

/* The same for a request of another protocol. Its caller answers it, and calls request_leave() at the end.
 * *ret_status: why there is no room for it, a REPLICA_ code. */
struct request *request_new_call(struct loop *loop, void (*refused)(struct request *, int status),
                                 int *ret_status);
/* The caller is gone. It may still wait. */
void request_leave(struct request *request);

/* Its timeout begins anew. */
void request_restart(struct request *request);
/* Take and give back a reference. */
void request_retain(struct request *request);
void request_release(struct request *request);

/* Something else than an operation or a read is under way for it, or has ended. */
void request_hold(struct request *request);
void request_let_go(struct request *request);

/* ---- Called by the loop ---- */
void request_replies(struct loop *loop);
void request_consistent_flush(struct loop *loop);
/* Submits the operations of this round. */
void request_outgoing_flush(struct loop *loop);
void request_expire(struct loop *loop);
/* Answers all waiting requests with 503. Their operations still return later. */
void request_end_all(struct loop *loop);

#endif
