/* Combines a JSON Schema file and the local files that its $refs name into one schema. Remote URLs
 * are never fetched. */
#ifndef TIERKV_CLIENT_CLI_RULES_BUNDLE_H
#define TIERKV_CLIENT_CLI_RULES_BUNDLE_H

#include <jansson.h>

/* Reads the schema at `path` with all files that it refers to. The caller owns *ret_schema, whose
 * numbers are stored as document/json/exact.h describes. Returns an exit code, and prints errors. */
int bundle_read(const char *path, json_t **ret_schema);
/* If the schema exceeds the size that the cluster stores, removes its annotations, such as
 * descriptions, and prints a note. Returns an exit code. */
int bundle_shorten(json_t *schema);

#endif
