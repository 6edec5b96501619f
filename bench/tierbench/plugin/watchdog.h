/* A thread that finds hanging calls into a user's library, and reports them with watch_fail(). Only
 * for watch.c.
 *
 * A call hangs if its processor time reaches the limit (TIERBENCH_POLICY_SECONDS), or if it has
 * slept for four times the limit. Time does not count while the calling thread waits for a
 * processor or a disk, or is stopped.
 */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_WATCHDOG_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_WATCHDOG_H

#include "tierbench/plugin/site.h"

#include <sys/types.h>

/* The state of one watched thread. The watchdog owns it from watchdog_add() to watchdog_remove().
 */
struct watchdog_thread {
    struct watchdog_thread *next;
    struct watch_calls *calls;
    pid_t id;
    clockid_t clock; /* The thread's CPU-time clock */
    /* Sequence number (calls->n) of the thread's latest call into the library, at the watchdog's
     * last check. */
    uint64_t call;
    double seen_seconds;  /* Value of `clock` when the watchdog first saw `call` */
    double slept_seconds; /* Time that the thread has slept during `call` */
};

/* Reads the time limit from TIERBENCH_POLICY_SECONDS. Call this before the first watchdog_add(). If
 * the value is invalid, prints an error and returns false. */
bool watchdog_limit_read(void);

/* Watches the calling thread, and starts the watchdog if it is not running. Returns false on
 * failure. */
bool watchdog_add(struct watchdog_thread *thread, struct watch_calls *calls);
/* Stops watching the thread. If no watched thread is left, stops and joins the watchdog. */
void watchdog_remove(struct watchdog_thread *thread);

/* Resets the state in a newly forked child, which has no watchdog and no watched threads. */
void watchdog_forget(void);

#endif
