/* Two changes may each fit a schema, and break it together. The server checks each field alone, so the mix is checked here.
 * Functions report nothing. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_WHOLE_H
#define TIERKV_CLIENT_CLI_ROLLOUT_WHOLE_H

#include "client/cli/plan.h"

/* Whether one schema may guard both a key of the changes and a key with this prefix. */
bool whole_is_shared(struct cli *cli, const struct plan *changes, const char *prefix);

enum whole_verdict { WHOLE_FITS, WHOLE_STAYS_BROKEN, WHOLE_BREAKS };

/* What `changes` do to the stored fields, if `earlier` is written first. That may be NULL. Rules and keys are read anew.
 * 0, also without the rights to read them, or a TIERKV_ code. */
int whole_judge(struct cli *cli, const struct plan *earlier, const struct plan *changes,
                enum whole_verdict *ret_verdict);

#endif
