/* Turns signals into requests for the main thread. The signals of signals_taken() are blocked in
 * every thread, and the main thread takes them one by one. SIGPIPE and SIGXFSZ are ignored. Once a
 * stop has begun, SIGTERM or SIGINT ends the process at once. crash.h handles SIGQUIT and the
 * signals that report a defect, such as SIGSEGV. */
#include "runtime/signals.h"

#include "runtime/log.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* The signal that signals_reopen() sends to wake the main thread. */
#define REOPEN_SIGNAL SIGUSR2

static atomic_bool reopen_wanted;

static const int taken[] = {SIGTERM, SIGINT,    SIGXCPU, SIGHUP,  SIGUSR1, SIGUSR2,
                            SIGALRM, SIGVTALRM, SIGPROF, SIGPOLL, SIGPWR};

static void signals_taken(sigset_t *ret_signals)
{
    sigemptyset(ret_signals);
    for (size_t i = 0; i < sizeof(taken) / sizeof(taken[0]); i++) {
        sigaddset(ret_signals, taken[i]);
    }
    for (int number = SIGRTMIN; number <= SIGRTMAX; number++) {
        sigaddset(ret_signals, number);
    }
}

void signals_open(void)
{
    sigset_t signals;
    signals_taken(&signals);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    /* Ignore SIGPIPE and SIGXFSZ, so that a write to a closed connection or beyond `ulimit -f` only
     * returns an error. */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
}

static void end_at_once(int number)
{
    _exit(128 + number);
}

static void stop_begin(int number)
{
    log_info("stopping", LOG_TEXT("signal", strsignal(number)));
    sigset_t again;
    sigemptyset(&again);
    sigaddset(&again, SIGTERM);
    sigaddset(&again, SIGINT);
    signal(SIGTERM, end_at_once);
    signal(SIGINT, end_at_once);
    pthread_sigmask(SIG_UNBLOCK, &again, NULL);
}

/* Returns what a signal asks for; SIGNALS_NOTHING if it is ignored. */
static enum signals_request request_of(const siginfo_t *info)
{
    /* SIGXCPU means that the processor time of `ulimit -t` is used up. The kernel repeats it every
     * second. */
    if (info->si_signo == SIGTERM || info->si_signo == SIGINT || info->si_signo == SIGXCPU) {
        stop_begin(info->si_signo);
        return SIGNALS_STOP;
    }
    if (info->si_signo == SIGHUP) {
        return SIGNALS_RELOAD;
    }
    /* Recognise a call of signals_reopen() by its flag, and not by the signal's sender. Another
     * process may send the same signal at the same time, and the kernel then delivers only one of
     * them. */
    if (info->si_signo == REOPEN_SIGNAL && atomic_exchange(&reopen_wanted, false)) {
        return SIGNALS_REOPEN;
    }
    log_info("signal ignored", LOG_TEXT("signal", strsignal(info->si_signo)),
             LOG_I64("from_process", info->si_pid));
    return SIGNALS_NOTHING;
}

enum signals_request signals_wait(int timeout_ms)
{
    const struct timespec timeout = {.tv_sec = timeout_ms / 1000,
                                     .tv_nsec = timeout_ms % 1000 * 1000000L};
    sigset_t signals;
    signals_taken(&signals);
    for (;;) {
        siginfo_t info;
        const int number = sigtimedwait(&signals, &info, timeout_ms < 0 ? NULL : &timeout);
        if (number < 0 && errno == EAGAIN) {
            return SIGNALS_NOTHING;
        }
        const enum signals_request request = number > 0 ? request_of(&info) : SIGNALS_NOTHING;
        if (request != SIGNALS_NOTHING) {
            return request;
        }
    }
}

void signals_reopen(void)
{
    reopen_wanted = true;
    kill(getpid(), REOPEN_SIGNAL);
}
