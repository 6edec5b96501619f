/* Ends the process if a placement policy hangs (policy_guard.h).
 *
 * 1. Each thread counts, in a variable of its own, how often it has entered and left the policy. A
 *    call takes no lock and reads no clock.
 * 2. The guard's thread looks at these counts. It charges a thread for its time while all looks find
 *    it in the policy. Each call that has returned takes CALL_US off the charge, so any number of
 *    quick calls is no hang.
 * 3. At a charge of HANG_MS the guard logs the library's path, and ends the process.
 *
 * Only the policy's own time counts: a thread computes in it, or all threads in it sleep. So nothing
 * is charged while a thread waits for a processor or a disk, or is stopped by a signal or a debugger.
 * Neither is a thread charged that sleeps on a lock of such a thread.
 */
#include "core/storage/policy_guard.h"

#include "base/file.h"
#include "base/number.h"
#include "base/thread.h"
#include "runtime/service.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LOOK_MS 100
#define HANG_MS 2000
#define CALL_US 1000

/* A thread that has asked for a rank. */
struct caller {
    /* Only the thread itself writes these fields. */
    _Atomic uint64_t
        crossings; /* Entries into the policy plus returns from it: odd during a call */
    bool is_listed;

    /* The lock of the guard's thread protects these fields. */
    pid_t id;
    clockid_t clock; /* Counts the thread's processor time */
    struct caller *next;
    uint64_t computed_us; /* The value of `clock` at the last look */
    uint64_t n_returns;   /* The calls that had returned at the last look */
    uint64_t charged_us;
};

static struct {
    struct tiers_rule own, guarded;
    char complaint[1024]; /* The reason that is logged after a hang */
    struct thread thread;
    struct caller *callers;
    pthread_key_t caller_key; /* Its destructor takes an ending thread off the list */
} guard;

static thread_local struct caller self;

/* ---- On the threads that ask for ranks ---- */

static void crossing_count(void)
{
    const uint64_t before = atomic_load_explicit(&self.crossings, memory_order_relaxed);

    atomic_store_explicit(&self.crossings, before + 1, memory_order_relaxed);
}

/* Puts the calling thread on the list. If memory is short, the next call tries again. */
static void caller_add(void)
{
    if (pthread_setspecific(guard.caller_key, &self) != 0) {
        return;
    }
    thread_lock(&guard.thread);
    self.id = gettid();
    pthread_getcpuclockid(pthread_self(), &self.clock);
    self.next = guard.callers;
    guard.callers = &self;
    thread_unlock(&guard.thread);
    self.is_listed = true;
}

static void caller_remove(void *context)
{
    struct caller *caller = context;

    thread_lock(&guard.thread);
    struct caller **link = &guard.callers;
    while (*link != caller) {
        link = &(*link)->next;
    }
    *link = caller->next;
    thread_unlock(&guard.thread);
}

static unsigned guarded_rank(const struct tiers_key_use *use)
{
    if (!self.is_listed) {
        caller_add();
    }
    crossing_count();
    const unsigned rank = guard.own.rank(use);
    crossing_count();
    return rank;
}

/* ---- On the guard's thread ---- */

static bool is_in_call(uint64_t crossings)
{
    return crossings % 2 != 0;
}

/* Returns whether a thread sleeps, or waits for a lock or for input. Returns false if it runs, is
 * stopped, or waits for a processor or a disk, and also if /proc cannot be read. */
static bool is_asleep(pid_t id)
{
    char path[64], status[128];

    snprintf(path, sizeof(path), "/proc/self/task/%d/stat", (int)id);
    if (file_load(AT_FDCWD, path, status, sizeof(status)) < 0) {
        return false;
    }
    const char *name_end = strrchr(status, ')');
    return name_end != NULL && strncmp(name_end, ") S", 3) == 0;
}

/* Returns whether each thread that is in the policy sleeps. */
static bool callers_sleep(void)
{
    for (struct caller *caller = guard.callers; caller != NULL; caller = caller->next) {
        if (is_in_call(atomic_load(&caller->crossings)) && !is_asleep(caller->id)) {
            return false;
        }
    }
    return true;
}

/* Updates `charged_us`. A look adds at most LOOK_MS, however late it comes. */
static void caller_charge(struct caller *caller, bool all_sleep)
{
    const uint64_t look_us = LOOK_MS * UINT64_C(1000);
    struct timespec time = {0};

    clock_gettime(caller->clock, &time);
    const uint64_t computed_us = (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
    const uint64_t crossings = atomic_load(&caller->crossings), n_returns = crossings / 2;

    if (is_in_call(crossings)) {
        const uint64_t allowed_us = (n_returns - caller->n_returns) * CALL_US;
        caller->charged_us +=
            all_sleep ? look_us : number_min(computed_us - caller->computed_us, look_us);
        caller->charged_us -= number_min(allowed_us, caller->charged_us);
    } else {
        caller->charged_us = 0;
    }
    caller->computed_us = computed_us;
    caller->n_returns = n_returns;
}

/* Returns whether a thread's charge has reached HANG_MS. */
static bool callers_look(void)
{
    bool hangs = false;

    thread_lock(&guard.thread);
    const bool all_sleep = callers_sleep();
    for (struct caller *caller = guard.callers; caller != NULL; caller = caller->next) {
        caller_charge(caller, all_sleep);
        hangs |= caller->charged_us / 1000 >= HANG_MS;
    }
    thread_unlock(&guard.thread);
    return hangs;
}

static void guard_run(void *)
{
    while (thread_pause(&guard.thread, LOOK_MS)) {
        if (callers_look()) {
            service_fail("placement", guard.complaint);
        }
    }
}

/* ---- Starting and stopping ---- */

const struct tiers_rule *policy_guard_start(const struct tiers_rule *rule, const char *library)
{
    guard.own = guard.guarded = *rule;
    guard.guarded.rank = guarded_rank;
    snprintf(guard.complaint, sizeof(guard.complaint),
             "the library %.512s hangs: rank of its policy %.64s has held a thread for %d s. A "
             "restart loads it again, so mend the library or remove the setting placement, on "
             "every node that has it",
             library, rule->name, HANG_MS / 1000);

    const int error = pthread_key_create(&guard.caller_key, caller_remove);
    if (error != 0) {
        errno = error;
        return NULL;
    }
    guard.thread.blocks_signals = true;
    if (thread_start(&guard.thread, "policy-guard", guard_run, NULL) != 0) {
        return NULL;
    }
    return &guard.guarded;
}

void policy_guard_stop(void)
{
    if (guard.thread.started) {
        thread_stop(&guard.thread);
    }
}
