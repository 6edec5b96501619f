/* Looks whether a lease lasts, by this node's state. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_LEASE_LOOK_H
#define TIERKV_API_CONSUL_LEASE_LOOK_H

#include "front/request.h"

struct lease_look {
    void *owner; /* For the caller */
    /* 0: `record` is the lease's row, borrowed for the call. TIERS_NOT_FOUND: it is over. Any other code: nobody
     * knows. May run before lease_look() returns */
    void (*done)(struct lease_look *look, int status, const struct tiers_record *record);
    /* The rest is for lease_look.c */
    struct loop *loop;
    struct tiers_read read;
    bool reading;
};

/* Lives in the request's pool, which ends a look in progress. */
struct lease_look *lease_look_new(h2o_req_t *req, struct loop *loop);
void lease_look(struct lease_look *look, uint64_t lease);

#endif
