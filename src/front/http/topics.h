/* Requests that wait until a topic of the naming service is touched: see naming/registry.h. They have the
 * limits and the ends of all waiters (waiter.h). Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_TOPICS_H
#define TIERKV_FRONT_HTTP_TOPICS_H

#include "front/loop/loop.h"
#include "state/grants/grants.h"
#include "state/naming/registry.h"

enum topic_end {
    TOPIC_CHANGED,
    TOPIC_UNCHANGED, /* The time is over, the client is gone, or the server stops */
    TOPIC_NO_LEADER,
};

struct topic_wait {
    uint32_t topic;
    uint64_t after;    /* Revision */
    uint64_t until_ms; /* By clock_now_ms() */
    /* It is refused once the caller has none of these rights on any name */
    unsigned rights;
    enum grant_space space;
    /* Whether a change of the topic or of the grants concerns the client. If not, it goes on waiting. NULL: every
     * change of the topic does */
    bool (*is_news)(void *context);
    /* Answers the request. Never runs within topic_wait() */
    void (*ended)(void *context, h2o_req_t *req, struct loop *loop, enum topic_end end);
    void *context;
};

/* Copies `wait`. If too many wait, or no leader is known, it answers the request. */
void topic_wait(h2o_req_t *req, struct loop *loop, const struct topic_wait *wait);

/* ---- Called by the loop ---- */

/* 0, or -1: no memory or descriptors. */
int topics_open(struct loop *loop);
/* In each round, before watching_turn(). It leaves some waiters for the next one if there are many. */
void topics_turn(struct loop *loop);
bool topics_are_due(const struct loop *loop);
void topics_close(struct loop *loop);

#endif
