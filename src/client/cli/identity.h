/* Reads the credentials and TLS settings of the command line from options, the environment, files
 * and the terminal. */
#ifndef TIERKV_CLIENT_CLI_IDENTITY_H
#define TIERKV_CLIENT_CLI_IDENTITY_H

#include "client/cli/cli.h"

/* Completes cli->security from the environment and from files. If `may_ask` is set, prompts for a
 * missing password on the terminal. Returns an exit code; failures are reported. Call
 * identity_close() even after a failure. */
int identity_read(struct cli *cli, bool may_ask);
void identity_close(struct cli *cli);

/* For `tierkv login`: takes the ID token's file or the user from the environment, unless an option
 * names one. identity_read() then ignores an earlier session token in the environment. */
void identity_login_complete(struct cli *cli);

/* Calls identity_read(), and then opens cli->client. Returns an exit code; failures are reported.
 */
int identity_connect(struct cli *cli);

/* Opens a client with the credentials of the command line, and with its --by and --note. The client
 * reloads credential files when they are replaced, and shares the session of cli->client.
 * Returns 0 or a TIERKV_ code. */
int identity_client_open(const struct cli *cli, const char *endpoints, uint64_t timeout_ms,
                         struct tierkv_client **ret_client);

/* Sets the author and the explanatory note that the history records for all further writes of the
 * client. An argument that is NULL or "" keeps the previous text. A text beyond the server's limit
 * is truncated. */
void identity_remarks_set(struct tierkv_client *client, const char *by, const char *note);

#endif
