/* Makes one schema of a file and the local files that its $refs name. Nothing is fetched. */
#ifndef TIERKV_CLIENT_CLI_RULES_BUNDLE_H
#define TIERKV_CLIENT_CLI_RULES_BUNDLE_H

#include <jansson.h>

/* *ret_schema is a tree of base/json/exact.h. If it was too large for a rule, it has lost its annotations. An exit
 * code; failures are reported. */
int bundle_read(const char *path, json_t **ret_schema);

#endif
