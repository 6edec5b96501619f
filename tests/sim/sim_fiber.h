/* Runs the threads of the tested code.
 *
 * Each is a real thread, but only one runs at a time. The simulation chooses which. If a thread has
 * to wait, it ends its turn. It gets the next turn when simulated time has advanced far enough.
 */
#ifndef TIERKV_TESTS_SIM_FIBER_H
#define TIERKV_TESTS_SIM_FIBER_H

#include <pthread.h>
#include <stdint.h>

struct sim_node;

#define SIM_FIBERS_MAX 32

/* The first turn comes with the next sim_fibers_run(). */
pthread_t sim_fiber_start(struct sim_node *node, void *(*run)(void *), void *argument);
/* Lets the thread run to its end. Simulated time stands still meanwhile. */
void sim_fiber_join(pthread_t thread);

/* When the next thread of this node is due; UINT64_MAX if there is none. */
uint64_t sim_fibers_due_ms(const struct sim_node *node);
/* Gives a turn to each thread that is due. */
void sim_fibers_run(struct sim_node *node);

/* Whether the caller is a fiber. */
bool sim_fiber_runs(void);
/* Call this on a fiber: lets `ms` of simulated time pass. Returns false if somebody waits for the
 * end of the fiber. No time has passed then. */
bool sim_fiber_wait(uint64_t ms);

#endif
