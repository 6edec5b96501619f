/* A command that must not outlive its lock.
 *
 * A guard process stands between tierkv and the command. It adopts all orphans of the command, and it has its
 * own clock. So it ends all processes of the job in time, even if tierkv is killed, stopped or blocked. If the
 * guard is killed, tierkv ends them. If both are, the kernel ends the command, and its process group unless
 * that is the group of tierkv's caller.
 *
 * With a controlling terminal the command stays in tierkv's process group, so that the shell's job control
 * treats them as one. Without one it gets a group of its own.
 *
 * Signals to tierkv are passed on. A process has one job at most, and no other threads. */
#ifndef TIERKV_CLIENT_CLI_JOB_H
#define TIERKV_CLIENT_CLI_JOB_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>

/* It goes on while the machine is suspended, as the lease does. */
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

/* Starts the command. If tierkv dies, or a signal ends the command, the remaining processes get SIGTERM, and
 * SIGKILL after `grace_ms` at the latest. False: see errno. */
bool job_start(char **arguments, struct job_limits limits, uint64_t grace_ms, struct job *ret_job);
/* Replaces the limits. */
void job_limit(const struct job *job, struct job_limits limits);
/* Whether the job has reached a limit. */
bool job_is_overdue(const struct job *job);
/* Waits until the job has ended, at most until that time. True: *ret_code is the command's exit status in the
 * form of a shell. Only a command that ended by itself may leave processes behind. */
bool job_wait(const struct job *job, uint64_t until_ms, int *ret_code);
/* After the job has ended. */
void job_close(struct job *job);
/* Ends this process by SIGINT if Ctrl-C has ended the job, or came after it. Only then does a calling shell
 * end its script. */
void job_interrupt_raise(void);

/* Returns one of these blocked signals, or -1: at that time, or earlier. */
int job_signal_wait(const sigset_t *signals, uint64_t until_ms);

#endif
