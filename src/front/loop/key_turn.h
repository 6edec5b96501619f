/* Lets the calls of all loops that rewrite the same key run one after the other. At the same time, only one of N
 * would succeed in each round, and the log would get N * N / 2 commands. Correctness does not depend on it.
 * The limits of runner.h bound the queue. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_KEY_TURN_H
#define TIERKV_FRONT_LOOP_KEY_TURN_H

#include "front/loop/runner.h"

struct key_turn {
    h2o_linklist_t in_line;
    h2o_linklist_t in_loop; /* Linked once the turn has come */
    struct runner *runner;
    uint64_t hash;
    bool has_begun;
};

/* In place of the first runner_run(). */
void key_turn_await(struct key_turn *turn, struct runner *runner, struct kv_bytes key);
/* When the call is done, and at the latest when its runner is closed. May be called again. */
void key_turn_end(struct key_turn *turn);

#endif
