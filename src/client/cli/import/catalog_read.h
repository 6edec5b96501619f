/* Reads a whole catalog through Consul's API, from Consul or from the cluster. The result is a JSON object:
 *
 *   {NAME: {"Node": node, "Services": {ID: service}, "Checks": {ID: check}}} */
#ifndef TIERKV_CLIENT_CLI_IMPORT_CATALOG_READ_H
#define TIERKV_CLIENT_CLI_IMPORT_CATALOG_READ_H

#include "client/cli/import/extras.h"

/* Call json_decref() on the results. NULL: see extras->why. */

/* It also fails if Consul says that the token hides a part. */
json_t *catalog_read_source(struct extras *extras);
json_t *catalog_read_cluster(struct extras *extras);

#endif
