/* Starts, pauses, wakes and stops threads. See thread.h.
 *
 * The mutex and the condition variable are never initialized or destroyed explicitly. On Linux
 * their static initializers are all zeros, and they hold no resources.
 */
#include "base/thread.h"

#include "base/clock.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>

/* ---- Functions that run on the started thread ---- */

bool thread_signal_stack_set(void *bytes)
{
    stack_t former; /* A sanitizer may have installed a signal stack already */
    return sigaltstack(NULL, &former) == 0 && (former.ss_flags & SS_DISABLE) != 0 &&
           sigaltstack(&(stack_t){.ss_sp = bytes, .ss_size = THREAD_SIGNAL_STACK_BYTES}, NULL) == 0;
}

static void announce_end(struct thread *thread)
{
    thread_lock(thread);
    thread->ended = true;
    const bool is_left = thread->left;
    thread_notify(thread);
    thread_unlock(thread);
    if (is_left) {
        thread->release(thread->context);
    }
}

/* The entry point of every thread: installs the alternate signal stack, sets the name, and calls
 * `run`. The signal stack lies at the top of the thread's own stack, and takes no physical memory
 * until it is used. */
static void *thread_main(void *argument)
{
    char signal_stack[THREAD_SIGNAL_STACK_BYTES];
    struct thread *thread = argument;
    const bool may_be_left = thread->release != NULL;
    const bool has_signal_stack = thread_signal_stack_set(signal_stack);
    pthread_setname_np(pthread_self(), thread->name);
    thread->run(thread->context);
    if (may_be_left) {
        announce_end(thread);
    }
    if (has_signal_stack) {
        sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    }
    return NULL;
}

bool thread_pause(struct thread *thread, uint64_t ms)
{
    const struct timespec until = clock_deadline(ms != THREAD_FOREVER ? ms : 0);
    thread_lock(thread);
    while (ms > 0 && !thread->woken && !thread->stopping &&
           thread_wait(thread, ms != THREAD_FOREVER ? &until : NULL)) {
    }
    thread->woken = false;
    thread_unlock(thread);
    return !thread->stopping;
}

/* ---- Functions for any thread ---- */

bool thread_wait(struct thread *thread, const struct timespec *until)
{
    if (until == NULL) {
        return pthread_cond_wait(&thread->changed, &thread->mutex) == 0;
    }
    return pthread_cond_clockwait(&thread->changed, &thread->mutex, CLOCK_MONOTONIC, until) == 0;
}

void thread_notify(struct thread *thread)
{
    pthread_cond_broadcast(&thread->changed);
}

void thread_wake(struct thread *thread)
{
    thread_lock(thread);
    thread->woken = true;
    thread_notify(thread);
    thread_unlock(thread);
}

void thread_ask_to_stop(struct thread *thread)
{
    thread_lock(thread);
    thread->stopping = true;
    thread_notify(thread);
    thread_unlock(thread);
}

/* ---- Functions for the owner, which starts and stops the thread ---- */

int thread_start(struct thread *thread, const char *name, void (*run)(void *context), void *context)
{
    assert(!thread->started);
    thread->name = name;
    thread->run = run;
    thread->context = context;
    thread->stopping = false;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    if (thread->stack_bytes != 0) {
        (void)pthread_attr_setstacksize(&attributes,
                                        thread->stack_bytes + THREAD_SIGNAL_STACK_BYTES);
    }
    /* If requested, block signals around pthread_create(). The new thread inherits the mask, so no
     * signal can reach it even while it starts. */
    static const int faults[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE};
    sigset_t all, former;
    sigfillset(&all);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        sigdelset(&all, faults[i]);
    }
    pthread_sigmask(SIG_BLOCK, thread->blocks_signals ? &all : NULL, &former);
    const int error = pthread_create(&thread->id, &attributes, thread_main, thread);
    pthread_sigmask(SIG_SETMASK, &former, NULL);
    pthread_attr_destroy(&attributes);
    thread->started = error == 0;
    if (error != 0) {
        errno = error;
        return -1;
    }
    return 0;
}

void thread_join(struct thread *thread)
{
    if (thread->started) {
        pthread_join(thread->id, NULL);
        thread->started = false;
    }
}

void thread_stop(struct thread *thread)
{
    thread_ask_to_stop(thread);
    thread_join(thread);
}

void thread_stop_or_leave(struct thread *thread, uint64_t ms)
{
    assert(thread->started && thread->release != NULL);
    const struct timespec until = clock_deadline(ms);
    const pthread_t id = thread->id;
    thread_ask_to_stop(thread);
    thread_lock(thread);
    while (!thread->ended && thread_wait(thread, &until)) {
    }
    const bool is_left = thread->left = !thread->ended;
    thread_unlock(thread);
    if (is_left) {
        /* The thread did not end in time, and will call `release` itself. That may already have
         * freed *thread, so use the local copy `id`. */
        pthread_detach(id);
        return;
    }
    thread_join(thread);
    thread->release(thread->context);
}
