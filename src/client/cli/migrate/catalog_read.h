/* Reads a whole service catalog (nodes, services and health checks) through Consul's API, from
 * Consul or from the TierKV cluster. The result is a JSON object with one member for each node:
 *
 *   {NAME: {"Node": node, "Services": {ID: service}, "Checks": {ID: check}}}
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_CATALOG_READ_H
#define TIERKV_CLIENT_CLI_MIGRATE_CATALOG_READ_H

#include "client/cli/migrate/extras.h"

/* The caller releases a result with json_decref(). On failure, both functions return NULL, and
 * store the reason in extras->why. */

/* Reads Consul's catalog. Fails if Consul reports that the token may read only a part of it. */
json_t *catalog_read_source(struct extras *extras);
json_t *catalog_read_cluster(struct extras *extras);

#endif
