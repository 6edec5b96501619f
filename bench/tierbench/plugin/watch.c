/* Detects calls into the user's code that do not return. Signal handlers catch crashes, on an
 * alternate stack. An atexit() handler catches exit(), and the destructor of a pthread key catches
 * the end of a thread. watchdog.c finds the calls that hang. */
#include "tierbench/plugin/watch.h"

#include "tierbench/plugin/watchdog.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SIGNAL_STACK_BYTES ((size_t)128 << 10)
/* A fault this near to the end of the stack counts as an overflow. */
#define OVERFLOW_BYTES ((uintptr_t)1 << 20)
#define SUSPECTS_MAX   16

thread_local struct watch_calls watch_calls;

static thread_local struct {
    struct watchdog_thread watched;
    void *signal_stack;  /* Allocated here; NULL if the thread had a signal stack already */
    uintptr_t stack_end; /* Lowest address of the thread's stack; 0: unknown */
} self;

static const struct {
    int number;
    const char *text;
} crashes[] = {
    {SIGSEGV, "crashed with SIGSEGV (bad pointer)"},
    {SIGBUS, "crashed with SIGBUS (bad address, or a file that is cut short)"},
    {SIGFPE, "crashed with SIGFPE (division by zero)"},
    {SIGILL, "crashed with SIGILL (illegal instruction)"},
    {SIGTRAP, "crashed with SIGTRAP (trap)"},
    {SIGABRT, "crashed with SIGABRT (abort, failed assertion or uncaught exception)"},
};
#define N_CRASHES (sizeof(crashes) / sizeof(crashes[0]))

static struct sigaction actions_before[N_CRASHES];
static pthread_key_t thread_key;
static _Atomic(const char *) suspects[SUSPECTS_MAX];

void watch_suspect(const char *subject)
{
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        const char *there = NULL;
        if (atomic_compare_exchange_strong(&suspects[i], &there, subject) || there == subject) {
            return;
        }
    }
}

[[noreturn]] static void end_with_suspects(const char *crash)
{
    const char *texts[2 * SUSPECTS_MAX + 3] = {0};
    size_t n = 0;

    for (size_t i = 0; i < SUSPECTS_MAX && atomic_load(&suspects[i]) != NULL; i++) {
        texts[n++] = i == 0 ? "" : ", or ";
        texts[n++] = atomic_load(&suspects[i]);
    }
    texts[n++] = ": may have damaged memory; outside of the policy's functions, tierbench ";
    texts[n] = crash;
    watch_end_with(texts);
}

/* ---- Handlers for crashes, exit() and the end of a thread ---- */

static bool is_overflow(int number, const siginfo_t *info)
{
    uintptr_t address = (uintptr_t)info->si_addr;

    return number == SIGSEGV && self.stack_end > OVERFLOW_BYTES &&
           address > self.stack_end - OVERFLOW_BYTES && address < self.stack_end + OVERFLOW_BYTES;
}

static void on_crash(int number, siginfo_t *info, void *context)
{
    const struct watch_site *site = atomic_load(&watch_calls.site);
    bool is_sent = info->si_code <= 0;
    size_t i = 0;

    (void)context;
    while (i + 1 < N_CRASHES && crashes[i].number != number) {
        i++;
    }
    if (!is_sent || info->si_pid == getpid()) {
        if (site != NULL) {
            watch_end_at(site, is_overflow(number, info) ? "crashed with SIGSEGV (stack overflow)"
                                                         : crashes[i].text);
        }
        if (atomic_load(&suspects[0]) != NULL) {
            end_with_suspects(crashes[i].text);
        }
    }
    /* The user's code did not cause the signal, so restore the previous handler. A faulting
     * instruction runs again and triggers that handler. Other signals must be raised again. */
    sigaction(number, &actions_before[i], NULL);
    if (is_sent || number == SIGTRAP) {
        raise(number);
    }
}

static void on_exit_called(void)
{
    const struct watch_site *site = atomic_load(&watch_calls.site);

    if (site != NULL) {
        watch_end_at(site, "called exit(); it must return");
    }
}

static void on_thread_exit(void *value)
{
    const struct watch_site *site = atomic_load(&watch_calls.site);

    (void)value;
    if (site != NULL) {
        watch_end_at(site, "ended its thread; it must return");
    }
    watch_thread_end();
}

/* ---- Starting and ending the monitoring of a thread ---- */

static uintptr_t stack_end_find(void)
{
    pthread_attr_t attributes;
    void *lowest = NULL;
    size_t size = 0;

    if (pthread_getattr_np(pthread_self(), &attributes) == 0) {
        pthread_attr_getstack(&attributes, &lowest, &size);
        pthread_attr_destroy(&attributes);
    }
    return (uintptr_t)lowest;
}

static bool signal_stack_open(void)
{
    stack_t stack;

    if (sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE) == 0) {
        return true;
    }
    self.signal_stack = malloc(SIGNAL_STACK_BYTES);
    stack = (stack_t){.ss_sp = self.signal_stack, .ss_size = SIGNAL_STACK_BYTES};
    return self.signal_stack != NULL && sigaltstack(&stack, NULL) == 0;
}

void watch_thread_begin(const struct watch_site *site)
{
    sigset_t signals;

    /* Unblock the crash signals. A fault whose signal is blocked kills the process without a
     * message. */
    sigemptyset(&signals);
    for (size_t i = 0; i < N_CRASHES; i++) {
        sigaddset(&signals, crashes[i].number);
    }
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    self.stack_end = stack_end_find();
    if (!signal_stack_open() || pthread_setspecific(thread_key, &self) != 0 ||
        !watchdog_add(&self.watched, &watch_calls)) {
        watch_end_at(site, "cannot be watched: tierbench is out of memory or threads");
    }
}

void watch_thread_end(void)
{
    if (atomic_load(&watch_calls.n) == 0) {
        return;
    }
    watchdog_remove(&self.watched);
    atomic_store(&watch_calls.n, 0);
    if (self.signal_stack != NULL) {
        sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
        free(self.signal_stack);
        self.signal_stack = NULL;
    }
}

/* Resets the state in a forked child, which has no watchdog thread. The next watched call starts
 * that thread. */
static void on_fork_in_child(void)
{
    watchdog_forget();
    atomic_store(&watch_calls.n, 0);
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        atomic_store(&suspects[i], NULL);
    }
}

bool watch_install(void)
{
    static bool installed;

    if (installed) {
        return true;
    }
    if (!watchdog_limit_read()) {
        return false;
    }
    if (pthread_key_create(&thread_key, on_thread_exit) != 0 ||
        pthread_atfork(NULL, NULL, on_fork_in_child) != 0 || atexit(on_exit_called) != 0 ||
        at_quick_exit(on_exit_called) != 0) {
        fprintf(stderr, "tierbench: out of memory\n");
        return false;
    }
    struct sigaction action = {.sa_sigaction = on_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < N_CRASHES; i++) {
        sigaction(crashes[i].number, &action, &actions_before[i]);
    }
    installed = true;
    return true;
}
