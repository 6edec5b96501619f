/* The one way to run a thread: start it, let it pause, wake it, stop it.
 *
 * A zeroed struct thread is ready for use, and needs no cleanup once it is joined. Its lock works also while no
 * thread runs, and the owner may guard data of its own with it. Start, join and stop belong to one thread at a time.
 *
 * No thread gets a lower priority: the sockets of a killed process close only when its last thread has run. */
#ifndef TIERKV_BASE_THREAD_H
#define TIERKV_BASE_THREAD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define THREAD_FOREVER            UINT64_MAX
#define THREAD_SIGNAL_STACK_BYTES (64u << 10)

struct thread {
    /* Optional, before the start. */
    size_t stack_bytes;             /* For `run` */
    bool blocks_signals;            /* All of them. Otherwise it has the mask of its starter */
    void (*release)(void *context); /* For thread_stop_or_leave. May free this struct */

    /* Others only read these. */
    pthread_t id;
    bool started;         /* And not joined yet. Not for the thread itself */
    atomic_bool stopping; /* Changes under the lock, and stays until the next start */

    /* Private. */
    const char *name;
    void (*run)(void *context);
    void *context;
    pthread_mutex_t mutex; /* Guards the rest */
    pthread_cond_t changed;
    bool woken, ended, left;
};

/* Calls `run` on a new thread. The struct stays in place until the join. `name` is borrowed, and has 15 bytes at
 * most. 0, or -1 with errno. */
int thread_start(struct thread *thread, const char *name, void (*run)(void *context),
                 void *context);
/* Any thread. Sets `stopping`, and ends a pause or a wait. */
void thread_ask_to_stop(struct thread *thread);
/* Waits until `run` has returned. Does nothing if the thread is not started. */
void thread_join(struct thread *thread);
/* Asks to stop, and joins. */
void thread_stop(struct thread *thread);
/* Stops a started thread that may hang with a disk or a pipe, and waits `ms` at most. `release` is called after
 * `run` has returned: here, or later by the thread that was left behind. */
void thread_stop_or_leave(struct thread *thread, uint64_t ms);

/* For `run`, without the lock. Sleeps for `ms`, until a wake or until a stop. False: the thread is to stop. */
bool thread_pause(struct thread *thread, uint64_t ms);
/* Any thread. Ends the present pause, or else the next one. */
void thread_wake(struct thread *thread);

static inline void thread_lock(struct thread *thread)
{
    pthread_mutex_lock(&thread->mutex);
}

static inline void thread_unlock(struct thread *thread)
{
    pthread_mutex_unlock(&thread->mutex);
}

/* Any thread, with the lock. Waits for thread_notify or a request to stop, and may return without one. `until` is
 * from clock_deadline, or NULL. False: that time has come. */
bool thread_wait(struct thread *thread, const struct timespec *until);
/* With the lock. Ends every thread_wait, but no pause. */
void thread_notify(struct thread *thread);

/* Lets handlers of signals run on THREAD_SIGNAL_STACK_BYTES at `bytes`, so that they can report an overflow of the
 * caller's stack. For the main thread: thread_start does it for the others. False: the caller has such a stack. */
bool thread_signal_stack_set(void *bytes);

#endif
