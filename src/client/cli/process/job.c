/* Runs the command of `tierkv lock`, and ends it before the lock's lease can expire. The command
 * and all its descendants are the job. Three processes take part:
 *
 * - tierkv renews the lock, and stores deadlines in shared memory;
 * - its child, the guard, enforces the deadlines with SIGTERM and SIGKILL, even if tierkv hangs or
 *   dies;
 * - the guard's child executes the command.
 *
 * If the guard is killed, tierkv kills the job. In addition a pipe, the tripwire, can make the
 * kernel kill the command's process group:
 *
 * - Without a terminal, the command has a group of its own. The tripwire fires when the guard is
 *   killed.
 * - With a terminal, the command shares tierkv's group. The tripwire is armed only if tierkv leads
 *   that group, and fires only when both tierkv and the guard are dead.
 *
 * The guard blocks all signals and takes them one by one. It prints nothing while the command runs,
 * since printing may block.
 */
#include "client/cli/process/job.h"

#include "base/file.h"
#include "base/number.h"
#include "client/cli/cli.h"
#include "client/cli/process/descendants.h"
#include "client/cli/process/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Tells the guard that the deadlines have changed, or that tierkv has died. */
#define SIGNAL_LOOK SIGALRM
/* Longest single sleep. The timeout of sigtimedwait() does not advance while the machine is
 * suspended, so the clock must be read again regularly. */
#define SLEEP_MS_MAX 1000
/* As in a shell, death by a signal gives this exit status plus the signal's number. */
#define SIGNAL_STATUS 128

/* Memory that tierkv and the guard process share. */
struct job_shared {
    _Atomic uint64_t term_ms, kill_ms;
    atomic_bool is_overdue;
};

static const int signals_passed[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
#define SIGNALS_PASSED_N (sizeof(signals_passed) / sizeof(signals_passed[0]))

static int code_of(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : SIGNAL_STATUS + WTERMSIG(status);
}

int job_signal_wait(const sigset_t *signals, uint64_t until_ms)
{
    const uint64_t now_ms = cli_now_ms(JOB_CLOCK);
    const uint64_t ms = until_ms > now_ms ? number_min(until_ms - now_ms, SLEEP_MS_MAX) : 0;
    const struct timespec timeout = {.tv_sec = (time_t)(ms / 1000),
                                     .tv_nsec = (long)(ms % 1000 * 1000000)};
    return sigtimedwait(signals, NULL, &timeout);
}

/* ---- Executing the command in the guard's child ---- */

[[noreturn]] static void command_execute(char **arguments, const sigset_t *mask, pid_t guard)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != guard) {
        _exit(CLI_FAILED);
    }
    sigprocmask(SIG_SETMASK, mask, NULL);
    descriptors_seal();
    execvp(arguments[0], arguments);
    const int error = errno;
    fprintf(stderr, "tierkv: %s: %s\n", arguments[0], strerror(error));
    _exit(error == ENOENT ? 127 : 126);
}

/* ---- The guard process: forwarding signals and enforcing the deadlines ---- */

struct guard {
    struct job_shared *shared;
    pid_t parent, command;
    int tripwire[2];
    bool shares_group; /* The command stays in tierkv's process group */
    uint64_t grace_ms;
    uint64_t kill_ms;    /* When to send SIGKILL; UINT64_MAX until guard_terminate() */
    int code;            /* The command's exit status; -1 while it runs */
    bool is_interrupted; /* A signal has asked the job to end */
    bool has_term;       /* A SIGTERM was already forwarded to the command */
};

/* Arms the tripwire pipe: when the last process that holds an end closes it or dies, the kernel
 * sends SIGKILL to the process group `group`. A `group` of 0 disarms the pipe. */
static void tripwire_set(const int ends[2], pid_t group)
{
    for (size_t i = 0; i < 2; i++) {
        fcntl(ends[i], F_SETSIG, SIGKILL);
        fcntl(ends[i], F_SETOWN, -group);
        fcntl(ends[i], F_SETFL, O_ASYNC);
    }
}

/* Reaps all children that have ended, and records the command's exit status. Returns whether
 * children are still running. */
static bool guard_reap(struct guard *guard)
{
    int status;
    pid_t ended;
    while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
        if (ended == guard->command && guard->code < 0) {
            guard->code = code_of(status);
            /* Infer an interruption from the exit status, because Ctrl-C reaches the command
             * without passing through the guard. If the command is a shell, it reports a signal as
             * 128 plus the signal's number. */
            guard->is_interrupted |=
                WIFSIGNALED(status) ||
                (guard->code > SIGNAL_STATUS && guard->code <= SIGNAL_STATUS + SIGTERM);
        }
    }
    return ended == 0;
}

/* Sends a signal to the command's process group. If the command shares tierkv's group, sends it to
 * all descendants instead, because that group may have other members, such as a pager. */
static void guard_signal(const struct guard *guard, int number)
{
    if (!guard->shares_group) {
        kill(-guard->command, number);
    } else if (descendants_signal(number, 0) == 0 && guard->code < 0) {
        kill(guard->command, number);
    }
}

static void guard_pass(struct guard *guard, int number)
{
    for (size_t i = 0; i < SIGNALS_PASSED_N; i++) {
        if (number == signals_passed[i]) {
            guard_signal(guard, number);
            guard->is_interrupted |= number != SIGUSR1 && number != SIGUSR2;
            guard->has_term |= number == SIGTERM;
        }
    }
}

/* Asks all processes of the job to end, and starts the grace period before SIGKILL. The command
 * gets no second SIGTERM, because many programs would then skip their clean-up. */
static void guard_terminate(struct guard *guard, uint64_t now_ms)
{
    guard->kill_ms = now_ms + guard->grace_ms;
    if (!guard->has_term) {
        guard_signal(guard, SIGTERM);
    }
    guard_signal(guard, SIGCONT);
    if (!guard->shares_group) {
        descendants_signal(SIGTERM, guard->command);
    }
}

/* The guard's main loop. Forwards signals until the command ends by itself. If a deadline passes,
 * tierkv dies or the command is interrupted, ends all processes of the job and waits for them. */
static void guard_watch(struct guard *guard)
{
    struct job_shared *shared = guard->shared;
    sigset_t all;
    sigfillset(&all);
    while (guard_reap(guard)) {
        const uint64_t now_ms = cli_now_ms(JOB_CLOCK);
        if (now_ms >= shared->term_ms) {
            shared->is_overdue = true;
        }
        const bool must_end = shared->is_overdue || getppid() != guard->parent ||
                              (guard->code >= 0 && guard->is_interrupted);
        if (!must_end && guard->code >= 0) {
            return;
        }
        if (must_end && guard->kill_ms == UINT64_MAX) {
            guard_terminate(guard, now_ms);
        }
        const uint64_t next_ms =
            must_end ? number_min(guard->kill_ms, shared->kill_ms) : shared->term_ms;
        if (must_end && now_ms >= next_ms) {
            guard_signal(guard, SIGKILL);
            descendants_signal(SIGKILL, 0);
        }
        /* Wait for a signal or the next deadline. descendants_signal() may have missed a newly
         * forked process. The SIGCHLD for its parent then causes another round, which finds it. */
        guard_pass(guard, job_signal_wait(&all, next_ms > now_ms ? next_ms : UINT64_MAX));
    }
}

/* The body of the guard process: forks the command, watches it, and exits with the command's exit
 * status. */
[[noreturn]] static void guard_run(struct guard *guard, char **arguments, const sigset_t *mask)
{
    prctl(PR_SET_NAME, "lock-guard");
    prctl(PR_SET_PDEATHSIG, SIGNAL_LOOK);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (cli_now_ms(JOB_CLOCK) >= guard->shared->term_ms) {
        guard->shared->is_overdue = true;
        _exit(CLI_UNAVAILABLE);
    }
    const pid_t self = getpid();
    guard->command = fork();
    if (guard->command < 0) {
        fprintf(stderr, "tierkv: %s\n", strerror(errno));
        _exit(CLI_FAILED);
    }
    if (guard->command == 0) {
        if (!guard->shares_group) {
            setpgid(0, 0);
            tripwire_set(guard->tripwire, getpid());
        } else if (getpgrp() == guard->parent) {
            /* Arm the tripwire for a shared process group only if tierkv leads the group. Otherwise
             * the group belongs to another program, such as a calling script. */
            tripwire_set(guard->tripwire, guard->parent);
        }
        command_execute(arguments, mask, self);
    }
    if (!guard->shares_group) {
        setpgid(guard->command, guard->command);
    }
    /* Move the guard to a session of its own, so that a signal to tierkv's process group misses it.
     * (Its own process name, set above, does the same for a signal sent by name.) The guard also
     * stays out of the shell's job control, so the kernel can still recognise an orphaned process
     * group. */
    setsid();
    guard_watch(guard);
    tripwire_set(guard->tripwire, 0);
    _exit(guard->code);
}

/* ---- The tierkv process: starting the guard and waiting for it ---- */

/* The only state that the signal handler may use: the guard's process id, and whether Ctrl-C was
 * typed. */
static volatile sig_atomic_t signal_target, has_control_c;

static void signal_pass(int number, siginfo_t *info, void *)
{
    const int error = errno;
    /* Do not forward a signal that was typed at the terminal: the command has received it too. */
    if (info->si_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT)) {
        has_control_c = number == SIGINT;
    } else if (signal_target > 0) {
        kill(signal_target, number);
    }
    errno = error;
}

static bool has_terminal(void)
{
    const int fd = file_open(AT_FDCWD, "/dev/tty", O_RDONLY | O_NONBLOCK, 0);
    if (fd >= 0) {
        close(fd);
    }
    return fd >= 0 || tcgetpgrp(STDIN_FILENO) >= 0;
}

static void tripwire_close(int ends[2])
{
    for (size_t i = 0; i < 2; i++) {
        if (ends[i] >= 0) {
            close(ends[i]);
        }
        ends[i] = -1;
    }
}

bool job_start(char **arguments, struct job_limits limits, uint64_t grace_ms, struct job *ret_job)
{
    struct job_shared *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        return false;
    }
    shared->term_ms = limits.term_ms;
    shared->kill_ms = limits.kill_ms;
    struct guard guard = {.shared = shared,
                          .parent = getpid(),
                          .tripwire = {-1, -1},
                          .shares_group = has_terminal(),
                          .grace_ms = grace_ms,
                          .kill_ms = UINT64_MAX,
                          .code = -1};
    sigset_t all, mask;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &mask);
    signal(SIGCHLD, SIG_DFL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t pid = -1;
    if (pipe2(guard.tripwire, O_CLOEXEC) == 0) {
        pid = fork();
    }
    if (pid == 0) {
        guard_run(&guard, arguments, &mask);
    }
    /* If the command shares tierkv's process group, the tripwire would kill tierkv too. So tierkv
     * then keeps the pipe open, and the tripwire fires only when both tierkv and the guard are
     * dead. */
    if (pid < 0 || !guard.shares_group) {
        tripwire_close(guard.tripwire);
    }
    if (pid < 0) {
        munmap(shared, sizeof(*shared));
        return false;
    }
    signal_target = pid;
    const struct sigaction action = {.sa_sigaction = signal_pass,
                                     .sa_flags = SA_SIGINFO | SA_RESTART};
    for (size_t i = 0; i < SIGNALS_PASSED_N; i++) {
        sigaction(signals_passed[i], &action, NULL);
    }
    sigaddset(&mask, SIGCHLD);
    sigprocmask(SIG_SETMASK, &mask, NULL);
    *ret_job = (struct job){
        .guard = pid, .shared = shared, .tripwire = {guard.tripwire[0], guard.tripwire[1]}};
    return true;
}

void job_limit(const struct job *job, struct job_limits limits)
{
    job->shared->kill_ms = limits.kill_ms;
    job->shared->term_ms = limits.term_ms;
    kill(job->guard, SIGNAL_LOOK);
}

bool job_is_overdue(const struct job *job)
{
    return job->shared->is_overdue;
}

bool job_wait(const struct job *job, uint64_t until_ms, int *ret_code)
{
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    int status = 0;
    while (waitpid(job->guard, &status, WNOHANG) == 0) {
        if (cli_now_ms(JOB_CLOCK) >= until_ms) {
            return false;
        }
        job_signal_wait(&child, until_ms);
    }
    signal_target = 0;
    /* If the guard was killed, this process has adopted its children. Kill and reap them all. */
    while (WIFSIGNALED(status) && descendants_signal(SIGKILL, 0) > 0 && wait(NULL) > 0) {
    }
    *ret_code = code_of(status);
    if (*ret_code != SIGNAL_STATUS + SIGINT) {
        /* The command did not die of SIGINT, so it has handled any Ctrl-C itself, as an editor
         * does. Forget the Ctrl-C, so that job_interrupt_raise() does not end tierkv. */
        has_control_c = false;
    }
    return true;
}

void job_close(struct job *job)
{
    if (job->tripwire[0] >= 0) {
        tripwire_set(job->tripwire, 0);
        tripwire_close(job->tripwire);
    }
    munmap(job->shared, sizeof(*job->shared));
    *job = (struct job){0};
}

void job_interrupt_raise(void)
{
    if (has_control_c) {
        signal(SIGINT, SIG_DFL);
        raise(SIGINT);
    }
}
