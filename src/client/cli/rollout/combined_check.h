/* Checks changes against a schema that spans several keys. Two changes may each fit the schema, and
 * break it together. The server checks each key alone, so the client must check the combination.
 * Functions print no errors, except as change_walk() does. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_COMBINED_CHECK_H
#define TIERKV_CLIENT_CLI_ROLLOUT_COMBINED_CHECK_H

#include "client/cli/changes/change_set.h"

/* Tells whether the same schema may apply both to a key of `changes` and to a key under `prefix`.
 * Returns 0 or a TIERKV_ code. */
int combined_check_is_shared(struct cli *cli, const struct change_set *changes, const char *prefix,
                             bool *ret_is_shared);

enum combined_check_verdict {
    COMBINED_CHECK_FITS,
    COMBINED_CHECK_STAYS_BROKEN,
    COMBINED_CHECK_BREAKS
};

/* Determines whether the stored keys would fit their schemas after `changes`. `earlier` holds
 * further changes that are assumed to be written first, or is NULL. Only `earlier` may have a
 * source. Each call reads the schemas and keys from the server; missing rights to read them are no
 * error. Returns 0 or a TIERKV_ code. */
int combined_check_judge(struct cli *cli, const struct change_set *earlier,
                         const struct change_set *changes,
                         enum combined_check_verdict *ret_verdict);

#endif
