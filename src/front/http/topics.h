/* Lets requests wait for a change in the service catalog. A "topic" is a number that stands for a
 * set of catalog queries, and "changes" when their results may have changed (state/catalog/registry.h).
 * These requests have the same limits, and end for the same reasons, as all long polls (waiter.h).
 * Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_TOPICS_H
#define TIERKV_FRONT_HTTP_TOPICS_H

#include "front/loop/loop.h"
#include "state/catalog/registry.h"
#include "state/grants/grants.h"

enum topic_end {
    TOPIC_CHANGED,
    TOPIC_UNCHANGED, /* The wait timed out, the client is gone, or the server stops */
    TOPIC_NO_LEADER,
};

struct topic_wait {
    uint32_t topic;
    uint64_t after;    /* Wait for changes after this revision */
    uint64_t until_ms; /* The deadline, on the clock of clock_now_ms() */
    /* The rights that the client needs while it waits. `space` is the kind of object to which they
     * apply, such as services. The request is refused as soon as the client has none of these
     * rights on any such object. */
    unsigned rights;
    enum grant_space space;
    /* Returns whether a change of the topic, or of the users and roles, concerns the client. If
     * not, the request keeps waiting. If NULL, every change of the topic ends the wait. */
    bool (*is_news)(void *context);
    /* Responds to the request when the wait ends. It runs before topic_wait() returns only if `end`
     * is TOPIC_NO_LEADER. */
    void (*ended)(void *context, h2o_req_t *req, struct loop *loop, enum topic_end end);
    void *context;
};

/* Lets the request wait as `wait` describes, which is copied. If too many requests wait, responds
 * with an error. If no leader is known, calls wait->ended at once. */
void topic_wait(h2o_req_t *req, struct loop *loop, const struct topic_wait *wait);

/* ---- Functions with which the event loop serves the waiting requests ---- */

/* Sets up the loop's state for topics. Returns 0, or -1 if memory or descriptors run out. */
int topics_open(struct loop *loop);
/* Ends the waits whose topic has changed. The loop calls this in each iteration, before
 * watching_turn(). If there are many waiters, some are left for the next iteration. */
void topics_turn(struct loop *loop);
bool topics_are_due(const struct loop *loop);
void topics_close(struct loop *loop);

#endif
