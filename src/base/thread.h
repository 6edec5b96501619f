/* The project's wrapper around pthreads: starts, pauses, wakes and stops a thread.
 *
 * A zeroed struct thread is ready for use, and needs no cleanup once it is joined. Its lock also
 * works while no thread runs, and the owner may guard its own data with it. Only one thread at a
 * time may call the functions that start, join and stop.
 *
 * We never lower a thread's scheduling priority. The sockets of a killed process close only after
 * its last thread has been scheduled, so a low-priority thread would keep them open for longer.
 */
#ifndef TIERKV_BASE_THREAD_H
#define TIERKV_BASE_THREAD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#define THREAD_FOREVER            UINT64_MAX
#define THREAD_SIGNAL_STACK_BYTES (64u << 10)

struct thread {
    /* Options, which the owner may set before thread_start(). */
    size_t stack_bytes; /* The stack size that `run` needs; 0 means the default */
    /* If true, the thread blocks all signals except faults such as SIGSEGV. If false, it inherits
     * the signal mask of the caller of thread_start(). */
    bool blocks_signals;
    void (*release)(void *context); /* Cleanup for thread_stop_or_leave(). May free this struct */

    /* These fields are read-only outside thread.c. */
    pthread_t id;
    bool started; /* True from the start until the join. The thread itself must not read this */
    atomic_bool stopping; /* A stop was requested. Set under the lock; the next start clears it */

    /* These fields are private to thread.c. */
    const char *name;
    void (*run)(void *context);
    void *context;
    pthread_mutex_t mutex; /* Guards the fields below */
    pthread_cond_t changed;
    bool woken, ended, left;
};

/* Calls `run` on a new thread. The struct must not move until the join. `name` is not copied, and
 * may have at most 15 bytes. Returns 0, or -1 with errno. */
int thread_start(struct thread *thread, const char *name, void (*run)(void *context),
                 void *context);
/* Sets `stopping`, and interrupts thread_pause() and thread_wait(). Any thread may call. */
void thread_ask_to_stop(struct thread *thread);
/* Waits until `run` has returned. Does nothing if the thread is not started. */
void thread_join(struct thread *thread);
/* Asks the thread to stop, and joins it. */
void thread_stop(struct thread *thread);
/* Stops a started thread that may be stuck on a disk or a pipe. Waits at most `ms`, and then
 * detaches the thread. `release` is called after `run` has returned: by this function, or later by
 * the detached thread. */
void thread_stop_or_leave(struct thread *thread, uint64_t ms);

/* Sleeps for `ms`, or until thread_wake() or a stop request. Returns false if the thread must stop.
 * Call it from `run`, without holding the lock. */
bool thread_pause(struct thread *thread, uint64_t ms);
/* Interrupts the current thread_pause(), or the next one if the thread is not pausing. Any thread
 * may call. */
void thread_wake(struct thread *thread);

static inline void thread_lock(struct thread *thread)
{
    pthread_mutex_lock(&thread->mutex);
}

static inline void thread_unlock(struct thread *thread)
{
    pthread_mutex_unlock(&thread->mutex);
}

/* Waits for thread_notify() or a stop request; spurious wakeups are possible. `until` is a time
 * from clock_deadline(), or NULL for no timeout. Returns false on timeout. Any thread may call, and
 * must hold the lock. */
bool thread_wait(struct thread *thread, const struct timespec *until);
/* Wakes all callers of thread_wait(), but does not interrupt thread_pause(). The caller must hold
 * the lock. */
void thread_notify(struct thread *thread);

/* Installs the THREAD_SIGNAL_STACK_BYTES at `bytes` as the calling thread's alternate signal stack,
 * so that a signal handler can report a stack overflow. Only the main thread needs this call;
 * thread_start() does it for other threads. Returns false if the thread already has a signal stack.
 */
bool thread_signal_stack_set(void *bytes);

#endif
