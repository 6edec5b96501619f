/* Checks changes against a schema that spans several keys. Two changes may each fit the schema, and
 * break it together. A write checks each key alone, so the combination needs a check of its own.
 * Functions print no errors, except as change_walk() does. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_COMBINED_CHECK_H
#define TIERKV_CLIENT_CLI_ROLLOUT_COMBINED_CHECK_H

#include "client/cli/changes/change_set.h"

/* Tells whether the same schema may apply both to a key of `changes` and to a key under `prefix`.
 * Returns 0 or a TIERKV_ code. */
int combined_check_is_shared(struct cli *cli, const struct change_set *changes, const char *prefix,
                             bool *ret_is_shared);

/* Tells whether the stored keys would break a schema after `changes`. `earlier` holds further changes
 * that are assumed to be written first, or is NULL. A schema that those alone break does not count. Only
 * `earlier` may have a source. Each call reads the schemas from the server; a document that cannot be
 * checked passes. Returns 0 or a TIERKV_ code. */
int combined_check_judge(struct cli *cli, const struct change_set *earlier,
                         const struct change_set *changes, bool *ret_breaks);

#endif
