/* Reads passwords and tokens. A secret is one line that is not empty.
 *
 * The functions return an exit code, and report their failures. Call secret_free() on *ret_secret. */
#ifndef TIERKV_CLIENT_CLI_SECRET_H
#define TIERKV_CLIENT_CLI_SECRET_H

#include <stdbool.h>

/* The first line of a file; "-": standard input, whose other lines stay unread. */
int secret_read(const char *path, char **ret_secret);
/* The first line of a regular file, once more. NULL: there is none now, which is not reported. Any thread may
 * call it. */
char *secret_reload(const char *path, bool is_token);
/* Removes the blanks at the end. */
void secret_token_trim(char *token);

bool secret_has_terminal(void);
/* Asks "QUESTION NAME: " at the terminal, which does not show what is typed. */
int secret_ask(const char *question, const char *name, char **ret_secret);

/* Overwrites it first. `secret` may be NULL. */
void secret_free(char *secret);

#endif
