/* Limits a thread's processor time. See time_limit.h.
 *
 * A timer on the thread's own processor clock sends it a signal for each tick that it computes. The
 * handler counts the ticks, and sets a flag when the time is over. The work polls that flag.
 */
#include "document/tree/time_limit.h"

#include <signal.h>
#include <time.h>
#include <unistd.h>

#define TICK_MS 10
/* This signal is ignored by default, and nothing else in the programs uses it. */
#define TICK_SIGNAL SIGURG

thread_local atomic_bool time_limit_has_expired;

/* The thread shares the atomic fields with its signal handler only. */
static thread_local struct {
    bool is_open;
    timer_t timer;
    const atomic_bool *stopping;
    _Atomic uint64_t used_ms;
    _Atomic uint64_t until_ms; /* The last value of `used_ms` within the limit; 0 without one */
} own;

/* Stores to a field of `own`. The fences keep the compiler from moving other work across the store,
 * and cost no instruction. */
#define PUBLISH(field, value)                                                                      \
    do {                                                                                           \
        atomic_signal_fence(memory_order_seq_cst);                                                 \
        atomic_store_explicit(&(field), (value), memory_order_relaxed);                            \
        atomic_signal_fence(memory_order_seq_cst);                                                 \
    } while (false)

static void on_tick(int, siginfo_t *info, void *)
{
    if (info->si_code != SI_TIMER) {
        return;
    }
    own.used_ms += (1 + (uint64_t)info->si_overrun) * TICK_MS;
    const bool must_stop = own.stopping != NULL && *own.stopping;
    if (own.until_ms == 0 || (own.used_ms <= own.until_ms && !must_stop)) {
        return;
    }
    time_limit_has_expired = true;
}

bool time_limit_open(const atomic_bool *stopping)
{
    const struct sigaction action = {.sa_sigaction = on_tick, .sa_flags = SA_SIGINFO | SA_RESTART};
    const struct timespec tick = {.tv_nsec = TICK_MS * 1000000L};
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = TICK_SIGNAL};
    sigset_t signals;

    event._sigev_un._tid =
        gettid(); /* Older versions of glibc have no public name for this field */
    own.stopping = stopping;
    own.used_ms = 0;
    sigemptyset(&signals);
    sigaddset(&signals, TICK_SIGNAL);
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    own.is_open = sigaction(TICK_SIGNAL, &action, NULL) == 0 &&
                  timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &own.timer) == 0;
    return own.is_open && timer_settime(own.timer, 0, &(struct itimerspec){tick, tick}, NULL) == 0;
}

void time_limit_close(void)
{
    if (own.is_open) {
        timer_delete(own.timer);
    }
    own.is_open = false;
}

void time_limit_begin(uint32_t ms)
{
    PUBLISH(own.until_ms, own.used_ms + ms);
}

bool time_limit_end(void)
{
    PUBLISH(own.until_ms, 0);
    const bool is_over = time_limit_is_over();
    PUBLISH(time_limit_has_expired, false);
    return !is_over;
}

uint64_t time_limit_used_ms(void)
{
    return own.used_ms;
}

bool time_limit_admit(uint64_t ms)
{
    if (own.is_open && own.until_ms != 0 && own.used_ms + ms > own.until_ms) {
        time_limit_has_expired = true;
    }
    return !time_limit_is_over();
}
