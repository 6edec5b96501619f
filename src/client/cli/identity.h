/* Who the command line is, and whom it trusts: from its options, the environment, files and the terminal. */
#ifndef TIERKV_CLIENT_CLI_IDENTITY_H
#define TIERKV_CLIENT_CLI_IDENTITY_H

#include "client/cli/cli.h"

/* Completes cli->security. `may_ask`: a missing password is asked for at the terminal. An exit code;
 * failures are reported. Call identity_close() in any case. */
int identity_read(struct cli *cli, bool may_ask);
void identity_close(struct cli *cli);

/* identity_read(), and then opens cli->client. An exit code; failures are reported. */
int identity_connect(struct cli *cli);

/* Another client with the identity of the command line, and its --by and --note. It reads replaced files of
 * credentials again. Returns 0 or a TIERKV_ code. */
int identity_client_open(const struct cli *cli, const char *endpoints, uint64_t timeout_ms,
                         struct tierkv_client **ret_client);

/* Gives all further writes of the client this author and note. NULL or "" changes nothing. A text beyond the
 * server's limit is cut. */
void identity_remarks_set(struct tierkv_client *client, const char *by, const char *note);

#endif
