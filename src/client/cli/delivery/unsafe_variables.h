/* Recognizes the environment variables that tell a shell, loader, library or runtime which code to
 * run. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_UNSAFE_VARIABLES_H
#define TIERKV_CLIENT_CLI_DELIVERY_UNSAFE_VARIABLES_H

/* Whether setting the variable to `value` could make a program run foreign code. `name` must
 * consist of capitals, digits and underscores. */
bool unsafe_variable_runs_code(const char *name, const char *value);

#endif
