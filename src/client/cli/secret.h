/* Reads passwords and tokens. A secret is one line that is not empty.
 *
 * secret_read() and secret_ask() return an exit code, and report their failures. Call secret_free()
 * on *ret_secret.
 */
#ifndef TIERKV_CLIENT_CLI_SECRET_H
#define TIERKV_CLIENT_CLI_SECRET_H

/* Reads the first line of a file. The path "-" means standard input, whose other lines stay unread.
 */
int secret_read(const char *path, char **ret_secret);
/* Reads the secret from a regular file again, and returns it. Returns NULL, without a message, if
 * the file has no usable secret now. Any thread may call this. */
char *secret_reload(const char *path, bool is_token);
/* Removes trailing spaces and tabs from the token. */
void secret_token_trim(char *token);

bool secret_has_terminal(void);
/* Prompts with "QUESTION NAME: " on the terminal, and reads a secret with the echo turned off. */
int secret_ask(const char *question, const char *name, char **ret_secret);

/* Overwrites the secret with zeros, and frees it. `secret` may be NULL. */
void secret_free(char *secret);

#endif
