/* tierkv history --prefix: the revisions that have changed the keys of a prefix. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_PREFIX_HISTORY_H
#define TIERKV_CLIENT_CLI_HISTORY_PREFIX_HISTORY_H

#include "client/cli/cli.h"

#include <jansson.h>

/* The most versions or revisions of one page. */
#define PREFIX_HISTORY_LIMIT_MAX 1000

/* Prints or counts the revisions after `since`, and before cli->before. Returns an exit code. */
int prefix_history(struct cli *cli, const char *prefix, uint64_t since);
/* Removes the entries up to the revision `since` from the array `name` of a response of /history.
 * Also removes its "next", if that leads only to such entries. */
void prefix_history_cut(json_t *page, const char *name, uint64_t since);

#endif
