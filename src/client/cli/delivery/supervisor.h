/* Handles the signals and child processes of a delivery (sync, render or exec). The children are
 * the hooks, such as --check and --reload, and the command of exec.
 *
 * While the command runs, tierkv forwards signals to it, and the delivery ends when the command
 * exits. Without a command, SIGTERM, SIGINT, SIGHUP and SIGQUIT end the delivery. Only the main
 * thread may call these functions, except for supervisor_wake().
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_SUPERVISOR_H
#define TIERKV_CLIENT_CLI_DELIVERY_SUPERVISOR_H

#include "client/cli/cli.h"
#include "document/flat/settings.h"

#include <stdatomic.h>

/* Installs the signal handlers. When the delivery ends, the requests of `client` are cancelled. If
 * `renews`, SIGHUP is only counted, and does not end the delivery. Returns false and sets errno on
 * failure. */
bool supervisor_open(struct tierkv_client *client, bool renews);
/* Stops the command's remaining processes, and restores the signal handlers. */
void supervisor_close(void);
/* Returns -1 while the delivery is running. Afterwards returns the command's exit code, or 128 plus
 * the number of the signal that ended the delivery. */
int supervisor_end(void);
/* Returns a flag that is set while supervisor_end() is not -1, for waits that it must cancel. */
const atomic_bool *supervisor_end_flag(void);
/* Whether the command has failed, although nobody had asked it to end. */
bool supervisor_has_failed(void);
/* Whether the command has exited with 0, without having received a signal from tierkv. */
bool supervisor_has_succeeded(void);
/* Whether a signal has asked the command to end. */
bool supervisor_is_leaving(void);
/* Sets whether the command is "on trial": it runs with new values that a staged rollout is still
 * testing. If the command exits while on trial, tierkv keeps running, and stores the exit code for
 * supervisor_death_take(). If that code has not been fetched when the trial ends, the exit ends the
 * delivery after all. */
void supervisor_trial_set(bool is_on_trial);
/* Returns and clears the exit code of a command that exited on trial. Returns -1 if there is none.
 */
int supervisor_death_take(void);
/* Resets supervisor_end() to -1 after the delivery has ended, so that hooks can run until another
 * signal arrives. */
void supervisor_linger(void);
/* Returns a counter that changes with each SIGHUP, if supervisor_open() was called with `renews`.
 */
int supervisor_renewals(void);

/* Sleeps until the CLOCK_MONOTONIC time `until_ms`, but for at most a second. A signal or
 * supervisor_wake() ends the sleep early. */
void supervisor_sleep(uint64_t until_ms);
void supervisor_wake(void);

struct supervisor_hook {
    const char *option, *command;
    const char *url; /* hook_call() requests this in place of a command; may be NULL */
    bool is_post;    /* The request is a POST, not a GET */
    /* Path of the new file or folder to check, passed as $TIERKV_CANDIDATE; may be NULL. */
    const char *candidate;
    const struct settings *variables; /* Extra environment variables; may be NULL */
    uint64_t timeout_ms;              /* After this time the hook's process group is killed */
    const char *limit;                /* How error messages name the timeout */
    bool keeps_credentials; /* It gets the token and the password of tierkv's environment */
    bool is_quiet;          /* Print no message if the hook fails */
};
/* Runs the hook's command with the shell, or directly if the system has none. Returns CLI_NO if its exit code is not 0, and CLI_FAILED if it
 * could not start or had to be killed. Prints a message in both cases, unless `is_quiet` suppresses
 * it. */
int supervisor_hook(const struct supervisor_hook *hook);
/* Returns the exit code of the last hook that has finished. */
int supervisor_hook_code(void);

/* Starts the command, and returns an exit code. First stops all processes of the previous command
 * with SIGTERM, and with SIGKILL after `grace_ms`. */
int supervisor_restart(char **arguments, const struct settings *variables, uint64_t grace_ms);
void supervisor_signal(int number);
/* Replaces this process by the command. */
[[noreturn]] void supervisor_become(char **arguments, const struct settings *variables);

#endif
