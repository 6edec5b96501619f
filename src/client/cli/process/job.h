/* A job is a command, with all its descendants, that must not outlive the lock of `tierkv lock`.
 *
 * A guard process stands between tierkv and the command. It adopts all orphans of the command, and
 * watches the deadlines itself. So it ends all processes of the job in time, even if tierkv is
 * killed, stopped or blocked. If the guard is killed, tierkv ends them. If both are killed, the
 * kernel ends the command, and also its process group unless that is the group of tierkv's caller.
 *
 * With a controlling terminal the command stays in tierkv's process group, so that the shell's job
 * control treats both as one job. Without a terminal the command gets a group of its own.
 *
 * Signals to tierkv are forwarded to the command. The calling process must be single-threaded, and
 * may have only one job.
 */
#ifndef TIERKV_CLIENT_CLI_PROCESS_JOB_H
#define TIERKV_CLIENT_CLI_PROCESS_JOB_H

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>

/* The clock of all deadlines. Like the lease on the server, it keeps running while this machine is
 * suspended. */
#define JOB_CLOCK CLOCK_BOOTTIME

/* When the processes get SIGTERM and SIGKILL, by JOB_CLOCK. */
struct job_limits {
    uint64_t term_ms, kill_ms;
};

struct job {
    pid_t guard;
    struct job_shared *shared;
    int tripwire[2];
};

/* Starts the command. If tierkv dies, or a signal ends the command, the remaining processes get
 * SIGTERM, and SIGKILL after `grace_ms` at the latest. Returns false with errno set on failure. */
bool job_start(char **arguments, struct job_limits limits, uint64_t grace_ms, struct job *ret_job);
/* Replaces the job's deadlines, and tells the guard. */
void job_limit(const struct job *job, struct job_limits limits);
/* Returns whether the guard has seen the deadline for SIGTERM pass. */
bool job_is_overdue(const struct job *job);
/* Waits until the job has ended, at most until `until_ms`. Returns true if it has ended; *ret_code
 * is then the command's exit status as a shell reports it. Only a command that ended by itself may
 * leave processes behind. */
bool job_wait(const struct job *job, uint64_t until_ms, int *ret_code);
/* Frees the resources of a job that has ended. */
void job_close(struct job *job);
/* Ends this process with SIGINT if Ctrl-C has ended the job, or was typed after its end. A calling
 * shell aborts its script only if its child dies of that signal. */
void job_interrupt_raise(void);

/* Waits for one of `signals`, which must be blocked, and returns its number. Returns -1 if none has
 * come by `until_ms`; it may also return -1 earlier. */
int job_signal_wait(const sigset_t *signals, uint64_t until_ms);

#endif
