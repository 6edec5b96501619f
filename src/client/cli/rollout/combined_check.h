/* Checks changes against a schema that spans several keys. Two changes may each fit the schema, and
 * break it together. The server checks each key alone, so the client must check the combination.
 * Functions print no errors. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_COMBINED_CHECK_H
#define TIERKV_CLIENT_CLI_ROLLOUT_COMBINED_CHECK_H

#include "client/cli/plan.h"

/* Whether the same schema may apply both to a key of `changes` and to a key under `prefix`. */
bool whole_is_shared(struct cli *cli, const struct plan *changes, const char *prefix);

enum whole_verdict { WHOLE_FITS, WHOLE_STAYS_BROKEN, WHOLE_BREAKS };

/* Determines whether the stored keys fit their schemas after `changes`. Unless `earlier` is NULL,
 * it is assumed to be written first. Each call reads the rules and keys from the server. Returns 0
 * or a TIERKV_ code. Missing rights to read them are no error. */
int whole_judge(struct cli *cli, const struct plan *earlier, const struct plan *changes,
                enum whole_verdict *ret_verdict);

#endif
