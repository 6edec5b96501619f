/* The environment variables by which a shell, a loader, a library or a runtime chooses the code that it runs. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_OBEYED_H
#define TIERKV_CLIENT_CLI_DELIVERY_OBEYED_H

#include <stdbool.h>

/* `name` has only capitals, digits and underscores. */
bool obeyed_runs_code(const char *name, const char *value);

#endif
