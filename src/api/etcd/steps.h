/* Carries out the steps of a call on a front loop, whatever protocol it came by. Runs on the loop's
 * thread. */
#ifndef TIERKV_API_ETCD_STEPS_H
#define TIERKV_API_ETCD_STEPS_H

#include "api/etcd/call.h"
#include "front/request.h"

/* Part of a larger struct, which begins as zeros. */
struct steps {
    struct call call;
    struct request *request; /* Borrowed; its `own` belongs to this file */
    struct loop *loop;
    /* The call is done: call.error, or the answer. The request still waits. */
    void (*done)(struct steps *steps);

    /* For steps.c */
    const struct tiers_record *record;
    bool going, replied;       /* For reads that are answered at once */
    bool reading;              /* call.range is being read */
    struct steps_watch *watch; /* NULL: it waits for no change */
    h2o_timeout_entry_t again;
    h2o_linklist_t waiting; /* For its turn to read a range */
};

/* The request has its caller. */
void steps_open(struct steps *steps, struct request *request, void (*done)(struct steps *steps));
/* After one of the functions that begin a call: `done` comes now or later. */
void steps_run(struct steps *steps);
/* Calls `then` a little later, in place of the next step. The caller looks whether the request still
 * waits. */
void steps_pause(struct steps *steps, h2o_timeout_cb then);
void steps_close(struct steps *steps);

/* The header of an answer, as of that revision. */
struct etcd_header steps_header(struct loop *loop, uint64_t revision);

/* For steps.c, in steps_watch.c. 0: the steps go on later; or a REPLICA_ code. */
int steps_watch_begin(struct steps *steps);
void steps_watch_end(struct steps *steps);

#endif
