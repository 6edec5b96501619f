/* Handles the signals and child processes of sync, render and exec. The children are the command of
 * exec, and "hooks": the commands of --check, --reload and --health. The signal handler
 * itself forwards signals and reaps children, so that this happens even while the main loop waits
 * for a slow node or hook.
 *
 * The command of exec stays in tierkv's process group, and so keeps the terminal. tierkv adopts the
 * command's orphaned processes.
 */
#include "client/cli/delivery/supervisor.h"

#include "base/file.h"
#include "base/text.h"
#include "client/cli/process/descendants.h"
#include "client/cli/process/descriptors.h"
#include "client/cli/process/plain_command.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIGNAL_STATUS 128 /* A death by signal gives this exit code plus the signal's number */
#define SLEEP_MS_MAX  1000
#define RENEWALS_WRAP 65536

static const int handled[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
#define HANDLED_N (sizeof(handled) / sizeof(handled[0]))

static struct {
    struct tierkv_client *client;
    int bell;
    struct sigaction former[HANDLED_N];
    uint64_t grace_ms; /* Time from SIGTERM to SIGKILL; 0 until a command was started */
    volatile sig_atomic_t command, hook; /* Process IDs; 0 if not running */
    volatile sig_atomic_t hook_code, end_code;
    atomic_bool has_ended;
    volatile sig_atomic_t is_leaving; /* The command was asked to end: it must not be restarted */
    volatile sig_atomic_t has_failed, was_signalled;
    volatile sig_atomic_t is_on_trial, death_code;
    bool renews;
    volatile sig_atomic_t n_renewals;
} self;

/* ---- Handling and forwarding signals ---- */

static void end_with(int code)
{
    if (self.end_code < 0) {
        self.end_code = code;
        self.has_ended = true;
        /* Cancel the running request. tierkv_client_cancel() is safe in a signal handler: it only
         * sets a flag and calls write(). */
        tierkv_client_cancel(self.client);
    }
}

static void children_reap(void)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        const int code = WIFEXITED(status) ? WEXITSTATUS(status) : SIGNAL_STATUS + WTERMSIG(status);
        if (pid == self.hook) {
            self.hook_code = code;
            self.hook = 0;
        } else if (pid == self.command && self.is_on_trial && !self.is_leaving) {
            self.command = 0;
            self.death_code = code;
        } else if (pid == self.command) {
            self.command = 0;
            self.has_failed = code != 0 && !self.is_leaving;
            end_with(code);
        }
    }
}

static void signal_take(int number, siginfo_t *info, void *)
{
    const int error = errno;
    const bool is_keyboard = number == SIGINT || number == SIGQUIT;
    if (number == SIGCHLD) {
        children_reap();
    } else if (number == SIGHUP && self.renews) {
        self.n_renewals = (self.n_renewals + 1) % RENEWALS_WRAP;
    } else if (self.command != 0) {
        if (!is_keyboard || info->si_code != SI_KERNEL) {
            /* Forward the signal, unless the terminal has already sent it to the command too. */
            supervisor_signal(number);
        }
        self.is_leaving = self.is_leaving || is_keyboard || number == SIGTERM;
    } else if (is_keyboard || number == SIGTERM || (number == SIGHUP && self.grace_ms == 0)) {
        end_with(SIGNAL_STATUS + number);
    }
    supervisor_wake();
    errno = error;
}

static void signals_restore(void)
{
    for (size_t i = 0; i < HANDLED_N; i++) {
        sigaction(handled[i], &self.former[i], NULL);
    }
}

bool supervisor_open(struct tierkv_client *client, bool renews)
{
    self.renews = renews;
    self.client = client;
    self.end_code = self.death_code = -1;
    self.bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (self.bell < 0) {
        return false;
    }
    struct sigaction action = {.sa_sigaction = signal_take, .sa_flags = SA_SIGINFO | SA_RESTART};
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < HANDLED_N; i++) {
        sigaddset(&action.sa_mask, handled[i]);
    }
    for (size_t i = 0; i < HANDLED_N; i++) {
        sigaction(handled[i], NULL, &self.former[i]);
        /* Leave SIGHUP ignored if it was ignored at the start, as under nohup. But always handle it
         * if `renews` is set: SIGHUP then makes sync or render write its files again. */
        if (handled[i] != SIGHUP || renews || self.former[i].sa_handler != SIG_IGN) {
            sigaction(handled[i], &action, NULL);
        }
    }
    pthread_sigmask(SIG_UNBLOCK, &action.sa_mask, NULL);
    return true;
}

int supervisor_end(void)
{
    return self.end_code;
}

const atomic_bool *supervisor_end_flag(void)
{
    return &self.has_ended;
}

bool supervisor_has_failed(void)
{
    return self.has_failed;
}

bool supervisor_has_succeeded(void)
{
    return self.end_code == 0 && !self.is_leaving && !self.was_signalled;
}

bool supervisor_is_leaving(void)
{
    return self.is_leaving;
}

int supervisor_death_take(void)
{
    const int code = self.death_code;
    if (code >= 0) {
        self.death_code = -1;
    }
    return code;
}

void supervisor_trial_set(bool is_on_trial)
{
    self.is_on_trial = is_on_trial;
    if (is_on_trial) {
        return;
    }
    const int code = supervisor_death_take();
    if (code >= 0) {
        self.has_failed = code != 0;
        end_with(code);
    }
}

void supervisor_linger(void)
{
    self.has_ended = false;
    self.end_code = -1;
}

int supervisor_renewals(void)
{
    return self.n_renewals;
}

void supervisor_wake(void)
{
    eventfd_write(self.bell, 1);
}

void supervisor_sleep(uint64_t until_ms)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    const uint64_t ms = until_ms > now_ms ? until_ms - now_ms : 0;
    eventfd_t rings;
    if (poll(&(struct pollfd){.fd = self.bell, .events = POLLIN}, 1,
             ms < SLEEP_MS_MAX ? (int)ms : SLEEP_MS_MAX) > 0) {
        eventfd_read(self.bell, &rings);
    }
}

/* ---- Starting child processes ---- */

/* Like fork(), but stores the child's ID in *ret_pid before the signal handler can reap the child.
 * The child gets `death_signal` if tierkv is killed. */
static pid_t child_fork(volatile sig_atomic_t *ret_pid, int death_signal)
{
    sigset_t all, mask;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &mask);
    const pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        signals_restore();
        prctl(PR_SET_PDEATHSIG, death_signal);
        if (getppid() != parent) {
            _exit(CLI_FAILED);
        }
    }
    *ret_pid = pid > 0 ? pid : 0;
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    return pid;
}

static bool is_credential(const char *entry)
{
    return text_begins(entry, strlen(entry), "TIERKV_TOKEN=") ||
           text_begins(entry, strlen(entry), "TIERKV_PASSWORD=");
}

/* Builds a child's environment: tierkv's own, plus `variables` and TIERKV_CANDIDATE. Both arguments
 * may be NULL. tierkv's credentials are left out by default, because applications show their
 * environment in crash reports. Returns one block that the caller frees, or NULL if out of memory.
 *
 * Call this before fork(). In the child of a multithreaded process, a sanitizer's malloc() may be
 * locked.
 */
static char **environment_make(const struct settings *variables, const char *candidate,
                               bool keeps_credentials)
{
    static const char lead[] = "TIERKV_CANDIDATE=";
    const struct settings own = variables != NULL ? *variables : (struct settings){0};
    size_t n = own.n + 2, bytes = candidate != NULL ? sizeof(lead) + strlen(candidate) : 0;
    for (char **old = environ; *old != NULL; old++) {
        n++;
    }
    for (size_t i = 0; i < own.n; i++) {
        bytes += own.list[i].name_len + own.list[i].value_len + 2;
    }
    char **list = calloc(1, n * sizeof(*list) + bytes), **next = list;
    if (list == NULL) {
        return NULL;
    }
    for (char **old = environ; *old != NULL; old++) {
        if (settings_find(&own, *old, strcspn(*old, "=")) == NULL &&
            strncmp(*old, lead, strlen(lead)) != 0 && (keeps_credentials || !is_credential(*old))) {
            *next++ = *old;
        }
    }
    char *text = (char *)(list + n);
    for (size_t i = 0; i < own.n; i++) {
        *next++ = text;
        text = stpcpy(stpcpy(stpcpy(text, own.list[i].name), "="), own.list[i].value) + 1;
    }
    if (candidate != NULL) {
        *next = text;
        stpcpy(stpcpy(text, lead), candidate);
    }
    return list;
}

/* Prepares this process for being replaced by another program. */
static void environment_enter(char **environment)
{
    if (environment == NULL) {
        _exit(cli_no_memory());
    }
    environ = environment;
    descriptors_seal();
}

[[noreturn]] static void execute(char **arguments, char **environment)
{
    environment_enter(environment);
    execvp(arguments[0], arguments);
    const int code = errno == ENOENT ? 127 : 126;
    cli_report_errno(arguments[0]);
    _exit(code);
}

int supervisor_hook(const struct supervisor_hook *hook)
{
    char **environment =
        environment_make(hook->variables, hook->candidate, hook->keeps_credentials);
    const pid_t pid = child_fork(&self.hook, SIGKILL);
    if (pid == 0) {
        char shell[] = "/bin/sh", option[] = "-c";
        const int nothing = file_open(AT_FDCWD, "/dev/null", O_RDONLY, 0);
        if (nothing < 0) {
            _exit(cli_report_errno("/dev/null"));
        }
        if (dup2(nothing, STDIN_FILENO) < 0 || setpgid(0, 0) != 0) {
            _exit(cli_report_errno(hook->option));
        }
        if (plain_command_is_required()) {
            environment_enter(environment);
            plain_command_execute(hook->option, hook->command);
        }
        execute((char *[]){shell, option, (char *)(uintptr_t)hook->command, NULL}, environment);
    }
    free(environment);
    if (pid < 0) {
        return cli_report_errno(hook->option);
    }
    setpgid(pid, pid);
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + hook->timeout_ms;
    while (self.hook != 0 && self.end_code < 0 && cli_now_ms(CLOCK_MONOTONIC) < until_ms) {
        supervisor_sleep(until_ms);
    }
    if (self.hook != 0) {
        kill(-pid, SIGKILL);
        if (!hook->is_quiet) {
            fprintf(stderr, "tierkv: %s was killed: %s%s\n", hook->option,
                    self.end_code < 0 ? "it took longer than " : "tierkv ends",
                    self.end_code < 0 ? hook->limit : "");
        }
        return CLI_FAILED;
    }
    if (self.hook_code != 0 && !hook->is_quiet) {
        fprintf(stderr, "tierkv: %s failed with exit code %d\n", hook->option, self.hook_code);
    }
    return self.hook_code == 0 ? CLI_OK : CLI_NO;
}

int supervisor_hook_code(void)
{
    return self.hook_code;
}

/* ---- Stopping and restarting the command of tierkv exec ---- */

/* Sends SIGTERM to all descendants, and SIGKILL after the grace period. Waits until they are gone.
 */
static void command_stop(void)
{
    const uint64_t kill_ms = cli_now_ms(CLOCK_MONOTONIC) + self.grace_ms;
    const pid_t command = self.command;
    self.command = 0;
    siginfo_t child;
    for (int number = SIGTERM;
         self.grace_ms != 0 && waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0;) {
        /* Without /proc the descendants cannot be found, so signal only the command itself. */
        if (descendants_signal(number, 0) == 0 && (command == 0 || kill(command, number) != 0)) {
            break;
        }
        supervisor_sleep(number == SIGKILL ? UINT64_MAX : kill_ms);
        number = cli_now_ms(CLOCK_MONOTONIC) >= kill_ms ? SIGKILL : 0;
    }
}

int supervisor_restart(char **arguments, const struct settings *variables, uint64_t grace_ms)
{
    if (!self.is_leaving) {
        command_stop();
    }
    if (self.is_leaving || self.end_code >= 0) {
        return cli_fail(CLI_NO, "%s is not restarted: a signal has asked it to end", arguments[0]);
    }
    self.grace_ms = grace_ms;
    self.was_signalled = false;
    self.death_code = -1;
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    char **environment = environment_make(variables, NULL, false);
    const pid_t pid = child_fork(&self.command, SIGTERM);
    if (pid == 0) {
        execute(arguments, environment);
    }
    free(environment);
    if (pid < 0) {
        end_with(cli_report_errno(arguments[0]));
    }
    return pid > 0 ? CLI_OK : CLI_FAILED;
}

void supervisor_signal(int number)
{
    const pid_t command = self.command;
    if (command != 0) {
        self.was_signalled = true;
        kill(command, number);
    }
}

void supervisor_become(char **arguments, const struct settings *variables)
{
    execute(arguments, environment_make(variables, NULL, false));
}

void supervisor_close(void)
{
    command_stop();
    signals_restore();
    close(self.bell);
}
