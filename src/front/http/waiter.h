/* Requests that wait for changes of keys: long polls and streams.
 *
 * A waiting request is not a stuck one: neither request_timeout nor idle_timeout ends it. It has a
 * limit of its own, watches_max. On one HTTP/2 connection it counts for http2_streams_max, too.
 *
 * Each loop looks at each of its waiters about once a second. libh2o does not read an HTTP/1
 * connection while a request waits, so that only the kernel knows that a client is gone.
 *
 * An endpoint has a struct that begins with a struct waiter. It lives in the request's pool. All
 * functions run on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_WAITER_H
#define TIERKV_FRONT_HTTP_WAITER_H

#include "front/http/request.h"
#include "front/loop/watching.h"

struct waiter;

struct waiter_type {
    /* There is at least one event. */
    void (*deliver)(struct waiter *waiter, struct watch_page *page);
    /* It must end now. The endpoint calls waiter_take(), and answers. */
    void (*end)(struct waiter *waiter, enum waiter_end end);
    /* Called about once a second while it waits. May be NULL. */
    void (*look)(struct waiter *waiter, uint64_t now_ms);
    /* With the request. May be NULL. */
    void (*disposed)(struct waiter *waiter);
};

struct waiter {
    struct subscriber subscriber; /* First */
    struct waiting_client client;
    const struct waiter_type *type;
    h2o_req_t *req; /* NULL: answered or vanished */
    struct loop *loop;
    struct connection *connection;
    uint64_t ahead_ms; /* Since when this node lacks its revision; 0: it does not */
    bool counts;       /* For watches_max */
    bool watches;      /* `subscriber` gets changes */
    bool sending;      /* A part of a stream is on its way */
    size_t part_bytes; /* Of that part. Its text counts in the budget itself */
    uint64_t oldest;   /* See WAITER_COMPACTED; 0: not known */
    int status;        /* See WAITER_FAILED */
};

/* Returns zeros but for the struct waiter. NULL: there are too many, or there is no leader. The request
 * is then answered. */
void *waiter_new(h2o_req_t *req, struct loop *loop, size_t bytes);
/* Begins to wait for changes after that revision; UINT64_MAX: from now on. The keys are copied. It ends when the
 * caller lacks RIGHT_WATCH on one of them; the endpoint checks that first. false:
 * out of memory, and the request was answered. */
bool waiter_begin(struct waiter *waiter, const struct waiter_type *type,
                  const struct range_keys *keys, uint64_t after, uint64_t wait_ms);
/* In place of waiter_begin(), for a stream whose watches get changes and count themselves. */
void waiter_begin_stream(struct waiter *waiter, const struct waiter_type *type);
/* In place of waiter_begin(), for a request that others wake. */
void waiter_begin_without_keys(struct waiter *waiter, const struct waiter_type *type,
                               uint64_t until_ms);
/* It takes the next page. */
void waiter_ready(struct waiter *waiter);
/* The revision up to which it has seen everything. */
uint64_t waiter_revision(const struct waiter *waiter);
/* Ends the waiting. Call it before the last part of the answer. The struct lives on until the client has taken
 * that part: first end whatever else could wake it. */
h2o_req_t *waiter_take(struct waiter *waiter);

/* After WAITER_DENIED, in place of waiter_take(): answers 401 or 403. */
void waiter_refuse(struct waiter *waiter);
/* Code and message of WAITER_NO_LEADER, WAITER_AHEAD, WAITER_FAILED and WAITER_DENIED. */
void waiter_error(const struct waiter *waiter, enum waiter_end end, const char **ret_code,
                  const char **ret_message);

/* For a stream: sends these bytes as one part. They must stay until `proceed` of the generator. waiter_sent()
 * must be called there. Until then nothing else may be sent, not even the end. */
void waiter_send(struct waiter *waiter, h2o_iovec_t *parts, size_t n);
void waiter_sent(struct waiter *waiter);

#endif
