/* A thread that finds hanging calls into the user's code. It checks each watched thread 20 times a
 * second. It sends them no signals, so that their system calls are not interrupted. */
#include "tierbench/plugin/watchdog.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LIMIT_VARIABLE        "TIERBENCH_POLICY_SECONDS"
#define LIMIT_SECONDS_DEFAULT 5
#define LIMIT_SECONDS_MIN     0.1
#define LIMIT_SECONDS_MAX     1e6

#define NS_PER_SECOND 1000000000L
#define TICK_NS       50000000L
/* A call into the user's code may sleep for this many times its CPU time limit, `limit_seconds`.
 * Even correct code may sleep for a while, because malloc() waits for locks that slow threads hold.
 */
#define SLEEP_FACTOR 4

static double limit_seconds;

static struct watchdog {
    pthread_mutex_t membership; /* Held to add or remove a thread; taken before `lock` */
    pthread_t thread;           /* The watchdog; runs while `threads` is not empty */
    pthread_mutex_t lock;       /* Guards `threads` */
    pthread_cond_t emptied;
    struct watchdog_thread *threads;
} watchdog = {.membership = PTHREAD_MUTEX_INITIALIZER,
              .lock = PTHREAD_MUTEX_INITIALIZER,
              .emptied = PTHREAD_COND_INITIALIZER};

bool watchdog_limit_read(void)
{
    const char *text = getenv(LIMIT_VARIABLE);
    char *end = NULL;

    if (text == NULL || text[0] == '\0') {
        limit_seconds = LIMIT_SECONDS_DEFAULT;
        return true;
    }
    double seconds = strtod(text, &end);
    if (*end != '\0' || !(seconds >= LIMIT_SECONDS_MIN && seconds <= LIMIT_SECONDS_MAX)) {
        fprintf(stderr, "tierbench: " LIMIT_VARIABLE " must be a number from %.1f to %.0f\n",
                LIMIT_SECONDS_MIN, LIMIT_SECONDS_MAX);
        return false;
    }
    limit_seconds = seconds;
    return true;
}

static bool is_asleep(pid_t id)
{
    char path[64], status[128] = "";

    snprintf(path, sizeof(path), "/proc/self/task/%d/stat", (int)id);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    ssize_t n = read(descriptor, status, sizeof(status) - 1);
    close(descriptor);
    const char *name_end = n > 0 ? strrchr(status, ')') : NULL;
    return name_end != NULL && strncmp(name_end, ") S", 3) == 0;
}

static double clock_seconds(clockid_t clock)
{
    struct timespec now = {0};

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / NS_PER_SECOND;
}

/* Ends the process if the thread's current call has computed or slept for too long. */
static void check_for_hang(struct watchdog_thread *thread)
{
    uint64_t call = atomic_load(&thread->calls->n);
    double seconds = clock_seconds(thread->clock);
    const struct watch_site *site = atomic_load(&thread->calls->site);

    if (site == NULL || call != thread->call || call != atomic_load(&thread->calls->n)) {
        thread->call = call;
        thread->seen_seconds = seconds;
        thread->slept_seconds = 0;
        return;
    }
    if (seconds - thread->seen_seconds >= limit_seconds) {
        watch_fail(site,
                   "has not returned after %g s of processor time: an endless loop? "
                   "(" LIMIT_VARIABLE " sets the limit)",
                   limit_seconds);
    }
    /* Sleep is measured in the watchdog's ticks, not by a clock, so that it does not grow while the
     * process is stopped. */
    if (is_asleep(thread->id)) {
        thread->slept_seconds += (double)TICK_NS / NS_PER_SECOND;
    }
    if (thread->slept_seconds >= SLEEP_FACTOR * limit_seconds) {
        watch_fail(site, "has not returned after %g s asleep; a policy must not wait for anything",
                   SLEEP_FACTOR * limit_seconds);
    }
}

/* Sleeps for TICK_NS. Returns false as soon as no watched thread is left. The caller holds the
 * lock. */
static bool tick(void)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (until.tv_nsec + TICK_NS) / NS_PER_SECOND;
    until.tv_nsec = (until.tv_nsec + TICK_NS) % NS_PER_SECOND;
    while (watchdog.threads != NULL && pthread_cond_clockwait(&watchdog.emptied, &watchdog.lock,
                                                              CLOCK_MONOTONIC, &until) == 0) {
    }
    return watchdog.threads != NULL;
}

static void *watchdog_run(void *argument)
{
    pthread_setname_np(pthread_self(), "policy watchdog");
    pthread_mutex_lock(&watchdog.lock);
    while (tick()) {
        for (struct watchdog_thread *each = watchdog.threads; each != NULL; each = each->next) {
            check_for_hang(each);
        }
    }
    pthread_mutex_unlock(&watchdog.lock);
    return argument;
}

/* Starts the watchdog thread with all signals blocked, because the main thread may be waiting for
 * them. */
static bool watchdog_start(void)
{
    sigset_t all, before;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&watchdog.thread, NULL, watchdog_run, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error == 0;
}

bool watchdog_add(struct watchdog_thread *thread, struct watch_calls *calls)
{
    *thread = (struct watchdog_thread){.calls = calls, .id = gettid()};
    if (pthread_getcpuclockid(pthread_self(), &thread->clock) != 0) {
        return false;
    }
    pthread_mutex_lock(&watchdog.membership);
    pthread_mutex_lock(&watchdog.lock);
    bool runs = watchdog.threads != NULL || watchdog_start();
    if (runs) {
        thread->next = watchdog.threads;
        watchdog.threads = thread;
    }
    pthread_mutex_unlock(&watchdog.lock);
    pthread_mutex_unlock(&watchdog.membership);
    return runs;
}

void watchdog_remove(struct watchdog_thread *thread)
{
    pthread_mutex_lock(&watchdog.membership);
    pthread_mutex_lock(&watchdog.lock);
    struct watchdog_thread **link = &watchdog.threads;
    while (*link != thread) {
        link = &(*link)->next;
    }
    *link = thread->next;
    bool was_last = watchdog.threads == NULL;
    pthread_mutex_unlock(&watchdog.lock);
    if (was_last) {
        pthread_cond_signal(&watchdog.emptied);
        pthread_join(watchdog.thread, NULL);
    }
    pthread_mutex_unlock(&watchdog.membership);
}

void watchdog_forget(void)
{
    watchdog = (struct watchdog){.membership = PTHREAD_MUTEX_INITIALIZER,
                                 .lock = PTHREAD_MUTEX_INITIALIZER,
                                 .emptied = PTHREAD_COND_INITIALIZER};
}
