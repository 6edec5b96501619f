/* Decides when a call leaves a node that has fallen silent, and when a client returns to an
 * endpoint that it prefers. Runs on the client's thread. lookout.c has the rules. */
#ifndef TIERKV_CLIENT_LIBRARY_LOOKOUT_H
#define TIERKV_CLIENT_LIBRARY_LOOKOUT_H

#include "client/library/exchange.h"

/* The longest wait of a poll whose response serves as the node's sign of life. Such a poll needs no
 * checks until it is overdue. A request that waits longer is checked every second. */
#define LOOKOUT_POLL_MS_MAX 3000

/* What a client remembers between its attempts. Initialise it with zeros. */
struct lookout {
    /* The client is one of a fleet whose members all call at the same moment. It waits longer
     * before its checks, which would otherwise add to that load. */
    bool is_calm;
    uint64_t usual_ms; /* How long recent responses took */
    uint64_t term;     /* The Raft term in the last response; 0 if there was none */
    struct {
        struct side_check *check; /* NULL unless a preferred endpoint is being asked */
        size_t index;             /* That endpoint, or the next one to ask */
        uint64_t due_ms;          /* When to ask; 0 while the client uses its first endpoint */
    } home;
};

void lookout_close(struct lookout *lookout);

/* What the lookout must know about an attempt, beyond its request. */
struct lookout_attempt {
    const struct endpoints *endpoints;
    uint64_t wait_ms; /* How long the request asks the node to wait */
    bool is_anywhere; /* Any node can serve the request, even without a leader */
    bool is_bound;    /* Once the request is sent, another node cannot simply take it over */
    unsigned n_left;  /* How often the call has already left a node */
};

struct lookout_outcome {
    bool has_left;
    size_t witness; /* The endpoint to try next; SIZE_MAX if none has answered */
};

/* Runs the request like exchange_run(), but may leave its node. The failure is then
 * EXCHANGE_TIMEOUT. */
struct lookout_outcome lookout_run(struct lookout *lookout, struct exchange *exchange,
                                   const struct lookout_attempt *attempt,
                                   const struct exchange_request *request,
                                   struct exchange_answer *ret_answer);

/* Returns the endpoint that a call should begin with: `cursor`, or an earlier one that has become
 * ready again. Never waits. Call it before each call. */
size_t lookout_prefer(struct lookout *lookout, const struct exchange *exchange,
                      const struct endpoints *endpoints, size_t cursor);

#endif
