/* Ends the calls of a placement policy that hangs (policy_guard.h).
 *
 * 1. Each thread notes in a variable of its own whether it is in a call. A call takes no lock and
 *    reads no clock.
 * 2. The guard's thread looks at these notes. The policy hangs if all looks find a thread in it,
 *    while that thread computes or sleeps for HANG_MS. It may be one call or many. Time does not
 *    count while the thread waits for a processor or a disk, or while the process is stopped.
 * 3. From then on no new call reaches the policy. Each thread that is still in it gets signals,
 *    until the handler jumps back to where the call began.
 *
 * The jump skips only the policy's frames, so the engine releases its locks as usual. But a jump
 * out of malloc or printf could leave their lock held, or the heap damaged. So the handler jumps
 * only if the signal has interrupted one of these:
 * - the policy's own code;
 * - a sleep, such as usleep or poll, which malloc and printf never do;
 * - a wait for a lock, once WAITS_MAX signals in a row have found it. The lock may be the policy's,
 *   and never become free because another thread has jumped. malloc's waits are far shorter.
 * A thread that computes, reads or writes in another library stays there until it returns.
 */
#include "core/storage/policy_guard.h"

#include "base/file.h"
#include "base/number.h"
#include "base/thread.h"
#include "runtime/log.h"

#include <errno.h>
#include <link.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

#define LOOK_MS 100
#define HANG_MS 2000
/* This signal has no other use here, does not queue up, and debuggers pass it on. */
#define ESCAPE_SIGNAL SIGWINCH
#define SIGNAL_NS     100000
#define WAITS_MAX     5000

/* A thread that has asked for a rank. */
struct caller {
    /* Only the thread itself and its signal handler write these fields. */
    atomic_bool is_in_call;
    sigjmp_buf escape;
    bool is_listed;
    unsigned waits; /* Signals in a row that have found the thread waiting for a lock */

    /* The lock of the guard's thread protects these fields. */
    pid_t id;
    clockid_t clock; /* Counts the thread's processor time */
    timer_t timer;
    bool has_timer;
    struct caller *next;
    uint64_t computed_us; /* The value of `clock` at the last look */
    uint64_t spent_us;    /* Time in the policy since a look last found the thread outside of it */
};

static struct {
    struct tiers_rule own, guarded;
    const struct tiers_rule *substitute;
    uintptr_t code_begin, code_end; /* The segment of the library that has `rank` */
    atomic_bool has_hung;
    struct thread thread;
    struct caller *callers;
    pthread_key_t caller_key; /* Its destructor takes an ending thread off the list */
} guard;

static thread_local struct caller self;

/* ---- On the threads that ask for ranks ---- */

static void call_note(bool is_in_call)
{
    atomic_signal_fence(memory_order_seq_cst);
    atomic_store_explicit(&self.is_in_call, is_in_call, memory_order_relaxed);
    atomic_signal_fence(memory_order_seq_cst);
}

/* Puts the calling thread on the list. If memory is short, the next call tries again. */
static void caller_add(void)
{
    if (pthread_setspecific(guard.caller_key, &self) != 0) {
        return;
    }
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, ESCAPE_SIGNAL);
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);

    thread_lock(&guard.thread);
    self.id = gettid();
    pthread_getcpuclockid(pthread_self(), &self.clock);
    self.next = guard.callers;
    guard.callers = &self;
    thread_unlock(&guard.thread);
    self.is_listed = true;
}

static void signals_stop(struct caller *caller)
{
    if (caller->has_timer) {
        timer_delete(caller->timer);
        caller->has_timer = false;
    }
}

static void caller_remove(void *context)
{
    struct caller *caller = context;

    thread_lock(&guard.thread);
    signals_stop(caller);
    struct caller **link = &guard.callers;
    while (*link != caller) {
        link = &(*link)->next;
    }
    *link = caller->next;
    thread_unlock(&guard.thread);
}

static unsigned guarded_rank(const struct tiers_key_use *use)
{
    if (atomic_load_explicit(&guard.has_hung, memory_order_relaxed)) {
        return guard.substitute->rank(use);
    }
    if (!self.is_listed) {
        caller_add();
    }
    if (sigsetjmp(self.escape, 0) != 0) {
        call_note(false);
        return guard.substitute->rank(use);
    }
    call_note(true);
    const unsigned rank = guard.own.rank(use);
    call_note(false);
    return rank;
}

/* What a thread was doing when a signal interrupted it. */
struct interruption {
    uintptr_t address;   /* The next instruction */
    bool was_asleep;     /* A system call has just ended with EINTR */
    bool waits_for_lock; /* The system call futex is about to be repeated, because of SA_RESTART */
};

#if defined(__x86_64__) || defined(__aarch64__)
static struct interruption interruption_of(const mcontext_t *registers)
{
#if defined(__x86_64__)
    static const uint8_t system_call[] = {0x0f, 0x05};
    const uintptr_t address = (uintptr_t)registers->gregs[REG_RIP];
    const long result = registers->gregs[REG_RAX], call = result;
#else
    static const uint8_t system_call[] = {0x01, 0x00, 0x00, 0xd4};
    const uintptr_t address = registers->pc;
    const long result = (long)registers->regs[0], call = (long)registers->regs[8];
#endif
    const uint8_t *code = (const uint8_t *)address;
    const size_t n_bytes = sizeof(system_call);

    return (struct interruption){
        .address = address,
        .was_asleep = result == -EINTR && memcmp(code - n_bytes, system_call, n_bytes) == 0,
        .waits_for_lock = call == SYS_futex && memcmp(code, system_call, n_bytes) == 0};
}
#else
/* On other processors no jump is known to be safe. */
static struct interruption interruption_of(const mcontext_t *registers)
{
    (void)registers;
    return (struct interruption){0};
}
#endif

static bool may_jump(struct interruption at)
{
    const bool is_own_code = at.address >= guard.code_begin && at.address < guard.code_end;

    self.waits = at.waits_for_lock ? self.waits + 1 : 0;
    return is_own_code || at.was_asleep || self.waits >= WAITS_MAX;
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    (void)number;
    (void)info;
    if (!atomic_load(&guard.has_hung) || !atomic_load(&self.is_in_call)) {
        return;
    }
    /* The jump leaves the signal blocked. That does no harm: the thread never calls the policy
     * again. */
    if (may_jump(interruption_of(&((const ucontext_t *)context)->uc_mcontext))) {
        siglongjmp(self.escape, 1);
    }
}

/* ---- On the guard's thread ---- */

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

/* Updates `spent_us`. A look adds at most LOOK_MS, however late it comes. */
static void caller_look(struct caller *caller)
{
    const uint64_t look_us = LOOK_MS * UINT64_C(1000), before_us = caller->computed_us;
    struct timespec computed = {0};

    clock_gettime(caller->clock, &computed);
    caller->computed_us = (uint64_t)computed.tv_sec * 1000000 + (uint64_t)computed.tv_nsec / 1000;
    if (!atomic_load(&caller->is_in_call)) {
        caller->spent_us = 0;
    } else if (is_asleep(caller->id)) {
        caller->spent_us += look_us;
    } else {
        caller->spent_us += number_least(caller->computed_us - before_us, look_us);
    }
}

/* Returns whether a thread has spent HANG_MS on end in the policy. */
static bool callers_look(void)
{
    bool hangs = false;

    thread_lock(&guard.thread);
    for (struct caller *caller = guard.callers; caller != NULL; caller = caller->next) {
        caller_look(caller);
        hangs |= caller->spent_us / 1000 >= HANG_MS;
    }
    thread_unlock(&guard.thread);
    return hangs;
}

/* Starts the signals for a thread. A timer sends them, so they keep their rate on a busy machine.
 * After a failure the next look tries again. */
static void signals_start(struct caller *caller)
{
    static const struct itimerspec period = {.it_interval.tv_nsec = SIGNAL_NS,
                                             .it_value.tv_nsec = SIGNAL_NS};
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = ESCAPE_SIGNAL};

    event._sigev_un._tid = caller->id;
    caller->has_timer = timer_create(CLOCK_MONOTONIC, &event, &caller->timer) == 0;
    if (caller->has_timer) {
        timer_settime(caller->timer, 0, &period, NULL);
    }
}

/* Has signals sent to exactly those threads that are in the policy. */
static void callers_signal(void)
{
    thread_lock(&guard.thread);
    for (struct caller *caller = guard.callers; caller != NULL; caller = caller->next) {
        if (!atomic_load(&caller->is_in_call)) {
            signals_stop(caller);
        } else if (!caller->has_timer) {
            signals_start(caller);
        }
    }
    thread_unlock(&guard.thread);
}

static void guard_run(void *context)
{
    (void)context;
    while (!callers_look()) {
        if (!thread_pause(&guard.thread, LOOK_MS)) {
            return;
        }
    }
    atomic_store(&guard.has_hung, true);
    log_error("the placement policy hangs; the default ranks replace it until a restart",
              LOG_TEXT("policy", guard.own.name));
    /* Keep looking, because a thread may have been just about to enter the policy. */
    do {
        callers_signal();
    } while (thread_pause(&guard.thread, LOOK_MS));
}

/* ---- Starting and stopping ---- */

/* Callback of dl_iterate_phdr: remembers the segment that has the policy's `rank`. */
static int code_find(struct dl_phdr_info *object, size_t size, void *context)
{
    const uintptr_t rank = (uintptr_t)guard.own.rank;

    (void)size;
    (void)context;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        const uintptr_t begin = object->dlpi_addr + segment->p_vaddr;
        if (segment->p_type == PT_LOAD && rank >= begin && rank - begin < segment->p_memsz) {
            guard.code_begin = begin;
            guard.code_end = begin + segment->p_memsz;
            return 1;
        }
    }
    return 0;
}

const struct tiers_rule *policy_guard_start(const struct tiers_rule *rule)
{
    guard.own = guard.guarded = *rule;
    guard.guarded.rank = guarded_rank;
    guard.substitute = tiers_rule_find(POLICY_GUARD_SUBSTITUTE);
    dl_iterate_phdr(code_find, NULL);

    const int error = pthread_key_create(&guard.caller_key, caller_remove);
    if (error != 0) {
        errno = error;
        return NULL;
    }
    const struct sigaction action = {.sa_sigaction = on_signal,
                                     .sa_flags = SA_SIGINFO | SA_RESTART};
    if (sigaction(ESCAPE_SIGNAL, &action, NULL) != 0) {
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

const char *policy_guard_hung_name(void)
{
    return atomic_load(&guard.has_hung) ? guard.own.name : NULL;
}
