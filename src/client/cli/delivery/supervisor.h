/* Signals and child processes of a delivery: the hooks (--check, --reload) and the command of exec.
 *
 * While the command runs, it gets tierkv's signals, and its end ends the delivery. Without a command, SIGTERM,
 * SIGINT, SIGHUP and SIGQUIT end it. Only the main thread calls these functions, but for supervisor_wake(). */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_SUPERVISOR_H
#define TIERKV_CLIENT_CLI_DELIVERY_SUPERVISOR_H

#include "base/syntax/settings.h"
#include "client/cli/cli.h"

/* The end of the delivery cancels the client. `renews`: SIGHUP is only counted. False: see errno. */
bool supervisor_open(struct tierkv_client *client, bool renews);
/* Ends what is left of the command. */
void supervisor_close(void);
/* -1 while the delivery goes on. Then the command's exit code, or 128 plus the signal. */
int supervisor_end(void);
/* Whether the command has failed, although nobody had asked it to end. */
bool supervisor_has_failed(void);
/* Whether it has ended with 0, although tierkv had sent it no signal. */
bool supervisor_has_succeeded(void);
/* Whether a signal has asked it to end. */
bool supervisor_is_leaving(void);
/* While the command is on trial, its end does not end the delivery. One that nobody has taken does so afterwards. */
void supervisor_trial_set(bool is_on_trial);
/* The exit code of a command that has ended on trial, once. -1: none has. */
int supervisor_death_take(void);
/* After the end, lets hooks run until another signal comes. supervisor_end() is -1 again. */
void supervisor_linger(void);
/* Changes with each SIGHUP. */
int supervisor_renewals(void);

/* Returns at that time of CLOCK_MONOTONIC, or earlier: after a signal or supervisor_wake(). */
void supervisor_sleep(uint64_t until_ms);
void supervisor_wake(void);

struct hook {
    const char *option, *command;
    const char *candidate;            /* May be NULL */
    const struct settings *variables; /* May be NULL */
    uint64_t timeout_ms;              /* Then its process group is killed */
    const char *limit;                /* That time, for a message */
    bool is_quiet;                    /* Its failure is not reported */
};
/* Runs the hook with the shell. CLI_NO: it has failed. CLI_FAILED: it gave no verdict. Both are reported. */
int supervisor_hook(const struct hook *hook);
/* The exit code of the last hook that gave a verdict. */
int supervisor_hook_code(void);

/* Starts the command. First all processes of the previous one get SIGTERM, and SIGKILL after `grace_ms`. An
 * exit code. */
int supervisor_restart(char **arguments, const struct settings *variables, uint64_t grace_ms);
void supervisor_signal(int number);
/* Replaces this process by the command. */
_Noreturn void supervisor_become(char **arguments, const struct settings *variables);

#endif
