/* A waiter is an HTTP request that waits for changes of keys: a long poll or a stream.
 *
 * Neither request_timeout nor idle_timeout ends a waiter. The setting watches_max limits their
 * number. On an HTTP/2 connection, each also counts against http2_streams_max.
 *
 * Each event loop checks its waiters about once a second. The check asks the kernel whether the
 * client is gone, because libh2o does not read an HTTP/1 connection while a request waits.
 *
 * An endpoint keeps its state in a struct that begins with a struct waiter, and lives in the
 * request's pool. All functions run on the event loop's thread.
 */
#ifndef TIERKV_FRONT_HTTP_WAITER_H
#define TIERKV_FRONT_HTTP_WAITER_H

#include "front/http/request.h"
#include "front/watch/watching.h"

struct waiter;

struct waiter_type {
    /* Delivers a batch of changes of the watched keys. `page` has at least one event. */
    void (*deliver)(struct waiter *waiter, struct watch_page *page);
    /* Called when the wait must end. The endpoint must call waiter_take(), and respond. */
    void (*end)(struct waiter *waiter, enum waiting_end end);
    /* Called about once a second while the request waits. May be NULL. */
    void (*look)(struct waiter *waiter, uint64_t now_ms);
    /* Called when the request is freed. May be NULL. */
    void (*disposed)(struct waiter *waiter);
};

struct waiter {
    struct subscriber subscriber;
    struct waiting_client client;
    const struct waiter_type *type;
    h2o_req_t *req; /* NULL once the request is answered or its client is gone */
    struct loop *loop;
    struct loop_connection *connection;
    /* When this node was first found to lack the revision that the client asked for; 0 if it has
     * that revision. */
    uint64_t ahead_ms;
    bool counts;  /* The waiter is counted toward the limit that the setting watches_max sets */
    bool watches; /* `subscriber` is registered for changes */
    bool sending; /* A part of a streamed response is being sent */
    /* Size of the part of the response that is being sent. Its buffer is counted in the memory
     * budget separately. */
    size_t part_bytes;
    /* If the wait ended because the requested changes are no longer stored (WAITING_COMPACTED): the
     * oldest revision that is still available, or 0 if unknown. */
    uint64_t oldest;
    int status; /* The reason code for WAITING_FAILED or WAITING_DENIED */
};

/* Call this for a request that may wait. Its body, and `bytes` of further memory, then count as
 * standing until the request ends. See buffers_stand(). */
void waiter_hold(h2o_req_t *req, struct loop *loop, size_t bytes);
/* Responds that too many requests wait. */
void waiter_refuse_crowded(h2o_req_t *req, struct loop *loop);

/* The size of the struct that `owner` points to, for waiter_new(). Does not compile unless the
 * struct begins with its member `waiter`. */
#define WAITER_OWNER_BYTES(owner)                                                                  \
    sizeof(char[offsetof(typeof(*(owner)), waiter) == 0 ? (int)sizeof(*(owner)) : -1])

/* Allocates the endpoint's struct of `bytes` bytes in the request's pool. Initializes the struct
 * waiter at its start, and zeroes the rest. If there are too many waiters, there is no leader, or
 * an import is running, responds with an error and returns NULL. */
void *waiter_new(h2o_req_t *req, struct loop *loop, size_t bytes);
/* Begins to wait for changes of `keys` after the revision `after`, or from now on if that is
 * UINT64_MAX. The keys are copied. The endpoint must first check that the caller has
 * GRANTS_RIGHT_WATCH on all keys. The wait ends if the caller loses that right.
 *
 * If memory runs out, responds with an error and returns false.
 */
bool waiter_begin(struct waiter *waiter, const struct waiter_type *type,
                  const struct range_keys *keys, uint64_t after, uint64_t wait_ms);
/* Use this instead of waiter_begin() for a stream that carries several watches. Each watch
 * subscribes, and counts against watches_max, on its own. */
void waiter_begin_stream(struct waiter *waiter, const struct waiter_type *type);
/* Use this instead of waiter_begin() for a request that watches no keys, and that other code wakes.
 */
void waiter_begin_without_keys(struct waiter *waiter, const struct waiter_type *type,
                               uint64_t until_ms);
/* Signals that the request is ready for the next batch of changes, which the callback `deliver`
 * then gets. */
void waiter_ready(struct waiter *waiter);
/* Returns the revision up to which the waiter has seen all changes. */
uint64_t waiter_revision(const struct waiter *waiter);
/* Ends the wait, and returns the request. Call it before sending the last part of the response. The
 * waiter's struct lives until the client has received that part, so first stop everything else that
 * could wake the waiter. */
h2o_req_t *waiter_take(struct waiter *waiter);

/* Ends the wait, and responds with 401 or 403. Call it instead of waiter_take() if the client has
 * lost the right to watch (WAITING_DENIED). */
void waiter_refuse(struct waiter *waiter);
/* Gives the error code and the message for WAITING_NO_LEADER, WAITING_AHEAD, WAITING_FAILED or
 * WAITING_DENIED. */
void waiter_error(const struct waiter *waiter, enum waiting_end end, const char **ret_code,
                  const char **ret_message);

/* Sends these buffers as one part of a streamed response. They must stay valid until libh2o calls
 * the generator's `proceed`, which must call waiter_sent(). Until then nothing else may be sent,
 * not even the end of the stream. */
void waiter_send(struct waiter *waiter, h2o_iovec_t *parts, size_t n);
void waiter_sent(struct waiter *waiter);

#endif
