/* Renewals of leases on one stream of a client, whatever protocol it speaks. Runs on the loop's thread.
 *
 * A client may renew all its leases at once. A few hundred are worked on at a time, and the others wait as
 * mere ids. Answers leave in the order of their requests. The first failure ends the stream; clients then
 * open another. */
#ifndef TIERKV_API_ETCD_RENEWALS_H
#define TIERKV_API_ETCD_RENEWALS_H

#include "api/etcd/call.h"
#include "base/text.h"

struct renewals;

/* None of these may call renewals_close(). */
struct renewals_form {
    bool (*has_room)(struct renewals *renewals);
    void (*send)(struct renewals *renewals, const struct etcd_header *header,
                 const struct etcd_lease_answer *lease);
    /* ETCD_OK: the client has finished, and has all answers. */
    void (*end)(struct renewals *renewals, enum etcd_error error);
};

/* Part of a larger struct. The members are for renewals.c. */
struct renewals {
    const struct renewals_form *form;
    struct loop *loop;
    const struct caller *caller;
    h2o_linklist_t running;
    size_t n_running;
    struct text waiting; /* Ids */
    size_t taken;        /* Bytes of these */
    bool going, finished, ended;
};

/* Borrows the caller. */
void renewals_open(struct renewals *renewals, struct loop *loop, const struct caller *caller,
                   const struct renewals_form *form);
void renewals_close(struct renewals *renewals);
void renewals_add(struct renewals *renewals, int64_t id);
/* The client sends no more. */
void renewals_finish(struct renewals *renewals);
/* There is room again. */
void renewals_go_on(struct renewals *renewals);

#endif
