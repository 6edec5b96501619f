/* Tells a command what its user may read. Some commands look at keys only to give a warning, and go
 * on without them. They ask here first, because each refused request is a line in the audit log. */
#ifndef TIERKV_CLIENT_CLI_OWN_RIGHTS_H
#define TIERKV_CLIENT_CLI_OWN_RIGHTS_H

#include "client/cli/cli.h"

#include <jansson.h>

/* Returns false if the server would refuse to list this prefix. Returns true in doubt. The first
 * call asks the cluster for the user's grants. */
bool own_rights_may_list(struct cli *cli, const void *prefix, size_t prefix_len);
/* Returns true if the user may read and write all keys with this prefix, and false in doubt. */
bool own_rights_cover(struct cli *cli, const void *prefix, size_t prefix_len);
/* Like own_rights_cover(), for reading alone. */
bool own_rights_cover_reading(struct cli *cli, const void *prefix, size_t prefix_len);
/* Finds out whether the user may read all keys with this prefix, since a list silently omits the
 * others. Asks a node, unless `self`, a response of /whoami or NULL, proves it. Returns 0 if so, or
 * else a TIERKV_ code. */
int own_rights_demand_read(struct cli *cli, const json_t *self, const char *prefix);
/* Prints the way on, if the last request has failed for lack of that right. */
void own_rights_read_advise(const struct cli *cli, const char *prefix);
/* Calls own_rights_demand_read(), reports a failure, and returns an exit code. */
int own_rights_read_check(struct cli *cli, const char *prefix);

#endif
