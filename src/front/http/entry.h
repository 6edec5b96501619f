/* Where libh2o hands over each request: the checks of its form and origin, before authenticate.h finds its caller.
 * Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_ENTRY_H
#define TIERKV_FRONT_HTTP_ENTRY_H

#include "front/loop/loop.h"

/* Prepares the server's `config`, before its loops are opened. */
void http_configure(struct http_server *server);

#endif
