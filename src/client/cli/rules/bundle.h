/* Makes one schema of a file and the local files that its $refs name. Nothing is fetched. */
#ifndef TIERKV_CLIENT_CLI_RULES_BUNDLE_H
#define TIERKV_CLIENT_CLI_RULES_BUNDLE_H

#include <jansson.h>

/* *ret_schema is a tree of base/json/exact.h. An exit code; failures are reported. */
int bundle_read(const char *path, json_t **ret_schema);
/* Removes the annotations of a schema that is too large for a rule, and says so. An exit code. */
int bundle_shorten(json_t *schema);

#endif
