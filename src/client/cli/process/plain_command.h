/* Runs a user's command on a system without /bin/sh, such as a container image. A "plain" command
 * is one program with its arguments. Its quotes, variables and file patterns mean the same as in a
 * shell. Pipes, redirections, lists and the like need a real shell. */
#ifndef TIERKV_CLIENT_CLI_PROCESS_PLAIN_COMMAND_H
#define TIERKV_CLIENT_CLI_PROCESS_PLAIN_COMMAND_H

/* Whether the system lacks /bin/sh. */
bool plain_command_is_required(void);

/* Returns CLI_USAGE if `command` needs a shell that the system lacks, and prints why. Otherwise
 * returns CLI_OK. `option` names the command in the message. `command` may be NULL. */
int plain_command_check(const char *option, const char *command);

/* Replaces this process by the command, with the variables of the present environment. After a
 * failure, prints why, and exits as a shell does: with 127 if there is no such program. */
[[noreturn]] void plain_command_execute(const char *option, const char *command);

#endif
