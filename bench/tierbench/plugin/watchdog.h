/* A thread that finds calls that hang, and reports them with watch_fail. Only for watch.c.
 *
 * A call hangs if it has used the limit in processor time, or has slept for four times the limit.
 * Time counts for neither while the thread waits for a processor or a disk, or is stopped. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_WATCHDOG_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_WATCHDOG_H

#include "tierbench/plugin/site.h"

#include <stdbool.h>
#include <sys/types.h>

/* Belongs to the watchdog from watchdog_add to watchdog_remove. */
struct watchdog_thread {
    struct watchdog_thread *next;
    struct watch_calls *calls;
    pid_t id;
    clockid_t clock;      /* Its processor time */
    uint64_t call;        /* The number of the call that the watchdog saw last */
    double seen_seconds;  /* The clock when it first saw that call */
    double slept_seconds; /* In that call */
};

/* Takes the limit from the environment. Call it before the first watchdog_add. False after a
 * message. */
bool watchdog_limit_read(void);

/* Watches the calling thread. The first one starts the watchdog. False: it cannot start. */
bool watchdog_add(struct watchdog_thread *thread, struct watch_calls *calls);
/* The last one ends the watchdog, and waits for that. */
void watchdog_remove(struct watchdog_thread *thread);

/* For a process that was just forked: no thread is watched, and there is no watchdog. */
void watchdog_forget(void);

#endif
