/* Serves the files of the web console, to anybody. The page then calls the API with its user's
 * rights. */
#ifndef TIERKV_API_OPS_CONSOLE_H
#define TIERKV_API_OPS_CONSOLE_H

#include "front/loop/loop.h"

/* GET / and GET /ui: redirects a browser to the console at /ui/. */
void console_entry_endpoint(h2o_req_t *req, struct loop *loop);
/* GET /ui/PATH: sends one file of the console. */
void console_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

#endif
