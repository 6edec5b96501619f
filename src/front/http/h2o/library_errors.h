/* Gives the error responses that libh2o generates itself the same JSON format as all other errors.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_LIBRARY_ERRORS_H
#define TIERKV_FRONT_HTTP_H2O_LIBRARY_ERRORS_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

/* Installs the filter that converts the responses. `path` must be the host's fallback path, which
 * libh2o uses for requests that no handler has seen. */
void library_errors_as_json(h2o_pathconf_t *path);

#endif
