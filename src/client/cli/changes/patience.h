/* Lets one request of a long import outlast --timeout, if the cluster is busy, slow or without a
 * leader. */
#ifndef TIERKV_CLIENT_CLI_CHANGES_PATIENCE_H
#define TIERKV_CLIENT_CLI_CHANGES_PATIENCE_H

#include "client/cli/cli.h"

struct patience {
    uint64_t until_ms, pause_ms;
};

/* Call it before the first attempt. */
struct patience patience_begin(void);
/* Takes an attempt's result, 0 or a TIERKV_ code. Returns true after a pause if the request should
 * be sent again. */
bool patience_waits(struct patience *patience, struct tierkv_client *client, int status);

#endif
