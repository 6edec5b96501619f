/* Gives the errors that libh2o answers by itself the JSON form of all other errors. */
#ifndef TIERKV_FRONT_HTTP_H2O_LIBRARY_ERRORS_H
#define TIERKV_FRONT_HTTP_H2O_LIBRARY_ERRORS_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

/* `path` is the host's fallback path. libh2o uses it for requests that no handler has seen. */
void library_errors_as_json(h2o_pathconf_t *path);

#endif
