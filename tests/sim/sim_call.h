/* The simulation's runner of calls (kv/call.h), in place of front/loop/runner.c.
 *
 * A call reads the engine of its node, and waits at the node's hub (sim_watch.h). Time may pass before a step, and
 * most pages have only a few keys. So the store changes in the middle of a read. Calls share no answers, and have
 * all rights and all the memory they need. */
#ifndef TIERKV_TESTS_SIM_CALL_H
#define TIERKV_TESTS_SIM_CALL_H

#include "core/kv/kv.h"
#include "core/watch/hub.h"
#include "sim/sim_world.h"

struct sim_call;
/* The call is closed afterwards. If its node has ended or its time is over, the cause is REPLICA_UNKNOWN. */
typedef void sim_call_done(void *owner, const struct sim_call *run);

struct sim_call {
    struct watcher watcher; /* First */
    struct kv_call call;
    struct sim_node *node;
    unsigned n_pages;    /* That it has read */
    uint64_t quiet_upto; /* Its watcher has got no change up to this revision */

    /* For sim_call.c */
    struct sim_calls *all;
    sim_call_done *done; /* NULL: it is not in use */
    void *owner;
    enum kv_step step; /* To be carried out at due_ms */
    uint64_t due_ms, end_ms;
    size_t keys_max;
    struct replica_operation *operation; /* For which it waits */
    struct hub *hub;                     /* At which it waits */
};

struct sim_calls *sim_calls_new(struct sim_world *world);
/* No node may run any more. */
void sim_calls_free(struct sim_calls *calls);

/* The caller begins the call at once. The node runs. In kv_wait.until_ms the time is the world's. */
struct kv_call *sim_call_open(struct sim_node *node, uint64_t patience_ms, sim_call_done *done,
                              void *owner);
/* Before the node ends. */
void sim_calls_lose(struct sim_calls *calls, const struct sim_node *node);

uint64_t sim_calls_due_ms(const struct sim_calls *calls);
void sim_calls_turn(struct sim_calls *calls);

#endif
